// A ready member has the list of members, and so all ephemeral tuples.

import Testing

@testable import GrapevineCore

struct ListReadinessTests {
  private let world = World()

  /// Starts twelve members that each hold a tuple, and a newcomer for each of the numbers.
  private func join(_ numbers: [Int], losing isLost: @escaping (Packet) -> Bool) throws -> [Member] {
    for number in 1...12 {
      let member = try world.add(number, configuration: World.tuples)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
      try #require(world.run(3_000) { member.node.isReady })
      try world.publish("held/\(number)", [1], by: member, lifetime: .ephemeral)
    }
    world.run(30_000)
    world.isLost = isLost
    let newcomers = try numbers.map { try world.add($0, configuration: World.tuples) }
    for (index, member) in newcomers.enumerated() {
      world.join(member, [index == 0 ? World.endpoint(1) : newcomers[0].endpoint])
    }
    return newcomers
  }

  @Test(arguments: [[20], [20, 21, 22]])
  func `newcomers are not ready while the frames with the list are lost`(numbers: [Int]) throws {
    let newcomers = try join(numbers) {
      ($0.source.ipv4 ?? 0) & 0xff < 20 && messages(in: $0.bytes, sender: 1)?.contains(.contents) == true
    }
    func isEarly() -> Bool { newcomers.contains { $0.node.isReady && $0.node.tupleCount < 12 } }
    try #require(world.run(3_000) { newcomers[0].node.hasTuples })
    try #require(newcomers[0].node.tupleCount < 12)
    #expect(!world.run(20_000) { isEarly() })
    world.isLost = { _ in false }
    #expect(world.run(10_000) { isEarly() || newcomers.allSatisfy { $0.node.isReady } } && !isEarly())
  }

  @Test func `the second member is ready after four round trips`() throws {
    world.latency = 150 * World.millisecond
    let members = try (1...2).map { try world.add($0, configuration: World.listed, knowsAddress: true) }
    world.join(members[0], [])
    world.run(6_000)
    world.join(members[1], [members[0].endpoint])
    #expect(world.run(4 * 300 + 50) { members[1].node.isReady })
  }

  /// Isolates the last member, which holds a tuple if the configuration has tuples, until all others suspect it.
  private func suspectLast(of count: Int, configuration: Configuration = World.tuples) throws -> [Member] {
    let members = try world.cluster(count, configuration: configuration)
    if configuration.tuples != nil {
      try world.publish("held", [1], by: members[count - 1], lifetime: .ephemeral)
    }
    world.run(10_000)
    world.isolate(members[count - 1])
    try #require(
      world.run(10_000) { members.dropLast().allSatisfy { $0.node.membership.table.counts.suspect == 1 } })
    return members
  }

  @Test(arguments: [false, true])
  func `a ready newcomer has a suspected member and its tuple`(isRestart: Bool) throws {
    let members = try suspectLast(of: 4)
    let newcomer = try world.add(9, configuration: World.tuples)
    if isRestart { newcomer.node.recall(members[0].node.memberSnapshot) }
    world.join(newcomer, [members[0].endpoint])
    try #require(!world.run(700) { newcomer.node.isReady })
    // Later comparisons lose the frames that name the suspect.
    let isIsolated = world.isLost
    world.isLost = { isIsolated($0) || messages(in: $0.bytes, sender: 1)?.contains(.contents) == true }
    try #require(!world.run(1_000) { newcomer.node.isReady })
    world.isLost = { _ in false }
    #expect(world.run(3_000) { newcomer.node.isReady })
    #expect(newcomer.node.membership.table.livingCount == 5 && newcomer.node.tupleCount == 1)
  }

  @Test func `a ready member counts suspects, so that newcomers wait for them`() throws {
    let members = try suspectLast(of: 4)
    let newcomer = try world.add(9, configuration: World.tuples)
    world.join(newcomer, [members[0].endpoint])
    world.run(500)
    let answers = world.sent.filter { $0.destination == newcomer.endpoint }
      .flatMap { messages(in: $0.bytes, sender: 1) ?? [] }
    #expect(answers.contains { if case .compared(1..., _, 5) = $0 { true } else { false } })
  }

  /// A suspicion that nobody can confirm outlasts the newcomer's own timeouts: 5 s without tuples, else a minute.
  @Test(arguments: [(2, false, 4), (2, true, 16), (5, true, 4)])
  func `a newcomer is ready soon after a suspect is declared failed`(count: Int, hasTuples: Bool, factor: Int)
    throws
  {
    var configuration = World.tuples
    configuration.membership?.suspicionFactor = factor
    if !hasTuples { configuration.tuples = nil }
    let members = try suspectLast(of: count, configuration: configuration)
    let newcomer = try world.add(9, configuration: configuration)
    world.join(newcomer, [members[0].endpoint])
    func hasFailed() -> Bool { members.dropLast().contains { $0.node.membership.table.counts.failed == 1 } }
    #expect(world.run(120_000) { hasFailed() || newcomer.node.isReady } && hasFailed())
    #expect(world.run(2_000) { newcomer.node.isReady })
    #expect(newcomer.node.tupleCount == 0)
  }

  @Test func `a member that restarts during a cut knows that it is cut off`() throws {
    let old = try join([20]) { _ in false }[0]
    world.run(5_000)
    let known = old.node.memberSnapshot
    world.crash(old)
    let next = try world.add(20, id: 99, configuration: World.tuples)
    next.node.recall(known)
    world.isolate(next)
    world.join(next, [])
    expect(next.node.isReady && next.node.isCutOff)
  }

  @Test func `a newcomer on a good network is ready within half a second`() throws {
    let newcomer = try join([20]) { _ in false }[0]
    #expect(world.run(500) { newcomer.node.isReady })
    #expect(newcomer.node.tupleCount == 12)
  }

  @Test func `a newcomer whose list has no room for all becomes ready in the end`() throws {
    _ = try join([]) { _ in false }
    var small = World.tuples
    small.membership?.capacity = 8
    let newcomer = try world.add(20, configuration: small)
    world.join(newcomer, [World.endpoint(1)])
    #expect(world.run(8_000) { newcomer.node.isReady })
  }
}
