import Synchronization
import Testing

@testable import GrapevineCore

/// Counts how often a frame was tried.
private final class CountedRuns: RunLengths {
  static let attempts = Mutex(0)

  override func compress(
    _ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer
  ) -> Int? {
    Self.attempts.withLock { $0 += 1 }
    return super.compress(bytes, into: output)
  }
}

@Suite("Compression between members")
struct CompressionTests {
  @Test func `a large message arrives whole, in far fewer bytes`() throws {
    let world = World()
    let members = try world.cluster(4, configuration: World.small.compressing())
    let bytes = World.runs(300_000)
    try world.broadcast(large: bytes, from: members[0])
    #expect(world.run(10_000) { members.dropFirst().allSatisfy { $0.deliveries.count == 1 } })
    #expect(members.dropFirst().allSatisfy { $0.deliveries.first?.payload == bytes })
    let before = members.map(\.counters.bytesBeforeCompression).reduce(0, +)
    let after = members.map(\.counters.bytesAfterCompression).reduce(0, +)
    #expect(before > 3 * 300_000 && after * 4 < before)
    let compressed = world.sent.filter(\.isCompressed)
    #expect(compressed.map { UInt64($0.bytes.count - Frame.linkHeader) }.reduce(0, +) == after)
    #expect(members.allSatisfy { $0.counters.droppedInvalid == 0 })
  }

  @Test func `losses and sealed frames of other lengths change nothing of that`() throws {
    var configuration = World.small.compressing()
    configuration.datagramLimit = 900
    let world = World()
    let members = try world.cluster(3, configuration: configuration)
    var generator = Generator(seed: 5)
    world.isLost = { _ in generator.chance(0.1) }
    let bytes = World.runs(200_000)
    try world.broadcast(large: bytes, from: members[1])
    #expect(world.run(30_000) { members[0].deliveries.count + members[2].deliveries.count == 2 })
    #expect([members[0], members[2]].allSatisfy { $0.deliveries.first?.payload == bytes })
    #expect(members.map(\.counters.bytesAfterCompression).reduce(0, +) > 0)
  }

  @Test func `a newcomer is streamed the tuples compressed`() throws {
    let world = World()
    let configuration = World.tuples.compressing()
    let first = try world.add(1, configuration: configuration)
    world.join(first, [])
    world.run(100)
    for number in 0..<500 { try world.publish("key \(number)", World.runs(200), by: first) }
    let second = try world.add(2, configuration: configuration)
    world.join(second, [World.endpoint(1)])
    #expect(world.run(10_000) { second.node.tupleCount == 500 })
    #expect(first.counters.bytesBeforeCompression > 500 * 200)
    #expect(first.counters.bytesAfterCompression * 2 < first.counters.bytesBeforeCompression)
    #expect(second.changes.allSatisfy { $0.value == World.runs(200) })
  }

  @Test(arguments: [200, 20_000])
  func `a write is compressed only if its value is longer than a datagram`(length: Int) throws {
    let world = World()
    let members = try world.cluster(2, configuration: World.tuples.compressing())
    world.run(1_000)
    try world.publish("key", World.runs(length), by: members[0])
    #expect(world.run(100) { members[1].node.tupleCount == 1 })
    let counters = members[0].counters
    #expect((counters.bytesAfterCompression > 0) == (length > 1_200))
    #expect(counters.bytesAfterCompression * 2 <= counters.bytesBeforeCompression)
  }

  @Test func `only members that both have it compress for each other`() throws {
    let world = World()
    for number in 1...6 {
      let configuration = number % 2 == 0 ? World.small.compressing() : World.small
      world.join(
        try world.add(number, configuration: configuration), number == 1 ? [] : [World.endpoint(1)])
    }
    world.run(2_000)
    let bytes = World.runs(200_000)
    try world.broadcast(large: bytes, from: world.members[1])
    #expect(world.run(20_000) { world.members.filter { $0.deliveries.count == 1 }.count == 5 })
    let compressing = Set([2, 4, 6].map(World.endpoint))
    let compressed = world.sent.filter(\.isCompressed)
    #expect(!compressed.isEmpty)
    #expect(compressed.allSatisfy { compressing.isSuperset(of: [$0.source, $0.destination]) })
    #expect(world.members.allSatisfy { $0.counters.droppedInvalid == 0 })
  }

