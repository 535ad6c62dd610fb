// Removals over restarts: what was removed stays removed, what was written stays, and memories of removals go.

import Testing

@testable import GrapevineCore

@Suite("Tuples over restarts")
struct TupleHistoryTests {
  private static let horizon = 240
  private let world = World()
  private let configuration: Configuration

  init() {
    var configuration = World.tuples
    configuration.tuples?.horizon = .seconds(Self.horizon)
    self.configuration = configuration
  }

  private func cluster(_ count: Int) throws -> [Member] {
    for number in 1...count {
      let member = try world.add(number, configuration: configuration, knowsAddress: true)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
    }
    world.run(2_000)
    return world.members
  }

  private func restart(_ member: Member, _ number: Int, id: UInt64) throws -> Member {
    try world.start(number, id: id, with: world.stop(member), configuration)
  }

  @Test(
    "a tuple removed while a member was away stays removed, though all others were restarted",
    arguments: [false, true])
  func rollingRestart(haveStores: Bool) throws {
    var members = try cluster(4)
    try world.publish("removed", [1], by: members[0])
    try world.publish("kept", [1], by: members[1])
    world.run(90_000)
    let away = world.stop(members[3])
    try world.remove("removed", by: members[0])
    world.run(UInt64(Self.horizon) * 500)
    for index in 0..<3 {
      if haveStores {
        members[index] = try restart(members[index], index + 1, id: UInt64(100 + index))
      } else {
        _ = world.stop(members[index])
        members[index] = try world.add(
          index + 1, id: UInt64(100 + index), configuration: configuration, knowsAddress: true)
        world.join(members[index], (1...3).filter { $0 != index + 1 }.map(World.endpoint))
      }
      world.run(1_500)
    }
    world.run(UInt64(Self.horizon) * 750)
    let returned = try world.start(4, id: 104, with: away, configuration)
    world.run(60_000)
    for member in members[..<3] + [returned] {
      #expect(member.text("removed") == nil && member.text("kept") != nil)
    }
  }

  @Test func `a member that stopped while its clock was ahead brings no removed tuple back`() throws {
    let members = try cluster(4)
    try world.publish("removed", [1], by: members[0])
    try world.publish("kept", [1], by: members[1])
    world.run(90_000)
    members[3].clockError = 3_600_000
    world.run(90_000)
    let away = world.stop(members[3])
    #expect(away.history.sharedAt.milliseconds <= world.timeOfDay(members[0]))
    try world.remove("removed", by: members[0])
    world.run(UInt64(Self.horizon) * 1_250)
    let returned = try world.start(4, id: 104, with: away, configuration)
    world.run(60_000)
    for member in members[..<3] + [returned] {
      #expect(member.text("removed") == nil && member.text("kept") != nil)
    }
  }

  @Test(
    "a write survives on the only member that has it and was away for long, though others were there all the time"
  )
  func lostStore() throws {
    let members = try cluster(3)
    try world.publish("k", Array("old".utf8), by: members[0])
    world.run(90_000)
    let third = world.stop(members[2])
    try world.publish("k", Array("new".utf8), by: members[0])
    world.run(20_000)
    let first = world.stop(members[0])
    // The second member has lost its disk.
    _ = world.stop(members[1])
    let back = try world.start(3, id: 13, with: third, configuration)
    let fresh = try world.add(2, id: 12, configuration: configuration, knowsAddress: true)
    world.join(fresh, [back.endpoint])
    world.run(UInt64(Self.horizon) * 1_000)
    let returned = try world.start(1, id: 11, with: first, configuration)
    world.run(60_000)
    #expect([back, fresh, returned].map { $0.text("k") } == ["new", "new", "new"])
  }

  @Test func `members that restart before their network find each other, though a round trip takes 1.2 s`()
    throws
  {
    let disks = try cluster(2).map { world.stop($0, isKill: true) }
    (world.latency, world.isLost) = (600_000_000, { _ in true })
    let members = try (1...2).map {
      try world.start($0, id: UInt64(10 + $0), with: disks[$0 - 1], configuration)
    }
    world.run(60_000)
    world.isLost = { _ in false }
    #expect(world.run(60_000) { members.allSatisfy { $0.node.neighbourCount == 1 } })
  }

