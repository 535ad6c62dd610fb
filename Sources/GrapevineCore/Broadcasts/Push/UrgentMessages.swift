// Urgent messages pass by all that waits.
//
// They are reliable messages like others, with a number in the same stream. But they leave first, in frames of their own,
// and on every link whose other end understands urgency, not only on those of the tree. So the loss of one copy
// delays them seldom. Members treat the messages that they overtook as late, and not as lost.

/// Urgent messages that some link has yet to send.
struct UrgentMessages {
  /// Their indices in the log. Empty without any, so that they cost nothing.
  private(set) var indices: [UInt64] = []
  /// The links that have some to send.
  var slots: SlotSet = []

  /// Messages at a time; more travel like others. Chosen here: among more, none is urgent.
  static let limit = 64

  /// The bytes of a full list.
  static var bytes: Int { limit * MemoryLayout<UInt64>.stride }

  var isEmpty: Bool { indices.isEmpty }

  /// Adds a message to be sent on some links.
  ///
  /// - Returns: Whether there was room.
  mutating func add(_ index: UInt64, to targets: SlotSet) -> Bool {
    guard indices.count < Self.limit else { return false }
    indices.append(index)
    slots |= targets
    return true
  }

  mutating func removeAll() {
    indices.removeAll(keepingCapacity: true)
    slots = []
  }
}

extension Broadcasts {
  /// Writes the urgent messages that a link has yet to send, as many as fit.
  ///
  /// - Returns: The number of messages written.
  mutating func writeUrgent(
    _ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Int {
    var written = 0
    for index in pushes.urgent.indices
    where index >= max(store.log.tail, pushes.cursor(slot)) && store.log[index].targets.contains(slot) {
      let start = writer.count
      // The number leaves room for the mark in what is reserved for a header.
      if store.log[index].sequence < 1 << 42 { writer.write(MessageKind.urgent) }
      let marked = writer.count - start
      writer.release(marked)
      let hasRoom = writeSingle(index, hops: store.log[index].hops, on: slot, to: &writer, links, now: now)
      writer.reserve(marked)
      guard hasRoom else {
        writer.truncate(to: start)
        return written
      }
      store.removeTargets(SlotSet(slot), at: index)
      written += 1
    }
    pushes.didSendUrgent(on: slot)
    counters.copiesSent &+= UInt64(written)
    return written
  }
}
