import Testing

@testable import GrapevineCore

extension Link {
  /// Sends frames while they are admitted, and returns how many.
  fileprivate mutating func fill(length: Int, now: Instant) -> Int {
    var count = 0
    while admit(.messages, now: now) == .messages {
      didSend(length: length, hasProbe: wantsProbe(now: now), now: now)
      count += 1
    }
    return count
  }

  /// Handles a report on all frames up to `highest`, of which so many were lost in all.
  mutating func report(_ highest: UInt16, lost: UInt16 = 0, now: Instant) {
    _ = onAcknowledge(highest: highest, count: highest &- lost, now: now)
  }
}

@Suite("Link: flow control")
struct LinkTests {
  private static let start = Instant(nanoseconds: 1_000_000_000)
  private static let millisecond: Nanoseconds = 1_000_000

  private static func established(window: UInt64 = 1_000) -> Link {
    var link = Link()
    link.establish(peerWindow: window, now: start)
    link.path.assume(10 * millisecond)
    return link
  }

  @Test(
    "the other end's window is kept within reason",
    arguments: [(0, 16), (16, 16), (17, 17), (16_384, 16_384), (16_385, 16_384), (.max, 16_384)]
      as [(UInt64, Int32)])
  func peerWindow(claimed: UInt64, kept: Int32) {
    #expect(Self.established(window: claimed).sent.peerLimit == kept)
  }

  @Test("frames in flight close the window, and an acknowledgement opens it")
  func window() {
    var link = Self.established()
    #expect(link.fill(length: 1_172, now: Self.start) == 10)
    link.report(5, now: Self.start + Self.millisecond)
    #expect(link.sent.inFlight == 5 && link.path.inFlight == 6_000)
    #expect(link.path.windowSize == 18_000, "slow start: a byte acknowledged, a byte more")
    #expect(link.path.roundTrip.mean == Self.millisecond)
    link.report(10, now: Self.start + 2 * Self.millisecond)
    #expect(link.sent.inFlight == 0 && link.path.inFlight == 0)
  }

  @Test("short frames are limited by the other end's buffer, which need not hold those on a long path")
  func shortFrames() {
    var link = Self.established(window: 16)
    #expect(link.fill(length: 20, now: Self.start) == 16)
    link.path.assume(100 * Self.millisecond)
    #expect(link.fill(length: 20, now: Self.start) == 64)
  }

  @Test("a round trip longer than the first timeout is measured all the same")
  func longRoundTrip() {
    var link = Self.established()
    link.didSend(length: 100, hasProbe: true, now: Self.start)
    for step in 1...5 as ClosedRange<UInt64> {
      link.didTimeOut(now: Self.start + step * 100 * Self.millisecond)
    }
    link.report(1, now: Self.start + 540 * Self.millisecond)
    #expect(link.path.roundTrip.mean == 540 * Self.millisecond && link.probeTime > 1_000 * Self.millisecond)
  }

  @Test("only frames with a probe are timed, so a report that has waited does not make a link slow")
  func lateReport() {
    var link = Self.established()
    link.didSend(length: 100, hasProbe: true, now: Self.start)
    link.didSend(length: 100, hasProbe: false, now: Self.start + 1)
    link.report(2, now: Self.start + 4_000 * Self.millisecond)
    #expect(!link.path.roundTrip.isMeasured && link.path.inFlight == 0)
  }

  @Test("frames that elicit nothing are not waited for")
  func silent() {
    var link = Self.established()
    for _ in 0..<100 { link.didSendSilent(length: 20) }
    #expect(link.sent.inFlight == 0 && link.reportDeadline(delay: 0) == .never)
    link.didSend(length: 100, hasProbe: false, now: Self.start)
    #expect(link.sent.inFlight == 1)
  }

  @Test("numbers wrap around at 2^16 without anything in flight getting lost")
  func wrap() {
    var (link, now, isRight) = (Self.established(), Self.start, true)
    for _ in 0..<9_000 {
      for _ in 0..<8 { link.didSend(length: 1_172, hasProbe: link.wantsProbe(now: now), now: now) }
      isRight = isRight && link.sent.inFlight == 8
      now = now + Self.millisecond
      link.report(link.sent.nextNumber &- 1, now: now)
      isRight = isRight && link.sent.inFlight == 0 && link.path.inFlight == 0
    }
    #expect(isRight && link.sent.lossShare == 0 && link.path.roundTrip.mean == Self.millisecond)
  }

