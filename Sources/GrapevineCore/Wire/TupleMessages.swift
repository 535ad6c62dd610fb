// Tuples on the wire.
//
//   record    traits(1)  key length(1)  clock(8)  [writer(8)]  [time to live(v)]  [value length(v)]
//             key  value, or the hash of the version(8) where the value is fetched apart
//   traits    bits 0 to 2: `TupleTraits.shared`; 0x40: the value is fetched apart; 0x80: no writer, it is the sender of
//             the broadcast. A tombstone has no value, and only timed tuples have a time to live, in milliseconds
//             after the clock's.
//
// A record is sent as a broadcast: a message of the reliable level, marked as tagged, that begins with an
// empty tag and the number of its kind. Between neighbours, any number of records follow each other.
//
//   news      kind(1)  peers(1)  so many ids of replicas(8)  records(1)  so many records
//
// News are sent only between replicas (`TupleReplica`). The peers are the sender's other links, which receive
// the same records from it or have them. The receiver need not forward the records to these.

extension MessageKind {
  /// All messages between neighbours about tuples.
  static let tuples: ClosedRange<UInt8> = 0x50...0x5f
  /// How many tuples there are, and their fingerprint.
  static let summary: UInt8 = 0x50
  /// A request for coded symbols.
  static let symbolsWanted: UInt8 = 0x51
  static let symbols: UInt8 = 0x52
  /// A request for tuples by the hashes of their versions.
  static let tuplesWanted: UInt8 = 0x53
  static let tupleRecords: UInt8 = 0x54
  /// A request for all tuples.
  static let streamWanted: UInt8 = 0x55
  static let streamEnd: UInt8 = 0x56
  /// A request for parts of a long value.
  static let partsWanted: UInt8 = 0x57
  static let part: UInt8 = 0x58
  /// A piece of a long value, for neighbours that announced `takesValues`.
  static let value: UInt8 = 0x5a
  /// Records on links of replicas, with the other replicas that receive them.
  static let news: UInt8 = 0x59
}

/// The kinds of broadcasts that begin with an empty tag.
enum SystemMessage {
  static let tuple: UInt8 = 1
  /// The bytes of the empty tag and the kind.
  static let header = 2
}

/// The state of a member's map.
struct TupleSummary {
  /// The sender requests the receiver's summary.
  static let asks: UInt8 = 1
  /// The sender is receiving a whole map from another neighbour.
  static let isBusy: UInt8 = 2
  /// The sender requests the receiver's time of day.
  static let asksClock: UInt8 = 4
  /// The sender's time of day follows. It is sent only on request: other receivers would fail to parse the
  /// rest.
  static let tellsClock: UInt8 = 8
  /// The sender does not use that time of day.
  static let isSteady: UInt8 = 16
  /// The sender accepts long values right after their records, without requesting them.
  static let takesValues: UInt8 = 32
  /// The sender has the tuples of its cluster.
  static let isReady: UInt8 = 64
  /// The sender lacks them, and is receiving them from a ready neighbour.
  static let isSyncing: UInt8 = 128

  var flags: UInt8
  var count: UInt64
  var fingerprint: UInt64
  var sharedAt: TupleClock
  var sharedSince: TupleClock
  /// The time of day at the sender, in milliseconds since 1970; with `tellsClock` only.
  var clock: UInt64 = 0

  /// The maximum size of a summary in bytes, including its kind.
  static let lengthLimit = 1 + 1 + 10 + 8 + 8 + 8 + 8

  init(flags: UInt8, count: UInt64, fingerprint: UInt64, sharedAt: TupleClock, sharedSince: TupleClock) {
    self.flags = flags
    self.count = count
    self.fingerprint = fingerprint
    self.sharedAt = sharedAt
    self.sharedSince = sharedSince
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    flags = try cursor.read(UInt8.self)
    count = try cursor.readVariable(in: 0...UInt64(UInt32.max))
    fingerprint = try cursor.read(UInt64.self)
    sharedAt = TupleClock(bits: try cursor.read(UInt64.self))
    sharedSince = TupleClock(bits: try cursor.read(UInt64.self))
    if flags & Self.tellsClock != 0 { clock = try cursor.read(UInt64.self) }
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.summary)
    writer.write(flags)
    writer.writeVariable(count)
    writer.write(fingerprint)
    writer.write(sharedAt.bits)
    writer.write(sharedSince.bits)
    if flags & Self.tellsClock != 0 { writer.write(clock) }
  }
}

