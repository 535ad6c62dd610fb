// Handing messages over before the node leaves.
//
// A message is safe when a member that stays has it. Neighbours of a node that is only there for a moment are often such
// nodes too, and a full member drops its youngest neighbours for newcomers. So a leaving node looks for other neighbours
// until one that stays has the latest messages, its own and those of others.

extension Broadcasts {
  /// Messages of a stream that a new neighbour gets unasked. Chosen here: it requests any others.
  private static var handoverCount: UInt64 { 8 }

  /// Asks neighbours that have not confirmed our own messages to do that now.
  func askForConfirmation(_ links: borrowing Links, now: Instant) {
    for slot in links.up where streams[0, on: slot].floor < streams[0].floor { requestDigest(slot, now: now) }
  }

  /// Whether some neighbours were pushed and have confirmed all that we hold of our own reliable stream. Those that are left
  /// behind do not count.
  func isHandedOver(to slots: SlotSet) -> Bool {
    for slot in slots - slowness.leftBehind {
      if states[slot].cursor < log.head || streams[0, on: slot].floor < streams[0].floor { return false }
    }
    return true
  }

  /// Whether neighbours that stay have received the latest messages of this node and of others.
  func isInherited(by heirs: SlotSet, since: Instant) -> Bool {
    (0..<streams.placesUsed).allSatisfy { place in
      let floor = streams[place].floor
      return !isActive(place, since: since) || heirs.contains { streams[place, on: $0].floor >= floor }
    }
  }

  /// Sends a new neighbour the latest messages at once: it may close the link again before it has requested them.
  func handOver(to slot: Int, since: Instant) {
    for place in 0..<streams.placesUsed where isActive(place, since: since) {
      let last = streams[place].floor
      let first = max(streams[place].evictedHigh &+ 1, last &- min(last, Self.handoverCount) &+ 1)
      guard first <= last else { continue }
      queueRepair(Repair(stream: UInt32(place), next: first, last: last), on: slot)
    }
  }

  /// Whether a stream has had reliable messages since a time, which others may lack.
  func isActive(_ place: Int, since: Instant) -> Bool {
    let lastActive = place == 0 ? pace.lastMessage : streams[place].lastActive
    return streams[place].level == .reliable && streams[place].logged > 0
      && lastActive >= since
  }
}
