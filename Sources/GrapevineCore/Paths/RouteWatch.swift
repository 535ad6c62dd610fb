// Tells a longer route from a queue.
//
// Both raise the round trip. A queue changes with what is sent: one's own grows with the window, and that of TCP rises and
// falls. A delay that stays the same while the window grows belongs to the route.

/// The least round trips of consecutive periods, while they seem to show a queue.
struct RouteWatch: BitwiseCopyable {
  /// The least sample of this period, and when the period ends.
  private var least: Nanoseconds = .max
  private var periodEnd: Instant = Instant()
  /// The level that the last periods had in common, how many these were, and the window after the first.
  private var level: Nanoseconds = 0
  private var periods: UInt32 = 0
  private var firstWindow: UInt32 = 0

  /// The shortest period. Chosen here: it has samples that no pause of a host has delayed.
  private static var shortestPeriod: Nanoseconds { 500_000_000 }

  init() {}

  /// Adds a sample, and returns whether the delay is that of the route.
  ///
  /// Chosen here: four periods of four round trips are within 3 %, and the window has grown by half.
  mutating func add(_ sample: Nanoseconds, window: Int, now: Instant) -> Bool {
    least = min(least, sample)
    guard now >= periodEnd else { return false }
    defer { (least, periodEnd) = (.max, now + max(Self.shortestPeriod, 4 &* sample)) }
    if max(least, level) - min(least, level) > level / 32 || window < Int(firstWindow) {
      (level, periods, firstWindow) = (least, 0, UInt32(clamping: window))
    }
    periods &+= 1
    return periods >= 4 && 2 * window >= 3 * Int(firstWindow)
  }
}
