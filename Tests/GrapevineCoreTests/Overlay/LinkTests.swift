import Testing

@testable import GrapevineCore

@Suite("Link: flow control")
struct LinkTests {
  private static let start = Instant(nanoseconds: 1_000_000_000)
  private static let millisecond: Nanoseconds = 1_000_000

  private static func established(window: UInt64 = 1_000) -> Link {
    var link = Link()
    link.establish(peerWindow: window, now: start)
    return link
  }

  @Test(
    "the other end's window is kept within reason",
    arguments: [(0, 16), (16, 16), (17, 17), (16_384, 16_384), (16_385, 16_384), (.max, 16_384)]
      as [(UInt64, Int32)])
  func peerWindow(claimed: UInt64, kept: Int32) {
    let link = Self.established(window: claimed)
    #expect(link.window.peerLimit == kept)
    #expect(link.window.size == min(32, kept))
  }

  @Test("frames under way close the window, and an acknowledgement opens it")
  func window() {
    var link = Self.established()
    for sent in 0..<32 {
      #expect(link.window.mayPush && link.window.inFlight == sent)
      link.window.didSend(eliciting: true, now: Self.start)
    }
    #expect(!link.window.mayPush)
    link.onAcknowledge(highest: 10, count: 10, now: Self.start + Self.millisecond)
    #expect(link.window.inFlight == 22 && link.window.mayPush)
    #expect(link.window.size == 42, "slow start: a frame acknowledged, a frame more")
    #expect(link.window.roundTrip == Self.millisecond)
    link.onAcknowledge(highest: 32, count: 32, now: Self.start + 2 * Self.millisecond)
    #expect(link.window.inFlight == 0)
  }

  @Test("a round trip longer than the first patience is measured all the same")
  func longRoundTrip() {
    var link = Self.established()
    link.window.didSend(eliciting: true, now: Self.start)
    for step in 1...5 as ClosedRange<UInt64> {
      link.expireFrames(now: Self.start + step * 100 * Self.millisecond)
    }
    link.onAcknowledge(highest: 1, count: 1, now: Self.start + 540 * Self.millisecond)
    #expect(link.window.roundTrip == 540 * Self.millisecond)
    #expect(link.window.retryTime > 1_000 * Self.millisecond)
  }

  /// Sends one frame, long after the last one. Its report comes after so many milliseconds.
  private static func exchange(_ link: inout Link, _ round: UInt64, milliseconds: UInt64) {
    let now = start + round * 10_000 * millisecond
    link.window.didSend(eliciting: true, now: now)
    link.expireFrames(now: now + min(milliseconds * millisecond, link.window.retryTime))
    let number = link.window.nextNumber - 1
    link.onAcknowledge(highest: number, count: number, now: now + milliseconds * millisecond)
  }

