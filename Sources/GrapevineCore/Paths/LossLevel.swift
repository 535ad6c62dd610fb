// Tells losses that a sender causes from those that a path has anyway.
//
// A policer drops what exceeds its rate, and a short queue overflows, before the round trip shows anything. A radio link
// loses its share at any rate. So when the share of losses jumps, the sender halves its rate for one period. If the share
// then stays, it belongs to the path.
//
// A test costs several round trips, and a few datagrams can mislead it. So a jump must exceed chance by three standard deviations.
// Once a test has found a policer, a smaller jump suffices.

/// The share of datagrams that are lost, in periods of a round trip or more.
struct LossLevel: BitwiseCopyable {
  /// The share that does not depend on the sender, and the smoothed share of all periods.
  private var ambient: Float = 0
  private var recent: Float = 0
  /// The share that is being tested; 0 when none is.
  private var tested: Float = 0
  /// Whether the last test found that the sender had caused the losses.
  private var isPoliced: Bool = false
  /// The datagrams of this period, and when it may end.
  private var count: UInt32 = 0
  private var lost: Int32 = 0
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

  /// The least datagrams of a period. Chosen here: enough to tell a share of 20 % from chance.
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
    // When a test lowers the rate, reordered datagrams catch up and cancel later losses in the count. Without a correction, the losses
    // would seem to stop, as they do behind a policer.
    lost &+= Int32(truncatingIfNeeded: outcome.lost + (tested > 0 ? outcome.hidden : 0))
    guard count >= Self.leastCount, now >= periodEnd else { return .none }
    let (share, before, samples) = (min(1, Float(max(0, lost)) / Float(count)), tested, Float(count))
    if before > 0 {
      begin(after: roundTrip, now: now)
      // Losses are reported later than arrivals, so a short test counts too few of them. Chosen here: a third of the jump suffices.
      isPoliced = isSlow && share < ambient + (before - ambient) / 3
      guard isSlow, !isPoliced else { return .caused(before - ambient) }
      ambient = min(share, before)
      recent = ambient
      return .ambient
    }
    recent += (share - recent) / 8
    if recent < ambient / 2 { ambient = recent }
    let usual: Float = min(ambient, ceiling)
    let excess: Float = share - usual - Self.tolerance
    // Behind a known policer, only the usual share is random. Elsewhere, all of the measured share may be.
    let random: Float = isPoliced ? usual : share
    // While chance explains the excess, the period goes on and collects more datagrams.
    if excess > 0, excess * excess * samples <= 9 * random * (1 - random) { return .none }
    begin(after: roundTrip, now: now)
    guard excess > 0 else { return .none }
    guard ambient < ceiling else { return .caused(share - usual) }
    // The sender counts nothing for one and a half round trips, until the lower rate has taken effect. The test needs one more.
    (tested, periodEnd) = (share, now + roundTrip * 5 / 2)
    return .suspicious(share - usual)
  }

  /// Begins a period, and forgets the losses of the present one, and any test.
  mutating func begin(after time: Nanoseconds, now: Instant) {
    (count, lost, tested, periodEnd) = (0, 0, 0, now + time)
  }
}
