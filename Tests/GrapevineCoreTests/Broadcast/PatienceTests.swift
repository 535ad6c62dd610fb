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
    func answerPolls(for milliseconds: Int) {
      for _ in 0..<milliseconds / 50 {
        let mark = stage.mark
        stage.pass(50)
        for neighbour in 0...1 {
          for case .question in stage.heard(neighbour, since: mark) {
            stage.send(neighbour, .answer(PollAnswer(origin: Self.origin, lacked: 1)))
          }
        }
      }
    }
    answerPolls(for: 4_000)
    #expect(stage.member.gaps.isEmpty)
    answerPolls(for: 6_000)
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

  @Test(arguments: [(true, 10, true), (true, 30, false), (false, 10, false)] as [(Bool, UInt64, Bool)])
  func `a sender waits longer for a neighbour whose request it has not answered`(
    isQueued: Bool, seconds: UInt64, waits: Bool
  ) throws {
    let world = World()
    let sender = try world.cluster(2)[0]
    let slot = try #require(sender.node.links.up.first)
    _ = sender.node.waitFor(slot, now: world.now)
    sender.node.broadcasts.pushes.queueRepair(Repair(stream: 0, next: 1, last: 1), on: slot)
    if !isQueued { sender.node.broadcasts.pushes.didRepair(on: slot) }
    let stillWaits = sender.node.waitFor(slot, now: world.now + seconds * World.second)
    #expect(stillWaits == waits)
  }
}

extension Node {
  fileprivate mutating func waitFor(_ slot: Int, now: Instant) -> Bool {
    broadcasts.window.waitFor(slot, hops: 0, broadcasts.pushes, links, now: now)
  }
}
