// What operators do to clusters: restores, scaling, wrong joins. Removed tuples stay removed, and no other is dropped.

import Testing

@testable import GrapevineCore

@Suite("Removals after their tombstones are released")
struct TupleRemovalTests {
  private let world = World()
  private var configuration = World.tuples
  private let keys = (0..<100).map { "user/\($0)" }

  init() { configuration.tuples?.horizon = .seconds(120) }

  private func cluster(_ numbers: ClosedRange<Int>) throws -> [Member] {
    let members = try numbers.map { try world.add($0, configuration: configuration, knowsAddress: true) }
    for member in members { world.join(member, member === members[0] ? [] : [members[0].endpoint]) }
    world.run(2_000)
    return members
  }

  /// Three members that have had the keys, and one more, for a minute.
  private func filled() throws -> [Member] {
    let members = try cluster(1...3)
    for key in keys + ["kept"] { try world.publish(key, [1], by: members[0]) }
    world.run(60_000)
    return members
  }

  /// Removes the keys, and waits until their tombstones are released.
  private func removeAll(at member: Member) throws {
    for key in keys { try world.remove(key, by: member) }
    world.run(290_000)
    try #require(member.node.tombstoneCount == 0)
  }

  private func dropped(at member: Member) -> [Int?] {
    member.notices.filter { $0.kind == .tuplesDropped }.map(\.count)
  }

