// The window at the start of a burst.
//
// Senders divide the window once they hear of each other. Members that start a burst at the same moment would each send a
// whole window before that, and overrun every log. So a burst begins with a share for each member, which doubles with
// each round of confirmations, as in TCP (RFC 5681 §3.1).

/// The state of a sender's burst.
struct SlowStart {
  /// The members that may start a burst at once; 0 disables the slow start.
  var members = 0
  /// The last number before the burst, and when its slow start ends; `never` outside of one.
  private var base: UInt64 = 0
  private(set) var until = Instant.never
  /// When the window was last computed.
  private var computedAt = Instant()

  /// The longest slow start. Chosen here: senders know each other by then, and a failed neighbour delays nothing longer.
  private static var duration: Nanoseconds { 250_000_000 }
  /// The pause after which a new burst begins. Chosen here: `SenderVolumes` has forgotten most of a flood by then.
  private static var pause: Nanoseconds { 1_000_000_000 }
  /// The part of a log that the first window has at least. Chosen here: 256 short messages by default.
  private static var leastShare: UInt64 { 128 }

  /// Whether the next message begins a burst.
  @inline(__always)
  func isIdle(now: Instant) -> Bool { now >= computedAt + Self.pause }

  /// Returns whether a burst is in its slow start. Call it whenever the window is computed.
  mutating func applies(sent: UInt64, now: Instant) -> Bool {
    if members > 2, isIdle(now: now) { (base, until) = (sent, now + Self.duration) }
    computedAt = now
    advance(now: now)
    return members > 2 && until != .never
  }

  /// Ends a slow start that has timed out.
  mutating func advance(now: Instant) { if now >= until { until = .never } }

  /// Returns the last number that may be sent. The first windows of all members fill a quarter of a log.
  ///
  /// - Parameter capacity: The messages that a log holds.
  func end(confirmed: UInt64, capacity: UInt64) -> UInt64 {
    let first = max(1, capacity / min(4 * UInt64(members), Self.leastShare))
    return base &+ first &+ 2 &* (max(confirmed, base) &- base)
  }
}

extension Node {
  /// Starts bursts slowly, by the present number of members. For drivers whose callers wait for room: others would get
  /// `wouldBlock` sooner than they expect.
  package mutating func startBurstsSlowly() {
    broadcasts.window.expect(senders: membership.table.livingCount)
  }
}
