// The frames sent on a link: which are in flight, which are timed, and how many were lost.
//
// The receiver reports the highest number and the count of the frames that it has received. It may delay that, except for a
// frame with a PROBE. So the sender adds a probe when it needs a report soon, and times only such frames.

/// The numbers of a link's frames, and the reports on them.
struct SentFrames: BitwiseCopyable {
  private(set) var nextNumber: UInt16 = 0
  /// Whether frames that elicit a report are in flight; the last of them, and the frame before the first.
  private(set) var isWaiting: Bool = false
  private var lastEliciting: UInt16 = 0
  private var acknowledged: UInt16 = 0
  /// The last report received.
  private(set) var reportedHighest: UInt16 = 0
  private var reportedCount: UInt16 = 0
  /// The frames that the receiver's buffer holds for this node.
  private(set) var peerLimit: Int32 = 0
  /// What the receiver has added to its last report.
  var grant: WindowGrant = WindowGrant()
  /// The smoothed share of our frames that is lost, of 65,536.
  var lossShare: UInt32 = 0
  private var missing: MissingFrames = MissingFrames()

  /// The frames with a probe that are in flight, as a ring.
  private var marks: Marks = Marks()
  private var firstMark: UInt8 = 0
  private var markCount: UInt8 = 0
  /// The last frame with a probe, and the bytes in flight behind it.
  private var lastMarked: UInt16 = 0
  private var unmarkedBytes: Int32 = 0
  /// The last frame with a fragment of a large message.
  private var lastFragment: UInt16 = 0

  /// Whether a waiting fragment goes before messages. Without such turns, a transfer would time out in a long flood.
  var isFragmentOverdue: Bool { nextNumber &- lastFragment >= Agenda.turnFrames }

  /// Records that the next frame has a fragment.
  mutating func didAddFragment() { lastFragment = nextNumber }

  /// A frame with a probe, and those that were sent at the same instant behind it.
  private struct Mark: BitwiseCopyable {
    var sentAt: Instant = Instant()
    var number: UInt16 = 0
    var through: UInt16 = 0
  }

  /// Eight marks. `InlineArray` would need macOS 26.
  private struct Marks: BitwiseCopyable {
    private var times: SIMD8<UInt64> = SIMD8()
    private var numbers: SIMD16<UInt16> = SIMD16()

    var count: Int { times.scalarCount }

    subscript(index: Int) -> Mark {
      get {
        Mark(sentAt: Instant(nanoseconds: times[index]), number: numbers[index], through: numbers[index + 8])
      }
      set {
        times[index] = newValue.sentAt.nanoseconds
        numbers[index] = newValue.number
        numbers[index + 8] = newValue.through
      }
    }
  }

  /// What a report says.
  struct Report {
    /// The frames that it covers for the first time, and how many of these it lacks; negative when late ones have arrived.
    var frames: Int
    var missing: Int
    var outcome: Path.Outcome
    /// The round trip, if it was measured.
    var sample: Nanoseconds?
  }

  /// The time for which the receiver's buffer must hold arriving frames while its node does not read. Chosen here:
  /// above the pauses of most schedulers.
  static var readingPause: Nanoseconds { 20_000_000 }
  /// The most frames in flight: a quarter of the frame numbers.
  static var greatestWindow: Int { 16_384 }

  init() {}

  /// Starts with the window that the other end announced in its handshake.
  mutating func open(peerLimit: UInt64) {
    self.peerLimit = Int32(min(max(peerLimit, 16), UInt64(Self.greatestWindow)))
    (nextNumber, acknowledged) = (1, 0)
  }

  /// The frames in flight, while any of them elicits a report.
  var inFlight: Int { isWaiting ? Int(nextNumber &- 1 &- acknowledged) : 0 }

  /// Whether the receiver has room for a frame, beyond `extra` ones. Its buffer must hold the frames of a pause of its reader,
  /// and not those on a long path.
  @inline(__always)
  func hasRoom(extra: Int = 0, on path: Path) -> Bool {
    // A long frame counts as the datagrams that it replaces.
    let frames = max(inFlight, grant.longest > 0 ? path.inFlight / CongestionWindow.datagram : 0) &- extra
    guard frames >= nearLimit else { return true }
    let limit: UInt64 = max(UInt64(peerLimit), UInt64(grant.datagrams))
    return frames < min(Self.greatestWindow, Int(limit &* path.roundTrip.least / Self.readingPause))
  }

  /// The frames in flight on a short path. There they may all wait in the buffer, so a quarter of a grant stays free for others.
  var nearLimit: Int { max(Int(peerLimit), Int(grant.datagrams) &* 3 / 4) }

  /// Returns the datagrams in a nanosecond that a grant allows on a path.
  static func rate(granted: Int, _ roundTrip: RoundTrip) -> Double {
    Double(granted) / Double(max(1, min(readingPause, roundTrip.least / 3 * 4)))
  }

  /// Whether a report is due at once.
  var awaitsProbe: Bool { markCount > 0 }

  /// Whether more than one in 128 of our frames is lost. Chosen here: one lost frame among the last hundred shows. On other
  /// links a missing message is only late: members may delay it for a limit of theirs.
  var losesFrames: Bool { lossShare > 512 }

