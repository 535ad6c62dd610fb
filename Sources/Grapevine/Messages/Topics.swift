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

  /// Undoes ``subscribe(_:)``. Sequences over the topic keep their own subscriptions. You can still read the messages that were already delivered.
  public func unsubscribe(_ topic: String) {
    Array(topic.utf8).withUnsafeBufferPointer { client.driver.node.unsubscribe(UnsafeRawBufferPointer($0)) }
  }

  /// Subscribes to a topic, and returns its messages.
  ///
  /// The subscription lasts as long as the returned sequence, or a loop over it, exists. Meanwhile the topic's
  /// messages do not appear in `messages`, and each such sequence receives all of them. Several loops over one
  /// sequence share its messages. Typed messages are not decoded.
  ///
  /// If subscribing fails, the loop finishes and the node reports the notice `topicRefused`. To catch the error
  /// instead, use ``subscription(_:includesOwn:)``.
  ///
  /// - Parameter topic: The topic, or an empty string for the messages without a topic.
  public nonisolated func messages(topic: String) -> TopicSubscription {
    TopicSubscription(
      scope: SubscriptionScope(Claim(topic: Array(topic.utf8)), on: self, subscribes: !topic.isEmpty))
  }

  /// Subscribes to a topic like ``messages(topic:)``, and returns its messages of one type, decoded.
  public nonisolated func messages<Value: GossipMessage>(
    of _: Value.Type, topic: String
  ) -> TypedMessages<Value> {
    TypedMessages(topic: topic, of: self, subscribes: !topic.isEmpty)
  }

  /// Returns a handle to publish and subscribe to a topic. `order` applies to the messages that you publish
  /// through the handle.
  public nonisolated func topic(_ name: String, order: MessageOrder = .fifo) -> Topic {
    Topic(node: self, name: name, order: order)
  }
}

/// A handle to publish and subscribe to one topic. It holds a strong reference to the node.
public struct Topic: Sendable {
  fileprivate let node: GossipNode
  /// The name of the topic.
  public let name: String
  /// The ordering guarantee for messages that you publish through this handle.
  public let order: MessageOrder

  /// Publishes bytes, text or a typed value to the topic; see `GossipNode.broadcast(_:topic:order:level:)`.
  public nonisolated(nonsending) func broadcast(_ content: some MessageContent) async throws {
    try await node.broadcast(content, topic: name, order: order)
  }

  /// Subscribes to the topic until you call ``unsubscribe()``.
  public func subscribe() async throws { try await node.subscribe(name) }

  /// Undoes ``subscribe()``.
  public func unsubscribe() async { await node.unsubscribe(name) }

  /// Subscribes to the topic, and returns its messages; see ``GossipNode/messages(topic:)``.
  public var messages: TopicSubscription {
    TopicSubscription(scope: SubscriptionScope(Claim(topic: Array(name.utf8)), on: node, subscribes: true))
  }

  /// Subscribes to the topic, and returns its messages of one type, decoded.
  public func messages<Value: GossipMessage>(of type: Value.Type) -> TypedMessages<Value> {
    TypedMessages(topic: name, of: node, subscribes: true)
  }
}

extension Topic: AsyncSequence {
  /// Subscribes to the topic, and creates an iterator over its messages; see ``GossipNode/messages(topic:)``.
  public func makeAsyncIterator() -> TopicSubscription.Iterator { messages.makeAsyncIterator() }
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
