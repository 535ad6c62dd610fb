import Testing

@testable import GrapevineCore

@Suite("Room in the log of messages")
struct LogRoomTests {
  private static let origin: UInt64 = 77

  private static func digest(floor: UInt64) -> WireMessage {
    .digest(asking: false, [.init(origin, floor: floor, available: floor, hops: 1)])
  }

  /// A member whose log of 16 messages takes no more of an origin that others may need. It begins with message 10, the
  /// first to come.
  private func full() throws -> Stage {
    var stage = try Stage.withTwoNeighbours(logMessages: 16)
    for sequence in [10] + Array(1...9) + [11] {
      stage.send(0, .forwarded(Self.origin, UInt64(sequence), "\(sequence)", hops: 1))
      stage.pass(5)
    }
    #expect(stage.member.deliveries.count == 11)
    return stage
  }

  @Test("a message that came early, and that a neighbour lacks, keeps no room from others")
  func early() throws {
    var stage = try full()
    stage.send(0, Self.digest(floor: 11))
    stage.send(1, Self.digest(floor: 9))
    for sequence in 12...20 { stage.send(0, .forwarded(Self.origin, UInt64(sequence), "more", hops: 1)) }
    #expect(stage.member.deliveries.count == 20 && stage.member.counters.deferred == 0)
    // The neighbour still gets the messages that it lacks.
    let mark = stage.mark
    stage.send(1, .request(origin: Self.origin, floor: 9, [SequenceRange(first: 10, last: 10)]))
    stage.pass(5)
    let supplied = stage.heard(1, since: mark).contains { message in
      if case .gossip(let header, _) = message { header.first == 10 } else { false }
    }
    #expect(supplied)
  }

  @Test("a request asks for many messages when the log is full of confirmed ones behind an unconfirmed one")
  func compaction() throws {
    var configuration = World.small
    configuration.logBytes = 1 << 20
    var stage = try Stage(configuration)
    try stage.add(2)
    stage.pass(300)
    stage.send(0, .forwarded(99, 1, "unconfirmed", hops: 1))
    for (origin, sequence) in (70...73).flatMap({ origin in (1...200).map { (UInt64(origin), UInt64($0)) } })
    {
      stage.send(0, .forwarded(origin, sequence, "held", hops: 1))
    }
    for peer in 0...1 {
      stage.send(
        peer, .digest(asking: false, (70...73).map { .init($0, floor: 200, available: 200, hops: 1) }))
    }
    stage.pass(100)
    let mark = stage.mark
    stage.send(0, Self.digest(floor: 200))
    stage.pass(20)
    let requested = stage.heard(0, since: mark).compactMap { message in
      if case .request(_, _, let ranges) = message { ranges.last?.last } else { nil }
    }
    #expect(requested.first == 200)
  }

  /// A member whose log of 256 messages is full, apart from its reserve, of messages that its second neighbour lacks.
  private func crowded() throws -> Stage {
    var configuration = World.small
    (configuration.logMessages, configuration.logBytes) = (256, 1 << 20)
    var stage = try Stage(configuration)
    try stage.add(2)
    stage.pass(300)
    for sequence in 1...60 as ClosedRange<UInt64> {
      for origin in 70...73 as ClosedRange<UInt64> {
        stage.send(0, .forwarded(origin, sequence, "unconfirmed", hops: 1))
      }
    }
    #expect(stage.member.counters.deferred > 0)
    return stage
  }

  @Test("a stream that has nothing in a crowded log gets a thirty-second of the log in a round trip")
  func lagging() throws {
    var stage = try crowded()
    let (mark, before) = (stage.mark, stage.member.deliveries.count)
    stage.send(0, Self.digest(floor: 100))
    stage.pass(20)
    let requested = stage.heard(0, since: mark).compactMap { message in
      if case .request(Self.origin, _, let ranges) = message { ranges.last?.last } else { nil }
    }
    #expect(requested.first == 8)
    for sequence in 1...8 as ClosedRange<UInt64> {
      stage.send(0, .forwarded(Self.origin, sequence, "fetched", hops: 1))
    }
    #expect(stage.member.deliveries.count - before == 8)
  }

  @Test("streams that use the reserve of a crowded log leave room for a message of sixteen others")
  func reserve() throws {
    var stage = try crowded()
    for origin in 80...83 as ClosedRange<UInt64> {
      for sequence in 1...20 as ClosedRange<UInt64> {
        stage.send(0, .forwarded(origin, sequence, "more", hops: 1))
      }
    }
    let before = stage.member.deliveries.count
    for origin in 200..<216 as Range<UInt64> { stage.send(0, .forwarded(origin, 1, "first", hops: 1)) }
    #expect(stage.member.deliveries.count - before == 16)
  }

  @Test(
    "messages behind a hole leave a stream its share of the free log for the missing ones",
    arguments: [1, 1_000])
  func behindHole(length: Int) throws {
    // Short messages fill the entries of the log, and long ones its bytes.
    var configuration = World.small
    (configuration.logMessages, configuration.logBytes) = length == 1 ? (256, 1 << 20) : (4_096, 256 << 10)
    var stage = try Stage(configuration)
    try stage.add(2)
    stage.pass(300)
    let (mark, text) = (stage.mark, String(repeating: "x", count: length))
    for sequence in 129...248 as ClosedRange<UInt64> {
      stage.send(0, .forwarded(Self.origin, sequence, text, hops: 1))
    }
    stage.send(0, Self.digest(floor: 248))
    stage.pass(100)
    let requested = stage.heard(0, since: mark).compactMap { message in
      if case .request(Self.origin, _, let ranges) = message { ranges.last?.last } else { nil }
    }
    // Two thirds of the room of 136 messages or more.
    #expect(try #require(requested.first) >= 90)
    for sequence in 1...90 as ClosedRange<UInt64> {
      stage.send(0, .forwarded(Self.origin, sequence, text, hops: 1))
    }
    #expect(stage.member.deliveries.count == 120 + 90 && stage.member.counters.deferred == 0)
  }

  @Test("a sender passes a message that a neighbour lacks, and evicts nothing while the log has room")
  func history() throws {
    var stage = try Stage.withTwoNeighbours(logMessages: 64)
    stage.send(0, .forwarded(Self.origin, 1, "for a member that is away", hops: 1))
    stage.send(0, .forwarded(98, 1, "unconfirmed", hops: 1))
    stage.send(0, .forwarded(99, 1, "confirmed", hops: 1))
    for peer in 0...1 {
      let entries = [Self.origin, 99].map { WireMessage.StreamState($0, floor: 1, available: 1, hops: 1) }
      stage.send(peer, .digest(asking: false, entries))
    }
    for number in 1...40 as ClosedRange<UInt64> {
      try stage.world.broadcast("own", from: stage.member)
      let own = WireMessage.StreamState(stage.member.id.value, floor: number, available: number, hops: 1)
      for peer in 0...1 { stage.send(peer, .digest(asking: false, [own])) }
      stage.pass(50)
    }
    let oldest = stage.member.node.broadcasts.store.log.tail
    #expect(oldest == 1)
  }

  @Test("what a neighbour lacks is kept, and nothing new is taken for it")
  func needed() throws {
    var stage = try full()
    stage.send(0, Self.digest(floor: 11))
    stage.send(1, Self.digest(floor: 0))
    for _ in 0..<3 {
      stage.send(0, .forwarded(Self.origin, 12, "more", hops: 1))
      stage.pass(50)
    }
    #expect(stage.member.deliveries.count == 11 && stage.member.counters.deferred == 3)
  }
}