  /// Whether the next frame with payload should carry a probe: about four in a window do, once half of it is in flight. Where
  /// an eighth of the frames is lost, all do, or the window would often wait for a timeout.
  @inline(__always)
  func needsProbe(on path: Path) -> Bool {
    let (next, quarter) = (CongestionWindow.datagram, path.windowSize / 4)
    if path.inFlight &+ next >= 2 &* quarter, Int(unmarkedBytes) &+ next >= quarter || lossShare > 8_192 {
      return true
    }
    // Otherwise one in a round trip keeps it measured. Each makes its datagram longer, and so ends a batch of equal ones.
    return isWaiting && !awaitsProbe && nextNumber &- lastMarked >= ReceivedFrames.perAcknowledgement
  }

  /// Records a frame that elicits no report.
  mutating func didSendSilent() { nextNumber &+= 1 }

  /// Records a frame that elicits a report.
  @inline(__always)
  mutating func didSend(bytes: Int, hasProbe: Bool, now: Instant) {
    let number = nextNumber
    nextNumber &+= 1
    if !isWaiting {
      (isWaiting, acknowledged, lastMarked, unmarkedBytes) = (true, number &- 1, number &- 1, 0)
    }
    lastEliciting = number
    unmarkedBytes &+= Int32(truncatingIfNeeded: bytes)
    if hasProbe { (lastMarked, unmarkedBytes) = (number, 0) }
    if hasProbe {
      // With a full ring, the latest probe counts: the others may be lost.
      markCount = min(markCount + 1, UInt8(marks.count))
      marks[index(ofMark: markCount - 1)] = Mark(sentAt: now, number: number, through: number)
    } else if markCount > 0, marks[index(ofMark: markCount - 1)].sentAt == now {
      marks[index(ofMark: markCount - 1)].through = number
    }
  }

  private func index(ofMark position: UInt8) -> Int { Int(firstMark &+ position) % marks.count }

  /// Handles a report.
  ///
  /// - Returns: Nil when it names a frame that was not sent, or is older than the last report.
  mutating func onReport(highest: UInt16, count: UInt16, on path: Path, now: Instant) -> Report? {
    guard nextNumber &- 1 &- highest < 0x8000, Int16(bitPattern: highest &- reportedHighest) >= 0 else {
      return nil
    }
    // Of two reports with the same highest number, the older one counts fewer frames.
    guard highest != reportedHighest || Int16(bitPattern: count &- reportedCount) >= 0 else { return nil }
    let frames = Int(highest &- reportedHighest)
    let lacked = frames - Int(count &- reportedCount)
    (reportedHighest, reportedCount) = (highest, count)
    noteLoss(of: lacked, among: frames)
    let surplus: Int = missing.surplus
    let (lost, missedAt) = missing.add(lacked, among: frames, path.roundTrip, now: now)
    let outcome = Path.Outcome(
      bytes: release(through: highest, of: path.inFlight), count: frames,
      missing: min(max(0, lacked), frames), lost: lost, hidden: surplus - missing.surplus, missedAt: missedAt)
    let sample = takeSample(highest, isComplete: lacked <= 0, now: now)
    return Report(frames: frames, missing: lacked, outcome: outcome, sample: sample)
  }

  /// Returns the bytes of the frames up to `highest`. Their lengths are not kept, so each counts with the mean.
  private mutating func release(through highest: UInt16, of bytes: Int) -> Int {
    guard isWaiting, Int16(bitPattern: highest &- acknowledged) > 0 else { return 0 }
    let (covered, all) = (Int(highest &- acknowledged), Int(lastEliciting &- acknowledged))
    acknowledged = highest
    if Int16(bitPattern: highest &- lastMarked) > 0 { lastMarked = highest }
    isWaiting = covered < all
    let released = isWaiting ? bytes * covered / all : bytes
    unmarkedBytes = min(unmarkedBytes, Int32(clamping: bytes - released))
    return released
  }

  /// Removes the marks that a report covers, and returns the round trip if the report answers one of them at once.
  private mutating func takeSample(_ highest: UInt16, isComplete: Bool, now: Instant) -> Nanoseconds? {
    var sample: Nanoseconds?
    while markCount > 0, Int16(bitPattern: highest &- marks[index(ofMark: 0)].number) >= 0 {
      let mark = marks[index(ofMark: 0)]
      let isAnswer = highest == mark.number || isComplete && Int16(bitPattern: mark.through &- highest) >= 0
      sample = isAnswer ? now.since(mark.sentAt) : nil
      (firstMark, markCount) = (firstMark &+ 1, markCount - 1)
    }
    return sample
  }

  /// A report counts for as much as it covers: on an idle link most are of the one frame that arrived, and the
  /// few that report losses cover several frames.
  private mutating func noteLoss(of lost: Int, among sent: Int) {
    guard sent > 0 else { return }
    let share = max(-sent, min(lost, sent)) * 65_536 / sent
    lossShare = UInt32(max(0, Int(lossShare) + (share - Int(lossShare)) * min(sent, 8) / 32))
  }
}
