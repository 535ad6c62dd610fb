// Tuples that their writer keeps alive, across a time in which it is cut off.

import Testing

@testable import GrapevineCore

@Suite("A renewal is no new write")
struct TupleRenewalTests {
  private let world = World()
  private let members: [Member]

  init() throws { members = try world.cluster(3, configuration: World.tuples) }

  private func cutOff(_ member: Member) {
    world.isLost = { [endpoint = member.endpoint] in $0.source == endpoint || $0.destination == endpoint }
  }

  private func heal() {
    world.isLost = { _ in false }
    #expect(world.run(60_000) { members.allSatisfy { $0.node.membership.table.livingCount == 3 } })
  }

  @Test func `a key that another member has taken meanwhile stays with that one`() throws {
    try world.publish("primary", [2], by: members[2], lifetime: .renewed(every: .seconds(3)))
    world.run(100)
    cutOff(members[2])
    world.run(4_000)
    try world.publish("primary", [0], by: members[0], if: .ifAbsent)
    world.run(8_000)
    heal()
    world.run(15_000)
    #expect(members.allSatisfy { $0.tuples == ["primary": [0]] })
  }

  @Test(arguments: [0, 50_000])
  func `a key that was removed meanwhile stays removed, also if the holder's clock is ahead`(lead: Int64)
    throws
  {
    members[2].clockError = lead
    try world.publish("primary", [2], by: members[2], lifetime: .renewed(every: .seconds(3)))
    world.run(5)
    cutOff(members[2])
    try world.remove("primary", by: members[0])
    world.run(5_000)
    heal()
    world.run(15_000)
    #expect(members.allSatisfy { $0.tuples.isEmpty })
  }

  @Test func `a tuple that is renewed for ten minutes never expires, and ends with its writer`() throws {
    let version = try world.publish("primary", [2], by: members[2], lifetime: .renewed(every: .seconds(3)))
    world.run(600_000)
    #expect(Set(members[0].changes.map(\.record.kind)) == [.published, .renewed])
    #expect(members[0].node.tuples().map(\.version.clock.milliseconds) == [version.clock.milliseconds])
    world.crash(members[2])
    world.run(3_000)
    #expect(members[0].tuples.isEmpty)
  }

  @Test func `2,000 ephemeral tuples return within 3 s after a false failure`() throws {
    for number in 0..<2_000 {
      try world.publish("service/\(number)", [1], by: members[2], lifetime: .ephemeral)
      world.run(1)
    }
    world.run(1_000)
    cutOff(members[2])
    world.run(90_000)
    try #require(members[0].node.tombstoneCount == 2_000)
    heal()
    #expect(world.run(3_000) { members.allSatisfy { $0.node.tupleCount == 2_000 } })
  }
}
