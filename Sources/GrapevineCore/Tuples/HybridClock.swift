// Timestamps for writes: the time of day, adjusted to respect causality.

/// A hybrid logical clock (Kulkarni, Demirbas, Madappa, Avva, Leone, OPODIS 2014, §3.3) over a time of day
/// that the driver provides.
///
/// A time of day that is set back by more than `skew` is in question: the clock ignores it until `follow` is
/// called.
struct HybridClock {
  /// How far timestamps of others may be ahead of the time of day, in milliseconds.
  let skew: UInt64
  /// The greatest reading that was issued or observed.
  private(set) var last = TupleClock(bits: 0)
  /// The time of day at the driver's origin, in milliseconds since 1970.
  private(set) var origin: Int64 = 0
  /// The same according to the driver's last update.
  private(set) var told: Int64 = 0
  /// The greatest `origin` since the last `follow`: many small steps back add up to a large one.
  private(set) var latest = Int64.min / 2
  /// Whether the clock uses the time of a store, which is ahead of the time of day.
  private(set) var isResumed = false
  /// The timestamps that it skipped when the time of day was corrected after a start with an old one, in
  /// milliseconds: from the store's time to the first corrected one.
  private(set) var leap: Range<UInt64> = 0..<0
  /// How often it followed a step back; wraps to 0 after `lastEpoch`.
  private var epoch: UInt64 = 0

  /// The bits of a count that hold the epoch in which a reading was issued. Chosen here: 4,096 writes a
  /// millisecond remain, and clocks are seldom set back by much 16 times in one run.
  private static let (epochShift, lastEpoch): (UInt64, UInt64) = (12, 15)

  init(skew: Duration) {
    self.skew = skew.asNanoseconds / 1_000_000
  }

  /// Sets the time of day.
  mutating func set(milliseconds: UInt64, now: Instant) {
    told = Self.origin(milliseconds, now)
    guard !isInQuestion else { return }
    if isResumed { leap = leap.lowerBound..<max(leap.lowerBound, milliseconds) }
    origin = told
    latest = max(latest, told)
    isResumed = false
  }

  /// Continues at a time that a store kept, when the time of day is behind it: machines without a battery
  /// start with an old time. The clock handles that like a time of day that was set back.
  mutating func resume(at milliseconds: UInt64, now: Instant) {
    let kept = Self.origin(milliseconds, now)
    guard kept > latest, kept > told &+ Int64(clamping: skew) else { return }
    (origin, latest, isResumed) = (kept, kept, true)
    leap = milliseconds..<milliseconds
  }

  /// Returns the time of day at the driver's origin, if it is `milliseconds` at `now`.
  static func origin(_ milliseconds: UInt64, _ now: Instant) -> Int64 {
    Int64(truncatingIfNeeded: min(milliseconds, TupleClock.lastMillisecond))
      - Int64(truncatingIfNeeded: now.nanoseconds / 1_000_000)
  }

  /// Whether the driver has set the time of day back by more than others tolerate.
  var isInQuestion: Bool { latest > told &+ Int64(truncatingIfNeeded: min(skew, TupleClock.lastMillisecond)) }

  /// Whether the clock uses an implausible time from a store: a decade ahead of a plausible time of day.
  /// Chosen here: no machine is switched off for so long.
  func isBeyondReason(_ now: Instant) -> Bool {
    isResumed && setBack > 10 * 365 * 86_400_000 && toldMilliseconds(now) > Self.firstRelease
  }

  /// 2026-11-22, the date of the first release. A clock that is behind this date is wrong for certain.
  static var firstRelease: UInt64 { 1_795_305_600_000 }

  /// Milliseconds by which the driver has set the time of day back.
  var setBack: UInt64 { UInt64(max(0, latest &- told)) }

  /// Restarts at the time of day that was set back. Others would refuse timestamps that follow `last`.
  mutating func follow(_ now: Instant) {
    (origin, latest, isResumed) = (told, told, false)
    epoch = epoch < Self.lastEpoch ? epoch + 1 : 0
    last = TupleClock(milliseconds: milliseconds(now))
  }

  /// Returns the time of day, in milliseconds since 1970.
  func milliseconds(_ now: Instant) -> UInt64 { Self.milliseconds(origin, now) }

  /// Returns the time of day as the driver reports it, in milliseconds since 1970.
  func toldMilliseconds(_ now: Instant) -> UInt64 { Self.milliseconds(told, now) }

  /// Returns the time of day at `now`, if it is `origin` at the driver's origin.
  static func milliseconds(_ origin: Int64, _ now: Instant) -> UInt64 {
    let time = origin &+ Int64(truncatingIfNeeded: now.nanoseconds / 1_000_000)
    return min(UInt64(max(0, time)), TupleClock.lastMillisecond)
  }

  /// Returns the first instant at which the time of day is `milliseconds`; the driver's origin for earlier
  /// times.
  func instant(of milliseconds: UInt64) -> Instant {
    let (rest, isEarlier) = Int64(truncatingIfNeeded: min(milliseconds, TupleClock.lastMillisecond))
      .subtractingReportingOverflow(origin)
    guard !isEarlier, rest > 0 else { return Instant() }
    let (nanoseconds, isNever) = UInt64(rest).multipliedReportingOverflow(by: 1_000_000)
    return isNever ? .never : Instant(nanoseconds: nanoseconds)
  }

  /// Returns the reading for a write: greater than all since the last `follow`, and different from those
  /// issued before it.
  mutating func next(_ now: Instant) -> TupleClock {
    let least = max(TupleClock(milliseconds: milliseconds(now)).bits, last.bits &+ 1)
    let present = least >> Self.epochShift & Self.lastEpoch
    if present == epoch {
      last = TupleClock(bits: least)
    } else {
      let whole = least >> 16 &+ (present > epoch ? 1 : 0)
      last = TupleClock(bits: whole << 16 | epoch << Self.epochShift)
    }
    return last
  }

  /// Returns the current reading, without advancing the clock.
  func reading(_ now: Instant) -> TupleClock { max(last, TupleClock(milliseconds: milliseconds(now))) }

  /// Whether a reading was acceptably close to the time of day when it was issued, `age` ago.
  func accepts(_ clock: TupleClock, _ now: Instant, age: Nanoseconds = 0) -> Bool {
    clock.milliseconds &+ age / 1_000_000 <= milliseconds(now) &+ skew
  }

  /// Updates the clock with an accepted reading.
  mutating func observe(_ clock: TupleClock) { last = max(last, clock) }
}
