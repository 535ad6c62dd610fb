import Testing

@testable import GrapevineCore

/// A sender that fills its window in each round trip.
private struct Sender {
  var path = Path()
  var now = Instant(nanoseconds: 1_000_000_000)

  var datagrams: Int { path.windowSize / 1_200 }

  /// One round trip, whose datagrams are reported in four parts.
  mutating func round(milliseconds: UInt64 = 40, sharers: Int = 1, lost: (_ sent: Int) -> Int = { _ in 0 }) {
    let sent = max(1, datagrams)
    let all = lost(sent)
    path.didSend(bytes: sent * 1_200, now: now)
    for part in 0..<4 {
      now = now + milliseconds * 250_000
      let (count, lost) = (sent * (part + 1) / 4 - sent * part / 4, all * (part + 1) / 4 - all * part / 4)
      path.measure(milliseconds * 1_000_000, now: now)
      path.didResolve(
        Path.Outcome(bytes: count * 1_200, count: count, lost: lost), sharers: sharers, now: now)
    }
  }
}

@Suite("Path: the congestion window and pacing")
struct CongestionTests {
  @Test func `the window begins with ten datagrams, and doubles in each round trip`() {
    var sender = Sender()
    #expect(sender.datagrams == 10)
    for _ in 0..<3 { sender.round() }
    #expect(sender.datagrams == 80 && sender.path.inFlight == 0)
  }

  @Test func `a window that is not used does not grow`() {
    var sender = Sender()
    for _ in 0..<100 {
      sender.path.didSend(bytes: 1_200, now: sender.now)
      sender.now = sender.now + 40_000_000
      sender.path.didResolve(Path.Outcome(bytes: 1_200, count: 1), now: sender.now)
    }
    #expect(sender.datagrams == 10)
  }

  @Test func `a loss in a queue cuts the window once in a round trip`() {
    var sender = Sender()
    for _ in 0..<3 { sender.round() }
    sender.round(milliseconds: 120)
    let before = sender.datagrams
    sender.round(milliseconds: 120) { _ in 4 }
    #expect(sender.datagrams == before * 7 / 10)
  }

  @Test(arguments: [(1, 4), (2, 2), (5, 1)])
  func `paths that share a queue share the floor of four datagrams`(sharers: Int, floor: Int) {
    var sender = Sender()
    sender.round()
    for _ in 0..<60 { sender.round(milliseconds: 120, sharers: sharers) { _ in 1 } }
    #expect(sender.datagrams == floor)
  }

  @Test(arguments: [1, 5])
  func `losses that do not depend on the rate do not keep the window small`(percent: Int) {
    var (sender, generator) = (Sender(), Generator(seed: 1))
    for _ in 0..<20 where sender.datagrams < 1_000 {
      sender.round { sent in (0..<sent).count { _ in generator.below(100) < percent } }
    }
    #expect(sender.datagrams >= 1_000)
  }

  @Test(arguments: [1, 2, 4])
  func `a longer route with jitter and 3 % loss counts as a queue for seconds, not minutes`(sharers: Int) {
    var (sender, generator, sent) = (Sender(), Generator(seed: 1), 0)
    sender.path.measure(200_000, now: sender.now)
    for _ in 0..<200 where sender.datagrams < 32 {
      sender.round(milliseconds: 80 + UInt64(generator.below(6)), sharers: sharers) { count in
        sent += count
        return sent / 33 - (sent - count) / 33
      }
    }
    #expect(sender.datagrams >= 32 && sender.path.roundTrip.least >= 80_000_000)
  }

  @Test(arguments: [(200, 10), (120, 20)] as [(UInt64, Int)])
  func `a full queue is not taken for a longer route`(milliseconds: UInt64, lossInterval: Int) {
    var (sender, sent) = (Sender(), 0)
    sender.round()
    for _ in 0..<250 {
      sender.round(milliseconds: milliseconds) { count in
        sent += count
        return sent / lossInterval - (sent - count) / lossInterval
      }
    }
    #expect(sender.datagrams == 4 && sender.path.roundTrip.least == 40_000_000)
  }

  @Test func `a random loss of 5 % rarely delays the start of a transfer`() {
    let slow = (0..<200).count { seed in
      var (sender, generator) = (Sender(), Generator(seed: UInt64(seed)))
      for _ in 0..<6 { sender.round { sent in (0..<sent).count { _ in generator.below(100) < 5 } } }
      return sender.datagrams < 640
    }
    #expect(slow <= 4)
  }

  @Test(arguments: [true, false])
  func `datagrams that arrive late do not make random loss look like a policer`(isRandom: Bool) {
    var (path, sent, now) = (Path(), SentFrames(), Instant(nanoseconds: 1_000_000_000))
    var (level, highest, count) = (LossLevel(), UInt16(0), UInt16(0))
    sent.open(peerLimit: 1_000)
    path.measure(40_000_000, now: now)
    /// Sends frames for one round trip, and reports them in two steps, so that the missing frames count as lost.
    func round(frames: Int, lacking: Int) -> [Path.Outcome] {
      for _ in 0..<frames { sent.didSendSilent() }
      (highest, count) = (highest + UInt16(frames), count + UInt16(frames - lacking))
      return (0..<2).compactMap { _ in
        now = now + 60_000_000
        return sent.onReport(highest: highest, count: count, on: path, now: now)?.outcome
      }
    }
    func judge(_ outcomes: [Path.Outcome]) -> LossLevel.Verdict {
      var sum = Path.Outcome(bytes: 0, count: 0)
      for outcome in outcomes {
        (sum.count, sum.lost, sum.hidden) = (
          sum.count + outcome.count, sum.lost + outcome.lost, sum.hidden + outcome.hidden
        )
      }
      return level.add(sum, isSlow: true, ceiling: 0.06, roundTrip: 40_000_000, now: now)
    }
    // At the full rate, 15 frames are lost and 20 are late. Those arrive while the sender halves its rate.
    #expect(judge(round(frames: 300, lacking: 35)) != .none)
    _ = round(frames: 50, lacking: -20)
    let verdict = judge(round(frames: 150, lacking: isRandom ? 8 : 0))
    #expect((verdict == .ambient) == isRandom)
  }

  @Test func `where a third is lost at any rate, the window stays modest`() {
    var (sender, generator, sum) = (Sender(), Generator(seed: 1), 0)
    for _ in 0..<400 {
      sender.round { sent in (0..<sent).count { _ in generator.below(3) == 0 } }
      sum += sender.datagrams
    }
    #expect((20...64).contains(sum / 400))
  }

  @Test func `behind a policer the window stays near what passes`() {
    var (sender, sent, lost) = (Sender(), 0, 0)
    for round in 0..<500 {
      sender.round { count in
        if round >= 100 { (sent, lost) = (sent + count, lost + max(0, count - 100)) }
        return max(0, count - 100)
      }
    }
    #expect(lost * 100 < sent * 5 && sent - lost > 400 * 75, "\(lost) of \(sent)")
  }

  @Test func `a window after the first one is spread over the round trip`() {
    var sender = Sender()
    for _ in 0..<4 { sender.round() }
    let start = sender.now
    var burst = 0
    while sender.path.room > 0 {
      if !sender.path.maySend(now: sender.now) { sender.now = sender.path.resumesAt }
      sender.path.didSend(bytes: 1_200, now: sender.now)
      if sender.now == start { burst += 1 }
    }
    #expect((2...12).contains(burst) && (15_000_000...20_000_000).contains(sender.now.since(start)))
  }
}
