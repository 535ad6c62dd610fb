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
  /// This method returns when the node has queued the message, not when other members have received it. If
  /// neighbours cannot keep up, the method waits (back pressure).
  ///
  /// A message larger than a datagram is always sent reliably, and is delivered in one piece. To follow its
  /// progress or cancel it, use `transfer(_:topic:order:)`.
  ///
  /// - Parameters:
  ///   - content: The message, up to `largeLimit` bytes.
  ///   - topic: The topic, up to 255 bytes of UTF-8. Omit it to reach all members.
  ///   - order: The ordering guarantee. By default, this node's messages in a topic are delivered in the order
  ///     in which it sent them. `.fifo` and `.causal` require the level `.reliable`.
  ///   - level: The delivery guarantee. Lost messages are retransmitted only if they are `.reliable`.
  /// - Throws: `BroadcastError.tooLarge`, `.topicTooLong`, `.unordered` or `.notConnected`; `CodingFailure`
  ///   if the value cannot be encoded; or `CancellationError`. In every case, the message was not sent.
  @inlinable
  public nonisolated(nonsending) func broadcast(
    _ content: some MessageContent, topic: String = "", order: MessageOrder = .fifo,
    level: DeliveryLevel = .reliable
  ) async throws {
    let message: EncodedMessage = try content.encodedMessage()
    if try stage(short: message, topic: topic, order: order, level: level) { return }
    try await stageWaiting(message, topic: Array(topic.utf8), order: order, level: level)
  }

  /// Broadcasts at a delivery level, in per-sender order if the level is `.reliable`. Best-effort messages are
  /// unordered. See ``broadcast(_:topic:order:level:)``.
  @inlinable
  public nonisolated(nonsending) func broadcast(
    _ content: some MessageContent, topic: String = "", level: DeliveryLevel
  ) async throws {
    try await broadcast(content, topic: topic, order: level.defaultOrder, level: level)
  }

  /// Broadcasts up to `payloadLimit` bytes, but throws instead of waiting if the send queue is full.
  ///
  /// Reliable messages are delivered in per-sender order.
  ///
  /// - Throws: `BroadcastError`. After `wouldBlock`, retry later.
  public nonisolated func tryBroadcast(_ payload: [UInt8], level: DeliveryLevel = .reliable)
    throws(BroadcastError)
  {
    try tryBroadcast(payload, Outbox.Handling(level: level, order: level.defaultOrder))
  }

  /// Broadcasts a reliable message in the given order, like ``tryBroadcast(_:level:)``.
  public nonisolated func tryBroadcast(_ payload: [UInt8], order: MessageOrder) throws(BroadcastError) {
    try tryBroadcast(payload, Outbox.Handling(order: order))
  }

  private nonisolated func tryBroadcast(_ payload: [UInt8], _ handling: Outbox.Handling)
    throws(BroadcastError)
  {
    guard payload.count <= payloadLimit else { throw .tooLarge(limit: payloadLimit) }
    guard try stage(EncodedMessage(payload), handling) else { throw .wouldBlock }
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

  /// Waits until the core has accepted the messages that are staged now. Messages that are staged later do not delay it.
  nonisolated(nonsending) func flushStage() async throws {
    // The next batch has the last of them, and is complete when another one begins.
    guard let end: Int = await withClient({ $0.takeStaged() ? nil : $0.stagedBatches + 2 }) else { return }
    try await retry {
      $0.takeStaged() || $0.stagedBatches >= end ? .done(()) : .mustWait(since: $0.room.epoch)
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
    guard !topic.isEmpty else { return try stage(message, Outbox.Handling(level: level, order: order)) }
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
  private nonisolated func stage(
    _ message: EncodedMessage, topic: [UInt8], order: MessageOrder, level: DeliveryLevel, isServed: Bool,
    hasWaited: Bool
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

extension DeliveryLevel {
  /// The order of a message whose sender chooses none. A lost best-effort message is never repaired, so none can wait for it.
  @usableFromInline
  var defaultOrder: MessageOrder { self == .reliable ? .fifo : .unordered }
}
