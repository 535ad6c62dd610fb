import Testing

@testable import GrapevineCore

@Suite("Long messages are messages of the log")
struct LongMessageTests {
  private static let short = Configuration().payloadLimit

  private func cluster(_ count: Int) throws -> (World, [Member]) {
    let world = World()
    let members = try world.cluster(count, configuration: World.roomy)
    try world.broadcast("first", from: members[0])
    world.run(500)
    for member in members { member.deliveries = [] }
    return (world, members)
  }

  @Test(arguments: [(2, true), (60, false)] as [(UInt64, Bool)])
  func `a request covers a partial message behind a hole only while the log has room for it`(
    last: UInt64, hasRoom: Bool
  ) throws {
    var stage = try Stage()
    try stage.add(2)
    for slot in stage.member.node.links.up { stage.member.node.links[slot].slicedLimit = 4_096 }
    for sequence in 2...last {
      stage.send(0, .forwarded(9, sequence, String(repeating: "x", count: 1_000), hops: 1))
    }
    _ = stage.member.node.broadcasts.partials.add((9, 200), length: 3_000, now: stage.world.now)
    stage.send(0, .digest(asking: false, [.init(9, floor: 200, available: 200, hops: 1)]))
    stage.pass(100)
    let found = stage.member.node.broadcasts.streams.place(of: 9, .reliable)
    let through = stage.member.node.broadcasts.recovery[try #require(found)].lastRequest.through
    #expect(through > 0 && (through == 200) == hasRoom)
  }

  @Test(
    "every length arrives whole and once, and only one beyond 256 KiB is a transfer",
    arguments: [short - 16, short, short + 1, 1_500, 16_384, 262_144, 262_145], MessageOrder.allCases)
  func lengths(length: Int, order: MessageOrder) throws {
    let (world, members) = try cluster(4)
    let bytes = [1] + World.bytes(length - 1)
    let sequence = try world.broadcast(bytes: bytes, from: members[0], order: order, isTagged: true)
    world.run(2_000)
    for member in members.dropFirst() {
      let expected = Delivery(origin: 1, sequence: sequence, level: .reliable, isTagged: true, payload: bytes)
      #expect(member.deliveries == [expected])
    }
    #expect(members[0].counters.transfersSent == (length > 262_144 ? 1 : 0))
  }

  @Test("a message that fits the first window needs no round trip")
  func noRoundTrip() throws {
    let (world, members) = try cluster(2)
    world.latency = 300 * World.millisecond
    try world.broadcast(bytes: World.bytes(11_000), from: members[0])
    world.run(301)
    #expect(members[1].deliveries.count == 1)
  }

  @Test("slices of successive messages fill their datagrams")
  func full() throws {
    let (world, members) = try cluster(2)
    let (bytes, none) = (World.bytes(1_500), UnsafeRawBufferPointer(start: nil, count: 0))
    let sender = members[0]
    world.sent = []
    for _ in 0..<20 {
      _ = try bytes.withUnsafeBytes {
        try sender.node.broadcast(
          anyLength: $0, topic: none, order: .unordered, level: .reliable, isTagged: false, now: world.now,
          into: &sender.effects)
      }
    }
    world.settle(sender)
    #expect(world.run(100) { members[1].deliveries.count == 20 })
    let lengths = world.sent.filter { $0.source == sender.endpoint }.map(\.bytes.count)
    #expect(lengths.count == 26 && lengths.count { $0 == 1_200 } >= 24, "\(lengths)")
  }

  @Test("a flood of more than the logs hold arrives everywhere", arguments: [1_500, 4_000, 100_000, 262_144])
  func flood(length: Int) throws {
    let (world, members) = try cluster(7)
    let (count, bytes) = (6_000_000 / length, World.bytes(length))
    for _ in 0..<count { try world.broadcast(bytes: bytes, from: members[0]) }
    #expect(world.run(2_000) { members.dropFirst().allSatisfy { $0.deliveries.count == count } })
    #expect(members.allSatisfy { $0.gaps.isEmpty })
    let copies = members.reduce(0) { $0 + $1.counters.bytesSent }
    #expect(Double(copies) < 1.1 * Double(6 * count * length))
  }

  @Test("only the lost bytes travel again", arguments: [0.01, 0.1, 0.3])
  func losses(share: Double) throws {
    let (world, members) = try cluster(2)
    var generator = Generator(seed: 7)
    world.isLost = { _ in generator.chance(share) }
    let messages = (1...8).map { World.bytes(200_000, seed: $0) }
    for bytes in messages { try world.broadcast(bytes: bytes, from: members[0], order: .fifo) }
    #expect(world.run(60_000) { members[1].deliveries.count == 8 })
    #expect(members[1].deliveries.map(\.payload) == messages && members[1].orderGaps.isEmpty)
    #expect(Double(members[0].counters.bytesSent) < 1.25 * 1_600_000 / (1 - share))
  }

  @Test("a neighbour is waited for while one message takes longer than the stall limit")
  func slowLink() throws {
    let world = World()
    var configuration = World.roomy
    configuration.stallLimit = .seconds(1)
    let members = try world.cluster(2, configuration: configuration)
    world.latency = 300 * World.millisecond
    for _ in 0..<25 { try world.broadcast(bytes: World.bytes(250_000), from: members[0]) }
    #expect(world.run(60_000) { members[1].deliveries.count == 25 })
  }

  @Test("another neighbour sends the rest when the parent crashes")
  func crash() throws {
    let (world, members) = try cluster(3)
    let bytes = World.bytes(200_000)
    var passed = 0
    world.isLost = { packet in
      guard packet.destination == members[2].endpoint, packet.bytes.count > 500 else { return false }
      passed += 1
      return passed > 100 && members[0].isRunning
    }
    try world.broadcast(bytes: bytes, from: members[0])
    #expect(world.run(1_000) { members[1].deliveries.count == 1 })
    world.crash(members[0])
    #expect(world.run(5_000) { members[2].deliveries.count == 1 })
    #expect(members[2].deliveries.first?.payload == bytes)
    #expect(members[1].counters.bytesSent < 150_000)
  }

  @Test("a member that restarts gets hundreds that it missed, and a newcomer gets them as history")
  func restart() throws {
    let (world, members) = try cluster(3)
    let taken = members[2].node.takenMessages(without: [])
    world.crash(members[2])
    for seed in 1...200 {
      try world.broadcast(bytes: World.bytes(1_500, seed: UInt64(seed)), from: members[0])
    }
    world.run(4_000)
    let restarted = try world.add(3, id: 33, configuration: World.roomy)
    restarted.node.recall(taken, memberFor: 60 * World.second, killedFor: nil, now: world.now)
    let newcomer = try world.add(4, configuration: World.roomy)
    for member in [restarted, newcomer] { world.join(member, [World.endpoint(1)]) }
    world.run(1_000)
    #expect(restarted.deliveries.count == 200 && newcomer.deliveries.count == 201)
  }

  @Test("a message that the application had no room for does not travel again")
  func deferred() throws {
    let (world, members) = try cluster(2)
    members[1].takesDeliveries = false
    for _ in 0..<5 { try world.broadcast(bytes: World.bytes(250_000), from: members[0]) }
    world.run(1_000)
    #expect(members[1].counters.deferred > 0)
    members[1].takesDeliveries = true
    #expect(world.run(3_000) { members[1].deliveries.count == 5 })
    #expect(members[0].counters.bytesSent < 1_300_000)
  }

  @Test("a buffer of deliveries that is shorter than a message holds it apart", arguments: ["", "news"])
  func smallBuffer(topic: String) throws {
    let (world, members) = try cluster(2)
    try world.subscribe("news", by: members[1])
    var small = DeliveryBuffer(bytes: 4_096)
    members[1].effects.exchangeDeliveries(&small)
    let bytes = World.bytes(50_000)
    try world.broadcast(bytes: bytes, from: members[0], topic: topic)
    world.run(500)
    #expect(members[1].deliveries.map(\.payload) == [bytes] && members[1].deliveries.first?.topic == topic)
  }

  @Test(
    "a neighbour that accepts no slices gets every message as a transfer, and passes it on",
    arguments: [MessageOrder.unordered, .causal])
  func unsliced(order: MessageOrder) throws {
    let world = World()
    var narrow = World.roomy
    narrow.logBytes = 16 << 10
    #expect(!narrow.features.extensions.contains(.slices))
    let members = try [World.roomy, narrow, World.roomy].enumerated().map {
      try world.add($0 + 1, configuration: $1)
    }
    // The first and the last meet only through the second.
    world.isLost = { Set([$0.source, $0.destination]) == [members[0].endpoint, members[2].endpoint] }
    world.join(members[1], [])
    for member in [members[0], members[2]] { world.join(member, [members[1].endpoint]) }
    world.run(2_000)
    let messages = (1...300).map { [1] + World.bytes(3_000, seed: $0) }
    for bytes in messages {
      try world.broadcast(bytes: bytes, from: members[0], order: order, isTagged: true)
    }
    #expect(world.run(10_000) { members.dropFirst().allSatisfy { $0.deliveries.count == 300 } })
    for member in members.dropFirst() {
      #expect(member.deliveries.sorted { $0.sequence < $1.sequence }.map(\.payload) == messages)
      #expect(member.deliveries.allSatisfy(\.isTagged) && member.orderGaps.isEmpty)
    }
  }
}

@Suite("Slices on the wire, and their assembly")
struct SliceTests {
  private static let documented = documentedVectors("vectors long")
  private static let header = GossipHeader(
    origin: 100, level: .reliable, isTagged: false, hops: 0, first: 7, count: 1)

