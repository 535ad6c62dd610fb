// A batch of delivered messages, shared by reference and never copied.

import GrapevineCore
import Synchronization

/// The readers' progress in a batch. One reader at a time updates it; any thread may read it.
@usableFromInline
struct ReadingProgress: ~Copyable {
  /// The index of the first unread message.
  @usableFromInline let next = Atomic<Int>(0)
  /// The index of the first message that was not handled yet: its reader has not asked for the one after it.
  @usableFromInline let handled = Atomic<Int>(0)
}

/// Messages that were delivered together; immutable once it left the node's thread.
///
/// Without runtime exclusivity checks, which cost as much as reading a message: the node's thread writes
/// while it is the only holder, readers only read.
@usableFromInline
final class DeliveryBatch: @unchecked Sendable {
  @exclusivity(unchecked) var buffer: DeliveryBuffer
  /// Whether the buffer holds fewer messages than usual, for slow readers.
  @exclusivity(unchecked) var isSmall = false
  /// Indices of messages that a reader of their tag or topic has claimed, ascending.
  @exclusivity(unchecked) var claimed: [Int] = []
  /// Whether a reader of `allMessages` has copies of the messages.
  @exclusivity(unchecked) var isCopied = false
  /// Whether it has copies of messages that wait for a reader. No observer shares it, so it may grow until it is read.
  @exclusivity(unchecked) private var isCollection: Bool = false
  /// How far readers are. It has an address of its own, so that a reader reaches it without counting references to the batch.
  let progress = UnsafeMutablePointer<ReadingProgress>.allocate(capacity: 1)

  init(messages: Int? = nil) {
    buffer = messages.map { DeliveryBuffer(messages: $0) } ?? DeliveryBuffer()
    isSmall = messages != nil
    progress.initialize(to: ReadingProgress())
  }

  deinit { progress.deallocate() }

  /// Returns the bytes of a large message.
  @usableFromInline
  func largePayload(_ record: DeliveryBuffer.Record) -> UnsafeRawBufferPointer {
    buffer.larges[Int(record.offset)].bytes
  }

  /// Whether each message has a topic.
  var hasOnlyTopics: Bool {
    let records: UnsafePointer<DeliveryBuffer.Record> = buffer.contents.records
    return (0..<buffer.count).allSatisfy { records[$0].topicLength > 0 }
  }

  /// The number of unread messages, including claimed ones.
  var unreadCount: Int { max(0, buffer.count - progress.pointee.next.load(ordering: .relaxed)) }

  /// Calls `body` with each unread message that no reader of a tag or topic has claimed.
  ///
  /// - Parameter atWork: Whether to include messages that a reader has received and not handled yet.
  func forEachUnread(atWork: Bool = false, _ body: (DeliveryBuffer.Record) -> Void) {
    let next = progress.pointee.next.load(ordering: .relaxed)
    let first: Int = atWork ? progress.pointee.handled.load(ordering: .relaxed) : next
    forEachUnclaimed(from: first) { body(buffer.record($0)) }
  }

  /// Withdraws the unread messages, and calls `body` with each.
  ///
  /// - Parameter atWork: Whether to include messages that a reader has received and not handled yet.
  func withdraw(atWork: Bool, _ body: (DeliveryBuffer.Record, _ wasRead: Bool) -> Void) {
    // The load must precede the exchange: after it, `ReadingPlace.confirm` marks the withdrawn messages as handled.
    let handled: Int = progress.pointee.handled.load(ordering: .acquiring)
    let next: Int = progress.pointee.next.exchange(buffer.count, ordering: .relaxed)
    forEachUnclaimed(from: atWork ? handled : next) { body(buffer.record($0), $0 < next) }
  }

  private func forEachUnclaimed(from first: Int, _ body: (Int) -> Void) {
    var claims = claimed[...]
    for index in min(first, buffer.count)..<buffer.count {
      claims = claims.drop { $0 < index }
      if claims.first != index { body(index) }
    }
  }

  func removeAll() {
    buffer.removeAll()
    progress.pointee.next.store(0, ordering: .relaxed)
    progress.pointee.handled.store(0, ordering: .relaxed)
    claimed.removeAll(keepingCapacity: true)
    (isCopied, isCollection) = (false, false)
  }
}

// Collecting messages for a reader that is late or stalled.
extension DeliveryBatch {
  /// The number of unread messages that no reader of a tag or topic has claimed.
  var unclaimedCount: Int {
    let first: Int = buffer.count - unreadCount
    return buffer.count - first - claimed.count { $0 >= first }
  }

  /// Whether a new batch is worth copying, because its unclaimed messages fill less than half of it. Large messages that a
  /// reader has had stay in their own batches, which are dropped sooner.
  var isSparse: Bool {
    let unclaimed: Int = buffer.count - claimed.count
    return unclaimed > 0 && 2 * buffer.fill * Double(unclaimed) < Double(buffer.count)
      && (!isCopied || buffer.larges.isEmpty)
  }

  func canCollect(_ later: DeliveryBatch) -> Bool {
    isCollection && isCopied == later.isCopied && unreadCount == buffer.count
      && buffer.hasRoom(forAllOf: later.buffer)
  }

  /// Appends the unclaimed messages of a later batch; call it only for an empty batch, or when it `canCollect` them.
  func collect(_ later: DeliveryBatch) {
    (isCollection, isCopied) = (true, later.isCopied)
    later.forEachUnclaimed(from: 0) { buffer.append($0, of: later.buffer) }
  }
}

/// The bytes of a message, as a view into the batch in which the message arrived.
///
/// A payload keeps its whole batch in memory: up to a few hundred kilobytes, plus any large messages in the
/// batch. To store a payload for long, copy it with `Array(payload)`.
@frozen
public struct Payload: RandomAccessCollection, Sendable {
  @usableFromInline let batch: DeliveryBatch
  @usableFromInline nonisolated(unsafe) let bytes: UnsafeRawBufferPointer

  @inlinable
  init(batch: DeliveryBatch, bytes: UnsafeRawBufferPointer) {
    self.batch = batch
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
    defer { withExtendedLifetime(batch) {} }
    return try body(bytes)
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
    sender = record.origin
    sequence = record.sequence
    level = record.level
    traits = record.traits
    sentTime = record.sentAt
    topicLength = record.topicLength
    payload = Payload(
      batch: batch,
      bytes: record.isLarge
        ? batch.largePayload(record)
        : UnsafeRawBufferPointer(start: payloads + Int(record.offset), count: Int(record.length)))
  }
}

extension Message {
  /// Whether the payload is a typed message, consisting of a tag and an encoded value; see `MessageEnvelope`.
  @inlinable
  public var isTagged: Bool { traits.contains(.tagged) }

  /// The payload as text. Invalid UTF-8 is replaced with U+FFFD.
  public var text: String { payload.text }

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
