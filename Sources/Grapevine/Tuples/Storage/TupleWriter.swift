// From the node's thread to the store of tuples.
//
// The store has one thread for as long as the node runs. While it writes a batch, changes gather; they are
// the next batch, so a slow disk makes batches longer and not the node slower (group commit). Tasks wait for
// a batch by its number. A failed batch is merged with newer changes, and retried after a delay.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Writes batches into one store, in order, on a thread of its own.
final class TupleWriter: Sendable {
  private struct State: ~Copyable, WaitedFor {
    var pending = TupleBatch()
    /// How many records the attempt under way writes.
    var underWay = 0
    /// The number of the newest batch that was submitted.
    var submitted: UInt64 = 0
    /// All batches up to this one are on the disk.
    var written: UInt64 = 0
    /// The newest batch of the last attempt that failed.
    var failed: (batch: UInt64, error: TupleStoreError)?
    var history = TupleHistory()
    /// Whether `history` is to be written even without a record.
    var mustShare = false
    /// When to retry after a failure.
    var retryAt = Instant()
    var delay: Nanoseconds = 0
    var isClosing = false
    var isClosed = false
    var record = TupleStoreStatistics()
    /// Each with the number of the batch that it waits for.
    var waiters = Waiters<TupleStoreError?>()
    var closers: [UnsafeContinuation<Void, Never>] = []
    var onTurn: (@Sendable (TupleStoreError?) -> Void)?
  }

  /// The content of one attempt to write.
  private struct Attempt {
    var batch: TupleBatch
    var number: UInt64
    var history: TupleHistory
  }

  /// The first retry delay, which doubles up to `delayLimit`. Chosen here: a full disk is not emptied faster,
  /// and a publisher that waits for the disk learns of the failure in time.
  static let delayFirst: Nanoseconds = 100_000_000
  static let delayLimit: Nanoseconds = 5_000_000_000
  /// Attempts to write the last batch when the node leaves. Chosen here.
  static let lastAttempts = 3

  private let storage: any TupleStorage
  /// The same store, if it keeps what removals leave.
  private let whole: (any RemovalStorage)?
  private let signal = ThreadSignal()
  private let state = Mutex(State())
  /// When the node's thread should call `retry`; `Instant.never` as nanoseconds when nothing failed.
  private let retryTime = Atomic<UInt64>(Instant.never.nanoseconds)

  init(_ storage: any TupleStorage) {
    (self.storage, whole) = (storage, storage as? any RemovalStorage)
  }

  var keepsRemains: Bool { whole != nil }

  /// Starts the thread, which loads the store.
  ///
  /// - Throws: `TupleStoreError` when that failed; then the store is closed.
  func start() async throws(TupleStoreError) -> LoadedTuples {
    let outcome: Result<LoadedTuples, TupleStoreError> = await withUnsafeContinuation { continuation in
      let error = startThread(name: "grapevine-tuples", stackBytes: 512 << 10) {
        do throws(TupleStoreError) {
          let loaded = if let whole = self.whole { try whole.loadPacked() } else { try self.storage.load() }
          self.state.withLock { $0.history = loaded.history }
          continuation.resume(returning: .success(loaded))
          self.run()
        } catch {
          self.close()
          continuation.resume(returning: .failure(error))
        }
      }
      guard error != 0 else { return }
      close()
      let fault = FileFault(call: "pthread_create", error: error)
      continuation.resume(returning: .failure(TupleStoreError(.other, "no thread for the store: \(fault)")))
    }
    return try outcome.get()
  }

  /// The counters so far.
  var record: TupleStoreStatistics {
    state.withLock { state in
      var record = state.record
      record.pending = state.pending.count + state.underWay
      return record
    }
  }

  /// When `retry` is to be called; `never` when nothing failed.
  var deadline: Instant { Instant(nanoseconds: retryTime.load(ordering: .relaxed)) }

  /// Queues a batch. Any thread may call it; it never waits for the disk.
  ///
  /// - Parameter mustShare: Whether `history` is to be written even when the batch is empty.
  func submit(_ batch: TupleBatch, number: UInt64, history: TupleHistory, mustShare: Bool) {
    state.withLock { state in
      guard !state.isClosed else { return }
      state.pending.append(batch)
      state.submitted = max(state.submitted, number)
      state.history = history
      state.mustShare = state.mustShare || mustShare
    }
    signal.raise()
  }

  /// Sets the callback for failures. The store's thread calls it with each error, which changes `deadline`, and with nil
  /// when writing works again.
  func setOnTurn(_ onTurn: @escaping @Sendable (TupleStoreError?) -> Void) {
    state.withLock { $0.onTurn = onTurn }
  }

  /// Retries a failed batch.
  func retry() {
    retryTime.store(Instant.never.nanoseconds, ordering: .relaxed)
    signal.raise()
  }

