// Subscriptions that end with their loops.

import GrapevineCore

extension GossipNode {
  /// Subscribes to a topic, and returns its messages.
  ///
  /// ```swift
  /// for await message in try await node.subscription("room/7") { print(message.text) }
  /// ```
  ///
  /// The subscription lasts as long as the returned sequence, or a loop over it, exists. Each subscription
  /// receives every message of its topic, and these messages do not appear in ``messages``. Several loops over
  /// one subscription share its messages. An idle subscription uses no CPU.
  ///
  /// Subscribe before the node joins, so that you also receive the messages that the node missed during a
  /// restart.
  ///
  /// - Parameters:
  ///   - topic: The topic, 1 to 255 bytes of UTF-8.
  ///   - includesOwn: Whether the subscription also receives this node's own broadcasts.
  /// - Throws: `TopicError` if the node cannot subscribe. Its subscriptions are then unchanged.
  public func subscription(_ topic: String, includesOwn: Bool = false) throws(TopicError) -> TopicSubscription
  {
    try subscription(Claim(topic: Array(topic.utf8), includesOwn: includesOwn, isScoped: true))
  }

  /// Subscribes to all topics that start with a prefix, like ``subscription(_:includesOwn:)``.
  ///
  /// - Throws: `TopicError` if the node cannot subscribe. Its subscriptions are then unchanged.
  public func subscription(prefix: String, includesOwn: Bool = false) throws(TopicError) -> TopicSubscription
  {
    try subscription(
      Claim(topic: Array(prefix.utf8), isPrefix: true, includesOwn: includesOwn, isScoped: true))
  }

  private func subscription(_ claim: Claim) throws(TopicError) -> TopicSubscription {
    TopicSubscription(scope: try subscriptionScope(claim))
  }

  /// Subscribes to the topic of a claim, until the result is released.
  func subscriptionScope(_ claim: Claim) throws(TopicError) -> SubscriptionScope {
    try client.driver.retainTopic(of: claim)
    return SubscriptionScope(subscribed: claim, on: self)
  }
}

/// The messages of one topic, of all topics with a prefix, or of ``GossipNode/allMessages``, in delivery order.
///
/// To unsubscribe, release this value and its iterators.
public struct TopicSubscription: AsyncSequence, Sendable {
  /// A broadcast message.
  public typealias Element = Message

  let scope: SubscriptionScope

  /// Creates an iterator. The iterators of one sequence share its messages.
  public func makeAsyncIterator() -> Iterator { Iterator(loop: MessageLoop(scope.reading, scope: scope)) }

  /// Waits for messages.
  public struct Iterator: AsyncIteratorProtocol {
    @usableFromInline let loop: MessageLoop

    /// Returns the next message; nil when the node has left or the task is cancelled.
    @inlinable
    public mutating func next() async -> Message? { await next(isolation: #isolation) }

    /// Returns the next message; nil when the node has left or the task is cancelled.
    @inlinable
    public mutating func next(isolation: isolated (any Actor)?) async -> Message? {
      if let message = loop.queue.take() { return message }
      return await loop.queue.next()
    }
  }
}
