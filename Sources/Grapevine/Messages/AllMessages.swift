// A sequence in which every reader receives every message.

extension GossipNode {
  /// A copy of every message that other members broadcast from now on.
  ///
  /// Use it when several loops must each see every message. Each access returns a new sequence for one loop,
  /// which finishes when the node leaves. The sequence includes messages that also go to readers of a type or
  /// a topic, and takes no messages away from other running loops. The first such sequence starts with the
  /// messages that are already queued.
  ///
  /// Messages that this sequence has received are considered read, so a loop over all messages that starts
  /// later does not receive them. Start all loops before the node joins.
  ///
  /// ```swift
  /// let audit = node.allMessages
  /// try await node.join()
  /// for await message in audit { print(message.sender, message.text) }
  /// ```
  public nonisolated var allMessages: AllMessages {
    AllMessages(reading: ClaimedReading(client.inbox, Claim()))
  }

  /// Copies of all messages that a node delivers, in delivery order.
  ///
  /// If you fall 4,096 messages behind, the node waits for you, as it does for a reader of
  /// ``GossipNode/messages``. If you read nothing for 4 s, it stops waiting, and queues up to 32 MiB.
  public struct AllMessages: AsyncSequence, Sendable {
    /// A message that owns a copy of its payload.
    public typealias Element = TopicMessages.Element

    let reading: ClaimedReading

    /// Creates an iterator. Two iterators of one sequence share its elements.
    public func makeAsyncIterator() -> Iterator { Iterator(reading: reading) }

    /// Waits for messages.
    public struct Iterator: AsyncIteratorProtocol {
      let reading: ClaimedReading

      /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
      public mutating func next() async -> Element? { await next(isolation: #isolation) }

      /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
      public mutating func next(isolation: isolated (any Actor)?) async -> Element? {
        if let message = reading.queue.take() { return Element(message) }
        return await reading.queue.next().map(Element.init)
      }
    }
  }
}
