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

  /// Starts a member without a name.
  @discardableResult
  private func start(_ number: Int, id: UInt64, seeds: [Int], in world: World) throws -> Member {
    let member = try world.add(number, id: id, configuration: World.tuples, knowsAddress: true)
    world.join(member, seeds.map(World.endpoint))
    return member
  }

  /// Three members without names. The first is the seed of all.
  private func production(in world: World, memory: Duration = .seconds(86_400)) throws -> [Member] {
    var configuration = World.tuples
    configuration.membership?.memory = memory
    let members = try world.cluster(3, configuration: configuration)
    world.run(3_000)
    return members
  }

  @Test(arguments: [1, 3], [20, 86_400])
  func `clusters without names stay apart until the user joins them`(address: Int, memory: Int) throws {
    let world = World()
    let members = try production(in: world, memory: .seconds(memory))
    let staging = try start(11, id: 11, seeds: [], in: world)
    world.crash(members[address - 1])
    world.run(70_000)
    try start(address, id: 12, seeds: [11], in: world)
    world.sent = []
    world.run(120_000)
    #expect(members[1].node.memberCounts.alive == 2 && staging.node.memberCounts.alive == 2)
    #expect(members.contains { $0.notices.contains { $0.kind == .addressReused } })
    // Each of two members tries its absent seed once a second.
    #expect(world.sent.count { $0.handshake == MessageKind.hello } < 2 * 120 + 100)
    members[1].node.meet(World.endpoint(address), now: world.now)
    #expect(world.run(10_000) { members[1].node.memberCounts.alive == 4 })
  }

  @Test func `another cluster may reuse several addresses at once`() throws {
    let world = World()
    let members = try production(in: world)
    try start(11, id: 11, seeds: [], in: world)
    for address in [1, 3] {
      world.crash(members[address - 1])
      world.run(30_000)
      try start(address, id: 20 + UInt64(address), seeds: [11], in: world)
    }
    world.run(120_000)
    #expect(members[1].node.memberCounts.alive == 1)
  }

  @Test func `a member that restarts with its data does not follow its seed's address into another cluster`()
    throws
  {
    let world = World()
    let members = try production(in: world)
    let staging = try start(11, id: 11, seeds: [], in: world)
    let disk = world.stop(members[1], isKill: true)
    world.crash(members[0])
    try start(1, id: 12, seeds: [11], in: world)
    let again = try world.start(2, id: 13, with: disk, World.tuples, contacts: [World.endpoint(1)])
    world.run(120_000)
    #expect(again.node.memberCounts.alive == 2 && staging.node.memberCounts.alive == 2)
  }

  @Test(arguments: [false, true], [false, true])
  func `a first member that restarts empty is found at once`(isKill: Bool, hasNewMember: Bool) throws {
    let world = World()
    let members = try production(in: world)
    _ = world.stop(members[0], isKill: isKill)
    let again = try start(1, id: 11, seeds: [], in: world)
    if hasNewMember { try start(4, id: 4, seeds: [1], in: world) }
    #expect(world.run(2_500) { again.node.memberCounts.alive == (hasNewMember ? 4 : 3) })
  }

  @Test func `members without names find each other after all have restarted, one at a new address`() throws {
    let world = World()
    let disks = try production(in: world).map { world.stop($0, isKill: true) }
    var members = try (0...1).map {
      try world.start($0 + 1, id: UInt64($0) + 11, with: disks[$0], World.tuples)
    }
    world.run(5_000)
    members.append(try world.start(9, id: 13, with: disks[2], World.tuples))
    #expect(world.run(5_000) { members.allSatisfy { $0.node.memberCounts.alive == 3 } })
  }

  @Test
  func `a member finds the last survivor, which has restarted and remembers only a member that is gone`()
    throws
  {
    let world = World()
    let members = try production(in: world)
    let disk = world.stop(members[1])
    world.leave(members[2])
    world.run(2_000)
    let job = try start(4, id: 4, seeds: [1], in: world)
    world.run(2_000)
    world.crash(job)
    let survivor = try world.start(1, id: 11, with: world.stop(members[0], isKill: true), World.tuples)
    _ = try world.start(2, id: 12, with: disk, World.tuples)
    #expect(world.run(30_000) { survivor.node.memberCounts.alive == 2 })
  }

  @Test func `a member that left returns without seeds to one that has restarted since`() throws {
    let world = World()
    let members = try production(in: world)
    world.leave(members[2])
    world.run(2_000)
    let disk = world.stop(members[1])
    let again = try world.start(1, id: 11, with: world.stop(members[0]), World.tuples)
    again.node.order.ownRuns.add(members[0].node.identity.value)
    world.run(5_000)
    try start(4, id: 4, seeds: [1], in: world)
    world.run(5_000)
    let returned = try world.start(2, id: 12, with: disk, World.tuples)
    #expect(world.run(2_000) { returned.node.memberCounts.alive == 3 })
  }

  @Test func `a new address of a seed's name is joined, although a lost member had it`() throws {
    let world = World()
    let members = try production(in: world)
    try start(11, id: 11, seeds: [], in: world)
    world.crash(members[2])
    try start(3, id: 12, seeds: [11], in: world)
    world.run(60_000)
    #expect(members[1].node.memberCounts.alive == 2)
    members[1].node.replaceContacts([1, 3].map(World.endpoint), now: world.now)
    #expect(world.run(60_000) { members[1].node.memberCounts.alive == 4 })
  }

  @Test func `the longest CHALLENGE is at most three times as long as its HELLO`() throws {
    let world = World()
    for number in 1...9 { try start(number, id: UInt64(number), seeds: [1, 2, 3, 4, 5], in: world) }
    world.run(10_000)
    try start(10, id: 10, seeds: [9], in: world)
    world.run(1_000)
    let lengths = world.sent.filter { $0.handshake == MessageKind.challenge }.map(\.bytes.count)
    #expect(lengths.max() == 68 && 68 <= 3 * (Frame.openHeader + Hello.length))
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
