// The subscriptions that an agent, its listeners and its handlers share.

import Grapevine
import GrapevineCore
import Synchronization

/// Counts the subscribers of each topic. It runs on the node's thread, so the counts and the node always agree.
final class Subscriptions: Sendable {
  private struct Subscription {
    var count: Int = 0
    /// The node's count of unwanted messages when the subscription began.
    let unwanted: UInt64
  }

  /// By bytes, as in the node: strings with different bytes may be equal.
  private let topics: Mutex<[[UInt8]: Subscription]> = Mutex([:])

  /// Adds one subscriber to each topic, or to none if it throws.
  ///
  /// - Returns: The most messages of these topics that the node has dropped before it subscribed.
  @discardableResult
  func add(_ names: [String], to node: isolated GossipNode) throws(TopicError) -> UInt64 {
    let unwanted: UInt64 = node.statistics.core.messagesUnwanted
    var dropped: UInt64 = 0
    for (index, name) in names.enumerated() {
      let subscription: Subscription = topics.withLock { topics in
        var subscription: Subscription = topics[Array(name.utf8)] ?? Subscription(unwanted: unwanted)
        subscription.count += 1
        topics[Array(name.utf8)] = subscription
        return subscription
      }
      dropped = max(dropped, subscription.unwanted)
      guard subscription.count == 1 else { continue }
      do { try node.subscribe(name) } catch {
        remove(Array(names[...index]), from: node)
        throw error
      }
    }
    return dropped
  }

  /// Removes one subscriber from each topic.
  func remove(_ names: [String], from node: isolated GossipNode) {
    for name in names {
      let key: [UInt8] = Array(name.utf8)
      let isUnused: Bool = topics.withLock { topics in
        topics[key]?.count -= 1
        return topics[key]?.count == 0 && topics.removeValue(forKey: key) != nil
      }
      if isUnused { node.unsubscribe(name) }
    }
  }
}
