// An open store, with its statements.

import CGrapevineSQLite
import Grapevine
import GrapevineCore

/// An open file.
final class OpenStore {
  private let connection: Connection
  private let rows: RowWriter
  private let delete: Statement
  private let share: Statement
  /// Nil when a full disk has no room for its table.
  private var remember: Statement?
  private let begin: Statement
  private let commit: Statement
  private let rollback: Statement
  /// The version that the file had, when that was an earlier one.
  private let upgradedFrom: Int?
  private var content = StoreContent()

  /// Bytes that the log file keeps when it is reset. Chosen here: the size of some thousands of small
  /// batches.
  private static let logBytes = 16 << 20

  /// Opens the file and checks that it is intact and ours. Creates the tables of a new file, and upgrades
  /// those of an earlier version.
  static func openAndUpgrade(_ path: String, pageLimit: Int?, onRow: @escaping () -> Void = {})
    throws(StoreFault) -> OpenStore
  {
    let connection = try Connection(path)
    // Set before anything is read: SQLite then needs no memory shared with other processes.
    try connection.run("PRAGMA locking_mode=EXCLUSIVE")
    let version = try Self.version(of: connection)
    try connection.run("PRAGMA journal_mode=WAL")
    try connection.run("PRAGMA synchronous=FULL")
    try connection.run("PRAGMA fullfsync=1")
    try connection.run("PRAGMA journal_size_limit=\(Self.logBytes)")
    if let pageLimit { try connection.run("PRAGMA max_page_count=\(pageLimit)") }
    let tables = StoreTables(connection, onRow: onRow)
    if version == 0 {
      try tables.create()
    } else {
      let verdict = try connection.text("PRAGMA quick_check(1)")
      guard verdict == "ok" else { throw StoreFault(code: SQLITE_CORRUPT, "is damaged: \(verdict)") }
    }
    let upgradedFrom = 1..<StoreFiles.version ~= version ? Int(version) : nil
    do throws(StoreFault) { if upgradedFrom != nil { try tables.upgrade() } } catch { throw error.ofTables }
    let store = try OpenStore(connection, upgradedFrom: upgradedFrom)
    try? tables.createHistory()
    store.remember = try? connection.prepare(
      "INSERT OR REPLACE INTO history(id, clock, since, doubt, sum, proven) VALUES(1, ?1, ?2, ?3, ?4, ?5)")
    return store
  }

  private init(_ connection: Connection, upgradedFrom: Int?) throws(StoreFault) {
    do throws(StoreFault) {
      rows = try RowWriter(connection, "tuples", on: .replace)
      delete = try connection.prepare("DELETE FROM tuples WHERE key = ?1")
      share = try connection.prepare(
        "INSERT INTO shared(id, clock, sum) VALUES(1, ?1, ?2) ON CONFLICT(id) DO UPDATE SET clock = ?1, sum = ?2"
      )
    } catch {
      throw error.ofTables
    }
    begin = try connection.prepare("BEGIN IMMEDIATE")
    commit = try connection.prepare("COMMIT")
    rollback = try connection.prepare("ROLLBACK")
    self.upgradedFrom = upgradedFrom
    self.connection = connection
  }

  /// Checks and returns the version of the file once more: the newest header may have been in the log.
  static func version(of connection: Connection) throws(StoreFault) -> UInt32 {
    let version = UInt32(truncatingIfNeeded: try connection.number("PRAGMA user_version"))
    let applicationID = UInt32(truncatingIfNeeded: try connection.number("PRAGMA application_id"))
    try StoreFiles.check(version: version, applicationID: applicationID)
    if version == 0, try connection.number("SELECT count(*) FROM sqlite_schema") > 0 {
      try StoreFiles.check(version: 0, applicationID: 1)
    }
    return version
  }

  /// Reads all rows into `packed`, and moves damaged ones aside.
  ///
  /// - Parameter keeps: Whether to keep a record.
  func load(keeping keeps: (StoredTuple) -> Bool = { _ in true }) throws(StoreFault) -> LoadedTuples {
    let tables = StoreTables(connection)
    do throws(StoreFault) {
      var loaded = LoadedTuples()
      loaded.history = try tables.history()
      loaded.removedKeys = RemovedKeysTable(connection: connection).read()
      var isWhole: Bool = true
      try tables.read { row in
        if !row.isWhole { isWhole = false } else if keeps(row.stored) { loaded.packed.append(row.stored) }
      }
      if !isWhole { loaded.findings = try tables.repair() }
      loaded.findings.upgradedFrom = upgradedFrom
      return loaded
    } catch {
      throw error.ofTables
    }
  }

  /// Returns the number of records that are no tombstones.
  func countTuples() throws(StoreFault) -> Int {
    Int(try connection.number("SELECT count(*) FROM tuples WHERE flags & \(StoreRow.tombstone) = 0"))
  }

  /// Copies the intact records of a damaged file.
  func salvage(from path: String) throws(StoreFault) -> TupleStoreFindings {
    try StoreTables(connection).salvage(from: path)
  }

  /// Copies the database into a new file, which may exist and be empty.
  ///
  /// That also works for a deleted file, as long as it is open. The new file is not synced to the disk yet
  /// (https://sqlite.org/lang_vacuum.html, "VACUUM with an INTO clause").
  func copy(to path: String) throws(StoreFault) { try connection.run("VACUUM INTO ?1", file: path) }

  /// Checkpoints and removes the log, so that the file is self-contained.
  func settle() throws(StoreFault) { try connection.run("PRAGMA journal_mode=DELETE") }

  /// Whether the file has the content that the store wrote.
  func isOwn(_ path: String) -> Bool { content.isOwn(path, connection) }

  /// Records the file's present content as the store's own.
  func noteContent(of path: String) { content.note(path, connection) }

  /// Keeps SQLite from modifying a file that another program has written.
  func abandon() { _ = gv_sqlite_leave_file(connection.handle) }

  /// Writes a batch in one transaction.
  func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], history: TupleHistory,
    removedKeys: [RemovedKeysPage] = []
  ) throws(StoreFault) {
    try begin.run()
    do throws(StoreFault) {
      for stored in tuples { try rows.put(stored) }
      for key in keys {
        try key.withUnsafeBufferPointer { bytes throws(StoreFault) in
          try delete.bind(bytes, at: 1)
          try delete.run()
        }
      }
      try share.bind(Int64(bitPattern: history.sharedAt.bits), at: 1)
      try share.bind(history.sharedAt.checksum, at: 2)
      try share.run()
      try put(history)
      try RemovedKeysTable(connection: connection).put(removedKeys)
      try commit.run()
    } catch {
      // Some errors have rolled back already; then this one fails, and nothing is lost.
      try? rollback.run()
      throw error
    }
  }

  private func put(_ history: TupleHistory) throws(StoreFault) {
    try remember?.bind(Int64(bitPattern: history.sharedAt.bits), at: 1)
    try remember?.bind(Int64(bitPattern: history.sharedSince.bits), at: 2)
    try remember?.bind(Int64(bitPattern: history.doubt), at: 3)
    try remember?.bind(history.checksum, at: 4)
    try remember?.bind(history.isProven ? 1 : 0, at: 5)
    try remember?.run()
  }
}
