// Messages for a program that reads late, stalls, or never reads.

import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite(.timeLimit(.minutes(5)))
struct UnreadQueueTests {
  struct Job: GossipMessage { var bytes: [UInt8] = [] }

  enum Loop: CaseIterable {
    case messages, allMessages, typed, topic

    /// Starts a loop, and returns a function that reads the number of its next message.
    func start(on node: GossipNode) -> () async -> UInt64? {
      func numbers<Source: AsyncSequence>(_ source: Source, _ number: @escaping (Source.Element) -> UInt64)
        -> () async -> UInt64?
      {
        var iterator = source.makeAsyncIterator()
        return { (try? await iterator.next()).map(number) }
      }
      return switch self {
      case .messages: numbers(node.messages) { $0.sequence }
      case .allMessages: numbers(node.allMessages) { $0.sequence }
      case .typed: numbers(node.messages(of: Job.self)) { $0.sequence }
      case .topic: numbers(node.messages(topic: "jobs")) { $0.sequence }
      }
    }
  }

  @Test(arguments: Loop.allCases, [false, true])
  func `a late or stalled loop receives 20 MB`(loop: Loop, isStalled: Bool) async throws {
    var core = Configuration()
    core.stallLimit = .seconds(1)
    let (sender, reader) = try await TestCluster.pair(.init(), core)
    try await reader.subscribe("jobs")
    let count = 5_000
    try await withTimeout {
      let stalled = isStalled ? loop.start(on: reader) : nil
      for _ in 0..<count {
        try await sender.broadcast(Job(bytes: .init(repeating: 7, count: 4_000)), topic: "jobs")
      }
      try #require(await eventually { await reader.statistics.core.deliveries == count })
      let next = stalled ?? loop.start(on: reader)
      var last: UInt64 = 0
      for _ in 0..<count {
        let number = try #require(await next())
        try #require(number > last)
        last = number
      }
    }
    let statistics = await reader.statistics
    #expect(statistics.missed == 0 && statistics.unread == 0)
    for node in [sender, reader] { await node.leave() }
  }

  /// Delivers messages of 1,000 bytes, ten in each batch.
  private func trickle(_ count: UInt64, into inbox: Inbox, missed: inout MissedMessages?) {
    let payload = [UInt8](repeating: 7, count: 1_000)
    for first in stride(from: 1, through: count, by: 10) {
      let batch = inbox.emptyBatch()
      for sequence in first..<first + 10 {
        payload.withUnsafeBytes {
          batch.buffer.append(
            origin: 1, sequence: sequence, level: .reliable, isTagged: false, hops: 1, payload: $0)
        }
      }
      inbox.deliver(consume batch, missed: &missed)
    }
  }

  @Test(arguments: [false, true])
  func `a stalled loop keeps the first 32 MiB of a trickle, in few batches`(hasClaim: Bool) {
    let inbox = Inbox()
    let reader: AnyObject = hasClaim ? ClaimedReading(inbox, Claim(topic: [])) : ReadingPlace(inbox)
    var missed = Optional(MissedMessages())
    trickle(20_000, into: inbox, missed: &missed)
    #expect(inbox.isFull && !inbox.isOverflowing && missed?.count == 0)
    trickle(20_000, into: inbox, missed: &missed)
    #expect(inbox.isOverflowing && (32_000...33_000).contains(inbox.waitingCount))
    #expect(missed?.count == UInt64(40_000 - inbox.waitingCount) && inbox.mailbox.load.count < 45)
    withExtendedLifetime(reader) {}
  }

  @Test func `a late loop frees the batches whose messages it takes`() {
    let inbox = Inbox()
    var missed: MissedMessages?
    trickle(5_000, into: inbox, missed: &missed)
    let reader = ClaimedReading(inbox, Claim(topic: []))
    #expect(reader.queue.count == 5_000 && inbox.mailbox.load == (0, 0) && inbox.waitingCount == 5_000)
  }

  @Test(arguments: [10, 5_000])
  func `a direct message is confirmed only if it is queued, and a full queue blocks nothing else`(length: Int)
    async throws
  {
    var core = Configuration()
    core.direct?.patience = .seconds(2)
    let (sender, reader) = try await TestCluster.pair(core, core)
    let id = try #require(await sender.members.member(reader.identity)).id
    for number in 0..<1_500 { try await sender.send("\(number)", to: id) }
    let filler = [UInt8](repeating: 7, count: 32 << 20)
    reader.client.directInbox.messages.push(
      DirectMessage(sender: id, run: sender.identity, payload: filler, isTagged: false))
    await #expect(throws: DirectFailure.timedOut) {
      try await sender.send([UInt8](repeating: 7, count: length), to: id)
    }
    try await withTimeout {
      var jobs = reader.directMessages(of: Job.self).makeAsyncIterator()
      try await sender.send(Job(), to: id)
      #expect(await jobs.next() != nil)
      let answers = try await sender.ask("load?", of: .member(id))
      #expect(await reader.questions.first { _ in true }?.text == "load?")
      withExtendedLifetime(answers) {}
      let texts = await reader.directMessages.prefix(1_500).reduce(into: []) { $0.append($1.text) }
      #expect(texts == (0..<1_500).map(String.init))
      #expect(await reader.directMessages.first { _ in true }?.payload.count == filler.count)
      try await sender.send("again", to: id)
    }
    #expect(await reader.statistics.unread == 0)
    for node in [sender, reader] { await node.leave() }
  }
}
