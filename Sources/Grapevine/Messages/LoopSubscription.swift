// Subscribes to a topic on behalf of a loop over that topic.

import GrapevineCore
import GrapevineTransport

/// The topic of a sequence that a synchronous call returns, such as `GossipNode.messages(topic:)`.
struct LoopTopic: Sendable {
  private let name: String
  /// Weak, so that a waiting loop does not keep the node alive.
  private let node: WeakNode
  /// Programs create a sequence, then join, and start the loop later. So the sequence subscribes too.
  private let first: LoopSubscription

  init(_ name: String, of node: GossipNode) {
    (self.name, self.node, first) = (name, WeakNode(node: node), LoopSubscription(to: name, on: node))
  }

  /// Subscribes for a new loop, since the program may have unsubscribed after an earlier loop.
  func subscribe() -> LoopSubscription { node.node.map { LoopSubscription(to: name, on: $0) } ?? first }
}

/// One request to subscribe. It takes effect before any call to the node that the same task makes next.
@usableFromInline
final class LoopSubscription: Sendable {
  private let topic: String
  private let node: WeakNode
  /// Returns whether the subscription is scoped, and must be released.
  private let request: Task<Result<Bool, TopicError>, Never>

  init(to topic: String, on node: GossipNode) {
    (self.topic, self.node) = (topic, WeakNode(node: node))
    // The node's thread runs its jobs in order. A hop to the actor would be a second job, behind later calls.
    request = Task(executorPreference: node.executor) { [client = node.client] in
      Result { () throws(TopicError) in try client.driver.subscribeForLoop(topic) }
    }
  }

  deinit {
    guard let node = node.node else { return }
    Task(executorPreference: node.executor) { [request, topic, client = node.client] in
      guard await request.value == .success(true) else { return }
      Array(topic.utf8).withRawBytes { client.driver.node.releaseTopic($0, isPrefix: false) }
    }
  }

  /// Waits for the outcome. If the node could not subscribe, reports a notice and returns false.
  @usableFromInline
  func confirm() async -> Bool {
    guard case .failure(let error) = await request.value else { return true }
    node.node?.client.notices.send(Notice(.topicRefused, name: "\"\(topic.prefix(80))\": \(error)"))
    return false
  }
}

extension NodeDriver {
  /// Subscribes as `subscribe` does, and returns false.
  ///
  /// If only a scoped subscription covers the topic, such as one to a prefix, adds a scoped subscription and
  /// returns true. A program may have many more of these than `subscribe` allows.
  fileprivate func subscribeForLoop(_ topic: String) throws(TopicError) -> Bool {
    let bytes: [UInt8] = Array(topic.utf8)
    guard bytes.withRawBytes({ node.isOnlyScoped($0) }) else {
      try subscribe(topic)
      return false
    }
    try bytes.withRawBytes { topic throws(TopicError) in try node.retainTopic(topic, isPrefix: false) }
    return true
  }
}
