// How much a neighbour may ask for.

/// A bucket that fills over time: so many at once, then one in each interval.
struct Allowance: BitwiseCopyable {
  /// The time up to which past arrivals have used the allowance.
  private var paidUntil = Instant()

  init() {}

  /// Whether one more is allowed now.
  func allows(interval: Nanoseconds, burst: UInt64, now: Instant) -> Bool {
    paidUntil <= now + interval &* burst
  }

  /// Counts one more if it is allowed now, and returns whether it was.
  mutating func pay(interval: Nanoseconds, burst: UInt64, now: Instant) -> Bool {
    guard allows(interval: interval, burst: burst, now: now) else { return false }
    paidUntil = max(paidUntil, now) + interval
    return true
  }
}
