// Tells a longer route from a queue.
//
// Both raise the round trip. A queue changes with what is sent: one's own grows with the window, and that of TCP rises and
// falls. A delay that stays the same while the window grows belongs to the route.
//
// On a lossy route the window cannot grow, since each loss seems to be in a queue, and pins the window to its floor. A deep queue
// does that only if it drops many datagrams. So a long, steady delay with few losses belongs to the route too.

/// The least round trips of consecutive periods, while they seem to show a queue.
struct RouteWatch: BitwiseCopyable {
  /// The least sample of this period, and when the period ends.
  private var least: Nanoseconds = .max
  private var periodEnd: Instant = Instant()
  /// The level that the last periods had in common, the window after the first, and how many these were.
  private var level: Nanoseconds = 0
  private var firstWindow: UInt32 = 0
  private var periods: UInt8 = 0
  private var isAtFloor: Bool = false
  /// The datagrams that were sent at the floor, less `lossWeight` for each lost one.
  private var credit: Int16 = 0

  /// The shortest period. Chosen here: it has samples that no pause of a host has delayed.
  private static var shortestPeriod: Nanoseconds { 500_000_000 }
  /// The factor by which a deep queue lengthens the round trip. Chosen here: behind shorter queues, TCP pins a window with few losses.
  private static var deepQueue: UInt64 { 4 }
  /// Chosen here: the credit grows with losses of up to 6 %, and hardly ever gets so far with twice as many.
  private static var lossWeight: Int { 16 }
  private static var enoughCredit: Int16 { 48 }

  init() {}

  /// Records datagrams that have left the path.
  mutating func didResolve(_ outcome: Path.Outcome, isAtFloor: Bool) {
    self.isAtFloor = isAtFloor
    if isAtFloor { credit = Int16(clamping: Int(credit) + outcome.count - Self.lossWeight * outcome.lost) }
  }

  /// Adds the latest sample, and returns whether the delay is that of the route.
  ///
  /// Chosen here: four periods of four round trips are within 3 %, and the window has grown by half. A pinned window has few
  /// samples, so their noise counts too.
  mutating func add(_ roundTrip: RoundTrip, window: Int, now: Instant) -> Bool {
    least = min(least, roundTrip.latest)
    guard now >= periodEnd else { return false }
    defer { (least, periodEnd) = (.max, now + max(Self.shortestPeriod, 4 &* roundTrip.latest)) }
    let isPinned: Bool = isAtFloor && least >= Self.deepQueue &* roundTrip.least
    let tolerance: Nanoseconds = level / 32 + (isPinned ? 2 &* roundTrip.noise : 0)
    if max(least, level) - min(least, level) > tolerance || window < Int(firstWindow) && !isPinned {
      (level, periods, firstWindow) = (least, 0, UInt32(clamping: window))
    }
    periods = min(4, periods + 1)
    return periods == 4 && (2 * window >= 3 * Int(firstWindow) || isPinned && credit >= Self.enoughCredit)
  }
}
