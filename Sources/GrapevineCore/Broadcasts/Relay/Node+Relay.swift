// Keeps a slow consumer from delaying a neighbour that has no other route, as behind a firewall.
//
// Once senders have left a slow consumer behind, its neighbours usually receive the messages from each other. A neighbour that still
// lacks the very message that this node has no room for depends on this node. This node then accepts and forwards messages at full speed,
// and queues them for its application (`RelayQueue`). It returns to direct delivery when the application has kept up for some seconds.

extension Node {
  /// Opens the queue if senders have left this node behind, and a neighbour waits for its application.
  mutating func checkRelay(now: Instant) {
    guard !relay.isOpen, slowReports.isLeftBehind(identity, now: now),
      links.up.contains(where: { !links[$0].isUnresponsive && waitsForApplication($0, now: now) })
    else { return }
    relay.open(now: now)
    resumeDelivery(now: now)
  }

  /// Whether a neighbour lacks a sender's first message for which this node has no room.
  private func waitsForApplication(_ slot: Int, now: Instant) -> Bool {
    transfers.isStarved(slot, now: now)
      || broadcasts.recovery.places.contains { index in
        let (place, floor): (Int, UInt64) = (Int(index), broadcasts.streams[Int(index)].floor)
        // A new neighbour's floor is zero until its first digest.
        let theirs: UInt64 = broadcasts.streams[place, on: slot].floor
        return 0 < theirs && theirs <= floor
          && (broadcasts.recovery[place].isNextDeferred || broadcasts.recovery[place].refused == floor &+ 1)
      }
  }

  /// Begins a step that may deliver messages, and returns whether they go into the queue. If so, call `endRelayStep` afterwards.
  @inline(__always)
  func beginRelayStep(_ effects: inout Effects) -> Bool {
    guard relay.isOpen else { return false }
    relay.exchange(&effects.deliveries)
    return true
  }

  @inline(never)
  mutating func endRelayStep(_ effects: inout Effects, now: Instant) {
    relay.exchange(&effects.deliveries)
    let limit: Int = RelayQueue.limit(keptBytes: broadcasts.store.budget, configuration)
    relay.drain(limit: limit, now: now, counters: &counters, into: &effects)
  }
}