  @Test("tombstones are dropped within 250 s, also when a member was restarted with its store meanwhile")
  func released() throws {
    var members = try cluster(3)
    try world.publish("k", [1], by: members[0])
    world.run(1_000)
    try world.remove("k", by: members[1])
    world.run(30_000)
    #expect(members[0].node.removals?.count == 1)
    members[2] = try restart(members[2], 3, id: 13)
    world.run(220_000)
    #expect(members.map { $0.node.tombstoneCount } == [0, 0, 0])
    #expect(members[0].node.removals == nil)
  }

  /// In 0.4.0 each run then waited a whole horizon for a member that it might not know of, as in `--life --seed 81392`.
  @Test
  func `tombstones are dropped within 250 s after a deploy in which members stopped while another was away`()
    throws
  {
    var configuration = configuration
    configuration.tuples?.horizon = .seconds(86_400)
    var members = try world.cluster(3, configuration: configuration)
    try world.publish("k", [1], by: members[0])
    world.run(60_000)
    let disks = members.map { world.stop($0) }
    members = try (0..<3).map { try world.start($0 + 1, id: UInt64(11 + $0), with: disks[$0], configuration) }
    for member in members { world.join(member, members.map(\.endpoint)) }
    world.run(30_000)
    try world.remove("k", by: members[0])
    world.run(250_000)
    #expect(members.map { $0.node.memberCounts.alive } == [3, 3, 3])
    #expect(members.map { $0.node.tombstoneCount } == [0, 0, 0])
  }

  @Test("a newcomer whose clock is behind as well does not outvote the time of the stores")
  func newcomerAfterPowerCut() throws {
    var members = try cluster(3)
    try world.publish("k", [1], by: members[0])
    world.run(60_000)
    let disks = members.map { world.stop($0, isKill: true) }
    let behind: Int64 = -180_000
    // The newcomer is there first: each returning member meets it before the others.
    let newcomer = try world.add(4, configuration: configuration, knowsAddress: true)
    newcomer.clockError = behind
    world.join(newcomer, [])
    for index in 0..<3 {
      members[index] = try world.start(
        index + 1, id: UInt64(100 + index), with: disks[index], configuration, clockError: behind)
      world.join(members[index], [World.endpoint(4)])
    }
    world.run(3_000)
    try world.publish("k", [2], by: members[0])
    world.run(1_000)
    try world.remove("k", by: members[1])
    for member in members + [newcomer] {
      world.run(3_000)
      member.clockError = 0
    }
    world.run(60_000)
    #expect((members + [newcomer]).map { $0.text("k") } == [nil, nil, nil, nil])
  }

  @Test(
    "a removal by a clock that is set right later lasts, though all members were off for longer than the horizon"
  )
  func longOutage() throws {
    // The third member stays away, so the tombstone waits for the horizon.
    var members = try cluster(3)
    try world.publish("k", [1], by: members[0])
    world.run(60_000)
    let disks = members.map { world.stop($0, isKill: true) }
    world.run(UInt64(Self.horizon) * 2_000)
    for index in 0..<2 {
      members[index] = try world.start(
        index + 1, id: UInt64(100 + index), with: disks[index], configuration, clockError: -864_000_000)
    }
    world.run(3_000)
    try world.remove("k", by: members[0])
    world.run(1_000)
    for member in members { member.clockError = 0 }
    world.run(60_000)
    #expect(members[..<2].map { $0.node.tombstoneCount } == [1, 1])
  }

