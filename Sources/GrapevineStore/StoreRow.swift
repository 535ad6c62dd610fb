// A row of the table `tuples`: its columns and its checksum.

import Grapevine
import GrapevineCore

/// One record as it is stored in the file.
struct StoreRow {
  var stored: StoredTuple
  /// The checksum in the row. Tables of version 1 have none, so it is computed for them.
  var checksum: Int64

  /// Whether the row is as it was written.
  var isWhole: Bool { checksum == stored.checksum }

  /// The columns of version 1, in the order in which rows are read and written.
  static let columns = "key, value, clock, writer, expires, flags"

  static let tombstone: Int64 = 1
  static let ephemeral: Int64 = 2

  /// Reads the present row of a query for `columns` and, with `hasChecksum`, `sum`.
  init(_ row: borrowing Statement, hasChecksum: Bool = true) {
    let flags = row.number(5)
    let version = TupleVersion(
      clock: TupleClock(bits: UInt64(bitPattern: row.number(2))),
      writer: MemberID(UInt64(bitPattern: row.number(3))))
    let tuple = Tuple(
      key: row.bytes(0), value: row.bytes(1), version: version,
      expiresAt: row.isNull(4) ? nil : UInt64(bitPattern: row.number(4)),
      isEphemeral: flags & Self.ephemeral != 0)
    stored = StoredTuple(tuple, isTombstone: flags & Self.tombstone != 0)
    checksum = hasChecksum ? row.number(6) : stored.checksum
  }
}

extension StoreRow {
  /// Reads a row that was found in a page; returns nil for other columns.
  init?(_ columns: [StoreColumn], hasChecksum: Bool) {
    guard columns.count == (hasChecksum ? 7 : 6), case .bytes(let key) = columns[0],
      case .bytes(let value) = columns[1], case .integer(let clock) = columns[2],
      case .integer(let writer) = columns[3], case .integer(let flags) = columns[5], 0...3 ~= flags
    else { return nil }
    let version = TupleVersion(
      clock: TupleClock(bits: UInt64(bitPattern: clock)), writer: MemberID(UInt64(bitPattern: writer)))
    var tuple = Tuple(
      key: key, value: value, version: version, isEphemeral: flags & Self.ephemeral != 0)
    if case .integer(let time) = columns[4] { tuple.expiresAt = UInt64(bitPattern: time) }
    stored = StoredTuple(tuple, isTombstone: flags & Self.tombstone != 0)
    checksum = stored.checksum
    if hasChecksum, case .integer(let sum) = columns[6] { checksum = sum }
  }

  /// Whether a node may have written a row that has no checksum. Chosen here: before the year 2100.
  var isPlausible: Bool {
    stored.tuple.key.count <= 255 && stored.tuple.version.clock.milliseconds < 4_102_444_800_000
  }
}

extension Statement {
  /// Returns the next row of `StoreTables.query`; nil at the end.
  func nextRow(hasChecksum: Bool) throws(StoreFault) -> StoreRow? {
    try next() ? StoreRow(self, hasChecksum: hasChecksum) : nil
  }
}

extension StoredTuple {
  var flags: Int64 {
    (isTombstone ? StoreRow.tombstone : 0) | (tuple.isEphemeral ? StoreRow.ephemeral : 0)
  }

  /// The checksum of all columns.
  var checksum: Int64 {
    var sum = RowChecksum()
    sum.add(tuple.key)
    sum.add(tuple.value)
    sum.add(tuple.version.clock.bits)
    sum.add(tuple.version.writer.value)
    sum.add(tuple.expiresAt ?? 0)
    sum.add(UInt64(bitPattern: flags) | (tuple.expiresAt == nil ? 1 << 8 : 0))
    return sum.value
  }
}

extension TupleClock {
  /// The checksum of the row that records up to when others have all tuples.
  var checksum: Int64 {
    var sum = RowChecksum()
    sum.add(bits)
    return sum.value
  }
}

/// Writes rows into one table.
struct RowWriter: ~Copyable {
  private let insert: Statement

  /// How to treat a row when its key exists already.
  enum Conflict {
    case replace, keepNewer
    /// The table has no keys.
    case none
  }

  init(_ connection: Connection, _ table: String, on conflict: Conflict) throws(StoreFault) {
    var text = "INSERT INTO \(table)(\(StoreRow.columns), sum) VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7)"
    if conflict != .none {
      text += " ON CONFLICT(key) DO UPDATE SET "
      text += "value = ?2, clock = ?3, writer = ?4, expires = ?5, flags = ?6, sum = ?7"
    }
    if conflict == .keepNewer { text += " WHERE ?3 > clock" }
    insert = try connection.prepare(text)
  }

  /// Writes a record.
  ///
  /// - Parameter checksum: Nil to compute it.
  func put(_ stored: StoredTuple, checksum: Int64? = nil) throws(StoreFault) {
    let tuple = stored.tuple
    try tuple.key.withUnsafeBufferPointer { key throws(StoreFault) in
      try tuple.value.withUnsafeBufferPointer { value throws(StoreFault) in
        try insert.bind(key, at: 1)
        try insert.bind(value, at: 2)
        try insert.bind(Int64(bitPattern: tuple.version.clock.bits), at: 3)
        try insert.bind(Int64(bitPattern: tuple.version.writer.value), at: 4)
        if let expiresAt = tuple.expiresAt {
          try insert.bind(Int64(bitPattern: expiresAt), at: 5)
        } else {
          try insert.bindNull(at: 5)
        }
        try insert.bind(stored.flags, at: 6)
        try insert.bind(checksum ?? stored.checksum, at: 7)
        try insert.run()
      }
    }
  }
}

extension TupleHistory {
  /// The checksum of its row.
  var checksum: Int64 {
    var checksum = RowChecksum()
    checksum.add(sharedAt.bits)
    checksum.add(sharedSince.bits)
    checksum.add(doubt)
    return checksum.value
  }
}
