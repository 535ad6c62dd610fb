// From the node's thread to the disk.
//
// A disk may take seconds, and the node must not wait for it. So each write has a thread, which ends when there is
// nothing more to write: snapshots come seconds apart, and a thread that only waits would be a waste. Of snapshots
// that wait only the newest is written, and none is ever written over a newer one.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Counts of writes and failures.
struct SnapshotRecord: Sendable, Equatable {
  var written: UInt64 = 0
  var failures: UInt64 = 0
  /// Why the last attempt failed; nil when it did not.
  var lastFailure: String?
}

/// Writes snapshots of one kind into one directory, in order, on threads of its own.
final class SnapshotWriter<Stored: Sendable>: Sendable {
  /// Writes a snapshot into its file.
  typealias Output = @Sendable (SnapshotDirectory, Stored) throws(FileFault) -> Void

  private struct State {
    var pending: (number: UInt64, stored: Stored)?
    var isRunning = false
    var isClosed = false
    /// The number of the newest snapshot submitted.
    var newest: UInt64 = 0
    var record = SnapshotRecord()
    var waiters: [CheckedContinuation<Void, Never>] = []
  }

  private let state = Mutex(State())
  private let place: DirectoryPlace
  private let output: Output
  /// The number of the newest snapshot written, held while one is.
  private let written = Mutex<UInt64>(0)

  init(_ place: DirectoryPlace, output: @escaping Output) {
    (self.place, self.output) = (place, output)
  }

  /// The counts so far.
  var record: SnapshotRecord { state.withLock { $0.record } }

  /// Whether all that was submitted is on the disk; nil while that is not decided.
  var isSettled: Bool? {
    state.withLock { $0.isRunning ? nil : $0.record.lastFailure == nil }
  }

  /// Queues a snapshot for writing. Any thread may call it; it never waits for the disk.
  func submit(_ stored: Stored) {
    let mustStart = state.withLock { state in
      guard !state.isClosed else { return false }
      state.newest += 1
      state.pending = (state.newest, stored)
      defer { state.isRunning = true }
      return !state.isRunning
    }
    guard mustStart else { return }
    let error = startThread(name: "grapevine-disk", stackBytes: 256 << 10) { self.run() }
    guard error != 0 else { return }
    note("\(FileFault(call: "pthread_create", error: error))")
    // Drops the snapshot, so that the writer is idle again.
    while takePending() != nil {}
  }

  /// Writes a last snapshot, if there is one; returns when that is done. Later calls only wait for that.
  ///
  /// - Parameter closes: Whether the directory is closed then.
  func finish(_ stored: Stored?, closes: Bool = true) async {
    if let stored { submit(stored) }
    state.withLock { $0.isClosed = true }
    await idle()
    if closes { place.close() }
  }

  /// Waits until nothing is being written and nothing waits for it.
  func idle() async {
    await withCheckedContinuation { continuation in
      let isIdle = state.withLock { state in
        if state.isRunning { state.waiters.append(continuation) }
        return !state.isRunning
      }
      if isIdle { continuation.resume() }
    }
  }

  /// Writes a snapshot on the caller's thread, which waits for the disk.
  func writeNow(_ stored: Stored) {
    let number = state.withLock { state in
      state.pending = nil
      state.newest += 1
      return state.newest
    }
    write(stored, number: number)
  }

  private func run() {
    while let next = takePending() { write(next.stored, number: next.number) }
  }

  /// Returns the next snapshot. Without one, the thread must end, and tasks that wait for that resume.
  private func takePending() -> (number: UInt64, stored: Stored)? {
    var waiters: [CheckedContinuation<Void, Never>] = []
    defer { for waiter in waiters { waiter.resume() } }
    return state.withLock { state in
      if state.pending == nil { (state.isRunning, waiters, state.waiters) = (false, state.waiters, []) }
      return state.pending.take()
    }
  }

  private func write(_ stored: Stored, number: UInt64) {
    written.withLock { written in
      guard number > written else { return }
      do {
        guard try place.use({ try output($0, stored) }) else { return }
        written = number
        note(nil)
      } catch let error as FileFault {
        let full = SnapshotError.unusable(directory: place.path, call: error.call, error: error.error)
        note("\(error)", forPeople: "\(full)")
      } catch {
        note("\(error)")
      }
    }
  }

  private func note(_ fault: String?, forPeople text: String? = nil) {
    place.watch?.note(ObjectIdentifier(self), text ?? fault)
    state.withLock { state in
      state.record.lastFailure = fault
      if fault == nil { state.record.written += 1 } else { state.record.failures += 1 }
    }
  }
}

/// A data directory that several writers share, one at a time.
final class DirectoryPlace: Sendable {
  let path: String
  private let directory: Mutex<SnapshotDirectory?>
  private let wasRenewed = Atomic(false)
  private let watching = Mutex<DiskWatch?>(nil)

  init(_ directory: SnapshotDirectory) {
    path = directory.path
    self.directory = Mutex(directory)
  }

  /// Calls `body` with the directory. One that was deleted is created again: a file written into it would be lost.
  ///
  /// - Returns: False when the directory was closed.
  func use(_ body: (SnapshotDirectory) throws -> Void) throws -> Bool {
    try directory.withLock { directory in
      guard let opened = directory else { return false }
      let present = opened.isInPlace ? opened : try SnapshotDirectory(opened.path)
      if present !== opened {
        wasRenewed.store(true, ordering: .relaxed)
        // This run still writes to the former file, so a copy of it lacks numbers.
        present.removeMarks()
      }
      directory = present
      try body(present)
      return true
    }
  }

  /// Whether the directory was created again since the last call, so that its other files are gone, too.
  func takeRenewal() -> Bool {
    wasRenewed.load(ordering: .relaxed) && wasRenewed.exchange(false, ordering: .relaxed)
  }

  /// Receives the outcome of each write.
  var watch: DiskWatch? {
    get { watching.withLock { $0 } }
    set { watching.withLock { $0 = newValue } }
  }

  /// Lets another node have the directory.
  func close() { directory.withLock { $0 = nil } }
}
