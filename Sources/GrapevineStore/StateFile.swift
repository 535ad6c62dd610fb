// The table of a file with the state of entities and jobs, which several processes use.

import CGrapevineSQLite
import Grapevine
import GrapevinePlatform

/// An open file of states. One thread at a time uses it.
final class StateFile {
  /// A claim, or a save with the number of its claim.
  enum Request: Sendable {
    case claim(StateKey)
    case save(StateKey, [UInt8], claim: Int64)
  }

  /// The row after a request; nil for a save that was refused.
  typealias Row = (claim: Int64, value: [UInt8]?)

  private let connection: Connection
  private let claim: Statement
  private let save: Statement

  /// "GVST" in ASCII, and the version of the tables.
  private static let (applicationID, version): (Int64, Int64) = (0x4756_5354, 1)

  init(_ path: String) throws(StoreFault) {
    // SQLite gives the empty name and ":memory:" a database of their own (https://sqlite.org/c3ref/open.html).
    let name: String = path.hasPrefix("/") ? path : "./" + path
    let connection: Connection = try Connection(name, creates: true)
    // Its own handler sleeps up to 100 ms at a time, and would seldom find a busy file free. Chosen here: about 8 s in all, so
    // that callers learn of the lock before `RoleRules.storeTimeout`.
    sqlite3_busy_handler(connection.handle, { _, count in count < 7_000 && usleep(1_000) <= 0 ? 1 : 0 }, nil)
    // The default journal stays: a write-ahead log "does not work over a network filesystem" (https://sqlite.org/wal.html). With
    // it, only EXTRA makes a commit durable at once (https://sqlite.org/pragma.html#pragma_synchronous).
    try connection.run("PRAGMA synchronous=EXTRA")
    try connection.transaction { () throws(StoreFault) in
      try Self.prepareTables(connection)
      try Self.noticeCopy(connection, name)
    }
    self.connection = connection
    claim = try connection.prepare(
      """
      INSERT INTO states (role, name, claim) VALUES (CAST(?1 AS TEXT), CAST(?2 AS TEXT), 1)
      ON CONFLICT (role, name) DO UPDATE SET claim = claim + 1 RETURNING claim, value
      """)
    save = try connection.prepare(
      "UPDATE states SET value = ?3 WHERE role = CAST(?1 AS TEXT) AND name = CAST(?2 AS TEXT) AND claim = ?4")
  }

  private static func prepareTables(_ connection: Connection) throws(StoreFault) {
    guard try connection.number("SELECT count(*) FROM sqlite_master") > 0 else {
      try connection.run("PRAGMA application_id=\(applicationID)")
      try connection.run("PRAGMA user_version=\(version)")
      try connection.run("CREATE TABLE file (inode INTEGER NOT NULL)")
      return try connection.run(
        "CREATE TABLE states (role TEXT NOT NULL, name TEXT NOT NULL, claim INTEGER NOT NULL, value BLOB, PRIMARY KEY (role, name))"
      )
    }
    guard try connection.number("PRAGMA application_id") == applicationID else {
      throw StoreFault(code: SQLITE_MISMATCH, "has other data: name a file of its own", reason: .other)
    }
    guard try connection.number("PRAGMA user_version") == version else {
      throw StoreFault(code: SQLITE_MISMATCH, "was written by a later version: use that one", reason: .other)
    }
  }

  /// Removes the texts by which hosts recognise the store, if the file is a copy. Hosts of the original then refuse its own.
  private static func noticeCopy(_ connection: Connection, _ path: String) throws(StoreFault) {
    var status: stat = stat()
    let inode: Int64 = stat(path, &status) == 0 ? Int64(truncatingIfNeeded: status.st_ino) : 0
    guard try connection.number("SELECT count(*) FROM file WHERE inode = \(inode)") == 0 else { return }
    try connection.run("DELETE FROM file")
    try connection.run("INSERT INTO file VALUES (\(inode))")
    try connection.run("DELETE FROM states WHERE role = 'stores'")
  }

  /// Runs requests in one transaction, and returns their rows once that is on the disk.
  func run(_ requests: [Request]) throws(StoreFault) -> [Row?] {
    var rows: [Row?] = []
    try connection.transaction { () throws(StoreFault) in
      for request in requests { rows.append(try run(request)) }
    }
    return rows
  }

  private func run(_ request: Request) throws(StoreFault) -> Row? {
    switch request {
    case .claim(let key):
      // Also after an error, so that the next claim finds the statement reset.
      defer { claim.reset() }
      try claim.bind(copying: Array(key.role.utf8), at: 1)
      try claim.bind(copying: Array(key.name.utf8), at: 2)
      return try claim.next() ? (claim.number(0), claim.isNull(1) ? nil : claim.bytes(1)) : nil
    case .save(let key, let value, let number):
      try save.bind(copying: Array(key.role.utf8), at: 1)
      try save.bind(copying: Array(key.name.utf8), at: 2)
      try save.bind(copying: value, at: 3)
      try save.bind(number, at: 4)
      try save.run()
      return sqlite3_changes(connection.handle) == 1 ? (number, nil) : nil
    }
  }
}
