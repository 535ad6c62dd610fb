// Congestion control: how many bytes may be in flight on a path.
//
// A loss means congestion when a queue has built up, as in TCP Veno (Fu and Liew, 2003), or when losses grow with the rate.
// Other losses are ignored. While there is a queue, the window grows as slowly as Reno's, and so shares the path with TCP.
// While there is none, it grows ever faster.

/// The congestion window of one path.
struct CongestionWindow: BitwiseCopyable {
  /// In bytes.
  private(set) var size: Int = Self.initial
  /// Whether nothing was cut since the path was last idle: the window then doubles in each round trip without a queue.
  private(set) var isStarting: Bool = true
  /// When the path last had no room for fast growth, and when the losses of the last cut have all been reported.
  private var quietSince: Instant = Instant()
  private var recoveryEnd: Instant = Instant()
  /// When half of the window was last in flight.
  private var usedAt: Instant = Instant()
  private var losses: LossLevel = LossLevel()
  /// The size before it was halved for a test of the losses; 0 without a test.
  private var untested: Int = 0
  /// The size before the last cut, less the bytes that were lost since.
  private var passed: Int = 0
  /// Half of the size before the last cut. A window that fell lower, as in an outage, doubles up to it (RFC 5681 §3.1).
  private var threshold: Int = 0

  /// The bytes that count as one datagram: the least that QUIC requires of a path (RFC 9000 §14).
  static var datagram: Int { 1_200 }
  /// The first window (RFC 9002 §7.2).
  static var initial: Int { 10 * datagram }
  /// The greatest window. Chosen here: a quarter of the frame numbers of a link.
  private static var greatest: Int { 16_384 * datagram }
  /// The queue at which growth ends, so that a large buffer is not filled. It may be that of others, so the window still creeps
  /// up to a modest one. Chosen here: below the 100 ms that LEDBAT allows (RFC 6817 §2.5), with the noise.
  private static var longQueue: Nanoseconds { 40_000_000 }
  /// A window that does little harm. Chosen here: three first windows.
  private static var modest: Int { 32 * datagram }
  /// The greatest share of losses that counts as ambient, with a modest window and with a larger one. Chosen here: losses in
  /// bursts can mislead the test, and the harm must stay small then.
  private static var greatestAmbient: (modest: Float, large: Float) { (0.5, 0.06) }
  /// The round trips of slow growth after congestion. Chosen here: with them, TCP keeps a third of 10 Mbit/s and 80 ms behind a
  /// queue of 20 ms.
  private static var restraint: UInt64 { 16 }
  /// The pause after which a path counts as idle, besides some round trips: the least timeout of RFC 6298 §2.4.
  private static var idleTime: Nanoseconds { 1_000_000_000 }

  init() {}

  /// Whether half of the window was in flight within the last two round trips. Only then does it grow (RFC 9002 §7.8).
  func isUsed(_ roundTrip: RoundTrip, now: Instant) -> Bool {
    usedAt != Instant() && now <= usedAt + roundTrip.answerTime
  }

  /// Whether the round trip shows a queue: it has grown by a sixth, or by more than paced datagrams add to it. Chosen here:
  /// these add the time of four datagrams, and 3 ms at least. Routers with CoDel aim at 5 ms (RFC 8289 §4.3).
  func hasQueue(_ roundTrip: RoundTrip) -> Bool {
    let queueing: Nanoseconds = roundTrip.queueing
    return queueing > roundTrip.least / 6
      || queueing > 3_000_000 && queueing &* UInt64(size) > 4 &* UInt64(Self.datagram) &* roundTrip.mean
  }

  /// Records the bytes in flight. After a pause, the path is explored anew (RFC 7661 §4.4.3).
  @inline(__always)
  mutating func didSend(inFlight: Int, _ roundTrip: RoundTrip, now: Instant) {
    if !isStarting, untested == 0, now > max(usedAt, recoveryEnd) + Self.idleTime + 4 &* roundTrip.answerTime
    {
      (size, isStarting) = (max(Self.initial, size / 2), true)
    }
    if inFlight >= size / 2 { usedAt = now }
  }

  /// The bytes in flight that need no pacing: the first window, and later two datagrams (RFC 9002 §7.7).
  var burst: Int { isStarting && size == Self.initial ? Self.initial : 2 * Self.datagram }

  /// Returns the least size. Paths that share a queue also share the floor of four datagrams, but each keeps one.
  private static func floor(sharers: Int) -> Int { max(datagram, 4 * datagram / sharers) }

  /// Whether one cut would reach the floor.
  func isAtFloor(sharers: Int) -> Bool { size * 7 / 10 <= Self.floor(sharers: sharers) }

