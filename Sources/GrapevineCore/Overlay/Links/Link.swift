// One neighbour, or one that may become it.
//
// A link begins with a handshake. Then its frames are numbered and acknowledged: `SentFrames` and `ReceivedFrames` keep the
// numbers, and the `Path` decides how fast frames are sent. Nothing is retransmitted here: a member learns from digests which
// messages it lacks, and requests them.

/// The state of one link slot; all zero when free.
struct Link: BitwiseCopyable {
  enum Phase: UInt8 {
    case free = 0
    /// HELLO sent, waiting for CHALLENGE.
    case greeting
    /// CONNECT sent, waiting for ACCEPT or REFUSE.
    case connecting
    /// Both ends have the keys.
    case up
  }

  // Fields that every step reads stand first, so that they share a cache line.
  var phase: Phase = .free
  /// The optional features of the other end.
  var extensions: Extensions = []
  /// The longest payload that the other end accepts in slices; 0 when it accepts none.
  var slicedLimit: UInt32 = 0
  var received = ReceivedFrames()
  var probes = Probes()
  var endpoint = Endpoint(high: 0, low: 0, port: 0)
  /// The run at the other end.
  var peer: UInt64 = 0
  var sendKey: UInt64 = 0
  var receiveKey: UInt64 = 0
  var lastHeard = Instant()
  /// When payload that waits for pacing may be sent.
  var resumeAt = Instant.never
  var path = Path()
  var sent = SentFrames()
  var load: LinkLoad = LinkLoad()
  var watch = ReportWatch()
  var sizes = SizeWatch()
  /// Counts the bytes sent on a link with a limit; and the bytes that it has not counted yet.
  var budget = LeakyBucket()
  var bytesUncounted: UInt32 = 0

  var handshake = LinkHandshake()
  var upSince = Instant()
  /// The most probes in a row that stayed unanswered though the other end lived, in sixteenths. Each prompt answer removes one.
  private var missedProbes: UInt8 = 0
  var move: LinkMove = LinkMove()
  /// Limit the walks that the other end sends, and the tables of members that it compares.
  var walks = LeakyBucket()
  var comparisons = LeakyBucket()
  /// Only SCAMP uses it.
  var arc = Arc()

  init() {}
}

/// The handshake that establishes a link.
struct LinkHandshake: BitwiseCopyable {
  /// How much we need the link, when the handshake is ours.
  var need = LinkNeed.low
  /// Whether we began it, and the other end accepted.
  var isOurs: Bool = false
  /// Whether the endpoint is one of the configured contacts.
  var isContact = false
  /// Whether we began the handshake because a walk ended here.
  var isAdopted = false
  /// Attempts in the present phase, when the first one was sent, and when the next one is due.
  var attempts = Retry()
  var sentAt = Instant()
  var nextAttempt = Instant()
  var nonce: UInt64 = 0
  var cookie: UInt64 = 0
}

/// The frames received on a link, and when to acknowledge them.
struct ReceivedFrames: BitwiseCopyable {
  /// When an acknowledgement is due.
  private(set) var acknowledgeAt = Instant.never
  /// The highest number and the count of all frames, both modulo 2^16.
  private(set) var highest: UInt16 = 0
  private(set) var count: UInt16 = 0
  /// Frames since the last acknowledgement: those that elicit one, and all.
  private var eliciting: UInt16 = 0
  private var unreported: UInt16 = 0

  /// Frames after which an acknowledgement is sent at once. Chosen here: a quarter of a receive batch.
  static var perAcknowledgement: UInt16 { 16 }

  /// The length above which one frame is acknowledged at once. Chosen here: a quarter of so many datagrams.
  static var longFrame: Int { 4 * CongestionWindow.datagram }

  /// Whether the next frame must carry an acknowledgement. Also after many frames that did not elicit one:
  /// the numbers have 16 bits, and a report is understood only within half of them.
  var needsAcknowledgement: Bool { eliciting > 0 || unreported >= 256 }

  /// Whether frames are missing between the highest number and a new frame.
  func leavesHole(_ number: UInt16) -> Bool { Int16(bitPattern: number &- highest) > 1 }

  /// Records a received frame.
  mutating func add(_ number: UInt16) {
    if count == 0 || Int16(bitPattern: number &- highest) > 0 { highest = number }
    count &+= 1
    unreported &+= 1
  }

