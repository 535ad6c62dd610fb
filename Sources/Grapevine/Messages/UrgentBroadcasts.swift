// Messages that overtake all others.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Broadcasts a high-priority message that overtakes all queued traffic.
  ///
  /// ```swift
  /// try await node.broadcast(urgent: "stop", topic: "orders")
  /// ```
  ///
  /// The message overtakes messages, tuples and large messages, both at this node and at the members that
  /// forward it. It is reliable but unordered, so it may be delivered before messages that you sent earlier.
  ///
  /// - Parameters:
  ///   - content: Bytes, text or a typed value, up to `payloadLimit` bytes. With a topic, subtract the
  ///     topic's length and another 14 bytes.
  ///   - topic: The topic, up to 255 bytes of UTF-8. Omit it to reach all members.
  /// - Throws: `BroadcastError.tooLarge`, `.topicTooLong` or `.notConnected`; `CodingFailure` if the value
  ///   cannot be encoded; or `CancellationError`. In every case, the message was not sent.
  public nonisolated(nonsending) func broadcast(
    urgent content: some MessageContent, topic: String = ""
  ) async throws {
    let message: EncodedMessage = try content.encodedMessage()
    try await retry { try $0.broadcastUrgent(message, topic: Array(topic.utf8)) }
  }
}

extension NodeClient {
  /// Broadcasts an urgent message if there is room.
  fileprivate func broadcastUrgent(_ message: EncodedMessage, topic: [UInt8]) throws(BroadcastError)
    -> Attempt<Void>
  {
    do throws(BroadcastError) {
      try topic.withRawBytes { topic throws(BroadcastError) in
        try message.bytes.withRawBytes { bytes throws(BroadcastError) in
          let sequence: UInt64 = try driver.node.broadcast(
            urgent: bytes, topic: topic, isTagged: message.isTagged, now: MonotonicClock.now())
          echo(bytes, Outbox.Handling(isTagged: message.isTagged, topic: topic), sequence: sequence)
        }
      }
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
    return .done(())
  }
}

extension DrivenNode {
  /// Queues a high-priority message for the next `send`. It overtakes all queued messages, both at this node
  /// and at the members that forward it.
  ///
  /// - Returns: The message's sequence number.
  /// - Throws: `BroadcastError`. After `wouldBlock`, receive and send before you retry.
  @discardableResult
  public func broadcast(urgent payload: UnsafeRawBufferPointer, topic: String = "") throws(BroadcastError)
    -> UInt64
  {
    try Array(topic.utf8).withRawBytes { topic throws(BroadcastError) in
      try driver.node.broadcast(urgent: payload, topic: topic, now: MonotonicClock.now())
    }
  }
}
