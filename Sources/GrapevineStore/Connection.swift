// A connection of SQLite.

import CGrapevineSQLite
import GrapevineTransport

/// A connection to a file, closed when the last reference to it and the last of its statements are released.
final class Connection {
  let handle: OpaquePointer

  /// Opens a file. The name is always a path, and never read as a URI.
  ///
  /// - Parameters:
  ///   - isReadOnly: Whether the file must not change.
  ///   - creates: Whether a missing file is created.
  convenience init(_ path: String, isReadOnly: Bool = false, creates: Bool = false) throws(StoreFault) {
    try self.init(
      name: path,
      access: isReadOnly ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE | (creates ? SQLITE_OPEN_CREATE : 0))
  }

  /// Opens a file and its log for reading, although a node may have locked them. Nothing is created or changed. A write of that
  /// node can make the file seem damaged.
  ///
  /// The VFS `unix-none` ignores locks (https://sqlite.org/vfs.html), and in exclusive mode the log needs no shared memory
  /// (https://sqlite.org/wal.html, §8). `immutable` ignores the log, and so creates none (https://sqlite.org/uri.html, §3.3).
  convenience init(unlocked path: String) throws(StoreFault) {
    let escaped: String = path.utf8.map { ($0 < 16 ? "%0" : "%") + String($0, radix: 16) }.joined()
    let mode: String = FileIdentity(following: path + "-wal") == nil ? "immutable=1" : "vfs=unix-none"
    try self.init(name: "file:\(escaped)?\(mode)", access: SQLITE_OPEN_READONLY | SQLITE_OPEN_URI)
    _ = gv_sqlite_leave_file(handle)
    try run("PRAGMA locking_mode=EXCLUSIVE")
  }

  private init(name: String, access: Int32) throws(StoreFault) {
    var handle: OpaquePointer?
    // One thread at a time uses it, so it needs none of SQLite's own locks.
    let code = sqlite3_open_v2(name, &handle, access | SQLITE_OPEN_NOMUTEX, nil)
    guard let handle else { throw StoreFault(code: SQLITE_NOMEM, "cannot be opened: there is no memory") }
    guard code == SQLITE_OK else {
      let fault = StoreFault(code, of: handle)
      sqlite3_close_v2(handle)
      throw fault
    }
    sqlite3_extended_result_codes(handle, 1)
    self.handle = handle
  }

  deinit { sqlite3_close_v2(handle) }

  func prepare(_ text: String) throws(StoreFault) -> Statement { try Statement(text, in: handle) }

  /// Runs a statement and ignores its rows.
  func run(_ text: String) throws(StoreFault) { try prepare(text).run() }

  /// Runs a statement with the name of a file as its parameter.
  func run(_ text: String, file: String) throws(StoreFault) {
    let statement = try prepare(text)
    try statement.bind(file, at: 1)
    // `run` clears the parameters, so it must be the last call.
    try statement.run()
  }

  /// Returns the first number of a query's result; 0 without a row.
  func number(_ text: String) throws(StoreFault) -> Int64 {
    let statement = try prepare(text)
    return try statement.next() ? statement.number(0) : 0
  }

  /// Returns the first text of a query's result; empty without a row.
  func text(_ text: String) throws(StoreFault) -> String {
    let statement = try prepare(text)
    return try statement.next() ? statement.text(0) : ""
  }

  /// Runs `body` in one transaction.
  func transaction(_ body: () throws(StoreFault) -> Void) throws(StoreFault) {
    try run("BEGIN IMMEDIATE")
    do throws(StoreFault) {
      try body()
      try run("COMMIT")
    } catch {
      // Some errors have rolled back already; then this one fails, and nothing is lost.
      try? run("ROLLBACK")
      throw error
    }
  }
}
