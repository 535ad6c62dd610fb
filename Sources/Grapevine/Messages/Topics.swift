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
    try client.driver.subscribe(topic)
  }

  /// Unsubscribes from a topic. You can still read the messages that were already delivered.
  public func unsubscribe(_ topic: String) {
    Array(topic.utf8).withUnsafeBufferPointer { client.driver.node.unsubscribe(UnsafeRawBufferPointer($0)) }
  }

  /// Subscribes to a topic, and returns its messages.
  ///
  /// The subscription remains after your loop exits, until you call ``unsubscribe(_:)``. For many short-lived
  /// topics, use ``subscription(_:includesOwn:)`` instead. If subscribing fails, the loop finishes and the
  /// node reports the notice `topicRefused`. To catch the error instead, call ``subscribe(_:)`` first.
  ///
  /// If such a scoped subscription already covers the topic, the new subscription is scoped too: it lasts as
  /// long as the returned sequence or a loop over it.
  ///
  /// While an iterator exists, the topic's messages do not appear in `messages`. Typed messages are not
  /// decoded: their payload includes the tag.
  ///
  /// - Parameter topic: The topic, or an empty string for the messages without a topic.
  public nonisolated func messages(topic: String) -> TopicMessages {
    TopicMessages(inbox: client.inbox, topic: topic, subscription: loopTopic(unlessEmpty: topic))
  }

  /// Subscribes to a topic like ``messages(topic:)``, and returns its messages of one type, decoded.
  public nonisolated func messages<Value: GossipMessage>(
    of _: Value.Type, topic: String
  ) -> TypedMessages<Value> {
    TypedMessages(inbox: client.inbox, topic: topic, subscription: loopTopic(unlessEmpty: topic))
  }

  private nonisolated func loopTopic(unlessEmpty topic: String) -> LoopTopic? {
    topic.isEmpty ? nil : LoopTopic(topic, of: self)
  }

  /// Returns a handle to publish and subscribe to a topic. `order` applies to the messages that you publish
  /// through the handle.
  public nonisolated func topic(_ name: String, order: MessageOrder = .fifo) -> Topic {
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

  /// Subscribes to the topic, and returns its messages; see ``GossipNode/messages(topic:)``.
  public var messages: TopicMessages { node.messages(topic: name) }

  /// Subscribes to the topic, and returns its messages of one type, decoded.
  public func messages<Value: GossipMessage>(of type: Value.Type) -> TypedMessages<Value> {
    TypedMessages(inbox: node.client.inbox, topic: name, subscription: LoopTopic(name, of: node))
  }
}

extension Topic: AsyncSequence {
  /// Subscribes to the topic, and creates an iterator over its messages; see ``GossipNode/messages(topic:)``.
  public func makeAsyncIterator() -> Iterator {
    Iterator(messages: TopicMessages.Iterator(node.client.inbox, name, LoopSubscription(to: name, on: node)))
  }

  /// Waits for messages.
  public struct Iterator: AsyncIteratorProtocol {
    @usableFromInline var messages: TopicMessages.Iterator

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next() async -> TopicMessages.Element? { await next(isolation: #isolation) }

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next(isolation: isolated (any Actor)?) async -> TopicMessages.Element? {
      await messages.next(isolation: isolation)
    }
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
  let subscription: LoopTopic?

  /// Creates an iterator. From now on, the node queues the topic's messages for it.
  public func makeAsyncIterator() -> Iterator { Iterator(inbox, topic, subscription?.subscribe()) }

  /// Waits for messages.
  public struct Iterator: AsyncIteratorProtocol {
    @usableFromInline let reading: ClaimedReading
    @usableFromInline var unconfirmed: LoopSubscription?
    /// Keeps a scoped subscription until the loop exits.
    private let subscription: LoopSubscription?

    init(_ inbox: Inbox, _ topic: String, _ subscription: LoopSubscription?) {
      (unconfirmed, self.subscription) = (subscription, subscription)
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
      if let subscription = unconfirmed {
        guard await subscription.confirm() else { return nil }
        unconfirmed = nil
      }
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
    try driver.subscribe(topic)
  }

  /// Unsubscribes from a topic.
  public func unsubscribe(_ topic: String) {
    Array(topic.utf8).withUnsafeBufferPointer { driver.node.unsubscribe(UnsafeRawBufferPointer($0)) }
  }
}

extension NodeDriver {
  func subscribe(_ topic: String) throws(TopicError) {
    let bytes: [UInt8] = Array(topic.utf8)
    try bytes.withRawBytes { topic throws(TopicError) in try node.subscribe(topic) }
    didSubscribe(to: bytes)
  }
}
