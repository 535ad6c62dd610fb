// Subscribes to a topic on behalf of a loop over that topic.

import GrapevineCore

/// The subscription of a sequence that a synchronous call returns, such as `GossipNode.messages(topic:)`.
///
/// Programs create such a sequence, then join, and start the loop later. The subscription therefore begins
/// when the sequence is created. Only the loop can wait for the outcome, so the loop confirms it.
@usableFromInline
struct LoopSubscription: Sendable {
  private let topic: String
  /// Weak, so that a waiting loop does not keep the node alive.
  private let node: WeakNode

  init(to topic: String, on node: GossipNode) {
    (self.topic, self.node) = (topic, WeakNode(node: node))
    // The node's thread runs its jobs in order, so this job precedes a `join` that the caller starts next.
    Task(executorPreference: node.executor) {
      try? await node.withClient { client throws(TopicError) in try client.driver.subscribe(topic) }
    }
  }

  /// Makes sure that the node is subscribed. If it cannot subscribe, reports a notice and returns false.
  @usableFromInline
  func confirm() async -> Bool {
    guard let node = node.node else { return true }
    return await node.withClient { client in
      do { try client.driver.subscribe(topic) } catch {
        // A program may have more loops than `subscribe` allows, if it has subscribed to a prefix.
        if Array(topic.utf8).withRawBytes({ client.driver.node.isSubscribed(to: $0) }) { return true }
        client.notices.send(Notice(.topicRefused, name: "\"\(topic.prefix(80))\": \(error)"))
        return false
      }
      return true
    }
  }
}
