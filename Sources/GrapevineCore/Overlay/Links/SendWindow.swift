// Flow and congestion control for the frames that are sent on a link.
//
// The receiver reports the highest number and the count of the frames that it has received. From these the sender computes
// the frames in flight and the losses. It keeps no more frames in flight than the receiver's buffer and the path hold.

/// The frames sent on a link, and what their acknowledgements measure.
struct SendWindow: BitwiseCopyable {
  /// Whether frames that elicit an acknowledgement are in flight.
  private(set) var isWaiting = false
  /// Whether acknowledgements may be late, because the other end expects more frames.
  var expectsLateReports = false
  private(set) var nextNumber: UInt16 = 0
  private var lastEliciting: UInt16 = 0
  private var acknowledged: UInt16 = 0
  /// The last report received.
  private(set) var reportedHighest: UInt16 = 0
  private var reportedCount: UInt16 = 0
  private var lastProgress = Instant()

  /// In frames: the congestion window, the receiver's limit, and the end of slow start.
  private(set) var size: Int32 = 0
  private(set) var peerLimit: Int32 = 0
  private(set) var threshold: Int32 = 0
  /// The smoothed share of our frames that is lost, of 65,536.
  var lossShare: UInt32 = 0
  private var lastCut = Instant()

  /// The smoothed time from a frame to its acknowledgement, which may wait at the other end, and its mean deviation; 0
  /// while nothing was measured. `PathTime` has the round trip alone.
  private(set) var roundTrip: Nanoseconds = 0
  private(set) var deviation: Nanoseconds = 0
  /// The least round trip, which is that of an empty path, and the last one measured.
  private var leastRoundTrip: Nanoseconds = 0
  private var lastRoundTrip: Nanoseconds = 0
  /// The shortest round trip among the late reports.
  private var leastLate = Nanoseconds.max
  /// The timed frame: when it was sent, its number, whether there is one, and whether its report is late.
  private var timedAt = Instant()
  private var timedNumber: UInt16 = 0
  private var isTiming = false
  private var isLate = false
  /// Measured round trips, up to `firstSamples`; and consecutive ones with a late report.
  private var samples: UInt8 = 0
  private var lateSamples: UInt8 = 0
}

extension SendWindow {
  /// Frames that may be in flight before anything was measured: RFC 6928's ten, and room for small frames.
  private static var initialWindow: Int32 { 32 }
  /// The window after the worst loss. Chosen here: two acknowledgements' worth.
  private static var leastWindow: Int32 { 32 }
  /// Late reports in a row after which the round trip is assumed to have grown. Chosen here.
  private static var lateLimit: UInt8 { 8 }
  /// Round trips of which the least counts at the beginning. Chosen here.
  private static var firstSamples: UInt8 { 4 }
  /// The time after which a timed frame is ignored: longer than any round trip that links live with.
  private static var timingLimit: Nanoseconds { 5_000_000_000 }
  /// The shortest time after which frames without acknowledgement count as lost; above the delayed
  /// acknowledgement. Chosen here.
  private static var leastRetryTime: Nanoseconds { 100_000_000 }

  /// Starts with the window that the other end announced in its handshake.
  mutating func open(peerLimit: UInt64) {
    self.peerLimit = Int32(min(max(peerLimit, 16), 16_384))
    size = min(Self.initialWindow, self.peerLimit)
    threshold = .max
    (nextNumber, acknowledged) = (1, 0)
  }

  /// Frames in flight that call for an acknowledgement.
  var inFlight: Int {
    isWaiting ? Int(nextNumber &- 1 &- acknowledged) : 0
  }

  /// Whether a frame with payload may leave now.
  var mayPush: Bool { inFlight < Int(min(size, peerLimit)) }

  /// Frames with urgent messages that may be in flight in addition. Chosen here: half of the least receive buffer.
  private static var urgentFrames: Int { 8 }

  /// Whether a frame with urgent messages may leave now.
  var mayHurry: Bool { inFlight < Int(min(size, peerLimit)) + Self.urgentFrames }

  /// When the frames in flight count as lost; `never` without any. A full batch of frames is acknowledged at once.
  var expiresAt: Instant {
    guard isWaiting else { return .never }
    let mayBeLate = expectsLateReports && inFlight < Int(ReceivedFrames.perAcknowledgement)
    return lastProgress + retryTime + (mayBeLate ? DigestPace.longestAcknowledgeDelay : 0)
  }

  /// The time after which silence means loss: RFC 6298 §2's smoothed round trip and four deviations, with a
  /// floor.
  var retryTime: Nanoseconds { max(Self.leastRetryTime, roundTrip &+ 4 &* deviation) }

  /// Whether more than one in 128 of our frames is lost. Chosen here: one lost frame among the last hundred shows. On other
  /// links a missing message is only late: members may delay it for a limit of theirs.
  var losesFrames: Bool { lossShare > 512 }

  /// How much later than others a datagram may arrive: four deviations of the round trip, of which the delay of
  /// acknowledgements is a part, so at most a quarter of it.
  var lateness: Nanoseconds { min(4 &* deviation, roundTrip / 4) }

