// Rate limits.

/// A leaky bucket, kept as the time at which it is empty again (ITU-T I.371, annex A).
///
/// The caller knows the rate: it passes the time that an event costs, and the depth of the bucket as a time.
package struct LeakyBucket: BitwiseCopyable {
  private var emptyAt: Instant = Instant()

  package init() {}

  /// Whether the bucket is filled to `depth` at most.
  @inline(__always)
  func hasRoom(depth: Nanoseconds, now: Instant) -> Bool { emptyAt <= now + depth }

  /// Returns when the bucket has drained to `depth`.
  @inline(__always)
  func opensAt(depth: Nanoseconds) -> Instant {
    Instant(nanoseconds: emptyAt.since(Instant(nanoseconds: depth)))
  }

  /// Returns how far the bucket is below `depth`.
  func room(depth: Nanoseconds, now: Instant) -> Nanoseconds { depth &- min(depth, emptyAt.since(now)) }

  /// Adds a cost, also to a full bucket.
  @inline(__always)
  mutating func charge(_ cost: Nanoseconds, now: Instant) { emptyAt = max(emptyAt, now) + cost }

  /// Adds the cost of so many bytes, at a rate in bytes a second.
  mutating func charge(bytes: UInt64, rate: UInt64, now: Instant) {
    charge(bytes &* 1_000_000_000 / rate, now: now)
  }

  /// Removes a cost that was charged.
  mutating func refund(_ cost: Nanoseconds) { emptyAt = opensAt(depth: cost) }

  /// Whether one more event is allowed: `burst` at once, then one in each `interval`.
  func allows(interval: Nanoseconds, burst: UInt64, now: Instant) -> Bool {
    hasRoom(depth: interval &* burst, now: now)
  }

  /// Charges one more event if it is allowed, and returns whether it was.
  package mutating func pay(interval: Nanoseconds, burst: UInt64, now: Instant) -> Bool {
    guard allows(interval: interval, burst: burst, now: now) else { return false }
    charge(interval, now: now)
    return true
  }
}
