// The messages that carry some bytes of a long value on a link.
//
//   PART    0x58  hash(8)  part(v)    length(v)  bytes
//   VALUE   0x5a  hash(8)  offset(v)  length(v)  bytes

/// A PART or a VALUE.
struct ValuePiece {
  var isPart: Bool = false
  /// The hash of the version.
  var hash: UInt64
  /// The number of a part, or the offset of a VALUE.
  var position: Int
  var bytes: UnsafeRawBufferPointer

  /// The size of the fields before the bytes, at most.
  static var headerLimit: Int { 1 + 8 + 4 + 4 }

  /// Returns the reply to a request for a version that the sender no longer has: an empty VALUE.
  ///
  /// - Parameter hasSuccessor: Whether the current version of its key follows.
  static func gone(_ hash: UInt64, hasSuccessor: Bool) -> ValuePiece {
    ValuePiece(
      hash: hash, position: hasSuccessor ? 1 : 0, bytes: UnsafeRawBufferPointer(start: nil, count: 0))
  }

  var isGone: Bool { !isPart && bytes.isEmpty }
  var hasSuccessor: Bool { position != 0 }

  func write(to writer: inout Writer) {
    writer.write(isPart ? MessageKind.part : MessageKind.value)
    writer.write(hash)
    writer.writeVariable(UInt64(position))
    writer.writeVariable(UInt64(bytes.count))
    writer.write(bytes)
  }
}

extension ValuePiece {
  init(kind: UInt8, from cursor: inout Cursor) throws(DecodeError) {
    let isPart: Bool = kind == MessageKind.part
    let hash: UInt64 = try cursor.read(UInt64.self)
    let position: UInt64 = try cursor.readVariable(in: 0...(isPart ? 0xff_ffff : 0xffff_ffff))
    let bytes: UnsafeRawBufferPointer = try cursor.readBytes(try cursor.readVariable())
    self.init(isPart: isPart, hash: hash, position: Int(truncatingIfNeeded: position), bytes: bytes)
  }
}
