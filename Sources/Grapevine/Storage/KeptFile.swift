// The file `kept` of a data directory: the messages of the log, from an orderly end to the next start.
//
// It has payloads, so only its owner can read it, and the next start removes it. No failure keeps a node from starting or ending.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Writes and reads the file in pieces, so that its messages are never in memory twice.
struct KeptFile {
  static let name: String = "kept"

  /// The open directory.
  let directory: Int32
  /// Creates the file. Tests replace it to simulate a full disk.
  var create: FileReplacement.Creation = FileReplacement.createExclusively

  /// The bytes of one system call. Chosen here: the call then costs little beside the copy.
  private static var pieceBytes: Int { 256 << 10 }
  /// The bytes after which the file goes to the disk. Pages that are not written yet count towards a control group's memory, and cannot
  /// be reclaimed (Linux, Documentation/admin-guide/cgroup-v2.rst, "Writeback"). Chosen here: half of an agent's reserve.
  private static var flushBytes: Int { 8 << 20 }
  /// The time after which writing ends. Chosen here: half of the 10 s after which `docker stop` kills
  /// (https://docs.docker.com/reference/cli/docker/container/stop/).
  private static var timeLimit: Nanoseconds { 5_000_000_000 }
  /// The bytes that stay free on the disk. Chosen here: the next start writes its other files before it reads this one.
  private static var spareBytes: UInt64 { 256 << 10 }

  /// Removes the file, and returns whether there was one.
  @discardableResult
  func remove() -> Bool { unlinkat(directory, Self.name, 0) == 0 }

  /// Writes the bytes that `produce` passes to its argument.
  ///
  /// - Throws: `FileFault`; then there is no file.
  func write(_ produce: ((UnsafeRawBufferPointer) -> Bool) -> Bool) throws(FileFault) {
    remove()
    let opened = uninterrupted { create(directory, Self.name) }
    guard opened.error == 0 else { throw FileFault(call: "open", error: opened.error) }
    let file: Descriptor = Descriptor(raw: opened.result)
    let latest: Instant = MonotonicClock.now() + Self.timeLimit
    var (piece, unflushed, fault): ([UInt8], Int, FileFault?) = ([], 0, nil)
    func flush(isLast: Bool) {
      do throws(FileFault) {
        try FileReplacement.write(piece, to: file.raw)
        unflushed += piece.count
        piece.removeAll(keepingCapacity: true)
        guard isLast || unflushed >= Self.flushBytes else { return }
        unflushed = 0
        try FileReplacement.synchronize(file.raw)
        if !isLast, MonotonicClock.now() > latest { throw FileFault(call: "write", error: ETIMEDOUT) }
      } catch {
        fault = error
      }
    }
    let isWhole: Bool = produce { bytes in
      for start in stride(from: 0, to: bytes.count, by: Self.pieceBytes) where fault == nil {
        piece += UnsafeRawBufferPointer(rebasing: bytes[start...].prefix(Self.pieceBytes))
        if piece.count >= Self.pieceBytes { flush(isLast: false) }
      }
      return fault == nil
    }
    if isWhole { flush(isLast: true) }
    if fault == nil, isDiskFull { fault = FileFault(call: "write", error: ENOSPC) }
    guard let fault else { return }
    remove()
    throw fault
  }

  private var isDiskFull: Bool {
    var status: statvfs = statvfs()
    // A file system without a size states no blocks (statvfs(3)).
    return fstatvfs(directory, &status) == 0 && status.f_blocks > 0
      && UInt64(status.f_bavail) < Self.spareBytes / max(1, UInt64(status.f_frsize))
  }

  /// Passes the file's bytes to `consume`, and removes the file.
  ///
  /// - Returns: The result of `consume`; nil without a file.
  func read(_ consume: ((UnsafeMutableRawBufferPointer) -> Bool) -> LogRecovery) -> LogRecovery? {
    // Without waiting: a pipe of this name would never be opened.
    let opened = uninterrupted {
      openat(directory, Self.name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    }
    guard opened.error != ENOENT else { return nil }
    remove()
    guard opened.error == 0 else { return .damaged }
    let file: Descriptor = Descriptor(raw: opened.result)
    var (piece, rest, offset): ([UInt8], Range<Int>, Int) = (
      [UInt8](repeating: 0, count: Self.pieceBytes), 0..<0, 0
    )
    return consume { wanted in
      var filled: Int = 0
      while filled < wanted.count {
        if rest.isEmpty {
          let found = uninterrupted { pread(file.raw, &piece, Self.pieceBytes, off_t(offset)) }
          guard found.result > 0 else { return false }
          (rest, offset) = (0..<found.result, offset + found.result)
        }
        let part: Range<Int> = rest.prefix(wanted.count - filled)
        piece[part].withUnsafeBytes {
          UnsafeMutableRawBufferPointer(rebasing: wanted[filled...]).copyMemory(from: $0)
        }
        (rest, filled) = (part.upperBound..<rest.upperBound, filled + part.count)
      }
      return true
    }
  }
}

extension Notice.Kind {
  /// At shutdown, this member could not save all of its retained messages to the data directory. Members that
  /// are offline may be unable to catch up, and then report gaps.
  ///
  /// Free disk space, use a faster disk, or retain fewer messages (`--keep`).
  public static let logNotSaved: Notice.Kind = Notice.Kind("logNotSaved") { notice in
    """
    the retained messages were not saved in the data directory (\(notice.subject ?? "")), so offline members \
    may report gaps: free disk space, use a faster disk, or retain fewer messages
    """
  }

  /// At startup, this member could not read the retained messages that it had saved in the data directory,
  /// and deleted the file. Members that are offline may be unable to catch up, and then report gaps.
  ///
  /// Check the disk, and allow enough time for a graceful shutdown.
  public static let logNotRestored: Notice.Kind = Notice.Kind("logNotRestored") { notice in
    """
    the file of retained messages was deleted from the data directory, because \(notice.subject ?? ""): \
    offline members may report gaps. Check the disk, and allow enough time for a graceful shutdown
    """
  }
}
