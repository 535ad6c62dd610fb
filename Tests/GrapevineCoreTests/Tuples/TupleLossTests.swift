import Testing

@testable import GrapevineCore

@Suite("Tuples that a disk lost")
struct TupleLossTests {
  /// A member that starts with the tuples of its store.
  func restart(
    _ world: World, _ number: Int, _ records: [StoredTuple], sharedAt: TupleClock, isWhole: Bool,
    _ configuration: Configuration
  ) throws -> Member {
    let member = try world.add(number, id: UInt64(20 + number), configuration: configuration)
    member.node.setTimeOfDay(milliseconds: world.timeOfDay(member), now: world.now)
    for stored in records {
      let isTaken = member.node.recallTuple(stored, now: world.now, into: &member.effects)
      #expect(isTaken)
    }
    member.node.recallTuples(sharedAt: sharedAt, isWhole: isWhole)
    return member
  }

  @Test(
    "tuples that a member's disk lost do not count as removed for a member that was away for long",
    arguments: [true, false])
  func away(isWhole: Bool) throws {
    let world = World()
    var configuration = World.tuples
    configuration.tuples?.horizon = .seconds(400)
    let members = try world.cluster(2, configuration: configuration)
    try world.publish("kept", [1], by: members[0])
    try world.publish("lost", [1], by: members[0])
    world.run(150_000)
    let sharedAt = members[0].node.tuplesSharedAt
    #expect(sharedAt.bits > 0)
    let records = members[0].node.storedTuples
    #expect(records.count == 2)
    for member in members { world.crash(member) }

    let rest = records.filter { $0.tuple.key == Array("kept".utf8) }
    let first = try restart(world, 1, rest, sharedAt: sharedAt, isWhole: isWhole, configuration)
    world.join(first, [])
    let fresh = try world.add(3, configuration: configuration)
    world.join(fresh, [first.endpoint])
    world.run(380_000)
    let returned = try restart(world, 2, records, sharedAt: sharedAt, isWhole: true, configuration)
    world.join(returned, [first.endpoint])
    world.run(60_000)
    // Of a member that lost nothing, the others know that the tuple was removed.
    let count = isWhole ? 1 : 2
    #expect([first, fresh, returned].map { $0.node.tupleCount } == [count, count, count])
  }
}
