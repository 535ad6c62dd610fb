// Whom the log keeps messages for.
//
// It keeps them for every neighbour, but for three kinds: one that makes no progress, one that has been slow for longer than
// the configuration allows, and one that lacks messages that have left the log already.

extension Broadcasts {
  /// Whether messages of a stream are kept until a neighbour has them.
  @inline(__always)
  func isWaitedFor(_ slot: Int, in place: Int) -> Bool {
    !states[slot].isLagging && !streams[place, on: slot].isBehindLog
  }

  /// Decides anew whether a neighbour is waited for, after its digest of a stream.
  ///
  /// One that has skipped a gap is waited for briefly. In a flood, it would otherwise never reach the oldest message.
  ///
  /// - Parameter hasRisen: Whether the digest shows progress.
  @inline(__always)
  mutating func reconsiderWaiting(
    for slot: Int, in place: Int, hasRisen: Bool, _ links: borrowing Links, now: Instant
  ) {
    let wasWaitedFor = isWaitedFor(slot, in: place)
    if hasRisen, !wasWaitedFor {
      states[slot].catchesUpUntil = now + 2 * answerTime(slot, links, now: now)
      if !slowness.leftBehind.contains(slot) { states[slot].isLagging = false }
    }
    streams[place, on: slot].isBehindLog =
      streams[place, on: slot].floor < streams[place].evictedHigh && now >= states[slot].catchesUpUntil
    if !wasWaitedFor, isWaitedFor(slot, in: place) { forgetHeld() }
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
