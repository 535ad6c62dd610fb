// Whom the log keeps messages for.
//
// It keeps them for every neighbour, but for three kinds: one that makes no progress, one that has been slow for longer than
// the configuration allows, and one that lacks a message that has left the logs of all its neighbours. A neighbour that
// catches up after an absence is served from the archive meanwhile.

extension Broadcasts {
  /// Whether messages of a stream are kept until a neighbour has them.
  ///
  /// A sender passes one that is behind its log only while another one takes its messages. They would reach nobody otherwise.
  @inline(__always)
  func isWaitedFor(_ slot: Int, in place: Int, _ links: borrowing Links) -> Bool {
    keepsUp(slot, in: place)
      || place == 0 && !states[slot].isLagging && !links.up.contains { keepsUp($0, in: 0) }
  }

  @inline(__always)
  private func keepsUp(_ slot: Int, in place: Int) -> Bool {
    !states[slot].isLagging && !streams[place, on: slot].isBehindLog
  }

  /// Decides anew whether a neighbour is waited for, after its digest of a stream.
  ///
  /// One that lacks messages that have left this log may get them from another. It then needs the later ones from here.
  ///
  /// - Parameter hasRisen: Whether the digest shows progress.
  @inline(__always)
  mutating func reconsiderWaiting(
    for slot: Int, in place: Int, after entry: DigestEntry, hasRisen: Bool, _ links: borrowing Links
  ) {
    let didKeepUp: Bool = keepsUp(slot, in: place)
    if hasRisen, !slowness.leftBehind.contains(slot) { states[slot].isLagging = false }
    // A released member does not say it.
    let isUnsupplied: Bool = links[slot].level >= .trains ? entry.isUnsupplied : !hasRisen
    streams[place, on: slot].isBehindLog =
      isUnsupplied && streams[place, on: slot].floor < streams[place].evictedHigh
    if !didKeepUp, keepsUp(slot, in: place) { forgetHeld() }
  }

  /// Lets the log move on ahead of a neighbour that catches up, by half of its progress.
  ///
  /// Senders thus need not wait until it has fetched all that it missed, and its backlog shrinks however fast they are.
  mutating func passBeyond(_ slot: Int, whoseFloorOf place: Int, risesTo floor: UInt64) {
    let before: UInt64 = streams[place, on: slot].floor
    let index: UInt64? = log.find(stream: place, sequence: before &+ 1)
    guard index.map({ $0 < states[slot].passedUntil }) ?? (before < streams[place].evictedHigh) else {
      return
    }
    let step: UInt64 = floor / 2 - before / 2
    states[slot].passedUntil = min(log.head, states[slot].passedUntil &+ step)
    if place == 0 { states[slot].ownBase = min(streams[0].floor, states[slot].ownBase &+ step) }
  }

  /// Whether an entry may leave for the archive although a neighbour lacks it.
  @inline(__always)
  func isPassed(_ index: UInt64, on slot: Int) -> Bool {
    index < states[slot].passedUntil && kept.canTakeOver(log)
  }

  /// Whether a neighbour that holds others back may still do so; it is not waited for after the limit.
  ///
  /// Members that forward a message wait an eighth less for each hop that it travelled, and half as long at least. The
  /// member before them, which waits meanwhile, then sees them continue in time. Nobody waits for the origin, so it
  /// adds the time of some repairs on a long path.
  func isWorthWaitingFor(_ slot: Int, hops: UInt8, _ links: borrowing Links, now: Instant) -> Bool {
    if states[slot].blockingSince == Instant() { states[slot].blockingSince = now }
    if hops > 0 { states[slot].hasHeldUp = true }
    let longest = links.configuration.stallLimit.asNanoseconds
    let limit =
      hops == 0
      ? longest + 6 * links[slot].path.roundTrip.least : longest - longest / 8 * UInt64(min(hops, 4))
    // This node may hold it back, or it says that another does, for which it has a limit of its own. Chosen here: four times as
    // long, but not for ever, since members may wait for each other in a ring.
    let isHeldBack: Bool = !repairs.isEmpty(slot) || slowness.waiting.contains(slot)
    guard now >= states[slot].blockingSince + (isHeldBack ? 4 * limit : limit) else { return true }
    states[slot].isLagging = true
    return false
  }
}
