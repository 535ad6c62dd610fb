// Flow control: how many reliable messages of a sender may be unconfirmed.
//
// A member drops a message that its log has no room for, and requests it later. That costs a timeout and a GRAFT. Two rules
// keep a flood within the logs. Senders that flood at the same time divide the window. And a member confirms messages only a
// little beyond its slowest neighbour, so that a slow member slows the sender over any number of hops.

extension Broadcasts {
  /// Messages that are sent before the window is computed again. Chosen here: computing costs less than one of them.
  private static var windowStep: UInt64 { 256 }

  /// Returns a stream's share of the log, in messages as long as its own.
  ///
  /// The least share is chosen here: about a datagram of short messages; of long ones, as many as fill that number of datagrams.
  ///
  /// - Parameter length: That of its next message, if known.
  private func share(of place: Int, length: Int? = nil, parts: UInt64, _ links: borrowing Links) -> UInt64 {
    let needed: UInt64 = UInt64(store[place].needed) + (length == nil ? 0 : 1)
    let size: UInt64 =
      needed == 0
      ? store.log.meanSize : max(1, (UInt64(store[place].neededBytes) + UInt64(length ?? 0)) / needed)
    let least: UInt64 = max(1, min(16, 16 * UInt64(links.configuration.datagramLimit) / size))
    return max(least, min(UInt64(store.log.messageCount), UInt64(store.log.byteCount) / size) / parts)
  }

  /// Whether the slowest neighbour can accept another reliable message of ours.
  @inline(__always)
  mutating func hasWindow(for length: Int, _ links: borrowing Links, now: Instant) -> Bool {
    streams[0].floor < windowEnd && !slowStart.isIdle(now: now) || findWindow(for: length, links, now: now)
  }

  /// Whether an urgent message may exceed the window: all before it were sent, so only confirmations are pending.
  mutating func isAllPushed(_ links: borrowing Links) -> Bool {
    for slot in links.up where hasPush(slot, links) || pushes.cursor(slot) < store.log.head { return false }
    return true
  }

  @inline(never)
  private mutating func findWindow(for length: Int, _ links: borrowing Links, now: Instant) -> Bool {
    let (sent, width) = (
      streams[0].floor, min(streams.windows.width, windowShare(for: length, links, now: now))
    )
    windowEnd = sent &+ Self.windowStep
    for slot in links.up where isWaitedFor(slot, in: 0) {
      let end = ownFloor(on: slot) &+ width
      if sent < end || waitFor(slot, hops: 0, links, now: now) { windowEnd = min(windowEnd, end) }
    }
    if slowStart.applies(sent: sent, now: now) { limitToSlowStart(length: length, links, now: now) }
    return sent < windowEnd
  }

  /// Returns the number up to which a neighbour has confirmed our messages, or is not waited for.
  func ownFloor(on slot: Int) -> UInt64 { max(streams[0, on: slot].floor, waits.ownBase(slot)) }

  /// Narrows the window at the start of a burst, and requests the confirmations that will widen it.
  private mutating func limitToSlowStart(length: Int, _ links: borrowing Links, now: Instant) {
    let capacity = UInt64(min(store.log.messageCount, store.log.byteCount / max(1, length)))
    var limiting: SlotSet = []
    let stepEnd = windowEnd
    for slot in links.up where isWaitedFor(slot, in: 0) {
      let end = slowStart.end(confirmed: ownFloor(on: slot), capacity: capacity)
      if end <= stepEnd { limiting.insert(slot) }
      windowEnd = min(windowEnd, end)
    }
    // A blocked sender has asked already.
    guard streams[0].floor < windowEnd else { return }
    for slot in limiting { digests.ask(slot, now: now) }
  }

  /// Returns this node's share of a log while others flood too; `max` otherwise.
  ///
  /// Two senders have a sixth of a log together, and many an eighth. Chosen here: the rest is for the lead of each hop.
  private mutating func windowShare(for length: Int, _ links: borrowing Links, now: Instant) -> UInt64 {
    let others = senders.competitors(now: now)
    return others == 0 ? .max : share(of: 0, length: length, parts: 4 * (2 * others + 1), links)
  }
}

// Back pressure over several hops.
extension Broadcasts {
  /// Returns the first message of a stream that digests withhold because a neighbour is far behind; nil for none.
  ///
  /// Only a flood is held back, so a neighbour that has stopped delays confirmations until `floodUntil`. The lead of all
  /// streams is an eighth of a log. Chosen here: a window and the leads of four hops fit into the part of the log for others.
  mutating func firstWithheld(of place: Int, _ links: borrowing Links, now: Instant) -> UInt64? {
    guard digests.pace.isFlooded(now: now), streams[place].origin != identity else { return nil }
    let slowest = slowestFloor(of: place, links)
    let lead = share(of: place, parts: 8 * max(1, senders.competitors(now: now)), links)
    return streams[place].floor - slowest > lead ? slowest + lead + 1 : nil
  }

  /// Returns the least floor of a stream among this node and the neighbours that its log can supply.
  private func slowestFloor(of place: Int, _ links: borrowing Links) -> UInt64 {
    var slowest = streams[place].floor
    for slot in waits.awaited where links[slot].peer != streams[place].origin {
      let floor = streams[place, on: slot].floor
      if floor >= store[place].evictedHigh { slowest = min(slowest, floor) }
    }
    return slowest
  }

  /// Raises a neighbour's floor of a stream, and confirms at once the messages that were withheld for it.
  mutating func raiseFloor(
    of place: Int, on slot: Int, to floor: UInt64, _ links: borrowing Links, now: Instant
  ) {
    let withheld = firstWithheld(of: place, links, now: now)
    streams[place, on: slot].raise(to: floor)
    if withheld != nil, firstWithheld(of: place, links, now: now) != withheld {
      digests.confirm(place, streams, links, now: now)
    }
  }

  /// Confirms the messages that may have been withheld, once the flood has ended.
  mutating func releaseWithheld(_ links: borrowing Links, now: Instant) {
    guard now >= releaseAt else { return }
    releaseAt = .never
    for place in 0..<streams.placesUsed where store[place].logged > 0 {
      digests.confirm(place, streams, links, now: now)
    }
  }
}

/// The recent reliable messages of each stream. Streams whose indices differ by a multiple of 64 share a count.
struct SenderVolumes {
  private var counts: SIMD64<UInt32> = SIMD64()
  private var halvedAt = Instant()

  /// The time after which counts are halved. Chosen here: longer than a repair of the tree, during which senders pause.
  private static var halfLife: Nanoseconds { 250_000_000 }
  /// The least count of a stream that competes. Chosen here: a few datagrams of short messages.
  private static var leastCount: UInt32 { 64 }

  @inline(__always)
  mutating func add(_ count: UInt64, to place: Int, now: Instant) {
    decay(now: now)
    counts[place & 63] &+= UInt32(truncatingIfNeeded: count)
  }

  /// Returns the number of other streams with at least a quarter of this node's own volume. Slower ones leave their share
  /// unused, so a single fast sender among them keeps its whole window.
  mutating func competitors(now: Instant) -> UInt64 {
    decay(now: now)
    let least = max(Self.leastCount, counts[0] / 4)
    return UInt64(counts.indices.dropFirst().count { counts[$0] >= least })
  }

  @inline(__always)
  private mutating func decay(now: Instant) {
    if now.since(halvedAt) >= Self.halfLife { halve(now: now) }
  }

  @inline(never)
  private mutating func halve(now: Instant) {
    let times = now.since(halvedAt) / Self.halfLife
    for index in counts.indices { counts[index] >>= times }
    halvedAt = now
  }
}
