// The order of messages whose sender chooses none.

import Grapevine
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct DefaultOrderTests {
  private func pair(loss: Double) async throws -> (GossipNode, GossipNode) {
    var configuration = GossipNode.Configuration(network: MemoryNetwork())
    let sender = try await GossipNode(configuration)
    configuration.injectedLoss = loss
    let reader = try await GossipNode(configuration)
    try await sender.join()
    try await reader.join(endpoints: [sender.localEndpoint])
    await reader.waitUntilReady()
    return (sender, reader)
  }

  @Test(arguments: ["", "news"])
  func `every way to broadcast keeps the sender's order on a lossy network`(topic: String) async throws {
    let (sender, reader) = try await pair(loss: 0.1)
    try await reader.subscribe("news")
    let count: UInt8 = 120
    try await withTimeout {
      for number in 0..<count {
        // Each message needs a datagram of its own, or many.
        let lengths = [sender.orderedPayloadLimit, sender.payloadLimit, 700, 3_000]
        let bytes = [UInt8](repeating: number, count: number % 41 == 5 ? 300_000 : lengths[Int(number % 4)])
        switch number % 5 {
        case 0 where topic.isEmpty && number < 50: _ = try await sender.broadcastCounting(bytes)
        case 1 where topic.isEmpty && bytes.count <= sender.payloadLimit: try sender.tryBroadcast(bytes)
        case 2: _ = try await sender.transfer(bytes, topic: topic)
        case 3: try await sender.broadcast(bytes, topic: topic, level: .reliable)
        case 4 where !topic.isEmpty: try await sender.topic(topic).broadcast(bytes)
        default: try await sender.broadcast(bytes, topic: topic)
        }
      }
      let numbers = await reader.messages.prefix(Int(count)).reduce(into: []) { $0.append($1.payload[0]) }
      #expect(numbers == Array(0..<count))
    }
    for node in [sender, reader] { await node.leave() }
  }

  @Test func `best-effort and empty messages need no order`() async throws {
    let (sender, reader) = try await pair(loss: 0)
    try await sender.broadcast("a", level: .bestEffort)
    try sender.tryBroadcast([1], level: .bestEffort)
    try sender.tryBroadcast([2], order: .unordered)
    try await sender.broadcast("")
    let levels = try await withTimeout {
      await reader.messages.prefix(4).reduce(into: []) { $0.append($1.level) }
    }
    #expect(levels.count == 4 && levels.count { $0 == .bestEffort } == 2)
    for node in [sender, reader] { await node.leave() }
  }
}
