// Members that start again and know the others from their earlier run alone.

import Testing

@testable import GrapevineCore

@Suite("Returning to remembered members")
struct ReturnTests {
  @Test("members that start before the network is there become one cluster within 5 s of it")
  func lateNetwork() throws {
    let world = World()
    let configuration = World.tuples
    for number in 1...3 {
      let member = try world.add(number, configuration: configuration, knowsAddress: true)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
    }
    world.run(5_000)
    let disks = world.members.map { world.stop($0, isKill: true) }
    world.isLost = { _ in true }
    let members = try disks.enumerated().map { index, disk in
      try world.start(index + 1, id: UInt64(11 + index), with: disk, configuration)
    }
    world.run(40_000)
    #expect(members.allSatisfy { $0.node.lifecycle == .connected && $0.node.memberCounts.alive == 1 })
    #expect(members.allSatisfy { !$0.events.contains(.joinFailed) })
    world.isLost = { _ in false }
    #expect(world.run(5_000) { members.allSatisfy { $0.node.memberCounts.alive == 3 } })
  }

  @Test(arguments: [true, false])
  func `a member that restarts with its disk tells nobody that it was declared failed`(isKill: Bool) throws {
    let world = World()
    let members = try world.cluster(4, configuration: World.tuples)
    world.run(60_000)
    let disk = world.stop(members[1], isKill: isKill)
    world.run(2_000)
    let returned = try world.start(2, id: 12, with: disk, World.tuples)
    world.run(60_000)
    #expect(returned.node.memberCounts.alive == 4)
    #expect(!world.members.flatMap(\.notices).contains { $0.kind == .declaredFailed })
  }

  @Test func `a member is found that stopped while the only other one that stays was restarting`() throws {
    let world = World()
    let members = try (1...3).map { number in
      let member = try world.add(number, configuration: World.tuples, knowsAddress: true)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(5_000)
    let disks = members[...1].map { member in
      defer { world.run(1_000) }
      return world.stop(member, isKill: false)
    }
    let first = try world.start(1, id: 11, with: disks[0], World.tuples, contacts: [members[2].endpoint])
    world.run(2_000)
    _ = world.stop(members[2], isKill: false)
    world.run(10_000)
    let second = try world.start(2, id: 12, with: disks[1], World.tuples)
    #expect(world.run(30_000) { [first, second].allSatisfy { $0.node.memberCounts.alive == 2 } })
  }

  @Test("at most 32 members are asked, those first that were alive, and never the node itself")
  func contacts() throws {
    let world = World()
    let member = try world.add(5, configuration: World.tuples, knowsAddress: true)
    let remembered = (1...60).map { number in
      RememberedMember(
        run: MemberID(UInt64(1_000 + number)), name: "m\(number)", endpoint: World.endpoint(number),
        incarnation: 1)
    }
    member.node.recall(MemberSnapshot(incarnation: 1, members: remembered))
    member.node.rejoin(now: world.now, into: &member.effects)
    let contacts = member.node.links.contacts.all
    #expect(contacts.count == 32 && Set(contacts).count == 32 && !contacts.contains(member.endpoint))
    let first = (1...17).filter { $0 != 5 }.map(World.endpoint)
    #expect(Set(contacts).isSuperset(of: first))
  }

  /// Returns whether a restarted node with a memory of an hour remembers a member that had been gone for 40 minutes.
  private func remembers(after times: [MachineTime]) throws -> Bool {
    var configuration = World.tuples
    configuration.membership?.memory = .seconds(3_600)
    let world = World()
    let member = try world.add(1, configuration: configuration, knowsAddress: true)
    let gone = RememberedMember(run: MemberID(9), name: "old", endpoint: World.endpoint(9), incarnation: 1)
    member.node.recall(MemberSnapshot(incarnation: 1, members: [gone]))
    var stored = StoredMessages(writtenAt: 10_000_000, uptime: 5_000_000)
    stored.gone = [GoneMember(id: gone.id.value, since: 10_000_000 - 2_400_000)]
    for time in times.dropLast() { stored.date(time) }
    EarlierRun(stored, marks: nil, boot: 1).recall(
      into: &member.node, at: try #require(times.last), now: world.now)
    return member.node.memberCounts.failed == 1
  }

  @Test("a member that failed long before a restart is forgotten on time")
  func longGone() throws {
    #expect(try remembers(after: [MachineTime(timeOfDay: 10_600_000, uptime: 5_600_000)]))
    #expect(try !remembers(after: [MachineTime(timeOfDay: 11_800_000, uptime: 6_800_000)]))
    let boots = [
      MachineTime(timeOfDay: 10_900_000, uptime: 800_000),
      MachineTime(timeOfDay: 11_800_000, uptime: 700_000),
    ]
    #expect(try !remembers(after: boots))
  }

  @Test("a clock that is set forward by days makes a node forget no member")
  func clockCorrection() throws {
    let corrected: UInt64 = 900_000_000
    #expect(try remembers(after: [MachineTime(timeOfDay: corrected, uptime: 10_000)]))
    let during = [1, 2].map { MachineTime(timeOfDay: corrected + $0 * 1_000, uptime: 5_000_000 + $0 * 1_000) }
    #expect(try remembers(after: during))
  }
}
