// Stores of applications, which know only records: removed tuples stay removed, and tombstones go.

import Testing

@testable import GrapevineCore

@Suite("Stores that know only records")
struct OwnStoreTests {
  /// How a store learns what to keep.
  enum Source: CaseIterable { case changes, snapshot }

  private let world = World()
  private let configuration = World.tuples
  private var runs: UInt64 { UInt64(100 + world.members.count) }

  private func records(of member: Member, from source: Source, before: [StoredTuple] = []) -> [StoredTuple] {
    guard source == .changes else { return member.node.storedTuples }
    var records = Dictionary(uniqueKeysWithValues: before.map { ($0.tuple.key, $0) })
    for change in member.changes where change.record.isStored {
      let tuple = Tuple(
        key: change.key, value: change.value, version: change.record.storedVersion,
        expiresAt: change.record.storedExpiresAt)
      records[change.key] =
        change.record.kind == .forgotten ? nil : StoredTuple(tuple, isTombstone: change.record.isTombstone)
    }
    return Array(records.values)
  }

  /// Starts a member through the public interface alone. It does not know who else was there.
  private func start(_ number: Int, with records: [StoredTuple] = [], joining: [Int]) throws -> Member {
    let member = try world.add(number, id: runs, configuration: configuration, knowsAddress: true)
    member.node.setTimeOfDay(milliseconds: world.timeOfDay(member), now: world.now)
    for record in records {
      expect(member.node.recallTuple(record, now: world.now, into: &member.effects))
      member.effects.removeChanges()
    }
    world.join(member, joining.map(World.endpoint))
    return member
  }

  /// Stops all members at once, and starts them on their stores.
  private func restart(_ members: [Member], as numbers: [Int], from source: Source) throws -> [Member] {
    let stores = members.map { records(of: $0, from: source) }
    for member in members { world.crash(member) }
    return try zip(numbers, stores).map {
      try start($0, with: $1, joining: $0 == numbers[0] ? [] : [numbers[0]])
    }
  }

  @Test(
    "a tuple stays removed though a member was away, the others were replaced, and all were restarted",
    arguments: Source.allCases, [50, 600_000] as [Nanoseconds])
  func removal(source: Source, microseconds: Nanoseconds) throws {
    world.latency = microseconds * 1_000
    let old = try (1...3).map { try start($0, joining: $0 == 1 ? [] : [1]) }
    world.run(20_000)
    for key in ["removed", "kept"] { try world.publish(key, [1], by: old[0]) }
    world.run(20_000)
    let away = records(of: old[2], from: source)
    _ = world.stop(old[2])
    try world.remove("removed", by: old[1])
    world.run(700_000)
    #expect(old[0].node.tombstoneCount == 1)
    // The first newcomer ends the wait, so the second never has the tombstone.
    let first = try start(4, joining: [1])
    #expect(world.run(250_000) { [old[0], old[1], first].allSatisfy { $0.node.tombstoneCount == 0 } })
    let second = try start(5, joining: [4])
    world.run(60_000)
    for member in old[..<2] + [first] { _ = world.stop(member) }
    let last = try restart([second], as: [5], from: source)[0]
    let returned = try start(3, with: away, joining: [5])
    world.run(60_000)
    #expect([last, returned].allSatisfy { $0.tuples == ["kept": [1]] })
  }

  @Test(
    "a value stays replaced though all were restarted before its successor expired",
    arguments: Source.allCases)
  func expiry(source: Source) throws {
    var members = try (1...3).map { try start($0, joining: $0 == 1 ? [] : [1]) }
    world.run(2_000)
    try world.publish("k", [1], by: members[0])
    world.run(2_000)
    let away = records(of: members[2], from: source)
    _ = world.stop(members.removeLast())
    try world.publish("k", [2], by: members[0], lifetime: .expires(after: .seconds(60)))
    world.run(2_000)
    members = try restart(members, as: [1, 2], from: source)
    world.run(310_000)
    #expect(members.map { $0.node.tombstoneCount } == [0, 0])
    members.append(try start(3, with: away, joining: [1]))
    world.run(60_000)
    #expect(members.map { $0.text("k") } == [nil, nil, nil])
  }

  @Test(
    "the records of more removals than a buffer of changes holds are all stored, and are not written again")
  func many() throws {
    var configuration = configuration
    configuration.tuples?.capacity = 20_000
    let member = try world.add(1, configuration: configuration, knowsAddress: true)
    world.join(member, [])
    for number in 0..<9_000 {
      try world.publish("\(number)", [1], by: member)
      try world.remove("\(number)", by: member)
    }
    world.run(250_000)
    let stored = records(of: member, from: .changes)
    #expect(stored.count == 9_000 && stored.allSatisfy(\.isRemovedKey))
    #expect(Set(stored.map(\.tuple.key)) == Set(member.node.storedTuples.map(\.tuple.key)))
    let next = try start(2, with: stored, joining: [])
    world.run(1_000)
    #expect(next.changes.isEmpty && next.node.tombstoneCount == 0)
    #expect(next.node.removedKeys == member.node.removedKeys)
  }

  @Test func `a merge of another cluster's records ignores its removed keys`() throws {
    let members = try (1...2).map { try start($0, joining: []) }
    try world.publish("k", [1], by: members[0])
    try world.remove("k", by: members[0])
    world.run(250_000)
    let record = try #require(members[0].node.storedTuples.first)
    let fresh = try start(3, joining: [])
    expect(try !fresh.node.merge(record, now: world.now, into: &fresh.effects))
    #expect(fresh.node.storedTuples.isEmpty)
  }

  @Test func `a member whose clock is ahead releases no tombstone early`() throws {
    let members = try (1...3).map { try start($0, joining: $0 == 1 ? [] : [1]) }
    world.run(5_000)
    members[0].clockError = 3_600_000
    try world.publish("k", [1], by: members[1])
    try world.remove("k", by: members[1])
    world.run(125_000)
    #expect(members.map { $0.node.tombstoneCount } == [1, 1, 1])
  }

  @Test func `tombstones are released within 250 s when all members started together`() throws {
    let members = try (1...2).map { try start($0, joining: [3 - $0]) }
    world.run(5_000)
    try world.publish("k", [1], by: members[0])
    try world.remove("k", by: members[0])
    world.run(1_000)
    #expect(members.map { $0.node.tombstoneCount } == [1, 1])
    world.run(249_000)
    #expect(members.map { $0.node.tombstoneCount } == [0, 0])
  }
}
