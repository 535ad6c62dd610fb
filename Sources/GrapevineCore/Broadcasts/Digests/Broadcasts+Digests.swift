// Anti-entropy: announcing the messages held until neighbours confirm them, and reading their announcements.

extension Broadcasts {
  /// Writes the entries of a digest that are due on a link, as many as fit.
  mutating func writeDigest(_ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant) {
    let (room, before): (Int, Int) = (
      DigestEntry.headLimit + DigestEntry.rangeLimit,
      past.unaware.contains(slot) ? 0 : streams.dropped.room(on: slot)
    )
    let mark: OneHopMark = mark(from: streams[0, on: slot].floor &+ 1, of: 0, on: slot)
    guard writer.remaining >= before + mark.length + 2 + room else { return }
    if before > 0 { streams.dropped.write(slot, to: &writer, now: now) }
    let start = writer.count
    mark.write(to: &writer)
    writer.write(digests.asks(slot) ? MessageKind.digestAsking : MessageKind.digest)
    writer.write(UInt8(0))
    var count: UInt8 = 0
    var next = digests.nextChanged(on: slot, from: 0, streams)
    while let place = next, count < .max, writer.remaining >= room {
      if !isHidden(place, from: slot) {
        writeEntry(place, on: slot, to: &writer, links, now: now)
        count += 1
      }
      digests.didAnnounce(
        place, on: slot, awaitsConfirmation: digests.isUnconfirmed(place, on: slot, streams, now: now))
      next = digests.nextChanged(on: slot, from: place + 1, streams)
    }
    while !streams.answers.isEmpty, count < .max, writer.remaining >= room,
      let record = streams.answers.take(for: slot)
    {
      var entry: DigestEntry = DigestEntry(evicted: record.origin, floor: record.floor)
      entry.isSkipped = record.isSkipped
      entry.write(to: &writer)
      count += 1
    }
    if count == 0 {
      writer.truncate(to: start)
    } else {
      writer.overwrite(at: start + mark.length + 1, with: count)
    }
    let hasRest: Bool = next != nil || streams.answers.has(for: slot) || recovery.polls.pending.contains(slot)
    digests.didWrite(slot, isComplete: !hasRest, links[slot].path, &streams, now: now)
  }

  /// Whether a neighbour must not hear of a stream yet: the stream may be of a cluster that it does not know to have met.
  @inline(__always)
  func isHidden(_ place: Int, from slot: Int) -> Bool {
    past.unaware.contains(slot) && streams[place, on: slot].floor == 0
  }

  /// Returns the first message of a stream that a digest leaves out: one that is withheld, or still to be pushed. The
  /// other end would request messages that are on their way.
  private mutating func firstUnannounced(of place: Int, on slot: Int, _ links: borrowing Links, now: Instant)
    -> UInt64?
  {
    let withheld =
      place == 0
      ? firstUnsent(links) : window.firstWithheld(of: place, store, streams, digests, links, now: now)
    if withheld != nil, place != 0 { window.didWithhold(until: digests.pace.floodUntil) }
    return firstPending(of: place, on: slot, links).map { min($0, withheld ?? .max) } ?? withheld
  }

  /// Returns the first message of a stream that waits to be pushed on a link.
  ///
  /// Messages behind one that the other end has no room for do not count: they may wait long, so they can be requested.
  private mutating func firstPending(of place: Int, on slot: Int, _ links: borrowing Links) -> UInt64? {
    let isMoving = hasPush(slot, links)
    guard pushes.cursor(slot) < store.log.head else { return nil }
    let next = store.log[pushes.cursor(slot)]
    return Int(next.stream) == place
      ? next.sequence : isMoving ? pushes.searchPending(of: place, on: slot, store, streams) : nil
  }

  /// Writes the entry of a stream, without the messages that the other end is not to request yet.
  private mutating func writeEntry(
    _ place: Int, on slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant
  ) {
    let pending: UInt64? = firstUnannounced(of: place, on: slot, links, now: now)
    let stream = streams[place]
    let floor = pending.map { min(stream.floor, $0 - 1) } ?? stream.floor
    let low = min(max(store[place].droppedHigh, store[place].departed.gapHigh), floor)
    // Others are asked first for the messages of a sender with a thin uplink.
    let isSpared: Bool = place == 0 && tree.uplink.spares(slot, now: now) && !tree.isEager(slot)
    var entry: DigestEntry = DigestEntry(
      origin: stream.origin, floor: floor, available: floor - low,
      hops: isSpared ? GossipHeader.hopsLimit : hops(of: floor, place), ranges: 0)
    let theirs: UInt64 = streams[place, on: slot].floor
    let start: UInt64 = streams.starts.number(of: place, on: slot)
    entry.isSkipped = low > 0 && low <= max(stream.settled.skipped, store[place].departed.gapHigh)
    if theirs < low { entry.age = store[place].departed.age(of: low, now: now) }
    if theirs < start { entry.start = start }
    if max(theirs, store[place].droppedHigh) < store.cut(of: place).highest {
      entry.history = store.cut(of: place)
    }
    entry.isUnsupplied = recovery.awaitsGap(in: place, store, streams, links)
    entry.write(to: &writer)
    let rangesAt = writer.count - 1
    guard stream.hasHole, pending == nil else { return }
    var position = stream.floor
    var ranges: UInt8 = 0
    if stream.ahead == 0 {
      // Only an earlier run received these messages. Neighbours must look for them too, since they may know that the sender is gone.
      let high: UInt64 = min(stream.recalledHigh, position &+ streams.windows.width / 2)
      SequenceRange(first: high, last: high).write(after: &position, to: &writer)
      ranges = 1
    }
    while stream.ahead > 0, ranges < UInt8(DigestEntry.rangesLimit),
      writer.remaining >= DigestEntry.rangeLimit
    {
      // The other end asks for no message beyond the last range, so that is always the highest.
      let isLast: Bool =
        ranges + 1 == DigestEntry.rangesLimit || writer.remaining < 2 * DigestEntry.rangeLimit
      let after: UInt64 =
        isLast ? max(position, streams.windows.highest(in: stream, at: place) &- 1) : position
      guard
        let range = streams.windows.nextRange(
          held: true, after: after, through: stream.knownHigh, in: stream, at: place)
      else { break }
      range.write(after: &position, to: &writer)
      ranges += 1
    }
    entry.ranges = UInt64(ranges)
    writer.overwrite(at: rangesAt, with: entry.lastByte)
  }

