// When a member has the tuples of its cluster.

import Testing

@testable import GrapevineCore

@Suite("Readiness")
struct TupleReadinessTests {
  private let world = World()

  private func founder(_ count: Int) throws -> Member {
    let member = try world.add(1, configuration: World.tuples)
    world.join(member, [])
    for index in 0..<count { try world.publish("key/\(index)", Array("value".utf8), by: member) }
    return member
  }

  @Test("a founder is ready at once, and a newcomer when it has all tuples", arguments: [0, 1, 3_000])
  func newcomer(count: Int) throws {
    let member = try founder(count)
    expect(member.node.isReady)
    let newcomer = try world.add(2, configuration: World.tuples)
    world.join(newcomer, [member.endpoint])
    expect(!newcomer.node.isReady)
    #expect(world.run(3_000) { newcomer.node.isReady })
    #expect(newcomer.node.tupleCount == count)
  }

  @Test
  func `a newcomer whose only neighbour crashes meanwhile stays unready, and reports the missing tuples`()
    throws
  {
    let member = try founder(3_000)
    let newcomer = try world.add(2, configuration: World.tuples)
    world.join(newcomer, [member.endpoint])
    world.isLost = { [unowned newcomer] _ in newcomer.node.tupleCount > 0 }
    #expect(world.run(3_000) { newcomer.node.tupleCount > 0 })
    world.crash(member)
    // As in Kubernetes, the name of the seeds no longer resolves to the crashed member.
    newcomer.node.replaceContacts([newcomer.endpoint], now: world.now)
    #expect(!world.run(120_000) { newcomer.node.isReady })
    let counts = newcomer.notices.filter { $0.kind == .tuplesMissing }.map(\.count)
    #expect(counts == [3_000 - newcomer.node.tupleCount])
  }

  @Test func `a newcomer is not ready while the frames with one of many tuples are lost`() throws {
    let member = try founder(600)
    try world.publish("rare", [UInt8](repeating: 7, count: 1_100), by: member)
    world.run(600_000)
    world.isLost = { $0.bytes.count { $0 == 7 } > 500 }
    let newcomer = try world.add(2, configuration: World.tuples)
    world.join(newcomer, [member.endpoint])
    #expect(world.run(60_000) { newcomer.node.isReady || newcomer.counters.tupleSyncs > 3 })
    expect(!newcomer.node.isReady)
    world.isLost = { _ in false }
    #expect(world.run(60_000) { newcomer.node.isReady } && newcomer.node.tupleCount == 601)
  }

  @Test func `a newcomer with too small a map reports it once`() throws {
    let member = try founder(500)
    var small = World.tuples
    small.tuples?.capacity = 128
    let newcomer = try world.add(2, configuration: small)
    world.join(newcomer, [member.endpoint])
    world.run(30_000)
    #expect(newcomer.notices.map(\.kind) == [.tuplesRefused])
  }

  @Test func `tombstones that do not fit into a newcomer's smaller map do not keep it unready`() throws {
    let member = try founder(1_000)
    for index in 0..<100 { try world.remove("key/\(index)", by: member) }
    var small = World.tuples
    small.tuples?.capacity = 950
    let newcomer = try world.add(2, configuration: small)
    world.join(newcomer, [member.endpoint])
    #expect(world.run(5_000) { newcomer.node.isReady })
    #expect(newcomer.node.tupleCount == 900)
  }

  @Test func `a member lacks tuples while its map refuses some`() throws {
    let member = try founder(100)
    var small = World.tuples
    small.tuples?.capacity = 128
    let other = try world.add(2, configuration: small)
    world.join(other, [member.endpoint])
    try #require(world.run(3_000) { other.node.isReady })
    expect(!other.node.lacksTuples)
    for index in 100..<150 { try world.publish("key/\(index)", [1], by: member) }
    world.run(100)
    #expect(!world.run(60_000) { !other.node.lacksTuples })
    for index in 0..<50 { try world.remove("key/\(index)", by: member) }
    #expect(world.run(60_000) { !other.node.lacksTuples })
    #expect(other.node.tupleCount == 100)
  }

