// A received broadcast, and its bytes.

import GrapevineCore

/// The bytes of a message.
///
/// A payload from `GossipNode.messages` or an inline handler keeps the batch in which it arrived in memory: up to a few
/// hundred kilobytes, plus any large messages in the batch. To store a payload for long, copy it with `Array(payload)`.
@frozen
public struct Payload: RandomAccessCollection, Sendable {
  /// The immutable object that holds the bytes: a `DeliveryBatch` or a `MessageCopy`.
  @usableFromInline nonisolated(unsafe) let owner: AnyObject
  @usableFromInline nonisolated(unsafe) let bytes: UnsafeRawBufferPointer

  @inlinable
  init(owner: AnyObject, bytes: UnsafeRawBufferPointer) {
    self.owner = owner
    self.bytes = bytes
  }

  /// The position of the first byte: 0.
  @inlinable
  public var startIndex: Int { 0 }

  /// The number of bytes.
  @inlinable
  public var endIndex: Int { bytes.count }

  /// The byte at a position, which must lie within the payload.
  @inlinable
  public subscript(position: Int) -> UInt8 {
    precondition(position >= 0 && position < bytes.count, "payload index out of range")
    return bytes[position]
  }

  /// Calls `body` with a pointer to the bytes. The pointer is valid only during the call.
  @inlinable
  public func withUnsafeBytes<Result, Failure: Error>(
    _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    defer { withExtendedLifetime(owner) {} }
    return try body(bytes)
  }

  /// Calls `body` with the bytes, which lets the standard library copy them at once.
  @inlinable
  public func withContiguousStorageIfAvailable<Result>(_ body: (UnsafeBufferPointer<UInt8>) throws -> Result)
    rethrows -> Result?
  {
    defer { withExtendedLifetime(owner) {} }
    return try body(bytes.assumingMemoryBound(to: UInt8.self))
  }

  /// The payload as text. Invalid UTF-8 is replaced with U+FFFD.
  public var text: String {
    withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
  }
}

/// A message that another member broadcast.
///
/// ## Topics
///
/// ### Parts of a message
///
/// - ``Payload``
/// - ``DatedMessage``
/// - ``DeliveryTraits``
@frozen
public struct Message: DatedMessage, Sendable {
  /// The process instance that broadcast the message. `Members.member(_:)` looks up its name and tags.
  public let sender: MemberID
  /// The sequence number, which starts at 1 for each sender and delivery level. Messages may arrive out of
  /// sequence.
  public let sequence: UInt64
  /// The delivery guarantee that the sender chose.
  public let level: DeliveryLevel
  /// Flags that mark the message as typed, as history, or as a possible duplicate.
  public let traits: DeliveryTraits
  /// When the message was sent, in coarse units; see `sentAt`.
  public let sentTime: CoarseTime
  /// The length of its topic. The topic's bytes lie before the payload.
  @usableFromInline let topicLength: UInt8
  /// The raw bytes of the message.
  public let payload: Payload

  @inlinable
  init(_ record: DeliveryBuffer.Record, payloads: UnsafePointer<UInt8>, in batch: DeliveryBatch) {
    let bytes: UnsafeRawBufferPointer =
      record.isLarge
      ? batch.largePayload(record)
      : UnsafeRawBufferPointer(start: payloads + Int(record.offset), count: Int(record.length))
    self.init(record, payload: Payload(owner: batch, bytes: bytes))
  }

  @inlinable
  init(_ record: DeliveryBuffer.Record, payload: Payload) {
    sender = record.origin
    sequence = record.sequence
    level = record.level
    traits = record.traits
    sentTime = record.sentAt
    topicLength = record.topicLength
    self.payload = payload
  }
}

extension Message {
  /// Whether the payload is a typed message, consisting of a tag and an encoded value.
  @inlinable
  public var isTagged: Bool { traits.contains(.tagged) }

  /// The payload as text. Invalid UTF-8 is replaced with U+FFFD.
  public var text: String { payload.text }

  /// Decodes the payload as the given type. Returns nil if the payload is not a message of that type.
  ///
  /// - Throws: `CodingFailure` if the tag matches the type but the value cannot be decoded.
  public func decode<Value: GossipMessage>(_ type: Value.Type) throws(CodingFailure) -> Value? {
    isTagged ? try MessageEnvelope.decode(type, from: Array(payload)) : nil
  }

  /// The message's topic; nil if it was broadcast without a topic.
  public var topic: String? {
    guard topicLength > 0 else { return nil }
    return payload.withUnsafeBytes { bytes in
      guard let end = bytes.baseAddress else { return nil }
      let length = Int(topicLength)
      return String(decoding: UnsafeRawBufferPointer(start: end - length, count: length), as: UTF8.self)
    }
  }
}
