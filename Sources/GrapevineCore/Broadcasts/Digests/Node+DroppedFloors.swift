// Senders that neighbours have forgotten: no gap can name them all, so a notice stands for them.

extension Notice.Kind {
  /// While this member was offline, more members published than its neighbours can track. It may have lost
  /// messages from the forgotten publishers, and no gap event reports those messages.
  ///
  /// Reload any state that you derive from messages. To prevent this, restart publishers less often, or raise
  /// `streamCapacity`.
  public static let sendersForgotten: Notice.Kind = Notice.Kind("sendersForgotten") { _ in
    """
    messages from unknown senders may be lost: while this member was offline, more members sent messages \
    than its neighbours can track. Reload any state derived from messages, and restart senders less often or \
    raise streamCapacity
    """
  }
}

extension Node {
  /// Handles DROPPED. A floor that is new here is passed on, and its messages are requested or reported as any others are.
  mutating func onDropped(from slot: Int, _ cursor: inout Cursor, now: Instant, into effects: inout Effects)
    throws(DecodeError)
  {
    let dropped: DroppedFloor = try DroppedFloor(from: &cursor, now: now)
    // The other end sends it again.
    guard !broadcasts.past.awaitsMeeting else { return }
    broadcasts.streams.dropped.confirm(dropped.origin, on: slot)
    broadcasts.digests.hasten(slot, to: now + configuration.reorderGrace.asNanoseconds)
    guard dropped.origin != identity.value,
      broadcasts.streams.highestKnown(of: dropped.origin) < dropped.floor
    else { return }
    broadcasts.announce(dropped, on: links.up - SlotSet(slot), now: now)
    let age: UInt32 = dropped.sentAt.units(until: now)
    let isStart: Bool =
      broadcasts.past.isNewcomer || dropped.isStart && broadcasts.past.firstLinks.contains(slot)
    guard !isStart, !isHistory(age: age, now: now) else {
      return broadcasts.streams.raiseStart(ofEvicted: dropped.origin, to: dropped.floor)
    }
    if broadcasts.streams.dropped.takeNotice(for: dropped, now: now) {
      effects.add(Notice(.sendersForgotten))
    }
    var entry: DigestEntry = DigestEntry(evicted: dropped.origin, floor: dropped.floor)
    entry.age = age
    _ = broadcasts.onEntry(
      entry, high: entry.floor, asking: false, from: slot, links, now: now, counters: &counters)
  }
}

extension Broadcasts {
  /// Keeps the floor of a stream that is about to be evicted, and sends it to the neighbours that have not confirmed it.
  mutating func dropFloor(of place: Int, _ links: borrowing Links, now: Instant) {
    let stream: Stream = streams[place]
    // A stream without news since its last eviction was dropped then.
    guard stream.level == .reliable, stream.floor > streams.rememberedFloor(stream.origin, .reliable) else {
      return
    }
    var (lacking, starts): (SlotSet, SlotSet) = ([], [])
    for slot in links.up where streams[place, on: slot].floor < stream.floor {
      lacking.insert(slot)
      if streams.starts.number(of: place, on: slot) >= stream.floor { starts.insert(slot) }
    }
    let dropped: DroppedFloor = DroppedFloor(
      origin: stream.origin, floor: stream.floor, sentAt: store[place].departed.dated.sentAt)
    announce(dropped, on: lacking, starts: starts, now: now)
  }

  /// Keeps a dropped floor, and sends it to some neighbours with their next digest.
  mutating func announce(_ dropped: DroppedFloor, on slots: SlotSet, starts: SlotSet = [], now: Instant) {
    streams.dropped.add(dropped, for: slots, starts: starts, now: now)
    for slot in slots & streams.dropped.links { digests.hasten(slot, to: now + digests.pace.usual) }
  }
}
