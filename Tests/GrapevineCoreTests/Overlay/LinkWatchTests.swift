import Testing

@testable import GrapevineCore

@Suite("Link: watching whether the other end lives")
struct LinkWatchTests {
  private static let start = Instant(nanoseconds: 1_000_000_000)
  private static let millisecond: Nanoseconds = 1_000_000

  private static func established() -> Link {
    var link = Link()
    link.establish(peerWindow: 1_000, now: start)
    return link
  }

  /// A link over which every `every`-th of our frames was lost for a while; 0 for none.
  private static func worn(every: Int) -> Link {
    var link = established()
    var now = start
    var received: UInt16 = 0
    for frame in 1...2_000 {
      link.didSend(length: 100, hasProbe: false, now: now)
      now = now + millisecond
      if every == 0 || frame % every != 0 { received &+= 1 }
      guard frame % 10 == 0 else { continue }
      _ = link.onAcknowledge(highest: link.sent.nextNumber &- 1, count: received, now: now)
    }
    return link
  }

  @Test("the worse the loss, the more probes: enough for one false alarm in 10,000, up to 50 %")
  func probeLimit() {
    #expect(Self.established().probeLimit == 5)
    #expect(Self.worn(every: 0).probeLimit == 5)
    let limits = [10, 5, 3, 2].map { Self.worn(every: $0).probeLimit }
    #expect(limits == limits.sorted() && limits[0] >= 5 && limits[3] > limits[0])
    for (every, limit) in zip([10, 5, 3, 2], limits) {
      // A probe and its answer, both of which must arrive.
      let silence = 1 - (1 - 1 / Double(every)) * (1 - 1 / Double(every))
      var chance = 1.0
      for _ in 0..<limit { chance *= silence }
      #expect(chance < 3e-4, "1/\(every) lost: \(limit) probes, all lost with \(chance)")
    }
  }

  @Test("whatever share is said to be lost, the limit is bounded")
  func extremeLoss() {
    var link = Self.established()
    link.sent.lossShare = .max
    #expect(link.probeLimit >= 5)
    link.sent.lossShare = 65_536
    #expect(link.probeLimit == 105)
  }

  @Test(
    "a probe has the timeout of the path, and a tenth of a second at least",
    arguments: [(1, 100), (200, 600)])
  func probeTime(roundTrip: UInt64, timeout: UInt64) {
    var link = Self.established()
    link.path.measure(roundTrip * Self.millisecond, now: Self.start)
    #expect(link.probeTime == timeout * Self.millisecond)
  }

  @Test("a frame from the other end ends the probing, and each probe that it missed adds two to the next")
  func answered() {
    var link = Self.established()
    var now = Self.start
    for _ in 0..<4 {
      link.suspect(now: now)
      link.didProbe(now: now)
      now = link.probes.nextAt
      #expect(!link.isGone(now: now))
    }
    link.didReceive(number: 1, now: now)
    #expect(link.probes.count == 0 && !link.probes.isPending && link.probes.nextAt == .never)
    for _ in 0..<5 + 2 * 3 {
      link.didProbe(now: now)
      #expect(!link.isGone(now: now), "the last probe has its time too")
      now = link.probes.nextAt
    }
    #expect(link.isGone(now: now))
  }

  @Test func `on a long path, all probes and the answer to the last one fit into the link's timeout`() {
    var link = Self.established()
    for _ in 0..<50 { link.path.measure(1_200 * Self.millisecond, now: Self.start) }
    var (now, last) = (Self.start, Self.start)
    while !link.isGone(now: now) {
      link.didProbe(limit: 5_000 * Self.millisecond, now: now)
      (last, now) = (now, link.probes.nextAt)
    }
    #expect(link.probes.count == 5 && now.since(Self.start) <= 5_000 * Self.millisecond)
    #expect(now.since(last) > 1_200 * Self.millisecond)
  }

  @Test("a neighbour that dies in silence is found dead after five probes, in about two seconds")
  func idle() throws {
    let world = World()
    let members = try world.cluster(2)
    world.run(10_000)
    world.crash(members[1])
    let (mark, start) = (world.sent.count, world.now)
    let isFound = world.run(5_000) { members[0].node.neighbourCount == 0 }
    #expect(isFound)
    let milliseconds = world.now.since(start) / Self.millisecond
    #expect((1_000...2_200).contains(milliseconds), "\(milliseconds) ms")
    let words = world.sent[mark...].flatMap { messages(in: $0.bytes, sender: 1) ?? [] }
    let probes = words.count { $0 == .probe }
    #expect(probes == 5)
    #expect(members[0].events.last == .neighbourDown(members[1].id, members[1].endpoint, .timedOut))
  }

  @Test("with traffic it is found within a second")
  func busy() throws {
    let world = World()
    let members = try world.cluster(2)
    world.run(10_000)
    world.crash(members[1])
    let start = world.now
    try world.broadcast("anybody?", from: members[0])
    let isFound = world.run(5_000) { members[0].node.neighbourCount == 0 }
    let milliseconds = world.now.since(start) / Self.millisecond
    #expect(isFound && (500...1_000).contains(milliseconds), "\(milliseconds) ms")
  }

  @Test("on idle links too, little of such loss is taken for death")
  func lossyAndIdle() throws {
    var drops: UInt64 = 0
    for seed in UInt64(1)...15 {
      let world = World()
      let members = try world.cluster(2)
      var generator = Generator(seed: seed)
      world.isLost = { _ in generator.chance(0.3) }
      world.run(600_000)
      drops += members[0].counters.linksDown
      let slot = members[0].node.links.slot(of: members[1].endpoint)
      let link = members[0].node.links[try #require(slot)]
      #expect(link.phase == .up && (0.1...0.55).contains(Double(link.sent.lossShare) / 65_536))
    }
    #expect(drops <= 4, "\(drops) in 150 minutes")
  }

  @Test(
    "ten minutes at 30 % loss: the link lives", arguments: 1...4 as ClosedRange<UInt64>)
  func lossy(seed: UInt64) throws {
    let world = World()
    let members = try world.cluster(2)
    var generator = Generator(seed: seed)
    world.isLost = { _ in generator.chance(0.3) }
    for number in 0..<600 {
      try world.broadcast("\(number)", from: members[number % 2])
      world.run(1_000)
    }
    #expect(members.map(\.counters.linksDown) == [0, 0])
    #expect(members.allSatisfy { $0.node.neighbourCount == 1 && $0.deliveries.count >= 299 })
  }
}
