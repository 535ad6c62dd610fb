// The guarantees of `join`, and of a node that is ready.

import Grapevine
import Testing

@Suite("A node that has just joined")
struct ReadyNodeTests {
  private func node(_ name: String) async throws -> GossipNode {
    var configuration = GossipNode.Configuration(bind: "127.0.0.1:0")
    configuration.core.membership?.name = name
    return try await GossipNode(configuration)
  }

  @Test("knows the other members by name when join returns, and can ask them at once")
  func asks() async throws {
    let first = try await node("first")
    try await first.join()
    let answering = Task { for await question in first.questions { try? await question.answer("yes") } }
    for _ in 0..<40 {
      let next = try await node("next")
      try await next.join([first.localEndpoint.text])
      let member = try #require(await next.members.member(named: "first"))
      let answers = try await next.ask("there?", of: .members([member.id]))
      var texts: [String] = []
      for await answer in answers { texts.append(answer.text) }
      #expect(texts == ["yes"])
      await next.leave()
    }
    await first.leave()
    await answering.value
  }

  @Test("is ready with all tuples, and no longer when it has left")
  func ready() async throws {
    let first = try await node("first")
    try await first.join()
    #expect(await first.isReady)
    let value = String(repeating: "long ", count: 600)
    for number in 0..<500 { _ = try await first.tuples.publish("key/\(number)", value) }
    let next = try await node("next")
    #expect(await !next.isReady)
    try await next.join([first.localEndpoint.text])
    #expect(await next.waitUntilReady())
    #expect(await next.tuples.count == 500)
    #expect(await next.tupleProgress == nil)
    await next.leave()
    #expect(await !next.isReady)
    #expect(await !next.waitUntilReady())
    await first.leave()
  }

  @Test("stops waiting when the task is cancelled, or the node leaves")
  func cancelled() async throws {
    let node = try await node("alone")
    let cancelled = Task { await node.waitUntilReady() }
    let waiting = Task { await node.waitUntilReady() }
    cancelled.cancel()
    #expect(await !cancelled.value)
    await node.leave()
    #expect(await !waiting.value)
  }
}
