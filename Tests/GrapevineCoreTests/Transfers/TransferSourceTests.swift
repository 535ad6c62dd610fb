// From which neighbour, and in which order, a member fetches large messages.

import Testing

@testable import GrapevineCore

struct TransferSourceTests {
  private let world = World()

  /// Limits the datagrams with payload that meet a condition to a rate.
  private func limit(bytesPerSecond rate: UInt64, where isLimited: @escaping (Packet) -> Bool) {
    var next = world.now
    world.isLost = { [unowned world] packet in
      guard isLimited(packet), packet.bytes.count > 300 else { return false }
      guard next < world.now + 100 * World.millisecond else { return true }
      next = max(next, world.now) + UInt64(packet.bytes.count) * World.second / rate
      return false
    }
  }

  /// Runs until a condition holds, while datagrams to a member pass a link with a rate and a queue.
  ///
  /// - Parameter source: The only sender whose datagrams use that link; nil for all senders.
  private func run(
    _ milliseconds: UInt64, from source: Endpoint? = nil, to member: Member, rate: UInt64,
    queueMilliseconds: UInt64 = 100, until isDone: () -> Bool
  ) -> Bool {
    var queue: [(leavesAt: Instant, packet: Packet)] = []
    world.isLost = { [unowned world] packet in
      guard packet.destination == member.endpoint, packet.source == source ?? packet.source else {
        return false
      }
      let start = max(queue.last?.leavesAt ?? world.now, world.now)
      if start < world.now + queueMilliseconds * World.millisecond {
        queue.append((start + UInt64(packet.bytes.count) * World.second / rate, packet))
      }
      return true
    }
    return world.run(milliseconds) {
      while let (time, packet) = queue.first, time <= world.now {
        queue.removeFirst()
        world.inject(packet.bytes, into: member, from: packet.source)
      }
      return isDone()
    }
  }

  /// Broadcasts three large messages from the first member, and returns the member that sent the last one to a reader.
  private func findParent(of reader: Member, among members: [Member], sending bytes: [UInt8]) throws -> Member
  {
    for _ in 0..<3 {
      world.sent.removeAll()
      try world.broadcast(large: bytes, from: members[0])
      world.run(2_000)
    }
    let last = world.sent.last { $0.destination == reader.endpoint && $0.bytes.count > 1_000 }
    return try #require(members.first { $0.endpoint == last?.source })
  }

  /// Whether a datagram has a control message about a large message of a sender.
  private func has(_ kind: UInt8, of sender: Member, in packet: Packet) -> Bool {
    let start = [kind] + withUnsafeBytes(of: sender.node.identity.value.bigEndian) { Array($0) }
    return packet.bytes.indices.contains { packet.bytes[$0...].starts(with: start) }
  }

  /// - Parameter lost: The control messages that are lost: the neighbours' first HAVEs, or the reader's first STOP.
  @Test(arguments: [nil, MessageKind.have, MessageKind.stop])
  func `a large message leaves a slow parent for a neighbour that has all of it`(lost: UInt8?) throws {
    let members = try world.cluster(4, configuration: World.roomy)
    let (reader, bytes) = (members[3], World.bytes(1_000_000))
    let parent = try findParent(of: reader, among: members, sending: bytes)
    limit(bytesPerSecond: 100_000) { $0.source == parent.endpoint && $0.destination == reader.endpoint }
    let isOverRate = world.isLost
    for count in 4...6 {
      let begun = world.now
      var stops = 0
      world.isLost = { [unowned world, self] packet in
        guard let lost, packet.bytes.count < 300, has(lost, of: members[0], in: packet) else {
          return isOverRate(packet)
        }
        if lost == MessageKind.have {
          return packet.destination == reader.endpoint && world.now < begun + 400 * World.millisecond
        }
        stops += packet.source == reader.endpoint ? 1 : 0
        return stops == 1
      }
      try world.broadcast(large: bytes, from: members[0])
      // The parent would need ten seconds.
      #expect(world.run(2_000) { reader.deliveries.count == count })
      world.run(2_000)
    }
  }

