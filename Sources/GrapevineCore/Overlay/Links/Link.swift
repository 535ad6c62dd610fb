// One neighbour, or one that may become it: the state of a link and its flow control.
//
// Frames on a link are numbered. The receiver reports the highest number and the count of frames that it has seen.
// From these the sender computes the frames under way and the losses, and keeps no more frames under way than the
// receiver's buffer and the path take. Nothing is retransmitted here: a member learns from digests which messages it
// lacks, and asks for them.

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

  // Fields that every step reads stand first, so that they share few cache lines.
  var phase: Phase = .free
  /// How much this handshake of ours needs the link.
  var need = LinkNeed.low
  /// Whether the endpoint is one of the configured contacts.
  var isContact = false
  /// The features that the other end understands besides version 1.
  var extensions: Extensions = []
  /// Whether this handshake of ours was begun because a walk ended here.
  var isAdopted = false
  var attempts: UInt8 = 0
  /// Whether frames that call for an acknowledgement are under way.
  var isWaiting = false
  /// Whether one of them is timed, and whether its report is late.
  var isTiming = false
  var isLate = false
  /// Whether acknowledgements may come late, because the other end expects more frames.
  var isPatient = false
  /// Measured round trips, up to `firstSamples`; and consecutive ones with a late report.
  var samples: UInt8 = 0
  var lateSamples: UInt8 = 0
  /// Probes sent since anything was last heard.
  var probes: UInt8 = 0
  /// A probe is to be sent.
  var owesProbe = false
  var endpoint = Endpoint(high: 0, low: 0, port: 0)
  /// When an acknowledgement is due.
  var acknowledgeAt = Instant.never
  var lastHeard = Instant()
  var lastSent = Instant()
  var lastProgress = Instant()
  var nextProbe = Instant.never
  /// When the first of these probes was sent.
  var probedAt = Instant()
  /// The smoothed time from a frame to its acknowledgement, which may wait at the other end, and its mean deviation; 0
  /// while nothing was measured. `path` has the round trip alone.
  var roundTrip: Nanoseconds = 0
  var deviation: Nanoseconds = 0
  var nextAttempt = Instant()

  // Frames of ours.
  var nextNumber: UInt16 = 0
  /// Where the other end seems to be since, and the first that went there; the port is 0 when it has not moved.
  var nextEndpoint = Endpoint(high: 0, low: 0, port: 0)
  var firstAtNext: UInt16 = 0
  var lastEliciting: UInt16 = 0
  var acknowledged: UInt16 = 0
  var reportedCount: UInt16 = 0
  var reportedHighest: UInt16 = 0
  var timedNumber: UInt16 = 0
  // Frames of theirs.
  var highestReceived: UInt16 = 0
  var receivedCount: UInt16 = 0
  var framesOwed: UInt16 = 0
  /// Frames of any kind that arrived since the last acknowledgement.
  var framesUnreported: UInt16 = 0

  var window: Int32 = 0
  var peerWindow: Int32 = 0
  var threshold: Int32 = 0
  /// The smoothed share of our frames that is lost, of 65,536.
  var lossShare: UInt32 = 0
  var lastCut = Instant()
  /// The least round trip, which is that of an empty path, and the last one measured.
  var leastRoundTrip: Nanoseconds = 0
  var lastRoundTrip: Nanoseconds = 0
  var path = PathTime()
  /// The shortest round trip among the late reports.
  var leastLate = Nanoseconds.max
  /// The time up to which sent fragments have used the allowance.
  var fragmentsPaidUntil = Instant()
  /// Counts the bytes sent on a link with a limit; and the bytes that it has not counted yet.
  var budget = ByteBudget()
  var bytesUncounted: UInt32 = 0
  /// The time up to which the other end's walks have used its allowance.
  var walksPaidUntil = Instant()
  /// Tables of members that the other end may compare.
  var comparisons = Allowance()
  var timedAt = Instant()
  var upSince = Instant()

  var sendKey: UInt64 = 0
  var receiveKey: UInt64 = 0
  var peer: UInt64 = 0
  var nonce: UInt64 = 0
  var cookie: UInt64 = 0

  /// Only SCAMP uses it.
  var arc = Arc()

  init() {}
}

extension Link {
  /// Frames that may be under way before anything was measured: RFC 6928's ten, and room for small frames.
  private static var initialWindow: Int32 { 32 }
  /// The window after the worst loss. Chosen here: two acknowledgements' worth.
  private static var leastWindow: Int32 { 32 }
  /// Frames after which an acknowledgement is sent at once. Chosen here: a quarter of a receive batch.
  static var framesPerAcknowledgement: UInt16 { 16 }
  /// Late reports in a row after which the round trip is taken to have grown. Chosen here.
  private static var lateLimit: UInt8 { 8 }
  /// Round trips of which the least counts at the beginning. Chosen here.
  private static var firstSamples: UInt8 { 4 }
  /// The time after which a timed frame is given up: longer than any round trip that links live with.
  private static var timingLimit: Nanoseconds { 5_000_000_000 }
  /// The shortest time after which frames without acknowledgement count as lost; above the delayed
  /// acknowledgement. Chosen here.
  private static var leastRetryTime: Nanoseconds { 100_000_000 }

