import DialectTestSupport
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing
import ZGossip
import ZeroMQ

@testable import ZGossipNode

@Suite("zgossip: nodes of ours among themselves", .timeLimit(.minutes(5)))
struct NodeTests {
  @Test("two nodes come to hold the same tuples, over each transport", arguments: ["tcp", "ipc", "inproc"])
  func sameTuples(_ transport: String) async throws {
    let (server, client) = (try makeNode(), try makeNode())
    let place = try await server.bind(endpoint(transport))
    defer { forget(place) }
    try await server.publish("before", "1")
    try await client.publish("also before", "2")
    try await client.connect(place)
    #expect(await has(client, "before", "1"))
    #expect(await has(server, "also before", "2"))
    try await client.publish("after", "3")
    try await server.publish("before", "4")
    #expect(await has(server, "after", "3"))
    #expect(await has(client, "before", "4"))
    #expect(try await server.unpublish("also before"))
    #expect(try await server.unpublish("never there") == false)
    #expect(await has(client, "also before", nil))
    #expect(await client.status == 2)
    #expect(await client.snapshot(prefix: Array("a".utf8)).map(\.key) == [Array("after".utf8)])
    // They knew each other for ours: plain tuples were not exchanged.
    #expect(await server.counters.engine.tuplesReceived == 0)
    #expect(await server.counters.clients == 1)
    #expect(await client.counters.servers == 1)
    await client.close()
    await server.close()
  }

  @Test("every reader is told each change once, and ends when the node is closed")
  func deliveries() async throws {
    let (server, client) = (try makeNode(), try makeNode())
    let deliveries = server.deliveries
    let second = server.deliveries
    try await client.connect(try await server.bind(endpoint("tcp")))
    try await server.publish("own", "1")
    try await client.publish("other", "2")
    #expect(await has(server, "other", "2"))
    try await client.unpublish("other")
    #expect(await has(server, "other", nil))
    await client.close()
    await server.close()
    for sequence in [deliveries, second] {
      var seen: [String] = []
      for await batch in sequence {
        #expect(batch.lost == 0)
        seen += batch.map { "\($0.kind) \($0.keyText)=\($0.text)" }
      }
      #expect(seen == ["published own=1", "published other=2", "removed other="])
    }
    var ended = 0
    for await _ in server.deliveries { ended += 1 }
    #expect(ended == 0)
  }

  @Test("the first reader also receives the changes before it began, and a later reader does not")
  func firstReader() async throws {
    let (server, node) = (try makeNode(), try makeNode())
    try await server.publish("theirs", "1")
    try await node.connect(try await server.bind(endpoint("inproc")))
    #expect(await has(node, "theirs", "1"))
    try await node.publish("own", "2")
    // A bridge reads this sequence, and must not become the first reader.
    _ = node.laterDeliveries
    var first = node.deliveries.makeAsyncIterator()
    var keys: [String] = []
    while keys.last != "own", let batch = await first.next() { keys += batch.map(\.keyText) }
    #expect(keys == ["theirs", "own"])
    let second = node.deliveries
    try await node.publish("later", "3")
    await node.close()
    #expect(await first.next()?.map(\.keyText) == ["later"])
    #expect(await second.reduce(into: []) { $0 += $1.map(\.keyText) } == ["later"])
  }

