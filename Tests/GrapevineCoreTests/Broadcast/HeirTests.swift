import Testing

@testable import GrapevineCore

@Suite("An heir is connected, has the messages, and says that it stays")
struct HeirTests {
  private let world = World()

  private func finishLeaving(_ members: Member...) {
    #expect(world.run(10_000) { members.allSatisfy { $0.node.lifecycle == .disconnected } })
  }

  @Test(arguments: [100_000, 300_000_000] as [Nanoseconds], [World.small, World.tuples])
  func `a member that leaves beside one that stays reports nothing`(
    latency: Nanoseconds, configuration: Configuration
  )
    throws
  {
    let members = try world.cluster(2, configuration: configuration)
    world.latency = latency
    world.run(20_000)
    try world.broadcast("last", from: members[1])
    world.leave(members[1])
    finishLeaving(members[1])
    #expect(members[0].texts == ["last"] && members[1].count(of: .messagesNotHandedOver) == 0)
  }

  @Test(arguments: [0, 60_000] as [UInt64])
  func `two members that leave together report a message that a third lacks, however old it is`(pause: UInt64)
    throws
  {
    let members = try world.cluster(3, configuration: World.tuples)
    world.cut((3, 1), (3, 2))
    try world.broadcast("only here", from: members[0])
    world.run(100 + pause)
    for member in members[...1] { world.leave(member) }
    finishLeaving(members[0], members[1])
    for member in members[...1] {
      #expect(member.notices.last { $0.kind == .messagesNotHandedOver }?.count == 1)
    }
  }

  @Test func `only a member that is connected answers that it stays`() {
    for stays in [false, true] {
      var heirs = Heirs()
      heirs.onLeaving(0, stays: stays)
      #expect(written { heirs.write(0, isLeaving: false, to: &$0) } == (stays ? [MessageKind.staying] : []))
    }
  }

  @Test func `a lost answer is asked for again`() throws {
    let members = try world.cluster(2)
    try world.broadcast("last", from: members[1])
    var answersToLose = 2
    world.isLost = { packet in
      guard answersToLose > 0, messages(in: packet.bytes, sender: 0)?.contains(.staying) == true else {
        return false
      }
      answersToLose -= 1
      return true
    }
    world.leave(members[1])
    finishLeaving(members[1])
    #expect(answersToLose == 0 && members[1].count(of: .messagesNotHandedOver) == 0)
  }

  @Test func `a neighbour that has skipped a message does not inherit it`() throws {
    let members = try world.cluster(2)
    world.isLost = { $0.carriesGossip }
    try world.broadcast("skipped there", from: members[1])
    world.run(1_000)
    let found = members[0].node.broadcasts.streams.place(of: members[1].id.value, .reliable)
    let place = try #require(found)
    var gaps: [Event] = []
    _ = members[0].node.broadcasts.streams.skip(through: 1, of: place, reportingTo: &gaps)
    members[0].node.broadcasts.store.didPass(through: 1, of: place, sentAt: CoarseTime(world.now))
    world.leave(members[1])
    finishLeaving(members[1])
    #expect(members[1].notices.last { $0.kind == .messagesNotHandedOver }?.count == 1)
  }
}
