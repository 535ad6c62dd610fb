// The table "Overlapping instances of an entity" of Docs/faults.md, in virtual time. OWNER_SEEDS=FIRST-LAST runs other seeds.

import Foundation
import Grapevine
import TestBasics
import Testing

let ownerSeeds: ClosedRange<UInt64> = {
  let ends = (ProcessInfo.processInfo.environment["OWNER_SEEDS"] ?? "1-3").split(separator: "-").compactMap {
    UInt64($0)
  }
  return (ends.first ?? 1)...(ends.last ?? 1)
}()

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct OwnerCampaignTests {
  private static let second: Nanoseconds = 1_000_000_000

  /// Five members, each with its own time of day, whose terms differ by up to an hour. Every third seed has round trips of 600 ms, the others of 20 ms.
  private func cluster(_ seed: UInt64, least: Int = 0) throws -> (OwnerWorld, latency: Nanoseconds) {
    let latency = (seed % 3 == 0 ? 300 : 10) * OwnerWorld.millisecond
    let world = OwnerWorld(seed: seed, latency: latency, rules: RoleRules(leastMembers: least))
    for _ in 0..<5 {
      try world.start()
      world.run(world.generator.next() % 300)
    }
    world.run(12_000)
    try #require(world.isSettled)
    world.findings = OwnerWorld.Findings()
    return (world, latency)
  }

  private func pick(_ world: OwnerWorld) -> OwnerWorld.Member {
    world.members[world.generator.below(world.members.count)]
  }

  @Test(arguments: ownerSeeds) func `in a deploy, instances never overlap, and terms grow`(seed: UInt64)
    throws
  {
    let (world, latency) = try cluster(seed)
    for old in world.members {
      try world.start()
      world.run(60_000) { world.members.last?.hasOffered == true }
      world.run(world.generator.next() % 2_000)
      world.leave(old)
    }
    world.run(5_000)
    #expect(world.isSettled && world.findings.starts >= OwnerWorld.keys.count)
    #expect(world.findings.overlapAt == nil && world.findings.lesserTerms == 0)
    if seed % 3 != 0 { #expect(world.findings.longestGap <= Self.second / 2, "\(latency)") }
  }

  @Test(arguments: ownerSeeds) func `a newcomer takes all keys at once when the others leave right away`(
    seed: UInt64
  ) throws {
    let world = OwnerWorld(seed: seed, latency: 10 * OwnerWorld.millisecond)
    // Longer than the first member needs to leave.
    world.introductionTime = 2 * Self.second
    try world.start()
    world.run(5_000)
    try world.start()
    world.run(60_000) { world.members.last?.instances.isEmpty == false }
    // The newcomer reads the offer and its removal in one step, as on a busy machine.
    world.members[1].pausedUntil = world.now + 400 * OwnerWorld.millisecond
    world.leave(world.members[0])
    world.run(500)
    #expect(world.isSettled && world.findings.overlapAt == nil)
  }

  @Test(arguments: ownerSeeds) func `after a kill, only its keys move, once the failure is known`(
    seed: UInt64
  )
    throws
  {
    let (world, latency) = try cluster(seed)
    let victim = pick(world)
    world.kill(victim)
    world.run(60_000) { world.members.allSatisfy { $0.node.memberCounts.failed == 1 } }
    world.run(200 + 4 * latency / OwnerWorld.millisecond)
    #expect(world.isSettled && world.findings.starts == victim.instances.count)
    #expect(world.findings.overlapAt == nil && world.findings.lesserTerms == 0)
  }

  @Test(arguments: ownerSeeds) func `a paused member takes no call that another one may take`(seed: UInt64)
    throws
  {
    let (world, _) = try cluster(seed)
    for milliseconds in [500 + world.generator.next() % 5_000, 14_000] {
      pick(world).pausedUntil = world.now + milliseconds * OwnerWorld.millisecond
      world.run(milliseconds + 100)
      world.run(40_000) {
        world.isSettled && world.members.allSatisfy { $0.ownership.placement.members.count == 5 }
      }
      world.run(5_000)
      #expect(world.isSettled && world.findings.servedTwiceAt == nil && world.findings.lesserTerms == 0)
    }
  }

  @Test(arguments: ownerSeeds, [1, 3])
  func `after a partition, each key has one instance with the greatest term`(
    seed: UInt64, least: Int
  ) throws {
    let (world, _) = try cluster(seed, least: least)
    let minority = world.members.suffix(1 + Int(seed % 2))
    for member in minority { member.side = 1 }
    world.run(50_000)
    if least == 3 {
      #expect(minority.allSatisfy { $0.instances.isEmpty } && world.isSettled)
      #expect(world.findings.overlapAt == nil)
      #expect(
        minority.allSatisfy { $0.notices.contains(.hostsUnreachable) && $0.notices.contains(.tooFewHosts) })
    } else {
      #expect(world.findings.servedTwiceAt == world.now)
    }
    for member in minority { member.side = 0 }
    world.findings = OwnerWorld.Findings()
    world.run(60_000) { world.members.allSatisfy { $0.ownership.placement.members.count == 5 } }
    let met = world.now
    world.run(6_000)
    #expect(world.isSettled && world.findings.overlapAt ?? met <= met + OwnerWorld.endTime)
    if least == 3 { #expect(world.findings.overlapAt == nil) }
  }

  @Test(arguments: ownerSeeds)
  func `the minority stops first, however long the cut and however many callers it has`(
    seed: UInt64
  ) throws {
    let (world, _) = try cluster(seed, least: 3)
    world.batchTime = seed % 3 * 250 * OwnerWorld.millisecond
    let (hosts, callers) = (world.members, try (0..<3).map { _ in try world.start(isHost: false) })
    world.run(8_000)
    for _ in 0..<3 {
      let minority = hosts.shuffled(using: &world.generator).prefix(1 + world.generator.below(2)) + callers
      for member in minority { member.side = 1 }
      world.run(2_000 + world.generator.next() % 12_000)
      for member in minority { member.side = 0 }
      world.run(90_000) { world.isWhole(hosts: 5) && world.isSettled }
      world.run(5_000)
      #expect(world.isSettled && world.findings.overlapAt == nil)
    }
  }

  @Test(arguments: ownerSeeds) func `the least number stops nothing at 5 percent loss, or in a deploy`(
    seed: UInt64
  ) throws {
    let (world, _) = try cluster(seed, least: 3)
    for member in world.members.suffix(2) { world.leave(member) }
    world.loss = 0.05
    world.run(60_000)
    for old in world.members {
      let new = try world.start()
      world.run(60_000) {
        world.members.allSatisfy { $0.ownership.placement.members.count == 4 } && new.hasOffered
      }
      world.leave(old)
      #expect(!old.notices.contains(.hostsUnreachable))
    }
    world.run(12_000)
    #expect(world.isSettled && world.members.allSatisfy { $0.notices.isEmpty })
  }

  @Test(arguments: ownerSeeds) func `hosts that reach each other only through others keep their keys`(
    seed: UInt64
  )
    throws
  {
    let world = OwnerWorld(
      seed: seed, latency: 10 * OwnerWorld.millisecond, rules: RoleRules(leastMembers: 3))
    world.isBlocked = { $0.isHost && $1.isHost }
    try world.start(isHost: false)
    for _ in 0..<3 { try world.start() }
    world.run(15_000)
    let starts = world.findings.starts
    world.run(30_000)
    #expect(world.isSettled && world.findings.starts == starts)
  }

  @Test(arguments: ownerSeeds, [1, 2]) func `hosts whose clocks are ahead own nothing, and say so`(
    seed: UInt64, count: Int
  )
    throws
  {
    let (world, _) = try cluster(seed)
    let right = KeyPlacement(world.members[0].ownership.placement.members)
    let ahead = try (0..<count).map { _ in try world.start(clockError: seed % 2 == 0 ? 120_000 : 3_600_000) }
    world.run(25_000)
    #expect(ahead.allSatisfy { $0.notices == [.offerRefused] })
    if count == 1 { #expect(ahead[0].ownership.placement == right) }
    world.kill(world.members[1])
    world.run(25_000)
    #expect(world.isSettled && world.findings.overlapAt == nil && ahead.allSatisfy { $0.instances.isEmpty })
    for member in ahead { member.clockError = 0 }
    world.run(120_000) { world.isWhole(hosts: 4 + count) }
    world.run(5_000)
    #expect(world.isWhole(hosts: 4 + count) && world.isSettled && world.findings.overlapAt == nil)
  }

  @Test(arguments: ownerSeeds)
  func `stored state loses no update, alarm or deletion, and numbers no update twice, under all faults`(
    seed: UInt64
  ) throws {
    let (world, _) = try cluster(seed, least: seed % 4 == 0 ? 3 : 1)
    let store = OwnerStore(seed: seed)
    (world.store, world.batchTime) = (store, seed % 3 * 250 * OwnerWorld.millisecond)
    store.releasedShare = seed % 2 == 0 ? 0.3 : 0
    for fault in Fault.allCases.shuffled(using: &world.generator) {
      try inflict(fault, on: world)
      world.run(world.generator.next() % 6_000)
    }
    let (before, end) = (store.acknowledged, world.now)
    store.releasedShare = 0
    world.run(120_000) { store.lateKeys(at: end).isEmpty }
    #expect(
      store.lateKeys(at: end) == [] && store.rings > 0 && store.letters > 0
        && (store.removals > 0 || seed % 2 == 0))
    world.run(120_000) { OwnerWorld.keys.allSatisfy { store.acknowledged[$0] != before[$0] } }
    #expect(OwnerWorld.keys.allSatisfy { store.acknowledged[$0] != before[$0] }, "a key is dead")
    // Where the minority stops first, no save need be refused.
    #expect(store.violations == [] && (store.refusals > 0 || seed % 4 == 0))
  }

  @Test func `a member that was left out restarts its keys, also in a view that it knew before its offer`()
    throws
  {
    let (world, _) = try cluster(1, least: 1)
    let last = try world.start(isHost: false)
    world.run(3_000)
    last.isHost = true
    world.run(3_000)
    (last.side, world.reportsVerdicts) = (1, false)
    world.run(40_000)
    last.side = 0
    world.run(60_000) { world.isWhole(hosts: 6) }
    world.run(3_000)
    #expect(world.isSettled && !last.instances.isEmpty)
  }

  @Test(arguments: ownerSeeds) func `a first host whose clock is ahead stops when others offer`(seed: UInt64)
    throws
  {
    let world = OwnerWorld(seed: seed, latency: 10 * OwnerWorld.millisecond)
    try world.start(isHost: false)
    let ahead = try world.start(clockError: 3_600_000)
    world.run(5_000)
    try #require(ahead.instances.count == OwnerWorld.keys.count)
    for _ in 0..<2 { try world.start() }
    world.run(15_000)
    #expect(ahead.instances.isEmpty && world.findings.servedTwiceAt == nil && world.findings.overlapAt == nil)
    #expect(world.members.map(\.instances.count).reduce(0, +) == OwnerWorld.keys.count)
  }

  @Test func `hosts that read in batches write half as many records when many start, without an overlap`()
    throws
  {
    func count(_ milliseconds: UInt64, seed: UInt64) throws -> Int {
      let world = OwnerWorld(seed: seed, latency: OwnerWorld.millisecond)
      world.batchTime = milliseconds * OwnerWorld.millisecond
      for _ in 0..<2 { try world.start() }
      world.run(3_000)
      world.findings = OwnerWorld.Findings()
      for _ in 0..<8 {
        try world.start()
        world.run(60)
      }
      world.run(3_000)
      #expect(world.isWhole(hosts: 10) && world.isSettled && world.findings.overlapAt == nil)
      return world.findings.writes
    }
    let writes = try [0, 500].map { time in try (1...5).map { try count(time, seed: $0) }.reduce(0, +) }
    #expect(2 * writes[1] <= writes[0], "\(writes)")
  }

  @Test func `one host that hears no offers does not stop the others`() throws {
    let (world, _) = try cluster(1)
    let odd = try world.start()
    world.run(3_000)
    odd.side = 1
    world.run(40_000)
    // It no longer reads records, so its own stays that of a lone host.
    (odd.side, odd.readsRecords) = (0, false)
    world.run(60_000) { world.members[0].ownership.placement.members.count == 6 }
    world.run(25_000)
    #expect(world.members.allSatisfy { !$0.notices.contains(.offerRefused) })
    #expect(world.members.dropLast().contains { !$0.instances.isEmpty })
  }

  @Test(arguments: [1, 3] as [UInt64]) func `a host with another store does not evict the many`(store: UInt64)
    throws
  {
    let world = OwnerWorld(seed: 1, latency: 10 * OwnerWorld.millisecond)
    for _ in 0..<3 { try world.start().store = 2 }
    let stray = try world.start(isHost: false)
    world.run(3_000)
    stray.side = 1
    world.run(40_000)
    (stray.isHost, stray.store) = (true, store)
    world.run(3_000)
    try #require(!stray.instances.isEmpty)
    stray.side = 0
    world.run(60_000) { stray.notices.contains(.otherStore) }
    world.run(3_000)
    #expect(world.isWhole(hosts: 3) && stray.instances.isEmpty)
  }

  @Test func `a store that ignores claims is caught`() throws {
    let (world, _) = try cluster(1, least: 1)
    let store = OwnerStore(seed: 1)
    (store.checksClaims, world.store) = (false, store)
    try inflict(.partition, on: world)
    #expect(!store.violations.isEmpty)
  }

  private enum Fault: CaseIterable {
    case deploy, kill, pause, partition, restartAll, toOne, wrongClock, databaseDown
  }

  private func inflict(_ fault: Fault, on world: OwnerWorld) throws {
    let time = 8_000 + world.generator.next() % 8_000
    switch fault {
    case .deploy:
      for old in world.members.prefix(2) {
        world.leave(old)
        try world.start()
        world.run(2_000)
      }
    case .kill:
      world.kill(pick(world))
      world.run(world.generator.chance(0.5) ? time : 0)
      try world.start()
    case .pause:
      pick(world).pausedUntil = world.now + time * OwnerWorld.millisecond
      world.run(time + 100)
    case .partition:
      for member in world.members.suffix(1 + world.generator.below(2)) { member.side = 1 }
      world.run(25_000 + time)
      for member in world.members { member.side = 0 }
    case .restartAll:
      for member in world.members { world.kill(member) }
      // Terms would now be less than the stored ones.
      let error: Int64 = world.generator.chance(0.5) ? -3_600_000 : 0
      for _ in 0..<5 { try world.start(clockError: error) }
      world.run(time)
      for member in world.members { member.clockError = 0 }
    case .toOne:
      for member in world.members.dropFirst() { world.leave(member) }
      world.run(2_000)
      for _ in 0..<4 { try world.start() }
    case .wrongClock:
      let member = try world.start(clockError: world.generator.chance(0.7) ? 3_600_000 : -300_000)
      world.run(time)
      world.kill(member)
    case .databaseDown:
      world.store?.isDown = true
      world.run(1_000)
      world.store?.isDown = false
    }
  }
}
