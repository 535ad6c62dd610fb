// A sequence in which every reader receives every message.

extension GossipNode {
  /// Every message that other members broadcast, from the moment this property is read. Ends when the node leaves.
  ///
  /// Each read returns a new sequence, for one loop. It removes nothing from other running loops, and also
  /// includes the messages for readers of a type or a topic. The first one begins with the messages that are
  /// queued for a reader.
  ///
  /// It counts as a reader: messages that it has received are not kept for a later loop over all messages. Start all
  /// loops before the node joins.
  ///
  /// ```swift
  /// let audit = node.allMessages
  /// try await node.join()
  /// for await message in audit { print(message.sender, message.text) }
  /// ```
  public nonisolated var allMessages: AllMessages {
    AllMessages(reading: ClaimedReading(client.inbox, Claim()))
  }

  /// Copies of all messages that a node delivers, in the order of delivery.
  ///
  /// A reader that falls 4,096 messages behind blocks the node, as a reader of ``GossipNode/messages`` does.
  public struct AllMessages: AsyncSequence, Sendable {
    /// A message with its own bytes.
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
