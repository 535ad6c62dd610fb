import TestBasics
import Testing

@testable import GrapevineCore

@Suite("Large messages that wait behind others")
struct QueuedTransferTests {
  private let world = World()
  private let sender: Member
  private let receiver: Member

  init() throws {
    var configuration = World.small
    configuration.transfers?.patience = .seconds(2)
    let members = try world.cluster(2, configuration: configuration)
    (sender, receiver) = (members[0], members[1])
  }

  /// Whether a datagram has a fragment of the message of a length.
  private static func carries(_ packet: Packet, length: UInt32) -> Bool {
    packet.bytes.count > 500
      && packet.bytes.prefix(100).contains(withUnsafeBytes(of: length.bigEndian, Array.init))
  }

  @Test("a transfer does not time out while an earlier one arrives")
  func queued() throws {
    world.throttle(receiver, datagrams: 2)
    let isThrottled = world.isLost
    world.isLost = { [receiver] in
      receiver.deliveries.isEmpty && Self.carries($0, length: 3_001) || isThrottled($0)
    }
    try world.broadcast(large: World.bytes(1_000_000), from: sender)
    try world.broadcast(large: World.bytes(3_001), from: sender)
    #expect(!world.run(4_000) { !receiver.deliveries.isEmpty })
    #expect(world.run(60_000) { receiver.deliveries.count + receiver.gaps.count == 2 })
    #expect(receiver.deliveries.map(\.payload.count) == [1_000_000, 3_001])
  }

  @Test(
    "more transfers than a table holds all arrive over a link that needs several timeouts for them",
    arguments: [57_000, 60_000, 64_000])
  func burst(length: Int) throws {
    world.throttle(receiver, datagrams: 1)
    let bytes = World.bytes(length)
    for _ in 0..<70 { try world.broadcast(bytes: bytes, from: sender) }
    #expect(world.run(60_000) { receiver.deliveries.count + receiver.gaps.count == 70 })
    #expect(receiver.gaps.isEmpty)
  }

  @Test("a request for fragments that are not pushed yet brings each of them once")
  func unpushed() throws {
    // The first fragment is lost once, so the relay holds the fragments in another order than their numbers.
    var hasLost = false
    world.isLost = { packet in
      defer { hasLost = hasLost || packet.bytes.count > 500 }
      return !hasLost && packet.bytes.count > 500
    }
    let id = try world.broadcast(large: World.bytes(30_000), from: sender)
    try #require(world.run(1_000) { !receiver.deliveries.isEmpty })
    let found = receiver.node.transfers.transfer((1, id.sequence))
    let transfer = try #require(found)
    let (routes, slot) = (receiver.node.routes, try #require(receiver.node.links.up.first))
    let firstIndex = transfer.store?.arrival(0).0
    try #require(firstIndex != 0)
    // The neighbour is a child that has received nothing, and asks for everything.
    (transfer.wanting, transfer.satisfied, transfer.stopped) = (SlotSet(slot), [], [])
    transfer.links[slot].cursor = 0
    var counters = Counters()
    let want: [UInt8] = [1, 0, UInt8(transfer.count)]
    var cursor = Cursor(want.rawSpan)
    _ = try receiver.node.transfers.onLinkMessage(
      MessageKind.want, transfer.head, from: slot, &cursor, status: .unknown, routes, now: world.now,
      counters: &counters, into: &receiver.effects)
    for _ in 0..<100 {
      _ = written {
        _ = receiver.node.transfers.writeFragment(slot, to: &$0, routes, now: world.now, counters: &counters)
      }
    }
    #expect(Int(transfer.links[slot].cursor) == transfer.count && counters.fragmentsRepaired == 0)
  }

  @Test("a transfer that nobody supplies is reported, although later ones keep arriving")
  func unsupplied() throws {
    world.isLost = { Self.carries($0, length: 3_001) }
    let id = try world.broadcast(large: World.bytes(3_001), from: sender)
    for _ in 0..<45 {
      try world.broadcast(large: World.bytes(5_000), from: sender)
      world.run(100)
    }
    #expect(receiver.deliveries.count >= 40)
    #expect(receiver.updates.contains(.failed(id, .unavailable)) && receiver.gaps.count == 1)
  }

  @Test("a neighbour answers the requests for its oldest transfer first")
  func oldestFirst() throws {
    world.isLost = { $0.bytes.count > 500 }
    let heads = try [30_001, 30_002].map { length in
      let id = try world.broadcast(large: World.bytes(length), from: sender)
      world.run(1)
      return TransferHead(
        origin: 1, number: UInt32(id.sequence), length: UInt32(length), unit: sender.node.transfers.unit)
    }
    let (routes, slot) = (sender.node.routes, try #require(sender.node.links.up.first))
    var counters = Counters()
    for head in heads.reversed() {
      // One range, of the first fragment.
      let want: [UInt8] = [1, 0, 1]
      var cursor = Cursor(want.rawSpan)
      _ = try sender.node.transfers.onLinkMessage(
        MessageKind.want, head, from: slot, &cursor, status: .unknown, routes, now: world.now,
        counters: &counters, into: &sender.effects)
    }
    let first = sender.node.transfers.wants.map { Int($0.ranges[first: slot].place) }
    #expect(first == sender.node.transfers.place(of: 1, heads[0].number))
  }
}
