// One ordered sequence of messages and losses.

import GrapevineCore

extension GossipNode {
  /// Returns every message that the node delivers from now on, and every loss, in one order. Call it before the node joins.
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
  /// A loss precedes all messages that were delivered after it was found. As ``allMessages-swift.property`` does, the sequence has
  /// copies of the messages without a topic and of those of subscribed topics.
  ///
  /// - Parameter includesOwn: Whether it also has all that this node broadcasts, once the node has accepted it.
  public nonisolated func deliveries(includesOwn: Bool = false) -> Deliveries {
    Deliveries(reading: ClaimedReading(client.inbox, Claim(includesOwn: includesOwn, includesLosses: true)))
  }

  /// Subscribes to a topic as ``subscription(_:includesOwn:)`` does, and returns its messages and losses in one order.
  ///
  /// Only the topic of a large message is known when it is lost. Every other loss may concern this topic, and is in the sequence.
  ///
  /// - Throws: `TopicError`; nothing changed.
  public func deliveries(topic: String, includesOwn: Bool = false) throws(TopicError) -> Deliveries {
    let claim: Claim = Claim(
      topic: Array(topic.utf8), includesOwn: includesOwn, includesLosses: true, isScoped: true)
    let scope: SubscriptionScope = try subscriptionScope(claim)
    return Deliveries(reading: scope.reading, scope: scope)
  }

  /// A message, or the report that some will not arrive.
  public enum Delivery: Sendable {
    /// A message with its own bytes.
    case message(TopicMessages.Element)
    /// State that depends on messages is out of date.
    case loss(MessageLoss)
  }

  /// Messages and losses in the order of delivery. Ends when the node leaves.
  ///
  /// A reader that falls 4,096 messages behind blocks the node, as a reader of ``GossipNode/messages`` does.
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