  private func slice(_ range: Range<Int>, of payload: [UInt8], _ header: GossipHeader = header) -> [UInt8] {
    written { writer in payload.withUnsafeBytes { Slice.write(range, of: $0, header, to: &writer) } }
  }

  private func victim() throws -> (World, Member, Intruder) {
    let world = World()
    let member = try world.cluster(1, configuration: World.roomy)[0]
    let neighbour = try Intruder(100, id: 100, linksWith: member, extensions: .slices, in: world)
    return (world, member, neighbour)
  }

  @Test("a slice and the request for its holes match the document")
  func vectors() throws {
    let payload = (0..<1_500).map { UInt8(truncatingIfNeeded: $0) }
    #expect(slice(1_200..<1_204, of: payload) == Self.documented["slice"])
    var (world, member, neighbour) = try victim()
    member.node.links[0].slicedLimit = 4_096
    neighbour.send(slice(1_200..<1_204, of: payload), in: world)
    neighbour.send(.digest(asking: false, [.init(100, floor: 7, available: 7)]), in: world)
    world.run(500)
    let wanted = try #require(Self.documented["slices-wanted"])
    #expect(world.sent.contains { $0.bytes.contains(wanted) })
  }

  @Test(
    "slices in any order, overlapping and repeated, give the message once",
    arguments: 1...20 as ClosedRange<UInt64>)
  func assembly(seed: UInt64) throws {
    var (world, member, neighbour) = try victim()
    var generator = Generator(seed: seed)
    let payload = World.bytes(1_200 + generator.below(20_000), seed: seed)
    var ranges: [Range<Int>] = []
    for _ in 0..<2 {
      var offset = 0
      while offset < payload.count {
        ranges.append(offset..<min(payload.count, offset + 1 + generator.below(1_100)))
        offset = ranges[ranges.count - 1].upperBound
      }
    }
    ranges.shuffle(using: &generator)
    for range in ranges { neighbour.send(slice(range, of: payload), in: world) }
    #expect(member.deliveries.map(\.payload) == [payload])
  }

