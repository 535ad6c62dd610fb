// Messages that carry their type's name.
//
// One node broadcasts values of many types on one stream; the receiver must know which is which before it
// decodes. So a typed message is a tag and a body:
//
//   offset 0     length of the tag in bytes, 1 to 255
//   offset 1     the tag, UTF-8
//   then         the value as one CBOR document, to the end; see `TypeScope` for the CBOR tag around it
//
// The tag is compared bytewise. It is part of the protocol between programs: a type that is renamed keeps its
// messages readable by stating its old tag.

import Synchronization

/// A `Codable` value that you can send as a message, and that receivers select by its type.
///
/// ```swift
/// struct Commit: GossipMessage { var key: String; var value: [UInt8] }
/// ```
public protocol GossipMessage: MessageContent, Codable {
  /// The name that identifies this type on the wire: 1 to 255 bytes of UTF-8, the same on every member.
  ///
  /// The default is the type's unqualified name. Messages with a default tag also identify the enclosing types,
  /// so a reader of `User.Deleted` does not receive `Cart.Deleted`. Modules are ignored.
  ///
  /// Declare the tag explicitly to stay compatible when you rename the type, or move it into another type.
  /// Only the tag is then compared.
  static var tag: String { get }
}

extension GossipMessage {
  /// The type's unqualified name.
  public static var tag: String { DefaultTags.tag(of: Self.self) }
}

/// The types that have been asked for their default tags. Bounded by the number of message types in the program.
enum DefaultTags {
  private static let known = Mutex<[ObjectIdentifier: String]>([:])

  /// Returns false for a type that declares its tag, or was never asked for it.
  static func isUsed(by type: Any.Type) -> Bool { known.withLock { $0[ObjectIdentifier(type)] != nil } }

  static func tag(of type: any GossipMessage.Type) -> String {
    known.withLock { known in
      if let tag = known[ObjectIdentifier(type)] { return tag }
      let tag = String(describing: type)
      known[ObjectIdentifier(type)] = tag
      return tag
    }
  }
}

/// The bytes of a typed message: a tag and a body.
package enum MessageEnvelope {
  /// Bytes that a tag may have.
  package static let tagBytes = 1...255

  /// Encodes a message: its type's tag, then the value as CBOR.
  ///
  /// - Throws: `CodingFailure` when the tag's length is not allowed or the value cannot be encoded.
  package static func encode<Message: GossipMessage>(_ message: Message) throws(CodingFailure) -> [UInt8] {
    let label: TypeLabel = TypeLabel.of(Message.self)
    guard let header = label.header else { throw CodingFailure(.tagLength(found: label.tag.count)) }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(128)
    bytes.append(contentsOf: header)
    try BinaryCoding.encode(message, appendingTo: &bytes)
    return bytes
  }

  /// Decodes a message if it is of this type.
  ///
  /// - Returns: nil when `bytes` are a message of another type, or no typed message.
  /// - Throws: `CodingFailure` when the tag is this type's and the body does not fit it. Offsets count from
  ///   the start of the body.
  package static func decode<Message: GossipMessage>(
    _ type: Message.Type, from bytes: [UInt8]
  ) throws(CodingFailure) -> Message? {
    let label: TypeLabel = TypeLabel.of(type)
    guard bytes.withUnsafeBytes(label.matches) else { return nil }
    return try BinaryCoding.decode(type, from: bytes.dropFirst(1 + label.tag.count))
  }

  /// Splits a message into its tag and its body, without decoding the body.
  ///
  /// - Returns: nil when `bytes` are no typed message: no tag, a tag cut short, or one that is not UTF-8.
  package static func split(_ bytes: [UInt8]) -> (tag: String, body: ArraySlice<UInt8>)? {
    guard let length = bytes.first.map(Int.init), length > 0, bytes.count > length,
      let tag = String(validating: bytes[1...length], as: UTF8.self)
    else { return nil }
    return (tag, bytes[(length + 1)...])
  }
}