  /// The hops with which a message would be pushed from here; the most when it is not in the log.
  private func hops(of sequence: UInt64, _ place: Int) -> UInt8 {
    store.log.find(stream: place, sequence: sequence).map { store.log[$0].hops } ?? GossipHeader.hopsLimit
  }

  /// Handles a neighbour's digest of the system lane, whose streams have no start.
  mutating func onDigest(
    asking: Bool, from slot: Int, entries cursor: inout Cursor, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) throws(DecodeError) {
    for _ in 0..<(try cursor.read(UInt8.self)) {
      let (entry, high): (DigestEntry, UInt64) = try DigestEntry.read(from: &cursor)
      _ = onEntry(entry, high: high, asking: asking, from: slot, links, now: now, counters: &counters)
    }
    spareUplink(links, now: now)
  }

  /// Finds or adds the stream of a digest's entry, unless it has no news. An evicted stream is confirmed from its record.
  private mutating func place(
    of entry: DigestEntry, high: UInt64, asking: Bool, from slot: Int, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) -> Int? {
    if let place = streams.find(entry.origin, .reliable) { return place }
    guard high > 0 else { return nil }
    guard let record = streams.record(of: entry.origin), record.floor == entry.floor, high == entry.floor
    else {
      return place(entry.origin, .reliable, links, now: now, counters: &counters)
    }
    if asking {
      streams.answers.add(record, for: slot)
      digests.hasten(slot, to: now + links.configuration.reorderGrace.asNanoseconds)
    }
    return nil
  }

  /// Handles an entry of a neighbour's digest, and returns the index of its stream if that is in the table.
  mutating func onEntry(
    _ entry: DigestEntry, high: UInt64, asking: Bool, from slot: Int, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) -> Int? {
    guard
      let place = place(
        of: entry, high: high, asking: asking, from: slot, links, now: now, counters: &counters)
    else { return nil }
    if place == 0, entry.floor > streams[0].floor { past.didMeetOwnFuture() }
    let hasRisen = entry.floor > streams[place, on: slot].floor
    // Behind a hole, progress shows only in the highest number.
    if hasRisen || high > streams[place, on: slot].high { window.didProgress(slot) }
    if hasRisen {
      if store.canArchiveLog {
        window.passBeyond(slot, whoseFloorOf: place, risesTo: entry.floor, store, streams, pushes)
      }
      window.raiseFloor(of: place, on: slot, to: entry.floor, store, &streams, digests, links, now: now)
      if pushes.hasRepairs(slot) { pushes.dropRepairs(of: place, through: entry.floor, on: slot) }
      if place == 0 { digests.didConfirmOwn(on: slot, now: now) }
    }
    window.reconsiderWaiting(for: slot, in: place, after: entry, hasRisen: hasRisen, &store, &streams)
    streams.recordOffer(of: place, on: slot, low: entry.low + 1, high: high, isSkipped: entry.isSkipped)
    cancelPushes(on: tree.didRead(entry, of: place, from: slot, store, links, now: now))
    let isOwn = place < 2
    if !isOwn { streams.raiseKnownHigh(of: place, to: high) }
    if !isOwn, entry.age > 0 {
      store.didLearnAge(of: entry.low, in: place, sentAt: CoarseTime(now, age: entry.age))
    }
    digests.didRead(place, from: slot, store, streams, now: now)
    if asking { digests.tell(place, slot, links, now: now) }
    if !isOwn, streams[place].floor < streams[place].knownHigh {
      recovery.didMiss(place, seenBy: slot, links, now: now)
      if hasRisen, entry.floor > streams[place].floor, tree.pushers(of: place, streams, links).contains(slot),
        digests.pace.isCalm(now: now)
      {
        recovery.didLosePush(of: place, on: slot, streams, links, now: now)
      }
    }
    // The search began before this neighbour had named its messages.
    if hasRisen, streams[place].floor < streams[place].recalledHigh, recovery[place].requests.count == 0 {
      recovery.scheduleRequest(place, at: now)
    }
    return place
  }
}