  /// Handles datagrams that have left the path.
  ///
  /// - Parameter sharers: The paths of this node whose queues are probably one, this one included.
  mutating func didResolve(
    _ outcome: Path.Outcome, sharers: Int, _ roundTrip: RoundTrip, now: Instant
  ) {
    let floor: Int = Self.floor(sharers: sharers)
    // Frames count as lost only with a later report. After a pause, that may be long after the cut that they caused.
    if outcome.lost > 0, outcome.missedAt < recoveryEnd, now >= recoveryEnd { return }
    guard outcome.lost == 0 || !hasQueue(roundTrip) else {
      return cut(for: outcome, floor: floor, roundTrip, now: now)
    }
    guard now >= recoveryEnd else { return }
    let isUsed = isUsed(roundTrip, now: now)
    let ceiling = size > Self.modest ? Self.greatestAmbient.large : Self.greatestAmbient.modest
    switch losses.add(
      outcome, isSlow: isUsed || size <= Self.initial, ceiling: ceiling, roundTrip: roundTrip.mean, now: now)
    {
    case .none:
      guard isUsed, untested == 0 else { return }
      let arrived = outcome.bytes - outcome.bytes * outcome.missing / max(1, outcome.count)
      size = min(size + growth(for: arrived, sharers: sharers, roundTrip, now: now), Self.greatest)
    case .suspicious(let share):
      (untested, passed, size) = (size, size, min(size, max(floor, Self.part(of: size, less: share) / 2)))
      recover(roundTrip, now: now)
    case .ambient:
      (size, untested) = (untested, 0)
    case .caused(let share):
      let before = max(untested, size)
      let kept = Self.part(of: before, less: share) * 15 / 16
      (size, untested, isStarting, quietSince) = (min(before, max(floor, kept)), 0, false, now)
      (passed, threshold) = (size, before / 2)
      recover(roundTrip, now: now)
      losses.begin(after: recoveryEnd.since(now), now: now)
    }
  }

  /// Returns the part of a window that passed, but half at least: an outage says nothing about the path's rate.
  private static func part(of size: Int, less share: Float) -> Int { Int(Float(size) * max(0.5, 1 - share)) }

  /// Shrinks the window after losses in a queue.
  ///
  /// Once in a round trip (RFC 9002 §7.3.2), it loses CUBIC's share (RFC 9438 §4.6), and then grows slowly for a while, so
  /// that TCP behind the same queue can recover. Where the path has losses of its own, this one may be such. Then only the share
  /// goes that waits in the queue, as in Westwood. It never stays above what has passed.
  private mutating func cut(for outcome: Path.Outcome, floor: Int, _ roundTrip: RoundTrip, now: Instant) {
    let isCongested: Bool = losses.areRare && !isStarting
    if now >= recoveryEnd {
      (passed, threshold) = (size, size / 2)
      let drained = Int(UInt64(size) &* roundTrip.least / (roundTrip.least &+ roundTrip.queueing))
      size = min(size, max(floor, isCongested ? 0 : drained, size * 7 / 10))
      recover(roundTrip, now: now)
      quietSince = recoveryEnd + (isCongested ? Self.restraint &* roundTrip.least : 0)
    }
    passed -= outcome.lost * min(Self.datagram, outcome.bytes / max(1, outcome.count))
    (size, untested, isStarting) = (min(size, max(floor, passed)), 0, false)
    losses.begin(after: recoveryEnd.since(now), now: now)
  }

  /// Waits until the datagrams in flight have been reported.
  private mutating func recover(_ roundTrip: RoundTrip, now: Instant) {
    recoveryEnd = now + max(roundTrip.mean, roundTrip.latest) + 2 &* roundTrip.reordering
  }

  /// Returns the bytes by which the window grows for so many that have arrived.
  private mutating func growth(for bytes: Int, sharers: Int, _ roundTrip: RoundTrip, now: Instant) -> Int {
    let queueing = roundTrip.queueing
    if isStarting || size < threshold, queueing <= RoundTrip.greatestNoise { return bytes }
    // A datagram in each round trip. Paths that share a queue divide that by n², and so take what one would (RFC 6356 §3).
    // Small windows grow by less: TCP then suffers timeouts (RFC 5348 §3.1), and its bursts overflow a queue before ours do.
    let divisor = max(size * sharers, Self.modest) * sharers
    let steady = (bytes * Self.datagram + divisor / 2) / divisor
    guard !hasQueue(roundTrip) else {
      quietSince = max(quietSince, now)
      return queueing > Self.longQueue + roundTrip.least / 4 && size * sharers >= Self.modest ? 0 : steady
    }
    // Chosen here: a 64th more for each round trip without a queue, up to a quarter.
    return max(steady, bytes * Int(min(16, now.since(quietSince) / roundTrip.mean)) / 64)
  }
}
