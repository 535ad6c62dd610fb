import Grapevine
import TestSupport
import Testing

@Suite("The log and the metrics of a node", .timeLimit(.minutes(5)))
struct LogTests {
  @Test func `the log names members, and is complete when leave returns`() async throws {
    let log = CollectedLog()
    let cluster = try await TestCluster.bootstrapped(logger: log.logger)
    let web = try await cluster.start("web")
    #expect(await eventually { await cluster.status(of: "web") == .alive })
    await web.leave()
    #expect(await eventually { await cluster.status(of: "web") == .left })
    await cluster.founder.leave()
    let left = try #require(log.first("member left: web at \(web.localEndpoint)"))
    let facts = ["event": "member", "change": "left", "name": "web", "address": web.localEndpoint.text]
    #expect(left.metadata == facts.merging(["member": web.identity.description]) { $1 })
    #expect(left.level == .info && log.first("neighbour up")?.level == .debug)
    #expect(log.entries.first?.message == "listening on \(cluster.founder.localEndpoint)")
    #expect(log.entries.last?.message == "ended")
  }

  @Test func `the name of a member cannot forge a line of the log`() async throws {
    let log = CollectedLog()
    let cluster = try await TestCluster.bootstrapped(logger: log.logger)
    let odd = try await cluster.start("a\u{202e}b")
    #expect(await eventually { log.first("member joined: a\\x202eb at \(odd.localEndpoint)") != nil })
  }

  @Test func `notices are logged and still wait for their first reader`() async throws {
    let log = CollectedLog()
    let node = try await TestCluster.bootstrapped(logger: log.logger).founder
    for await _ in node.topic("") { Issue.record("an empty topic has no messages") }
    #expect(await node.notices.first { _ in true }?.kind == .topicRefused)
    await node.leave()
    #expect(log.first("a topic must be 1 to 255 bytes")?.metadata["kind"] == "topicRefused")
  }

  @Test func `the log reports what a data directory held, and tuples that end with the last member`()
    async throws
  {
    let (log, data) = (CollectedLog(), try TemporaryDirectory())
    try data.write("rubbish", to: "members")
    let node = try await GossipNode(
      .init(dataDirectory: data.path, network: MemoryNetwork(), logger: log.logger))
    try await node.join()
    try await node.tuples.publish("colour", "green", acknowledged: .taken)
    await node.leave()
    #expect(log.first("the file of the members of the last run is damaged")?.level == .warning)
    #expect(log.first("its 1 tuple will be lost")?.level == .info)
  }

  @Test func `a node that goes on joining logs why nobody answers`() async throws {
    let log = CollectedLog()
    let node = try await GossipNode(
      .init(bind: "127.0.0.1:0", contacts: ["127.0.0.1:9"], joinTimeout: .seconds(600), logger: log.logger))
    let cause = "no seed has responded yet (127.0.0.1:9): nobody listens there: start that node first"
    try await node.run { _ = await eventually { log.first(cause) != nil } }
    #expect(log.first(cause)?.level == .warning)
  }

  @Test func `levels have the names and the order of swift-log`() {
    let names = GossipNode.LogEntry.Level.allCases.reversed().sorted().map(\.rawValue)
    #expect(names == ["trace", "debug", "info", "notice", "warning", "error", "critical"])
  }

  @Test func `events print as sentences`() throws {
    let event = Event.member(.failed, StableID(name: "web"), MemberID(7), try Endpoint("10.0.0.4:7946"))
    #expect("\(event)" == "member failed: 10.0.0.4:7946")
  }

  @Test func `counters have names, and metrics have the names of agents`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.start("web")
    try await node.broadcast("hello")
    #expect(await eventually { await node.statistics["broadcasts"] == 1 })
    let (statistics, metrics) = (await node.statistics, await node.metrics)
    #expect(
      statistics["transport.bytesSent"] == UInt64(statistics.transport.bytesSent) && statistics["no"] == nil)
    #expect("\(statistics)".contains(" broadcasts=1 ") && !"\(statistics)".contains("=0"))
    #expect(statistics.openMetrics.hasSuffix("# EOF\n"))
    #expect(metrics.openMetrics.contains("# TYPE grapevine_broadcasts counter\n"))
    #expect(metrics.prometheus.contains("\ngrapevine_members{status=\"alive\"} 2\n"))
    let alive = metrics.samples.first { $0.labels.elementsEqual([("status", "alive")], by: ==) }
    #expect(alive?.name == "grapevine_members" && alive?.value == 2 && alive?.isCounter == false)
    #expect(metrics.samples.first { $0.name == "grapevine_broadcasts_total" }?.isCounter == true)
  }
}
