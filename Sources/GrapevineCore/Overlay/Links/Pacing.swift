// How fragments of large messages are paced on a link: a window a round trip, in small bursts.
//
// A window of fragments is spread evenly over the measured round trip, somewhat faster so that the window can grow.
// So a queue on the way holds a burst and not a window (RFC 9002 §7.7). A part of the window is left to ordinary
// messages.

/// How fast a link may send.
struct Pacing: BitwiseCopyable {
  /// The time up to which sent fragments have used the allowance.
  private var fragmentsPaidUntil = Instant()
  /// Counts the bytes sent on a link with a limit; and the bytes that it has not counted yet.
  var budget = ByteBudget()
  var bytesUncounted: UInt32 = 0

  /// Fragments that may leave at once. Chosen here: as many as one acknowledgement covers, twice.
  private static var burst: UInt64 { 32 }
  /// Round trips below which acknowledgements pace well enough, and timers do not. Chosen here.
  private static var leastPacedRoundTrip: Nanoseconds { 5_000_000 }

  /// Returns the time for one fragment at the rate of the window: at twice the rate while the window doubles, and at
  /// five quarters of it afterwards (RFC 9002 §7.7).
  private static func interval(_ window: borrowing SendWindow) -> Nanoseconds {
    guard window.roundTrip >= leastPacedRoundTrip else { return 0 }
    let frames = UInt64(max(1, window.size))
    return window.size < window.threshold
      ? window.roundTrip / (2 * frames) : window.roundTrip * 4 / (5 * frames)
  }

  /// Returns when one fragment may be sent, and when half a burst may; `never` while the window is full.
  ///
  /// A timer waits for half a burst, so that it does not fire for each fragment.
  func fragmentTimes(_ window: borrowing SendWindow) -> (one: Instant, batch: Instant) {
    guard window.inFlight < Int(window.size - window.size / 8) else { return (.never, .never) }
    let (paid, ahead) = (fragmentsPaidUntil.nanoseconds, Self.burst &* Self.interval(window))
    return (
      Instant(nanoseconds: paid &- min(paid, ahead)), Instant(nanoseconds: paid &- min(paid, ahead / 2))
    )
  }

  /// Records that a frame with a fragment was sent.
  mutating func didSendFragment(_ window: borrowing SendWindow, now: Instant) {
    fragmentsPaidUntil = max(fragmentsPaidUntil, now) + Self.interval(window)
  }
}

extension Link {
  /// When one fragment may be sent, and when half a burst may.
  var fragmentTimes: (one: Instant, batch: Instant) { pacing.fragmentTimes(window) }

  /// Records that a frame with a fragment was sent.
  mutating func didSendFragment(now: Instant) { pacing.didSendFragment(window, now: now) }
}
