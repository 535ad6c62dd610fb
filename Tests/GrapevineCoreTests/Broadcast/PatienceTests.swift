// When a member gives up a message, and when it gives up a neighbour.

import Testing

@testable import GrapevineCore

@Suite("Patience with messages and neighbours")
struct PatienceTests {
  private static let origin: UInt64 = 77

  @Test("a message that one neighbour has passed and the other lacks is reported after the timeout")
  func passed() throws {
    var stage = try Stage.withTwoNeighbours(logMessages: 64)
    stage.send(1, .forwarded(Self.origin, 2, "second", hops: 1))
    stage.send(0, .digest(asking: false, [WireMessage.StreamState(Self.origin, floor: 2)]))
    stage.pass(4_000)
    #expect(stage.member.gaps.isEmpty)
    stage.pass(6_000)
    #expect(stage.member.gaps.count == 1)
  }

  @Test(
    "a sender waits for a neighbour whose floor stands still, while it receives later messages",
    arguments: [false, true])
  func behindHole(makesProgress: Bool) throws {
    var stage = try Stage.withTwoNeighbours(logMessages: 64)
    var sent: UInt64 = 0
    for second in 1...12 as ClosedRange<UInt64> {
      while sent < 100, (try? stage.world.broadcast("own", from: stage.member)) != nil { sent += 1 }
      let (own, held) = (stage.member.id.value, SequenceRange(first: 2, last: makesProgress ? 1 + second : 2))
      stage.send(0, .digest(asking: false, [.init(own, floor: sent, available: sent)]))
      stage.send(1, .digest(asking: false, [.init(own, floor: 0, ranges: [held])]))
      stage.pass(1_000)
    }
    #expect((sent < 64) == makesProgress)
  }

  @Test func `a sender waits for a neighbour whose request it has not answered`() throws {
    let world = World()
    let sender = try world.cluster(2)[0]
    let slot = try #require(sender.node.links.up.first)
    sender.node.broadcasts.states[slot].blockingSince = world.now
    let later = world.now + 10_000_000_000
    sender.node.broadcasts.queueRepair(Repair(stream: 0, next: 1, last: 1), on: slot)
    let whileQueued = sender.node.broadcasts.isWorthWaitingFor(slot, hops: 0, sender.node.links, now: later)
    let inTheEnd = sender.node.broadcasts.isWorthWaitingFor(
      slot, hops: 0, sender.node.links, now: later + 20_000_000_000)
    sender.node.broadcasts.didRepair(on: slot)
    let afterwards = sender.node.broadcasts.isWorthWaitingFor(slot, hops: 0, sender.node.links, now: later)
    #expect(whileQueued && !inTheEnd && !afterwards)
  }
}
