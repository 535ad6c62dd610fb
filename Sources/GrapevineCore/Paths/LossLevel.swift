// Tells losses that a sender causes from those that a path has anyway.
//
// A policer drops what exceeds its rate, and a short queue overflows, before the round trip shows anything. A radio link
// loses its share at any rate. So when the share of losses jumps, the sender halves its rate for one period. If the share
// then stays, it belongs to the path.

/// The share of datagrams that are lost, in periods of a round trip or more.
struct LossLevel: BitwiseCopyable {
  /// The share that does not depend on the sender, and the smoothed share of all periods.
  private var ambient: Float = 0
  private var recent: Float = 0
  /// The share that is being tested; 0 when none is.
  private var tested: Float = 0
  /// The datagrams of this period, and when it may end.
  private var count: UInt32 = 0
  private var lost: UInt32 = 0
  private var periodEnd: Instant = Instant()

  /// What a period has shown.
  enum Verdict: Equatable {
    case none
    /// The losses have jumped by this share: the sender must halve the rate that passed.
    case suspicious(Float)
    /// They stayed at half the rate.
    case ambient
    /// They fell, or exceed the ceiling. The sender had caused this share.
    case caused(Float)
  }

  /// The least datagrams of a period. Chosen here: enough to tell a share of 5 % from none.
  private static var leastCount: UInt32 { 64 }
  /// The share that is tolerated besides chance. Chosen here: twice the 2 % of BBR (draft-ietf-ccwg-bbr-02 §2.7), since periods
  /// are short.
  private static var tolerance: Float { 0.04 }

  init() {}

  /// Whether the path loses next to nothing without a queue. Chosen here: less than one datagram in 2,000.
  var areRare: Bool { recent < 0.0005 && lost == 0 }

  /// Counts datagrams that arrived or were lost.
  ///
  /// - Parameters:
  ///   - isSlow: Whether the sender is sure to have slowed down for a test.
  ///   - ceiling: The greatest share that may count as ambient.
  mutating func add(
    _ outcome: Path.Outcome, isSlow: Bool, ceiling: Float, roundTrip: Nanoseconds, now: Instant
  ) -> Verdict {
    count &+= UInt32(truncatingIfNeeded: outcome.count)
    lost &+= UInt32(truncatingIfNeeded: outcome.lost)
    guard count >= Self.leastCount, now >= periodEnd else { return .none }
    let (share, before, samples) = (min(1, Float(lost) / Float(count)), tested, Float(count))
    begin(after: roundTrip, now: now)
    if before > 0 {
      guard isSlow, share >= ambient + (before - ambient) / 2 else { return .caused(before - ambient) }
      ambient = min(share, before)
      recent = ambient
      return .ambient
    }
    recent += (share - recent) / 8
    if recent < ambient / 2 { ambient = recent }
    // Chance explains three standard deviations.
    let usual = min(ambient, ceiling)
    let excess = share - usual - Self.tolerance
    guard excess > 0, excess * excess * samples > 9 * usual * (1 - usual) else { return .none }
    guard ambient < ceiling else { return .caused(share - usual) }
    tested = share
    return .suspicious(share - usual)
  }

  /// Begins a period, and forgets the losses of the present one, and any test.
  mutating func begin(after time: Nanoseconds, now: Instant) {
    (count, lost, tested, periodEnd) = (0, 0, 0, now + time)
  }
}
