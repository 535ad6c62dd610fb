import TestBasics
import Testing

@testable import GrapevineCore

@Suite("Path: the window of direct messages")
struct DirectWindowTests {
  private let world = World()

  /// Three members, of which the last two reach each other only through the first.
  private func members() throws -> [Member] {
    let apart = [World.endpoint(2), World.endpoint(3)]
    world.isLost = { apart.contains($0.source) && apart.contains($0.destination) }
    var configuration = World.tuples
    configuration.logBytes = 1 << 20
    return try world.cluster(3, configuration: configuration)
  }

  private func send(_ count: Int, of length: Int, from sender: Member, to receiver: Member) throws {
    for _ in 0..<count {
      _ = try [UInt8](repeating: 7, count: length).withUnsafeBytes {
        try sender.node.send($0, to: StableID(receiver.node.membership.own.id), now: world.now)
      }
    }
    world.settle(sender)
  }

  @Test func `letters are confirmed, though the window had no room to send them directly`() throws {
    let members = try members()
    try send(1, of: 10, from: members[1], to: members[2])
    world.run(5_000)
    // The windows of the links grow, so that the receiver gets all letters in one step, and confirms them once.
    for _ in 0..<200 { try world.broadcast(String(repeating: "x", count: 1_000), from: members[1]) }
    world.run(500)
    var held: [Packet] = []
    world.route = { packet in
      guard packet.destination == members[2].endpoint else { return packet }
      held.append(packet)
      return nil
    }
    try send(14, of: 1_000, from: members[1], to: members[2])
    world.run(10)
    world.route = { $0 }
    for packet in held {
      members[2].node.receive(
        packet.bytes.rawSpan, from: packet.source, now: world.now, into: &members[2].effects)
    }
    world.settle(members[2])
    world.run(12_000)
    #expect(members[2].counters.directReceived == 15 && members[1].counters.directFailed == 0)
  }

  @Test func `a message that has failed does not arrive when a partition heals`() throws {
    let members = try world.cluster(3, configuration: World.tuples)
    let cut = members[2].endpoint
    world.isLost = { $0.source == cut || $0.destination == cut }
    try send(1, of: 10, from: members[1], to: members[2])
    world.run(30_000)
    try #require(members[1].counters.directLetters == 1 && members[1].counters.directFailed == 1)
    world.isLost = { _ in false }
    world.run(60_000)
    #expect(members[2].counters.directReceived == 0 && members[2].counters.directExpired == 1)
    try send(1, of: 10, from: members[2], to: members[1])
    world.run(1_000)
    #expect(members[1].counters.directReceived == 1 && members[2].counters.directLetters == 0)
  }

  @Test func `an answer arrives when a partition heals, while its question is open`() throws {
    let members = try world.cluster(3, configuration: World.tuples)
    try world.ask(from: members[1], seconds: 55)
    world.run(100)
    try #require(members[2].effects.direct.count == 1)
    let (call, cut) = (members[2].effects.direct.record(0).call, members[2].endpoint)
    world.isLost = { $0.source == cut || $0.destination == cut }
    _ = try [1].withUnsafeBytes { try members[2].node.answer(call, with: $0, now: world.now) }
    world.settle(members[2])
    world.run(13_000)
    world.isLost = { _ in false }
    world.run(30_000)
    let arrivals = (0..<members[1].effects.direct.count).map { members[1].effects.direct.record($0).kind }
    #expect(arrivals.filter { $0 == .answer }.count == 1 && members[1].counters.directExpired == 0)
  }

  @Test func `a message of actors arrives when a partition heals, marked as expired`() throws {
    let members = try world.cluster(3, configuration: World.tuples)
    let (cut, id) = (members[2].endpoint, StableID(members[2].node.membership.own.id))
    try members[2].node.receiveActorMessages()
    world.isLost = { $0.source == cut || $0.destination == cut }
    _ = try [1].withUnsafeBytes {
      try members[1].node.sendToActors($0, body: nil, of: id, run: members[2].id, now: world.now)
    }
    world.settle(members[1])
    world.run(13_000)
    world.isLost = { _ in false }
    world.run(30_000)
    try #require(members[2].effects.direct.count == 1)
    #expect(members[2].effects.direct.record(0).isExpired)
  }

  @Test func `messages past their deadline are not sent, and leave nothing in flight`() throws {
    let members = try members()
    try send(8, of: 10, from: members[1], to: members[2])
    let (sender, late) = (members[1], world.now + 60 * World.second)
    _ = sender.node.flush(now: late, into: &sender.effects)
    #expect(sender.counters.directResent == 0 && sender.node.direct.conversations[0].path.inFlight == 0)
  }
}
