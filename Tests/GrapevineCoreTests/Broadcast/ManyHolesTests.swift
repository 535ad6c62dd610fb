// A sender that has crashed leaves more holes in its stream than a digest or a request has ranges.

import Testing

@testable import GrapevineCore

struct ManyHolesTests {
  private let world = World()

  /// The first member sends 200 messages and crashes. The second gets the even ones, and the third those up to `last`.
  private func survivors(thirdGetsUpTo last: Int) throws -> (second: Member, third: Member) {
    let members = try world.cluster(3)
    for number in 1...200 {
      world.isLost = { packet in
        packet.gossip.contains { message in
          guard case .gossip(let header, _) = message else { return false }
          return header.count > 1 || header.first % 2 == 1
            || packet.destination == members[2].endpoint && header.first > last
        }
      }
      try world.broadcast("\(number)", from: members[0])
      world.run(2)
    }
    world.crash(members[0])
    try #require(members[1].texts.count == 100 && members[2].texts.count == last / 2)
    world.isLost = { _ in false }
    return (members[1], members[2])
  }

  @Test(arguments: [0, 80, 198])
  func `a member gets the messages behind many that nobody has`(last: Int) throws {
    let (second, third) = try survivors(thirdGetsUpTo: last)
    world.run(20_000)
    #expect(third.texts.sorted() == second.texts.sorted())
  }

  @Test func `a newcomer gets the messages behind many that nobody has`() throws {
    let (second, _) = try survivors(thirdGetsUpTo: 200)
    world.run(20_000)
    let newcomer = try world.add(4)
    world.join(newcomer, [second.endpoint])
    world.run(20_000)
    #expect(newcomer.texts.sorted() == second.texts.sorted())
  }

  @Test func `requested messages are not sent once the neighbour's floor has passed them`() throws {
    var stage = try Stage(World.roomy)
    try stage.world.send(200, of: [1_000], from: stage.member)
    try stage.add()
    let (origin, slot) = (stage.member.id.value, try #require(stage.member.node.links.up.first))
    // The congestion window holds most of them back.
    for last in [100, 150, 200] as [UInt64] {
      stage.send(0, .request(origin: origin, floor: 0, [SequenceRange(first: 1, last: last)]))
    }
    stage.send(0, .digest(asking: false, [.init(origin, floor: 197, available: 197)]))
    var queued: [UInt64] = []
    while stage.member.node.broadcasts.pushes.hasRepairs(slot) {
      queued.append(stage.member.node.broadcasts.pushes.firstRepair(on: slot).next)
      stage.member.node.broadcasts.pushes.didRepair(on: slot)
    }
    #expect(queued == [198, 199, 200])
  }

  @Test func `requests for many messages that nobody has back off`() throws {
    let (second, _) = try survivors(thirdGetsUpTo: 200)
    world.run(20_000)
    let before = second.counters.requestsSent
    world.run(10_000)
    // Four requests for the 100 holes, and then the longest wait: 16 timeouts.
    #expect(second.counters.requestsSent - before <= 4 * (1 + 10_000_000_000 / (16 * RoundTrip.leastTimeout)))
  }
}
