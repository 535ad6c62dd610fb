// Members that flood at the same time.

import Testing

@testable import GrapevineCore

@Suite("Many senders at once")
struct ManySendersTests {
  /// Lets each member send `count` messages as fast as its node accepts them, and returns the milliseconds until all have
  /// all.
  private func flood(_ world: World, count: Int) -> Int {
    var sent = world.members.map { _ in 0 }
    let expected = world.members[0].deliveries.count + count * (sent.count - 1)
    for milliseconds in 0..<60_000 {
      if world.members.allSatisfy({ $0.deliveries.count == expected }) { return milliseconds }
      for (index, member) in world.members.enumerated() {
        sent[index] += send(count - sent[index], from: member, in: world)
      }
      world.run(1)
    }
    return .max
  }

  /// Sends messages until the node blocks, and returns their number.
  private func send(_ most: Int, from member: Member, in world: World) -> Int {
    var count = 0
    [UInt8](repeating: 1, count: 32).withUnsafeBytes { payload in
      while count < most, (try? member.node.broadcast(payload, now: world.now)) != nil { count += 1 }
    }
    if count > 0 { world.settle(member) }
    return count
  }

  @Test("nine members that overrun each other's logs recover, lose nothing and then drop few messages")
  func all() throws {
    let world = World()
    let members = try world.cluster(9)
    func dropped() -> UInt64 { members.reduce(0) { $0 + $1.counters.deferred } }
    #expect(flood(world, count: 500) < 10_000)
    let first = dropped()
    #expect(flood(world, count: 1_000) < 10_000)
    #expect(members.allSatisfy { $0.gaps.isEmpty })
    #expect(first > 0 && dropped() - first < 72_000 / 20, "\(first), then \(dropped() - first)")
  }

  @Test("nine members that start slowly drop nothing")
  func slowStart() throws {
    let world = World()
    let members = try world.cluster(9)
    for member in members { member.node.broadcasts.window.expect(senders: 9) }
    #expect(flood(world, count: 500) < 2_000)
    #expect(members.allSatisfy { $0.counters.deferred == 0 })
  }

  @Test(
    "a slow start asks for confirmations, and waits only briefly for a failed neighbour",
    arguments: [false, true])
  func slowStartDelay(hasFailure: Bool) throws {
    let world = World()
    let members = try world.cluster(4)
    try world.broadcast("shapes the tree, and leaves room in the window", from: members[0])
    world.run(2_000)
    members[0].node.broadcasts.window.expect(senders: 4)
    if hasFailure { world.crash(members[3]) }
    var sent = send(200, from: members[0], in: world)
    #expect(sent == 64 && members[0].node.broadcasts.nextDeadline <= world.now + 250 * World.millisecond)
    let isSent = world.run(hasFailure ? 260 : 20) {
      sent += send(200 - sent, from: members[0], in: world)
      return sent == 200
    }
    #expect(isSent)
  }

  @Test("a slow start ends when all members have left meanwhile")
  func slowStartAlone() {
    var (start, now) = (SlowStart(), Instant(nanoseconds: 2_000_000_000))
    let applies = [3, 0].map { members in
      start.members = members
      now = now + 1
      return start.applies(sent: 0, now: now)
    }
    #expect(applies == [true, false])
  }

  @Test("a sender shares its window with others of a like volume, not with slow ones, and not for long")
  func competitors() {
    var (volumes, now) = (SenderVolumes(), Instant(nanoseconds: 1_000_000_000))
    for (place, count) in [(2, 5_000), (3, 900), (4, 100), (5, 10)] {
      volumes.add(UInt64(count), to: place, now: now)
    }
    #expect(volumes.competitors(now: now) == 3)
    volumes.add(2_000, to: 0, now: now)
    #expect(volumes.competitors(now: now) == 2)
    now = now + 2_000_000_000
    #expect(volumes.competitors(now: now) == 0)
  }

  @Test("a steady sender of urgent messages keeps nobody from pruning")
  func urgentSender() throws {
    let world = World()
    let members = try world.cluster(6)
    for _ in 0..<10 {
      _ = try [UInt8](repeating: 1, count: 8).withUnsafeBytes {
        try members[0].node.broadcast(urgent: $0, now: world.now)
      }
      world.settle(members[0])
      world.run(20)
      try world.broadcast("usual", from: members[5])
      world.run(20)
    }
    #expect(members.contains { $0.counters.prunesSent > 0 })
  }

  @Test("of origins that send at the same time only the least prunes links")
  func shaper() {
    var (shaper, now) = (TreeShaper(), Instant(nanoseconds: 1))
    for origin: UInt64 in [7, 3, 9] { shaper.didLog((origin, 1), now: now) }
    #expect([3, 7, 9].map { shaper.mayPrune(($0, 1), now: now) } == [true, false, false])
    #expect([2, 3, 7].map { shaper.isReplaced(by: $0, now: now) } == [true, false, false])
    now = now + 200_000_000
    #expect(shaper.mayPrune((9, 1), now: now))
  }

  @Test("only the first message of a burst prunes links, until it has had a second to travel")
  func burst() {
    var shaper = TreeShaper()
    let mayPrune = (10..<35 as Range<UInt64>).map { sequence in
      let now = Instant(nanoseconds: sequence * 50_000_000)
      shaper.didLog((3, sequence), now: now)
      return shaper.mayPrune((3, sequence), now: now)
    }
    #expect(mayPrune.indices.filter { mayPrune[$0] } == [0, 20, 21, 22, 23, 24])
  }
}
