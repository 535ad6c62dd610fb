import Grapevine
import Synchronization
import TestSupport
import Testing

@Suite("Long and typed direct messages, over real sockets", .timeLimit(.minutes(5)))
struct TypedAndLongDirectTests {
  struct Square: GossipMessage { var number: Int }
  struct Shout: GossipMessage { var text: String }
  /// Has the tag of `Square`, and another body.
  struct Impostor: GossipMessage {
    static var tag: String { Square.tag }
    var other = true
  }

  private let second = StableID(name: "second")

  /// Runs a test with two members that know each other.
  private func withPair(
    _ transport: GossipNode.Configuration.Transport = .udp,
    _ body: (GossipNode, GossipNode) async throws -> Void
  ) async throws {
    var nodes: [GossipNode] = []
    for name in ["first", "second"] {
      var configuration = GossipNode.Configuration(bind: "127.0.0.1:0", name: name)
      configuration.transport = transport
      configuration.core.direct?.patience = .seconds(240)
      configuration.core.membership?.suspicionFactor = 60
      let node = try await GossipNode(configuration)
      try await node.join(nodes.map(\.localEndpoint.text))
      nodes.append(node)
    }
    for node in nodes { try #require(await eventually { await node.members.counts.alive == 2 }) }
    try await body(nodes[0], nodes[1])
    for node in nodes { await node.leave() }
  }

  private func pattern(_ count: Int) -> [UInt8] { [UInt8](count: count) { UInt8($0 % 251) } }

  @Test(
    "a long message arrives, and its sender sees the progress",
    arguments: [GossipNode.Configuration.Transport.udp, .tcp])
  func progress(transport: GossipNode.Configuration.Transport) async throws {
    try await withPair(transport) { sender, receiver in
      let bytes = pattern(3_000_000)
      let reports = Mutex<[Int]>([])
      try await sender.send(bytes, to: second) { held, total in
        #expect(total == bytes.count)
        reports.withLock { $0.append(held) }
      }
      #expect(await receiver.directMessages.first { _ in true }?.payload == bytes)
      let seen = reports.withLock { $0 }
      #expect(seen.count > 1 && seen == seen.sorted() && seen.last == bytes.count)
    }
  }

  @Test("long questions get long answers", arguments: [true, false])
  func questions(isNamed: Bool) async throws {
    try await withPair { asker, answerer in
      let bytes = pattern(100_000)
      let answers = try await asker.ask(bytes, of: isNamed ? .member(second) : .all, within: .seconds(240))
      let question = try #require(await answerer.questions.first { _ in true })
      try await question.answer(question.payload + [1])
      #expect(await answers.first { _ in true }?.payload == bytes + [1])
    }
  }

  @Test("two loops answer questions of their own types, and the others stay in the general sequence")
  func typedQuestions() async throws {
    try await withPair { asker, answerer in
      func ask(_ content: some MessageContent) async throws -> MemberAnswers {
        try await asker.ask(content, of: .member(second), within: .seconds(240))
      }
      // These arrive before their readers exist.
      let answers = [
        try await ask(Square(number: 3)), try await ask(Shout(text: "hi")), try await ask("plain"),
      ]
      try #require(await eventually { await answerer.statistics.core.directReceived == 3 })
      let squares = Task {
        for await question in answerer.questions(of: Square.self) {
          try await question.answer("\(question.value.number * question.value.number)")
        }
      }
      let shouts = Task {
        for await question in answerer.questions(of: Shout.self) {
          try await question.answer(question.value.text + "!")
        }
      }
      #expect(await answers[0].first { _ in true }?.text == "9")
      #expect(await answers[1].first { _ in true }?.text == "hi!")
      #expect(await answerer.questions.first { _ in true }?.text == "plain")
      #expect(try await ask(Square(number: 4)).first { _ in true }?.text == "16")
      for task in [squares, shouts] { task.cancel() }
    }
  }

  @Test("a typed sequence skips and counts undecodable values, and returns unread ones when it ends")
  func typedMessages() async throws {
    try await withPair { sender, receiver in
      var squares = Optional(receiver.directMessages(of: Square.self).makeAsyncIterator())
      try await sender.send(Impostor(), to: second)
      for number in 1...2 { try await sender.send(Square(number: number), to: second) }
      let message = await squares?.next()
      #expect(message?.value.number == 1 && message?.sender == StableID(name: "first"))
      #expect(await receiver.statistics.undecodable == 1)
      squares = nil
      #expect(try await receiver.directMessages.first { _ in true }?.decode(Square.self)?.number == 2)
    }
  }

  @Test("a full queue does not hold up the messages of another type")
  func fullQueue() async throws {
    try await withPair { sender, receiver in
      var idle = receiver.directMessages.makeAsyncIterator()
      var squares = receiver.directMessages(of: Square.self).makeAsyncIterator()
      for number in 0..<1_030 { try await sender.send("\(number)", to: second) }
      for number in 0..<1_100 {
        try await sender.send(Square(number: number), to: second)
        #expect(await squares.next()?.value.number == number)
      }
      for number in 0..<1_030 { #expect(await idle.next()?.text == "\(number)") }
    }
  }
}
