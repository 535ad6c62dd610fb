import Grapevine
import GrapevineTransport
import Testing

/// A program written against the released version, which had many functions for bytes, text and values.
@Suite("Released: calls of earlier programs", .timeLimit(.minutes(5)))
struct ReleasedCallsTests {
  struct Commit: GossipMessage, Equatable { var key: String }

  @Test("the calls of a program for the released version compile, and their messages arrive")
  func broadcasts() async throws {
    let founder = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await founder.join()
    let node = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join([founder.localEndpoint.text])
    try await founder.subscribe("news")
    var messages = founder.messages.makeAsyncIterator()
    let commit = Commit(key: "a")
    try await node.broadcast([1, 2])
    try await node.broadcast([3], level: .reliable)
    try await node.broadcast("text")
    try await node.broadcast(commit)
    try await node.broadcast([4], topic: "news")
    try await node.broadcast("text", topic: "news", order: .causal)
    try await node.broadcast(commit, topic: "news", order: .fifo, level: .reliable)
    try await node.broadcast([5], order: .fifo)
    try await node.broadcast("text", order: .causal)
    try await node.broadcast(commit, order: .fifo)
    let topic = node.topic("news")
    try await topic.broadcast([6])
    try await topic.broadcast("text")
    try await topic.broadcast(commit)
    try node.tryBroadcast([7])
    _ = try await node.broadcastCounting("last", within: .seconds(1))
    var received: [String] = []
    while received.count < 15, let message = await messages.next() {
      received.append(String(decoding: message.payload, as: UTF8.self))
    }
    #expect(received.count == 15 && received.filter { $0 == "text" }.count == 4)
    await node.leave()
    await founder.leave()
  }
}
