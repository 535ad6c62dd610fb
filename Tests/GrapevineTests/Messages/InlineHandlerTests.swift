// Handlers that run on the node's thread.

import Grapevine
import Synchronization
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct InlineHandlerTests {
  private struct Square: GossipMessage { var number: Int }

  private final class Lengths: Sendable {
    let all = Mutex<[Int]>([])
  }

  @Test func `a handler gets the messages of its topic in order, until it is cancelled`() async throws {
    let (cluster, lengths) = (try await TestCluster.bootstrapped(), Lengths())
    let node = try await cluster.start("reader")
    let handling = Task {
      try await node.handleMessagesInline(topic: "t") { message in
        node.assumeIsolated { _ in }
        lengths.all.withLock { $0.append(message.payload.count) }
      }
    }
    #expect(
      try await eventually {
        try await cluster.founder.broadcast([UInt8](), topic: "t", order: .fifo)
        return lengths.all.withLock { !$0.isEmpty }
      })
    for length in [64, 1_500, 100_000, 300_000, 1] {
      try await cluster.founder.broadcast([UInt8](repeating: 1, count: length), topic: "t", order: .fifo)
    }
    #expect(
      await eventually { lengths.all.withLock { $0.filter { $0 > 0 } } == [64, 1_500, 100_000, 300_000, 1] })
    handling.cancel()
    try await handling.value
    let unwanted = await node.statistics.core.messagesUnwanted
    try await cluster.founder.broadcast("late", topic: "t")
    #expect(await eventually { await node.statistics.core.messagesUnwanted > unwanted })
  }

  @Test func `a handler answers questions of any length, and leaves those of a type to their reader`()
    async throws
  {
    let cluster = try await TestCluster.bootstrapped()
    let (server, asker) = (cluster.founder, try await cluster.start("asker"))
    func ask(_ content: some MessageContent) async throws -> [Int] {
      try await asker.ask(content, of: .member(StableID(name: "founder")), within: .seconds(120)).reduce([]) {
        $0 + [$1.payload.count]
      }
    }
    var squares = server.questions(of: Square.self).makeAsyncIterator()
    async let serving: Void = server.answerQuestionsInline { $0.payload + $0.payload }
    for length in [64, 1_500, 100_000] {
      #expect(try await ask([UInt8](repeating: 1, count: length)) == [2 * length])
    }
    let answers = try await asker.ask(
      Square(number: 3), of: .member(StableID(name: "founder")), within: .seconds(120))
    try await squares.next()?.answer("9")
    #expect(await answers.first { _ in true }?.text == "9")
    await server.leave()
    await serving
  }

  @Test func `payloads that a reader of a topic keeps stay as they were`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.start("reader")
    let messages = try await node.subscription("t")
    for number in 0..<200 as Range<UInt8> {
      try await cluster.founder.broadcast([number], topic: "t", order: .fifo)
    }
    #expect(await eventually { await node.statistics.core.deliveries == 200 })
    #expect(await messages.prefix(200).reduce([]) { $0 + [Array($1.payload)] } == (0..<200).map { [$0] })
  }
}
