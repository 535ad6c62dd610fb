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
  /// Messages of a neighbour that are passed on as urgent: so many at once, then one in each interval; more travel like
  /// others. Chosen here.
  private static var urgentBurst: UInt64 { 64 }
  private static var urgentInterval: Nanoseconds { 50_000_000 }

  /// Forwards the newest message in the log, which was received as urgent, as urgent too.
  mutating func passOnUrgent(from slot: Int, _ links: borrowing Links, now: Instant, counters: inout Counters)
  {
    let mayHurry = states[slot].urgentPaid.pay(
      interval: Self.urgentInterval, burst: Self.urgentBurst, now: now)
    if mayHurry {
      hurry(except: SlotSet(slot), links, counters: &counters)
    } else {
      counters.urgentCrowded &+= 1
    }
  }

  /// Marks the newest message in the log as urgent, on all links but those that it was received on.
  mutating func hurry(except source: SlotSet, _ links: borrowing Links, counters: inout Counters) {
    let index = store.log.head &- 1
    var targets = store.log[index].targets
    for slot in links.up - source where links[slot].extensions.contains(.urgency) { targets.insert(slot) }
    if urgent.add(index, to: targets) {
      store.addTargets(targets, at: index)
    } else {
      counters.urgentCrowded &+= 1
    }
  }

  /// Writes the urgent messages that a link has yet to send, as many as fit.
  ///
  /// - Returns: The number of messages written.
  mutating func writeUrgent(
    _ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Int {
    var written = 0
    for index in urgent.indices
    where index >= max(store.log.tail, states[slot].cursor) && store.log[index].targets.contains(slot) {
      let start = writer.count
      // The number leaves room for the mark in what is reserved for a header.
      if links[slot].extensions.contains(.urgency), store.log[index].sequence < 1 << 42 {
        writer.write(MessageKind.urgent)
      }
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
    urgent.slots.remove(slot)
    counters.copiesSent &+= UInt64(written)
    return written
  }

  /// Forgets urgent messages that no link has to send any more.
  mutating func settleUrgent(_ links: borrowing Links) {
    if (urgent.slots & links.up).isEmpty { urgent.removeAll() }
  }
}