/// The fields before the records of news.
enum TupleNewsHeader {
  /// Peers named are fewer than this.
  static let peerLimit = 64
  /// The header's size in bytes with the maximum number of peers.
  static let lengthLimit = 1 + 1 + 8 * (peerLimit - 1) + 1
}

extension TupleRecord {
  private static var isApart: UInt8 { 0x40 }
  private static var isOwn: UInt8 { 0x80 }
  /// The bytes of a record besides key and value, at most.
  static let overhead = 1 + 1 + 8 + 8 + 8 + 4
  /// The length of the hash that replaces a value that is fetched separately.
  static let apartLength = 8

  /// Returns an upper bound of the bytes that `write` needs.
  func length(isApart: Bool) -> Int { Self.overhead + key.count + (isApart ? Self.apartLength : value.count) }

  /// Writes the record.
  ///
  /// - Parameters:
  ///   - origin: The sender of the broadcast; 0 when this is none.
  ///   - apart: The hash of the version when the value is to be fetched separately.
  func write(to writer: inout Writer, origin: UInt64, apart: UInt64?) {
    var flags = traits.intersection(.shared).rawValue
    if apart != nil { flags |= Self.isApart }
    if isWritten(by: origin) { flags |= Self.isOwn }
    writer.write(flags)
    writer.write(UInt8(truncatingIfNeeded: key.count))
    writer.write(clock.bits)
    if !isWritten(by: origin) { writer.write(self.writer) }
    if traits.contains(.timed) { writer.writeVariable(expiresAt &- min(expiresAt, clock.milliseconds)) }
    if !traits.contains(.tombstone) { writer.writeVariable(UInt64(value.count)) }
    writer.write(key)
    if let apart { writer.write(apart) } else { writer.write(value) }
  }

  private func isWritten(by origin: UInt64) -> Bool { writer == origin }

  /// Reads a record.
  ///
  /// - Parameter origin: The sender of the broadcast; 0 when this is none.
  /// - Returns: The record, which points into the datagram; and, when its value is to be fetched separately,
  ///   the hash of the version and the length of the value.
  static func read(
    from cursor: inout Cursor, origin: UInt64
  ) throws(DecodeError) -> (record: TupleRecord, apart: (hash: UInt64, length: Int)?) {
    let flags = try cursor.read(UInt8.self)
    let traits = TupleTraits(rawValue: flags & ~(isApart | isOwn))
    guard traits.isSubset(of: .shared) else { throw .outOfRange }
    let isTombstone = traits.contains(.tombstone)
    guard !isTombstone || traits == .tombstone && flags & isApart == 0 else { throw .outOfRange }
    let keyLength = UInt64(try cursor.read(UInt8.self))
    let clock = TupleClock(bits: try cursor.read(UInt64.self))
    let writer = flags & isOwn != 0 ? origin : try cursor.read(UInt64.self)
    guard writer != 0 else { throw .outOfRange }
    var record = TupleRecord(
      key: UnsafeRawBufferPointer(start: nil, count: 0), value: UnsafeRawBufferPointer(start: nil, count: 0),
      clock: clock, writer: writer, traits: traits)
    if traits.contains(.timed) {
      let room = TupleClock.lastMillisecond &- clock.milliseconds
      guard room > 0 else { throw .outOfRange }
      record.expiresAt = clock.milliseconds &+ (try cursor.readVariable(in: 1...room))
    }
    let length = isTombstone ? 0 : try cursor.readVariable(in: 0...0xff_ffff)
    record.key = try cursor.readBytes(keyLength)
    guard flags & isApart != 0 else {
      record.value = try cursor.readBytes(length)
      return (record, nil)
    }
    let hash = try cursor.read(UInt64.self)
    guard hash != 0, length > 0 else { throw .outOfRange }
    return (record, (hash, Int(truncatingIfNeeded: length)))
  }
}