  /// Whether the next frame must carry an acknowledgement. Also after many frames that did not ask for one:
  /// the numbers have 16 bits, and a report is understood only within half of them.
  var owesAcknowledgement: Bool { framesOwed > 0 || framesUnreported >= 256 }

  /// Makes the slot an established link.
  mutating func establish(peerWindow: UInt64, now: Instant) {
    phase = .up
    upSince = now
    lastHeard = now
    lastSent = now
    self.peerWindow = Int32(min(max(peerWindow, 16), 16_384))
    window = min(Self.initialWindow, self.peerWindow)
    threshold = .max
    nextNumber = 1
    acknowledged = 0
  }

  /// Frames under way that call for an acknowledgement.
  var inFlight: Int {
    isWaiting ? Int(nextNumber &- 1 &- acknowledged) : 0
  }

  /// Whether a frame with payload may leave now.
  var mayPush: Bool { inFlight < Int(min(window, peerWindow)) }

  /// Frames with urgent messages that may be under way in addition. Chosen here: half of the least receive buffer.
  private static var urgentFrames: Int { 8 }

  /// Whether a frame with urgent messages may leave now.
  var mayHurry: Bool { inFlight < Int(min(window, peerWindow)) + Self.urgentFrames }

  /// When the frames under way count as lost. So many frames are acknowledged at once.
  var forgivenAt: Instant {
    let isLate = isPatient && inFlight < Int(Self.framesPerAcknowledgement)
    return lastProgress + retryTime + (isLate ? DigestPace.longestAcknowledgeDelay : 0)
  }

  /// The time after which silence means loss: RFC 6298 §2's smoothed round trip and four deviations, with a
  /// floor.
  var retryTime: Nanoseconds { max(Self.leastRetryTime, roundTrip &+ 4 &* deviation) }

  /// Whether more than one in 128 of our frames is lost. Chosen here: one lost frame among the last hundred shows.
  var losesFrames: Bool { lossShare > 512 }

  /// How much later than others a datagram may come: four deviations of the round trip, of which the delay of
  /// acknowledgements is a part, so at most a quarter of it.
  var lateness: Nanoseconds { min(4 &* deviation, roundTrip / 4) }

  /// Takes the next frame number, and notes whether the frame elicits an acknowledgement.
  mutating func didSend(eliciting: Bool, now: Instant) {
    let number = nextNumber
    nextNumber &+= 1
    lastSent = now
    guard eliciting else { return }
    if !isWaiting {
      isWaiting = true
      lastProgress = now
      acknowledged = number &- 1
    }
    lastEliciting = number
    if !isTiming || now >= timedAt + Self.timingLimit {
      (isTiming, isLate) = (true, false)
      timedNumber = number
      timedAt = now
    }
  }

  /// Notes an arrived frame.
  mutating func didReceive(number: UInt16, now: Instant) {
    if receivedCount == 0 || Int16(bitPattern: number &- highestReceived) > 0 { highestReceived = number }
    receivedCount &+= 1
    framesUnreported &+= 1
    lastHeard = now
    probes = 0
    owesProbe = false
    nextProbe = .never
  }

  /// Notes that the arrived frame calls for an acknowledgement.
  mutating func owe(delay: Nanoseconds, now: Instant) {
    if framesOwed < .max { framesOwed += 1 }
    if framesOwed >= Self.framesPerAcknowledgement {
      acknowledgeAt = now
    } else {
      acknowledgeAt = min(acknowledgeAt, now + delay)
    }
  }

  /// Takes the other end's report: the highest number it saw and how many frames it saw, both modulo 2^16.
  mutating func onAcknowledge(highest: UInt16, count: UInt16, now: Instant) {
    let behind = nextNumber &- 1 &- highest
    guard behind < 0x8000, Int16(bitPattern: highest &- reportedHighest) >= 0 else { return }
    let newly = Int32(highest &- reportedHighest)
    let lost = newly - Int32(count &- reportedCount)
    reportedHighest = highest
    reportedCount = count
    let sample = path.onReport(highest, now: now)
    if isPatient {
      isTiming = false
      if let sample, lost <= 0 { measure(sample) }
    } else if isTiming, Int16(bitPattern: highest &- timedNumber) >= 0 {
      if lost <= 0 { take(now.since(timedAt)) }
      isTiming = false
    }
    noteLoss(of: lost, among: newly)
    if lost > 0, isCongested { shrink(now: now) } else { grow(by: newly) }
    guard isWaiting, Int16(bitPattern: highest &- acknowledged) > 0 else { return }
    acknowledged = highest
    lastProgress = now
    if Int16(bitPattern: highest &- lastEliciting) >= 0 { isWaiting = false }
  }

