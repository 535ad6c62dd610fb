// Messages that pass by all others.

extension Node {
  /// Broadcasts an urgent message: on each link it passes by waiting messages, tuples and large messages.
  ///
  /// It is a reliable message without an order, and may be delivered before messages that were sent before it. Members
  /// that do not know urgency pass it on like any other.
  ///
  /// - Parameters:
  ///   - payload: As long as messages of the topic may be; copied.
  ///   - topic: Up to 255 bytes; none for a message to all members.
  ///   - isTagged: Marks payloads that begin with a tag, for the receivers' sake; the core does not look.
  /// - Returns: Its sequence number among this node's reliable messages.
  /// - Throws: `BroadcastError`; nothing changed.
  @discardableResult
  package mutating func broadcast(
    urgent payload: UnsafeRawBufferPointer,
    topic: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0), isTagged: Bool = false,
    now: Instant
  ) throws(BroadcastError) -> UInt64 {
    guard lifecycle == .connected else { throw .notConnected }
    guard topic.count <= OrderedMessage.topicLimit else { throw .topicTooLong }
    // An empty tag is that of the node itself.
    let isTagged = isTagged && payload.first != 0
    guard topic.isEmpty else {
      return try send(payload, topic: topic, .unordered, isTagged: isTagged, isUrgent: true, now: now)
    }
    return try broadcasts.broadcast(
      payload, level: .reliable, isTagged: isTagged, isUrgent: true, links, now: now, counters: &counters)
  }

  /// Writes the urgent messages that links have yet to send.
  ///
  /// - Returns: Whether more waits because the buffer is full.
  mutating func flushUrgent(now: Instant, into effects: inout Effects) -> Bool {
    if limits.isOn { _ = limits.settle(counters, now: now) }
    for slot in broadcasts.pushes.urgent.slots & links.up {
      while broadcasts.pushes.urgent.slots.contains(slot), links[slot].mayHurry,
        !limits.isOn || hasRoom(slot, ahead: SendingLimits.slack, now: now)
      {
        guard effects.datagrams.hasRoom else { return true }
        writeUrgentFrame(slot, now: now, into: &effects)
      }
    }
    broadcasts.pushes.settleUrgent(links)
    return false
  }

  private mutating func writeUrgentFrame(_ slot: Int, now: Instant, into effects: inout Effects) {
    var writer = Writer(effects.datagrams.nextDatagram())
    Frame.begin(Frame.link, in: &writer)
    writer.write(links[slot].sent.nextNumber)
    guard broadcasts.writeUrgent(slot, to: &writer, links, now: now, counters: &counters) > 0 else {
      broadcasts.pushes.didSendUrgent(on: slot)
      return
    }
    let hasProbe = addProbe(slot, to: &writer, now: now)
    finishFrame(slot, &writer, eliciting: true, hasProbe: hasProbe, now: now, into: &effects)
    if limits.isOn { payFrame(slot, .none, now: now) }
  }
}
