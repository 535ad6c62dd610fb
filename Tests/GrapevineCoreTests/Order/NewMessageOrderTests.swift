// Messages that are sent after a member has joined keep their order, whenever their predecessor is lost on the way.

import Testing

@testable import GrapevineCore

struct NewMessageOrderTests {
  @Test func `a message that waits at the end of the newcomer period is not released early`() throws {
    let world = World()
    let members = try world.cluster(2)
    let (sender, newcomer) = (members[0], members[1])
    try world.broadcast("first", from: sender, topic: "", order: .fifo)
    let end = newcomer.node.order.history.newcomerUntil
    world.run(end.since(world.now) / World.millisecond - 2)
    world.isLost = { _ in true }
    try world.broadcast("second", from: sender, topic: "", order: .fifo)
    world.isLost = { _ in false }
    try world.broadcast("third", from: sender, topic: "", order: .fifo)
    world.run(1)
    #expect(newcomer.node.heldBackCount == 1)
    world.run(2_000)
    #expect(newcomer.texts == ["first", "second", "third"] && newcomer.orderGaps.isEmpty)
  }

  @Test(arguments: [(3, nil), (4, nil), (6, 5)] as [(UInt64, UInt64?)])
  func `a message that skips missing history still waits for new messages behind it`(
    last: UInt64, awaited: UInt64?
  ) {
    let parts = Parts()
    var keeper = OrderKeeper(identity: MemberID(1), configuration: parts.configuration, seed: 1)
    // Messages 1 to 3 are missing history, and of the new messages only 4 has arrived.
    parts.streams.raiseStart(of: 2, to: 3)
    parts.streams.didDeliver(4, at: 2)
    var scan = OrderScan()
    scan.optional = .beforeJoin
    let required = keeper.required((Parts.origin, 1), through: last, &scan, parts.streams)
    #expect(required?.sequence == awaited && scan.hasSkipped)
  }

  @Test func `the first message of a sender is not taken for history at the end of the newcomer period`()
    throws
  {
    let world = World()
    let members = try world.cluster(3)
    let newcomer = members[2]
    world.run(newcomer.node.order.history.newcomerUntil.since(world.now) / World.millisecond - 3)
    world.isLost = { $0.source == members[0].endpoint && $0.destination == newcomer.endpoint }
    for slot in members[1].node.links.up where members[1].node.links[slot].peer == newcomer.id.value {
      _ = members[1].node.broadcasts.tree.onPrune(slot, isLastWayOut: false, now: world.now)
    }
    try world.broadcast("question", from: members[0], topic: "", order: .causal)
    world.run(1)
    for slot in members[1].node.links.up { members[1].node.broadcasts.tree.graft(slot) }
    try world.broadcast("answer", from: members[1], topic: "", order: .causal)
    world.run(1)
    #expect(newcomer.node.heldBackCount == 1)
    world.run(2_000)
    #expect(newcomer.texts == ["question", "answer"] && newcomer.orderGaps.isEmpty)
  }
}
