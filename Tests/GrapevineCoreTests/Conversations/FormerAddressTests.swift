import Testing

@testable import GrapevineCore

@Suite("The address of a lost member")
struct FormerAddressTests {
  private func add(
    _ name: String, at number: Int, id: UInt64, to world: World, through contact: Int? = nil,
    cluster: String = ""
  ) throws -> Member {
    var configuration = World.listing { $0.name = name }
    configuration.clusterName = cluster
    let member = try world.add(number, id: id, configuration: configuration)
    world.join(member, contact.map { [World.endpoint($0)] } ?? [])
    world.run(1_000)
    return member
  }

  /// Two members, of which the second is gone.
  private func loseOne(in world: World) throws -> Member {
    let first = try add("x1", at: 1, id: 1, to: world)
    let second = try add("x2", at: 2, id: 2, to: world, through: 1)
    #expect(first.node.memberCounts.alive == 2)
    world.crash(second)
    #expect(world.run(40_000) { first.node.memberCounts.failed == 1 })
    return first
  }

  @Test(arguments: ["", "shop"])
  func `a member of another cluster that has it is left alone, and people are told`(name: String) throws {
    let world = World()
    let first = try loseOne(in: world)
    _ = try add("y1", at: 3, id: 3, to: world, cluster: name)
    let other = try add("y2", at: 2, id: 4, to: world, through: 3, cluster: name)
    world.run(120_000)
    #expect(first.node.memberCounts.alive == 1 && other.node.memberCounts.alive == 2)
    #expect(first.notices.map(\.kind) == [.addressReused])
  }

  @Test func `a new member that answers there before the news of its start is not reported`() throws {
    let world = World()
    let first = try loseOne(in: world)
    let new = try add("x3", at: 2, id: 3, to: world)
    try #require(world.run(120_000) { !first.node.membership.leads.unlisted.isEmpty })
    new.node.meet(first.endpoint, now: world.now)
    world.run(60_000)
    #expect(first.node.memberCounts.alive == 2 && !first.notices.contains { $0.kind == .addressReused })
  }

  @Test func `strangers are still reported after any number of others`() {
    var strangers = KnownStrangers()
    let atOnce = (1...100).count { strangers.add(World.endpoint($0), now: Instant()) }
    let hourly = (101...200).count {
      strangers.add(World.endpoint($0), now: Instant(nanoseconds: UInt64($0) * 3_600 * World.second))
    }
    #expect(atOnce == 16 && hourly == 100)
  }

  /// Ends a member, which starts again and knows the others only from its earlier run.
  private func restart(_ member: Member, id: UInt64, in world: World) throws -> Member {
    let memory = member.node.memberSnapshot
    world.crash(member)
    let again = try world.add(1, id: id, configuration: World.listing { $0.name = "x1" })
    again.node.recall(memory)
    again.node.rejoin(now: world.now, into: &again.effects)
    world.settle(again)
    return again
  }

  @Test
  func `a member that starts again leaves one of another cluster alone, too`() throws {
    let world = World()
    let first = try loseOne(in: world)
    _ = try add("y1", at: 3, id: 3, to: world)
    let other = try add("y2", at: 2, id: 4, to: world, through: 3)
    let again = try restart(first, id: 6, in: world)
    world.run(120_000)
    #expect(again.node.memberCounts.alive <= 1 && other.node.memberCounts.alive == 2)
    #expect(again.notices.map(\.kind) == [.addressReused])
  }

  @Test
  func `members that all start again find each other`() throws {
    let world = World()
    let first = try loseOne(in: world)
    let second = try add("x2", at: 2, id: 5, to: world)
    let again = try restart(first, id: 6, in: world)
    #expect(world.run(5_000) { again.node.memberCounts.alive == 2 && second.node.memberCounts.alive == 2 })
    #expect(again.notices.isEmpty)
  }

  @Test
  func `a member that comes back there is found, though nobody told it of the others`() throws {
    let world = World()
    let first = try loseOne(in: world)
    let again = try add("x2", at: 2, id: 5, to: world)
    #expect(world.run(120_000) { first.node.memberCounts.alive == 2 && again.node.memberCounts.alive == 2 })
    #expect(first.notices.isEmpty)
  }
}
