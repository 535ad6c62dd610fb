// Handing messages over before the node leaves.
//
// A message is safe when a member that stays has it. Neighbours of a node that is only there for a moment are often such
// nodes too, and a full member drops its youngest neighbours for newcomers. So a leaving node looks for other neighbours
// until one that stays has the messages of its log, its own and those of others.

extension Broadcasts {
  /// Messages of a stream that a new neighbour gets unasked. Chosen here: it requests any others.
  private static var handoverCount: UInt64 { 8 }
  /// The time after which it requests those of other senders too. Chosen here: by then it most likely has them.
  private static var handoverAge: Nanoseconds { 5_000_000_000 }

  /// Asks neighbours that have not confirmed our own messages to do that now.
  func askForConfirmation(_ links: borrowing Links, now: Instant) {
    for slot in links.up where streams[0, on: slot].floor < streams[0].floor { digests.ask(slot, now: now) }
  }

  /// Whether some neighbours were pushed and have confirmed all that we hold of our own reliable stream. Only those count
  /// that senders wait for.
  func isHandedOver(to slots: SlotSet) -> Bool {
    for slot in slots & window.waits.awaited {
      if pushes.cursor(slot) < store.log.head || streams[0, on: slot].floor < streams[0].floor {
        return false
      }
    }
    return true
  }

  /// Whether neighbours that stay have passed the last message of each stream in the log.
  ///
  /// - Parameter needsMessages: Whether they must have received it, and not skipped it.
  func isInherited(by heirs: SlotSet, needsMessages: Bool = true) -> Bool {
    (0..<streams.placesUsed).allSatisfy { place in
      guard streams[place].level == .reliable, store[place].logged > 0 else { return true }
      let floor: UInt64 = streams[place].floor
      let mayBeSkipped: Bool = !needsMessages || floor <= store[place].evictedHigh
      return mayBeSkipped
        ? heirs.contains { streams[place, on: $0].floor >= floor } : isInherited(floor, of: place, by: heirs)
    }
  }

  /// Whether a neighbour that stays has a message, or has skipped it as more history than a newcomer fetches.
  func isInherited(_ sequence: UInt64, of place: Int, by heirs: SlotSet) -> Bool {
    let isBeforeHistory: Bool = sequence <= store.cut(of: place).highest
    return heirs.contains {
      isBeforeHistory ? streams[place, on: $0].floor >= sequence : streams[place, on: $0].has(sequence)
    }
  }

  /// Whether neighbours that stay offer the oldest messages of the history too, so that a new member can fetch it from them.
  func isHistoryOffered(by heirs: SlotSet) -> Bool {
    (0..<streams.placesUsed).allSatisfy { place in
      let first: UInt64 = max(store[place].droppedHigh, store.cut(of: place).ofBudget) &+ 1
      guard streams[place].level == .reliable, first <= streams[place].floor else { return true }
      return heirs.contains { streams[place, on: $0].low <= first }
    }
  }

  /// Sends a new neighbour the latest messages at once: it may close the link again before it has requested them.
  func handOver(to slot: Int, now: Instant) {
    for place in 0..<streams.placesUsed where streams[place].level == .reliable {
      let last = streams[place].floor
      let first = max(store[place].evictedHigh &+ 1, last &- min(last, Self.handoverCount) &+ 1)
      guard first <= last, place == 0 || now < streams[place].lastActive + Self.handoverAge else { continue }
      pushes.queueRepair(Repair(stream: UInt32(place), next: first, last: last), on: slot)
    }
  }
}
