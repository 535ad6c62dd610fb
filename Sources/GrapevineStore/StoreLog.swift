// Checks whether a write-ahead log is intact. SQLite reads a log up to the first damage and reports no error,
// so a node would continue with old tuples.
//
// The format is described at https://sqlite.org/fileformat2.html#walformat.

import GrapevinePlatform

/// The log beside a store that was not closed.
struct StoreLog: ~Copyable {
  private let descriptor: Int32
  /// The checksum so far.
  private var sum: (UInt32, UInt32) = (0, 0)

  private static let headerBytes = 32
  private static let frameHeaderBytes = 24

  private init?(_ path: String) {
    descriptor = open(path + "-wal", O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard descriptor >= 0 else { return nil }
  }

  deinit { close(descriptor) }

  /// Removes a log that cannot be the file's own, such as that of a killed node whose store was replaced by a backup.
  ///
  /// SQLite would read it into the file (https://sqlite.org/howtocorrupt.html, §1.4). A file's header is
  /// marked before its log is created, and the mark is cleared after the log is removed
  /// (https://sqlite.org/fileformat2.html, §1.3.3).
  static func removeForeign(beside path: String) {
    guard StoreFiles.hasNoLog(path) else { return }
    unlink(path + "-wal")
  }

  /// Whether committed transactions follow a damaged frame.
  ///
  /// A transaction that a crash interrupted has no commit after it, and does not count as damage.
  static func isDamaged(beside path: String) -> Bool {
    guard var log = StoreLog(path), let header = log.read(headerBytes, at: 0) else { return false }
    let isBigEndian = header[3] & 1 == 1
    log.add(header[..<24], isBigEndian)
    let pageBytes = Int(number(header, 8))
    guard log.holds(header, at: 24), (512...65_536).contains(pageBytes) else {
      return !header.allSatisfy { $0 == 0 }
    }
    var (place, isBroken) = (headerBytes, false)
    while let frame = log.read(frameHeaderBytes + pageBytes, at: place) {
      place += frame.count
      // Other frames are damaged, or left over from an earlier log in the same file.
      let isOfLog = frame[8..<16] == header[16..<24]
      if !isBroken {
        log.add(frame[..<8], isBigEndian)
        log.add(frame[frameHeaderBytes...], isBigEndian)
        isBroken = !isOfLog || !log.holds(frame, at: 16)
      }
      if isBroken, isOfLog, number(frame, 4) != 0 { return true }
    }
    return false
  }

  private func read(_ count: Int, at place: Int) -> [UInt8]? {
    var bytes = [UInt8](repeating: 0, count: count)
    return pread(descriptor, &bytes, count, off_t(place)) == count ? bytes : nil
  }

  /// Whether the checksum so far equals the one stored at an offset.
  private func holds(_ bytes: [UInt8], at place: Int) -> Bool {
    sum == (Self.number(bytes, place), Self.number(bytes, place + 4))
  }

  private mutating func add(_ bytes: ArraySlice<UInt8>, _ isBigEndian: Bool) {
    bytes.withUnsafeBytes { bytes in
      for place in stride(from: 0, to: bytes.count, by: 8) {
        let first = bytes.loadUnaligned(fromByteOffset: place, as: UInt32.self)
        let second = bytes.loadUnaligned(fromByteOffset: place + 4, as: UInt32.self)
        sum.0 &+= (isBigEndian ? UInt32(bigEndian: first) : UInt32(littleEndian: first)) &+ sum.1
        sum.1 &+= (isBigEndian ? UInt32(bigEndian: second) : UInt32(littleEndian: second)) &+ sum.0
      }
    }
  }

  private static func number(_ bytes: [UInt8], _ place: Int) -> UInt32 {
    bytes[place..<place + 4].reduce(0) { $0 << 8 | UInt32($1) }
  }
}
