import Testing

@testable import GrapevineCore

@Suite("The majority's clock")
struct MajorityClockTests {
  private let world = World()

  private func add(_ number: Int, error: Int64) throws -> Member {
    let member = try world.add(number, configuration: World.tuples)
    member.clockError = error
    world.join(member, number == 1 ? [] : [World.endpoint(1)])
    return member
  }

  private func cluster(errors: [Int64]) throws -> [Member] {
    let members = try errors.enumerated().map { try add($0.offset + 1, error: $0.element) }
    world.run(3_000)
    return members
  }

  @Test(arguments: [-300_000, 90_000])
  func `a member with a wrong clock refuses to write until the clock is corrected`(error: Int64) throws {
    let members = try cluster(errors: [0, 0, 0])
    try world.publish("k", [1], by: members[2])
    try world.publish("held", [1], by: members[2], lifetime: .ephemeral)
    members[2].clockError = max(error, 0)
    let odd = error > 0 ? members[2] : try add(4, error: error)
    world.run(3_000)
    let found = odd.node.clockFailure
    let failure = try #require(found)
    #expect(failure.description.contains(error > 0 ? "1 min 30 s ahead of" : "5 min 0 s behind"))
    #expect(throws: failure) { try world.publish("k", [2], by: odd) }
    #expect(throws: failure) { try world.remove("k", by: odd) }
    #expect(try world.remove("held", by: members[2]) != nil)
    odd.clockError = 0
    world.run(15_000)
    try world.publish("k", Array("new".utf8), by: odd)
    world.run(1_000)
    #expect(world.members.allSatisfy { $0.text("k") == "new" && $0.text("held") == nil })
  }

  @Test(arguments: [-40_000, 40_000])
  func `a TTL ends everywhere at once, although one clock is slightly wrong`(error: Int64) throws {
    let members = try cluster(errors: [0, 0, error])
    try world.publish("by-right", [1], by: members[0], lifetime: .expires(after: .seconds(30)))
    try world.publish("by-wrong", [1], by: members[2], lifetime: .expires(after: .seconds(30)))
    world.run(29_000)
    #expect(members.map { $0.node.tupleCount } == [2, 2, 2])
    world.run(2_000)
    #expect(members.map { $0.node.tupleCount } == [0, 0, 0])
  }

  @Test func `the cluster returns to the true time when its clocks are corrected one by one`() throws {
    let members = try cluster(errors: [40_000, 40_000, 40_000])
    try world.publish("k", [1], by: members[0])
    for member in members {
      member.clockError = 0
      world.run(60_000)
    }
    #expect(members.allSatisfy { $0.node.tupleTime(now: world.now) == world.timeOfDay($0) })
  }

  @Test(arguments: [[0, 300_000], [0, 0, 300_000, 300_000]] as [[Int64]])
  func `no clock counts as wrong without a majority against it`(errors: [Int64]) throws {
    #expect(try cluster(errors: errors).allSatisfy { $0.node.wrongClockLead == nil })
  }

  @Test func `a clock stays wrong when its member loses its neighbours`() throws {
    let members = try cluster(errors: [0, 0, -300_000])
    #expect(members.map { $0.node.wrongClockLead } == [nil, nil, .seconds(-300)])
    world.isLost = { _ in true }
    world.run(60_000)
    #expect(members[2].node.wrongClockLead == .seconds(-300))
  }

  @Test func `a correct clock counts again when the wrong majority has left`() throws {
    let members = try cluster(errors: [0, 300_000, 300_000])
    #expect(members[0].node.wrongClockLead == .seconds(-300))
    for member in members.dropFirst() { world.leave(member) }
    world.run(5_000)
    try world.publish("k", [1], by: members[0])
    #expect(members[0].node.tupleCount == 1)
  }

  @Test func `clocks that jump together never count as wrong`() throws {
    let members = try cluster(errors: [0, 0, 0])
    for member in members { member.clockError = 3_600_000 }
    #expect(!world.run(5_000) { members.contains { $0.node.wrongClockLead != nil } })
  }
}
