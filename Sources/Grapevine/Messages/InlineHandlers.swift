// Handlers of messages that run on the node's thread, so that a message wakes no other.

import GrapevineCore

extension GossipNode {
  /// Handles the future messages of a topic on the node's thread, for the lowest latency.
  ///
  /// ```swift
  /// try await node.handleMessagesInline(topic: "prices") { message in print(message.text) }
  /// ```
  ///
  /// The handler receives the messages instead of ``messages``. It must return within microseconds, because
  /// the node cannot do anything else meanwhile. The call returns when the node leaves or the task is
  /// cancelled.
  ///
  /// - Parameters:
  ///   - topic: The topic, up to 255 bytes of UTF-8. Omit it to handle the messages without a topic.
  ///   - handler: Receives each message, in delivery order.
  /// - Throws: `TopicError` if the node cannot subscribe.
  public func handleMessagesInline(topic: String = "", _ handler: @escaping @Sendable (Message) -> Void)
    async throws(TopicError)
  {
    let claim: Claim = Claim(topic: Array(topic.utf8), isScoped: true)
    if !topic.isEmpty { try client.driver.retainTopic(of: claim) }
    let reading: ClaimedReading = ClaimedReading(client.inbox, claim, handler: handler)
    // The queue stays empty, and ends with the node.
    _ = await reading.queue.next()
    if !topic.isEmpty { client.driver.releaseTopic(of: claim) }
    withExtendedLifetime(reading) {}
  }
}

/// Messages of a batch for one handler.
struct HandlerCall {
  let handler: @Sendable (Message) -> Void
  let batch: DeliveryBatch
  let indices: Range<Int>

  func run() {
    let (records, payloads) = batch.buffer.contents
    for index in indices { handler(Message(records[index], payloads: payloads, in: batch)) }
  }
}
