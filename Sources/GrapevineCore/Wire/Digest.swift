// The messages of a stream that a member holds, and those that it lacks, in a compact form.
//
//   DIGEST   count(v)  then per stream: origin(8)  floor(v)  available(v)  hops(1)  [age(v)]  [start(v)]  [cuts(v v)]
//            ranges(v) x [skip(v) length(v)]
//   REQUEST  origin(8)  first(v)  ranges(v) x [skip(v) length(v)]
//
// Up to `floor` the stream is complete; of that, the last `available` are still in the log. A push of `floor`
// would carry `hops`: with it the entry is Plumtree's IHAVE. Each range is a number of missing messages and
// then a number of messages held (DIGEST) or requested (REQUEST). Only reliable streams appear.
//
// `hops` has four flags: 0x80, the number below the available ones was skipped; 0x40, its age follows; 0x20, a start follows;
// 0x10, the two numbers of a `HistoryCut` follow. 0x40 in `ranges` says that no neighbour supplies the next message.

/// The fixed part of a stream's entry in a digest.
struct DigestEntry: Equatable {
  var origin: UInt64
  var floor: UInt64
  var available: UInt64
  /// The hops that a push of `floor` would carry.
  var hops: UInt8
  var ranges: UInt64
  /// Whether the message `low` was skipped, and not received.
  var isSkipped: Bool = false
  /// Whether the sender's neighbours have forgotten its first missing message, so that it will report a gap.
  var isUnsupplied: Bool = false
  /// How long ago the message `low` was sent at least, in units of `CoarseTime`; 0 when that is not stated.
  var age: UInt32 = 0
  /// The highest number that the sender knew when it sent CONNECT or ACCEPT on the link; 0 when that is not stated.
  var start: UInt64 = 0
  /// Where the history for newcomers begins; zeros when that is not stated.
  var history: HistoryCut = HistoryCut()

  /// Ranges read or written for one stream at most. Chosen here: further holes are sent next time.
  static let rangesLimit: UInt64 = 32
  /// The maximum size of an entry in bytes, without its ranges.
  static let headLimit = 8 + 10 + 10 + 1 + 5 + 10 + 20 + 1
  /// The maximum size of a range in bytes: both its numbers stay below the sequence window.
  static let rangeLimit = 6

  init(origin: UInt64, floor: UInt64, available: UInt64, hops: UInt8, ranges: UInt64) {
    self.origin = origin
    self.floor = floor
    self.available = available
    self.hops = hops
    self.ranges = ranges
  }

  /// Creates the entry of a stream of which no message is available.
  init(evicted origin: UInt64, floor: UInt64) {
    self.init(origin: origin, floor: floor, available: 0, hops: GossipHeader.hopsLimit, ranges: 0)
  }

  /// The number below the available messages.
  var low: UInt64 { floor &- available }

  /// Reads an entry with its ranges, and returns the highest number that it shows too.
  @_lifetime(cursor: copy cursor)
  static func read(from cursor: inout Cursor) throws(DecodeError) -> (entry: DigestEntry, high: UInt64) {
    let entry: DigestEntry = try DigestEntry(from: &cursor)
    var high: UInt64 = entry.floor
    for _ in 0..<entry.ranges { high = try SequenceRange(after: &high, from: &cursor).last }
    return (entry, high)
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    origin = try cursor.read(UInt64.self)
    floor = try cursor.readVariable(in: 0...UInt64.max / 2)
    available = try cursor.readVariable(in: 0...floor)
    let flags: UInt8 = try cursor.read(UInt8.self)
    (hops, isSkipped) = (flags & GossipHeader.hopsLimit, flags & 0x80 != 0)
    if flags & 0x40 != 0 { age = UInt32(try cursor.readVariable(in: 1...UInt64(UInt32.max))) }
    if flags & 0x20 != 0 { start = try cursor.readVariable(in: 1...UInt64.max / 2) }
    if flags & 0x10 != 0 {
      history = HistoryCut(ofLog: try cursor.readVariable(), ofBudget: try cursor.readVariable())
    }
    let last: UInt64 = try cursor.readVariable(in: 0...0x7f)
    (ranges, isUnsupplied) = (last & ~0x40, last & 0x40 != 0)
    guard origin != 0, ranges <= Self.rangesLimit else { throw .outOfRange }
  }

  func write(to writer: inout Writer) {
    writer.write(origin)
    writer.writeVariable(floor)
    writer.writeVariable(available)
    let marks: UInt8 = (isSkipped ? 0x80 : 0) | (history.highest > 0 ? 0x10 : 0)
    writer.write(hops | marks | (age > 0 ? 0x40 : 0) | (start > 0 ? 0x20 : 0))
    if age > 0 { writer.writeVariable(UInt64(age)) }
    if start > 0 { writer.writeVariable(start) }
    if history.highest > 0 {
      writer.writeVariable(history.ofLog)
      writer.writeVariable(history.ofBudget)
    }
    writer.write(lastByte)
  }

  /// The number of ranges, and its flag.
  var lastByte: UInt8 { UInt8(truncatingIfNeeded: ranges) | (isUnsupplied ? 0x40 : 0) }
}

/// The fields of a request before its ranges.
struct RequestHead {
  let origin: UInt64
  let floor: UInt64
  let ranges: UInt8

  init(from cursor: inout Cursor) throws(DecodeError) {
    origin = try cursor.read(UInt64.self)
    guard origin != 0 else { throw .outOfRange }
    floor = try cursor.readVariable(in: 0...UInt64.max / 2)
    ranges = try cursor.read(UInt8.self)
    guard ranges <= DigestEntry.rangesLimit else { throw .outOfRange }
  }
}

/// A run of consecutive sequence numbers after a position: skip some, then hold or request some.
struct SequenceRange: Equatable {
  var first: UInt64
  var last: UInt64

  init(first: UInt64, last: UInt64) {
    self.first = first
    self.last = last
  }

  /// Reads the range that follows `position`, which moves to the range's end.
  init(after position: inout UInt64, from cursor: inout Cursor) throws(DecodeError) {
    let skip = try cursor.readVariable(in: 0...UInt64(UInt32.max))
    let length = try cursor.readVariable(in: 1...UInt64(UInt32.max))
    first = position &+ skip &+ 1
    last = position &+ skip &+ length
    guard last < UInt64.max / 2 else { throw .outOfRange }
    position = last
  }

  func write(after position: inout UInt64, to writer: inout Writer) {
    writer.writeVariable(first &- position &- 1)
    writer.writeVariable(last &- first &+ 1)
    position = last
  }
}
