import GrapevineTransport
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite("Messages over a restart with a data directory", .timeLimit(.minutes(5)))
struct TakenMessagesTests {
  let temporary: TemporaryDirectory
  let network = MemoryNetwork()

  init() throws { temporary = try TemporaryDirectory() }

  private func returning(_ founder: GossipNode) async throws -> GossipNode {
    let node = try await GossipNode(on: network, dataDirectory: temporary.path)
    try await node.join(endpoints: [founder.localEndpoint])
    return node
  }

  /// The texts of the next messages, with `*` before those that may be repeated and `<` before history.
  private func read(_ count: Int, from node: GossipNode) async -> [String] {
    var texts: [String] = []
    if count == 0 { return texts }
    for await message in node.messages {
      texts.append((message.mayBeRepeated ? "*" : "") + (message.isHistory ? "<" : "") + message.payload.text)
      if texts.count == count { break }
    }
    return texts
  }

  @Test("a restarted node receives nothing twice, not even its own messages")
  func cleanRestart() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    var node = try await returning(founder)
    for number in 1...50 { try await founder.broadcast("\(number)", order: .fifo) }
    #expect(await read(50, from: node) == (1...50).map { "\($0)" })
    try await node.broadcast("own")
    #expect(await read(1, from: founder) == ["own"])
    await node.leave()
    try await founder.broadcast("missed")
    node = try await returning(founder)
    try await founder.broadcast("new", order: .fifo)
    #expect(await read(2, from: node).sorted() == ["missed", "new"])
    #expect(await node.statistics.core.deliveries == 2)
    await node.leave()
    await founder.leave()
  }

  @Test("messages that were unread when the node left are delivered again, and nothing else")
  func unread() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    var node = try await returning(founder)
    for number in 1...50 { try await founder.broadcast("\(number)", order: .fifo) }
    #expect(await read(20, from: node).last == "20")
    #expect(await eventually { await node.statistics.core.deliveries >= 50 })
    await node.leave()
    node = try await returning(founder)
    #expect(await read(30, from: node).sorted() == (21...50).map { "\($0)" }.sorted())
    await node.leave()
    await founder.leave()
  }

  @Test(
    "messages that arrive between the end of the last loop and the leave reach the next run",
    arguments: [false, true])
  func afterLastLoop(hasTopic: Bool) async throws {
    var core = Configuration()
    core.keptBytes = 64 << 20
    let founder = try await GossipNode(on: network, core: core)
    try await founder.join()
    let node = try await returning(founder)
    let topic = hasTopic ? "news" : ""
    try await node.subscribe("news")
    try await founder.broadcast("first", topic: topic)
    if hasTopic {
      for await _ in node.messages(topic: topic) { break }
    } else {
      #expect(await read(1, from: node) == ["first"])
    }
    let count: UInt64 = 30_000
    for _ in 0..<count { try await founder.broadcast([UInt8](repeating: 7, count: 1_150), topic: topic) }
    #expect(await eventually { await node.statistics.core.deliveries > count })
    try #require(await node.statistics.unread > 0)
    await node.leave()
    let next = try await GossipNode(on: network, dataDirectory: temporary.path)
    try await next.subscribe("news")
    try await next.join(endpoints: [founder.localEndpoint])
    #expect(await eventually { await next.statistics.core.deliveries >= count })
    await next.leave()
    await founder.leave()
  }

  @Test(
    "a reader that falls far behind loses nothing over a restart, although it reads on after the node has left"
  )
  func farBehind() async throws {
    var core = Configuration()
    core.keptBytes = 64 << 20
    let founder = try await GossipNode(on: network, core: core)
    try await founder.join()
    let first = try await returning(founder)
    let reading = Task {
      var count: UInt64 = 0
      for await _ in first.messages {
        if count == 0 { _ = await eventually { await first.lifecycle == .destroyed } }
        count += 1
        // A stray datagram would wake the node in the same way.
        first.loop.wake()
        try? await Task.sleep(for: .milliseconds(2))
      }
      return count
    }
    // The first bursts fill the reader's queue, so that the later ones wait in the node.
    let count: UInt64 = 600
    for number in 1...count {
      try await founder.broadcast("\(number)")
      if number.isMultiple(of: 20) { try await Task.sleep(for: .milliseconds(10)) }
    }
    #expect(await eventually { await first.statistics.core.deliveries == count })
    await first.leave()
    let before = await reading.value
    let second = try await returning(founder)
    #expect(await eventually { await second.statistics.core.deliveries >= count - before })
    #expect(await first.statistics.unread == 0)
    await second.leave()
    await founder.leave()
  }

  @Test("a reader that is slower than the end of the node gets nothing more, and the next run gets the rest")
  func slow() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    var node = try await returning(founder)
    for number in 1...50 { try await founder.broadcast("\(number)", order: .fifo) }
    let (pause, goOn) = AsyncStream.makeStream(of: Void.self)
    let (progress, told) = AsyncStream.makeStream(of: Void.self)
    let reader = Task { [node] in
      var texts: [String] = []
      for await message in node.messages {
        texts.append(message.payload.text)
        guard texts.count == 20 else { continue }
        told.finish()
        for await _ in pause {}
      }
      return texts
    }
    for await _ in progress {}
    #expect(await eventually { await node.statistics.core.deliveries >= 50 })
    await node.leave()
    goOn.finish()
    #expect(await reader.value == (1...20).map { "\($0)" })
    node = try await returning(founder)
    #expect(await read(30, from: node).sorted() == (21...50).map { "\($0)" }.sorted())
    await node.leave()
    await founder.leave()
  }

  @Test("a message that a reader is processing is not recorded as consumed")
  func atWork() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    let node = try await returning(founder)
    for text in ["done", "at work"] { try await founder.broadcast(text, order: .fifo) }
    var reader = node.messages.makeAsyncIterator()
    #expect(await reader.next()?.payload.text == "done")
    #expect(await reader.next()?.payload.text == "at work")
    #expect(
      await eventually {
        let stored = try? TakenFormat.decode(temporary.read("messages"))
        return (stored?.taken.origins.first?.floor ?? 0) > 0
      })
    try await Task.sleep(for: .milliseconds(1_200))
    #expect(try TakenFormat.decode(temporary.read("messages")).taken.origins.first?.floor == 1)
    await node.leave()
    #expect(try TakenFormat.decode(temporary.read("messages")).taken.origins.first?.floor == 2)
    await founder.leave()
  }

  @Test(
    "messages that a killed run may have consumed are marked, whatever the clock did; recorded ones are not redelivered",
    arguments: [0, 3_600_000] as [UInt64])
  func killed(ahead: UInt64) async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    let node = try await returning(founder)
    try await founder.broadcast("noted")
    #expect(await read(1, from: node) == ["noted"])
    var stored: StoredMessages?
    #expect(
      await eventually {
        stored = try? TakenFormat.decode(temporary.read("messages"))
        return (stored?.taken.origins.first?.floor ?? 0) > 0
      })
    #expect(stored?.isComplete == false && stored?.joinedAt != 0)
    try await founder.broadcast("not noted")
    #expect(await read(1, from: node) == ["not noted"])
    // As a process leaves its directory that is killed right then.
    var left = try #require(stored)
    await node.leave()
    left.date(.now)
    left.writtenAt -= ahead
    try temporary.write(TakenFormat.encode(left), to: "messages")
    try await Task.sleep(for: .milliseconds(100))
    let next = try await returning(founder)
    #expect(await read(1, from: next) == ["*not noted"])
    await next.leave()
    await founder.leave()
  }

  @Test(
    "after a quiet spell, the message that a killed run was handling is marked, and one that it missed is not"
  )
  func killedAfterQuiet() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    let node = try await returning(founder)
    try await founder.broadcast("at work", order: .fifo)
    var reader = node.messages.makeAsyncIterator()
    #expect(await reader.next()?.payload.text == "at work")
    // As a kill leaves the files, when the last record is an hour old.
    var record = try TakenFormat.decode(temporary.read("messages"))
    (record.writtenAt, record.uptime) = (record.writtenAt - 3_600_000, 0)
    let marks = try temporary.read("marks")
    await node.leave()
    try temporary.write(TakenFormat.encode(record), to: "messages")
    try temporary.write(marks, to: "marks")
    try await founder.broadcast("missed", order: .fifo)
    let next = try await returning(founder)
    #expect(await read(2, from: next) == ["*at work", "missed"])
    await next.leave()
    await founder.leave()
  }

  @Test("messages that only the faster of two loops had are marked in the next run")
  func twoLoops() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    let node = try await returning(founder)
    let slow = node.allMessages.makeAsyncIterator()
    async let fast = read(1, from: node)
    #expect(await eventually { node.client.inbox.mailbox.wasRead })
    try await founder.broadcast("seen by one")
    #expect(await fast == ["seen by one"])
    await node.leave()
    withExtendedLifetime(slow) {}
    let next = try await returning(founder)
    #expect(await read(1, from: next) == ["*seen by one"])
    await next.leave()
    await founder.leave()
  }

  @Test("messages that a reader has not confirmed when the node leaves are marked in the next run")
  func unconfirmed() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    let node = try await returning(founder)
    var reader = node.messages.makeAsyncIterator()
    reader.isConfirmed = true
    for text in ["done", "at work", "unread"] { try await founder.broadcast(text, order: .fifo) }
    _ = await reader.next()
    reader.confirm()
    #expect(await reader.next()?.payload.text == "at work")
    await node.leave()
    withExtendedLifetime(reader) {}
    let next = try await returning(founder)
    #expect(await read(2, from: next) == ["*at work", "unread"])
    await next.leave()
    await founder.leave()
  }

  @Test("a directory that is replaced by a copy loses its marks with the next write")
  func replaced() throws {
    let place = DirectoryPlace(try SnapshotDirectory(temporary.path))
    temporary.remove()
    _ = try SnapshotDirectory(temporary.path).replaceMarks(with: [1])
    #expect(try temporary.read("marks") == [1])
    #expect(try place.use { _ in })
    #expect((try? temporary.read("marks")) == nil)
  }

  @Test(
    "a gap counts as unhandled until its reader asks for the next event, also after the end",
    arguments: [false, true])
  func gapAtWork(hasEnded: Bool) async {
    let (feed, gap) = (EventFeed(), Event.gap(origin: MemberID(7), first: 2, last: 5, missing: 4))
    var reader = feed.subscribe().makeAsyncIterator()
    for event in [Event.joinFailed, gap, .joinFailed] { feed.send(event) }
    if hasEnded { feed.finish() }
    for expected in [[gap], [gap], []] {
      _ = await reader.next()
      #expect(feed.unhandledGaps == expected)
    }
  }

  @Test("a record without a kill ends with bytes that 0.4.0 reads as one that was a century ago")
  func releasedReader() throws {
    var stored = StoredMessages(isComplete: true)
    stored.run = 7
    let bytes = TakenFormat.encode(stored)
    var last = SnapshotReader(bytes: bytes.suffix(24))
    #expect(try last.number() as UInt64 == 100 * 365 * 86_400_000)
    #expect(try TakenFormat.decode(bytes) == stored)
  }

  @Test("the messages of a killed run are still marked when the next run has left without them")
  func killedAndLeft() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    try await founder.broadcast("not noted")
    #expect(await eventually { await founder.statistics.core.broadcasts >= 1 })
    try await Task.sleep(for: .milliseconds(100))
    var killed = StoredMessages(joinedAt: 1)
    killed.date(.now)
    try temporary.write(TakenFormat.encode(killed), to: "messages")
    let alone = try await GossipNode(on: MemoryNetwork(), dataDirectory: temporary.path)
    try await alone.join()
    await alone.leave()
    #expect(try TakenFormat.decode(temporary.read("messages")).isComplete)
    let next = try await returning(founder)
    #expect(await read(1, from: next) == ["*not noted"])
    await next.leave()
    await founder.leave()
  }

  @Test("a large message is recorded once it was consumed, and not only with the next message")
  func large() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    let node = try await returning(founder)
    let text = String(repeating: "w", count: 200_000)
    try await founder.broadcast(text)
    #expect(await read(1, from: node) == [text])
    #expect(
      await eventually {
        let stored = try? TakenFormat.decode(temporary.read("messages"))
        return (stored?.taken.origins.first?.floor ?? 0) > 0
      })
    await node.leave()
    await founder.leave()
  }

  @Test("a newcomer's old messages are marked as history, and those of a returning member are not")
  func history() async throws {
    let founder = try await GossipNode(on: network)
    try await founder.join()
    try await founder.broadcast("old")
    // Its age counts from when the node's thread takes it.
    #expect(await eventually { await founder.statistics.core.broadcasts >= 1 })
    try await Task.sleep(for: .milliseconds(300))
    let node = try await returning(founder)
    #expect(await read(1, from: node) == ["<old"])
    await node.leave()
    try await founder.broadcast("meanwhile")
    try await Task.sleep(for: .milliseconds(300))
    let again = try await returning(founder)
    #expect(await read(1, from: again) == ["meanwhile"])
    await again.leave()
    await founder.leave()
  }

  @Test(
    "the stored record of messages is read back, and any damage to it is detected",
    arguments: [nil, 6] as [UInt64?])
  func format(killedFor: UInt64?) throws {
    var stored = StoredMessages(
      isComplete: true, writtenAt: 5, uptime: 4, joinedAt: 3,
      taken: TakenMessages(origins: [
        .init(member: MemberID(7), floor: 9, ranges: [11...12, 20...20]),
        .init(member: MemberID(8), floor: 0),
      ]))
    stored.killedFor = killedFor
    let bytes = TakenFormat.encode(stored)
    #expect(try TakenFormat.decode(bytes) == stored)
    for index in bytes.indices {
      var damaged = bytes
      damaged[index] ^= 0x10
      #expect(throws: SnapshotDamage.self) { try TakenFormat.decode(damaged) }
      #expect(throws: SnapshotDamage.self) { try TakenFormat.decode(Array(bytes[..<index])) }
    }
  }
}
