// The contents of messages: bytes, text, and values of its own types.

/// Content that you can send in a broadcast, a direct message, a request or a reply: bytes, text or a
/// `GossipMessage`.
///
/// ## Topics
///
/// ### Encoding
///
/// - ``EncodedMessage``
/// - ``BinaryCoding``
/// - ``CodingFailure``
public protocol MessageContent: Sendable {
  /// Encodes the content for sending.
  ///
  /// - Throws: `CodingFailure` if the value cannot be encoded.
  func encodedMessage() throws(CodingFailure) -> EncodedMessage
}

/// The bytes of a message.
public struct EncodedMessage: Sendable, Equatable {
  /// The bytes to send.
  public var bytes: [UInt8]
  /// Whether they begin with the tag of a type.
  public var isTagged: Bool

  /// Creates an encoded message from bytes, which may start with a tag.
  @inlinable
  public init(_ bytes: [UInt8], isTagged: Bool = false) { (self.bytes, self.isTagged) = (bytes, isTagged) }
}

extension Array: MessageContent where Element == UInt8 {
  /// The bytes as they are.
  @inlinable
  public func encodedMessage() -> EncodedMessage { EncodedMessage(self) }
}

extension Payload: MessageContent {
  /// The bytes as they are.
  public func encodedMessage() -> EncodedMessage { EncodedMessage(Array(self)) }
}

extension String: MessageContent {
  /// The text as UTF-8.
  @inlinable
  public func encodedMessage() -> EncodedMessage { EncodedMessage(Array(utf8)) }
}

extension GossipMessage {
  /// The type's tag and the value as CBOR.
  public func encodedMessage() throws(CodingFailure) -> EncodedMessage {
    EncodedMessage(try MessageEnvelope.encode(self), isTagged: true)
  }
}
