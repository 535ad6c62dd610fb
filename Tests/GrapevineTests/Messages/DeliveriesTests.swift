// The sequence of messages and losses.

import GrapevineTransport
import Synchronization
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite(.timeLimit(.minutes(5)))
struct DeliveriesTests {
  private let cluster: TestCluster
  private let node: GossipNode

  /// The reader accepts messages of up to 512 KiB.
  init() async throws {
    cluster = try await TestCluster.bootstrapped()
    var configuration = GossipNode.Configuration(
      contacts: [cluster.founder.localEndpoint.text], network: cluster.network)
    configuration.core.transfers?.limit = 512 << 10
    node = try await GossipNode(configuration)
    try await node.join()
  }

  private func first(_ count: Int, of deliveries: GossipNode.Deliveries) async -> [String] {
    await deliveries.prefix(count).reduce([]) { texts, delivery in
      switch delivery {
      case .message(let message): texts + ["\(message.payload.count)"]
      case .loss(let loss): texts + ["\(loss.reason)"]
      }
    }
  }

  private func send(_ length: Int, in topic: String, from sender: GossipNode) async throws {
    try await sender.broadcast([UInt8](repeating: 1, count: length), topic: topic, order: .causal)
  }

  @Test func `a lost large message is a loss in its topic alone, before the later messages`() async throws {
    let (reports, chat) = (
      try await node.deliveries(topic: "reports"), try await node.deliveries(topic: "chat")
    )
    for (length, topic) in [(600_000, "reports"), (1, "reports"), (2, "chat")] {
      try await send(length, in: topic, from: cluster.founder)
    }
    #expect(await first(2, of: reports) == ["lost", "1"])
    #expect(await first(1, of: chat) == ["2"])
  }

  @Test func `gaps, forgotten senders and cancellations stand between the messages, each once`() async throws
  {
    let all = node.deliveries(includesOwn: true)
    try await send(1, in: "", from: node)
    await node.reportLosses()
    try await send(2, in: "", from: cluster.founder)
    #expect(await first(5, of: all) == ["1", "lost", "sendersForgotten", "cancelled", "2"])
  }

  @Test func `a message that goes on without an earlier one follows a loss, also in a server's tap`()
    async throws
  {
    var configuration = GossipNode.Configuration(
      contacts: [cluster.founder.localEndpoint.text], network: cluster.network)
    configuration.core.order.patience = .milliseconds(50)
    let (hasty, filter) = (try await GossipNode(configuration), TopicFilter())
    filter.count(nil, 1)
    let (tap, deliveries) = (
      try await hasty.tapTopics(filter) { _ in }, try await hasty.deliveries(topic: "a")
    )
    try await hasty.join()
    // A causal message in the topic "a", which depends on a message that does not exist.
    let bytes: [UInt8] = [0, 0x1a, 1, 0x61, 0, 1, 7, 7, 7, 7, 7, 7, 7, 7, 1, 0x78]
    try await cluster.founder.withClient { client in
      try bytes.withUnsafeBytes { try client.driver.node.broadcastRaw($0) }
    }
    #expect(await first(2, of: deliveries) == ["overtaken", "1"])
    var areLosses: [Bool] = []
    _ = tap.read { item in
      if case .loss = item { areLosses.append(true) } else { areLosses.append(false) }
      return true
    }
    #expect(areLosses == [true, false])
  }

  @Test func `own messages of every kind and length are there on request`() async throws {
    let (own, others) = (node.deliveries(includesOwn: true), node.deliveries())
    for length in [1, 1_500, 100_000, 400_000] { try await send(length, in: "any", from: node) }
    try await node.broadcast(urgent: "ab")
    _ = try await node.broadcastCounting("abc")
    #expect(await first(6, of: own) == ["1", "1500", "100000", "400000", "2", "3"])
    try await send(4, in: "", from: cluster.founder)
    #expect(await first(1, of: others) == ["4"])
  }

  @Test func `a full queue reports what it has dropped as one loss, behind what it has kept`() async throws {
    let queue = ClaimQueue(Claim(includesLosses: true), totals: ClaimTotals(), byteLimit: 0)
    var buffer = DeliveryBuffer()
    var missed = Optional(MissedMessages())
    for sequence in 1...5_000 as ClosedRange<UInt64> {
      buffer.append(
        origin: 1, sequence: sequence, level: .reliable, isTagged: false, hops: 1,
        payload: .init(start: nil, count: 0))
    }
    queue.append(0..<5_000, of: buffer, missed: &missed)
    queue.finish()
    var (count, losses): (Int, [GossipNode.MessageLoss]) = (0, [])
    while let delivery = await queue.nextDelivery() {
      if case .loss(let loss) = delivery { losses.append(loss) } else if losses.isEmpty { count += 1 }
    }
    #expect(count == 4_096 && losses == [GossipNode.MessageLoss(reason: .unread, count: 904)])
  }

  @Test func `a server is woken only for its topics, and not for what it has served`() async throws {
    let (filter, wakes) = (TopicFilter(), Counter())
    Array("mine".utf8).withUnsafeBytes { filter.count($0, 1) }
    let tap = try await node.tapTopics(filter) { _ in wakes.add() }
    let all = node.deliveries(includesOwn: true)
    try await node.broadcast(served: [1], topic: Array("mine".utf8))
    try await send(2, in: "other", from: cluster.founder)
    #expect(await first(2, of: all).sorted() == ["1", "2"])
    #expect(wakes.count == 0)
    try await send(3, in: "mine", from: cluster.founder)
    #expect(await first(1, of: all) == ["3"])
    var lengths: [Int] = []
    let keepsDeclined = tap.read { _ in false }
    let hasMore = tap.read {
      if case .message(let payload, _, _) = $0 { lengths.append(payload.count) }
      return true
    }
    #expect(keepsDeclined && !hasMore)
    #expect(wakes.count == 1 && lengths == [3])
  }

  private final class Counter: Sendable {
    private let value = Atomic(0)

    var count: Int { value.load(ordering: .relaxed) }

    func add() { value.wrappingAdd(1, ordering: .relaxed) }
  }
}

extension GossipNode {
  /// Reports a loss of each kind as if the core had found it, behind the staged messages.
  fileprivate func reportLosses() {
    client.takeStaged()
    client.driver.effects.events.append(.gap(origin: MemberID(7), first: 1, last: 2, missing: 2))
    client.driver.effects.add(Notice(.sendersForgotten))
    client.driver.effects.transfers.append(.cancelled(TransferID(origin: MemberID(7), sequence: 3)))
    client.feed.reportLosses(of: client.driver, areRemoved: false)
    client.report()
  }
}

extension Node {
  fileprivate mutating func broadcastRaw(_ bytes: UnsafeRawBufferPointer) throws {
    var uncounted = Counters()
    _ = try broadcasts.broadcast(
      bytes, level: .reliable, isTagged: true, links, now: MonotonicClock.now(), counters: &uncounted)
  }
}