  @Test(arguments: [1, 600])
  func `a restored store brings nothing back, and its member says what it has dropped`(milliseconds: UInt64)
    throws
  {
    let members = try filled()
    let backup = Disk(of: members[2])
    try removeAll(at: members[0])
    _ = world.stop(members[2])
    world.latency = milliseconds * World.millisecond / 2
    world.isLost = { [world] _ in world.sent.count % 20 == 0 }
    let restored = try world.start(3, id: 13, with: backup, configuration)
    world.run(60_000)
    #expect([members[0], members[1], restored].allSatisfy { Array($0.tuples.keys) == ["kept"] })
    #expect(members[0].changes.count { $0.record.kind == .published } == keys.count + 1)
    #expect(
      dropped(at: restored).reduce(0) { $0 + ($1 ?? 0) } == keys.count && dropped(at: members[0]).isEmpty)
    #expect(
      Set(restored.changes.filter(\.record.isDropped).map { [$0.key, $0.value] })
        == Set(keys.map { [Array($0.utf8), [1]] }))
  }

  @Test func `a key that was written again survives a start at which most clocks are behind`() throws {
    let members = try filled()
    try removeAll(at: members[0])
    try world.publish(keys[0], [2], by: members[0])
    world.run(60_000)
    let (disk, behind) = (members.map { world.stop($0, isKill: true) }[0], Int64(-36_000_000))
    var next = [try world.start(1, id: 11, with: disk, configuration, clockError: behind)]
    for number in 2...4 {
      next.append(
        try world.add(number, id: UInt64(10 + number), configuration: configuration, knowsAddress: true))
      next[number - 1].clockError = behind
      world.join(next[number - 1], [next[0].endpoint])
    }
    world.run(120_000)
    for member in next { member.clockError = 0 }
    world.run(900_000)
    #expect(next.allSatisfy { $0.tuples[keys[0]] == [2] })
  }

  @Test func `a restored member is ready only without the removed tuples`() throws {
    let members = try filled()
    let backup = Disk(of: members[2])
    try removeAll(at: members[0])
    _ = world.stop(members[2])
    let restored = try world.start(3, id: 13, with: backup, configuration)
    #expect(world.run(2_000) { restored.node.isReady } && restored.node.tupleCount == 1)
  }

  @Test func `what a lone survivor removes stays removed, also after its restart`() throws {
    let members = try filled()
    let away = members.dropFirst().map { world.stop($0) }
    try removeAll(at: members[0])
    let survivor = try world.start(1, id: 11, with: world.stop(members[0]), configuration)
    let back = try away.indices.map {
      try world.start($0 + 2, id: UInt64(12 + $0), with: away[$0], configuration)
    }
    world.run(60_000)
    #expect((back + [survivor]).allSatisfy { Array($0.tuples.keys) == ["kept"] })
  }

  @Test func `newcomers inherit the removals before they are ready`() throws {
    var members = try filled()
    let backup = Disk(of: members[2])
    try removeAll(at: members[0])
    for member in members.dropFirst() { _ = world.stop(member) }
    for number in 4...6 {
      let next = try world.add(number, configuration: configuration, knowsAddress: true)
      world.join(next, [members[0].endpoint])
      // The newcomer may have to wait until the members that crashed before are declared failed.
      try #require(world.run(60_000) { next.node.isReady })
      world.crash(members[0])
      members[0] = next
    }
    let restored = try world.start(3, id: 13, with: backup, configuration)
    world.run(20_000)
    restored.node.meet(members[0].endpoint, now: world.now)
    world.run(60_000)
    #expect([members[0], restored].allSatisfy { Array($0.tuples.keys) == ["kept"] })
  }

  /// An older cluster, and the one member of another that was alone for most of the horizon, and is joined to it.
  private func wrongJoin(isStoreReleased: Bool) throws -> [Member] {
    let older = try cluster(11...12)
    try world.publish("older", [1], by: older[0])
    let members = try filled()
    var disk = members.map { world.stop($0) }[2]
    disk.history.isProven = !isStoreReleased
    world.run(200_000)
    let joiner = try world.start(3, id: 13, with: disk, configuration)
    world.run(20_000)
    joiner.node.meet(older[0].endpoint, now: world.now)
    world.run(60_000)
    return older + [joiner]
  }

  @Test func `a join with an older cluster drops nothing`() throws {
    #expect(try wrongJoin(isStoreReleased: false).allSatisfy { $0.node.tupleCount == keys.count + 2 })
  }

  @Test func `a store of an earlier release yields as it did, and what it drops is reported`() throws {
    let joiner = try wrongJoin(isStoreReleased: true)[2]
    #expect(joiner.counters.tuplesYielded == 101 && dropped(at: joiner) == [101])
    #expect(joiner.changes.count(where: \.record.isDropped) == 101 && joiner.node.tupleHistory.isProven)
  }

  @Test func `a tuple that a store has lost is not taken for removed`() throws {
    let members = try filled()
    var disks = members.map { world.stop($0) }
    disks[0].tuples.removeAll()
    disks[1].tuples.removeAll()
    let damaged = try (0...1).map {
      try world.start($0 + 1, id: UInt64(11 + $0), with: disks[$0], configuration)
    }
    world.run(300_000)
    let whole = try world.start(3, id: 13, with: disks[2], configuration)
    world.run(60_000)
    #expect((damaged + [whole]).allSatisfy { $0.node.tupleCount == keys.count + 1 })
  }

  @Test func `a removed key can be written again, also by a clock that is behind`() throws {
    let members = try filled()
    try removeAll(at: members[0])
    let entry = Array("late".utf8).withUnsafeBytes {
      RemovedKey(key: $0, weight: 1, date: TupleClock(milliseconds: world.timeOfDay(members[0]) + 30_000))
    }
    for member in members { member.node.tuples.removals.insert(entry) }
    for key in ["user/1", "late"] { try world.publish(key, [2], by: members[1]) }
    world.run(1_000)
    #expect(members.allSatisfy { $0.tuples == ["kept": [1], "user/1": [2], "late": [2]] })
  }

  @Test func `a removal that is dated in the future ends no tuple when its time has come`() throws {
    let members = try cluster(1...2)
    let entry = Array("k".utf8).withUnsafeBytes {
      RemovedKey(key: $0, weight: 1, date: TupleClock(milliseconds: world.timeOfDay(members[0]) + 100_000))
    }
    members[0].node.tuples.removals.insert(entry)
    try world.publish("k", [1], by: members[1])
    world.run(120_000)
    try world.publish("other", [1], by: members[1])
    let newcomer = try world.add(3, configuration: configuration)
    world.join(newcomer, [members[0].endpoint])
    world.run(30_000)
    #expect(
      (members + [newcomer]).allSatisfy {
        $0.tuples["k"] == [1] && $0.node.removedKeys.allSatisfy(\.words.isEmpty)
      })
  }

  @Test
  func `a tuple that replaced another keeps that removed after it has expired, and others leave nothing`()
    throws
  {
    let members = try filled()
    let backup = Disk(of: members[2])
    for key in ["kept", "session"] {
      try world.publish(key, [2], by: members[0], lifetime: .expires(after: .seconds(1)))
    }
    world.run(260_000)
    #expect(members[0].node.removedKeys.flatMap(\.words).count == 2)
    _ = world.stop(members[2])
    let restored = try world.start(3, id: 13, with: backup, configuration)
    world.run(10_000)
    #expect(restored.tuples["kept"] == nil && members[0].tuples["kept"] == nil)
  }

  @Test(arguments: [1, 3])
  mutating func `tombstones make room at once, though a member is away, and stay removals`(left: Int)
    throws
  {
    (configuration.tuples!.capacity, configuration.tuples!.horizon) = (101, .seconds(86_400))
    var members = try filled()
    members += try (0..<max(0, left - 2)).map { _ in
      try world.add(4, configuration: configuration, knowsAddress: true)
    }
    let away = world.stop(members[2])
    if left == 1 { _ = world.stop(members[1]) }
    for key in keys { try world.remove(key, by: members[0]) }
    if left == 3 { world.join(members[3], [members[0].endpoint]) }
    try world.publish("new", [1], by: members[0])
    world.run(250_000)
    let back = try world.start(3, id: 13, with: away, configuration)
    world.run(120_000)
    for member in members.filter(\.isRunning) + [back] {
      #expect(member.tuples.keys.sorted() == ["kept", "new"] && member.node.tombstoneCount == 0)
    }
  }
}

