// Serving questions with a handler.

import Grapevine
import Synchronization
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct AnsweringTests {
  private struct Square: GossipMessage { var number: Int }
  private struct Negative: Error {}

  private final class Counts: Sendable {
    let state = Mutex((running: 0, most: 0))
    var most: Int { state.withLock { $0.most } }
  }

  private let cluster: TestCluster
  private let server = Audience.member(StableID(name: "founder"))

  init() async throws { cluster = try await TestCluster.bootstrapped() }

  private func ask(_ content: some MessageContent, by node: GossipNode) async throws -> [String] {
    try await node.ask(content, of: server, within: .seconds(120)).reduce([]) { $0 + [$1.text] }
  }

  @Test func `an asker that is gone delays no other, even with one handler at a time`() async throws {
    let (gone, healthy) = (try await cluster.start("gone"), try await cluster.start("healthy"))
    let (begun, didBegin) = AsyncStream<Void>.makeStream()
    let serving = Task {
      await cluster.founder.answerQuestions(atOnce: 1) { question in
        if question.text == "first" { await gone.leave() }
        didBegin.yield()
        return question.text + "!"
      }
    }
    let unread = try await gone.ask("first", of: server, within: .seconds(120))
    for await _ in begun { break }
    #expect(try await ask("second", by: healthy) == ["second!"])
    withExtendedLifetime(unread) {}
    serving.cancel()
    await serving.value
  }

  @Test func `handlers that nobody waits for are cancelled when others need their room`() async throws {
    let (impatient, healthy) = (try await cluster.start("impatient"), try await cluster.start("healthy"))
    let counts = Counts()
    async let serving: Void = cluster.founder.answerQuestions(atOnce: 2) { question in
      counts.state.withLock { $0.most += 1 }
      if question.text == "slow" { try await Task.sleep(for: .seconds(3_600)) }
      return question.text
    }
    while counts.most < 2 {
      for await _ in try await impatient.ask("slow", of: server, within: .milliseconds(300)) {}
    }
    #expect(try await ask("quick", by: healthy) == ["quick"])
    await cluster.founder.leave()
    await serving
  }

  @Test func `handlers run at the same time, up to the limit`() async throws {
    let asker = try await cluster.start("asker")
    let counts = Counts()
    async let serving: Void = cluster.founder.answerQuestions(atOnce: 3) { _ in
      counts.state.withLock { $0 = ($0.running + 1, max($0.most, $0.running + 1)) }
      _ = await eventually { counts.most >= 3 }
      counts.state.withLock { $0.running -= 1 }
      return "\(counts.most)"
    }
    let answers = try await withThrowingTaskGroup { group in
      for _ in 0..<12 { group.addTask { try await ask("", by: asker) } }
      return try await group.reduce([], +)
    }
    #expect(answers == Array(repeating: "3", count: 12))
    await cluster.founder.leave()
    await serving
  }

  @Test func `a handler that throws is reported, and the next question is answered`() async throws {
    let asker = try await cluster.start("asker")
    let notices = cluster.founder.notices
    async let serving: Void = cluster.founder.answerQuestions(of: Square.self) { question in
      guard question.value.number >= 0 else { throw Negative() }
      return "\(question.value.number * question.value.number)"
    }
    let unread = try await asker.ask(Square(number: -1), of: server, within: .seconds(120))
    #expect(await notices.first { $0.kind == .answerFailed }?.description.contains("Negative") == true)
    #expect(try await ask(Square(number: 3), by: asker) == ["9"])
    withExtendedLifetime(unread) {}
    await cluster.founder.leave()
    await serving
  }
}