  /// Schedules an acknowledgement of the frame that was received last.
  ///
  /// - Parameter isLong: Whether it stands for many datagrams.
  mutating func acknowledge(after delay: Nanoseconds, isLong: Bool = false, now: Instant) {
    eliciting = isLong ? Self.perAcknowledgement : min(eliciting + 1, Self.perAcknowledgement)
    acknowledgeAt = eliciting >= Self.perAcknowledgement ? now : min(acknowledgeAt, now + delay)
  }

  /// Schedules the answer to a probe: at once, and once however many probes a frame holds.
  mutating func acknowledgeProbe(now: Instant) {
    eliciting = max(1, eliciting)
    acknowledgeAt = now
  }

  /// Records that an acknowledgement was sent.
  mutating func didAcknowledge() { (eliciting, unreported, acknowledgeAt) = (0, 0, .never) }
}

/// The probes sent since anything was received on a link. A datagram link does not break: only probes find its end.
struct Probes: BitwiseCopyable {
  /// Whether a probe is to be sent.
  var isPending = false
  private(set) var count: UInt8 = 0
  /// When the first one was sent, and when the last one times out.
  private(set) var firstAt = Instant()
  private(set) var nextAt = Instant.never

  /// Records that a probe was sent.
  mutating func didSend(timeout: Nanoseconds, now: Instant) {
    isPending = false
    if count == 0 { firstAt = now }
    if count < .max { count += 1 }
    nextAt = now + timeout
  }
}

// Events that concern several parts.
extension Link {
  /// Makes the slot an established link.
  mutating func establish(peerWindow: UInt64, now: Instant) {
    phase = .up
    (upSince, lastHeard) = (now, now)
    sent.open(peerLimit: peerWindow)
  }

  /// Records a received frame, which also answers all probes.
  mutating func didReceive(number: UInt16, now: Instant) {
    received.add(number)
    lastHeard = now
    if probes.count > 0 {
      missedProbes = max(missedProbes - min(1, missedProbes), 16 * min(4, probes.count - 1))
    }
    probes = Probes()
  }

  /// Whether the other end may send one more walk now; counts it.
  mutating func payWalk(now: Instant) -> Bool {
    walks.pay(interval: HyParView.walkInterval, burst: HyParView.walkBurst, now: now)
  }
}

// Watching whether the other end lives.
extension Link {
  /// Unanswered probes after which the other end is down, on a link that loses nothing. Chosen here.
  private static var leastProbes: UInt64 { 5 }

  /// Unanswered probes after which the other end is down: as many as make it less likely than about
  /// one in 10,000 that all were lost, both ways, at the measured loss p: 5 + 100 p² stays above
  /// ln 10^-4 / ln(1 - (1-p)²) up to p = 0.5.
  ///
  /// The measured loss is often a quarter too low, and unknown for the first dozens of frames. So p has that margin, and each
  /// probe that was missed lately adds two.
  var probeLimit: UInt64 {
    let share = min(65_536, UInt64(sent.lossShare) * 5 / 4)
    return Self.leastProbes + (share &* share &* 100) >> 32 + (UInt64(missedProbes) + 15) / 16 * 2
  }

  /// Schedules the first probe.
  mutating func suspect(now: Instant) {
    if probes.count == 0 { probes.isPending = true }
  }

  /// The least time between probes. Chosen here: five such times outlast the pauses of a busy machine.
  private static var leastProbeTime: Nanoseconds { 100_000_000 }

  /// The time that the other end has for each probe.
  var probeTime: Nanoseconds { max(Self.leastProbeTime, path.roundTrip.timeout) }

  /// Records that a probe was sent.
  ///
  /// - Parameter limit: The time that all probes have together. Where they would need more, they overlap after the first.
  mutating func didProbe(limit: Nanoseconds = .max, now: Instant) {
    let isInner = probes.count > 0 && UInt64(probes.count) + 1 < probeLimit
    let share = (limit - min(limit, 2 * probeTime)) / (probeLimit - 2)
    probes.didSend(timeout: isInner ? min(probeTime, max(Self.leastProbeTime, share)) : probeTime, now: now)
    watch.restart(now: now)
  }

  /// Whether a probe has timed out, and nothing has been received since.
  var isUnresponsive: Bool { probes.count > 1 }

  /// Whether the last probe has timed out and no other is left.
  func isGone(now: Instant) -> Bool { UInt64(probes.count) >= probeLimit && now >= probes.nextAt }
}
