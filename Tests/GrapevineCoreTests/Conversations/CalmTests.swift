// Ten members that send about 300 messages a second together, and so slow their digests.

import Testing

@testable import GrapevineCore

final class CalmTests {
  private let world = World()
  private let members: [Member]
  private var generator = Generator(seed: 1)

  init() throws {
    var configuration = Configuration()
    (configuration.membership, configuration.tuples) = (nil, nil)
    members = try world.cluster(10, configuration: configuration)
    for member in members { member.node.broadcasts.window.expect(senders: 10) }
    world.latency = World.millisecond / 4
    try talk(1_000)
  }

  private func talk(_ count: Int, among senders: [Member]? = nil) throws {
    let senders = senders ?? members
    for _ in 0..<count {
      try world.broadcast("chat", from: senders[generator.below(senders.count)])
      world.run(UInt64(1 + generator.below(5)))
    }
  }

  /// Broadcasts a message whose first copies are all lost.
  private func lose(from member: Member) throws {
    world.isLost = { $0.carriesGossip }
    try world.broadcast("lost", from: member)
    world.isLost = { _ in false }
  }

  private var isRepaired: Bool { members.count { $0.texts.contains("lost") } == 9 }

  @Test func `a tenth of the datagrams at most has no message`() throws {
    world.sent = []
    try talk(1_000)
    let pushes = world.sent.count(where: \.carriesGossip)
    let others = world.sent.count - pushes
    #expect(pushes < 9_050 && others <= 1_000)
  }

  @Test(arguments: [0, 4, 9]) func `the messages of others do not delay the repair of a sender's last one`(
    sender: Int
  ) throws {
    try lose(from: members[sender])
    try talk(13, among: members.filter { $0 !== members[sender] })
    #expect(isRepaired)
  }

  @Test(arguments: [0, 4, 9]) func `a lost last message is repaired within the usual digest delay`(
    sender: Int
  ) throws {
    try lose(from: members[sender])
    world.run(40)
    #expect(isRepaired)
  }

  @Test func `a lost last message is repaired as soon when a digest has ridden with it`() throws {
    let sender = members[9]
    for _ in 0..<1_000
    where !sender.node.broadcasts.tree.eager.allSatisfy({
      sender.node.broadcasts.digests.isHalfDue($0, now: world.now)
    }) {
      try talk(1, among: [sender])
    }
    try lose(from: sender)
    world.run(40)
    #expect(isRepaired)
  }

  @Test func `a lazy neighbour's early digest does not delay the request to the parent`() throws {
    let leaf = try #require(members.dropFirst().first { $0.node.broadcasts.tree.eager.count == 1 })
    world.isLost = { $0.destination == leaf.endpoint && $0.carriesGossip }
    try world.broadcast("lost", from: members[0])
    world.run(3)
    world.isLost = { _ in false }
    for member in members {
      for slot in member.node.links.up - member.node.broadcasts.tree.eager {
        member.node.broadcasts.digests.hasten(slot, to: world.now)
      }
    }
    world.run(37)
    #expect(isRepaired)
  }

  @Test func `a hole in the frames brings the digest at once`() throws {
    try lose(from: members[9])
    try world.broadcast("of another stream", from: members[9], level: .bestEffort)
    world.run(12)
    #expect(isRepaired)
  }

  @Test func `a member's pause is not taken for a loss, and its duplicates end`() throws {
    let hub = try #require(
      members.max { $0.node.broadcasts.tree.eager.count < $1.node.broadcasts.tree.eager.count })
    var held: [Packet] = []
    world.route = { packet in
      guard packet.destination == hub.endpoint else { return packet }
      held.append(packet)
      return nil
    }
    try talk(150, among: members.filter { $0 !== hub })
    world.route = { $0 }
    for packet in held { world.inject(packet.bytes, into: hub, from: packet.source) }
    try talk(1_000)
    let before = members.map(\.counters.duplicates).reduce(0, +)
    try talk(1_000)
    let isLossy = members.contains { $0.node.broadcasts.digests.pace.isLossy(now: world.now) }
    #expect(members.contains { $0.counters.requestsSent > 0 } && !isLossy)
    // A spare link would bring two for each message.
    #expect(members.map(\.counters.duplicates).reduce(0, +) - before < 200)
  }
}
