// How far the ends of a link are behind, in bytes of the log. A short message counts as its entry's share of the log.

extension Broadcasts {
  /// The backlog that any other member can still supply. Chosen here: a quarter of the lead that a hop may have in a flood.
  private var drainedBacklog: UInt64 { UInt64(store.log.byteCount) / 32 }

  private var entryShare: UInt64 { UInt64(store.log.byteCount / store.log.messageCount) }

  /// Returns the links on which either end may be further behind than any other member can supply.
  func backlogged(among slots: SlotSet, _ links: borrowing Links, now: Instant) -> SlotSet {
    // Neighbours do not announce messages that wait to be pushed, so a queue counts too.
    guard !tree.queue.lasts(now: now), !lacksBacklog else { return slots }
    var found: SlotSet = []
    for slot in slots where backlog(of: slot, links) >= drainedBacklog { found.insert(slot) }
    return found
  }

  /// Returns how much the log keeps for a neighbour.
  func backlog(of slot: Int, _ links: borrowing Links) -> UInt64 {
    var backlog: UInt64 = 0
    for index in store.log.needed..<store.log.head {
      let entry: MessageLog.Entry = store.log[index]
      let place: Int = Int(entry.stream)
      guard streams[place].level == .reliable, entry.sequence > streams[place, on: slot].floor,
        isWaitedFor(slot, in: place)
      else { continue }
      backlog &+= max(UInt64(entry.length), entryShare)
    }
    return backlog
  }

  /// Whether this node lacks a backlog that its neighbours have announced.
  var lacksBacklog: Bool {
    var missing: UInt64 = 0
    for position in 0..<streams.incompleteCount {
      let place: Int = Int(streams.incomplete[position])
      missing &+= min(streams[place].knownHigh &- streams[place].floor, UInt64(store.log.messageCount))
    }
    return missing &* max(store.log.meanSize, entryShare) >= drainedBacklog
  }
}
