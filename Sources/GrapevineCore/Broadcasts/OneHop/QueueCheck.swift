// Finds out whether the copies of a sender wait in a router.
//
// Only a probe that follows all copies shows their wait, since a thin uplink is idle between bursts. A pause of either end delays the
// probes in flight too. So late answers on several links ask for probes behind the next copies, and only these probes confirm a queue.

/// The evidence of a queue at a sender's uplink.
struct QueueCheck {
  /// The links with a late answer since `confirmingAt`, and those of them whose probe followed the copies of that time.
  private var late: SlotSet = []
  private var confirmed: SlotSet = []
  /// When late answers last asked for probes.
  private var confirmingAt = Instant()
  /// The messages that were part of a burst, and the end of the interval in which they count.
  private var burst: (count: UInt32, until: Instant) = (0, Instant())
  /// The links that need a probe behind their copies.
  private(set) var owed: SlotSet = []

  /// The delay that shows no queue. Chosen here: beyond the noise of radios, and about what a detour costs.
  private static var tolerance: Nanoseconds { 2 * RoundTrip.greatestNoise }
  /// The time after which a burst counts as new. Chosen here: a few answers in a second cost a link next to nothing.
  private static var interval: Nanoseconds { 1_000_000_000 }

  /// Whether a link has enough bytes in flight to explain a queue. Chosen here: four links need a quarter of a second for
  /// them at 250 kbit/s.
  static func isBusy(_ path: borrowing Path) -> Bool { path.inFlight >= 2 << 10 }

  /// Whether the copies wait. A single queue may lead to a slow neighbour, which the tree would not help.
  var hasQueue: Bool { confirmed.count > 1 }

  /// Records that copies are about to leave on all links.
  mutating func willSend(isBurst: Bool, now: Instant) {
    // The first copies of a burst may leave before it shows, so the burst gets probes too.
    if late.count > 1 { (late, confirmed, confirmingAt, burst.until, owed) = ([], [], now, now, ~[]) }
    guard isBurst else { return }
    if now >= burst.until { burst = (0, now + Self.interval) }
    burst.count &+= 1
    // The end of a burst is unknown. Probes at each doubling follow half of it at least.
    if burst.count.nonzeroBitCount == 1 { owed = ~[] }
  }

  /// Returns the links that need a probe now.
  ///
  /// - Parameter waiting: The links with copies that have not left. A probe is not paced, and would overtake them.
  mutating func takeProbes(waiting: SlotSet) -> SlotSet { exchange(&owed, with: owed & waiting) - waiting }

  /// Records the last sample of a link.
  mutating func didMeasure(_ path: borrowing Path, on slot: Int, now: Instant) {
    let roundTrip: RoundTrip = path.roundTrip
    let earliest: Instant = confirmingAt + roundTrip.latest
    let least: Nanoseconds = Self.isBusy(path) ? roundTrip.formerLeast : roundTrip.least
    guard now >= earliest, roundTrip.latest > least * 3 / 2 + Self.tolerance else { return }
    late.insert(slot)
    // Pacing spreads a window over four least round trips at most.
    if now < earliest + Self.tolerance + 4 * roundTrip.least { confirmed.insert(slot) }
  }
}
