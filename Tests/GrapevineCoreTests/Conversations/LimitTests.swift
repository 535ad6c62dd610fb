import Testing

@testable import GrapevineCore

@Suite("Limits of what a node sends")
struct LimitTests {
  private static func limited(_ rate: Int?, link: Int? = nil) -> Configuration {
    var configuration = World.small
    configuration.membership = MembershipRules()
    configuration.membership?.capacity = 64
    configuration.sending.rate = rate
    configuration.sending.linkRate = link
    // Neighbours say up to a second later that they have a message. Until then it takes room.
    if rate == 1_000_000 { configuration.logBytes = 1 << 20 }
    return configuration
  }

  /// Broadcasts messages as fast as the node takes them.
  private func broadcast(_ count: Int, bytes: Int, from member: Member, in world: World) throws {
    var sent = 0
    while sent < count {
      do {
        let text = "\(sent)"
        try world.broadcast(text + String(repeating: "-", count: bytes - text.utf8.count), from: member)
        sent += 1
      } catch BroadcastError.wouldBlock {
        world.run(20)
      }
    }
  }

  /// The most bytes with headers that left a member in any second, to one address or to all.
  private func most(_ world: World, from member: Member, to destination: Endpoint? = nil) -> Int {
    var (first, sum, most) = (0, 0, 0)
    let packets = world.sent.filter {
      $0.source == member.endpoint && (destination == nil || $0.destination == destination)
    }
    for packet in packets {
      sum += packet.bytes.count + SendingRules.headers
      while packet.arrival.since(packets[first].arrival) >= World.second {
        sum -= packets[first].bytes.count + SendingRules.headers
        first += 1
      }
      most = max(most, sum)
    }
    return most
  }

  @Test(arguments: [20_000, 100_000, 1_000_000])
  func `no second has more than the limit, and every message arrives`(rate: Int) throws {
    let world = World()
    let members = try world.cluster(4, configuration: Self.limited(rate))
    let count = rate / 50
    try broadcast(count, bytes: 200, from: members[0], in: world)
    #expect(world.run(60_000) { members.dropFirst().allSatisfy { $0.deliveries.count == count } })
    for member in members {
      #expect(most(world, from: member) <= rate)
      #expect(member.gaps.isEmpty && member.counters.linksDown == 0 && member.counters.suspicions == 0)
    }
    // The member with the most copies to send sets the pace.
    #expect(members.contains { most(world, from: $0) > rate * 3 / 4 })
  }

  @Test func `a link has no more than its own limit, and others go on`() throws {
    let world = World()
    let members = try world.cluster(4, configuration: Self.limited(nil, link: 100_000))
    try broadcast(1_000, bytes: 200, from: members[0], in: world)
    #expect(world.run(60_000) { members.dropFirst().allSatisfy { $0.deliveries.count == 1_000 } })
    for member in members.dropFirst() {
      #expect(most(world, from: members[0], to: member.endpoint) <= 100_000)
    }
  }

  @Test func `messages pass by a large one, which goes on all the same`() throws {
    let world = World()
    let members = try world.cluster(3, configuration: Self.limited(100_000))
    try world.broadcast(large: World.bytes(400_000), from: members[0])
    world.run(1_000)
    for number in 0..<20 {
      try world.broadcast("\(number)", from: members[0])
      #expect(world.run(60) { members[1].texts.last == "\(number)" && members[2].texts.last == "\(number)" })
    }
    // Of a flood of messages the large one still has its share.
    let before = members[0].counters.fragmentsSent
    for _ in 0..<40 { try broadcast(50, bytes: 400, from: members[0], in: world) }
    #expect(members[0].counters.fragmentsSent > before + 10)
    #expect(world.run(60_000) { members[2].deliveries.contains { $0.payload.count == 400_000 } })
    #expect(most(world, from: members[0]) <= 100_000)
  }

  @Test func `a crash is noticed while all is sent that may be`() throws {
    let world = World()
    let members = try world.cluster(4, configuration: Self.limited(50_000))
    try world.broadcast(large: World.bytes(4_000_000), from: members[0])
    world.run(2_000)
    world.crash(members[3])
    #expect(
      world.run(20_000) {
        members[0].node.members.contains { $0.run == members[3].id && $0.status == .failed }
      })
    #expect(members[..<3].allSatisfy { $0.counters.linksDown <= 1 && $0.counters.refutations == 0 })
  }

  @Test func `other limits count at once, and none is as none from the start`() throws {
    let world = World()
    let members = try world.cluster(2, configuration: Self.limited(20_000))
    try world.broadcast(large: World.bytes(1_000_000), from: members[0])
    world.run(1_000)
    #expect(members[0].node.backlog.linksAtLimit == 1)
    try members[0].node.setLimits(SendingRules())
    #expect(world.run(2_000) { members[1].deliveries.count == 1 })
    var wrong = SendingRules()
    wrong.rate = 1
    #expect(throws: ConfigurationError.self) { try members[0].node.setLimits(wrong) }
  }

  @Test func `a node that must wait sleeps until it may go on`() throws {
    let world = World()
    let members = try world.cluster(2, configuration: Self.limited(100_000))
    try world.broadcast(large: World.bytes(1_000_000), from: members[0])
    let before = members[0].flushes
    world.run(1_000)
    #expect(members[0].flushes - before < 400)
  }
}
