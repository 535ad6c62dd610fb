import Testing

@testable import GrapevineCore

@Suite("Long messages of the log are followed and cancelled like transfers")
struct FollowedMessageTests {
  private let world = World()

  /// Three members of which the first and the last meet only through the second.
  private func chain(follows: Bool = true) throws -> [Member] {
    let members = try (1...3).map { try world.add($0, configuration: World.roomy) }
    world.route = { Set([$0.source, $0.destination]) == [World.endpoint(1), World.endpoint(3)] ? nil : $0 }
    world.join(members[1], [])
    for member in [members[0], members[2]] { world.join(member, [members[1].endpoint]) }
    for member in members { member.effects.reportsLongMessages = follows }
    world.run(2_000)
    return members
  }

  /// Broadcasts a message, and sends nothing yet.
  private func queue(_ length: Int, from member: Member, order: MessageOrder = .unordered) throws
    -> TransferID
  {
    let (now, none) = (world.now, UnsafeRawBufferPointer(start: nil, count: 0))
    let sequence = try [UInt8](repeating: 7, count: length).withUnsafeBytes {
      try member.node.broadcast(
        anyLength: $0, topic: none, order: order, level: .reliable, isTagged: false, now: now,
        into: &member.effects)
    }
    return TransferID(origin: member.id, sequence: sequence)
  }

  @Test("following them sends no datagram more")
  func free() throws {
    let counts = try [false, true].map { follows in
      let test = Self()
      let members = try test.chain(follows: follows)
      for _ in 0..<200 { try test.world.broadcast(bytes: World.bytes(1_500), from: members[0]) }
      test.world.run(2_000)
      #expect(members.map(\.updates.count) == (follows ? [200, 200, 200] : [0, 0, 0]))
      return test.world.sent.count
    }
    #expect(counts[0] == counts[1])
  }

  @Test("receivers report progress, and the sender reports completion once its neighbours have all")
  func updates() throws {
    let members = try chain()
    world.isLost = { $0.bytes.count > 500 }
    let id = try queue(200_000, from: members[0])
    world.settle(members[0])
    world.run(300)
    #expect(members[0].updates == [.progress(id, held: 0, total: 200_000)])
    world.isLost = { _ in false }
    world.run(3_000)
    #expect(members.allSatisfy { $0.updates.last == .completed(id, bytes: 200_000) })
    #expect(members[0].updates.count == 2 && (50...100).contains(members[2].updates.count))
    #expect(!world.cancel(id, by: members[0]) && !world.cancel(id, by: members[2]))
  }

  @Test("without neighbours a message is complete at once")
  func alone() throws {
    let member = try world.cluster(1, configuration: World.roomy)[0]
    member.effects.reportsLongMessages = true
    let id = try queue(5_000, from: member)
    #expect(member.updates == [.completed(id, bytes: 5_000)] && !world.cancel(id, by: member))
  }

  @Test("a message that no neighbour confirms fails")
  func failed() throws {
    let members = try chain()
    world.crash(members[1])
    let id = try queue(5_000, from: members[0])
    world.settle(members[0])
    world.run(31_000)
    #expect(members[0].updates == [.failed(id, .unavailable)])
  }

  @Test("a neighbour without slices has a message when its transfer is complete")
  func unsliced() throws {
    var narrow = World.roomy
    narrow.logBytes = 16 << 10
    let (sender, receiver) = (
      try world.add(1, configuration: World.roomy), try world.add(2, configuration: narrow)
    )
    sender.effects.reportsLongMessages = true
    world.join(sender, [])
    world.join(receiver, [sender.endpoint])
    world.run(2_000)
    world.isLost = { $0.bytes.count > 500 }
    let id = try queue(5_000, from: sender)
    world.settle(sender)
    world.run(1_000)
    #expect(sender.updates.isEmpty)
    world.isLost = { _ in false }
    let cancelled = try queue(6_000, from: sender)
    #expect(world.cancel(cancelled, by: sender))
    world.run(40_000)
    #expect(sender.updates == [.cancelled(cancelled), .completed(id, bytes: 5_000)])
    #expect(receiver.deliveries.map(\.payload.count) == [5_000] && receiver.gaps.isEmpty)
  }

  @Test(
    "the sender's cancellation reaches all members, and later messages follow",
    arguments: MessageOrder.allCases, [2_000, 200_000])
  func withdrawn(order: MessageOrder, length: Int) throws {
    let members = try chain()
    let ids = try [3_000, length, 10].map { try queue($0, from: members[0], order: order) }
    #expect(world.cancel(ids[1], by: members[0]) && !world.cancel(ids[1], by: members[0]))
    world.run(40_000)
    for member in members {
      #expect(
        member.updates.filter { $0.id == ids[1] }.drop { $0 == .progress(ids[1], held: 0, total: length) }
          == [.cancelled(ids[1])])
    }
    for member in members.dropFirst() {
      #expect(member.deliveries.map(\.payload.count) == [3_000, 10] && member.gaps.isEmpty)
      #expect(member.orderGaps == (order == .unordered ? [] : [[1, 2, 1, 2]]))
    }
  }

  @Test("a receiver's cancellation concerns only that member")
  func refused() throws {
    let members = try chain()
    let id = try queue(200_000, from: members[0])
    world.settle(members[0])
    try #require(world.run(1_000) { !members[1].updates.isEmpty })
    #expect(world.cancel(id, by: members[1]))
    world.run(3_000)
    #expect(members[1].updates.last == .cancelled(id) && members.map(\.deliveries.count) == [0, 0, 1])
    #expect(members[0].updates.last == .completed(id, bytes: 200_000))
  }
}
