import Testing

@testable import GrapevineCore

@Suite("Urgent messages")
struct UrgentTests {
  private static func limited(_ rate: Int?) -> Configuration {
    var configuration = World.small
    configuration.logBytes = 1 << 20
    configuration.logMessages = 8_192
    configuration.sequenceWindow = 4_096
    configuration.sending.rate = rate
    return configuration
  }

  private func broadcast(urgent text: String, from member: Member, in world: World) throws {
    _ = try Array(text.utf8).withUnsafeBytes { bytes in
      try member.node.broadcast(urgent: bytes, now: world.now)
    }
    world.settle(member)
  }

  /// Members in a row: each but the ends has two neighbours.
  private func chain(_ count: Int, _ configuration: Configuration, in world: World) throws -> [Member] {
    for number in 1...count { try world.add(number, configuration: configuration) }
    for (place, member) in world.members.enumerated() {
      let others = [place - 1, place + 1].filter { (0..<count).contains($0) }
      member.node.assume(
        others.map { (world.members[$0].id, world.members[$0].endpoint) }, now: world.now,
        into: &member.effects)
      world.settle(member)
    }
    world.run(1_000)
    return world.members
  }

  @Test func `one is taken where no other message is`() throws {
    let world = World()
    let members = try chain(2, Self.limited(20_000), in: world)
    #expect(throws: BroadcastError.wouldBlock) {
      for _ in 0..<1_000 { try world.broadcast(String(repeating: "x", count: 1_000), from: members[0]) }
    }
    try broadcast(urgent: "stop", from: members[0], in: world)
    world.run(200)
    #expect(members[1].texts.contains("stop") && members[1].texts.count < 50)
  }

  @Test func `one passes by a large message within two round trips, at every member on its way`() throws {
    let world = World()
    world.latency = 5 * World.millisecond
    let members = try chain(4, Self.limited(1_000_000), in: world)
    try world.broadcast(large: World.bytes(8_000_000), from: members[0])
    world.run(3_000)
    for number in 0..<20 {
      try broadcast(urgent: "stop \(number)", from: members[0], in: world)
      // A round trip takes 10 ms, and the farthest member is three links away.
      world.run(16)
      #expect(members.dropFirst().allSatisfy { $0.texts.last == "stop \(number)" })
      world.run(50)
    }
    #expect(world.run(60_000) { members[3].deliveries.contains { $0.payload.count == 8_000_000 } })
  }

  @Test func `one passes by messages, all of which arrive once, and none is taken for lost`() throws {
    let world = World()
    let members = try chain(3, Self.limited(50_000), in: world)
    // A link between the ends would be a faster way, which the tree rightly grafts.
    world.isLost = { Set([$0.source, $0.destination]) == [members[0].endpoint, members[2].endpoint] }
    for number in 0..<2_000 {
      try world.broadcast("\(number) " + String(repeating: ".", count: 100), from: members[0])
    }
    world.run(100)
    try broadcast(urgent: "stop", from: members[0], in: world)
    world.run(5)
    #expect(members[2].texts.last == "stop" && members[2].deliveries.count < 200)
    #expect(world.run(60_000) { members[2].deliveries.count == 2_001 })
    let repairs = members.reduce(0) { $0 + $1.counters.repairs }
    #expect(repairs == 0, "\(repairs) repairs, \(members.map(\.counters.requestsSent)) requests")
    #expect(members[2].gaps.isEmpty && Set(members[2].texts).count == 2_001)
  }

  @Test func `the longest one fits, and of too many the rest travel like others`() throws {
    let world = World()
    let members = try chain(2, Self.limited(nil), in: world)
    let limit = members[0].node.configuration.payloadLimit
    try broadcast(urgent: String(repeating: "!", count: limit), from: members[0], in: world)
    #expect(throws: BroadcastError.tooLarge(limit: limit)) {
      try broadcast(urgent: String(repeating: "!", count: limit + 1), from: members[0], in: world)
    }
    for number in 0..<200 {
      _ = try Array("\(number)".utf8).withUnsafeBytes { bytes in
        try members[0].node.broadcast(urgent: bytes, now: world.now)
      }
    }
    world.settle(members[0])
    #expect(world.run(1_000) { members[1].deliveries.count == 201 })
  }
}
