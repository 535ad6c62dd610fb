// Messages that overtake all others.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Broadcasts bytes, text or a value that overtakes all queued messages, tuples and large messages, here
  /// and at members on the way.
  ///
  /// ```swift
  /// try await node.broadcast(urgent: "stop", topic: "orders")
  /// ```
  ///
  /// It is a reliable message without an order, and may be delivered before messages that were sent before it.
  ///
  /// - Parameters:
  ///   - content: At most `payloadLimit` bytes; with a topic, that limit minus the topic's length and 14.
  ///   - topic: Up to 255 bytes of UTF-8; none for a message to all members.
  /// - Throws: `BroadcastError.tooLarge`, `.topicTooLong`, `.notConnected`, `CodingFailure` when a value cannot be encoded,
  ///   or `CancellationError`; then it was not sent.
  public nonisolated(nonsending) func broadcast(
    urgent content: some MessageContent, topic: String = ""
  ) async throws {
    let message = try encode(content)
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
  /// Queues a message that overtakes all queued ones, here and at members on the way. The next `send` sends
  /// it.
  ///
  /// - Returns: Its sequence number.
  /// - Throws: `BroadcastError`; with `wouldBlock`, receive and send before retrying.
  @discardableResult
  public func broadcast(urgent payload: UnsafeRawBufferPointer, topic: String = "") throws(BroadcastError)
    -> UInt64
  {
    try Array(topic.utf8).withRawBytes { topic throws(BroadcastError) in
      try driver.node.broadcast(urgent: payload, topic: topic, now: MonotonicClock.now())
    }
  }
}
