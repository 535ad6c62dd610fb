import Grapevine
import TestSupport
import Testing

@Suite("GossipNode as a service", .timeLimit(.minutes(5)))
struct RunTests {
  @Test func `run joins through the contacts, and leaves when it is cancelled`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.makeNode("web")
    let running = Task { try await node.run() }
    #expect(await node.waitUntilReady())
    // A member that leaves within milliseconds is never listed.
    #expect(await eventually { await cluster.status(of: "web") == .alive })
    try await node.broadcast("last words")
    running.cancel()
    try await running.value
    #expect(await node.lifecycle == .destroyed)
    #expect(await cluster.founder.messages.first { _ in true }?.text == "last words")
    #expect(await eventually { await cluster.status(of: "web") == .left })
  }

  @Test func `run leaves when its shutdown begins`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.makeNode("web")
    try await node.run { _ = await eventually { await cluster.status(of: "web") == .alive } }
    #expect(await node.lifecycle == .destroyed)
    #expect(await eventually { await cluster.status(of: "web") == .left })
  }

  @Test func `run returns when another task leaves, also after an earlier join`() async throws {
    let node = try await TestCluster.bootstrapped().founder
    async let running: Void = node.run { try await Task.sleep(for: .seconds(1_000)) }
    await node.leave()
    try await running
    try await node.run()
  }

  @Test func `run returns when leave comes while it starts`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    for round in 0..<100 {
      let node = try await cluster.makeNode("web-\(round)")
      async let running: Void = node.run()
      for _ in 0..<round % 10 { await Task.yield() }
      await node.leave()
      try await running
    }
  }

  @Test func `run keeps the node when another task joins at the same time`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    for round in 0..<20 {
      let node = try await cluster.makeNode("web-\(round)")
      async let running: Void = node.run()
      try? await node.join()
      #expect(await node.waitUntilReady())
      await node.leave()
      try await running
    }
  }

  @Test func `a shutdown ends a join that would go on for ever`() async throws {
    let node = try await GossipNode(
      .init(contacts: ["[100::]:9"], joinTimeout: .seconds(Int64.max), network: MemoryNetwork()))
    try await node.run { _ = await eventually { await node.lifecycle == .joining } }
    #expect(await node.lifecycle == .destroyed)
    #expect(await !node.waitUntilReady())
  }

  @Test func `run throws and logs the error of joining, and ends all sequences`() async throws {
    let log = CollectedLog()
    let node = try await GossipNode(
      .init(
        contacts: ["[100::]:9"], joinTimeout: .milliseconds(50), network: MemoryNetwork(), logger: log.logger)
    )
    await #expect(throws: JoinError.noContactAnswered(["[100::]:9"])) { try await node.run() }
    #expect(log.first("no seed responded ([100::]:9)")?.level == .error)
    #expect(await node.messages.first { _ in true } == nil)
  }

  @Test func `run throws when another member has the name`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let twin = try await cluster.makeNode("founder")
    let taken = JoinError.nameTaken(name: "founder", by: cluster.founder.localEndpoint.text)
    await #expect(throws: taken) { try await twin.run() }
  }

  @Test func `the error of join has the reason for which a contact refused the node`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let contact = cluster.founder.localEndpoint.text
    let node = try await GossipNode(
      .init(clusterName: "other", joinTimeout: .seconds(3), network: cluster.network))
    let error = try #require(await #expect(throws: JoinError.self) { try await node.join(contact) })
    #expect(error.causes.count == 1 && error == .noContactAnswered([contact], causes: error.causes))
    #expect("\(error)".contains("\(contact) belongs to a cluster with another name"))
    await #expect(throws: JoinError.noContactAnswered(["[100::]:9"])) { try await node.join("[100::]:9") }
  }

  @Test func `one configuration has the name, the tags, the cluster and the limits`() async throws {
    var core = Configuration()
    core.membership?.tags = ["zone": "a"]
    let network = MemoryNetwork()
    let first = try await GossipNode(.init(bind: "0.0.0.0:7946", name: "one", network: network, core: core))
    let second = try await GossipNode(on: network, name: "two", tags: ["role": "web"])
    try await first.join()
    try await second.join("[100::]:7946")
    var tags: [String: [String: String]] = [:]
    for member in await second.members { tags[member.label] = member.tags }
    #expect(tags == ["one": ["zone": "a"], "two": ["role": "web"]])
  }
}
