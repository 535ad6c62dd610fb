// Messages to all members.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Broadcasts bytes, text or a typed value to all other members, or publishes it to the subscribers of a
  /// topic.
  ///
  /// ```swift
  /// struct Commit: GossipMessage { var key: String; var value: [UInt8] }
  ///
  /// try await node.broadcast("hello")
  /// try await node.broadcast(Commit(key: "a", value: [1]), topic: "commits", order: .causal)
  /// ```
  ///
  /// This method returns when the node has queued the message, not when other members have received it. Call
  /// `leave` before your program exits, or your last messages are lost. If neighbours cannot keep up, the
  /// method waits (back pressure).
  ///
  /// A message larger than a datagram is always sent reliably, and is delivered in one piece. To follow its
  /// progress or cancel it, use `transfer(_:topic:order:)`.
  ///
  /// - Parameters:
  ///   - content: The message, up to `largeLimit` bytes.
  ///   - topic: The topic, up to 255 bytes of UTF-8. Omit it to reach all members.
  ///   - order: The ordering guarantee. `.fifo` and `.causal` require the level `.reliable`.
  ///   - level: The delivery guarantee. Lost messages are retransmitted only if they are `.reliable`.
  /// - Throws: `BroadcastError.tooLarge`, `.topicTooLong`, `.unordered` or `.notConnected`; `CodingFailure`
  ///   if the value cannot be encoded; or `CancellationError`. In every case, the message was not sent.
  @inlinable
  public nonisolated(nonsending) func broadcast(
    _ content: some MessageContent, topic: String = "", order: MessageOrder = .unordered,
    level: DeliveryLevel = .reliable
  ) async throws {
    let message = try encode(content)
    if topic.isEmpty, order == .unordered, message.bytes.count <= payloadLimit,
      try stage(message, level: level)
    {
      return
    }
    if try stage(short: message, topic: topic, order: order, level: level) { return }
    try await stageWaiting(message, topic: Array(topic.utf8), order: order, level: level)
  }

  /// Broadcasts up to `payloadLimit` bytes, but throws instead of waiting if the send queue is full.
  ///
  /// - Throws: `BroadcastError`. After `wouldBlock`, retry later.
  public nonisolated func tryBroadcast(_ payload: [UInt8], level: DeliveryLevel = .reliable)
    throws(BroadcastError)
  {
    guard payload.count <= payloadLimit else { throw .tooLarge(limit: payloadLimit) }
    guard try stage(EncodedMessage(payload), level: level) else { throw .wouldBlock }
  }

  /// Broadcasts a causal message of a server's client in a topic of any bytes, and waits while neighbours do not keep up. The
  /// server delivers it to its own clients, so its `TopicTap` leaves it out.
  package nonisolated(nonsending) func broadcast(served payload: [UInt8], topic: [UInt8]) async throws {
    try await stageWaiting(
      EncodedMessage(payload), topic: topic, order: .causal, level: .reliable, isServed: true)
  }

  /// The same without waiting. Returns false when it needs `broadcast`, which waits or names the cause.
  package nonisolated func tryBroadcast(served payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer)
    -> Bool
  {
    (try? stage(payload, Outbox.Handling(order: .causal, topic: topic, isServed: true))) == true
  }

  @usableFromInline
  nonisolated(nonsending) func stageWaiting(
    _ message: EncodedMessage, topic: [UInt8], order: MessageOrder, level: DeliveryLevel,
    isServed: Bool = false
  ) async throws {
    let length = message.bytes.count
    guard length <= outbox.shortLimit(topicLength: topic.count, order: order) || outbox.stagesLong(length)
    else {
      guard level == .reliable || order == .unordered else { throw BroadcastError.unordered }
      let handling = LargeHandling(isTagged: message.isTagged, topic: topic, order: order, isServed: isServed)
      _ = try await broadcastLarge(message.bytes, handling)
      return
    }
    var hasWaited: Bool = false
    while try !stage(
      message, topic: topic, order: order, level: level, isServed: isServed, hasWaited: hasWaited)
    {
      await outbox.stage.waitForRoom()
      hasWaited = true
      try Task.checkCancellation()
    }
  }

  /// Stages a message that fits into a datagram with its topic, without a copy of the topic.
  ///
  /// - Returns: False when it is longer, or there is no room.
  @usableFromInline
  nonisolated func stage(
    short message: EncodedMessage, topic: String, order: MessageOrder, level: DeliveryLevel
  ) throws(BroadcastError) -> Bool {
    guard message.bytes.count + topic.utf8.count <= orderedPayloadLimit else { return false }
    var topic: String = topic
    let result: Result<Bool, BroadcastError> = topic.withUTF8 { topic in
      Result { () throws(BroadcastError) in
        try stage(message, Outbox.Handling(level: level, order: order, topic: UnsafeRawBufferPointer(topic)))
      }
    }
    return try result.get()
  }

  /// Stages a message for the node's thread.
  ///
  /// - Returns: False when there is no room.
  @usableFromInline
  nonisolated func stage(
    _ message: EncodedMessage, topic: [UInt8] = [], order: MessageOrder = .unordered, level: DeliveryLevel,
    isServed: Bool = false, hasWaited: Bool = false
  ) throws(BroadcastError) -> Bool {
    try topic.withRawBytes { topic throws(BroadcastError) in
      try stage(
        message,
        Outbox.Handling(level: level, order: order, topic: topic, isServed: isServed, hasWaited: hasWaited))
    }
  }

  @inline(__always)
  private nonisolated func stage(_ message: EncodedMessage, _ handling: Outbox.Handling)
    throws(BroadcastError) -> Bool
  {
    var handling: Outbox.Handling = handling
    handling.isTagged = message.isTagged
    return try message.bytes.withRawBytes { bytes throws(BroadcastError) in try stage(bytes, handling) }
  }

  @inline(__always)
  private nonisolated func stage(_ payload: UnsafeRawBufferPointer, _ handling: Outbox.Handling)
    throws(BroadcastError) -> Bool
  {
    // A switch, since `==` of a type from another module costs a call.
    switch try outbox.push(payload, handling) {
    case .first: loop.wake()
    case .behind, .closed: break
    case .full: return false
    }
    return true
  }
}
