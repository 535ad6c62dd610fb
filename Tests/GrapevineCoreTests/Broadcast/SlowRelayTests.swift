// A slow consumer that is the only route to another member, as behind a firewall.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct SlowRelayTests {
  private let world = World()
  private var sender: Member { world.members[1] }
  private var relay: Member { world.members[0] }
  private var behind: Member { world.members[3] }

  /// Starts a cluster. The first member reads two messages every half second, and the fourth may reach only the first.
  private func start(
    hasFirewall: Bool = true, count: Int = 4, change: (inout Configuration) -> Void = { _ in }
  ) throws {
    var configuration = World.tuples
    (configuration.logBytes, configuration.sequenceWindow) = (1 << 17, 1_024)
    (configuration.slowMemberLimit, configuration.keptBytes) = (.seconds(1), 32 << 20)
    configuration.transfers?.limit = 64 << 10
    change(&configuration)
    world.isLost = { packet in
      let ends = [packet.source, packet.destination]
      return hasFirewall && ends.contains(World.endpoint(4)) && !ends.contains(World.endpoint(1))
    }
    _ = try world.cluster(count, configuration: configuration)
    world.run(6_000)
    relay.takesDeliveries = false
    relay.effects.deliveries = DeliveryBuffer(messages: 2)
  }

  /// Offers a message at each interval for some seconds, and returns how many the sender accepted.
  private func send(_ length: Int, _ order: MessageOrder = .fifo, every interval: Int, seconds: Int) -> Int {
    var count = 0
    for time in stride(from: 0, to: 1_000 * seconds, by: interval) {
      let sequence = [UInt8](repeating: 1, count: length).withUnsafeBytes {
        try? sender.node.broadcast(
          anyLength: $0, topic: .init(start: nil, count: 0), order: order, level: .reliable, isTagged: false,
          now: world.now, into: &sender.effects)
      }
      if sequence != nil { count += 1 }
      world.settle(sender)
      world.run(UInt64(interval))
      world.sent.removeAll()
      guard time.isMultiple(of: 500) else { continue }
      for member in world.members where member.isRunning && !member.takesDeliveries {
        world.takeDeliveries(member)
        member.node.resumeDelivery(now: world.now)
      }
    }
    return count
  }

  /// Lets the relay's application read at full speed from now on.
  private func speedUp() {
    world.takeDeliveries(relay)
    relay.takesDeliveries = true
    relay.effects.deliveries = DeliveryBuffer()
    relay.node.resumeDelivery(now: world.now)
    world.run(20_000)
  }

  private func lost(at member: Member) -> Int {
    member.gaps.reduce(0) { if case .gap(_, _, _, let missing, _) = $1 { $0 + Int(missing) } else { $0 } }
  }

  @Test(arguments: [(1_000, 10), (5_000, 20), (60_000, 100)], [MessageOrder.unordered, .fifo])
  func `a member behind a slow relay keeps up, and the relay's application later receives everything`(
    traffic: (length: Int, interval: Int), order: MessageOrder
  ) throws {
    try start()
    let count = send(traffic.length, order, every: traffic.interval, seconds: 16)
    #expect(count > 10_000 / traffic.interval && relay.deliveries.count < 70)
    #expect(behind.deliveries.count == count)
    #expect(relay.notices.filter { $0.kind == .slowRelay }.map(\.member) == [behind.id])
    speedUp()
    let numbers = relay.deliveries.map(\.sequence)
    #expect(Set(relay.deliveries) == Set(behind.deliveries) && numbers.count == count)
    #expect(order == .unordered || numbers == numbers.sorted())
    #expect(world.members.allSatisfy { $0.gaps.isEmpty } && !relay.node.slowness.relay.isOpen)
  }

  @Test(arguments: [(1_000, 10), (60_000, 100)], [50_000, 300_000_000] as [Nanoseconds])
  func `a slow consumer on which nobody depends queues nothing`(
    traffic: (length: Int, interval: Int), latency: Nanoseconds
  ) throws {
    world.latency = latency
    try start(hasFirewall: false)
    let count = send(traffic.length, every: traffic.interval, seconds: 16)
    world.run(20 * latency / World.millisecond)
    #expect(relay.notices.contains { $0.kind == .memberLeftBehind } && behind.deliveries.count == count)
    #expect(!relay.notices.contains { $0.kind == .slowRelay })
  }

  @Test(arguments: [1, 2]) func `two slow consumers do not take each other for dependent`(rate: Int) throws {
    try start(hasFirewall: false, count: 6)
    behind.takesDeliveries = false
    behind.effects.deliveries = DeliveryBuffer(messages: rate)
    _ = send(1_000, every: 10, seconds: 20)
    #expect(relay.notices.contains { $0.kind == .memberLeftBehind && $0.member == nil })
    #expect(!relay.node.slowness.relay.isOpen && !behind.node.slowness.relay.isOpen)
  }

  @Test func `without retention, the queue still holds more large messages than the log could`() throws {
    try start { $0.keptBytes = nil }
    let count = send(60_000, every: 100, seconds: 16)
    try #require(relay.node.slowness.relay.usedBytes > 4 << 20)
    speedUp()
    #expect(relay.deliveries.count == count && behind.deliveries.count == count)
  }

  @Test func `a relay that restarts far behind its neighbour forwards at full speed again`() throws {
    try start()
    var count = send(1_000, every: 10, seconds: 10)
    world.takeDeliveries(relay)
    let (old, taken) = (relay, relay.node.takenMessages(without: []))
    world.crash(old)
    let new = try world.add(1, id: 11, configuration: old.node.configuration, deliveryMessages: 2)
    new.node.recall(taken, memberFor: 20 * World.second, killedFor: nil, now: world.now)
    new.takesDeliveries = false
    world.join(new, [sender.endpoint, behind.endpoint])
    count += send(1_000, every: 10, seconds: 25)
    #expect(new.node.slowness.relay.isOpen && behind.deliveries.count == count)
  }

  @Test func `without slowMemberLimit, a slow relay still slows the sender down and loses nothing`() throws {
    try start { $0.slowMemberLimit = nil }
    let count = send(1_000, every: 10, seconds: 16)
    #expect(count < 500 && !relay.node.slowness.relay.isOpen)
    speedUp()
    #expect(relay.deliveries.count == count && behind.deliveries.count == count)
  }

  @Test(arguments: [(2 << 20, nil), (32 << 20, 6 << 20)] as [(Int, Int?)])
  func `a full queue loses the oldest messages with a gap, and only at the relay`(kept: Int, memory: Int?)
    throws
  {
    try start { ($0.keptBytes, $0.memoryBudget) = (kept, memory) }
    let count = send(5_000, every: 10, seconds: 20)
    #expect(count > 1_500 && behind.deliveries.count == count && behind.gaps.isEmpty)
    #expect(relay.node.slowness.relay.usedBytes <= 4 << 20 && relay.node.slowness.relay.hasOverflowed)
    speedUp()
    let numbers = relay.deliveries.map(\.sequence)
    #expect(lost(at: relay) > 500 && lost(at: relay) + numbers.count == count)
    #expect(relay.counters.messagesLost == lost(at: relay))
    #expect(numbers == numbers.sorted() && numbers.last == behind.deliveries.last?.sequence)
  }

  @Test func `the record for a restart omits the queued messages`() throws {
    try start()
    let count = send(1_000, every: 10, seconds: 10)
    world.takeDeliveries(relay)
    try #require(behind.deliveries.count == count && relay.node.slowness.relay.count > 500)
    let record = relay.node.takenMessages(without: []).origins.first { $0.member == sender.id }
    #expect(record?.floor == relay.deliveries.last?.sequence && record?.ranges == [])
  }
}
