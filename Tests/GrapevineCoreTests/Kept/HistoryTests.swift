// The history that newcomers fetch, and deploys without data directories.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite("History for newcomers", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct HistoryTests {
  /// What a member does with history: as an agent by default, with `--history skip`, and with `--redis`.
  enum Use: CaseIterable {
    case deliver, skip, redis

    var configuration: Configuration {
      var configuration = World.roomy.keeping(64 << 20)
      (configuration.deliversHistory, configuration.waitsForHistory) = (self != .skip, self != .redis)
      return configuration
    }
  }

  private let world = World()

  private func admit(_ configuration: Configuration) throws -> Member {
    let member = try world.add(9, configuration: configuration)
    world.join(member, [World.endpoint(1)])
    try #require(world.run(5_000) { member.node.lifecycle == .connected })
    return member
  }

  @Test(arguments: Use.allCases, [50_000, 400_000])
  func `a newcomer fetches the last 4 MiB and no more`(use: Use, length: Int) throws {
    let members = try world.cluster(2, configuration: use.configuration)
    try world.send(10_000_000 / length, of: [length], from: members[0], every: 20)
    let newcomer = try admit(use.configuration)
    world.run(20_000)
    let count = (4 << 20) / (length + 100)
    #expect((3_900_000...4_700_000).contains(newcomer.counters.bytesReceived))
    #expect(newcomer.node.keptUse.messages == count && newcomer.gaps.isEmpty)
    #expect(newcomer.deliveries.count == (use == .skip ? 0 : count))
    #expect(
      newcomer.historyCount == newcomer.deliveries.count && newcomer.payloads.count == newcomer.historyCount)
  }

  @Test
  func `a newcomer gets a whole history from neighbours that received the messages in different orders`()
    throws
  {
    let members = try world.cluster(2, configuration: Use.deliver.configuration)
    world.isolate(members[1])
    world.run(10_000)
    for member in members { try world.send(80, of: [50_000], from: member, every: 20) }
    world.isLost = { _ in false }
    try #require(world.run(60_000) { members.allSatisfy { $0.deliveries.count == 80 } })
    // Both digests arrive before any message.
    world.isLost = { $0.destination == World.endpoint(9) && $0.bytes.count > 500 }
    let newcomer = try admit(Use.deliver.configuration)
    world.run(1_000)
    try #require(newcomer.node.links.up.count == 2)
    world.isLost = { _ in false }
    world.run(20_000)
    #expect(newcomer.deliveries.count == (4 << 20) / 50_100 && newcomer.gaps.isEmpty)
  }

  @Test(arguments: [Use.skip, .redis])
  func `a newcomer gets the newest messages although the supplier of its copy lags`(use: Use) throws {
    let members = try world.cluster(2, configuration: use.configuration)
    try world.send(75, of: [50_000], from: members[1], every: 20)
    world.run(1_000)
    // The first member misses five messages, and the newcomer hears from nobody else until its copy has begun.
    world.isLost = { $0.source == World.endpoint(2) }
    try world.send(5, of: [5_000], from: members[1])
    world.run(300)
    let newcomer = try admit(use.configuration)
    try #require(world.run(1_000) { newcomer.node.history.hasRequestedCopy })
    world.isLost = { [world] in
      $0.destination == World.endpoint(9) && $0.source == World.endpoint(1) && $0.bytes.count > 500
        && world.members[2].node.links.up.count < 2
    }
    world.run(20_000)
    #expect(newcomer.node.keptUse.messages == 80 && newcomer.gaps.isEmpty)
  }

  /// Lets a member open the first link of a newcomer, as when the newcomer has replaced that member's contact.
  private func dial(newcomer configuration: Configuration, from member: Member) throws -> Member {
    let newcomer = try world.add(9, configuration: configuration)
    world.join(newcomer, [World.endpoint(8)])
    _ = member.node.links.greet(newcomer.endpoint, peer: newcomer.id.value, need: .high, now: world.now)
    world.settle(member)
    try #require(world.run(5_000) { newcomer.node.lifecycle == .connected })
    return newcomer
  }

  @Test(arguments: Use.allCases)
  func `a newcomer fetches only the last 4 MiB when another member opens its first link`(use: Use) throws {
    let members = try world.cluster(2, configuration: use.configuration)
    try world.send(200, of: [50_000], from: members[0], every: 20)
    let newcomer = try dial(newcomer: use.configuration, from: members[1])
    world.run(20_000)
    #expect(newcomer.node.keptUse.messages == (4 << 20) / 50_100 && newcomer.gaps.isEmpty)
    #expect(newcomer.historyCount == newcomer.deliveries.count)
  }

  @Test func `messages are no history if a newcomer has joined before its neighbour learns of that`() throws {
    let members = try world.cluster(2, configuration: Use.skip.configuration)
    try world.send(10, of: [100], from: members[0])
    // The newcomer's ACCEPT is lost.
    world.isLost = { [world] in
      $0.source == World.endpoint(9) && world.members[2].node.lifecycle == .connected
    }
    let newcomer = try dial(newcomer: Use.skip.configuration, from: members[1])
    let new = try world.send(10, of: [100], from: members[0])
    try #require(members[1].node.links.up.count == 1 && members[1].payloads.isSuperset(of: new))
    world.isLost = { _ in false }
    world.run(20_000)
    #expect(newcomer.payloads == new && newcomer.gaps.isEmpty)
  }

  @Test func `large messages of a copy are retained beyond the budget, like transferred messages`() throws {
    let members = try world.cluster(2, configuration: Use.skip.configuration)
    try world.send(5, of: [400_000], from: members[0], every: 20)
    let newcomer = try admit(Use.skip.configuration.keeping(1 << 20))
    func retained() -> [UInt64] {
      (1...5).filter { newcomer.node.keeps(MessageID(origin: members[0].id, sequence: $0), isLarge: true) }
    }
    world.run(20_000)
    #expect(retained() == [1, 2, 3, 4, 5])
    world.run(20_000)
    #expect(retained() == [4, 5])
  }

  @Test func `new messages leave no hole in the history that a newcomer is fetching`() throws {
    let members = try world.cluster(2, configuration: Use.deliver.configuration)
    try world.send(70, of: [50_000], from: members[0], every: 20)
    world.isLost = { [world] packet in
      packet.destination == World.endpoint(9) && packet.bytes.count > 500
        && world.members[2].deliveries.count >= 5
    }
    let newcomer = try admit(Use.deliver.configuration)
    try #require(world.run(1_000) { newcomer.deliveries.count >= 5 })
    try world.send(60, of: [50_000], from: members[0], every: 20)
    world.run(1_000)
    world.isLost = { _ in false }
    world.run(20_000)
    #expect(newcomer.deliveries.map(\.sequence).sorted() == Array(1...130))
  }

  @Test func `a copy of the history repeats no message that has arrived behind a hole`() throws {
    let members = try world.cluster(2, configuration: Use.redis.configuration)
    let lost = [UInt8](repeating: 0xa5, count: 100)
    func isLost(_ packet: Packet) -> Bool { packet.bytes.firstRange(of: lost) != nil }
    world.isLost = isLost
    world.route = {
      Set([$0.source, $0.destination]) == [members[1].endpoint, World.endpoint(9)] ? nil : $0
    }
    for payload in [lost + [1], [2], lost + [3], [4]] {
      try world.broadcast(bytes: payload, from: members[1])
      world.run(10)
    }
    let newcomer = try admit(Use.redis.configuration)
    try #require(world.run(2_000) { newcomer.payloads == [[2], [4]] })
    // The copy arrives after their eviction.
    world.isLost = { $0.destination == newcomer.endpoint && isLost($0) }
    world.run(2_000)
    newcomer.node.evict(members[1].id, now: world.now)
    world.isLost = { _ in false }
    world.run(20_000)
    #expect(newcomer.deliveries.map(\.sequence) == [2, 4, 1, 3])
  }

  @Test(arguments: [true, false])
  func `a copy waits for a large message that its supplier is receiving, unless that stalls`(arrives: Bool)
    throws
  {
    let members = try world.cluster(2, configuration: Use.skip.configuration)
    let (sender, late) = (members[1], [UInt8](repeating: 0xa5, count: 200_000))
    world.route = { Set([$0.source, $0.destination]) == [sender.endpoint, World.endpoint(9)] ? nil : $0 }
    world.isLost = { $0.bytes.firstRange(of: late.prefix(100)) != nil }
    try world.send(1, of: [100], from: members[0])
    try world.broadcast(bytes: [UInt8](repeating: 1, count: 200_000) + late, from: sender)
    world.run(100)
    let newcomer = try admit(Use.skip.configuration)
    world.run(1_000)
    let isLost = world.isLost
    // The history passes, with whatever content it has.
    world.isLost = { !arrives && $0.source == sender.endpoint && isLost($0) }
    world.run(15_000)
    #expect(kept(of: members[0], at: newcomer) == [1])
    #expect(newcomer.node.keeps(MessageID(origin: sender.id, sequence: 1), isLarge: true) == arrives)
  }

  @Test(arguments: [nil, 64 << 20])
  func `large messages that do not fit into the history leave it to other senders`(budget: Int?) throws {
    let members = try world.cluster(2, configuration: Use.deliver.configuration)
    let short = try world.send(100, of: [1_000], from: members[0])
    try world.send(2, of: [5 << 20], from: members[1], every: 40_000)
    let newcomer = try admit(World.roomy.keeping(budget))
    world.run(20_000)
    #expect(newcomer.payloads == short && newcomer.counters.bytesReceived < 1 << 20)
  }

  @Test func `a newcomer without a budget fetches as much as a log holds`() throws {
    let members = try world.cluster(2, configuration: World.small.keeping(8 << 20))
    try world.send(1_000, of: [1_000], from: members[0])
    let newcomer = try admit(World.small)
    world.run(20_000)
    #expect(newcomer.deliveries.count == 65 && newcomer.gaps.isEmpty)
  }

  @Test(arguments: Use.allCases)
  func `a new message does not wait behind history on a thin link`(use: Use) throws {
    let members = try world.cluster(2, configuration: use.configuration)
    // Where history is delivered, its order would hold a later message back.
    let order: MessageOrder = use == .deliver ? .unordered : .causal
    try world.send(
      use == .deliver ? 3_000 : 20_000, of: [use == .deliver ? 1_000 : 100], from: members[0], every: 0,
      order: order)
    world.run(1_000)
    let newcomer = try admit(use.configuration)
    world.throttle(newcomer, datagrams: 3)
    world.run(500)
    let start = world.now
    let new = try world.send(1, of: [100], from: members[0], order: order)
    try #require(
      world.run(60_000) {
        newcomer.deliveries.last.map { new.contains($0.payload) } == true
          || newcomer.deliveries.count > newcomer.historyCount
      })
    #expect(world.now.since(start) < World.second && newcomer.node.keptUse.bytes < 1_500_000)
    world.run(60_000)
    #expect(newcomer.node.keptUse.messages == members[0].node.keptUse.messages)
  }

  @Test(arguments: Use.allCases, [0, 5])
  func `a member misses nothing while all others are replaced`(use: Use, lossPercent: Int) throws {
    var members = try world.cluster(3, configuration: use.configuration)
    let away = try world.end(members[2])
    // More messages than the log has entries.
    var sent = try world.send(34_000, of: [20], from: members[0], every: 0)
    sent.formUnion(try world.send(3, of: [2_000, 100_000, 300_000], from: members[1]))
    var generator = Generator(seed: 1)
    world.isLost = { _ in generator.below(100) < lossPercent }
    for index in 0...1 {
      members[index] = try world.resume(try world.end(members[index]), hasData: false, at: members[1 - index])
    }
    world.run(5_000)
    let back = try world.resume(away, at: members[0])
    world.run(30_000)
    #expect(back.payloads == sent && back.deliveries.count == sent.count && back.gaps.isEmpty)
  }

  @Test func `a member that restarts without its log fetches the history, and delivers none of it again`()
    throws
  {
    let members = try world.cluster(2, configuration: Use.deliver.configuration)
    try world.send(100, of: [100, 5_000], from: members[0])
    var ended = try world.end(members[1])
    ended.log = nil
    let next = try world.resume(ended, at: members[0])
    world.run(5_000)
    #expect(next.node.keptUse.messages == 100 && next.deliveries.isEmpty)
  }

  @Test func `another neighbour supplies the copy when the first one crashes`() throws {
    let members = try world.cluster(3, configuration: Use.skip.configuration)
    try world.send(20, of: [100_000], from: members[0])
    let newcomer = try admit(Use.skip.configuration)
    try #require(world.run(5_000) { newcomer.node.history.memory > 0 })
    let slot = try #require(newcomer.node.history.download?.slot)
    for member in members where member.id.value == newcomer.node.links[slot].peer { world.crash(member) }
    world.run(30_000)
    #expect(newcomer.node.keptUse.messages == 20)
    #expect(world.members.allSatisfy { !$0.isRunning || $0.node.history.memory == 0 })
  }

  @Test(arguments: [true, false], [true, false])
  func `a leaving supplier waits for a copy only if no member that stays retains as much`(
    isEqual: Bool, hasBegun: Bool
  ) throws {
    let supplier = try world.cluster(1, configuration: Use.skip.configuration)[0]
    let other = try world.add(2, configuration: isEqual ? Use.skip.configuration : World.small)
    world.join(other, [supplier.endpoint])
    world.run(1_000)
    try world.send(2_000, of: [1_000], from: supplier, every: 1)
    let newcomer = try admit(Use.skip.configuration)
    world.throttle(newcomer, bytesPerSecond: 200_000)
    try #require(
      world.run(5_000) { hasBegun ? newcomer.node.history.memory > 0 : newcomer.node.history.isFetching })
    let peer = newcomer.node.history.download.map { newcomer.node.links[$0.slot].peer }
    let leaver = peer == other.id.value ? other : supplier
    let start = world.now
    _ = try world.end(leaver)
    #expect((world.now.since(start) < World.second) == isEqual)
    world.run(60_000)
    #expect(newcomer.node.keptUse.messages == 2_000)
  }

  /// After 40 s, a large message has left the table of transfers, and only the budget retains it.
  @Test(arguments: [1_000, 40_000] as [UInt64], stride(from: 0, through: 500, by: 50).map { UInt64($0) })
  func `the last holder of a large message stays until a newcomer has fetched it`(age: UInt64, pause: UInt64)
    throws
  {
    world.latency = 50_000_000
    let members = try world.cluster(2, configuration: Use.deliver.configuration)
    let sent = try world.send(1, of: [300_000], from: members[1])
    _ = try world.end(members[1])
    world.run(age)
    let newcomer = try admit(Use.deliver.configuration)
    world.run(pause)
    _ = try world.end(members[0])
    world.run(1_000)
    #expect(newcomer.payloads == sent)
  }

  @Test(arguments: [0, 1], stride(from: 0, through: 500, by: 100).map { UInt64($0) })
  func `a member does not stay for a slow newcomer if others retain its large message`(
    leaver: Int, pause: UInt64
  )
    throws
  {
    world.latency = 20_000_000
    let members = try world.cluster(3, configuration: Use.deliver.configuration)
    let sent = try world.send(1, of: [2_000_000], from: members[0])
    world.run(40_000)
    let newcomer = try admit(Use.deliver.configuration)
    world.throttle(newcomer, bytesPerSecond: 200_000)
    world.run(pause)
    let start = world.now
    _ = try world.end(members[leaver])
    #expect(world.now.since(start) < World.second)
    world.run(60_000)
    #expect(newcomer.payloads == sent)
  }

  @Test func `a message that two copies bring is delivered once`() {
    var replay = HistoryReplay()
    for numbers in [1...2, 4...4] as [ClosedRange<UInt64>] {
      replay.didSkip(numbers, of: 7)
      for sequence in 1...numbers.upperBound { replay.add((7, sequence), now: world.now) }
    }
    var delivered: [UInt64] = []
    while let name = replay.first {
      delivered.append(name.sequence)
      replay.removeFirst()
    }
    #expect(delivered == [1, 2, 4])
  }

  @Test func `the documented examples are written and read`() throws {
    func bytes(_ write: (inout Writer) -> Void) -> [UInt8] {
      [UInt8](unsafeUninitializedCapacity: 100) { bytes, count in
        var writer = Writer(UnsafeMutableRawBufferPointer(bytes))
        write(&writer)
        count = writer.count
      }
    }
    let request = HistoryRequest(copy: 1, limit: 4 << 20, pieces: [2..<5, 9..<10])
    let copy = try #require([UInt8](repeating: 7, count: 258).withUnsafeBytes { LargeContent(copying: $0) })
    var entry = DigestEntry(origin: 0x3333_3333_3333_3333, floor: 40, available: 40, hops: 1, ranges: 0)
    entry.history = HistoryCut(ofLog: 10, ofBudget: 30)
    let side = MeetingSide(
      end: 1, partner: 0x2222_2222_2222_2222, runs: [0x1111_1111_1111_1111], numbers: [entry.origin: 40])
    let examples = [
      "history-wanted": bytes { request.write(to: &$0) },
      "history-piece": bytes {
        HistoryPiece(Offer(upload: 1, length: 258, pieceLength: 256), index: 1, of: copy).write(to: &$0)
      },
      "entry-with-cuts": bytes { entry.write(to: &$0) },
      "meeting": side.parts(limit: 1_000)[0],
    ]
    #expect(documentedVectors("vectors history") == examples)
    #expect(
      try read(Array(bytes { request.write(to: &$0) }.dropFirst())) { try HistoryRequest(from: &$0) }
        == request)
    #expect(try read(bytes { entry.write(to: &$0) }) { try DigestEntry(from: &$0) } == entry)
  }

  /// Returns a sender of 30 messages, its copy of the history after the first 10, and a newcomer that has no link.
  private func senderAndLoneNewcomer() throws -> (sender: Member, copy: [UInt8], newcomer: Member) {
    let sender = try world.cluster(2, configuration: Use.skip.configuration)[0]
    try world.send(10, of: [100], from: sender)
    var copy: [UInt8] = []
    _ = sender.node.broadcasts.saveHistory(after: [], [], now: world.now) {
      copy += $0
      return true
    }
    try world.send(20, of: [100], from: sender)
    let newcomer = try world.add(9, configuration: Use.skip.configuration)
    world.join(newcomer, [World.endpoint(1)])
    world.isLost = { _ in newcomer.node.broadcasts.streams.floor(of: sender.id.value) == 30 }
    world.run(100)
    try #require(newcomer.node.broadcasts.streams.floor(of: sender.id.value) == 30)
    try #require(newcomer.node.keptUse.messages == 0)
    return (sender, copy, newcomer)
  }

  private func kept(of sender: Member, at member: Member) -> [UInt64] {
    (1...40).filter { member.node.keeps(MessageID(origin: sender.id, sequence: $0), isLarge: false) }
  }

  @Test func `a copy counts although it ends below the skipped messages, and the next copy fills the gap`()
    throws
  {
    let (sender, copy, newcomer) = try senderAndLoneNewcomer()
    #expect(newcomer.restore(copy, run: 0, now: world.now) == .restored)
    #expect(kept(of: sender, at: newcomer) == Array(1...10))
    world.isLost = { _ in false }
    world.run(20_000)
    #expect(kept(of: sender, at: newcomer) == Array(1...30) && newcomer.node.keptUse.messages == 30)
  }

  @Test func `a newcomer keeps its messages when it skips later history`() throws {
    let (sender, copy, newcomer) = try senderAndLoneNewcomer()
    #expect(newcomer.restore(copy, run: 0, now: world.now) == .restored)
    let found = newcomer.node.broadcasts.streams.place(of: sender.id.value, .reliable)
    let place = try #require(found)
    newcomer.node.broadcasts.streams.raiseStart(of: place, to: 40)
    // After its copy was requested, it skips only what lies before a neighbour's history.
    var entry = DigestEntry(origin: sender.id.value, floor: 50, available: 50, hops: 1, ranges: 0)
    entry.history.ofBudget = 38
    newcomer.node.limitHistory(of: place, after: entry, from: 0, now: world.now, into: &newcomer.effects)
    #expect(newcomer.node.broadcasts.streams.floor(of: sender.id.value) == 38)
    #expect(kept(of: sender, at: newcomer) == Array(1...10))
  }
}

extension Node {
  fileprivate mutating func evict(_ origin: MemberID, now: Instant) {
    guard let place = broadcasts.streams.find(origin.value, .reliable) else { return }
    _ = broadcasts.window.clearLog(
      of: place, isForced: true, &broadcasts.store, broadcasts.streams, broadcasts.pushes, links)
    broadcasts.store.dropArchive(broadcasts.streams, now: now)
  }
}