  @Test(
    "a removal lasts that a departed member missed, though the founder was restarted without its store")
  func newFounder() throws {
    var members = try cluster(3)
    try world.publish("k", [1], by: members[0])
    world.run(60_000)
    let away = world.stop(members[2])
    // Members that left are not in the stores of the others.
    let other = world.stop(members[1])
    _ = world.stop(members[0])
    members[0] = try world.add(1, id: 100, configuration: configuration, knowsAddress: true)
    world.join(members[0], [])
    members[1] = try world.start(2, id: 2, with: other, configuration)
    world.run(5_000)
    try world.remove("k", by: members[1])
    world.run(150_000)
    members[2] = try world.start(3, id: 3, with: away, configuration)
    world.run(30_000)
    #expect(members.map { $0.text("k") } == [nil, nil, nil])
  }

  @Test("tombstones are dropped after the horizon, though each member is restarted more often than that")
  func restartedOften() throws {
    var members = try cluster(3)
    let job = try world.add(9, configuration: configuration, knowsAddress: true)
    world.join(job, [World.endpoint(1)])
    world.run(2_000)
    _ = world.stop(job)
    for round in 0..<3 {
      for index in members.indices {
        members[index] = try restart(members[index], index + 1, id: UInt64(100 + 10 * round + index))
        world.run(1_000)
      }
      if round == 1 { try world.publish("k", [1], by: members[0]) }
      world.run(UInt64(Self.horizon) * 600)
    }
    try world.remove("k", by: members[0])
    world.run(UInt64(Self.horizon) * 950)
    #expect(members.map { $0.node.tombstoneCount } == [0, 0, 0])
  }

  @Test(
    "tombstones that wait for a failed member are dropped once it is forgotten", arguments: [false, true])
  func forgotten(isForgotten: Bool) throws {
    var configuration = World.tuples
    configuration.membership?.memory = .seconds(86_400)
    let world = World()
    let members = try world.cluster(3, configuration: configuration)
    try world.publish("k", [1], by: members[0])
    world.run(1_000)
    world.crash(members[2])
    try world.remove("k", by: members[1])
    #expect(world.run(60_000) { members[0].node.memberCounts.failed == 1 })
    if isForgotten {
      let gone = try #require(members[0].node.members.first { $0.status == .failed })
      try members[0].node.forget(gone.id, now: world.now, into: &members[0].effects)
      world.settle(members[0])
    }
    world.run(250_000)
    #expect(members[0].node.tombstoneCount == (isForgotten ? 0 : 1))
  }
}

@Suite("Clocks that are behind at the start")
struct StoreTimeTests {
  @Test(
    "a write after the start replaces the versions in the stores",
    arguments: [180_000, 864_000_000] as [Int64])
  func allBehind(milliseconds: Int64) throws {
    let world = World()
    let configuration = World.tuples
    var members = try world.cluster(3, configuration: configuration)
    for key in ["changed", "gone", "same"] { try world.publish(key, Array("before".utf8), by: members[1]) }
    world.run(60_000)
    let disks = members.map { world.stop($0, isKill: true) }
    for index in 0..<3 {
      members[index] = try world.start(
        index + 1, id: UInt64(11 + index), with: disks[index], configuration, clockError: -milliseconds)
    }
    world.run(2_000)
    try world.publish("changed", Array("after".utf8), by: members[0])
    try world.remove("gone", by: members[2])
    world.run(30_000)
    for member in members { member.clockError = 0 }
    world.run(60_000)
    for member in members {
      #expect(
        [member.text("changed"), member.text("gone"), member.text("same")] == ["after", nil, "before"])
    }
  }

  @Test("a newcomer without a store adopts the time of the others' stores")
  func newcomer() throws {
    let world = World()
    let configuration = World.tuples
    let members = try world.cluster(3, configuration: configuration)
    try world.publish("k", Array("text".utf8), by: members[1])
    world.run(90_000)
    let disks = members.map { world.stop($0, isKill: true) }
    for index in 0..<3 {
      _ = try world.start(
        index + 1, id: UInt64(11 + index), with: disks[index], configuration, clockError: -864_000_000)
    }
    world.run(5_000)
    let late = try world.add(4, configuration: configuration)
    late.clockError = -864_000_000
    world.join(late, [World.endpoint(1)])
    world.run(60_000)
    #expect(late.text("k") == "text")
  }
}