  /// Waits until the batch with this number is on the disk.
  ///
  /// - Throws: `TupleStoreError` when an attempt to write it failed; `CancellationError`.
  nonisolated(nonsending) func written(_ number: UInt64) async throws {
    let failure = await state.wait(cancelled: nil, mark: number) { state in
      if state.written >= number { return .some(nil) }
      if let failed = state.failed, failed.batch >= number { return failed.error }
      if state.isClosed { return TupleStoreError(.closed, "the node has left: its store is closed") }
      return nil
    }
    if let failure { throw failure.ofTuple }
    guard state.withLock({ $0.written >= number }) else { throw CancellationError() }
  }

  /// Schedules writing the last batch and closing the store. Any thread may call it.
  func end() {
    state.withLock { $0.isClosing = true }
    signal.raise()
  }

  /// Calls `end`, and returns when the store is closed.
  func finish() async {
    end()
    await withUnsafeContinuation { continuation in
      let isClosed = state.withLock { state in
        if !state.isClosed { state.closers.append(continuation) }
        return state.isClosed
      }
      if isClosed { continuation.resume() }
    }
  }
}

// On the store's thread.
extension TupleWriter {
  private func run() {
    while true {
      signal.wait()
      while let attempt = takeAttempt() {
        guard write(attempt) else { break }
      }
      guard state.withLock({ $0.isClosing }) else { continue }
      for _ in 1..<Self.lastAttempts {
        guard let attempt = takeAttempt() else { break }
        if write(attempt) { break }
      }
      return close()
    }
  }

  /// Returns the next attempt; nil when there is nothing to write, or the retry delay has not expired.
  private func takeAttempt() -> Attempt? {
    state.withLock { state in
      guard !state.pending.isEmpty || state.mustShare || state.written < state.submitted else { return nil }
      guard state.isClosing || state.delay == 0 || MonotonicClock.now() >= state.retryAt else {
        retryTime.store(state.retryAt.nanoseconds, ordering: .relaxed)
        return nil
      }
      defer {
        state.underWay = state.pending.count
        state.pending = TupleBatch()
        state.mustShare = false
      }
      return Attempt(batch: state.pending, number: state.submitted, history: state.history)
    }
  }

  /// Writes a batch and resumes the tasks that wait for it.
  ///
  /// - Returns: Whether it was written.
  private func write(_ attempt: Attempt) -> Bool {
    let parts = attempt.batch.parts
    do throws(TupleStoreError) {
      if let whole {
        try whole.save(
          parts.tuples, forgetting: parts.forgotten, history: attempt.history, remains: attempt.batch.remains)
      } else {
        try storage.save(parts.tuples, forgetting: parts.forgotten, history: attempt.history)
      }
      var wasFailing = false
      tell(attempt.number, nil) { state in
        wasFailing = state.failed != nil
        state.written = max(state.written, attempt.number)
        state.failed = nil
        state.delay = 0
        state.record.written &+= UInt64(attempt.batch.count)
        state.record.batches &+= 1
        state.record.lastFailure = nil
      }
      if wasFailing { state.withLock { $0.onTurn }?(nil) }
      return true
    } catch {
      tell(attempt.number, error) { state in
        state.pending.putBack(attempt.batch)
        state.mustShare = true
        state.failed = (attempt.number, error)
        state.delay = state.delay == 0 ? Self.delayFirst : min(state.delay * 2, Self.delayLimit)
        state.retryAt = MonotonicClock.now() + state.delay
        retryTime.store(state.retryAt.nanoseconds, ordering: .relaxed)
        state.record.failures &+= 1
        state.record.lastFailure = error.description
      }
      state.withLock { $0.onTurn }?(error)
      return false
    }
  }

  /// Notes how an attempt ended, and resumes the tasks that wait for batches up to `number`.
  private func tell(_ number: UInt64, _ error: TupleStoreError?, _ note: (inout State) -> Void) {
    let waiters = state.withLock { state in
      state.underWay = 0
      note(&state)
      return state.waiters.takeAll(upTo: number)
    }
    for waiter in waiters { waiter.resume(returning: error) }
  }

  private func close() {
    do throws(TupleStoreError) {
      if let whole { try whole.finish() } else { storage.close() }
    } catch {
      state.withLock { state in
        (state.record.failures, state.record.lastFailure) = (state.record.failures &+ 1, error.description)
        return state.onTurn
      }?(error)
    }
    retryTime.store(Instant.never.nanoseconds, ordering: .relaxed)
    tell(.max, TupleStoreError(.closed, "the node has left: its store is closed")) { state in
      state.isClosed = true
      state.onTurn = nil
    }
    state.withLock { exchange(&$0.closers, with: []) }.resumeAll()
  }
}

extension TupleStoreError {
  /// The error as the writer of a tuple receives it.
  fileprivate var ofTuple: TupleStoreError {
    TupleStoreError(
      reason,
      "the write is applied in the cluster, but is not on this node's disk"
        + (reason == .closed ? ": " : " yet; the write is retried: ") + description)
  }
}
