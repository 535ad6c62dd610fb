import Testing

@testable import GrapevineCore

@Suite("Members: those that are forgotten")
struct ForgetTests {
  /// Members that have a list of members, and no tuples.
  private static var configuration: Configuration {
    var configuration = World.small
    configuration.membership = MembershipRules()
    configuration.membership?.capacity = 64
    return configuration
  }

  /// A cluster in which one member stopped and was declared to have failed by the others.
  private func clusterWithDead(_ count: Int = 5) throws -> (world: World, living: [Member], dead: Member) {
    let world = World()
    let members = try world.cluster(count, configuration: Self.configuration)
    world.run(3_000)
    let dead = try #require(members.last)
    world.crash(dead)
    let living = Array(members.dropLast())
    #expect(world.run(60_000) { living.allSatisfy { status(of: dead, at: $0) == .failed } })
    return (world, living, dead)
  }

  private func id(_ member: Member) -> StableID { StableID(address: member.endpoint) }

  private func status(of member: Member, at other: Member) -> MemberStatus? {
    other.node.member(id(member))?.status
  }

  private func forget(_ member: Member, by other: Member, in world: World) throws {
    try other.node.forget(id(member), now: world.now, into: &other.effects)
    world.settle(other)
  }

  private func isUnknown(_ member: Member, to others: [Member]) -> Bool {
    others.allSatisfy { other in
      !other.node.members.contains { $0.id == id(member) } && status(of: member, at: other) == nil
        && other.node.memberCounts.failed == 0 && other.node.memberCounts.left == 0
    }
  }

  @Test("a member that one forgets is forgotten by all, and stays so")
  func forgotten() throws {
    let (world, living, dead) = try clusterWithDead()
    try forget(dead, by: living[0], in: world)
    world.run(100)
    #expect(isUnknown(dead, to: living))
    // Tables are compared, and newcomers are told of the members.
    let newcomer = try world.add(9, configuration: Self.configuration)
    world.join(newcomer, [World.endpoint(1)])
    world.run(60_000)
    #expect(isUnknown(dead, to: living + [newcomer]))
    #expect(newcomer.node.memberCounts.alive == 5)
    for member in living {
      let changes = member.events.compactMap { event -> MemberChange? in
        guard case .member(let change, id(dead), _, _) = event else { return nil }
        return change
      }
      #expect(changes.suffix(2) == [.failed, .left], "\(changes)")
      #expect(!member.node.memberSnapshot.members.contains { $0.endpoint == dead.endpoint })
    }
  }

  @Test("a member that was paused while another one was forgotten does not bring it back")
  func stale() throws {
    let world = World()
    let members = try world.cluster(6, configuration: Self.configuration)
    world.run(3_000)
    let (dead, sleeper, awake) = (members[5], members[4], Array(members[..<4]))
    world.crash(sleeper)
    world.crash(dead)
    #expect(world.run(60_000) { awake.allSatisfy { status(of: dead, at: $0) == .failed } })
    try forget(dead, by: awake[0], in: world)
    world.run(1_000)
    sleeper.isRunning = true
    world.run(60_000)
    #expect(awake.allSatisfy { status(of: sleeper, at: $0) == .alive })
    #expect(isUnknown(dead, to: awake))
    #expect(status(of: dead, at: sleeper) != .alive)
  }

  @Test(
    "a forgotten member is listed again when it resumes, and when it restarts", arguments: [true, false])
  func back(isSameRun: Bool) throws {
    let (world, living, dead) = try clusterWithDead()
    try forget(dead, by: living[0], in: world)
    world.run(1_000)
    if isSameRun {
      dead.isRunning = true
    } else {
      let again = try world.add(5, id: 55, configuration: Self.configuration)
      world.join(again, [World.endpoint(1)])
    }
    #expect(world.run(60_000) { living.allSatisfy { status(of: dead, at: $0) == .alive } })
    world.run(60_000)
    #expect(living.allSatisfy { $0.node.memberCounts.alive == 5 && $0.node.memberCounts.failed == 0 })
  }

  @Test("a node that considers a forgotten member alive forgets it once it has failed")
  func behind() throws {
    let world = World()
    let members = try world.cluster(4, configuration: Self.configuration)
    world.run(3_000)
    let (dead, living) = (members[3], Array(members[..<3]))
    world.crash(dead)
    // Nobody has missed it yet but the one that is told so.
    let found = living[0].node.membership.table.find(id(dead).value)
    let place = try #require(found)
    living[0].node.membership.table.update(place) { $0.status = MemberStatus.failed.rawValue }
    try forget(dead, by: living[0], in: world)
    world.run(100)
    #expect(status(of: dead, at: living[1]) == .alive)
    #expect(world.run(60_000) { isUnknown(dead, to: living) })
    world.run(60_000)
    #expect(isUnknown(dead, to: living))
  }

  @Test(
    "only members that failed or left can be forgotten; a living one refutes a request to forget it")
  func living() throws {
    let world = World()
    let members = try world.cluster(3, configuration: Self.configuration)
    world.run(3_000)
    #expect(throws: ForgetError.living) { try forget(members[1], by: members[0], in: world) }
    let stranger = try world.add(9, configuration: Self.configuration)
    #expect(throws: ForgetError.unknownMember) { try forget(stranger, by: members[0], in: world) }
    #expect(throws: ForgetError.notConnected) { try forget(members[0], by: stranger, in: world) }
    let run = members[1].id.value
    try members[0].node.broadcastSystem(now: world.now) { [id = id(members[1]).value] writer in
      writer.write(SystemMessage.forget)
      writer.write(id)
      writer.write(run)
    }
    world.settle(members[0])
    world.run(10_000)
    #expect(members.allSatisfy { $0.node.memberCounts.alive == 3 })
    let place = members[2].node.membership.table.find(id(members[1]).value)
    let isForgotten = members[2].node.membership.table[try #require(place)].isForgotten
    #expect(!isForgotten)
  }

  @Test("a broadcast about the forgotten that is cut short is counted, and nobody is hurt")
  func short() throws {
    let world = World()
    let members = try world.cluster(3, configuration: Self.configuration)
    try members[0].node.broadcastSystem(now: world.now) { $0.write(SystemMessage.forget) }
    world.settle(members[0])
    world.run(1_000)
    #expect(members[1...].allSatisfy { $0.counters.droppedInvalid == 1 && $0.node.memberCounts.alive == 3 })
  }
}
