import Testing

@testable import GrapevineCore

@Suite("Questions of agents to agents")
struct InquiryTests {
  private func cluster() throws -> (world: World, members: [Member]) {
    let world = World()
    for number in 1...3 {
      var configuration = World.small
      configuration.membership = MembershipRules()
      configuration.membership?.capacity = 64
      // The third is a node of an application.
      configuration.answersInquiries = number < 3
      let member = try world.add(number, configuration: configuration)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
    }
    world.run(3_000)
    return (world, world.members)
  }

  @Test("an inquiry reaches agents, and no application")
  func inquiry() throws {
    let (world, members) = try cluster()
    let asked = try Array("x".utf8).withUnsafeBytes {
      try members[0].node.inquire($0, lifetime: .seconds(1), now: world.now)
    }
    world.settle(members[0])
    world.run(100)
    #expect(asked.expected == 2)
    let heard = members[1...].map { member in
      (0..<member.effects.direct.count).map { member.effects.direct.record($0) }
    }
    #expect(heard.map(\.count) == [1, 0] && heard[0].first?.isInquiry == true)
    let call = try #require(heard[0].first?.call)
    _ = try Array("y".utf8).withUnsafeBytes { try members[1].node.answer(call, with: $0, now: world.now) }
    world.settle(members[1])
    world.run(100)
    let answers = (0..<members[0].effects.direct.count).map { members[0].effects.direct.record($0) }
    #expect(answers.map(\.kind) == [.answer] && answers.first?.call == asked.call)
  }

  @Test("a node reports which messages it has")
  func holds() throws {
    let (world, members) = try cluster()
    let sequence = try world.broadcast("hello", from: members[0])
    func holds(_ number: UInt64) -> Bool { members[1].node.holds(number, of: members[0].id) }
    #expect(!holds(sequence))
    world.run(1_000)
    #expect(holds(sequence) && !holds(sequence + 1))
    let backlog = members[0].node.backlog
    #expect(backlog == Backlog())
  }

  @Test("two clusters become one when a member of one meets one of the other")
  func meeting() throws {
    let (world, members) = try cluster()
    let other = try world.add(9, configuration: members[0].node.configuration)
    world.join(other, [])
    world.run(1_000)
    other.node.meet(World.endpoint(2), now: world.now)
    world.settle(other)
    #expect(world.run(20_000) { world.members.allSatisfy { $0.node.memberCounts.alive == 4 } })
    // Links are measured with messages.
    try world.broadcast("hello", from: other)
    world.run(10_000)
    let roundTrips = other.node.roundTrips
    #expect(!roundTrips.isEmpty && roundTrips.values.allSatisfy { $0 >= 2 * world.latency }, "\(roundTrips)")
  }
}
