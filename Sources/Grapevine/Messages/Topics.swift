// Topics and order, as an application asks for them.

import GrapevineCore
import GrapevineTransport

// Subscriptions.
extension GossipNode {
  /// Subscribes to a topic until you call ``unsubscribe(_:)``.
  ///
  /// The topic's messages appear in `messages`, or in `messages(topic:)` while you read that sequence.
  ///
  /// - Parameter topic: The topic, 1 to 255 bytes of UTF-8. Publishers must use exactly the same bytes.
  /// - Throws: `TopicError` if the node cannot subscribe. Its subscriptions are then unchanged.
  public func subscribe(_ topic: String) throws(TopicError) {
    try Array(topic.utf8).withUnsafeBufferPointer { bytes throws(TopicError) in
      try client.driver.node.subscribe(UnsafeRawBufferPointer(bytes))
    }
    client.driver.didSubscribe(to: Array(topic.utf8))
  }

  /// Unsubscribes from a topic. You can still read the messages that were already delivered.
  public func unsubscribe(_ topic: String) {
    Array(topic.utf8).withUnsafeBufferPointer { client.driver.node.unsubscribe(UnsafeRawBufferPointer($0)) }
  }

  /// Returns the messages of one topic. It only filters, so call ``subscribe(_:)`` too.
  ///
  /// While an iterator exists, the topic's messages do not appear in `messages`. Typed messages are not
  /// decoded: their payload includes the tag.
  public nonisolated func messages(topic: String) -> TopicMessages {
    TopicMessages(inbox: client.inbox, topic: topic)
  }

  /// Returns the messages of one type in one topic, decoded. It only filters, so call ``subscribe(_:)`` too.
  public nonisolated func messages<Value: GossipMessage>(
    of _: Value.Type, topic: String
  ) -> TypedMessages<Value> {
    TypedMessages(inbox: client.inbox, topic: topic)
  }

  /// Returns a handle to publish and subscribe to a topic. `order` applies to the messages that you publish
  /// through the handle.
  public nonisolated func topic(_ name: String, order: MessageOrder = .unordered) -> Topic {
    Topic(node: self, name: name, order: order)
  }
}

/// A handle to publish and subscribe to one topic. It holds a strong reference to the node.
public struct Topic: Sendable {
  private let node: GossipNode
  /// The name of the topic.
  public let name: String
  /// The ordering guarantee for messages that you publish through this handle.
  public let order: MessageOrder

  init(node: GossipNode, name: String, order: MessageOrder) {
    self.node = node
    self.name = name
    self.order = order
  }

  /// Publishes bytes, text or a typed value to the topic; see `GossipNode.broadcast(_:topic:order:level:)`.
  public nonisolated(nonsending) func broadcast(_ content: some MessageContent) async throws {
    try await node.broadcast(content, topic: name, order: order)
  }

  /// Subscribes to the topic.
  public func subscribe() async throws { try await node.subscribe(name) }

  /// Unsubscribes from the topic.
  public func unsubscribe() async { await node.unsubscribe(name) }

  /// The topic's messages; see `GossipNode.messages(topic:)`.
  public var messages: TopicMessages { node.messages(topic: name) }

  /// Returns the topic's messages of one type, decoded. Iterating over them subscribes to the topic.
  public func messages<Value: GossipMessage>(of type: Value.Type) -> TypedMessages<Value> {
    TypedMessages(inbox: node.client.inbox, topic: name, subscription: self)
  }
}

extension Topic: AsyncSequence {
  /// Creates an iterator over ``messages`` that subscribes to the topic when you request the first message.
  ///
  /// Unlike ``GossipNode/subscription(_:includesOwn:)``, the subscription remains after the loop exits. If
  /// subscribing fails, the loop finishes and the node reports a notice. To catch the error instead, call
  /// ``subscribe()`` first.
  public func makeAsyncIterator() -> Iterator {
    Iterator(unsubscribed: self, messages: messages.makeAsyncIterator())
  }

