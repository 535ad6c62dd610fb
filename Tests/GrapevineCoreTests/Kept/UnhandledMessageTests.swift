// Messages that only a saved log has.

import Testing

@testable import GrapevineCore

struct UnhandledMessageTests {
  private let world = World()

  @Test(arguments: [nil, 8 << 20])
  func `messages that a run has left unhandled reach its successor and a member that was away`(budget: Int?)
    throws
  {
    let members = try world.cluster(3, configuration: World.roomy.keeping(budget))
    world.isolate(members[2])
    let read = try world.send(5, of: [100], from: members[0], order: .fifo)
    let unread = try world.send(10, of: [100, 5_000], from: members[0], order: .fifo)
    world.run(200)
    var ended = try world.end(members[1])
    ended.taken = members[1].node.takenMessages(
      without: (6...15).map { MessageID(origin: members[0].id, sequence: $0) })
    world.crash(members[0])
    world.run(100)
    world.isLost = { _ in false }
    let next = try world.resume(ended, at: members[2])
    world.run(20_000)
    #expect(next.payloads == unread && next.deliveries.map(\.sequence) == Array(6...15) && next.gaps.isEmpty)
    #expect(members[2].payloads == read.union(unread) && members[2].gaps.isEmpty)
  }

  @Test(arguments: [[2], [2, 3]] as [[UInt64]], [0, 60_000] as [UInt64])
  func `an unhandled large message that no other member has reaches the successor`(
    unhandled: [UInt64], milliseconds: UInt64
  ) throws {
    let members = try world.cluster(2, configuration: World.roomy.keeping(8 << 20))
    try world.send(3, of: [100, 400_000], from: members[0], every: 100, order: .fifo)
    world.run(milliseconds)
    var ended = try world.end(members[1])
    ended.taken = members[1].node.takenMessages(
      without: unhandled.map { MessageID(origin: members[0].id, sequence: $0) })
    world.crash(members[0])
    let contact = try world.add(9, configuration: ended.configuration)
    world.join(contact, [])
    let next = try world.resume(ended, at: contact)
    world.run(20_000)
    #expect(next.deliveries.map(\.sequence) == unhandled && next.gaps.isEmpty)
    #expect(next.deliveries.first?.payload == members[1].deliveries[1].payload)
  }

  @Test(arguments: [MessageOrder.unordered, .fifo], [(64 << 20, 0), (1 << 20, 400)] as [(Int, UInt64)])
  func `many unhandled large messages survive a long downtime and a lowered budget`(
    order: MessageOrder, restart: (budget: Int, seconds: UInt64)
  ) throws {
    let members = try world.cluster(2, configuration: World.roomy.keeping(64 << 20))
    try world.send(1, of: [100], from: members[0], order: order)
    let unread = try world.send(150, of: [20_000], from: members[0], every: 20, order: order)
    world.run(1_000)
    let ended = try world.end(members[1])
    let taken = members[1].node.takenMessages(
      without: (2...151).map { MessageID(origin: members[0].id, sequence: $0) })
    world.crash(members[0])
    let contact = try world.add(9, configuration: ended.configuration)
    world.join(contact, [])
    let next = try world.add(2, id: 99, configuration: ended.configuration.keeping(restart.budget))
    next.node.recall(taken, memberFor: .max, killedFor: nil, now: world.now)
    #expect(next.restore(try #require(ended.log), now: world.now) == .restored)
    world.run(restart.seconds * 1_000)
    world.join(next, [contact.endpoint])
    world.run(5_000)
    #expect(next.payloads == unread && next.deliveries.count == 150 && next.gaps.isEmpty)
    #expect(next.node.broadcasts.store.unhandledContents.isEmpty)
  }

  @Test func `a restart keeps messages that wait for their order after every log has evicted them`() throws {
    let members = try world.cluster(3, configuration: World.roomy)
    // The content of the large message reaches nobody. Its fragments are the only datagrams with a run of its bytes.
    world.isLost = { $0.bytes.contains([UInt8](repeating: 0xab, count: 100)) }
    try world.broadcast(bytes: [UInt8](repeating: 0xab, count: 300_000), from: members[0], order: .fifo)
    let held = try world.send(4, of: [100, 5_000], from: members[0], order: .fifo)
    world.run(500)
    world.crash(members[0])
    try world.send(5_000, of: [1_000], from: members[2], every: 0)
    world.run(1_000)
    try #require(members[1].node.evictedHeldMessages.count == 5)
    let next = try world.resume(try world.end(members[1]), at: members[2])
    world.run(130_000)
    #expect(next.payloads == held)
  }
}