  /// The time for a question and its answer: the round trip and four deviations; before the first measurement, enough
  /// for most paths.
  var questionTime: Nanoseconds { roundTrip == 0 ? 300_000_000 : roundTrip &+ 4 &* deviation }

  /// Records a sent frame, and whether it elicits an acknowledgement.
  mutating func didSend(eliciting: Bool, now: Instant) {
    let number = nextNumber
    nextNumber &+= 1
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

  /// Whether a report names a frame that was sent, and is not older than the last report.
  func isPlausible(_ highest: UInt16) -> Bool {
    nextNumber &- 1 &- highest < 0x8000 && Int16(bitPattern: highest &- reportedHighest) >= 0
  }

  /// Handles a plausible report.
  ///
  /// - Parameter pathSample: The round trip of a probe that the report answers.
  mutating func onAcknowledge(highest: UInt16, count: UInt16, pathSample: Nanoseconds?, now: Instant) {
    let newly = Int32(highest &- reportedHighest)
    let lost = newly - Int32(count &- reportedCount)
    reportedHighest = highest
    reportedCount = count
    if expectsLateReports {
      isTiming = false
      if let pathSample, lost <= 0 { measure(pathSample) }
    } else if isTiming, Int16(bitPattern: highest &- timedNumber) >= 0 {
      if lost <= 0 { addSample(now.since(timedAt)) }
      isTiming = false
    }
    noteLoss(of: lost, among: newly)
    if lost > 0, isCongested { shrink(now: now) } else { grow(by: newly) }
    guard isWaiting, Int16(bitPattern: highest &- acknowledged) > 0 else { return }
    acknowledged = highest
    lastProgress = now
    if Int16(bitPattern: highest &- lastEliciting) >= 0 { isWaiting = false }
  }

  /// Counts the frames in flight as lost.
  mutating func expire(now: Instant) {
    isWaiting = false
    isLate = isTiming
    // While no round trip was measured, the answer to the first frames may only be far away.
    if roundTrip != 0 { shrink(now: now) }
  }

  /// A report counts for as much as it covers: on an idle link most are of the one frame that arrived, and the
  /// few that report losses cover several frames.
  ///
  /// - Parameter lost: Less than zero when frames that an earlier report counted arrived after it.
  private mutating func noteLoss(of lost: Int32, among sent: Int32) {
    guard sent > 0 else { return }
    let share = Int64(max(-sent, min(lost, sent))) * 65_536 / Int64(sent)
    let weight = Int64(min(sent, 8))
    lossShare = UInt32(max(0, Int64(lossShare) + (share - Int64(lossShare)) * weight / 32))
  }

  /// Slow start to the threshold, then one frame an acknowledgement: RFC 5681 §3.1 in frames.
  private mutating func grow(by frames: Int32) {
    guard !isQueueing else {
      threshold = min(threshold, size)
      return
    }
    size = min(limit, size + (size < threshold ? max(0, frames) : 1))
  }

  /// Multiplicative decrease, once a round trip; 0.7 as in RFC 9438 §4.6.
  private mutating func shrink(now: Instant) {
    guard now >= lastCut + max(roundTrip, 1_000_000) else { return }
    lastCut = now
    size = min(limit, max(Self.leastWindow, size * 7 / 10))
    threshold = size
  }

  /// Handles the time from a frame to the report that covers it.
  ///
  /// A late one may mean that the path is slower than we think, or only that the report before it was lost and the next
  /// one had nothing to report for seconds. So of several late ones in a row the soonest counts.
  private mutating func addSample(_ sample: Nanoseconds) {
    guard isLate, roundTrip != 0 else { return measure(sample) }
    lateSamples += 1
    leastLate = min(leastLate, sample)
    if lateSamples == Self.lateLimit { measure(leastLate) }
  }

  /// Updates the estimates with a measured round trip.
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

// Congestion.
extension SendWindow {
  /// The time for which the receiver's buffer must hold arriving frames while its node does not read. Chosen here:
  /// above the pauses of most schedulers.
  private static var readingPause: Nanoseconds { 25_000_000 }
  /// The time that queues on the way may add to a round trip before the window stops growing. Delayed
  /// acknowledgements add time, too. Chosen here: one and a half times the usual delay of these.
  private static var queueAllowance: Nanoseconds { 60_000_000 }

  /// Frames that may be in flight at most. The receiver's buffer must hold the frames of a pause of its reader, and
  /// not those on a long path. The upper limit is half of the frame numbers.
  private var limit: Int32 {
    let share = min(64, max(Self.readingPause, leastRoundTrip) / Self.readingPause)
    return Int32(min(8_192, UInt64(max(16, peerLimit)) &* share))
  }

  /// Whether a queue on the way grows: the round trip is much longer than the least one. Growing on would end in losses
  /// (as delay-based congestion control, RFC 9406 for the doubling phase).
  var isQueueing: Bool {
    lastRoundTrip > leastRoundTrip &+ leastRoundTrip / 4 &+ Self.queueAllowance
  }

  /// Whether losses mean that the path is full: a queue grows, or more than 2 % are lost, which is more than most bad
  /// paths lose by chance (BBRv2's tolerance, draft-cardwell-iccrg-bbr-congestion-control-02 §2.7).
  var isCongested: Bool { isQueueing || lossShare > 65_536 / 50 }
}