@Suite("The table of removed keys")
struct RemovedKeysTests {
  /// An entry of the first bucket.
  private func entry(_ number: UInt64, weight: UInt64 = 1, second: UInt64) -> RemovedKey {
    RemovedKey(word: number << 5 | weight, date: TupleClock(milliseconds: second * 1_000))
  }

  @Test
  func `a full bucket keeps the removal of a setting beside later ones of short-lived keys, in any order`() {
    let day = UInt64(RemovedKey.weight(milliseconds: 86_400_000))
    let entries = [entry(0, weight: day, second: 1)] + (1...600).map { entry($0, second: $0 * 3_600) }
    var forward = RemovedKeys(isEnabled: true)
    var backward = RemovedKeys(isEnabled: true)
    for entry in entries { forward.insert(entry) }
    for entry in entries.reversed() { backward.insert(entry) }
    let words = forward.all.flatMap(\.words)
    #expect(forward.sum == backward.sum && words.count == 2 * 256)
    #expect(
      words.contains(entries[0].word) && words.contains(entries[600].word) && !words.contains(entries[1].word)
    )
  }

  @Test func `a store gets each changed page once, and gives the same table back`() {
    var keys = RemovedKeys(isEnabled: true)
    var next = RemovedKeys(isEnabled: true)
    for number in 1...20 as ClosedRange<UInt64> { keys.insert(entry(number, second: number)) }
    let pages = keys.takeChanged()
    #expect(pages.map(\.number) == [0, RemovedKeys.buckets] && keys.takeChanged().isEmpty)
    let foreign = [RemovedKeysPage(number: 1, words: [64, 1]), RemovedKeysPage(number: .max, words: [1])]
    for page in pages + foreign { next.recall(page) }
    #expect(next.sum == keys.sum && next.takeChanged().isEmpty)
  }

  @Test func `a newcomer gets 20,000 of them over a far link that loses datagrams`() throws {
    let world = World()
    let founder = try world.cluster(1, configuration: World.tuples)[0]
    var generator = Generator(seed: 1)
    for _ in 0..<20_000 {
      founder.node.tuples.removals.insert(
        RemovedKey(word: generator.next(), date: TupleClock(milliseconds: 1)))
    }
    (world.latency, world.isLost) = (300_000_000, { [world] _ in world.sent.count % 20 == 0 })
    let newcomer = try world.add(2, configuration: World.tuples)
    world.join(newcomer, [founder.endpoint])
    #expect(world.run(30_000) { newcomer.node.isReady })
    #expect(newcomer.node.tuples.removals.keys.sum == founder.node.tuples.removals.keys.sum)
    #expect(world.sent.reduce(0) { $0 + $1.bytes.count } < 20_000 * 16 * 5 / 4)
  }
}
