// A machine that is installed anew, with its old name and a new identity.

import Testing

@testable import GrapevineCore

struct IdentityConflictTests {
  private let world = World()

  private func start(_ number: Int, identity: UInt64) throws -> Member {
    let member = try world.add(
      number, id: identity, configuration: World.listing { $0.name = "m\(number)" }, knowsAddress: true,
      authority: PlayedAuthority(identity))
    world.join(member, number == 1 ? [] : [World.endpoint(1)])
    world.run(10_000)
    return member
  }

  @Test func `both ends report the conflict once, and forget resolves it`() throws {
    let members = try (1...3).map { try start($0, identity: UInt64($0)) }
    _ = world.stop(members[2])
    let new = try start(3, identity: 30)
    world.run(60_000)
    #expect(members[0].node.memberCounts.alive == 2)
    #expect(members[0].notices.map(\.name) == ["m3"] && members[0].notices.map(\.kind) == [.identityConflict])
    #expect(new.notices == [Notice(.identityConflict)])
    try members[0].node.forget(StableID(name: "m3"), now: world.now, into: &members[0].effects)
    world.settle(members[0])
    #expect(world.run(120_000) { (members[...1] + [new]).allSatisfy { $0.node.memberCounts.alive == 3 } })
  }
}
