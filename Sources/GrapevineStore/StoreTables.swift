// The tables of a store, and how those of an earlier version or with damaged rows are rebuilt.
//
// Tables are rebuilt by copying their intact rows, not by deleting the others. A damaged key is at the wrong
// position in its tree, where a search misses it and may miss its neighbours. The rebuild is one transaction:
// a process that ends in the middle leaves a log without a commit record, which SQLite ignores
// (https://sqlite.org/wal.html, §2).

import CGrapevineSQLite
import Grapevine
import GrapevineCore

/// The tables of one open file.
struct StoreTables {
  let connection: Connection
  /// Called with each copied row, so that a test can end the process there.
  private let onRow: () -> Void

  /// The maximum number of damaged rows kept for inspection, and of their keys that are reported.
  /// Chosen here: with values of the usual limit they need 6 MiB.
  static let damagedLimit = 100

  /// The columns of `tuples` and `damaged`. `clock` and `writer` are the version, `expires` is in milliseconds since
  /// 1970, `flags` are those of `StoreRow`, `sum` is the `RowChecksum` of the others. Unsigned numbers of 64 bits are
  /// stored as signed ones with the same bits. The one row of `shared` has the clock up to which other members have
  /// all tuples.
  private static let definitions =
    "key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL, clock INTEGER NOT NULL, writer INTEGER NOT NULL, "
    + "expires INTEGER, flags INTEGER NOT NULL, sum INTEGER NOT NULL"

  init(_ connection: Connection, onRow: @escaping () -> Void = {}) {
    self.connection = connection
    self.onRow = onRow
  }

  /// Opens the tables of a possibly damaged file, read-only.
  init(damaged path: String) throws(StoreFault) {
    self.init(try Connection(path, isReadOnly: true))
    // Without this SQLite reads nothing of a truncated file.
    try connection.run("PRAGMA writable_schema=1")
  }

  /// Creates the tables of a new file, in one transaction.
  func create() throws(StoreFault) {
    try connection.transaction { () throws(StoreFault) in
      try createRows("tuples")
      try createOthers()
      try connection.run("PRAGMA application_id=\(StoreFiles.applicationID)")
    }
  }

  /// Upgrades the tables of version 1 to the present version.
  func upgrade() throws(StoreFault) {
    try connection.transaction { () throws(StoreFault) in
      let shared = try connection.number("SELECT coalesce(max(clock), 0) FROM shared")
      try connection.run("DROP TABLE shared")
      try createOthers()
      try putShared(TupleClock(bits: UInt64(bitPattern: shared)))
      _ = try rebuild(hasChecksums: false)
    }
    shrink()
  }

  /// Moves damaged rows to their own table.
  func repair() throws(StoreFault) -> TupleStoreFindings {
    var findings = TupleStoreFindings()
    try connection.transaction { () throws(StoreFault) in findings = try rebuild(hasChecksums: true) }
    shrink()
    return findings
  }

  /// Frees the unused pages that a rebuild leaves. Without room for that, they stay and are reused.
  private func shrink() {
    // The file has its new length after a checkpoint (https://sqlite.org/lang_vacuum.html, https://sqlite.org/wal.html).
    try? connection.run("VACUUM")
    try? connection.run("PRAGMA wal_checkpoint(TRUNCATE)")
  }

  /// Copies the intact records out of a file with a damaged structure, and does not change that file.
  ///
  /// The file has a connection of its own: once SQLite has detected damage, it writes nothing more in that
  /// transaction.
  func salvage(from path: String) throws(StoreFault) -> TupleStoreFindings {
    var findings = TupleStoreFindings()
    guard let version = try? StoreTables(damaged: path).connection.number("PRAGMA user_version"),
      1...Int64(StoreFiles.version) ~= version
    else { return findings }
    try connection.transaction { () throws(StoreFault) in
      let copy = try RowCopy(connection, to: "tuples")
      try salvageTree(from: path, hasChecksums: version > 1, copy, &findings)
      // Adds the tuples that damaged pages hide from SQLite.
      try StorePages(path)?.forEachRow { columns throws(StoreFault) in
        guard let row = StoreRow(columns, hasChecksum: version > 1) else { return }
        if version > 1 ? row.isWhole : row.isPlausible { try copy.put(row, &findings) }
      }
    }
    shrink()
    return findings
  }

  /// Copies the records that SQLite finds. Those without a checksum count when a node may have written them.
  private func salvageTree(
    from path: String, hasChecksums: Bool, _ copy: RowCopy, _ findings: inout TupleStoreFindings
  ) throws(StoreFault) {
    guard let old = try? StoreTables(damaged: path) else { return }
    let rows: IntactRows = IntactRows(old, hasChecksums: hasChecksums)
    while let row = try rows.next() {
      if hasChecksums || row.isPlausible { try copy.put(row, &findings) } else { findings.note(damaged: row) }
    }
    if let shared = try? old.shared() { try putShared(shared) }
    try RemovedKeysTable(connection: connection).put(RemovedKeysTable(connection: old.connection).read())
  }

