// Lines that are dropped because the disk is full.
//
// Logs are often files. A daemon has more to do than to print, so it continues without the lines and counts
// them. It reports once when dropping begins and once when it ends.

import GrapevineCore
import GrapevinePlatform
import Synchronization

/// The lines that could not be written to the file of a standard descriptor.
struct DroppedLines {
  /// A change that is worth a report.
  struct News {
    /// Whether lines are dropped from now on; otherwise they are written again.
    var isDropping: Bool
    /// Why they cannot be written; 0 when they can.
    var error: Int32 = 0
    /// Lines that are missing.
    var count = 0

    /// The news about an output, which is named before.
    var text: String {
      isDropping
        ? "cannot be written: \(String(cString: strerror(error))); lines are dropped until it can"
        : "is written again; \(counted(count, "line")) \(count == 1 ? "is" : "are") missing"
    }
  }

  /// Lines since the first failure; nil while all are written.
  private var count: Int?
  /// Whether the file ends within a line.
  var isCut = false

  /// Records an attempt to write lines, of which `missing` were dropped. Returns a change to report.
  mutating func note(missing: Int, _ error: Int32) -> News? {
    guard error != 0 else {
      defer { count = nil }
      return count.map { News(isDropping: false, count: $0) }
    }
    defer { count = (count ?? 0) + missing }
    return count == nil ? News(isDropping: true, error: error) : nil
  }
}

extension Standard {
  private static let dropped = Mutex<[Int32: DroppedLines]>([:])
  private static let total = Atomic<Int>(0)
  private static let newline = UInt8(ascii: "\n")

  /// Lines of standard output and standard error that were dropped because of disk errors.
  package static var droppedCount: Int { total.load(ordering: .relaxed) }

  /// Writes lines, and drops them on disk errors.
  ///
  /// - Returns: Any other error, such as a closed pipe; else 0.
  static func writeLines(
    _ lines: [UInt8], to descriptor: Int32, report: (DroppedLines.News) -> Void
  ) -> Int32 {
    let isCut = dropped.withLock { $0[descriptor]?.isCut == true }
    let bytes = isCut ? [newline] + lines : lines
    let (error, written) = put(bytes, to: descriptor)
    guard error == 0 || isOfDisk(error, descriptor) else { return error }
    let missing = lines.suffix(bytes.count - written).count { $0 == newline }
    total.wrappingAdd(missing, ordering: .relaxed)
    let news = dropped.withLock { dropped in
      let isCut = written > 0 ? bytes[written - 1] != newline : isCut
      dropped[descriptor, default: DroppedLines()].isCut = error != 0 && isCut
      return dropped[descriptor, default: DroppedLines()].note(missing: missing, error)
    }
    if let news { report(news) }
    return 0
  }

  /// Whether an error is a disk error that may be temporary, such as ENOSPC, EDQUOT, EFBIG or EIO of
  /// write(2).
  private static func isOfDisk(_ error: Int32, _ descriptor: Int32) -> Bool {
    var status = stat()
    // EIO also stands for a terminal that was closed.
    let isTerminal = error == EIO && fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT != S_IFREG
    return !isTerminal && ![EPIPE, ECONNRESET, EBADF].contains(error)
  }
}