  @Test("slices beyond their message or the limit are counted, and long messages between nodes are refused")
  func invalid() throws {
    var (world, member, neighbour) = try victim()
    var beyond = slice(1_490..<1_500, of: World.bytes(1_500))
    beyond[5] += 1
    neighbour.send(beyond, in: world)
    neighbour.send(slice(0..<10, of: World.bytes(400_000)), in: world)
    #expect(member.counters.droppedInvalid == 2)
    var tagged = Self.header
    tagged.isTagged = true
    let tuple = [0, 1] + World.bytes(1_498)
    for range in [0..<1_000, 1_000..<1_500] { neighbour.send(slice(range, of: tuple, tagged), in: world) }
    #expect(
      member.deliveries.isEmpty && member.node.broadcasts.store.log.isEmpty && member.counters.deferred == 1)
  }

  @Test("messages that never become complete leave room for the next one of a stream")
  func crowded() throws {
    var (world, member, neighbour) = try victim()
    let payload = World.bytes(200_000)
    var header = Self.header
    for sequence in 2..<1_000 as Range<UInt64> {
      header.first = sequence
      neighbour.send(slice(10..<20, of: payload, header), in: world)
    }
    header.first = 1
    for offset in stride(from: 0, to: payload.count, by: 1_000) {
      neighbour.send(slice(offset..<offset + 1_000, of: payload, header), in: world)
    }
    #expect(member.deliveries.map(\.payload) == [payload])
  }
}
