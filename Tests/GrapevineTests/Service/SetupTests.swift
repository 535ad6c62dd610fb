// What each call does before the node joins, and after it has left.

import GrapevineTesting
import TestSupport
import Testing

@testable import Grapevine

private struct Note: GossipMessage { var number: Int }

@Suite("Service: before the join and after leave", .timeLimit(.minutes(5)))
struct SetupTests {
  @Test func `roles offered before run are published by the time the node is ready`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.makeNode("web")
    let (caches, withdrawn) = (try await node.role("cache"), try await node.role("withdrawn"))
    try await caches.offer()
    try await withdrawn.offer()
    await withdrawn.withdraw()
    async let running: Void = node.run()
    await node.waitUntilReady()
    #expect(await eventually { caches.owner(of: "key")?.run == node.identity })
    let seen = try await cluster.founder.role("cache")
    #expect(await eventually { seen.owner(of: "key")?.run == node.identity })
    #expect(withdrawn.placement.members.isEmpty)
    await node.leave()
    try await running
  }

  @Test func `many offers before the join share one wait`() async throws {
    let node = try await GossipNode(on: MemoryNetwork())
    let start = ContinuousClock.now
    for number in 0..<100 { try await node.role("role-\(number)").offer() }
    // A wait for each offer would take 90 s.
    #expect(start.duration(to: .now) < .seconds(45))
    try await node.join()
    let last = try await node.role("role-99")
    #expect(await eventually { last.owner(of: "key") != nil })
  }

  @Test func `an offer that cannot be published after the join is reported`() async throws {
    var core = Configuration()
    core.tuples?.capacity = 16
    let node = try await GossipNode(on: MemoryNetwork(), core: core)
    try await node.role("cache").offer()
    var number = 0
    while (try? await node.tuples.publish("key/\(number)", "value")) != nil { number += 1 }
    try await node.join()
    #expect(await node.notices.first { $0.kind == .offerFailed }?.name == "cache")
  }

  @Test func `every loop over a topic receives it, also if it was created before the join`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.makeNode("reader")
    var first = node.messages(topic: "a").makeAsyncIterator()
    var second = node.messages(of: Note.self, topic: "b").makeAsyncIterator()
    var third = node.topic("c").messages.makeAsyncIterator()
    var fourth = node.topic("d").messages(of: Note.self).makeAsyncIterator()
    var fifth = node.topic("e").makeAsyncIterator()
    try await node.join()
    for topic in ["a", "b", "c", "d", "e"] {
      try await cluster.founder.broadcast(Note(number: 7), topic: topic)
    }
    #expect(await first.next()?.topic == "a")
    #expect(await second.next()?.value.number == 7)
    #expect(await third.next()?.topic == "c")
    #expect(await fourth.next()?.value.number == 7)
    #expect(await fifth.next()?.topic == "e")
  }

  @Test func `a subscription ends with its sequence, and leaves no message for other loops`() async throws {
    let (node, sender) = try await TestCluster.pair()
    var plain = node.messages.makeAsyncIterator()
    var rooms = (0..<1_100).map { node.messages(topic: "room/\($0)") }
    _ = await node.lifecycle
    try await sender.broadcast("first", topic: "room/1099")
    #expect(await rooms[1_099].first { _ in true }?.text == "first")
    try await sender.broadcast("between loops", topic: "room/1099")
    #expect(await rooms[1_099].first { _ in true }?.text == "between loops")
    rooms = []
    try await sender.broadcast("late", topic: "room/1099")
    try await sender.broadcast("plain")
    #expect(await plain.next()?.text == "plain")
    #expect(await eventually { await node.withClient { !$0.inbox.hasClaims } })
    try await sender.broadcast("unsubscribed", topic: "room/7")
    try await sender.broadcast("plain")
    #expect(await plain.next()?.text == "plain")
  }

  @Test func `each sequence receives every message, and a new loop continues where the last one stopped`()
    async throws
  {
    let (node, sender) = try await TestCluster.pair()
    let (news, other) = (node.messages(topic: "news"), node.messages(topic: "news"))
    var first = news.makeAsyncIterator()
    await node.unsubscribe("news")
    for text in ["one", "two"] { try await sender.broadcast(text, topic: "news") }
    #expect(await first.next()?.text == "one")
    #expect(await news.first { _ in true }?.text == "two")
    #expect(await other.prefix(2).reduce([]) { $0 + [$1.text] } == ["one", "two"])
    withExtendedLifetime(first) {}
  }

  @Test func `after subscribe, successive loops over a topic miss nothing`() async throws {
    let (node, sender) = try await TestCluster.pair()
    try await node.subscribe("jobs")
    for number in 0..<500 { try await sender.broadcast("\(number)", topic: "jobs") }
    for number in 0..<500 {
      try #require(await node.messages(topic: "jobs").first { _ in true }?.text == "\(number)")
    }
  }

  @Test func `a loop over an invalid topic ends with a notice`() async throws {
    let node = try await TestCluster.bootstrapped().founder
    #expect(await node.messages(topic: String(repeating: "x", count: 256)).first { _ in true } == nil)
    #expect(await node.notices.first { $0.kind == .topicRefused } != nil)
  }

  @Test func `a node that never joins says why its waits do not end`() async throws {
    let log = CollectedLog()
    let joined = try await TestCluster.bootstrapped(logger: log.logger).founder
    let idle = try await GossipNode(on: MemoryNetwork())
    let failed = try await GossipNode(.init(joinTimeout: .milliseconds(1), network: MemoryNetwork()))
    await #expect(throws: JoinError.self) {
      try await failed.join(endpoints: [MemoryNetwork.endpoint(port: 9)])
    }
    #expect(await failed.notices.first { $0.kind == .notJoined } != nil)
    let notice = await idle.notices.first { $0.kind == .notJoined }
    #expect(notice?.description.contains("call join() or run()") == true)
    await joined.leave()
    #expect(log.first("is not joining") == nil)
  }

  @Test(arguments: [false, true])
  func `sending names the remedy`(hasLeft: Bool) async throws {
    let cluster = try await TestCluster.bootstrapped()
    let (other, node) = (cluster.founder, try await cluster.makeNode("web"))
    if hasLeft {
      try await node.join()
      await node.leave()
    }
    let id = try #require(await other.id)
    let large = [UInt8](repeating: 0, count: 500_000)
    let calls: [String: () async throws -> Void] = [
      "broadcast": { try await node.broadcast("text") },
      "large broadcast": { try await node.broadcast(large) },
      "topic": { try await node.topic("news").broadcast("text") },
      "counting": { _ = try await node.broadcastCounting("text") },
      "transfer": { _ = try await node.transfer(large) },
      "send": { try await node.send("text", to: id) },
      "large send": { try await node.send(large, to: id) },
      "send to a sender": { try await node.send("text", to: other.identity) },
      "ask": { _ = try await node.ask("text") },
      "ask one": { _ = try await node.ask("text", of: .members([id])) },
      "forget": { try await node.members.forget(id) },
    ]
    for (name, call) in calls {
      let error = await #expect(throws: (any Error).self, "\(name)") { try await call() }
      #expect(error.map { "\($0)" } == notConnectedText, "\(name)")
    }
  }

  @Test func `tuples, tags and subscriptions from before the join reach the cluster`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.makeNode("web")
    try await node.tuples.publish("kept", "1")
    try await node.tuples.publish("present", "2", lifetime: .ephemeral)
    try await node.tuples.publish("removed", "3")
    try await node.tuples.remove("removed")
    try await node.members.setTags(["zone": "a"])
    #expect(await node.tuples.text("kept") == "1")
    let answering = Task { await node.answerQuestions { _ in "yes" } }
    try await node.join()
    #expect(await eventually { await cluster.founder.tuples.all().map(\.text) == ["1", "2"] })
    #expect(await eventually { await cluster.founder.members.with(tag: "zone").count == 1 })
    let id = try #require(await node.id)
    let answers = try await cluster.founder.ask("there?", of: .members([id]), within: .seconds(60))
    #expect(await answers.first { _ in true }?.text == "yes")
    await node.leave()
    await answering.value
  }

  @Test func `every write that succeeds while the node leaves reaches the cluster`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.start("writer")
    let writing = Task {
      var count = 0
      while (try? await node.tuples.publish("key/\(count)", "value")) != nil { count += 1 }
      return count
    }
    #expect(await eventually { await cluster.founder.tuples.count > 10 })
    await node.leave()
    let written = await writing.value
    #expect(await eventually { await cluster.founder.tuples.count == written })
  }

  @Test func `after leave, writes name the remedy and waits end`() async throws {
    let node = try await TestCluster.bootstrapped().founder
    let role = try await node.role("cache")
    await node.leave()
    await #expect(throws: TupleError.ended) { try await node.tuples.publish("key", "value") }
    await #expect(throws: TupleError.ended) { try await node.tuples.remove("key") }
    await #expect(throws: TupleError.ended) { try await role.offer() }
    await #expect(throws: TupleError.ended) { try await node.runAsOwner(of: "job") { _ in } }
    await #expect(throws: JoinError.hasLeft) { try await node.join() }
    #expect("\(TupleError.ended)".contains("create a new node"))
    #expect(await !node.waitUntilReady())
    await role.withdraw()
    await node.answerQuestions { _ in "never" }
    try await node.handleMessagesInline { _ in }
    for await _ in node.messages(topic: "news") {}
    for await _ in node.deliveries() {}
    for await _ in node.directMessages {}
    for await _ in await node.tuples.watch() {}
    for await _ in await node.members.watch() {}
    try await node.run()
  }
}