  /// Subscribes, and then waits for messages.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate var unsubscribed: Topic?
    @usableFromInline var messages: TopicMessages.Iterator

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next() async -> TopicMessages.Element? { await next(isolation: #isolation) }

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next(isolation: isolated (any Actor)?) async -> TopicMessages.Element? {
      if !isSubscribed, await !subscribe() { return nil }
      if let message = messages.reading.takeMessage() { return message }
      return await messages.reading.nextMessage()
    }

    @usableFromInline var isSubscribed: Bool { unsubscribed == nil }

    @usableFromInline
    nonisolated(nonsending) mutating func subscribe() async -> Bool {
      if await unsubscribed?.trySubscribing() == true { unsubscribed = nil }
      return isSubscribed
    }
  }

  /// Subscribes, or reports why it cannot.
  @usableFromInline
  func trySubscribing() async -> Bool {
    do { try await subscribe() } catch {
      node.client.notices.send(Notice(.topicRefused, name: "\"\(name.prefix(80))\": \(error)"))
      return false
    }
    return true
  }
}

extension TopicError: CustomStringConvertible {
  /// The cause, and the remedy.
  public var description: String {
    switch self {
    case .invalidLength: "a topic must be 1 to 255 bytes of UTF-8"
    case .tooMany(let limit):
      "the node has reached its limit of \(limit) subscribed topics: unsubscribe from a topic"
    }
  }
}

/// The messages of one topic, in delivery order.
public struct TopicMessages: AsyncSequence, Sendable {
  /// A message of the topic.
  public struct Element: DatedMessage, Sendable {
    /// The process instance that broadcast the message.
    public let sender: MemberID
    /// The sequence number, counted for each sender and delivery level.
    public let sequence: UInt64
    /// The delivery guarantee that the sender chose.
    public let level: DeliveryLevel
    /// Whether the payload is a typed message, consisting of a tag and an encoded value; see
    /// `MessageEnvelope`.
    public let isTagged: Bool
    /// The raw bytes of the message.
    public let payload: [UInt8]
    /// When the message was sent, in coarse units; see `sentAt`.
    public let sentTime: CoarseTime
    /// Flags that mark the message as history or as a possible duplicate.
    public let traits: DeliveryTraits
    /// The message's topic; nil if it was broadcast without a topic.
    public let topic: String?

    init(_ message: ClaimedMessage) {
      (sender, sequence, level) = (message.record.origin, message.record.sequence, message.record.level)
      (isTagged, payload, topic) = (message.record.isTagged, message.bytes, message.topic)
      (sentTime, traits) = (message.record.sentAt, message.record.arrival.traits)
    }

    /// Decodes the payload as the given type. Returns nil if the payload is not a message of that type.
    ///
    /// - Throws: `CodingFailure` if the tag matches the type but the value cannot be decoded.
    public func decode<Value: GossipMessage>(_ type: Value.Type) throws(CodingFailure) -> Value? {
      isTagged ? try MessageEnvelope.decode(type, from: payload) : nil
    }
  }

  let inbox: Inbox
  let topic: String

  /// Creates an iterator. From now on, the node queues the topic's messages for it.
  public func makeAsyncIterator() -> Iterator { Iterator(inbox, topic) }

  /// Waits for messages.
  public struct Iterator: AsyncIteratorProtocol {
    @usableFromInline let reading: ClaimedReading

    init(_ inbox: Inbox, _ topic: String) {
      reading = ClaimedReading(inbox, Claim(topic: Array(topic.utf8)))
    }

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next() async -> Element? {
      await next(isolation: #isolation)
    }

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next(isolation: isolated (any Actor)?) async -> Element? {
      if let message = reading.takeMessage() { return message }
      return await reading.nextMessage()
    }
  }
}

extension ClaimedReading {
  /// Returns the oldest message without waiting.
  @usableFromInline
  func takeMessage() -> TopicMessages.Element? { queue.take().map(TopicMessages.Element.init) }

  @usableFromInline
  nonisolated(nonsending) func nextMessage() async -> TopicMessages.Element? {
    await queue.next().map(TopicMessages.Element.init)
  }
}

// For programs that own their loop.
extension DrivenNode {
  /// Subscribes to a topic.
  ///
  /// - Throws: `TopicError` if the node cannot subscribe. Its subscriptions are then unchanged.
  public func subscribe(_ topic: String) throws(TopicError) {
    try Array(topic.utf8).withUnsafeBufferPointer { bytes throws(TopicError) in
      try driver.node.subscribe(UnsafeRawBufferPointer(bytes))
    }
    driver.didSubscribe(to: Array(topic.utf8))
  }

  /// Unsubscribes from a topic.
  public func unsubscribe(_ topic: String) {
    Array(topic.utf8).withUnsafeBufferPointer { driver.node.unsubscribe(UnsafeRawBufferPointer($0)) }
  }
}
