// Ordered messages behind a hole, among members that keep messages.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct HoleOrderTests {
  private let world = World()

  private func start(_ number: Int, _ change: (inout Configuration) -> Void = { _ in }) throws -> Member {
    var configuration = World.tuples.keeping(8 << 20)
    configuration.membership?.name = "m\(number)"
    change(&configuration)
    let member = try world.add(number, configuration: configuration)
    member.effects.missingContents = []
    world.join(member, number == 1 ? [] : [World.endpoint(1)])
    try #require(world.run(20_000) { member.node.lifecycle == .connected })
    return member
  }

  /// Cuts a sender off when the others lack one of its messages, and have the next one.
  private func leaveHole(_ length: Int, from sender: Member, order: MessageOrder = .causal) throws {
    world.run(10_000)
    world.isLost = { $0.source == sender.endpoint && $0.bytes.count > 500 }
    try world.send(2, of: [length, 20], from: sender, every: 20, order: order)
    world.isolate(sender)
  }

  /// Returns the most seconds that a causal message takes, with one in each second.
  private func longestDelay(from sender: Member, to reader: Member, seconds: Int) throws -> Int {
    var longest = 0
    let before = reader.deliveries.count { $0.origin == sender.id.value }
    for sent in 1...seconds {
      try world.send(1, of: [20], from: sender, every: 1_000, order: .causal)
      longest = max(longest, before + sent - reader.deliveries.count { $0.origin == sender.id.value })
    }
    return longest
  }

  @Test(arguments: [900, 20_000]) func `order holds through a sender's cut of 90 s`(length: Int) throws {
    let (reader, _, sender) = (try start(1), try start(2), try start(3))
    try leaveHole(length, from: sender, order: .fifo)
    world.run(90_000)
    world.isLost = { _ in false }
    world.run(25_000)
    #expect(reader.deliveries.map(\.payload.count) == [length, 20] && reader.orderGaps.isEmpty)
  }

  @Test(arguments: [900, 20_000], [false, true])
  func `a patience that is set, or no budget, ends the wait after 30 s with a sign`(length: Int, isSet: Bool)
    throws
  {
    let reader = try start(1) { if isSet { $0.order.patience = .seconds(30) } else { $0.keptBytes = nil } }
    try leaveHole(length, from: try start(2), order: .fifo)
    #expect(!world.run(29_000) { !reader.deliveries.isEmpty })
    #expect(world.run(2_000) { reader.deliveries.count == 1 })
    expect(reader.effects.missingContents?.first?.id.sequence == 1)
  }

  @Test func `a message waits for a large one that takes longer than every timeout`() throws {
    let (reader, sender) = (try start(1), try start(2))
    world.throttle(reader, bytesPerSecond: 10_000)
    try world.send(2, of: [2_000_000, 20], from: sender, order: .fifo)
    #expect(!world.run(160_000) { !reader.deliveries.isEmpty })
    #expect(world.run(600_000) { reader.deliveries.map(\.payload.count) == [2_000_000, 20] })
  }

  @Test(arguments: [1, 2], [900, 913, 926, 939] as [UInt64])
  func `answers that arrive first after a reader's cut do not pass a large question`(
    apart: Int, interval: UInt64
  ) throws {
    let members = try (1...4).map { try start($0) }
    let side = members.prefix(apart).map(\.endpoint)
    world.run(10_000)
    world.isLost = { side.contains($0.destination) && $0.bytes.count > 500 }
    try world.send(1, of: [200_000], from: members[2], every: 200, order: .causal)
    try world.send(1, of: [30], from: members[3], every: 100, order: .causal)
    world.isLost = { side.contains($0.destination) != side.contains($0.source) }
    try world.send(60, of: [30], from: members[3], every: interval, order: .causal)
    world.isLost = { _ in false }
    try world.send(30, of: [30], from: members[3], every: 1_000, order: .causal)
    #expect(members[0].deliveries.first?.payload.count == 200_000 && members[0].orderGaps.isEmpty)
  }

  @Test func `messages that wait for all history go on when they fill the buffer`() throws {
    let (reader, sender) = (
      try start(1) { $0.sequenceWindow = 128 }, try start(2) { $0.sequenceWindow = 128 }
    )
    try world.send(1, of: [20], from: sender, every: 10_000, order: .causal)
    world.isolate(reader)
    world.run(10_000)
    try world.send(3_000, of: [20], from: sender, order: .causal)
    world.isLost = { $0.carriesGossip }
    try #require(world.run(60_000) { reader.node.broadcasts.streams[2].knownHigh == 3_001 })
    // As if the first message were skipped now, long after the newcomer period.
    reader.node.order.history.add(1...1, at: 2)
    reader.node.order.history.shown[2] = 3_001
    world.isLost = { _ in false }
    #expect(world.run(20_000) { reader.deliveries.count == 3_001 })
  }

  @Test func `a round trip that spans a pause delays no request for minutes`() throws {
    let (reader, _) = (try start(1), try start(2))
    for slot in reader.node.links.up {
      reader.node.links[slot].path = Path()
      reader.node.links[slot].path.assume(60 * World.second)
      let time = reader.node.broadcasts.digests.pace.answerTime(slot, reader.node.links, now: world.now)
      #expect(time == 10 * World.second)
    }
  }

  @Test func `a member that has passed a hole is heard after its own restart`() throws {
    let (hasty, _) = (try start(1) { $0.order.patience = .seconds(1) }, try start(2))
    let reader = try start(3)
    try leaveHole(900, from: try start(4))
    world.run(1_200)
    try world.send(1, of: [20], from: hasty, every: 100, order: .causal)
    world.crash(hasty)
    let taken = hasty.node.takenMessages(without: [])
    let ended = EndedRun(number: 1, configuration: hasty.node.configuration, taken: taken)
    let next = try world.resume(ended, at: reader)
    #expect((1...12).contains(try longestDelay(from: next, to: reader, seconds: 30)))
  }

  @Test func `a neighbour's only message does not wait for a large one that the neighbour has passed over`()
    throws
  {
    let (reader, quiet, dead) = (try start(1), try start(2), try start(3))
    try Array("films".utf8).withUnsafeBytes { try reader.node.subscribe($0) }
    world.run(10_000)
    world.isLost = { $0.source == dead.endpoint && $0.bytes.count > 500 }
    try world.send(1, of: [2_000_000], from: dead, every: 20, topic: "films", order: .causal)
    try world.send(1, of: [20], from: dead, every: 200, order: .causal)
    world.crash(dead)
    try #require(quiet.deliveries.count == 1 && reader.deliveries.isEmpty)
    try world.send(1, of: [20], from: quiet, order: .causal)
    #expect(world.run(20_000) { reader.deliveries.count == 2 })
    expect(reader.effects.missingContents?.first?.id.sequence == 1)
  }

  @Test(arguments: [900, 20_000])
  func `a reader that is cut off waits for a message that a former neighbour has`(length: Int) throws {
    let (reader, answerer, asker) = (
      try start(1) { $0.gapPatience = .seconds(1) }, try start(2), try start(3)
    )
    world.run(10_000)
    world.isLost = { $0.destination == reader.endpoint && $0.bytes.count > 500 }
    try world.send(2, of: [length, 20], from: asker, every: 100, order: .causal)
    try world.send(4, of: [30], from: answerer, every: 500, order: .causal)
    world.isolate(reader)
    world.run(30_000)
    world.isLost = { _ in false }
    world.run(25_000)
    #expect(
      reader.deliveries.map(\.payload.count) == [length, 20, 30, 30, 30, 30] && reader.orderGaps.isEmpty)
  }

  @Test func `a member that has passed one hole releases no message behind another`() throws {
    let (reader, hasty, dead) = (try start(1), try start(2) { $0.order.patience = .seconds(1) }, try start(3))
    for member in [reader, hasty] { try Array("a".utf8).withUnsafeBytes { try member.node.subscribe($0) } }
    world.run(10_000)
    world.isLost = { $0.source == dead.endpoint && $0.bytes.count > 500 }
    try world.send(2, of: [900, 20], from: dead, every: 20, order: .causal)
    try world.send(2, of: [900, 25], from: dead, every: 20, topic: "a", order: .fifo)
    world.isolate(dead)
    #expect(try longestDelay(from: hasty, to: reader, seconds: 40) <= 12)
    #expect(reader.deliveries.filter { $0.origin == dead.id.value }.map(\.payload.count) == [20])
  }

  @Test func `messages behind several holes keep their order when a member has passed them all`() throws {
    let (reader, hasty, dead) = (try start(1), try start(2) { $0.order.patience = .seconds(1) }, try start(3))
    world.run(10_000)
    world.isLost = { $0.source == dead.endpoint && $0.bytes.count > 500 }
    try world.send(7, of: [10, 900, 20, 900, 21, 900, 22], from: dead, every: 20, order: .causal)
    world.isolate(dead)
    world.run(2_000)
    #expect(try longestDelay(from: hasty, to: reader, seconds: 40) <= 11)
    #expect(reader.deliveries.filter { $0.origin == dead.id.value }.map(\.payload.count) == [10, 20, 21, 22])
  }

  @Test func `a new neighbour may answer about a large message whose wait ended long ago`() throws {
    let (reader, holder, other, sender) = (try start(1), try start(2), try start(3), try start(4))
    let evictor = try start(5) { $0.keptBytes = nil }
    world.run(10_000)
    world.isLost = {
      [$0.source, $0.destination].contains(reader.endpoint)
        || $0.destination == other.endpoint && $0.bytes.count > 500
    }
    try world.send(1, of: [500_500], from: sender, every: 6_000, order: .fifo)
    // The sender stays away, because its return would begin the wait anew.
    world.crash(sender)
    // The reader learns of the message late, from a member that has only its announcement. The evictor drops the content meanwhile.
    let side = [reader.endpoint, other.endpoint]
    world.isLost = { side.contains($0.source) != side.contains($0.destination) }
    world.run(70_000)
    try #require(reader.node.heldBackCount == 1 && reader.gaps.isEmpty)
    for next in [holder, evictor] {
      // The holder's link forms first, but the evictor answers first.
      let open = [reader, holder, next].map(\.endpoint)
      world.isLost = {
        $0.source == holder.endpoint && $0.bytes.first == Frame.link
          || side.contains($0.source) != side.contains($0.destination)
            && !(open.contains($0.source) && open.contains($0.destination))
      }
      world.join(reader, [next.endpoint])
      try #require(world.run(5_000) { reader.node.links.slot(ofMember: next.id.value) != nil })
    }
    // Long enough for the evictor's answer, and too short for the holder's silent link to time out.
    world.run(300)
    try #require(reader.node.neighbourCount == 3)
    world.isLost = { _ in false }
    world.run(10_000)
    #expect(reader.deliveries.map(\.payload.count) == [500_500] && reader.gaps.isEmpty)
  }

  @Test func `a lone survivor goes on when nobody can keep the message any more`() throws {
    let reader = try start(1)
    try leaveHole(900, from: try start(2))
    #expect(!world.run(299_000) { !reader.deliveries.isEmpty })
    #expect(world.run(3_000) { reader.deliveries.count == 1 })
    expect(reader.effects.missingContents?.count == 1)
  }

  @Test func `a dependency that nobody announces is awaited as long as a known one`() throws {
    let (reader, sender) = (try start(1), try start(2))
    world.run(10_000)
    let bytes: [UInt8] = [0, 0x18, 0, 1] + [7, 7, 7, 7, 7, 7, 7, 7, 1] + Array("answer".utf8)
    _ = try bytes.withUnsafeBytes { try sender.node.broadcastRaw($0, now: world.now) }
    world.settle(sender)
    #expect(!world.run(119_000) { !reader.deliveries.isEmpty })
    #expect(world.run(3_000) { reader.texts == ["answer"] })
    expect(reader.effects.missingContents?.count == 1)
  }

  @Test(arguments: [false, true]) func `the others hear a dead sender's replacement at once`(hasBudget: Bool)
    throws
  {
    let (reader, _, dead) = (try start(1), try start(2), try start(3))
    try leaveHole(900, from: dead)
    world.run(10_000)
    let replacement = try start(4) { if !hasBudget { $0.keptBytes = nil } }
    #expect(try longestDelay(from: replacement, to: reader, seconds: 50) == 0)
    #expect(reader.orderGaps.isEmpty)
  }

  @Test func `a newcomer that skips history hears the others at once, without a warning`() throws {
    let (sender, _, dead) = (try start(1), try start(2), try start(3))
    try leaveHole(900, from: dead)
    try world.send(5, of: [20], from: sender, every: 2_000, order: .causal)
    let newcomer = try start(4) { $0.waitsForHistory = false }
    #expect(try longestDelay(from: sender, to: newcomer, seconds: 10) == 0)
    #expect(newcomer.orderGaps.isEmpty && newcomer.counters.orderForgotten == 1)
  }

  @Test(arguments: [900, 20_000], [1, 2])
  func `members that restart do not begin the two minutes anew`(length: Int, count: Int) throws {
    let members = try (1...5).map { try start($0) }
    try leaveHole(length, from: members[3])
    world.run(100_000)
    let returners = try members[1...count].map { member in
      let known = member.node.memberSnapshot
      return try world.resume(world.end(member), knowing: known, at: members[0])
    }
    #expect(try longestDelay(from: members[0], to: returners[0], seconds: 50) <= 3)
    #expect(returners[0].gaps.count == 1)
  }

  @Test(arguments: [900, 20_000])
  func `a rolling restart of all neighbours does not prolong the two minutes`(length: Int) throws {
    var members = try (1...4).map { try start($0) }
    try leaveHole(length, from: members.removeLast())
    let end = world.now + 130 * World.second
    world.run(60_000)
    for index in 1...2 {
      let known = members[index].node.memberSnapshot
      members[index] = try world.resume(world.end(members[index]), knowing: known, at: members[0])
      world.run(5_000)
    }
    #expect(members.allSatisfy { $0.gaps.isEmpty })
    #expect(world.run(200_000) { members.allSatisfy { $0.gaps.count == 1 } } && world.now < end)
  }

  @Test func `unread messages keep their order around one that an earlier run has given up`() throws {
    let (sender, reader) = (try start(1), try start(2))
    world.run(10_000)
    try world.send(4, of: [1_000, 20, 500, 30], from: sender, every: 100, order: .fifo)
    world.crash(reader)
    // The record does not tell a gap from a delivery.
    let taken = reader.node.takenMessages(without: [1, 3].map { MessageID(origin: sender.id, sequence: $0) })
    world.isLost = { $0.carriesGossip && $0.bytes.count > 900 }
    let next = try world.add(2, id: 99, configuration: reader.node.configuration)
    next.node.recall(taken, memberFor: .max, killedFor: nil, now: world.now)
    // The marks have the highest number that was left unhandled.
    next.node.broadcasts.streams.recall(high: 3, of: 2)
    world.join(next, [sender.endpoint])
    try #require(world.run(5_000) { next.node.heldBackCount + next.deliveries.count > 0 })
    world.isLost = { _ in false }
    world.run(10_000)
    #expect(next.deliveries.map(\.payload.count) == [1_000, 500])
  }

  @Test func `a large message that is overtaken while its topic is unsubscribed has an orderGap`() throws {
    let (reader, sender) = (try start(1) { $0.order.patience = .seconds(1) }, try start(2))
    try world.subscribe("a", by: reader)
    world.run(10_000)
    world.isLost = { $0.source == sender.endpoint && $0.bytes.count > 500 }
    try world.send(1, of: [20_000], from: sender, every: 100, topic: "a", order: .fifo)
    world.unsubscribe("a", by: reader)
    world.run(2_000)
    try world.subscribe("a", by: reader)
    try world.send(1, of: [20], from: sender, every: 100, topic: "a", order: .fifo)
    world.isLost = { _ in false }
    world.run(10_000)
    #expect(reader.deliveries.map(\.payload.count) == [20, 20_000] && reader.orderGaps.count == 1)
  }

  @Test func `a neighbour that never answers about a large message silences nobody`() throws {
    let (reader, hasty) = (try start(1), try start(2) { $0.order.patience = .seconds(30) })
    _ = try start(3) { $0.transfers = nil }
    try leaveHole(20_000, from: try start(4))
    #expect(try longestDelay(from: hasty, to: reader, seconds: 60) <= 6)
  }

  @Test(arguments: [900, 20_000]) func `a member with a timeout is heard after it has passed a hole`(
    length: Int
  ) throws {
    let (reader, hasty) = (try start(1), try start(2) { $0.order.patience = .seconds(30) })
    try leaveHole(length, from: try start(3))
    #expect(try longestDelay(from: hasty, to: reader, seconds: 60) <= 6)
    expect(reader.effects.missingContents?.count == 1)
  }
}
