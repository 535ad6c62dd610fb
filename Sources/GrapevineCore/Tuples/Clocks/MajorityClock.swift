// The time of day according to the majority of a node and its neighbours.
//
// A node whose clock differs from that time by up to `TupleRules.clockSkew` uses the majority's time for tuples, so that TTLs end
// everywhere at once. It does not follow a larger difference, because a wrong majority could then expire or backdate every tuple.
// It refuses to write instead.

/// The clocks that no majority contradicts. Each clock is expressed as its time of day at the driver's origin, in milliseconds.
struct MajorityClock {
  /// A majority is ahead of any clock below this range, and behind any clock above it. Nil until enough neighbours have reported.
  private var accepted: ClosedRange<Int64>?
  /// The milliseconds that are added to the driver's time of day.
  private(set) var correction: Int64 = 0

  /// Differences up to this many milliseconds are not corrected, because network latency can cause them.
  private static var precision: UInt64 { 2_000 }

  /// Updates the range after a neighbour has reported its clock.
  ///
  /// - Parameters:
  ///   - clocks: The known clocks of neighbours, in ascending order.
  ///   - neighbours: The number of all neighbours.
  mutating func update(_ clocks: [Int64], neighbours: Int) {
    let majority: Int = (neighbours + 1) / 2 + 1
    if clocks.count >= majority {
      accepted = clocks[clocks.count - majority]...clocks[majority - 1]
    } else if let range = accepted, let first = clocks.first, let last = clocks.last {
      // Losing neighbours does not make a wrong clock right, but a remaining neighbour that agrees with it does.
      accepted = min(range.lowerBound, first)...max(range.upperBound, last)
    }
  }

  /// Forgets the neighbours' clocks, which may have been set together with this node's clock.
  mutating func forget() { accepted = nil }

  /// Returns the milliseconds by which a clock is ahead of the majority; negative if it is behind.
  func lead(of clock: Int64) -> Int64 {
    accepted.map { clock &- min(max(clock, $0.lowerBound), $0.upperBound) } ?? 0
  }

  /// Returns the time of day to use for tuples, given the driver's time of day.
  mutating func correct(_ milliseconds: UInt64, limit: UInt64, now: Instant) -> UInt64 {
    let lead: Int64 = lead(of: HybridClock.origin(milliseconds, now))
    correction = lead.magnitude > Self.precision && lead.magnitude <= limit ? -lead : 0
    return correction == 0 ? milliseconds : UInt64(clamping: Int64(clamping: milliseconds) &+ correction)
  }
}

extension Node {
  /// How far this node's clock is ahead of the majority, in whole seconds; negative if it is behind. Nil unless the difference
  /// exceeds `TupleRules.clockSkew`, in which case this node and the others refuse each other's tuples.
  var wrongClockLead: Duration? {
    // After the clock was set, the neighbours have to report their clocks again.
    guard !tuples.watch.isSet(tuples.clock) else { return nil }
    let lead: Int64 = tuples.neighbourClocks.majority.lead(of: tuples.clock.origin)
    // When all other members have left or were forgotten, no majority remains. It may have been the one with the wrong clocks.
    guard lead.magnitude > tuples.clock.skew, !links.up.isEmpty || isCutOff else { return nil }
    return .seconds((lead &+ lead.signum() * 500) / 1_000)
  }
}
