// Keeps a subscription for as long as a sequence, or a loop over it, exists.

import GrapevineCore

/// A claim, and the subscription to its topic. Both end when it is released. It does not keep the node alive.
final class SubscriptionScope: Sendable {
  let reading: ClaimedReading
  private let node: WeakNode
  /// Returns whether the node has subscribed; nil if the claim needs no subscription.
  private let request: Task<Bool, Never>?

  /// Creates the scope of a topic to which the node has just subscribed.
  init(subscribed claim: Claim, on node: GossipNode) {
    (reading, self.node, request) = (
      ClaimedReading(node.client.inbox, claim), WeakNode(node: node), Task { true }
    )
  }

  /// Subscribes from any thread, before the next call that the same task makes to the node. If that fails, the node reports
  /// `topicRefused`, and the loops finish.
  init(_ claim: Claim, on node: GossipNode, subscribes: Bool) {
    (reading, self.node) = (ClaimedReading(node.client.inbox, claim), WeakNode(node: node))
    guard subscribes else {
      request = nil
      return
    }
    // The node's thread runs its jobs in order. A hop to the actor would be a second job, behind later calls.
    request = Task(executorPreference: node.executor) { [client = node.client, queue = reading.queue] in
      do throws(TopicError) {
        try client.driver.retainTopic(of: claim)
        return true
      } catch {
        let topic: Substring = String(decoding: claim.topic ?? [], as: UTF8.self).prefix(80)
        client.notices.send(Notice(.topicRefused, name: "\"\(topic)\": \(error)"))
        queue.finish()
        return false
      }
    }
  }

  deinit {
    guard let node = node.node, let request else { return }
    // The claim outlives the subscription, so that no message of its topic reaches `messages`.
    reading.inbox.retire(reading.queue)
    Task(executorPreference: node.executor) { [reading, client = node.client] in
      if await request.value { client.driver.releaseTopic(of: reading.queue.claim) }
    }
  }
}

/// What an iterator holds while it exists.
@usableFromInline
final class MessageLoop: Sendable {
  @usableFromInline let queue: ClaimQueue
  let reading: ClaimedReading
  private let scope: SubscriptionScope?

  init(_ reading: ClaimedReading, scope: SubscriptionScope?) {
    (queue, self.reading, self.scope) = (reading.queue, reading, scope)
  }
}

extension NodeDriver {
  /// Adds a subscription to a claim's topic or prefix.
  func retainTopic(of claim: Claim) throws(TopicError) {
    let topic: [UInt8] = claim.topic ?? []
    try topic.withRawBytes { topic throws(TopicError) in try node.retainTopic(topic, isPrefix: claim.isPrefix)
    }
    didSubscribe(to: topic, isPrefix: claim.isPrefix)
  }

  func releaseTopic(of claim: Claim) {
    claim.topic?.withRawBytes { node.releaseTopic($0, isPrefix: claim.isPrefix) }
  }
}
