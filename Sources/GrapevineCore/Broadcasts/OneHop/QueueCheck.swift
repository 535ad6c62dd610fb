// Finds out whether the copies of a sender wait in a router.
//
// Only a probe that leaves with the copies shows their wait, since a thin uplink is idle between bursts. A pause of either end delays the
// probes in flight too. So late answers on several links ask for probes with the next copies, and only these probes confirm a queue.

/// The evidence of a queue at a sender's uplink.
struct QueueCheck {
  /// The links with a late answer since `confirmingAt`, and those of them whose probe left at that time.
  private var late: SlotSet = []
  private var confirmed: SlotSet = []
  /// When late answers last asked for probes, and when a burst may ask next.
  private var confirmingAt = Instant()
  private var nextBurstAt = Instant()
  private var owesProbes: Bool = false

  /// The delay that shows no queue. Chosen here: beyond the noise of radios, and about what a detour costs.
  private static var tolerance: Nanoseconds { 2 * RoundTrip.greatestNoise }
  /// The least time between the probes of bursts. Chosen here: an answer in a second costs a link next to nothing.
  private static var interval: Nanoseconds { 1_000_000_000 }

  /// Whether the copies wait. A single queue may lead to a slow neighbour, which the tree would not help.
  var hasQueue: Bool { confirmed.count > 1 }

  /// Records that copies are about to leave on all links.
  mutating func willSend(isBurst: Bool, now: Instant) {
    // The first copies of a burst may leave before it shows, so the burst gets probes too.
    if late.count > 1 { (late, confirmed, confirmingAt, nextBurstAt, owesProbes) = ([], [], now, now, true) }
    if isBurst, now >= nextBurstAt { (nextBurstAt, owesProbes) = (now + Self.interval, true) }
  }

  /// Returns whether the next frame of each link needs a probe.
  @inline(__always)
  mutating func takeProbes() -> Bool { exchange(&owesProbes, with: false) }

  /// Records the last sample of a link.
  mutating func didMeasure(_ roundTrip: RoundTrip, on slot: Int, now: Instant) {
    let earliest: Instant = confirmingAt + roundTrip.latest
    guard now >= earliest, roundTrip.latest > roundTrip.least * 3 / 2 + Self.tolerance else { return }
    late.insert(slot)
    if now < earliest + Self.tolerance { confirmed.insert(slot) }
  }
}
