import Testing

@testable import GrapevineCore

@Suite("Order: floods")
struct OrderedFloodTests {
  struct Flood: Sendable, CustomTestStringConvertible {
    var order: MessageOrder
    var lengths: [Int]
    var count: Int
    var senders = 1
    var microseconds: UInt64 = 50

    var testDescription: String {
      "\(senders) x \(count) \(order) of \(Set(lengths).sorted()), \(microseconds) us"
    }
  }

  static let mixed =
    [Int](repeating: 64, count: 480) + [Int](repeating: 1_000, count: 16) + [20_000, 20_000, 20_000, 200_000]
  static let floods = [50, 300_000].flatMap { (delay: UInt64) in
    [
      Flood(order: .fifo, lengths: [64], count: 12_000, microseconds: delay),
      Flood(order: .causal, lengths: [1_000], count: 3_000, microseconds: delay),
      Flood(order: .fifo, lengths: mixed, count: 4_000, senders: 3, microseconds: delay),
      Flood(order: .causal, lengths: mixed, count: 4_000, senders: 3, microseconds: delay),
    ]
  }

  /// Sends as many messages as the node accepts, up to number `end`.
  private func send(_ flood: Flood, _ next: inout Int, to end: Int, from member: Member, in world: World) {
    let (now, none) = (world.now, UnsafeRawBufferPointer(start: nil, count: 0))
    while next < end {
      let sequence = [UInt8](repeating: 7, count: flood.lengths[next % flood.lengths.count]).withUnsafeBytes {
        try? member.node.broadcast(
          anyLength: $0, topic: none, order: flood.order, level: .reliable, isTagged: false, now: now,
          into: &member.effects)
      }
      guard sequence != nil else { break }
      next += 1
    }
    world.settle(member)
    world.sent.removeAll()
  }

  private func isInOrder(_ member: Member) -> Bool {
    var last: [UInt64: UInt64] = [:]
    return member.deliveries.allSatisfy {
      last.updateValue($0.sequence, forKey: $0.origin) ?? 0 < $0.sequence
    }
  }

  @Test("a flood keeps its order at 1 % loss with default settings", arguments: floods)
  func lossy(flood: Flood) throws {
    let world = World()
    world.latency = flood.microseconds * 1_000
    let members = try world.cluster(3, configuration: Configuration())
    world.run(5_000)
    var generator = Generator(seed: 5)
    world.isLost = { _ in generator.chance(0.01) }
    var sent = [Int](repeating: 0, count: flood.senders)
    let expected = members.indices.map { flood.count * (flood.senders - ($0 < flood.senders ? 1 : 0)) }
    for _ in 0..<60_000 where members.map(\.deliveries.count) != expected {
      for index in sent.indices {
        send(flood, &sent[index], to: flood.count, from: members[index], in: world)
      }
      world.run(flood.microseconds < 1_000 ? 1 : 20)
    }
    #expect(members.map(\.deliveries.count) == expected)
    #expect(members.map(\.counters.orderGaps) == [0, 0, 0] && members.allSatisfy(isInOrder))
  }

  /// Member 1 floods after a causal message of member 2, which member 3 lacks until `isLost` changes.
  private func behindHole(_ configuration: Configuration) throws -> (World, Member, Member) {
    let world = World()
    let members = try world.cluster(3, configuration: configuration)
    world.run(5_000)
    let first = Array("first".utf8)
    world.isLost = {
      $0.destination == members[2].endpoint && $0.bytes.contains(102) && $0.bytes.contains(first)
    }
    try world.broadcast("first", from: members[1], topic: "", order: .causal)
    try #require(world.run(1_000) { members[0].deliveries.count == 1 })
    return (world, members[0], members[2])
  }

  @Test(
    "the buffer grows for short and long messages, and shrinks when they are delivered",
    arguments: [(64, 3_000), (1_000, 1_500), (200_000, 25)])
  func growth(length: Int, count: Int) throws {
    let (world, sender, late) = try behindHole(World.roomy)
    var sent = 0
    let flood = Flood(order: .causal, lengths: [length], count: count)
    let isHeld = world.run(3_000) {
      send(flood, &sent, to: count, from: sender, in: world)
      return late.node.heldBackCount == count
    }
    #expect(isHeld && late.node.order.growth > 0)
    world.isLost = { _ in false }
    #expect(world.run(5_000) { late.deliveries.count == count + 1 })
    #expect(late.orderGaps.isEmpty && late.texts.first == "first" && isInOrder(late))
    #expect(world.run(5_001) { late.node.order.growth == 0 })
  }

