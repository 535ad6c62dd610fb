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
  /// receives every message of its topic, and these messages do not appear in ``messages``. An idle
  /// subscription uses no CPU.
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
    try (claim.topic ?? []).withRawBytes { topic throws(TopicError) in
      try client.driver.node.retainTopic(topic, isPrefix: claim.isPrefix)
    }
    client.driver.didSubscribe(to: claim.topic ?? [], isPrefix: claim.isPrefix)
    return SubscriptionScope(ClaimedReading(client.inbox, claim), of: self)
  }

  /// Ends a subscription. Its claim lasts until then, so that no message of its topic reaches `messages`.
  fileprivate func end(_ reading: ClaimedReading) {
    let claim: Claim = reading.queue.claim
    claim.topic?.withRawBytes { client.driver.node.releaseTopic($0, isPrefix: claim.isPrefix) }
  }
}

/// The messages of one topic, or of all topics with a prefix. To unsubscribe, release this value and its
/// iterators.
public struct TopicSubscription: AsyncSequence, Sendable {
  /// A message that owns a copy of its payload.
  public typealias Element = TopicMessages.Element

  fileprivate let scope: SubscriptionScope

  /// Creates an iterator. Two iterators of one subscription share its messages.
  public func makeAsyncIterator() -> Iterator { Iterator(scope: scope, reading: scope.reading) }

  /// Waits for messages.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate let scope: SubscriptionScope
    @usableFromInline let reading: ClaimedReading

    /// Returns the next message; nil when the node has left or the task is cancelled.
    @inlinable
    public mutating func next() async -> Element? { await next(isolation: #isolation) }

    /// Returns the next message; nil when the node has left or the task is cancelled.
    @inlinable
    public mutating func next(isolation: isolated (any Actor)?) async -> Element? {
      if let message = reading.takeMessage() { return message }
      return await reading.nextMessage()
    }
  }
}

/// Ends a subscription when it is released. It does not keep the node alive.
final class SubscriptionScope: Sendable {
  let reading: ClaimedReading
  private let node: WeakNode

  init(_ reading: ClaimedReading, of node: GossipNode) {
    (self.reading, self.node) = (reading, WeakNode(node: node))
  }

  deinit {
    reading.queue.setRead(false)
    guard let node = node.node else { return }
    Task(executorPreference: node.executor) { [reading] in await node.end(reading) }
  }
}
