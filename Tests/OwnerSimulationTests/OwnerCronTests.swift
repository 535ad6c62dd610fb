// The crontab line of Docs/entities-and-jobs.md, in virtual time. OWNER_SEEDS=FIRST-LAST runs other seeds.

import Grapevine
import TestBasics
import Testing

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct OwnerCronTests {
  /// Five hosts with right clocks, of which one may be slow. The seed chooses round trips of 600, 100 or 20 ms.
  private func cluster(_ seed: UInt64) throws -> OwnerWorld {
    let world = OwnerWorld(seed: seed, latency: [300, 50, 10][Int(seed % 3)] * OwnerWorld.millisecond)
    world.cron = OwnerCron(count: world.generator.chance(0.7) ? 1 : 2)
    for _ in 0..<5 {
      try world.start(clockError: 0)
      world.run(world.generator.next() % 300)
    }
    if world.generator.chance(0.5) {
      world.members[world.generator.below(5)].delay = 200 * OwnerWorld.millisecond
    }
    world.run(12_000)
    try #require(world.isSettled && world.cron?.twice == [])
    return world
  }

  /// Starts a host, and waits until all have its offer. A key that moves again before that may be skipped.
  private func startHost(in world: OwnerWorld) throws {
    try world.start(clockError: 0)
    world.run(60_000) { world.isWhole(hosts: world.members.count) }
  }

  @Test(arguments: ownerSeeds, [0, 300] as [UInt64])
  func `a host that joins neither doubles a cron line nor skips it`(seed: UInt64, batchTime: UInt64) throws {
    let world = try cluster(seed)
    world.batchTime = batchTime * OwnerWorld.millisecond
    let cron = OwnerCron(count: world.generator.chance(0.7) ? 1 : 2)
    world.cron = cron
    for _ in 0..<2 {
      try startHost(in: world)
      world.run(6_000)
    }
    #expect(cron.twice == [] && cron.skipped.least == 0)
  }

  @Test(arguments: ownerSeeds, [false, true])
  func `a deploy never doubles a cron line, and skips it no more often than without a least number`(
    seed: UInt64, startsFirst: Bool
  ) throws {
    let (world, cron) = (try cluster(seed), OwnerCron())
    (world.cron, world.batchTime) = (cron, seed % 2 == 0 ? 300 * OwnerWorld.millisecond : 0)
    for old in world.members {
      if startsFirst { try startHost(in: world) } else { world.leave(old) }
      world.run(world.generator.next() % 2_000)
      if startsFirst { world.leave(old) } else { try startHost(in: world) }
      world.run(world.generator.next() % 2_000)
    }
    world.run(5_000)
    #expect(cron.twice == [] && cron.skipped.least <= cron.skipped.plain)
  }

  @Test(arguments: ownerSeeds) func `a withdrawal that overtakes an earlier one does not double a cron line`(
    seed: UInt64
  ) throws {
    let (world, cron) = (try cluster(seed), OwnerCron())
    let (slow, fast) = (world.members[3], world.members[4])
    (slow.delay, fast.delay) = (300 * OwnerWorld.millisecond, 0)
    world.run(10_000)
    world.cron = cron
    for member in [slow, fast] {
      member.ownership.withdraw(now: world.now)
      member.isDue = true
      world.run(150 + world.generator.next() % 100)
    }
    world.run(5_000)
    #expect(cron.twice == [] && cron.skipped.least <= cron.skipped.plain && cron.runs > 0)
  }

  /// Each next owner's clock is ahead of the last one's where the line starts by the time of day, and behind where it starts at one
  /// instant. Otherwise a move can fall between the starts, as the manual says.
  @Test(arguments: ownerSeeds, [false, true])
  func `clocks that differ do not double a cron line that the next owner starts no later than the last`(
    seed: UInt64, followsClocks: Bool
  ) throws {
    let world = try cluster(seed)
    let (cron, old) = (OwnerCron(followsClocks: followsClocks), world.members)
    let error = Int64(10 << world.generator.below(12)) * (followsClocks ? 1 : -1)
    world.cron = cron
    for _ in 0..<3 {
      try world.start(clockError: error)
      world.run(60_000) { world.isWhole(hosts: world.members.count) }
    }
    for member in old.suffix(3) {
      world.run(world.generator.next() % 2_000)
      world.leave(member)
    }
    world.run(5_000)
    #expect(cron.twice == [] && cron.runs > 0)
  }

  @Test(arguments: ownerSeeds) func `hosts that come, go and fail at the same time never double a cron line`(
    seed: UInt64
  ) throws {
    let world = try cluster(seed)
    let cron = OwnerCron(count: world.generator.chance(0.7) ? 1 : 2)
    (world.cron, world.loss) = (cron, world.generator.chance(0.5) ? 0.05 : 0)
    var ends = 0
    for _ in 0..<12 {
      if world.members.count < 4 || world.members.count < 8 && world.generator.chance(0.6) {
        try world.start(clockError: 0).delay = world.generator.next() % 20 * 10 * OwnerWorld.millisecond
      } else {
        // The first member is the contact.
        let member = world.members[1 + world.generator.below(world.members.count - 1)]
        ends += 1
        if ends % 4 == 3 { world.kill(member) } else { world.leave(member) }
      }
      world.run(world.generator.next() % 500)
    }
    world.run(60_000) { world.isWhole(hosts: world.members.count) && world.isSettled }
    let runs = cron.runs
    world.run(5_000)
    #expect(cron.twice == [] && cron.runs >= runs + 400)
  }
}
