// The table of a file with the state of entities and jobs, which several processes use.

import CGrapevineSQLite
import Grapevine
import GrapevinePlatform

/// An open file of states. One thread at a time uses it.
final class StateFile {
  typealias Request = (step: RowRequest, key: StateKey)

  private let connection: Connection
  private let claim: Statement
  private let save: Statement
  private let remove: Statement
  private let listDue: Statement
  private let listEmpty: Statement
  private let place: StateFilePlace
  /// Why hosts in other containers cannot share the file, and the remedy.
  let sharingFault: String?

  /// The rows that may be removed. A query uses a partial index when it has the same terms (https://sqlite.org/partialindex.html, 3).
  private static let isEmpty: String = "value IS NULL AND claim >= \(StateRow.leastRemovable)"

  /// "GVST" in ASCII, and the version of the tables.
  private static let (applicationID, version): (Int64, Int64) = (0x4756_5354, 1)

  init(_ path: String) throws(StoreFault) {
    // SQLite gives the empty name and ":memory:" a database of their own (https://sqlite.org/c3ref/open.html).
    let name: String = path.hasPrefix("/") ? path : "./" + path
    let birthBefore: Int64? = StateFilePlace.overlayBirth(of: name)
    let connection: Connection = try Connection(name, creates: true)
    place = try StateFilePlace(name)
    // Its own handler sleeps up to 100 ms at a time, and would seldom find a busy file free. Chosen here: about 8 s in all, so
    // that callers learn of the lock before `RoleRules.storeTimeout`.
    sqlite3_busy_handler(connection.handle, { _, count in count < 7_000 && usleep(1_000) <= 0 ? 1 : 0 }, nil)
    // The default journal stays: a write-ahead log "does not work over a network filesystem" (https://sqlite.org/wal.html). With
    // it, only EXTRA makes a commit durable at once (https://sqlite.org/pragma.html#pragma_synchronous).
    try connection.run("PRAGMA synchronous=EXTRA")
    var isFromImage: Bool = false
    try connection.transaction { () throws(StoreFault) in
      try Self.prepareTables(connection)
      try Self.addAlarms(connection)
      isFromImage = try Self.noticeCopy(connection, name, birthBefore: birthBefore)
    }
    sharingFault =
      place.isMountedAlone ? StateFilePlace.mountedAlone : isFromImage ? StateFilePlace.fromImage : nil
    let (role, key): (String, String) = ("role = CAST(?1 AS TEXT)", "CAST(?2 AS TEXT)")
    self.connection = connection
    claim = try connection.prepare(
      """
      INSERT INTO states (role, name, claim) VALUES (CAST(?1 AS TEXT), \(key), ?3)
      ON CONFLICT (role, name) DO UPDATE SET claim = claim + 1 RETURNING '', claim, value, alarm
      """)
    save = try connection.prepare(
      "UPDATE states SET value = ?6, alarm = iif(?4, alarm, ?5) WHERE \(role) AND name = \(key) AND claim = ?3 RETURNING '', claim, NULL, NULL"
    )
    remove = try connection.prepare(
      "DELETE FROM states WHERE \(role) AND name = \(key) AND claim = ?3 AND \(Self.isEmpty)")
    // INDEXED BY makes any other plan an error (https://sqlite.org/lang_indexedby.html).
    listDue = try connection.prepare(
      """
      SELECT name, 0, NULL, alarm FROM states INDEXED BY states_alarms
      WHERE \(role) AND (alarm, name) >= (?3, \(key)) AND alarm < ?4 ORDER BY alarm, name LIMIT \(StateRow.pageSize)
      """)
    listEmpty = try connection.prepare(
      """
      SELECT name, claim, NULL, NULL FROM states INDEXED BY states_empty
      WHERE \(role) AND name >= \(key) AND \(Self.isEmpty) ORDER BY name LIMIT \(StateRow.pageSize)
      """)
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

  /// Adds what a file of 0.5.0 lacks. Hosts of that release name their columns, so the version stays.
  private static func addAlarms(_ connection: Connection) throws(StoreFault) {
    guard try connection.number("SELECT count(*) FROM pragma_table_info('states') WHERE name = 'alarm'") == 0
    else { return }
    try connection.run("ALTER TABLE states ADD COLUMN alarm INTEGER")
    try connection.run("CREATE INDEX states_alarms ON states (role, alarm, name) WHERE alarm IS NOT NULL")
    try connection.run("CREATE INDEX states_empty ON states (role, name) WHERE \(isEmpty)")
    try connection.run("CREATE TABLE overlay (birth INTEGER NOT NULL)")
  }

  /// Removes the texts by which hosts recognise the store, if the file is a copy. Hosts of the original then refuse its own.
  ///
  /// - Parameter birthBefore: See `StateFilePlace.overlayBirth`, before the file was opened.
  /// - Returns: Whether the copy is that of a container, from its image.
  private static func noticeCopy(_ connection: Connection, _ path: String, birthBefore: Int64?)
    throws(StoreFault) -> Bool
  {
    var status: stat = stat()
    let inode: Int64 = stat(path, &status) == 0 ? Int64(truncatingIfNeeded: status.st_ino) : 0
    let birth: Int64 = StateFilePlace.overlayBirth(of: path) ?? 0
    let isSameInode: Bool = try connection.number("SELECT count(*) FROM file WHERE inode = \(inode)") > 0
    let recorded: Int64 = try connection.number(
      "SELECT coalesce((SELECT birth FROM overlay), \(birthBefore ?? birth))")
    let isFromImage: Bool = birth != 0 && (birthBefore ?? birth != birth || isSameInode && recorded != birth)
    try connection.run("REPLACE INTO overlay (rowid, birth) VALUES (1, \(birth))")
    guard !isSameInode || birth != 0 && recorded != birth else { return isFromImage }
    try connection.run("DELETE FROM file")
    try connection.run("INSERT INTO file VALUES (\(inode))")
    try connection.run("DELETE FROM states WHERE role = 'stores'")
    return isFromImage
  }

  /// Runs requests in one transaction, and returns their rows once that is on the disk. Lists alone need no lock for writing.
  func run(_ requests: [Request]) throws(StoreFault) -> [[StateRow]] {
    var rows: [[StateRow]] = []
    func runAll() throws(StoreFault) {
      for request in requests { rows.append(try run(request.step, at: request.key)) }
    }
    if requests.allSatisfy(\.step.isList) { try runAll() } else { try connection.transaction(runAll) }
    return rows
  }

  private func run(_ request: RowRequest, at key: StateKey) throws(StoreFault) -> [StateRow] {
    switch request {
    case .claim(let first): return try claim.rows(at: key, [first])
    case .save(let row, let keepsAlarm):
      defer { try? save.bindNull(at: 6) }
      if let value = row.value { try save.bind(copying: value, at: 6) }
      return try save.rows(at: key, [row.claim, keepsAlarm ? 1 : 0, row.alarm?.milliseconds])
    case .remove(let number): return try remove.rows(at: key, [number])
    case .listDue(let from, let before):
      return try listDue.rows(at: key, [from.milliseconds, before.milliseconds])
    case .listEmpty: return try listEmpty.rows(at: key, [])
    }
  }
}

extension Statement {
  /// Runs a statement whose parameters are a key and numbers, and whose columns are those of a `StateRow`.
  fileprivate func rows(at key: StateKey, _ numbers: [Int64?]) throws(StoreFault) -> [StateRow] {
    // Also after an error, so that the next request finds the statement reset.
    defer { reset() }
    try bind(copying: Array(key.role.utf8), at: 1)
    try bind(copying: Array(key.name.utf8), at: 2)
    for (index, number) in zip(Int32(3)..., numbers) {
      if let number { try bind(number, at: index) } else { try bindNull(at: index) }
    }
    var rows: [StateRow] = []
    while try next() {
      let alarm: AlarmTime? = isNull(3) ? nil : AlarmTime(milliseconds: number(3))
      rows.append(StateRow(name: text(0), claim: number(1), value: isNull(2) ? nil : bytes(2), alarm: alarm))
    }
    return rows
  }
}