  @Test(
    "a limit that the program has set releases messages early, even if it is the default",
    arguments: [64, 1_100])
  func setLimit(length: Int) throws {
    var configuration = World.roomy
    #expect((configuration.order.holdBackMessages, configuration.order.holdBackBytes) == (1_024, 1 << 20))
    if length == 64 {
      configuration.order.holdBackMessages = 1_024
    } else {
      configuration.order.holdBackBytes = 1 << 20
    }
    let (world, sender, late) = try behindHole(configuration)
    var (sent, most) = (0, 0)
    let flood = Flood(order: .causal, lengths: [length], count: 1_025)
    let isReleased = world.run(500) {
      send(flood, &sent, to: flood.count, from: sender, in: world)
      most = max(most, late.node.heldBackCount)
      return late.deliveries.count == flood.count
    }
    #expect(isReleased && most <= 1_024 && late.orderGaps == [[1, 1, 2, 1]])
  }

  @Test(
    "a buffer that has used its memory makes the sender wait, but not until messages are lost",
    arguments: [300, 4_000])
  func budget(milliseconds: UInt64) throws {
    var configuration = World.roomy
    configuration.memoryBudget = 1 << 20
    let (world, sender, late) = try behindHole(configuration)
    var (sent, least) = (0, Int.max)
    let flood = Flood(order: .causal, lengths: [64], count: 14_000)
    func step() -> Bool {
      send(flood, &sent, to: flood.count, from: sender, in: world)
      least = min(least, late.node.freeMemory ?? 0)
      return late.deliveries.count == flood.count + 1
    }
    _ = world.run(milliseconds, until: step)
    #expect((sent < flood.count) == (milliseconds == 300))
    world.isLost = { _ in false }
    #expect(world.run(10_000, until: step) && late.gaps.isEmpty)
    #expect(late.orderGaps.count == (milliseconds == 300 ? 0 : 1))
    #expect(least >= 1 << 19 && least < 1 << 20)
  }

  @Test("messages that follow all earlier ones of their sender cost a few lookups each")
  func everything() throws {
    let world = World()
    let members = try world.cluster(2, configuration: World.roomy)
    var generator = Generator(seed: 5)
    world.isLost = { _ in generator.chance(0.1) }
    let head: [UInt8] = [0, OrderedMessage.kind | 1 << 2, UInt8(OrderedMessage.Predecessor.everything)]
    let now = world.now
    for _ in 0..<4_000 {
      _ = try (head + World.bytes(60)).withUnsafeBytes { try members[0].node.broadcastRaw($0, now: now) }
    }
    world.settle(members[0])
    #expect(world.run(20_000) { members[1].deliveries.count == 4_000 })
    #expect(members[1].counters.heldBack > 1_024 && members[1].orderGaps.isEmpty && isInOrder(members[1]))
    #expect(members[1].node.order.looks < 10 * 4_000)
  }

  @Test("a buffer finds each message's predecessor after any arrivals, releases and changes of size")
  func model() {
    var generator = Generator(seed: 3)
    var held = HoldBack(HoldSize(messages: 256, bytes: 4_096), key: SecretKey(using: &generator))
    var (numbers, looks) = (Set<UInt64>(), UInt64(0))
    for round in 1...5_000 {
      let number = 1 + UInt64(generator.below(250))
      if let place = held.place(of: (1, number)) {
        held.force(place)
        held.unready()
        held.remove(place)
        numbers.remove(number)
      } else {
        var message = HeldMessage()
        (message.origin, message.sequence) = (1, number)
        held.hold(
          message, UnsafeRawBufferPointer(start: nil, count: 0), awaiting: (2, number % 3), now: Instant())
        numbers.insert(number)
      }
      if round % 700 == 0 { held.resize(to: HoldSize(messages: 256 << generator.below(3), bytes: 4_096)) }
      let probe = UInt64(generator.below(260))
      let found = held.last(before: (1, probe), looks: &looks)?.sequence
      #expect(found == numbers.filter { $0 < probe }.max())
    }
    held.wake(origin: 2, from: 0, through: 2)
    while let place = held.ready {
      numbers.remove(held[place].sequence)
      held.unready()
    }
    #expect(numbers.isEmpty)
  }
}