  @Test("a node never waits for a first reader that has not begun, and counts the changes that it drops")
  func lateFirstReader() async throws {
    let node = try makeNode {
      $0.deliveryBytes = 2_000
      $0.readerPatience = .seconds(3_600)
    }
    for number in 0..<1_000 { try await node.publish("key \(number)", "value") }
    await node.close()
    let batches = await node.deliveries.reduce(into: [ZGossipBatch]()) { $0.append($1) }
    let keys = batches.flatMap { $0.map(\.keyText) }
    let lost = Int(try #require(batches.first).lost)
    #expect(lost > 900)
    #expect(keys == (lost..<1_000).map { "key \($0)" })
  }

  @Test("a cancelled reader leaves what it has not read to the next one")
  func cancelledReader() async throws {
    let node = try makeNode()
    let deliveries = node.deliveries
    let reader = Task {
      var read: [String] = []
      for await batch in deliveries { read += batch.map(\.text) }
      return read
    }
    for number in 0..<100 { try await node.publish("key \(number)", "\(number)") }
    reader.cancel()
    var read = await reader.value
    for number in 100..<200 { try await node.publish("key \(number)", "\(number)") }
    await node.close()
    for await batch in deliveries { read += batch.map(\.text) }
    #expect(read == (0..<200).map(String.init))
  }

  @Test("closing a node first sends what was published")
  func closing() async throws {
    let server = try makeNode()
    let place = try await server.bind(endpoint("tcp"))
    let client = try makeNode()
    try await client.connect(place)
    for number in 0..<5_000 { try await client.post("key \(number)", "value") }
    await client.close(within: .seconds(10))
    #expect(await eventually { await server.status == 5_000 })
    await server.close()
  }

  @Test("a tuple that is published before the node's first step has the time of day, and its whole lifetime")
  func beforeFirstStep() throws {
    let driver = try NodeDriver(
      ZGossipNodeConfiguration(), identity: MemberID(1), seed: 1,
      stage: TupleStage(bytes: 0, valueLimit: 8).stage, feed: DeliveryFeed(limit: 1) {})
    let key = Array("key".utf8)
    let before = WallClock.milliseconds()
    #expect(try driver.publish(key, [1], lifetime: .expires(after: .seconds(3_600)), if: nil))
    _ = driver.step(readable: false, writable: false)
    let tuple = try #require(key.withUnsafeBytes { driver.engine.tuple(at: $0) })
    #expect(tuple.version.clock.milliseconds > before - 60_000)
  }

  @Test("a closed node refuses everything with an error, and its endpoint is free again")
  func closed() async throws {
    let node = try makeNode()
    let place = try await node.bind(endpoint("tcp"))
    // At its limit, `close` returns whether or not the library has released the port.
    await node.close(within: .seconds(60))
    await node.close()
    #expect(await node.isClosed)
    await #expect(throws: ZGossipNodeError.closed) { try await node.publish("a", "b") }
    await #expect(throws: ZGossipNodeError.closed) { try await node.post("a", "b") }
    await #expect(throws: ZGossipNodeError.closed) { try await node.unpublish("a") }
    await #expect(throws: ZGossipNodeError.closed) { try await node.bind(place) }
    await #expect(throws: ZGossipNodeError.closed) { try await node.connect(place) }
    #expect(await node.status == 0)
    // Its endpoint is free again.
    let next = try makeNode()
    #expect(try await next.bind(place) == place)
  }

  @Test(
    "a client finds a restarted server again and gives it the tuples back",
    arguments: ["tcp", "ipc", "inproc"])
  func serverRestart(_ transport: String) async throws {
    let client = try makeNode { $0.readerPatience = .milliseconds(20) }
    var place = endpoint(transport)
    var server = try makeNode()
    place = try await server.bind(place)
    defer { forget(place) }
    try await client.connect(place)
    try await client.publish("a", "1")
    #expect(await has(server, "a", "1"))
    await server.close()
    server = try makeNode()
    #expect(try await eventuallyBinds(server, place))
    try await client.publish("b", "2")
    #expect(await has(server, "a", "1"))
    #expect(await has(server, "b", "2"))
    await client.close()
    await server.close()
  }

  private func eventuallyBinds(_ node: ZGossipNode, _ place: String) async throws -> Bool {
    await eventually { (try? await node.bind(place)) != nil }
  }

  @Test("a node may connect to an endpoint before another binds it")
  func early() async throws {
    let (server, client) = (try makeNode(), try makeNode())
    let place = endpoint("ipc")
    defer { forget(place) }
    try await client.connect(place)
    try await client.connect(place)
    try await client.publish("a", "1")
    try await server.bind(place)
    #expect(await has(server, "a", "1"))
    #expect(await client.counters.servers == 1)
    #expect(await client.disconnect(place))
    #expect(await client.disconnect(place) == false)
    #expect(await client.counters.servers == 0)
  }

  @Test("a node drops connections to itself")
  func itself() async throws {
    let node = try makeNode()
    for transport in ["tcp", "inproc"] { try await node.connect(try await node.bind(endpoint(transport))) }
    try await node.publish("a", "1")
    #expect(await eventually { await node.counters.connectionsDropped >= 2 })
    #expect(await node.status == 1)
  }

  @Test("four nodes in a ring come to hold the same tuples")
  func ring() async throws {
    let nodes = try (0..<4).map { _ in try makeNode() }
    for (index, node) in nodes.enumerated() {
      let place = try await node.bind(endpoint("inproc"))
      try await nodes[(index + 1) % nodes.count].connect(place)
    }
    for (index, node) in nodes.enumerated() {
      for number in 0..<50 { try await node.post("\(index)/\(number)", "value") }
    }
    for node in nodes { #expect(await eventually { await node.status == 200 }) }
    for node in nodes { await node.close(within: .zero) }
  }
}
