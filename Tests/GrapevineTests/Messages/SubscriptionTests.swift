// Subscriptions that end with their loops.

import Grapevine
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct SubscriptionTests {
  private let sender: GossipNode
  private let node: GossipNode

  init() async throws {
    let cluster = try await TestCluster.bootstrapped()
    (sender, node) = (cluster.founder, try await cluster.start("reader"))
  }

  private func first(_ count: Int, of messages: TopicSubscription) async -> [String] {
    await messages.prefix(count).reduce([]) { $0 + ["\($1.topic ?? "") \($1.payload.count)"] }
  }

  @Test func `a prefix covers its topics, and each subscription gets every message`() async throws {
    let (news, sport) = (
      try await node.subscription(prefix: "news."), try await node.subscription("news.sport")
    )
    for (topic, length) in [
      ("news", 1), ("news.sport", 64), ("new.x", 2), ("news.", 1_500), ("news.sport", 100_000),
    ] {
      try await sender.broadcast([UInt8](repeating: 1, count: length), topic: topic, order: .causal)
    }
    #expect(await first(3, of: news) == ["news.sport 64", "news. 1500", "news.sport 100000"])
    #expect(await first(2, of: sport) == ["news.sport 64", "news.sport 100000"])
  }

  @Test func `a subscription ends with its last loop, and leaves that of subscribe`() async throws {
    try await node.subscribe("kept")
    var messages = node.messages.makeAsyncIterator()
    for topic in ["kept", "room"] {
      let subscription = try await node.subscription(topic)
      try await sender.broadcast("first", topic: topic)
      #expect(await first(1, of: subscription) == ["\(topic) 5"])
    }
    #expect(
      await eventually {
        try? await sender.broadcast("unheard", topic: "room")
        return await node.statistics.core.messagesUnwanted > 0
      })
    try await sender.broadcast("last", topic: "kept")
    #expect(await messages.next()?.text == "last")
  }

  @Test(arguments: [64, 1_500, 100_000, 1_000_000])
  func `own messages reach only the subscriptions that ask for them`(length: Int) async throws {
    let (own, others) = (
      try await node.subscription("room", includesOwn: true), try await node.subscription("room")
    )
    try await node.broadcast([UInt8](repeating: 1, count: length), topic: "room")
    var reader = own.makeAsyncIterator()
    let message = await reader.next()
    #expect(message?.sender == node.identity && message?.payload.count == length)
    try await node.broadcast(urgent: "ab", topic: "room")
    #expect(await reader.next()?.text == "ab")
    try await sender.broadcast("x", topic: "room")
    #expect(await first(1, of: others) == ["room 1"])
  }

  @Test func `a flood of own messages waits for its reader, and loses none`() async throws {
    let own = try await node.subscription("room", includesOwn: true)
    let sum = try await withTimeout {
      async let sum = own.prefix(20_000).reduce(0) { $0 + (Int($1.text) ?? 0) }
      for number in 1...20_000 { try await node.broadcast("\(number)", topic: "room") }
      return await sum
    }
    #expect(sum == 20_000 * 20_001 / 2)
  }

  @Test func `a node has far more rooms than subscribe allows`() async throws {
    var rooms: [TopicSubscription] = []
    for number in 0..<20_000 { rooms.append(try await node.subscription("room/\(number)")) }
    try await sender.broadcast("x", topic: "room/19999")
    #expect(await first(1, of: rooms[19_999]) == ["room/19999 1"])
    await #expect(throws: TopicError.invalidLength) { try await node.subscription(prefix: "") }
    await node.leave()
    #expect(await first(1, of: rooms[0]).isEmpty)
  }
}