  @Test("a report that comes late because another one was lost does not make a link slow")
  func lateReport() {
    var link = Self.established()
    for round in 1...40 as ClosedRange<UInt64> {
      // Also the first one: the next ones put it right.
      Self.exchange(&link, round, milliseconds: round % 4 == 1 ? 4_000 : 90)
      if round > 1 { #expect(link.window.retryTime < 300 * Self.millisecond, "\(round)") }
    }
  }

  @Test("a path that has become slower is measured anew after some late reports")
  func slowerPath() {
    var link = Self.established()
    for round in 1...20 as ClosedRange<UInt64> { Self.exchange(&link, round, milliseconds: 10) }
    for round in 21...40 as ClosedRange<UInt64> { Self.exchange(&link, round, milliseconds: 900) }
    #expect(link.window.roundTrip > 500 * Self.millisecond && link.window.retryTime > 900 * Self.millisecond)
  }

  @Test("frames that elicit nothing are not waited for")
  func silent() {
    var link = Self.established()
    for _ in 0..<100 { link.window.didSend(eliciting: false, now: Self.start) }
    #expect(link.window.inFlight == 0 && link.window.mayPush)
    link.window.didSend(eliciting: true, now: Self.start)
    #expect(link.window.inFlight == 1)
  }

  @Test("numbers wrap around at 2^16 without anything under way getting lost")
  func wrap() {
    var link = Self.established()
    var now = Self.start
    var received: UInt16 = 0
    for round in 0..<9_000 {
      for _ in 0..<8 { link.window.didSend(eliciting: true, now: now) }
      received &+= 8
      #expect(link.window.inFlight == 8)
      now = now + Self.millisecond
      link.onAcknowledge(highest: link.window.nextNumber &- 1, count: received, now: now)
      guard link.window.inFlight == 0, link.window.size >= 32 else {
        Issue.record("round \(round): \(link.window.inFlight) under way, window \(link.window.size)")
        return
      }
    }
    #expect(link.window.size == 1_000, "nothing was lost, so the window grew to what the other end takes")
  }

  @Test("a loss shrinks the window once a round trip, and not below its least")
  func loss() {
    var link = Self.established()
    var now = Self.start
    var received: UInt16 = 0
    for _ in 0..<40 {
      for _ in 0..<20 { link.window.didSend(eliciting: true, now: now) }
      received &+= 20
      now = now + Self.millisecond
      link.onAcknowledge(highest: link.window.nextNumber &- 1, count: received, now: now)
    }
    let grown = link.window.size
    #expect(grown > 500)
    for _ in 0..<20 { link.window.didSend(eliciting: true, now: now) }
    now = now + 10 * Self.millisecond
    link.onAcknowledge(highest: link.window.nextNumber &- 11, count: received &+ 5, now: now)
    #expect(link.window.size == grown * 7 / 10)
    link.onAcknowledge(highest: link.window.nextNumber &- 1, count: received &+ 10, now: now)
    #expect(link.window.size == grown * 7 / 10, "one cut a round trip")
    for _ in 0..<40 {
      link.window.didSend(eliciting: true, now: now)
      link.window.didSend(eliciting: true, now: now)
      now = now + 10 * Self.millisecond
      received &+= 1
      link.onAcknowledge(highest: link.window.nextNumber &- 1, count: received, now: now)
    }
    #expect(link.window.size == 32)
  }

  @Test("silence counts as loss, and lets sending go on")
  func forgiveness() {
    var link = Self.established()
    for _ in 0..<32 { link.window.didSend(eliciting: true, now: Self.start) }
    link.expireFrames(now: Self.start + (link.window.retryTime - 1))
    #expect(!link.window.mayPush)
    link.expireFrames(now: Self.start + link.window.retryTime)
    #expect(link.window.mayPush && link.window.inFlight == 0)
  }

  @Test("reports that cannot be are ignored")
  func implausible() {
    var link = Self.established()
    for _ in 0..<20 { link.window.didSend(eliciting: true, now: Self.start) }
    link.onAcknowledge(highest: 10, count: 10, now: Self.start + 1)
    let (window, roundTrip) = (link.window.size, link.window.roundTrip)
    // Beyond the last frame sent; older than the last report.
    for highest in [21, 22, 1_000, 0x7fff, 9, 0, 0xffff, 0x8014] as [UInt16] {
      link.onAcknowledge(highest: highest, count: 500, now: Self.start + 2)
      #expect(link.window.inFlight == 10 && link.window.size == window && link.window.roundTrip == roundTrip)
    }
  }

  @Test("whatever is reported, the window stays in its bounds and nothing is negative")
  func anyReports() {
    var generator = Generator(seed: 12)
    var link = Self.established()
    var now = Self.start
    for step in 0..<50_000 {
      now = now + UInt64(generator.below(3_000_000))
      switch generator.below(4) {
      case 0: link.window.didSend(eliciting: generator.chance(0.7), now: now)
      case 1: link.expireFrames(now: now)
      case 2:
        link.onAcknowledge(
          highest: link.window.nextNumber &- UInt16(generator.below(40)),
          count: UInt16(generator.below(65_536)),
          now: now)
      default:
        link.onAcknowledge(
          highest: UInt16(generator.below(65_536)), count: UInt16(generator.below(65_536)), now: now)
      }
      let isSane = (16...1_000).contains(link.window.size) && (0...65_535).contains(link.window.inFlight)
      guard isSane else {
        Issue.record("step \(step): window \(link.window.size), \(link.window.inFlight) under way")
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
