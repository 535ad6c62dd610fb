import Testing

@testable import GrapevineCore

@Suite("Path: the round trip, and the timeouts that follow from it")
struct RoundTripTests {
  private static let start = Instant(nanoseconds: 1_000_000_000)
  private static let millisecond: Nanoseconds = 1_000_000

  private static func measured(_ milliseconds: [UInt64]) -> RoundTrip {
    var roundTrip = RoundTrip()
    for sample in milliseconds { roundTrip.add(sample * millisecond, now: start) }
    return roundTrip
  }

  @Test func `the timeout follows the round trip and its deviation, with a floor`() {
    #expect(Self.measured([200]).timeout == 600 * Self.millisecond, "RFC 6298 §2.2: R + 4 R/2")
    let steady = [UInt64](repeating: 200, count: 100)
    #expect(Self.measured(steady).timeout == 225 * Self.millisecond, "RFC 9002 §6.1.2: 9/8")
    #expect(Self.measured(steady).answerTime == 425 * Self.millisecond)
    #expect(Self.measured((0..<100).map { $0 % 2 == 0 ? 100 : 300 }).timeout > 500 * Self.millisecond)
    #expect(Self.measured(steady + [UInt64](repeating: 1, count: 200)).timeout == RoundTrip.leastTimeout)
  }

  @Test func `the first sample replaces a guess, and a bound limits the least round trip`() {
    var roundTrip = RoundTrip()
    for bound in [900, 41, 700] as [UInt64] { roundTrip.bound(by: bound * Self.millisecond) }
    #expect(roundTrip.mean == 41 * Self.millisecond && !roundTrip.isMeasured)
    roundTrip.add(120 * Self.millisecond, now: Self.start)
    roundTrip.assume(5 * Self.millisecond)
    #expect(roundTrip.mean == 120 * Self.millisecond && roundTrip.least == 41 * Self.millisecond)
  }

  @Test func `a queue that fills shows, and neither noise nor one late sample does`() {
    #expect(Self.measured([40, 50, 60, 70, 80]).queueing == 30 * Self.millisecond)
    #expect(Self.measured([40, 40, 40, 300]).queueing == 0)
    #expect(Self.measured((0..<50).map { [2, 18, 9, 20, 11][$0 % 5] }).queueing == 0)
  }

  @Test func `a route that has become longer is no queue after two minutes`() {
    var roundTrip = Self.measured([10])
    for second in 1...125 as ClosedRange<UInt64> {
      roundTrip.add(90 * Self.millisecond, now: Self.start + second * 1_000 * Self.millisecond)
      if second == 30 { #expect(roundTrip.queueing == 80 * Self.millisecond) }
    }
    #expect(roundTrip.queueing == 0)
  }

  @Test(arguments: [1, 300, 600] as [UInt64])
  func `both ends know the round trip when their link comes up`(delay: UInt64) throws {
    let world = World()
    world.latency = delay * Self.millisecond
    let members = [try world.add(1), try world.add(2)]
    world.join(members[0], [])
    world.join(members[1], [members[0].endpoint])
    for member in members {
      #expect(world.run(5_000) { member.node.neighbourCount == 1 })
      let mean = try #require(member.node.links.up.first.map { member.node.links[$0].path.roundTrip.mean })
      #expect((2 * world.latency..<2 * world.latency + 3 * Self.millisecond).contains(mean))
    }
  }

  @Test func `both ends of a link measure the path and no pause, idle or busy`() throws {
    let world = World()
    let members = try world.cluster(2)
    world.run(5_000)
    for _ in 0..<40 {
      try world.broadcast("on and on", from: members[0])
      world.run(300)
    }
    for member in members {
      let roundTrip = try #require(member.node.links.up.first.map { member.node.links[$0].path.roundTrip })
      #expect(roundTrip.mean == 2 * world.latency && roundTrip.latest == 2 * world.latency)
    }
  }

  @Test func `a retry doubles its wait up to the limit, and never overflows`() {
    var retry = Retry()
    #expect((0..<5).map { _ in retry.next(timeout: 10, limit: 50) } == [10, 20, 40, 50, 50])
    #expect(retry.wait(timeout: 70, limit: 50) == 70)
    for _ in 0..<300 { retry.fail() }
    #expect(retry.wait(timeout: 10, limit: 1_000) == 1_000)
    retry.reset()
    #expect(retry.wait(timeout: 10) == 10)
  }
}
