// Direct messages that are longer than a datagram: the sender offers one, and the receiver requests its pieces.
//
//   offer      upload(8)  length(v)  pieceLength(v)  head      the payload of a SAY with the flag 0x20, or of LONG QUESTION
//   WANT       upload(8)  held(v)  first(v)  count(v)          `held` pieces have arrived; send `count` from `first` on
//   PIECE      upload(8)  index(4)  bytes, until the frame ends
//   GONE       upload(8)                                       the answer to a WANT for an unknown upload
//
// The receiver confirms the whole message with a SAY of kind 4, whose call is the upload.

extension MessageKind {
  static let directWant: UInt8 = 0x74
  static let directPiece: UInt8 = 0x75
  static let directGone: UInt8 = 0x76
}

extension SystemMessage {
  /// A question whose payload is an offer.
  static let longQuestion: UInt8 = 0x34
}

/// The announcement of a long message, up to its head.
struct Offer: Equatable {
  /// The sender's random number for the bytes; never 0.
  var upload: UInt64
  var length: Int
  var pieceLength: Int

  /// The greatest length of these fields.
  static let lengthLimit = 8 + 5 + 2
  /// The bytes of a frame before those of its piece.
  static let pieceOverhead = Frame.memberHeader + 1 + 8 + 4

  init(upload: UInt64, length: Int, pieceLength: Int) {
    (self.upload, self.length, self.pieceLength) = (upload, length, pieceLength)
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    upload = try cursor.read(UInt64.self)
    length = Int(try cursor.readVariable(in: 1...1 << 30))
    pieceLength = Int(try cursor.readVariable(in: 256...2_048))
    guard upload != 0 else { throw .outOfRange }
  }

  func write(to writer: inout Writer) {
    writer.write(upload)
    writer.writeVariable(UInt64(length))
    writer.writeVariable(UInt64(pieceLength))
  }

  /// Returns the payload of the message that carries the offer.
  func payload(head: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0)) -> [UInt8] {
    [UInt8](unsafeUninitializedCapacity: Self.lengthLimit + head.count) { bytes, count in
      var writer = Writer(UnsafeMutableRawBufferPointer(bytes))
      write(to: &writer)
      writer.write(head)
      count = writer.count
    }
  }

  var pieceCount: Int { (length + pieceLength - 1) / pieceLength }

  /// Returns the position of a piece in the message.
  func bytes(of piece: Int) -> Range<Int> { piece * pieceLength..<min(length, (piece + 1) * pieceLength) }
}

/// WANT: a request for consecutive pieces.
struct PieceRequest: Equatable {
  var upload: UInt64
  /// The number of pieces that the receiver has.
  var held: Int
  var pieces: Range<Int>

  static let lengthLimit = 1 + 8 + 4 + 4 + 2
  /// The most pieces in one request. Chosen here: the largest receive window of a transport.
  static let countLimit = 8_192
  /// The pieces of 1 GiB at their least length.
  private static let indexLimit: UInt64 = 1 << 22

  init(upload: UInt64, held: Int, pieces: Range<Int>) {
    (self.upload, self.held, self.pieces) = (upload, held, pieces)
  }

  /// Reads the fields after the kind.
  init(from cursor: inout Cursor) throws(DecodeError) {
    upload = try cursor.read(UInt64.self)
    held = Int(try cursor.readVariable(in: 0...Self.indexLimit))
    let first = Int(try cursor.readVariable(in: 0...Self.indexLimit))
    pieces = first..<first + Int(try cursor.readVariable(in: 1...UInt64(Self.countLimit)))
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.directWant)
    writer.write(upload)
    writer.writeVariable(UInt64(held))
    writer.writeVariable(UInt64(pieces.lowerBound))
    writer.writeVariable(UInt64(pieces.count))
  }
}
