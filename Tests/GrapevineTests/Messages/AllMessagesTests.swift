import Grapevine
import TestSupport
import Testing

@Suite("Readers that get every message", .timeLimit(.minutes(5)))
struct AllMessagesTests {
  struct Note: GossipMessage, Equatable { var number: Int }

  @Test func `two readers get every message, and take none from messages`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let (node, sender, count) = (cluster.founder, try await cluster.start("web"), 10_000)
    // Before the first message: a loop gets only what arrives after its iterator was made.
    var (one, two) = (node.allMessages.makeAsyncIterator(), node.allMessages.makeAsyncIterator())
    var shared = node.messages.makeAsyncIterator()
    let sending = Task { for number in 0..<count { try await sender.broadcast("\(number)") } }
    var texts: [Set<String?>] = [[], [], []]
    for _ in 0..<count {
      texts[0].insert(await one.next()?.text)
      texts[1].insert(await two.next()?.text)
      texts[2].insert(await shared.next()?.text)
    }
    try await sending.value
    #expect(texts.map(\.count) == [count, count, count])
  }

  @Test func `it has the messages of typed readers and of topics too`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let (node, sender) = (cluster.founder, try await cluster.start("web"))
    var (all, notes) = (
      node.allMessages.makeAsyncIterator(), node.messages(of: Note.self).makeAsyncIterator()
    )
    try await node.subscribe("news")
    try await sender.broadcast(Note(number: 7), topic: "news")
    let copy = try #require(await all.next())
    #expect(try copy.decode(Note.self) == Note(number: 7) && copy.topic == "news")
    #expect(await notes.next()?.value == Note(number: 7))
    #expect(await eventually { await node.members.member(copy.sender)?.name == "web" })
  }

  @Test func `the first reader begins with the messages that wait`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let sender = try await cluster.start("web")
    try await sender.broadcast("early")
    #expect(await eventually { await cluster.founder.statistics.core.deliveries == 1 })
    #expect(await cluster.founder.allMessages.first { _ in true }?.text == "early")
    #expect(await cluster.founder.messages.first { _ in true }?.text == "early")
  }

  @Test func `messages that it alone has read are not unread, and do not come again after a restart`()
    async throws
  {
    let (cluster, data) = (try await TestCluster.bootstrapped(), try TemporaryDirectory())
    let before = try await cluster.start(.init(name: "web", dataDirectory: data.path))
    var all = before.allMessages.makeAsyncIterator()
    for number in 0..<20 {
      try await cluster.founder.broadcast("\(number)")
      #expect(await all.next()?.text == "\(number)")
    }
    #expect(await before.statistics.unread == 0)
    await before.leave()
    let after = try await cluster.start(.init(name: "web", dataDirectory: data.path))
    try await cluster.founder.broadcast("new", order: .fifo)
    #expect(await after.allMessages.first { _ in true }?.text == "new")
  }

  @Test func `a new reader does not get what an abandoned one left`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let (node, sender) = (cluster.founder, try await cluster.start("web"))
    do {
      let abandoned = node.allMessages
      try await sender.broadcast("old")
      #expect(await node.messages.first { _ in true }?.text == "old")
      withExtendedLifetime(abandoned) {}
    }
    let fresh = node.allMessages
    try await sender.broadcast("new")
    #expect(await fresh.first { _ in true }?.text == "new")
  }

  @Test func `a loop over a topic subscribes to it`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let sender = try await cluster.start("web")
    let sending = Task {
      while true {
        try await sender.broadcast("hello", topic: "news")
        try await Task.sleep(for: .milliseconds(10))
      }
    }
    #expect(await cluster.founder.topic("news").first { _ in true }?.text == "hello")
    sending.cancel()
  }
}