  @Test("a missing frame is lost after three later ones and a quarter of a round trip, and a late one is not")
  func thresholds() {
    var (missing, roundTrip) = (MissingFrames(), RoundTrip())
    roundTrip.assume(40 * Self.millisecond)
    func report(lacking: Int, among frames: Int, at milliseconds: UInt64) -> Int {
      missing.add(lacking, among: frames, roundTrip, now: Self.start + milliseconds * Self.millisecond).lost
    }
    #expect(report(lacking: 2, among: 5, at: 0) == 0 && report(lacking: -1, among: 5, at: 9) == 0)
    #expect(report(lacking: 0, among: 1, at: 10) == 1)
    #expect(report(lacking: 1, among: 2, at: 100) == 0 && report(lacking: 0, among: 2, at: 139) == 0)
    #expect(report(lacking: 0, among: 0, at: 140) == 1)
  }

  @Test("silence leads to probes at doubling intervals, and the window opens with their answer")
  func silence() {
    var (link, now, waits) = (Self.established(), Self.start, [UInt64]())
    _ = link.fill(length: 1_172, now: now)
    for _ in 0..<3 {
      waits.append(link.reportDeadline(delay: 0).since(now) / Self.millisecond)
      now = link.reportDeadline(delay: 0)
      link.didReceive(number: 1, now: now)
      link.didTimeOut(now: now)
      #expect(link.watch.needsProbe && link.admit(.messages, now: now).isEmpty)
      link.didSend(length: 8, hasProbe: true, now: now)
    }
    #expect(waits == [30, 60, 100])
    link.report(13, lost: 12, now: now + 10 * Self.millisecond)
    #expect(link.admit(.messages, now: now) == .messages && link.path.inFlight == 0)
  }

  @Test("a report that a later one has overtaken hides no loss")
  func overtaken() {
    var link = Self.established()
    for _ in 0..<20 { link.didSend(length: 100, hasProbe: false, now: Self.start) }
    link.report(10, now: Self.start + 1)
    let older = link.sent.onReport(highest: 10, count: 9, on: link.path, now: Self.start + 2)
    #expect(older?.missing == nil)
  }

  @Test("reports that cannot be are ignored")
  func implausible() {
    var link = Self.established()
    for _ in 0..<20 { link.didSend(length: 100, hasProbe: false, now: Self.start) }
    link.report(10, now: Self.start + 1)
    let before = (link.path.windowSize, link.path.inFlight)
    // Beyond the last frame sent; older than the last report.
    for highest in [21, 22, 1_000, 0x7fff, 9, 0, 0xffff, 0x8014] as [UInt16] {
      _ = link.onAcknowledge(highest: highest, count: 500, now: Self.start + 2)
      #expect(link.sent.inFlight == 10 && (link.path.windowSize, link.path.inFlight) == before)
    }
  }

  @Test("whatever is reported, the window stays in its bounds and nothing is negative")
  func anyReports() {
    var (generator, link, now) = (Generator(seed: 12), Self.established(), Self.start)
    for step in 0..<50_000 {
      now = now + UInt64(generator.below(3_000_000))
      let count = UInt16(generator.below(65_536))
      switch generator.below(5) {
      case 0: link.didSend(length: generator.below(2_048), hasProbe: generator.chance(0.5), now: now)
      case 1: link.didSendSilent(length: 20)
      case 2: link.didTimeOut(now: now)
      case 3:
        _ = link.onAcknowledge(
          highest: link.sent.nextNumber &- UInt16(generator.below(40)), count: count, now: now)
      default: _ = link.onAcknowledge(highest: UInt16(generator.below(65_536)), count: count, now: now)
      }
      guard (4_800...1 << 20).contains(link.path.windowSize), link.sent.isWaiting || link.path.inFlight == 0
      else {
        Issue.record("step \(step): window \(link.path.windowSize), \(link.path.inFlight) in flight")
        return
      }
    }
  }

  @Test("acknowledgements are delayed, but not for more than sixteen frames")
  func owing() {
    var link = Self.established()
    link.received.acknowledge(after: 40, now: Self.start)
    #expect(link.received.acknowledgeAt == Self.start + 40)
    for _ in 0..<14 { link.received.acknowledge(after: 40, now: Self.start + 10) }
    #expect(link.received.acknowledgeAt == Self.start + 40)
    link.received.acknowledge(after: 40, now: Self.start + 11)
    #expect(link.received.acknowledgeAt == Self.start + 11)
  }

  @Test("the highest number received is kept in the order of the circle")
  func received() {
    var link = Self.established()
    for number in [65_530, 65_535, 2, 65_534, 1] as [UInt16] {
      link.didReceive(number: number, now: Self.start)
    }
    #expect(link.received.highest == 2)
    #expect(link.received.count == 5)
  }
}
