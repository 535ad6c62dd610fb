// More members that send at once than a node keeps in mind.

import Testing

@testable import GrapevineCore

@Suite("Refused senders")
struct RefusedSenderTests {
  @Test("a sender that there is no room for is reported, here and at the sender")
  func reported() throws {
    let world = World()
    var configuration = World.tuples
    configuration.streamCapacity = 8
    let members = try world.cluster(16, configuration: configuration)
    for number in 0..<30 {
      for member in members { _ = try? world.broadcast("line \(number)", from: member) }
      world.run(1_000)
    }
    let refused = members.flatMap(\.notices).filter { $0.kind == .senderRefused }.compactMap(\.member)
    let refusing = members.flatMap(\.notices).filter { $0.kind == .messagesRefused }.compactMap(\.member)
    #expect(!refused.isEmpty && !refusing.isEmpty)
    let told = members.filter { sender in sender.notices.contains { $0.kind == .messagesRefused } }
    #expect(told.contains { refused.contains($0.id) })
  }

  @Test("as many members as the list has room for can send at once")
  func enough() throws {
    let configuration = Configuration()
    #expect(configuration.streamCapacity >= 2 * MembershipRules().capacity)
  }

  @Test("members that are heard are not reported")
  func heard() throws {
    let world = World()
    let members = try world.cluster(6, configuration: World.tuples)
    for number in 0..<40 {
      for member in members { try world.broadcast("line \(number)", from: member) }
      world.run(1_000)
    }
    for member in members {
      #expect(member.texts.count == 200)
      #expect(member.notices.isEmpty)
    }
  }

  @Test("a neighbour that confirms a message late is not reported")
  func late() throws {
    let world = World()
    let members = try world.cluster(2, configuration: World.tuples)
    world.run(30_000)
    for number in 0..<3 {
      try world.broadcast("line \(number)", from: members[0])
      world.isLost = { _ in true }
      world.run(1_500)
      world.isLost = { _ in false }
      world.run(20_000)
    }
    #expect(members[1].texts.count == 3)
    for member in members { #expect(member.notices.isEmpty) }
  }
}