  /// Returns up to when others have all tuples; 0 when that is not known, since the row is missing or
  /// damaged.
  func shared() throws(StoreFault) -> TupleClock {
    let row = try connection.prepare("SELECT clock, sum FROM shared")
    guard try row.next() else { return TupleClock(bits: 0) }
    let clock = TupleClock(bits: UInt64(bitPattern: row.number(0)))
    return row.number(1) == clock.checksum ? clock : TupleClock(bits: 0)
  }

  /// Creates the table of the history, which files of this version need not have.
  ///
  /// Its row is valid as long as `shared` has the same clock: earlier programs update only that table. Those of 0.3.0
  /// replace the row without `proven`, which is NULL then (https://sqlite.org/lang_insert.html).
  func createHistory() throws(StoreFault) {
    try connection.run(
      "CREATE TABLE IF NOT EXISTS history(id INTEGER PRIMARY KEY CHECK(id = 1), clock INTEGER NOT NULL, "
        + "since INTEGER NOT NULL, doubt INTEGER NOT NULL, sum INTEGER NOT NULL)")
    guard
      try connection.number("SELECT count(*) FROM pragma_table_info('history') WHERE name = 'proven'") == 0
    else { return }
    try connection.run("ALTER TABLE history ADD COLUMN proven INTEGER")
  }

  /// Returns the history of removals.
  func history() throws(StoreFault) -> TupleHistory {
    let known = TupleHistory(sharedAt: try shared())
    guard let row = try? connection.prepare("SELECT clock, since, doubt, sum FROM history"), try row.next()
    else {
      return known
    }
    var found = TupleHistory(
      sharedAt: TupleClock(bits: UInt64(bitPattern: row.number(0))),
      sharedSince: TupleClock(bits: UInt64(bitPattern: row.number(1))),
      doubt: UInt64(bitPattern: row.number(2)))
    found.isProven = (try? connection.number("SELECT proven FROM history")) == 1
    return found.checksum == row.number(3) && found.sharedAt == known.sharedAt ? found : known
  }

  /// Reads the rows in the order of their keys.
  func read(hasChecksums: Bool = true, _ body: (StoreRow) throws(StoreFault) -> Void) throws(StoreFault) {
    let rows = try query(hasChecksums: hasChecksums)
    while let row = try rows.nextRow(hasChecksum: hasChecksums) { try body(row) }
  }

  /// Returns a query for all rows.
  func query(hasChecksums: Bool, order: String = "") throws(StoreFault) -> Statement {
    try connection.prepare(
      "SELECT \(StoreRow.columns)\(hasChecksums ? ", sum" : "") FROM tuples ORDER BY key\(order)")
  }

  private func createRows(_ name: String) throws(StoreFault) {
    // Most values are small, and a row in the tree of its key costs one page write instead of two.
    try connection.run("CREATE TABLE \(name)(\(Self.definitions)) WITHOUT ROWID")
  }

  private func createOthers() throws(StoreFault) {
    try connection.run(
      "CREATE TABLE shared(id INTEGER PRIMARY KEY CHECK(id = 1), clock INTEGER NOT NULL, sum INTEGER NOT NULL)"
    )
    try createHistory()
    try connection.run("CREATE TABLE damaged(\(StoreRow.columns), sum)")
    try connection.run("PRAGMA user_version=\(StoreFiles.version)")
  }

  private func putShared(_ clock: TupleClock) throws(StoreFault) {
    try connection.run(
      "INSERT INTO shared(id, clock, sum) VALUES(1, \(Int64(bitPattern: clock.bits)), \(clock.checksum))")
  }

  private func rebuild(hasChecksums: Bool) throws(StoreFault) -> TupleStoreFindings {
    var findings = TupleStoreFindings()
    try createRows("whole")
    let copy = try RowCopy(connection, to: "whole")
    try read(hasChecksums: hasChecksums) { row throws(StoreFault) in
      try copy.put(row, &findings)
      onRow()
    }
    try connection.run("DROP TABLE tuples")
    try connection.run("ALTER TABLE whole RENAME TO tuples")
    return findings
  }
}

/// Copies intact rows into a table, and the first damaged ones into `damaged`.
private final class RowCopy {
  private let whole: RowWriter
  private let damaged: RowWriter

  init(_ connection: Connection, to table: String) throws(StoreFault) {
    try connection.run("DELETE FROM damaged")
    whole = try RowWriter(connection, table, on: .keepNewer)
    damaged = try RowWriter(connection, "damaged", on: .none)
  }

  func put(_ row: StoreRow, _ findings: inout TupleStoreFindings) throws(StoreFault) {
    guard !row.isWhole else { return try whole.put(row.stored) }
    if findings.damaged < StoreTables.damagedLimit { try damaged.put(row.stored, checksum: row.checksum) }
    findings.note(damaged: row)
  }
}

extension TupleStoreFindings {
  mutating func note(damaged row: StoreRow) {
    damaged += 1
    if damagedKeys.count < StoreTables.damagedLimit { damagedKeys.append(row.stored.tuple.key) }
  }
}
