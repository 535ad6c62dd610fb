// The default quorum, a majority of the hosts, in virtual time. OWNER_SEEDS=FIRST-LAST runs other seeds.

import Grapevine
import TestBasics
import Testing

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct MajorityTests {
  /// Starts hosts with default rules. Every third seed has round trips of 600 ms, the others of 20 ms.
  private func cluster(_ seed: UInt64, hosts: Int, callers: Int = 0, rules: RoleRules = RoleRules()) throws
    -> OwnerWorld
  {
    let world = OwnerWorld(
      seed: seed, latency: (seed % 3 == 0 ? 300 : 10) * OwnerWorld.millisecond, rules: rules)
    // The check takes most of a run's time.
    world.checksDeadlines = seed % 3 == 1
    for index in 0..<callers + hosts {
      try world.start(clockError: 0, isHost: index >= callers)
      world.run(world.generator.next() % 300)
    }
    world.run(30_000) { world.isWhole(hosts: hosts) && world.isSettled }
    world.run(3_000)
    try #require(world.isSettled)
    world.findings = OwnerWorld.Findings()
    return world
  }

  /// Moves some random members to side 1, and returns them.
  private func cutOff(_ count: Int, in world: OwnerWorld) -> [OwnerWorld.Member] {
    let side = Array(world.members.shuffled(using: &world.generator).prefix(count))
    for member in side { member.side = 1 }
    return side
  }

  /// Runs until each side has declared the other failed, and the keys have had the time to move.
  private func detect(in world: OwnerWorld) {
    world.run(90_000) {
      world.members.allSatisfy { member in
        member.ownership.placement.members.count
          == world.members.count { $0.side == member.side && $0.isHost }
      }
    }
    world.run(4_000)
  }

  private func heal(_ world: OwnerWorld) {
    for member in world.members { member.side = 0 }
    world.run(90_000) { world.isWhole(hosts: world.members.count { $0.isHost }) && world.runsEachKey }
    world.run(3_000)
  }

  private func terms(of members: [OwnerWorld.Member]) -> [String: OwnerTerm] {
    members.reduce(into: [:]) { all, member in all.merge(member.instances.mapValues(\.term)) { $1 } }
  }

  @Test(arguments: ownerSeeds)
  func `one side of a partition continues, and the other returns without disturbing it`(seed: UInt64) throws {
    let count = 2 + Int(seed / 3 % 5)
    let world = try cluster(seed, hosts: count)
    let lowest = try #require(world.members.min { $0.node.ownMember!.id < $1.node.ownMember!.id })
    let size = cutOff(1 + world.generator.below(count / 2), in: world).count
    let winner = 2 * size == count ? lowest.side : 0
    let (winners, losers) = (
      world.members.filter { $0.side == winner }, world.members.filter { $0.side != winner }
    )
    let before = terms(of: winners)
    detect(in: world)
    // After a minute, each side removes the other side's records.
    if seed % 4 == 0 { world.run(75_000) }
    #expect(world.isSettled && losers.allSatisfy { $0.instances.isEmpty && $0.ownership.lacksQuorum })
    #expect(losers.allSatisfy { $0.notices == [.hostsUnreachable] })
    heal(world)
    #expect(world.isSettled && world.findings.overlapAt == nil && terms(of: winners) == before)
    #expect(winners.allSatisfy { $0.notices.isEmpty })
  }

  @Test(arguments: ownerSeeds) func `a partition during a deploy leaves one side running`(seed: UInt64) throws
  {
    let world = try cluster(seed, hosts: 5)
    let old = world.members
    // The partition may isolate the new host, before or after the others have admitted it.
    let new = try world.start(clockError: 0)
    world.run(60_000) { new.hasOffered }
    world.run(world.generator.next() % (seed % 3 == 0 ? 1_500 : 60))
    let minority = cutOff(1 + world.generator.below(2), in: world)
    // The deploy continues on both sides, and the minority grows larger than the majority.
    if world.generator.chance(0.5) { detect(in: world) }
    for _ in 0..<3 { try world.start(clockError: 0, side: 1) }
    detect(in: world)
    #expect(world.runsEachKey && world.members.allSatisfy { $0.side == 0 || $0.instances.isEmpty })
    world.leave(minority[0])
    for member in old.filter({ $0.side == 0 }).suffix(2) { world.leave(member) }
    detect(in: world)
    world.run(10_000)
    #expect(world.runsEachKey && world.members.allSatisfy { $0.side == 0 || $0.instances.isEmpty })
    heal(world)
    #expect(world.runsEachKey && world.findings.overlapAt == nil)
    #expect(old.allSatisfy { member in minority.contains { $0 === member } || member.notices.isEmpty })
  }

  @Test(arguments: ownerSeeds) func `hosts that leave together, or crash one by one, do not stop the rest`(
    seed: UInt64
  ) throws {
    let world = try cluster(seed, hosts: 5)
    for member in world.members.shuffled(using: &world.generator).prefix(world.generator.below(4)) {
      world.kill(member)
      detect(in: world)
      #expect(world.isSettled)
    }
    let leaving = world.members.dropFirst()
    for member in leaving {
      member.ownership.withdraw(now: world.now)
      member.isDue = true
    }
    for member in leaving { world.leave(member) }
    world.run(5_000)
    #expect(world.isSettled && world.findings.overlapAt == nil && world.members[0].notices.isEmpty)
  }

  @Test(arguments: ownerSeeds) func `all hosts crash and restart, with their old names or with new ones`(
    seed: UInt64
  ) throws {
    // A member that survives still has the old records.
    let keepsNames = seed % 4 != 0
    let world = try cluster(seed, hosts: 3, callers: seed % 2 == 0 ? 0 : 1)
    let old = world.members.filter(\.isHost)
    for member in old { world.kill(member) }
    for member in old {
      try world.start(clockError: 0, as: keepsNames ? member : nil)
      world.run(world.generator.next() % 2_000)
    }
    world.run(60_000) { world.isWhole(hosts: 3) && world.runsEachKey }
    #expect(world.runsEachKey && world.findings.overlapAt == nil)
  }

  @Test(arguments: ownerSeeds) func `a host that restarts on the minority side does not make it a majority`(
    seed: UInt64
  ) throws {
    let world = try cluster(seed, hosts: 3)
    _ = cutOff(1, in: world)
    detect(in: world)
    let moved = try #require(world.members.last { $0.side == 0 })
    world.leave(moved)
    try world.start(clockError: 0, side: 1, as: moved)
    world.run(seed % 8 == 0 ? 70_000 : 15_000)
    #expect(world.runsEachKey)
    heal(world)
    #expect(world.runsEachKey && world.findings.overlapAt == nil)
  }

  @Test(arguments: ownerSeeds) func `another host replaces a sole host that has crashed`(seed: UInt64) throws
  {
    let world = try cluster(seed, hosts: 1, callers: 2)
    world.kill(world.members[2])
    // The replacement may start before the failure is detected.
    world.run(world.generator.next() % 12_000)
    try world.start(clockError: 0)
    world.run(60_000) { world.runsEachKey }
    #expect(world.runsEachKey)
  }

  @Test(arguments: ownerSeeds)
  func `after a crash of most hosts, the rest waits until they return or are forgotten`(seed: UInt64) throws {
    let world = try cluster(seed, hosts: 3)
    let (survivor, crashed) = (world.members[0], Array(world.members[1...]))
    for member in crashed { world.kill(member) }
    try world.start(clockError: 0)
    detect(in: world)
    #expect(world.members.allSatisfy { $0.instances.isEmpty && $0.ownership.lacksQuorum })
    if world.generator.chance(0.5) {
      for member in crashed { try world.start(clockError: 0, as: member) }
    } else {
      for member in crashed {
        try survivor.node.forget(member.node.ownMember!.id, now: world.now, into: &survivor.effects)
      }
    }
    world.run(30_000) { world.runsEachKey }
    #expect(world.runsEachKey && world.findings.overlapAt == nil)
  }

  @Test(arguments: ownerSeeds) func `partitions that follow each other quickly never run a key twice`(
    seed: UInt64
  ) throws {
    let world = try cluster(seed, hosts: 5)
    for _ in 0..<4 {
      for member in world.members { member.side = world.generator.below(2) }
      world.run(2_000 + world.generator.next() % 14_000)
    }
    heal(world)
    #expect(world.runsEachKey && world.findings.overlapAt == nil)
  }

  @Test(arguments: ownerSeeds) func `a cron line runs once through a partition and its end`(seed: UInt64)
    throws
  {
    var rules = RoleRules()
    rules.isAdvisory = true
    let (world, cron) = (try cluster(seed, hosts: 5, rules: rules), OwnerCron(least: 0))
    world.cron = cron
    let minority = cutOff(2, in: world)
    detect(in: world)
    let runs = cron.runs
    world.run(2_000)
    #expect(cron.runs >= runs + 150 && minority.allSatisfy { $0.ownership.lacksQuorum })
    heal(world)
    #expect(cron.twice == [])
  }
}
