import Testing

@testable import GrapevineCore

@Suite("A member that is isolated for longer than it remembers members")
struct IsolationTests {
  private let world = World()
  private let members: [Member]

  init() throws {
    var configuration = World.tuples
    configuration.membership?.memory = .seconds(20)
    members = try world.cluster(3, configuration: configuration)
    world.isLost = { $0.source == World.endpoint(3) || $0.destination == World.endpoint(3) }
    world.run(300_000)
  }

  @Test func `stays cut off until it has a neighbour`() {
    #expect(members[2].node.isCutOff && members[0].node.memberCounts.failed == 0)
    world.isLost = { _ in false }
    #expect(world.run(30_000) { members.allSatisfy { $0.node.memberCounts.alive == 3 } })
    #expect(members[2].node.isCutOff == false)
  }

  @Test func `stays cut off until the user forgets the other members`() throws {
    for member in members[2].node.members where member.status == .failed {
      #expect(members[2].node.isCutOff == true)
      try members[2].node.forget(member.id, now: world.now, into: &members[2].effects)
    }
    #expect(members[2].node.isCutOff == false)
  }
}
