// The map while writes never pause: hot keys, long values, and heavy key turnover.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite("Tuples under continuing writes")
struct ContinuingWritesTests {
  private let world = World()

  private func value(_ number: Int, length: Int = 2_000) -> [UInt8] {
    Array("\(number) ".utf8) + [UInt8](repeating: 120, count: length)
  }

  @Test(arguments: [(5, 1_200), (255, 1_200), (255, 512)])
  func `a long value arrives whole, whatever room its key leaves`(keyLength: Int, datagramLimit: Int) throws {
    var configuration = World.tuples
    configuration.datagramLimit = datagramLimit
    let members = try world.cluster(3, configuration: configuration)
    let key = String(repeating: "k", count: keyLength)
    for length in [900, 1_100, 2_048, 65_000] {
      try world.publish(key, value(1, length: length), by: members[0])
      #expect(world.run(900) { members.allSatisfy { $0.tuples[key] == value(1, length: length) } })
    }
  }

  @Test func `a writer that outruns its link skips old versions, and is not refused`() throws {
    let members = try world.cluster(2, configuration: World.tuples)
    world.run(1_000)
    world.isLost = { _ in true }
    for number in 1...2_000 { try world.publish("hot", value(number), by: members[0]) }
    world.isLost = { _ in false }
    #expect(world.run(3_000) { members[1].tuples["hot"] == value(2_000) })
    #expect(members[1].counters.tuplesAccepted < 500)
  }

  @Test(arguments: [10, 2_000])
  func `a new member is ready although a key never stops changing`(length: Int) throws {
    let writer = try world.cluster(1, configuration: World.tuples)[0]
    try world.publish("flag", [1], by: writer)
    let newcomer = try world.add(2, configuration: World.tuples)
    world.join(newcomer, [writer.endpoint])
    for number in 0..<1_000 where !newcomer.node.isReady {
      try world.publish("hot", value(number, length: length), by: writer)
      world.run(1)
    }
    #expect(newcomer.node.isReady && newcomer.tuples["flag"] == [1])
  }

  @Test func `a request for a replaced version is answered with the current one`() throws {
    var siege = try TupleSiege()
    let (world, victim) = (siege.world, siege.victim)
    try world.publish("key", [1], by: victim)
    let old = victim.node.tuples.table[0].hash
    try world.publish("key", [2], by: victim)
    let before = victim.counters.tuplesRepaired
    siege.liar.intruder.send(.tuplesWanted([old]), in: world)
    #expect(victim.counters.tuplesRepaired == before + 1)
  }

  @Test func `tombstones neither fill the map nor keep a new member unready`() throws {
    var configuration = World.tuples
    configuration.tuples?.capacity = 256
    let members = try world.cluster(2, configuration: configuration)
    try world.publish("flag", [1], by: members[0])
    for number in 0..<1_000 {
      try world.publish("job/\(number)", [1], by: members[0])
      try world.remove("job/\(number)", by: members[0])
      world.run(2)
    }
    let newcomer = try world.add(3, configuration: configuration)
    world.join(newcomer, [members[0].endpoint])
    #expect(world.run(3_000) { newcomer.node.isReady })
    world.run(3_000)
    for member in members + [newcomer] {
      #expect(member.tuples == ["flag": [1]] && member.counters.tuplesRefusedFull == 0)
    }
  }

  @Test func `a member that holds a removed tuple receives the remade tombstone at once`() throws {
    var siege = try TupleSiege()
    let (world, victim) = (siege.world, siege.victim)
    let removed = siege.tuple("key", [1], ahead: -1_000)
    try world.publish("key", [2], by: victim)
    try world.remove("key", by: victim)
    siege.liar.linger(260_000, in: world)
    try #require(victim.node.tombstoneCount == 0)
    let found = victim.node.links.slot(of: siege.liar.intruder.endpoint)
    let slot = try #require(found)
    victim.node.tuples.links[slot].isReady = true
    let before = victim.counters.tuplesRepaired
    siege.liar.intruder.send(.records([WireRecord(removed)]), in: world)
    #expect(victim.tuples.isEmpty && victim.counters.tuplesRepaired == before + 1)
  }
}
