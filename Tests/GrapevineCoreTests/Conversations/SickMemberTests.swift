// Members that lose datagrams, or that a firewall separates.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct SickMemberTests {
  private let world = World()

  private func cluster() throws -> [Member] {
    let members = try world.cluster(24, configuration: World.tuples)
    world.run(20_000)
    return members
  }

  @Test func `members that lose 70 percent doubt themselves, and recover`() throws {
    let members = try cluster()
    var generator = Generator(seed: 1)
    let sick = members.suffix(3).map(\.endpoint)
    world.isLost = { sick.contains($0.destination) && generator.chance(0.7) }
    world.run(20_000)
    var doubts = (sick: 0, well: 0)
    for _ in 0..<100 {
      world.run(1_000)
      doubts.sick += members.suffix(3).count { $0.node.localHealth > 0 }
      doubts.well += members.dropLast(3).count { $0.node.localHealth > 0 }
    }
    #expect(doubts.sick >= 240 && doubts.well <= 105, "\(doubts)")
    #expect(!members.flatMap(\.notices).contains { $0.kind == .onlyIndirect })
    world.isLost = { _ in false }
    #expect(world.run(120_000) { members.allSatisfy { $0.node.localHealth == 0 } })
  }

  @Test func `a member behind a firewall is named once, and only from the other side`() throws {
    let members = try cluster()
    let tiers = [members[3..<13], members[13...]].map { $0.map(\.endpoint) }
    func isClosed(_ ends: [Endpoint?]) -> Bool { tiers.allSatisfy { $0.contains { ends.contains($0) } } }
    world.isLost = { isClosed([$0.source, $0.destination]) }
    world.run(180_000)
    let named = members.map { member in
      member.notices.filter { $0.kind == .onlyIndirect }.map { isClosed([member.endpoint, $0.endpoint]) }
    }
    #expect(named[..<3].allSatisfy { $0 == [] } && named[3...].allSatisfy { $0 == [true] }, "\(named)")
  }
}
