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
        window.isWaitedFor(slot, in: place, streams)
      else { continue }
      backlog &+= max(UInt64(entry.length), entryShare)
    }
    return backlog
  }

  /// Whether this node lacks a backlog that its neighbours have announced.
  var lacksBacklog: Bool {
    var missing: UInt64 = 0
    for position in 0..<recovery.incompleteCount {
      let place: Int = recovery.place(at: position)
      missing &+= min(streams[place].knownHigh &- streams[place].floor, UInt64(store.log.messageCount))
    }
    return missing &* max(store.log.meanSize, entryShare) >= drainedBacklog
  }
}

// What a neighbour lacks.
extension Broadcasts {
  /// Returns the messages that a neighbour has not confirmed; nil for none.
  func arrears(of slot: Int, _ links: borrowing Links, now: Instant) -> Arrears? {
    var (worst, most, all): (Int?, UInt64, UInt64) = (nil, 0, 0)
    for place in 0..<streams.placesUsed where store[place].logged > 0 {
      let floor: UInt64 = streams[place].floor
      guard lacks(floor, of: place, on: slot, links, now: now) else { continue }
      let count: UInt64 = floor - streams[place, on: slot].floor
      if count > most { (worst, most) = (place, count) }
      all &+= min(count, UInt64(store.log.messageCount))
    }
    guard let place = worst else { return nil }
    var arrears = Arrears(
      newest: (streams[place].origin, streams[place].floor),
      isLarge: digests.volume.isHalfOfRoom(all, store.log))
    if let oldest = age(of: streams[place, on: slot].floor &+ 1, place, now: now),
      let latest = age(of: streams[place].floor, place, now: now), oldest > latest
    {
      arrears.span = oldest - latest
    }
    return arrears
  }

  private func age(of sequence: UInt64, _ place: Int, now: Instant) -> Nanoseconds? {
    store.log.find(stream: place, sequence: sequence).map { store.log[$0].sentAt.age(at: now) }
  }

  /// Whether a neighbour has not confirmed a message.
  func lacks(_ name: MessageName, on slot: Int, _ links: borrowing Links, now: Instant) -> Bool {
    streams.place(of: name.origin, .reliable).map { lacks(name.sequence, of: $0, on: slot, links, now: now) }
      ?? false
  }

  /// Idle streams do not count, since a member may refuse a stream for good. Nor does a stream in which it awaits a gap.
  private func lacks(_ sequence: UInt64, of place: Int, on slot: Int, _ links: borrowing Links, now: Instant)
    -> Bool
  {
    guard streams[place].level == .reliable, streams[place, on: slot].floor < sequence,
      links[slot].peer != streams[place].origin,
      !streams[place, on: slot].isBehindLog || window.waits.leftBehind.contains(slot)
    else { return false }
    return now.since(streams[place].lastActive) < SlowMembers.lifetime
      || age(of: streams[place].floor, place, now: now) ?? .max < SlowMembers.lifetime
  }
}
