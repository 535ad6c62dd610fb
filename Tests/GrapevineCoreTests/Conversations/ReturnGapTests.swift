import Testing

@testable import GrapevineCore

@Suite("A member that returns gets each message once, or a gap")
struct ReturnGapTests {
  private func restart(_ taken: TakenMessages, in world: World) throws -> Member {
    let member = try world.add(3, id: 33)
    member.node.recall(taken, memberFor: 60 * World.second, killedFor: nil, now: world.now)
    world.join(member, [World.endpoint(1)])
    return member
  }

  @Test("the forgotten messages of a sender that it never heard of are a gap")
  func unknownSender() throws {
    let world = World()
    let members = try world.cluster(3)
    let taken = members[2].node.takenMessages(without: [])
    world.crash(members[2])
    world.run(10_000)
    for _ in 0..<1_500 { try world.broadcast(bytes: [1], from: members[0]) }
    let back = try restart(taken, in: world)
    world.run(10_000)
    #expect(back.deliveries.count + Int(back.counters.messagesLost) == 1_500 && back.gaps.count == 1)
  }

  @Test("nothing comes twice, however far behind an unread message it was", arguments: [1, 2, 100])
  func farBehind(stride step: Int) throws {
    let world = World()
    let members = try world.cluster(3)
    for _ in 0..<900 { try world.broadcast(bytes: [1], from: members[0]) }
    world.run(1_000)
    // The window has 256 numbers.
    let unread = step == 1 ? [5] : stride(from: 5, to: 900, by: step).map(UInt64.init)
    let taken = members[2].node.takenMessages(
      without: unread.map { MessageID(origin: members[0].id, sequence: $0) })
    world.crash(members[2])
    let back = try restart(taken, in: world)
    #expect(back.node.takenMessages(without: []).origins.last?.ranges.last?.upperBound == 900)
    world.run(10_000)
    #expect(back.deliveries.map(\.sequence).sorted() == unread && back.gaps.isEmpty)
  }

  @Test("a causal message that follows a lost one has its orderGap, and the next one has none")
  func causal() throws {
    let world = World()
    let members = try world.cluster(3)
    let taken = members[2].node.takenMessages(without: [])
    world.crash(members[2])
    world.run(10_000)
    let lost = try world.broadcast(bytes: [1], from: members[0], order: .causal)
    for _ in 0..<1_500 { try world.broadcast(bytes: [2], from: members[0]) }
    let next = try world.broadcast(bytes: [3], from: members[0], order: .causal)
    try world.broadcast(bytes: [4], from: members[0], order: .causal)
    let back = try restart(taken, in: world)
    world.run(10_000)
    #expect(back.orderGaps == [[1, next, 1, lost]])
    #expect(back.deliveries.suffix(2).map(\.payload) == [[3], [4]])
  }
}
