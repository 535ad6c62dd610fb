// Limits the bytes sent per second.

/// A rate limit in bytes a second: a leaky bucket (ITU-T I.371, the generic cell rate algorithm).
struct ByteBudget: BitwiseCopyable {
  /// The time up to which the bytes sent so far use up the rate.
  private var paidUntil = Instant()

  /// How far ahead of the rate important frames may be sent; others may use half of it. Chosen here: timers
  /// are that precise, and a queue of that length delays nobody much.
  static var slack: Nanoseconds { 40_000_000 }

  init() {}

  /// Whether a frame may be sent now.
  @inline(__always)
  func hasRoom(ahead slack: Nanoseconds, now: Instant) -> Bool { paidUntil <= now + slack }

  /// Returns when a frame may be sent.
  func opensAt(ahead slack: Nanoseconds) -> Instant {
    Instant(nanoseconds: paidUntil.nanoseconds &- min(paidUntil.nanoseconds, slack))
  }

  /// Charges sent bytes, at a rate in bytes a second.
  mutating func pay(_ bytes: UInt64, rate: UInt64, now: Instant) {
    paidUntil = max(paidUntil, now) + bytes &* 1_000_000_000 / rate
  }

  /// Returns how many more bytes may be sent now, at a rate in bytes a second.
  func room(ahead slack: Nanoseconds, rate: UInt64, now: Instant) -> UInt64 {
    let time = (now + slack).since(paidUntil)
    return min(time, slack) / 1_000 &* rate / 1_000_000
  }
}
