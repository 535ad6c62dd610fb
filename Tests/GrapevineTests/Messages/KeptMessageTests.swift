import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@testable import Grapevine

@Suite("What a program keeps, and what it is too slow for", .timeLimit(.minutes(5)))
struct KeptMessageTests {
  @Test("a batch that is pushed out of the queue is not reused while a program holds a message of it")
  func displaced() {
    let inbox = Inbox(byteLimit: 0)
    var missed: MissedMessages?
    let first = inbox.emptyBatch()
    let kept = Payload(owner: first, bytes: UnsafeRawBufferPointer(start: nil, count: 0))
    inbox.deliver(first, missed: &missed)
    for _ in 0..<40 {
      let batch = inbox.emptyBatch()
      #expect(batch !== kept.owner)
      inbox.deliver(consume batch, missed: &missed)
    }
  }

  @Test("a reader of events that falls behind loses other events, and the gaps of each origin merge")
  func gaps() async {
    let feed = EventFeed()
    let events = feed.subscribe()
    for number in 1...3_000 as ClosedRange<UInt64> {
      feed.send(.gap(origin: MemberID(1 + number % 3), first: number, last: number, missing: 1))
      feed.send(.joinFailed)
    }
    feed.finish()
    var (missing, least, count): (UInt64, UInt64, Int) = (0, .max, 0)
    for await event in events {
      count += 1
      guard case .gap(_, let first, _, let some, _) = event else { continue }
      (missing, least) = (missing + some, min(least, first))
    }
    #expect(missing == 3_000 && least == 1 && count == 1_024 + 3)
    #expect(feed.lostCount == 3_000 - 512)
  }
}

@Suite("Long messages through the public API", .timeLimit(.minutes(5)))
struct LongNodeTests {
  @Test("messages of mixed lengths that were broadcast just before leaving all arrive, in order")
  func mixed() async throws {
    var core = Configuration()
    // Longer than a busy machine stops the receiver.
    core.leaveTimeout = .seconds(30)
    let (first, second) = try await TestCluster.pair(core)
    let lengths = (0..<200).map { [10, 1_168, 1_169, 1_500, 20_000][$0 % 5] } + [262_144, 262_145, 10]
    try await withTimeout {
      var messages = second.messages.makeAsyncIterator()
      for length in lengths { try await first.broadcast([UInt8](repeating: 7, count: length), order: .fifo) }
      async let left: Void = first.leave()
      for length in lengths { try #require(await messages.next()?.payload.count == length) }
      await left
    }
    #expect(await first.statistics.core.transfersSent == 1)
    await second.leave()
  }

  @Test("a program that follows transfers hears of long messages, those it sends and those it receives")
  func followed() async throws {
    let (first, second) = try await TestCluster.pair()
    let updates = second.transfers
    _ = await second.statistics
    try await first.broadcast([UInt8](repeating: 7, count: 5_000))
    try await second.broadcast([UInt8](repeating: 7, count: 6_000))
    var completed: Set<Int> = []
    for await case .completed(_, let bytes) in updates {
      completed.insert(bytes)
      if completed.count == 2 { break }
    }
    #expect(completed == [5_000, 6_000])
    await first.leave()
    await second.leave()
  }

  @Test("reading the updates of transfers turns no message into a transfer, and reports each")
  func watched() async throws {
    let (first, second) = try await TestCluster.pair()
    let updates = first.transfers
    for _ in 0..<300 { try await first.broadcast([UInt8](repeating: 7, count: 1_500)) }
    _ = try await first.broadcastCounting([UInt8](repeating: 7, count: 1_500))
    var completed: Set<UInt64> = []
    for await case .completed(let id, 1_500) in updates {
      completed.insert(id.sequence)
      if completed.count == 301 { break }
    }
    #expect(await first.statistics.core.transfersSent == 0)
    await first.leave()
    await second.leave()
  }
}
