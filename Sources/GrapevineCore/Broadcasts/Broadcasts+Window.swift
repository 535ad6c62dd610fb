// The sender's window: how many of its reliable messages a neighbour may have left unconfirmed.
//
// A member drops a message that its log has no room for, and requests it later. That costs a timeout and a GRAFT. So members
// that flood at the same time divide the window, and their messages together fit into each log.

extension Broadcasts {
  /// Messages that are sent before the window is computed again. Chosen here: computing costs less than one of them.
  private static var windowStep: UInt64 { 256 }
  /// The smallest share of a window. Chosen here: about a datagram of short messages.
  private static var leastWindow: UInt64 { 16 }

  /// Whether the slowest neighbour can accept another reliable message of ours.
  @inline(__always)
  mutating func hasWindow(_ links: borrowing Links, now: Instant) -> Bool {
    streams[0].floor < windowEnd || findWindow(links, now: now)
  }

  @inline(never)
  private mutating func findWindow(_ links: borrowing Links, now: Instant) -> Bool {
    let (sent, width) = (streams[0].floor, min(streams.windows.width, windowShare(now: now)))
    windowEnd = sent &+ Self.windowStep
    for slot in links.up where !states[slot].isLagging {
      let end = max(streams[0, on: slot].floor, states[slot].ownBase) &+ width
      if sent < end || isWorthWaitingFor(slot, hops: 0, links, now: now) { windowEnd = min(windowEnd, end) }
    }
    return sent < windowEnd
  }

  /// Returns this node's share of a log while others flood too; `max` otherwise.
  ///
  /// A lone sender has a quarter of a log, two have a sixth together, and many an eighth. Chosen here: with a quarter,
  /// nine processes on two cores still overran each other's logs, since a message stays there until distant members have confirmed it.
  private mutating func windowShare(now: Instant) -> UInt64 {
    let others = senders.competitors(now: now)
    return others == 0 ? .max : max(Self.leastWindow, log.capacityAtMeanSize / 4 / (2 * others + 1))
  }
}

/// The recent reliable messages of each stream. Streams whose indices differ by a multiple of 64 share a count.
struct SenderVolumes {
  private var counts = InlineArray<64, UInt32>(repeating: 0)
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
