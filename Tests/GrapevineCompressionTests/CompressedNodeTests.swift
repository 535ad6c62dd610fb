import Grapevine
import GrapevineCompression
import GrapevineCore
import GrapevineSimulator
import GrapevineTransport
import TestSupport
import Testing

@Suite("Nodes with compression", .timeLimit(.minutes(5)))
struct CompressedNodeTests {
  private let text = logLines(1_000_000)

  @Test func `a text and tuples arrive whole`() async throws {
    var core = Configuration()
    core.compression = try .zstd()
    let network = MemoryNetwork()
    let job = String(decoding: text[..<300], as: UTF8.self)
    var nodes: [GossipNode] = []
    for _ in 0..<3 {
      let node = try await GossipNode(on: network, core: core)
      if let first = nodes.first {
        try await node.join(endpoints: [first.localEndpoint])
      } else {
        try await node.join()
        for number in 0..<1_000 {
          try await node.tuples.publish(TupleKey("job/\(number)"), job)
        }
      }
      #expect(await eventually { await node.tuples.count == 1_000 })
      nodes.append(node)
    }
    var readers = nodes.dropFirst().map { $0.messages.makeAsyncIterator() }
    try await nodes[0].broadcast(text)
    for index in readers.indices {
      let message = try #require(await readers[index].next())
      #expect(message.payload.elementsEqual(text))
    }
    for node in nodes.dropFirst() {
      #expect(await node.tuples.all().allSatisfy { $0.value == Array(job.utf8) })
    }
    let counters = await nodes[0].statistics.core
    #expect(counters.bytesAfterCompression * 2 < counters.bytesBeforeCompression)
    for node in nodes { await node.leave() }
  }

  /// Bytes that three nodes send while a text and tuples go around. Real nodes repeat more frames on a busy machine.
  private func traffic(_ core: Configuration, seed: UInt64) throws -> UInt64 {
    // As `MemoryNetwork` does, it keeps the order of datagrams.
    var model = NetworkModel()
    model.latency = .fixed(.microseconds(100))
    let simulation = try Simulation(seed: seed, configuration: core, model: model)
    var deliveries = 0
    simulation.observer = { [text] in
      if case .delivery = $0, $1.elementsEqual(text) { deliveries += 1 }
    }
    simulation.start(contacts: [])
    for number in 0..<1_000 {
      _ = try simulation.publish(Array(text[..<300]), at: Array("job/\(number)".utf8), from: 0)
    }
    for _ in 0..<2 {
      let process = simulation.start(contacts: [0])
      simulation.run(until: simulation.now + 5_000_000_000)
      #expect(simulation.tupleCount(at: process) == 1_000)
    }
    let content = try #require(text.withUnsafeBytes { LargeContent(copying: $0) })
    #expect(simulation.broadcast(large: content, from: 0) != nil)
    simulation.run(until: simulation.now + 5_000_000_000)
    #expect(deliveries == 2)
    let isCompressed = (0..<3).contains { simulation.counters(of: $0).bytesAfterCompression > 0 }
    #expect(isCompressed == (core.compression != nil))
    return simulation.traffic.bytesSent
  }

  @Test(arguments: 1...UInt64(5)) func `a text and tuples need half of the bytes`(seed: UInt64) throws {
    var core = Configuration()
    let plain = try traffic(core, seed: seed)
    core.compression = try .zstd()
    let short = try traffic(core, seed: seed)
    #expect(short * 2 < plain)
  }
}
