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

  @Test func `a newcomer does not wait for the verdict on suspected members`() throws {
    let members = try world.cluster(5, configuration: World.listed)
    world.run(10_000)
    members[3...].forEach(world.crash)
    try #require(world.run(10_000) { members[0].node.membership.table.counts.suspect == 2 })
    world.run(20)
    let newcomer = try world.add(9, configuration: World.listed)
    world.join(newcomer, [members[0].endpoint])
    #expect(world.run(300) { newcomer.node.isReady })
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
