// History on the wire.
//
//   HISTORY?   0x22  copy(v)  limit(v)  ranges(1) x [skip(v) count(v)]      pieces that are wanted; none ends the exchange
//   HISTORY    0x23  copy(v)  length(v)  pieceLength(v)  index(v)  bytes    a piece of a `SavedLog`
//   EARLIER?   0x24  as REQUEST, for messages from before the sender joined
//
// The supplier numbers the copies that it makes of its history. The first request names copy 0, and gets all pieces.

extension MessageKind {
  static let historyWanted: UInt8 = 0x22
  static let historyPiece: UInt8 = 0x23
  /// A request whose answer yields to new messages.
  static let requestEarlier: UInt8 = 0x24
}

/// HISTORY?: a request for pieces.
struct HistoryRequest: Equatable {
  var copy: UInt64
  /// The bytes of the messages at most.
  var limit: Int
  var pieces: [Range<Int>]

  /// The bytes of a request without its ranges, and of a range, at most.
  static var headLimit: Int { 1 + 10 + 4 + 1 }
  static var rangeLimit: Int { 6 }
  /// More pieces than any history has.
  static var pieceLimit: Int { 1 << 16 }

  init(copy: UInt64, limit: Int, pieces: [Range<Int>]) {
    (self.copy, self.limit, self.pieces) = (copy, limit, pieces)
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    copy = try cursor.readVariable()
    limit = Int(try cursor.readVariable(in: 0...UInt64(HistoryCut.bytes)))
    pieces = []
    for _ in 0..<(try cursor.read(UInt8.self)) {
      let first: Int =
        (pieces.last?.upperBound ?? 0) + Int(try cursor.readVariable(in: 0...UInt64(Self.pieceLimit)))
      pieces.append(first..<first + Int(try cursor.readVariable(in: 1...UInt64(Self.pieceLimit))))
    }
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.historyWanted)
    writer.writeVariable(copy)
    writer.writeVariable(UInt64(limit))
    writer.write(UInt8(pieces.count))
    var position: Int = 0
    for range in pieces {
      writer.writeVariable(UInt64(range.lowerBound - position))
      writer.writeVariable(UInt64(range.count))
      position = range.upperBound
    }
  }
}

/// HISTORY: a piece.
struct HistoryPiece {
  /// The number of the copy, its length, and the length of its pieces.
  var offer: Offer
  var index: Int
  var bytes: UnsafeRawBufferPointer

  /// The bytes of a piece's fields at most.
  static var overhead: Int { 1 + 5 + 4 + 2 + 3 }
  /// The longest copy. Chosen here: its records are a little longer than the messages count.
  static var lengthLimit: Int { 2 * HistoryCut.bytes }

  init(_ offer: Offer, index: Int, of copy: LargeContent) {
    (self.offer, self.index) = (offer, index)
    bytes = UnsafeRawBufferPointer(rebasing: copy.bytes[offer.bytes(of: index)])
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    offer = Offer(
      upload: try cursor.readVariable(in: 1...UInt64(UInt32.max)),
      length: Int(try cursor.readVariable(in: 1...UInt64(Self.lengthLimit))),
      pieceLength: Int(try cursor.readVariable(in: 256...2_048)))
    index = Int(try cursor.readVariable(in: 0...UInt64(offer.pieceCount - 1)))
    bytes = try cursor.readBytes(UInt64(offer.bytes(of: index).count))
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.historyPiece)
    for number in [offer.upload, UInt64(offer.length), UInt64(offer.pieceLength), UInt64(index)] {
      writer.writeVariable(number)
    }
    writer.write(bytes)
  }
}