  @Test func `short messages and words stay as they are`() throws {
    let world = World()
    let members = try world.cluster(3, configuration: World.small.compressing())
    for _ in 0..<20 { try world.broadcast(String(repeating: "a", count: 1_000), from: members[0]) }
    world.run(2_000)
    #expect(members[2].deliveries.count == 20 && !world.sent.contains(where: \.isCompressed))
  }

  @Test func `the handshake tells of it only where it is on, and unknown features are no trouble`() throws {
    func told(_ configuration: Configuration) throws -> [UInt8] {
      let world = World()
      _ = try world.cluster(2, configuration: configuration)
      return world.sent.compactMap { packet in
        guard case .connect(let connect) = messages(in: packet.bytes, sender: 1)?.first else { return nil }
        return connect.features.extensions.rawValue
      }
    }
    let (without, with) = (try told(World.small), try told(World.small.compressing()))
    #expect(Set(without) == [0x67] && Set(with) == [0x77])
    let stage = try Stage()
    var neighbour = try Intruder(
      100, id: 100, linksWith: stage.member, extensions: Extensions(rawValue: 0xff), in: stage.world)
    let mark = stage.world.sent.count
    try stage.world.broadcast(large: World.runs(20_000), from: stage.member)
    neighbour.send(.acknowledge(highest: 0, count: 0), in: stage.world)
    stage.world.run(100)
    let sent = stage.world.sent[mark...]
    #expect(sent.contains { $0.bytes.count > 1_000 } && !sent.contains(where: \.isCompressed))
  }

  @Test func `what cannot be compressed is left alone, with few attempts`() throws {
    let world = World()
    let members = try world.cluster(2, configuration: World.small.compressing(with: CountedRuns.self))
    let bytes = World.bytes(4_000_000)
    try world.broadcast(large: bytes, from: members[0])
    #expect(world.run(20_000) { members[1].deliveries.count == 1 })
    #expect(members[1].deliveries.first?.payload == bytes && !world.sent.contains(where: \.isCompressed))
    // 3,600 frames: the pauses double up to 256.
    #expect((10...25).contains(CountedRuns.attempts.withLock { $0 }))
    // And a text after it is compressed again.
    try world.broadcast(large: World.runs(2_000_000), from: members[0])
    #expect(world.run(20_000) { members[1].deliveries.count == 2 })
    #expect(members[0].counters.bytesBeforeCompression > 1_500_000)
  }
}

@Suite("Hostile compressed frames")
struct HostileCompressionTests {
  private static let kind = MessageKind.compressed

  /// The frame around some messages.
  private static func frame(_ messages: [UInt8]) -> [UInt8] { [kind] + messages.flatMap { [1, $0] } }

  @Test func `broken, overlong, nested and misplaced ones are dropped and counted`() throws {
    let pair = try HonestPair(configuration: World.small.compressing())
    let victim = pair.members[0]
    var neighbour = try Intruder(100, id: 100, linksWith: victim, extensions: .compression, in: pair.world)
    let probe = [MessageKind.probe]
    let bad: [[UInt8]] = [
      [Self.kind], [Self.kind, 1], [Self.kind] + Array(repeating: 255, count: 1_000),
      Self.frame(Self.frame(probe)), probe + Self.frame(probe), Self.frame([0x7f]),
      // Seven messages, and one where a compressed frame would be allowed.
      Self.frame(Array(repeating: MessageKind.probe, count: 7) + Self.frame(probe)),
    ]
    let before = victim.counters.droppedInvalid
    for body in bad { neighbour.send(body, in: pair.world) }
    #expect(victim.counters.droppedInvalid - before == UInt64(bad.count))
    neighbour.send(Self.frame(probe), in: pair.world)
    #expect(victim.counters.droppedInvalid - before == UInt64(bad.count))
    try pair.expectHonestTraffic()
  }

  @Test func `one from a neighbour that did not tell of compression is an unknown message`() throws {
    for configuration in [World.small, World.small.compressing()] {
      let pair = try HonestPair(configuration: configuration)
      let victim = pair.members[0]
      let isOn = configuration.compression != nil
      var neighbour = try Intruder(
        100, id: 100, linksWith: victim, extensions: isOn ? [] : .compression, in: pair.world)
      neighbour.send(Self.frame([MessageKind.probe]), in: pair.world)
      #expect(victim.counters.droppedInvalid == 1)
      try pair.expectHonestTraffic()
    }
  }
}
