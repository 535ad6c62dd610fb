// When messages were sent, in four bytes each.

/// A point in time in units of 34 ms, which wrap around after 4.6 years.
public struct CoarseTime: Equatable, Sendable, BitwiseCopyable {
  /// One unit is 2^25 nanoseconds: finer than people perceive, and coarse enough for the age of any message
  /// in a log.
  package static let shift: UInt64 = 25

  var units: UInt32

  /// Creates the time `age` units before an instant.
  init(_ instant: Instant = Instant(), age: UInt32 = 0) {
    units = UInt32(truncatingIfNeeded: instant.nanoseconds >> Self.shift) &- age
  }

  /// Returns the units from this time to an instant.
  @inline(__always)
  func units(until instant: Instant) -> UInt32 { CoarseTime(instant).units &- units }

  /// Returns the whole units that have passed at least, so that the ages that several members add up are never too long.
  func leastUnits(until instant: Instant) -> UInt32 { max(1, units(until: instant)) &- 1 }

  /// Whether it precedes another time by more than a duration. Both must lie within two years.
  @inline(__always)
  func isBefore(_ other: CoarseTime, by duration: Nanoseconds = 0) -> Bool {
    Int64(Int32(bitPattern: other.units &- units)) > Int64(duration >> Self.shift)
  }

  /// Returns the latest instant that it can stand for.
  package func latest(at now: Instant) -> Instant {
    Instant(
      nanoseconds: now.nanoseconds - min(now.nanoseconds, Nanoseconds(leastUnits(until: now)) << Self.shift))
  }

  /// Returns the duration from this time to an instant, accurate to one unit.
  public func age(at instant: Instant) -> Nanoseconds { Nanoseconds(units(until: instant)) << Self.shift }
}
