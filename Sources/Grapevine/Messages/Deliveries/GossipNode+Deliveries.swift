// One ordered sequence of messages and losses.

import GrapevineCore

extension GossipNode {
  /// Returns future messages and reports of lost messages in a single sequence.
  ///
  /// Use it to maintain state, such as a cache, that you must reset when messages are lost. Call it before
  /// the node joins.
  ///
  /// ```swift
  /// var cache: [String: String] = [:]
  /// for await delivery in node.deliveries() {
  ///   switch delivery {
  ///   case .message(let message): cache[message.text] = nil
  ///   case .loss: cache = [:]
  ///   }
  /// }
  /// ```
  ///
  /// A loss appears before every message that is delivered after the loss was detected. Like
  /// ``allMessages``, the sequence contains copies of the messages without a topic and the
  /// messages of subscribed topics.
  ///
  /// - Parameter includesOwn: Whether the sequence also contains this node's own broadcasts, as soon as the
  ///   node has accepted them.
  public nonisolated func deliveries(includesOwn: Bool = false) -> Deliveries {
    Deliveries(reading: ClaimedReading(client.inbox, Claim(includesOwn: includesOwn, includesLosses: true)))
  }

  /// Subscribes to a topic like ``subscription(_:includesOwn:)``, and returns its messages and losses in a
  /// single sequence.
  ///
  /// The node knows the topic of a lost message only if the message was large. The sequence therefore
  /// includes every other loss, even if that loss affected a different topic.
  ///
  /// - Throws: `TopicError` if the node cannot subscribe. Its subscriptions are then unchanged.
  public func deliveries(topic: String, includesOwn: Bool = false) throws(TopicError) -> Deliveries {
    let claim: Claim = Claim(
      topic: Array(topic.utf8), includesOwn: includesOwn, includesLosses: true, isScoped: true)
    let scope: SubscriptionScope = try subscriptionScope(claim)
    return Deliveries(reading: scope.reading, scope: scope)
  }

  /// A message, or a report of lost messages.
  public enum Delivery: Sendable {
    /// A broadcast message.
    case message(Message)
    /// Messages were lost, so any state that you derive from messages may be stale.
    case loss(MessageLoss)
  }

  /// Messages and losses, in delivery order. The sequence finishes when the node leaves.
  ///
  /// If you fall 4,096 messages behind, the node waits for you, as it does for a reader of
  /// ``GossipNode/messages``.
  public struct Deliveries: AsyncSequence, Sendable {
    /// A message or a loss.
    public typealias Element = Delivery

    fileprivate let reading: ClaimedReading
    fileprivate var scope: SubscriptionScope?

    /// Creates an iterator. Two iterators of one sequence share its elements.
    public func makeAsyncIterator() -> Iterator { Iterator(source: self) }

    /// Waits for messages and losses.
    public struct Iterator: AsyncIteratorProtocol {
      fileprivate let source: Deliveries

      /// Returns the next element; nil at the end of the sequence or when the task is cancelled.
      public mutating func next() async -> Delivery? { await next(isolation: #isolation) }

      /// Returns the next element; nil at the end of the sequence or when the task is cancelled.
      public mutating func next(isolation: isolated (any Actor)?) async -> Delivery? {
        await source.reading.queue.nextDelivery()
      }
    }
  }
}
