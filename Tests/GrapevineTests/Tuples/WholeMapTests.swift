// Reads and conditions never see a map that is still arriving.

import Grapevine
import TestSupport
import Testing

@Suite("Tuples: before a node is ready", .timeLimit(.minutes(5)))
struct WholeMapTests {
  private let network = MemoryNetwork()

  private func founder(tuples count: Int) async throws -> GossipNode {
    let node = try await GossipNode(on: network)
    try await node.join()
    try await node.tuples.publish(contentsOf: (0..<count).map { (TupleKey("key/\($0)"), [1]) })
    return node
  }

  @Test func `after join, a condition sees every tuple of a large map`() async throws {
    let first = try await founder(tuples: 20_000)
    let next = try await GossipNode(on: network)
    try await next.join(endpoints: [first.localEndpoint])
    #expect(await next.isReady)
    for number in stride(from: 0, to: 20_000, by: 1_000) {
      await #expect(throws: TupleError.self) {
        try await next.tuples.publish("key/\(number)", [2], if: .ifAbsent)
      }
    }
    await first.leave()
  }

  @Test func `reads, conditions, removals and watches wait while another task joins`() async throws {
    let first = try await founder(tuples: 3)
    let next = try await GossipNode(.init(contacts: [first.localEndpoint.text], network: network))
    network.partition([next.localEndpoint])
    let watch = await next.tuples.watch(.key("key/0"))
    async let value = next.tuples.value("key/0")
    async let written = try? next.tuples.publish("key/1", [2], if: .ifAbsent)
    async let removed = next.tuples.remove("key/2")
    async let joined: Void = next.join()
    #expect(await eventually { await next.lifecycle == .joining })
    network.heal()
    try await joined
    #expect(await value == [1])
    #expect(await written == nil)
    #expect(try await removed != nil)
    let news = await watch.prefix(2).reduce(into: []) { $0.append($1) }
    #expect(news == [.present(try #require(await first.tuples.tuple("key/0"))), .upToDate])
  }

  @Test func `a condition fails if the node does not join`() async throws {
    let node = try await GossipNode(
      .init(contacts: ["[100::]:9"], joinTimeout: .milliseconds(50), network: network))
    await #expect(throws: JoinError.self) { try await node.join() }
    await #expect(throws: TupleError.notReady) { try await node.tuples.publish("key", "", if: .ifAbsent) }
    let idle = try await GossipNode(on: network)
    await #expect(throws: TupleError.notReady) { try await idle.tuples.remove("key") }
    let driven = try DrivenNode(transport: network.bind(port: 0))
    #expect(throws: TupleError.notReady) { try driven.publish("key", [], if: .ifAbsent) }
    #expect(throws: TupleError.notReady) { try driven.removeTuple("key") }
  }

  @Test func `a join that waits for a missing seed can be cancelled`() async throws {
    let seeds = (1...3).map { MemoryNetwork.endpoint(port: $0) }
    let nodes = [try await GossipNode(on: network, port: 1), try await GossipNode(on: network, port: 2)]
    let joins = nodes.map { node in Task { try await node.join(endpoints: seeds) } }
    #expect(await nodes[0].notices.first { $0.kind == .contactsAwaited } != nil)
    for join in joins {
      join.cancel()
      await #expect(throws: CancellationError.self) { try await join.value }
    }
  }

  @Test func `a first node that restarts without seeds has its cluster's tuples when join returns`()
    async throws
  {
    let address = reservedAddress()
    let first = try await GossipNode(.init(bind: address))
    try await first.join()
    let second = try await GossipNode()
    try await second.join(address)
    try await second.tuples.publish("schema", "42")
    await first.leave()
    let again = try await GossipNode(.init(bind: address))
    try await again.join()
    #expect(await again.tuples.text("schema") == "42")
    await again.leave()
    await second.leave()
  }

  @Test func `a data directory without a store does not confirm a tuple as stored`() async throws {
    let data = try TemporaryDirectory()
    let node = try await GossipNode(on: network, dataDirectory: data.path)
    try await node.join()
    await #expect(throws: ConfigurationError.self) { try await node.tuples.publish("key", "value") }
    await #expect(throws: ConfigurationError.self) {
      try await node.tuples.publish(contentsOf: [("key", [])])
    }
    #expect(await node.tuples.count == 0)
    try await node.tuples.publish("memory", "value", acknowledged: .taken)
    try await node.tuples.publish("online", "value", lifetime: .ephemeral)
    await node.leave()
  }
}