  /// Stops waiting when nothing was acknowledged for too long: the frames under way count as lost.
  mutating func forgive(now: Instant) {
    guard isWaiting, now >= forgivenAt else { return }
    isWaiting = false
    isLate = isTiming
    // Not one word since: perhaps it is not the datagrams that are lost.
    if now >= lastHeard + retryTime { suspect(now: now) }
    // While no round trip was measured, the answer to the first frames may only be far away.
    if roundTrip != 0 { shrink(now: now) }
  }

  /// A report counts for as much as it covers: on an idle link most are of the one frame that arrived, and the
  /// few that tell of losses tell of several frames.
  ///
  /// - Parameter lost: Less than zero when frames that an earlier report counted came after it.
  private mutating func noteLoss(of lost: Int32, among sent: Int32) {
    guard sent > 0 else { return }
    let share = Int64(max(-sent, min(lost, sent))) * 65_536 / Int64(sent)
    let weight = Int64(min(sent, 8))
    lossShare = UInt32(max(0, Int64(lossShare) + (share - Int64(lossShare)) * weight / 32))
  }

  /// Slow start to the threshold, then one frame an acknowledgement: RFC 5681 §3.1 in frames.
  private mutating func grow(by frames: Int32) {
    guard !isQueueing else {
      threshold = min(threshold, window)
      return
    }
    window = min(windowLimit, window + (window < threshold ? max(0, frames) : 1))
  }

  /// Multiplicative decrease, once a round trip; 0.7 as in RFC 9438 §4.6.
  private mutating func shrink(now: Instant) {
    guard now >= lastCut + max(roundTrip, 1_000_000) else { return }
    lastCut = now
    window = min(windowLimit, max(Self.leastWindow, window * 7 / 10))
    threshold = window
  }

  /// Takes the time from a frame to the report that covers it.
  ///
  /// A late one may mean that the path is slower than we think, or only that the report before it was lost and the next
  /// one had nothing to tell for seconds. So of several late ones in a row the soonest counts.
  private mutating func take(_ sample: Nanoseconds) {
    guard isLate, roundTrip != 0 else { return measure(sample) }
    lateSamples += 1
    leastLate = min(leastLate, sample)
    if lateSamples == Self.lateLimit { measure(leastLate) }
  }

  /// Takes a round trip.
  private mutating func measure(_ sample: Nanoseconds) {
    (lateSamples, leastLate) = (0, .max)
    if samples < Self.firstSamples {
      samples += 1
      if sample < roundTrip { roundTrip = 0 }
    }
    lastRoundTrip = sample
    // It rises slowly, in case the path has changed.
    leastRoundTrip =
      leastRoundTrip == 0 ? sample : min(sample, leastRoundTrip &+ leastRoundTrip / 1_024)
    SmoothedRoundTrip.add(sample, to: &roundTrip, &deviation)
  }
}

// Watching whether the other end lives. A datagram link does not break: its end is found by asking.
extension Link {
  /// Probes without an answer after which the other end is gone, on a link that loses nothing. Chosen here.
  private static var leastProbes: UInt64 { 5 }

  /// Probes without an answer after which the other end is gone: as many as make it less likely than about
  /// one in 10,000 that all were lost, both ways, at the measured loss p: 5 + 100 p² stays above
  /// ln 10^-4 / ln(1 - (1-p)²) up to p = 0.5.
  var probeLimit: UInt64 { Self.leastProbes + (UInt64(lossShare) &* UInt64(lossShare) &* 100) >> 32 }

  /// Whether the other end may send one more walk now: a bucket that fills over time.
  mutating func payWalk(now: Instant) -> Bool {
    guard walksPaidUntil <= now + HyParView.walkInterval &* HyParView.walkBurst else { return false }
    walksPaidUntil = max(walksPaidUntil, now) + HyParView.walkInterval
    return true
  }

  /// Begins to probe.
  mutating func suspect(now: Instant) {
    guard probes == 0, !owesProbe else { return }
    owesProbe = true
  }

  /// Notes that a probe leaves.
  mutating func didProbe(now: Instant) {
    owesProbe = false
    if probes == 0 { probedAt = now }
    probes = probes == .max ? .max : probes + 1
    nextProbe = now + retryTime
  }

  /// Whether the last probe had its time and no other is left.
  func isGone(now: Instant) -> Bool { UInt64(probes) >= probeLimit && now >= nextProbe }
}
