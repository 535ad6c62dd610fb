// Typed messages through deploys, and for loops that start late.

import Grapevine
import Synchronization
import TestSupport
import Testing

extension TypedLoopTests.OrderVersion { static var tag: String { "Order" } }

@Suite(.timeLimit(.minutes(5)))
struct TypedLoopTests {
  /// Versions of one type. They cannot share a name here, so they share its tag.
  protocol OrderVersion: GossipMessage {}
  enum Old {
    enum Speed: String, Codable { case slow }
    struct Order: OrderVersion {
      var id = 1
      var speed = Speed.slow
    }
  }
  enum WithOptional {
    struct Order: OrderVersion {
      var id = 1, speed = "slow"
      var note: String? = "a"
    }
  }
  enum WithDefault { struct Order: OrderVersion { var id = 1, speed = "slow", priority = 0 } }
  enum WithoutField { struct Order: OrderVersion { var id = 1 } }
  enum WithNewName { struct Order: OrderVersion { var number = 1, speed = "slow" } }
  enum WithNewCase { struct Order: OrderVersion { var id = 1, speed = "fast" } }
  struct Purchase: GossipMessage {
    static let tag = "Order"
    var id = 1, speed = "slow"
  }
  struct Mark: GossipMessage {}
  struct CutTag: MessageContent {
    func encodedMessage() -> EncodedMessage { EncodedMessage([200] + Array("Mark".utf8), isTagged: true) }
  }

  private func withPair(_ body: (GossipNode, GossipNode) async throws -> Void) async throws -> [[Notice]] {
    let network = MemoryNetwork()
    let nodes = [try await GossipNode(on: network, name: "a"), try await GossipNode(on: network, name: "b")]
    let feeds = nodes.map(\.notices)
    try await nodes[0].join()
    try await nodes[1].join(endpoints: [nodes[0].localEndpoint])
    try await body(nodes[0], nodes[1])
    var found: [[Notice]] = []
    for (node, feed) in zip(nodes, feeds) {
      await node.leave()
      found.append(
        await feed.reduce(into: []) { if $1.kind == .undecodable { $0.append($1) } })
    }
    return found
  }

  @Test func `each change of a type survives a deploy as the manual's table says`() throws {
    func reads<New: GossipMessage>(_ new: New) throws -> [Bool] {
      let (oldBytes, newBytes) = (try MessageEnvelope.encode(Old.Order()), try MessageEnvelope.encode(new))
      return [
        (try? MessageEnvelope.decode(New.self, from: oldBytes)) != nil,
        (try? MessageEnvelope.decode(Old.Order.self, from: newBytes)) != nil,
      ]
    }
    #expect(try reads(WithOptional.Order()) == [true, true] && reads(Purchase()) == [true, true])
    #expect(try reads(WithDefault.Order()) == [false, true] && reads(WithNewName.Order()) == [false, false])
    #expect(try reads(WithoutField.Order()) == [true, false] && reads(WithNewCase.Order()) == [true, false])
  }

  @Test(arguments: ["loop", "router", "direct"])
  func `undecodable messages give one notice with tag, sender and cause`(way: String) async throws {
    var run: MemberID?
    let notices = try await withPair { sender, reader in
      run = sender.identity
      let reading = Task {
        var router = MessageRouter()
        router.on(WithDefault.Order.self) { _, _ in }
        switch way {
        case "loop": for await _ in reader.messages(of: WithDefault.Order.self) {}
        case "direct": for await _ in reader.directMessages(of: WithDefault.Order.self) {}
        default: try await router.run(reader.messages)
        }
      }
      defer { reading.cancel() }
      for _ in 0..<20 where way == "direct" { try await sender.send(Old.Order(), to: StableID(name: "b")) }
      for _ in 0..<20 where way != "direct" { try await sender.broadcast(Old.Order()) }
      #expect(await eventually { await reader.statistics.undecodable == 20 })
    }
    try #require(notices.map(\.count) == [0, 1])
    #expect(
      notices[1][0].name == "Order" && notices[1][0].member == run && "\(notices[1][0])".contains("priority"))
  }

  @Test(arguments: [false, true]) func `a late loop gets a trickle whole beside another loop`(hasCopies: Bool)
    async throws
  {
    _ = try await withPair { sender, reader in
      var marks = reader.messages(of: Mark.self).makeAsyncIterator()
      let copies = hasCopies ? reader.allMessages : nil
      for id in 0..<1_200 {
        try await sender.broadcast(Old.Order(id: id), order: .fifo)
        guard id % 20 == 19 else { continue }
        try await sender.broadcast(Mark(), order: .fifo)
        _ = await marks.next()
      }
      let orders = reader.messages(of: Old.Order.self).prefix { $0.value.id < 1_199 }
      #expect(await orders.reduce(into: []) { $0.append($1.value.id) } == Array(0..<1_199))
      withExtendedLifetime(copies) {}
    }
  }

  @Test func `late deliveries begin with a loss for all that was not kept`() async throws {
    _ = try await withPair { sender, reader in
      var marks = reader.messages(of: Mark.self).makeAsyncIterator()
      let padding = String(repeating: " ", count: 20_000)
      for id in 1...2_000 {
        try await sender.broadcast("\(id)" + padding, order: .fifo)
        guard id % 100 == 0 else { continue }
        try await sender.broadcast(Mark(), order: .fifo)
        _ = await marks.next()
      }
      var deliveries = reader.deliveries().makeAsyncIterator()
      guard case .loss(let loss)? = await deliveries.next(),
        case .message(let first)? = await deliveries.next()
      else {
        Issue.record("a loss and a message were expected")
        return
      }
      let lost = await reader.statistics.unread
      #expect(loss.reason == .unread && loss.count == lost && first.text == "\(lost + 1)" + padding)
      #expect((30 << 20...33 << 20).contains((2_000 - lost) * 20_000))
    }
  }

  @Test func `a direct message that ends within its tag reaches no typed reader`() async throws {
    _ = try await withPair { sender, reader in
      var marks = reader.directMessages(of: Mark.self).makeAsyncIterator()
      try await sender.send(CutTag(), to: StableID(name: "b"))
      try await sender.send(Mark(), to: StableID(name: "b"))
      #expect(await marks.next() != nil)
      #expect(await reader.directMessages.first { _ in true }?.payload.first == 200)
    }
  }

  @Test func `a typed loop over a topic subscribes`() async throws {
    _ = try await withPair { sender, reader in
      let hasArrived = Atomic(false)
      async let _ = reader.topic("orders").messages(of: Old.Order.self).first { _ in
        hasArrived.store(true, ordering: .relaxed)
        return true
      }
      let isHeard = try await eventually {
        try await sender.topic("orders").broadcast(Old.Order())
        return hasArrived.load(ordering: .relaxed)
      }
      #expect(isHeard)
    }
  }
}
