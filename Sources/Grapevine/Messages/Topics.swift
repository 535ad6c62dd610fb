// Topics and order, as an application asks for them.

import GrapevineCore
import GrapevineTransport

// Subscriptions.
extension GossipNode {
  /// Subscribes to a topic. Its messages are delivered by `messages`, or to a reader of this topic alone.
  ///
  /// - Parameter topic: 1 to 255 bytes of UTF-8, the same on every member.
  /// - Throws: `TopicError`; nothing changed.
  public func subscribe(_ topic: String) throws(TopicError) {
    try Array(topic.utf8).withUnsafeBufferPointer { bytes throws(TopicError) in
      try client.driver.node.subscribe(UnsafeRawBufferPointer(bytes))
    }
    client.driver.didSubscribe(to: Array(topic.utf8))
  }

  /// Ends a subscription. Messages that were delivered before can still be read.
  public func unsubscribe(_ topic: String) {
    Array(topic.utf8).withUnsafeBufferPointer { client.driver.node.unsubscribe(UnsafeRawBufferPointer($0)) }
  }

  /// Returns the messages of one topic, typed ones as bytes with their tag. While an iterator exists, it
  /// receives them instead of `messages`.
  public nonisolated func messages(topic: String) -> TopicMessages {
    TopicMessages(inbox: client.inbox, topic: topic)
  }

  /// Returns the typed messages of one kind in one topic.
  public nonisolated func messages<Value: GossipMessage>(
    of _: Value.Type, topic: String
  ) -> TypedMessages<Value> {
    TypedMessages(inbox: client.inbox, topic: topic)
  }

  /// Returns a topic for sending and receiving, with the order of this node's messages in it.
  public nonisolated func topic(_ name: String, order: MessageOrder = .unordered) -> Topic {
    Topic(node: self, name: name, order: order)
  }
}

/// A topic as one node uses it. It keeps the node alive.
public struct Topic: Sendable {
  private let node: GossipNode
  /// Its name.
  public let name: String
  /// The order of the messages that are sent by it.
  public let order: MessageOrder

  init(node: GossipNode, name: String, order: MessageOrder) {
    self.node = node
    self.name = name
    self.order = order
  }

  /// Broadcasts bytes, text or a value in it; see `GossipNode.broadcast(_:topic:order:level:)`.
  public nonisolated(nonsending) func broadcast(_ content: some MessageContent) async throws {
    try await node.broadcast(content, topic: name, order: order)
  }

  /// Subscribes to the topic.
  public func subscribe() async throws { try await node.subscribe(name) }

  /// Ends the subscription.
  public func unsubscribe() async { await node.unsubscribe(name) }

  /// Its messages; see `GossipNode.messages(topic:)`.
  public var messages: TopicMessages { node.messages(topic: name) }

  /// Returns its typed messages of one kind. A loop subscribes, as a loop over the topic itself does.
  public func messages<Value: GossipMessage>(of type: Value.Type) -> TypedMessages<Value> {
    TypedMessages(inbox: node.client.inbox, topic: name, subscription: self)
  }
}

extension Topic: AsyncSequence {
  /// Creates an iterator over ``messages`` that subscribes to the topic with its first call.
  ///
  /// The subscription outlasts the loop, unlike that of ``GossipNode/subscription(_:includesOwn:)``. When it fails, the loop ends and the node reports a notice; call
  /// ``subscribe()`` first to get the error.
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
    case .invalidLength: "a topic has 1 to 255 bytes of UTF-8"
    case .tooMany(let limit): "the node is subscribed to \(limit) topics, its limit: unsubscribe from one"
    }
  }
}

/// The messages of one topic that a node delivers, in the order of delivery.
public struct TopicMessages: AsyncSequence, Sendable {
  /// A message of the topic.
  public struct Element: DatedMessage, Sendable {
    /// The member that broadcast it.
    public let sender: MemberID
    /// Its number among the sender's messages of its level.
    public let sequence: UInt64
    /// The delivery level it was sent with.
    public let level: DeliveryLevel
    /// Whether it is a typed message: a tag and its encoded value, see `MessageEnvelope`.
    public let isTagged: Bool
    /// Its bytes.
    public let payload: [UInt8]
    /// When it was sent, in coarse units; see `sentAt`.
    public let sentTime: CoarseTime
    /// Whether it is history, or may be a repetition.
    public let traits: DeliveryTraits
    /// The topic it was sent in; nil when it was sent to all members.
    public let topic: String?

    init(_ message: ClaimedMessage) {
      (sender, sequence, level) = (message.record.origin, message.record.sequence, message.record.level)
      (isTagged, payload, topic) = (message.record.isTagged, message.bytes, message.topic)
      (sentTime, traits) = (message.record.sentAt, message.record.arrival.traits)
    }

    /// Returns the value of a typed message of this type; nil for any other message.
    ///
    /// - Throws: `CodingFailure` when the tag is this type's and the body does not fit it.
    public func decode<Value: GossipMessage>(_ type: Value.Type) throws(CodingFailure) -> Value? {
      isTagged ? try MessageEnvelope.decode(type, from: payload) : nil
    }
  }

  let inbox: Inbox
  let topic: String

  /// Creates an iterator, which from now on has a claim on the messages of the topic.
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
  /// - Throws: `TopicError`; nothing changed.
  public func subscribe(_ topic: String) throws(TopicError) {
    try Array(topic.utf8).withUnsafeBufferPointer { bytes throws(TopicError) in
      try driver.node.subscribe(UnsafeRawBufferPointer(bytes))
    }
    driver.didSubscribe(to: Array(topic.utf8))
  }

  /// Ends a subscription.
  public func unsubscribe(_ topic: String) {
    Array(topic.utf8).withUnsafeBufferPointer { driver.node.unsubscribe(UnsafeRawBufferPointer($0)) }
  }
}
