// Encodes outgoing messages with a topic or an order.

/// An encoded message, ready to send.
struct WrittenMessage {
  /// Its bytes, valid until the next one is written.
  var payload: UnsafeRawBufferPointer
  /// The body of a long message, which follows `payload` and was not copied.
  var longBody: UnsafeRawBufferPointer?
  var order: MessageOrder
  /// The hash of its topic; nil for a barrier.
  var topic: UInt64?
  /// How many dependencies it names, from the last one backwards.
  var named: Int
  /// The size of its ordering header in bytes.
  var overhead: Int
}

extension OrderKeeper {
  /// Returns the maximum length of the body of a message with a topic or an order.
  func bodyLimit(_ topic: UnsafeRawBufferPointer) -> Int {
    payloadLimit - OrderedMessage.headLimit - topic.count
  }

  /// Returns the bytes of a datagram that a body takes from its head. A long one takes those of the announcement that stands
  /// in for it where a neighbour accepts no slices.
  private func share(ofBody length: Int, _ topic: UnsafeRawBufferPointer) -> Int {
    length <= bodyLimit(topic) ? length : Announcement.byteCount
  }

  /// Encodes a message. A causal one includes all dependencies that fit.
  ///
  /// - Parameter sequence: The number that it will have.
  func write(
    _ body: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, _ wanted: MessageOrder, isTagged: Bool,
    as sequence: UInt64
  ) -> WrittenMessage {
    var message = OrderedMessage()
    message.order = wanted
    message.isTagged = isTagged
    message.topic = topic
    let hash = wanted == .unordered ? 0 : topics.hash(topic)
    if wanted != .unordered {
      message.predecessor = tails.predecessor(of: sequence, hash: hash, order: wanted)
    }
    return write(message, body, hash)
  }

  /// Encodes a barrier, a message with only dependencies, if they do not all fit beside a body of `length`
  /// bytes. That message follows the barrier, like any causal message of ours, and so follows its
  /// dependencies.
  ///
  /// - Returns: Nil when the rest fits.
  func writeBarrier(
    before length: Int, topic: UnsafeRawBufferPointer, as sequence: UInt64
  ) -> WrittenMessage? {
    let used = share(ofBody: length, topic) + OrderedMessage.headLimit + topic.count
    guard dependenciesFitting(in: payloadLimit - used + 1) < past.count else { return nil }
    var barrier = OrderedMessage()
    barrier.order = .causal
    barrier.isBarrier = true
    barrier.predecessor = tails.barrierPredecessor(of: sequence)
    return write(barrier, UnsafeRawBufferPointer(start: nil, count: 0), nil)
  }

  /// Encodes the barrier of `OwnRuns`. Its bytes are valid until the next message is written.
  func writeBarrier(following ends: [MessageName]) -> UnsafeRawBufferPointer {
    var barrier = OrderedMessage()
    (barrier.order, barrier.isBarrier, barrier.isTagged) = (.causal, true, true)
    var writer = Writer(UnsafeMutableRawBufferPointer(start: scratch.pointer(at: 0), count: payloadLimit))
    barrier.writePrefix(to: &writer)
    writer.writeVariable(UInt64(ends.count))
    for end in ends {
      writer.write(end.origin)
      writer.writeVariable(end.sequence)
    }
    return writer.written(from: 0)
  }

  /// Records a sent message as the predecessor of later ones.
  mutating func didSend(_ message: WrittenMessage, as sequence: UInt64) {
    for _ in 0..<message.named { past.removeLast() }
    guard let topic = message.topic else { return tails.noteBarrier(sequence) }
    if message.order != .unordered { tails.note(sequence, hash: topic, order: message.order) }
  }

  private func write(
    _ message: OrderedMessage, _ body: UnsafeRawBufferPointer, _ topic: UInt64?
  ) -> WrittenMessage {
    let isLong = body.count > bodyLimit(message.topic)
    var writer = Writer(
      UnsafeMutableRawBufferPointer(start: scratch.pointer(at: 0), count: payloadLimit))
    message.writePrefix(to: &writer)
    var named = 0
    if message.order == .causal {
      named = dependenciesFitting(in: writer.remaining - share(ofBody: body.count, message.topic))
      writer.writeVariable(UInt64(named))
      for step in 0..<named {
        let name = dependency(past.count - 1 - step)
        writer.write(name.origin)
        writer.writeVariable(name.sequence)
      }
    }
    let overhead = message.order == .unordered ? 0 : writer.count - message.topicBytes
    if !isLong { writer.write(body) }
    return WrittenMessage(
      payload: writer.written(from: 0), longBody: isLong ? body : nil, order: message.order, topic: topic,
      named: named, overhead: overhead)
  }

  /// Returns how many dependencies, from the last one backwards, fit into `room` bytes with their count.
  private func dependenciesFitting(in room: Int) -> Int {
    var left = room - 2
    var named = 0
    while named < past.count {
      left -= 8 + variableLength(dependency(past.count - 1 - named).sequence)
      guard left >= 0 else { break }
      named += 1
    }
    return named
  }
}

extension OrderedMessage {
  /// The encoded size of the topic in bytes.
  fileprivate var topicBytes: Int { topic.isEmpty ? 0 : 1 + topic.count }
}
