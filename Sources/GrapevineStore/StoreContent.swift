// Detects that another program has written to the file of an open store, such as a person who copies a backup
// over it.
//
// While a store is open, only its own checkpoints change the file (https://sqlite.org/wal.html, §2). A checkpoint over
// another program's content would damage both (https://sqlite.org/howtocorrupt.html, §1).

import CGrapevineSQLite
import GrapevinePlatform

/// The content that a store last wrote to its file.
struct StoreContent {
  /// A file's modification time and length.
  private struct Stamp: Equatable {
    private let seconds: Int
    private let nanoseconds: Int
    private let length: Int64

    init?(of path: String) {
      var status = stat()
      guard stat(path, &status) == 0 else { return nil }
      #if canImport(Darwin)
        let time = status.st_mtimespec
      #else
        let time = status.st_mtim
      #endif
      (seconds, nanoseconds, length) = (time.tv_sec, time.tv_nsec, Int64(status.st_size))
    }
  }

  private var stamp: Stamp?
  private var sum: Int64 = 0

  /// Records the present content as the store's own.
  mutating func note(_ path: String, _ connection: Connection) {
    let present = Stamp(of: path)
    guard present != stamp else { return }
    (stamp, sum) = (present, connection.fileSum)
  }

  /// Whether the content is the store's own. A time that was set by hand, as by touch(1), changes nothing.
  mutating func isOwn(_ path: String, _ connection: Connection) -> Bool {
    let present = Stamp(of: path)
    guard present != stamp else { return true }
    guard connection.fileSum == sum else { return false }
    stamp = present
    return true
  }
}

extension Connection {
  /// The number of bytes that the file's checksum covers. Chosen here: a checkpoint writes several times as
  /// many.
  private static let summedBytes: Int64 = 1 << 20

  /// The checksum of the beginning of the open file, without its log.
  ///
  /// SQLite reads it: closing a descriptor of our own would release SQLite's locks
  /// (https://sqlite.org/howtocorrupt.html, §2.2).
  fileprivate var fileSum: Int64 {
    var file: UnsafeMutablePointer<sqlite3_file>?
    guard sqlite3_file_control(handle, "main", SQLITE_FCNTL_FILE_POINTER, &file) == SQLITE_OK, let file,
      let read = file.pointee.pMethods?.pointee.xRead
    else { return 0 }
    var (sum, place) = (RowChecksum(), Int64(0))
    var bytes = [UInt8](repeating: 0, count: 64 << 10)
    var code = SQLITE_OK
    while code == SQLITE_OK, place < Self.summedBytes {
      // Past the end it reads zeros, and returns an error code (https://sqlite.org/c3ref/io_methods.html).
      code = read(file, &bytes, Int32(bytes.count), place)
      sum.add(bytes)
      place += Int64(bytes.count)
    }
    return sum.value
  }
}
