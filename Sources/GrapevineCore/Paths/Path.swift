// All that is known about the way to one peer: how long it takes, when a datagram is lost, and how fast to send.
//
// RFC 9002 is the model. The owner of a path numbers its datagrams and finds out which have arrived; engines borrow the path
// for their timeouts.

/// One direction between this node and a peer.
struct Path: BitwiseCopyable {
  /// The bytes that were sent, and have neither arrived nor been lost.
  private(set) var inFlight: Int = 0
  private var window: CongestionWindow = CongestionWindow()
  private var pacer: LeakyBucket = LeakyBucket()
  private(set) var roundTrip: RoundTrip = RoundTrip()
  private var route: RouteWatch = RouteWatch()
  /// The timeouts since the last sample.
  private var backoff: Retry = Retry()

  /// Datagrams that have left the path.
  struct Outcome {
    var bytes: Int
    var count: Int
    /// Those of them that have not arrived, and the datagrams that count as lost from now on.
    var missing: Int = 0
    var lost: Int = 0
    /// The missing datagrams that `MissingFrames.surplus` has cancelled; negative when late datagrams have raised that surplus.
    var hidden: Int = 0
    /// When the lost datagrams were missed, if that was earlier.
    var missedAt: Instant = .never
  }

  /// The bytes of IPv4 and UDP that each datagram adds (RFC 791 §3.1, RFC 768).
  static var headers: Int { 28 }
  /// How far the sender may be ahead of its pace: the granularity of timers in RFC 9002 §6.1.2.
  private static var slack: Nanoseconds { 1_000_000 }
  /// The longest queue that a window causes in its first two round trips. A longer delay belongs to the path. Chosen here: they
  /// take that long at 0.8 Mbit/s.
  private static var longestOwnQueue: Nanoseconds { 250_000_000 }
  /// The longest backoff of a request; the timeout itself may reach twice that. Chosen here: a peer that is back is noticed
  /// within a second.
  static var longestWait: Nanoseconds { 1_000_000_000 }

  init() {}
}

// Time.
extension Path {
  /// The time after which a datagram counts as lost. It doubles with each timeout, until the next sample (RFC 6298 §5).
  var timeout: Nanoseconds { backoff.wait(timeout: roundTrip.timeout, limit: 2 * Self.longestWait) }

  /// The time after which a request counts as lost.
  var answerTime: Nanoseconds { roundTrip.answerTime }

  /// The smoothed round trip; 0 while it is only assumed.
  var measuredMean: Nanoseconds { roundTrip.isMeasured ? roundTrip.mean : 0 }

  /// Sets the round trip to a guess, unless there is a sample.
  mutating func assume(_ time: Nanoseconds) { roundTrip.assume(time) }

  /// Records a time that the round trip did not exceed.
  mutating func bound(by time: Nanoseconds) { roundTrip.bound(by: time) }

  /// Adds a sample of the round trip.
  mutating func measure(_ sample: Nanoseconds, now: Instant) {
    roundTrip.add(sample, now: now)
    backoff.reset()
    if !window.hasQueue(roundTrip) { route = RouteWatch() }
    let isTooLong: Bool =
      window.size <= 2 * CongestionWindow.initial && roundTrip.queueing > Self.longestOwnQueue
    if isTooLong || window.hasQueue(roundTrip) && route.add(roundTrip, window: window.size, now: now) {
      roundTrip.forgetLeast()
    }
  }

  /// Records that nothing was acknowledged for `timeout`.
  mutating func didTimeOut() { backoff.fail() }

  /// Handles the answer to a datagram that was repeated, which is no sample (RFC 6298 §3). The round trip may have grown, so
  /// the timeout doubles while it is shorter than the time since the first attempt.
  mutating func didAnswerLate(after time: Nanoseconds) { if timeout < time { backoff.fail() } }
}

// Sending.
extension Path {
  /// The congestion window, in bytes.
  var windowSize: Int { window.size }

  /// The bytes for which the window has room. The last datagram may exceed it by half.
  var room: Int { window.size &- inFlight &- CongestionWindow.datagram / 2 }

  /// Whether pacing lets several datagrams leave at once. Chosen here: four, which is 38 Mbit/s.
  var allowsTrains: Bool {
    UInt64(window.size) &* Self.slack >= 4 &* UInt64(CongestionWindow.datagram) &* roundTrip.mean
  }

  /// Whether pacing allows the next datagram.
  @inline(__always)
  func isPaced(now: Instant) -> Bool {
    inFlight < window.burst || pacer.hasRoom(depth: Self.slack, now: now)
  }

  /// Whether the next datagram may be sent.
  @inline(__always)
  func maySend(now: Instant) -> Bool { room > 0 && isPaced(now: now) }

  /// When a sender that had to wait should continue; `never` while it waits for the window.
  var resumesAt: Instant { room > 0 ? pacer.opensAt(depth: 0) : .never }

  /// Whether the sender fills a queue on the way.
  func isQueueing(now: Instant) -> Bool {
    window.isUsed(roundTrip, now: now) && window.hasQueue(roundTrip)
  }

  /// Records bytes that were sent. They are paced at five quarters of a window in a round trip, and at two windows while the
  /// window doubles (RFC 9002 §7.7).
  @inline(__always)
  mutating func didSend(bytes: Int, now: Instant) {
    inFlight &+= bytes
    window.didSend(inFlight: inFlight, roundTrip, now: now)
    guard inFlight >= window.burst else { return }
    // Where the round trip is mostly the time of busy hosts, pacing would only make their batches smaller.
    let time = UInt64(bytes) &* min(roundTrip.mean, 4 &* roundTrip.least) / UInt64(window.size)
    pacer.charge(window.isStarting ? time / 2 : time - time / 5, now: now)
  }

  /// Records datagrams that have arrived or were lost.
  ///
  /// - Parameter sharers: The paths of this node whose queues are probably one, this one included.
  mutating func didResolve(_ outcome: Outcome, sharers: Int = 1, now: Instant) {
    forget(bytes: outcome.bytes)
    route.didResolve(outcome, isAtFloor: window.isAtFloor(sharers: sharers))
    window.didResolve(outcome, sharers: sharers, roundTrip, now: now)
  }

  /// Removes bytes from those in flight, without an outcome.
  mutating func forget(bytes: Int) { inFlight = max(0, inFlight &- bytes) }
}
