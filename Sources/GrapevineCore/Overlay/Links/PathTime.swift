// The round trip of a path, without the time that the other end keeps an acknowledgement.
//
// An ordinary frame is acknowledged up to 40 ms later, and the report does not state how long it waited. A frame with a
// PROBE is answered at once, so only such frames are timed. Flow control uses the longer times: see `SendWindow.roundTrip`.

/// The round trip to a neighbour and back, and the probe that measures it.
struct PathTime: BitwiseCopyable {
  /// The smoothed round trip and its mean deviation; 0 before the first measurement.
  private(set) var mean: Nanoseconds = 0
  private(set) var deviation: Nanoseconds = 0
  /// The last measured round trip.
  private(set) var last: Nanoseconds = 0
  /// The measurements so far, modulo 2^32: a reader sees by it whether `last` is new.
  private(set) var count: UInt32 = 0
  /// The frame that is timed.
  private var number: UInt16 = 0
  private var isTiming = false
  private var sentAt = Instant()

  init() {}

  /// The time after which a busy link is measured again. Idle ones are probed anyway. Chosen here: one acknowledgement
  /// more in so long a time costs nothing.
  private static var interval: Nanoseconds { 5_000_000_000 }
  /// The same while nothing is known. Chosen here: longer than most round trips.
  private static var firstInterval: Nanoseconds { 300_000_000 }

  /// Whether the next frame that is to be acknowledged should carry a probe, too.
  func isDue(now: Instant) -> Bool {
    sentAt == Instant() || now >= sentAt + (mean == 0 ? Self.firstInterval : Self.interval)
  }

  /// Records that a frame with a probe leaves.
  mutating func didProbe(_ number: UInt16, now: Instant) {
    (self.number, sentAt, isTiming) = (number, now, true)
  }

  /// Handles a report on all frames up to `highest`. One that covers later frames may have waited.
  ///
  /// - Returns: The round trip, if it was measured.
  mutating func onReport(_ highest: UInt16, now: Instant) -> Nanoseconds? {
    guard isTiming, Int16(bitPattern: highest &- number) >= 0 else { return nil }
    isTiming = false
    guard highest == number else { return nil }
    take(now.since(sentAt))
    return last
  }

  /// The time in which a question should be answered: twice the round trip and four deviations; 0 while nothing is known.
  var timeout: Nanoseconds { 2 &* mean &+ 4 &* deviation }

  /// Updates the estimate with a measured round trip.
  mutating func take(_ sample: Nanoseconds) {
    last = max(1, sample)
    count &+= 1
    SmoothedRoundTrip.add(last, to: &mean, &deviation)
  }
}
