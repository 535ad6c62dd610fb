// Requests that get no reply. Their timeouts exceed the suite's time limit, so each must end early.

import Grapevine
import GrapevineCore
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct MissingAnswerTests {
  private struct Refusal: Error, CustomStringConvertible { let description: String }

  private let cluster: TestCluster
  private let server: StableID = StableID(name: "founder")
  private let hour: Duration = .seconds(3_600)

  init() async throws { cluster = try await TestCluster.bootstrapped() }

  @Test(arguments: [false, true])
  func `a handler that throws fails the request at once, and that is no reply`(isInline: Bool) async throws {
    let asker: GossipNode = try await cluster.start("asker")
    let handler: @Sendable (MemberQuestion) throws -> String = { throw Refusal(description: $0.text) }
    let serving: Task<Void, Never> = Task { [founder = cluster.founder] in
      if isInline {
        await founder.answerQuestionsInline(handler)
      } else {
        await founder.answerQuestions(handler)
      }
    }
    for (node, audience) in [
      (asker, Audience.all), (asker, .member(server)), (cluster.founder, .member(server)),
    ] {
      let answers: MemberAnswers = try await node.ask("no such table", of: audience, within: hour)
      for await answer in answers { Issue.record("\(answer.text) counts as a reply") }
      #expect(answers.failures == [server: "no such table"] && answers.unanswered == [server])
    }
    let long: MemberAnswers = try await asker.ask(String(repeating: "x", count: 50_000), within: hour)
    for await _ in long {}
    #expect((500..<50_000).contains(long.failures[server]?.count ?? 0))
    await cluster.founder.leave()
    await serving.value
  }

  @Test func `a request does not wait for a member that leaves, and names it`() async throws {
    let (asker, silent) = (try await cluster.start("asker"), try await cluster.start("silent"))
    try #require(await eventually { await asker.members.living.count == 3 })
    async let serving: Void = cluster.founder.answerQuestions { _ in "fine" }
    let answers: MemberAnswers = try await asker.ask("", within: hour)
    await silent.leave()
    #expect(await answers.reduce([String]()) { $0 + [$1.text] } == ["fine"])
    #expect(answers.unanswered == [StableID(name: "silent")] && answers.failures.isEmpty)
    await cluster.founder.leave()
    await serving
  }

  @Test func `a request that times out names the silent member`() async throws {
    let asker: GossipNode = try await cluster.start("asker")
    let answers: MemberAnswers = try await asker.ask("", of: .member(server), within: .milliseconds(50))
    for await _ in answers {}
    #expect(answers.unanswered == [server] && answers.failures.isEmpty)
  }
}
