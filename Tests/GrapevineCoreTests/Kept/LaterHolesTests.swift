// Holes behind one that nobody can fill.

import Testing

@testable import GrapevineCore

struct LaterHolesTests {
  private let world = World()

  @Test func `the messages before one long gap stay on offer`() {
    var departed = DepartedMessages()
    for range in [11...5_000, 5_001...5_002] as [ClosedRange<UInt64>] {
      departed.didSkip(range, dropsEarlier: false, sentAt: CoarseTime())
    }
    #expect(departed.dropped.high == 0 && [9, 10, 5_002].map(departed.passingLongGap) == [9, 5_002, 5_002])
    departed.didSkip(6_000...9_000, dropsEarlier: false, sentAt: CoarseTime())
    #expect(departed.dropped.high == 5_002 && departed.passingLongGap(5_999) == 9_000)
  }

  @Test func `hundreds of holes that a neighbour has skipped take no round trip each`() throws {
    world.latency = 300 * World.millisecond
    let members = try [5, 5, 10].enumerated().map { index, seconds in
      var configuration = World.roomy
      configuration.gapPatience = .seconds(seconds)
      let member = try world.add(index + 1, configuration: configuration)
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(20_000)
    let lost = [UInt8](repeating: 0xa5, count: 300)
    world.isLost = { $0.bytes.firstRange(of: lost) != nil }
    for index in 0..<400 {
      try world.broadcast(bytes: index.isMultiple(of: 2) ? lost : [1], from: members[0])
      world.run(5)
    }
    members[0].node.dropOwnMessages()
    world.run(60_000)
    #expect(members[1...].allSatisfy { $0.settled(of: members[0]) == 400 })
  }

  @Test func `a gap ends where a neighbour that waits at the same hole has a message`() throws {
    // The last member's patience ends first.
    let members = try [10, 10, 5].enumerated().map { index, seconds in
      var configuration = World.small
      configuration.gapPatience = .seconds(seconds)
      let member = try world.add(index + 1, configuration: configuration)
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(5_000)
    let (sender, holder, late) = (members[0], members[1], members[2])
    let (lost, rare) = ([UInt8](repeating: 0xa5, count: 100), [UInt8](repeating: 0x5a, count: 100))
    // Nobody gets the first message. The third cannot reach one member until that has reported a gap.
    world.isLost = { packet in
      packet.bytes.firstRange(of: lost) != nil
        || packet.destination == late.endpoint && late.gaps.isEmpty
          && packet.bytes.firstRange(of: rare) != nil
    }
    for payload in [lost, [1], rare, [2]] {
      try world.broadcast(bytes: payload, from: sender)
      world.run(1)
    }
    // The sender's log drops them.
    world.run(50)
    sender.node.dropOwnMessages()
    world.run(30_000)
    #expect(holder.payloads == [[1], rare, [2]] && late.payloads == holder.payloads)
  }
}

extension Node {
  fileprivate mutating func dropOwnMessages() { _ = broadcasts.clearLog(of: 0, isForced: true, links) }
}
