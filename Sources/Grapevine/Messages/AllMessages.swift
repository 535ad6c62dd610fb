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
  public nonisolated var allMessages: TopicSubscription {
    TopicSubscription(scope: SubscriptionScope(Claim(), on: self, subscribes: false))
  }
}
