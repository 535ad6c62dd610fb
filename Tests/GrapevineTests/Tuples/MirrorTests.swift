// Mirrors of tuples, and keys in string variables.

import GrapevineCore
import GrapevineTesting
import GrapevineTransport
import TestSupport
import Testing

@testable import Grapevine

@Suite("Tuples: mirrors and string keys", .timeLimit(.minutes(5)))
struct MirrorTests {
  private let network: MemoryNetwork = MemoryNetwork()

  private func founder() async throws -> GossipNode {
    let node: GossipNode = try await GossipNode(on: network)
    try await node.join()
    return node
  }

  @Test func `a mirror starts complete, and shows a write when the call returns`() async throws {
    let node: GossipNode = try await founder()
    try await node.tuples.publish("flags/a", "1")
    let flags: Tuples.Mirror = await node.tuples.mirror("flags/")
    #expect(flags["a"]?.text == "1")
    #expect(!flags.isStale)
    try await node.tuples.publish("flags/b", "2")
    #expect(flags["b"]?.text == "2")
    try await node.tuples.publish("other/c", "3")
    try await node.tuples.remove("flags/a")
    #expect(Array(flags.all.keys) == [TupleKey("b")])
    await node.leave()
    #expect(flags.isStale)
    #expect(flags["b"]?.text == "2")
    #expect(await node.tuples.mirror("flags/").isStale)
  }

  @Test func `a mirror is stale until its node has joined`() async throws {
    let first: GossipNode = try await founder()
    try await first.tuples.publish("flags/a", "1")
    let next: GossipNode = try await GossipNode(on: network)
    let flags: Tuples.Mirror = await next.tuples.mirror("flags/")
    #expect(flags.isStale)
    try await next.join(endpoints: [first.localEndpoint])
    #expect(!flags.isStale)
    #expect(flags["a"]?.text == "1")
    await next.leave()
    await first.leave()
  }

  @Test func `a mirror is stale while its node is cut off, and after a crash`() async throws {
    try await withTestCluster { cluster in
      let writer: GossipNode = try await cluster.start("writer")
      let reader: GossipNode = try await cluster.start("reader")
      let flags: Tuples.Mirror = await reader.tuples.mirror("flags/")
      cluster.partition([reader])
      #expect(await eventually { flags.isStale })
      try await writer.tuples.publish("flags/a", "1")
      cluster.heal()
      #expect(await eventually { !flags.isStale && flags["a"] != nil })
      await cluster.crash(reader)
      #expect(flags.isStale)
    }
  }

  @Test func `a mirror follows a renewed TTL, and expires tuples after its node has left`() async throws {
    let node: GossipNode = try await founder()
    let flags: Tuples.Mirror = await node.tuples.mirror("flags/")
    try await node.tuples.publish("flags/kept", "1", expiresAfter: .seconds(3_600))
    try await node.tuples.publish("flags/kept", "1")
    #expect(try #require(flags["kept"]).expiresAt == nil)
    try await node.tuples.publish("flags/sale", "1", expiresAfter: .milliseconds(300))
    await node.leave()
    #expect(await eventually { flags["sale"] == nil })
    #expect(flags.all.count == 1)
  }

  @Test func `releasing a mirror ends its watch`() async throws {
    let node: GossipNode = try await founder()
    let feed: TupleFeed = await node.runIsolated { $0.tuples }
    var flags: Tuples.Mirror? = await node.tuples.mirror()
    withExtendedLifetime(flags) { #expect(feed.isRead) }
    flags = nil
    #expect(await eventually { !feed.isRead })
    await node.leave()
  }

  @Test func `a string variable is a key or a prefix`() async throws {
    let node: GossipNode = try await founder()
    let (prefix, name, key): (String, String, String) = ("flags/", "a", "flags/a")
    try await node.tuples.publish(key, encoding: 7)
    #expect(try await node.tuples.value(key, as: Int.self) == 7)
    try await node.tuples.publish(key, [1], expiresAfter: .seconds(3_600))
    #expect(await node.tuples.value(key) == [1])
    try await node.tuples.publish(prefix + name, "on")
    #expect(await node.tuples.text(key) == "on")
    #expect(await node.tuples.all(prefix: prefix).count == 1)
    #expect(await node.tuples.mirror(prefix)[name]?.text == "on")
    #expect(TupleScope.prefix(prefix) == .prefix("flags/"))
    #expect(TupleScope.key(key) == .key("flags/a"))
    try await node.tuples.remove(key)
    #expect(await node.tuples.tuple(key) == nil)
    await node.leave()
  }
}