  /// - Parameter seemsLonger: Whether the reader measures the full queue twice in a row, and takes it for a longer route.
  @Test(arguments: [false, true])
  func `a large message leaves a slow parent behind a deep queue`(seemsLonger: Bool) throws {
    let members = try world.cluster(4, configuration: World.roomy)
    let (reader, bytes) = (members[3], World.bytes(2_000_000))
    let parent = try findParent(of: reader, among: members, sending: bytes)
    let link = reader.node.links.slot(ofMember: parent.id.value)
    let slot = try #require(link)
    var (begun, sent, delays) = (world.now, 0, [UInt64]())
    let isDone = run(30_000, from: parent.endpoint, to: reader, rate: 250_000, queueMilliseconds: 200) {
      let elapsed = world.now.since(begun) / World.millisecond
      if seemsLonger, sent > 0, elapsed == 200 {
        for _ in 1...2 { reader.node.links[slot].path.measure(300 * World.millisecond, now: world.now) }
      }
      if reader.deliveries.count > 3 + delays.count { delays.append(elapsed) }
      if delays.count == sent, elapsed > 2_600 {
        (begun, sent) = (world.now, sent + 1)
        #expect(throws: Never.self) { try world.broadcast(large: bytes, from: members[0]) }
      }
      return delays.count == 4
    }
    // The parent would need eight seconds, and each return to it costs half a second.
    #expect(isDone && delays.allSatisfy { $0 < 1_000 }, "\(delays) ms")
  }

  @Test func `a member whose own link is slow receives a large message about once`() throws {
    let members = try world.cluster(4, configuration: World.roomy)
    try world.talk(8, among: members)
    let (reader, before) = (members[3], members[3].deliveries.count)
    world.throttle(reader, bytesPerSecond: 200_000)
    try world.broadcast(large: World.bytes(1_000_000), from: members[0])
    #expect(world.run(7_000) { reader.deliveries.count > before })
    #expect(reader.wasted(of: 1_000_000) < 0.15)
  }

  /// The ordered backlog has 1.6 MB of small messages, and the hold-back buffer takes 0.5 MB of them.
  @Test(arguments: [MessageOrder.causal, .unordered])
  func `a backlog of mixed sizes crosses a slow link once, oldest first`(order: MessageOrder) throws {
    var configuration = World.tuples.keeping(32 << 20)
    (configuration.logBytes, configuration.sequenceWindow) = (1 << 17, 1_024)
    let members = try world.cluster(4, configuration: configuration)
    world.run(6_000)
    let (reader, rate) = (members[3], 400_000)
    world.isolate(reader)
    var bytes = 0
    for step in 0..<800 {
      let length = step % 40 == 0 ? 100_000 : 2_000
      try world.broadcast(bytes: [UInt8](repeating: 1, count: length), from: members[0], order: order)
      bytes += length
      world.run(25)
      world.sent.removeAll()
    }
    world.isLost = { $0.destination == reader.endpoint && $0.bytes.count > 500 }
    try #require(world.run(30_000) { reader.node.neighbourCount > 0 })
    let before = reader.counters.bytesReceived
    #expect(
      run(UInt64(1_500 * bytes / rate), to: reader, rate: UInt64(rate)) { reader.deliveries.count == 800 })
    #expect(reader.gaps.isEmpty && reader.orderGaps.isEmpty)
    #expect(Int(reader.counters.bytesReceived - before) < bytes * 13 / 10)
    // The oldest large message does not wait until the small messages have passed.
    #expect(try #require(reader.deliveries.firstIndex { $0.payload.count > 2_000 }) < 400)
  }

  @Test func `a member with more holes than fit into a request asks for more in each round trip`() throws {
    world.latency = 100_000_000
    let members = try world.cluster(2, configuration: World.roomy)
    // The congestion window grows, so that the next message is sent at once.
    try world.send(1, of: [4 << 20], from: members[0])
    world.run(10_000)
    let (start, requests) = (world.now, members[1].counters.transferRequests)
    var count = 0
    world.isLost = { packet in
      guard packet.bytes.count > 1_000, members[0].counters.fragmentsRepaired == 0 else { return false }
      count += 1
      return count.isMultiple(of: 2)
    }
    try world.send(1, of: [1 << 20], from: members[0])
    try #require(world.run(20_000) { members[1].deliveries.count == 2 })
    let rounds = members[1].counters.transferRequests - requests
    // The timeout of a request is over two round trips.
    #expect(rounds >= 4 && world.now.since(start) < (rounds + 1) * 3 * world.latency)
  }
}