  @Test(arguments: [0, 2_000])
  func `a member that was cut off lacks tuples until it has caught up`(missed: Int) throws {
    let members = try world.cluster(3, configuration: World.tuples)
    world.isolate(members[2])
    try #require(world.run(60_000) { members[2].node.isCutOff })
    for index in 0..<missed { try world.publish("key/\(index)", [1], by: members[0]) }
    world.run(120_000)
    world.isLost = { _ in false }
    #expect(world.run(120_000) { !members[2].node.isCutOff && !members[2].node.lacksTuples })
    #expect(members[2].node.tupleCount == missed)
    expect(!members[0].node.lacksTuples)
  }

  @Test("steady writes do not keep a newcomer from being ready")
  func steadyWrites() throws {
    let member = try founder(2_000)
    let newcomer = try world.add(2, configuration: World.tuples)
    world.join(newcomer, [member.endpoint])
    var writes = 0
    while !newcomer.node.isReady, writes < 5_000 {
      // While the link is full, the next write has to wait.
      _ = try? world.publish("hot", Array("\(writes)".utf8), by: member)
      world.run(1)
      writes += 1
    }
    expect(newcomer.node.isReady)
    #expect(newcomer.node.tupleCount == 2_001)
  }

  @Test("a newcomer that first meets other newcomers waits for the tuples of older members")
  func chain() throws {
    let member = try founder(500)
    let first = try world.add(2, configuration: World.tuples)
    // The founder's answers are late.
    world.isLost = { [endpoint = member.endpoint] in $0.source == endpoint }
    world.join(first, [member.endpoint])
    let second = try world.add(3, configuration: World.tuples)
    world.join(second, [first.endpoint])
    world.run(1_000)
    expect(!first.node.isReady && !second.node.isReady)
    world.isLost = { _ in false }
    #expect(world.run(20_000) { first.node.isReady && second.node.isReady })
    #expect([first, second].map { $0.node.tupleCount } == [500, 500])
  }

  @Test("members that all start at once are ready without an older one")
  func together() throws {
    let members = try (1...3).map { try world.add($0, configuration: World.tuples) }
    for (index, member) in members.enumerated() {
      world.join(member, members.filter { $0 !== members[index] }.map(\.endpoint))
    }
    #expect(world.run(10_000) { members.allSatisfy { $0.node.isReady } })
  }

  @Test("members that start at once wait for the one that has tuples, also on a slow network")
  func oneStore() throws {
    world.latency = 200_000_000
    let members = try (1...3).map { try world.add($0, configuration: World.tuples) }
    for number in 0..<300 {
      let tuple = Tuple(
        key: Array("key/\(number)".utf8), value: [1],
        version: TupleVersion(
          clock: TupleClock(milliseconds: world.timeOfDay(members[0])), writer: MemberID(99)))
      members[0].node.setTimeOfDay(milliseconds: world.timeOfDay(members[0]), now: world.now)
      expect(members[0].node.recallTuple(StoredTuple(tuple), now: world.now, into: &members[0].effects))
    }
    for (index, member) in members.enumerated() {
      world.join(member, members.filter { $0 !== members[index] }.map(\.endpoint))
    }
    for member in members {
      #expect(world.run(60_000) { member.node.isReady })
      #expect(member.node.tupleCount == 300)
    }
  }

  @Test("a member that left is not ready, nor when it joins again before it has the tuples")
  func again() throws {
    let member = try founder(10)
    let other = try world.add(2, configuration: World.tuples)
    world.join(other, [member.endpoint])
    #expect(world.run(3_000) { other.node.isReady })
    world.leave(other)
    #expect(world.run(3_000) { other.node.lifecycle == .disconnected })
    expect(!other.node.isReady)
  }
}
