import Grapevine
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@Suite("DrivenNode: the caller's own loop", .timeLimit(.minutes(5)))
struct DrivenNodeTests {
  @Test("two nodes in one loop join, exchange messages and part")
  func conversation() throws {
    let first = try DrivenNode(bind: "127.0.0.1:0")
    let second = try DrivenNode(bind: "127.0.0.1:0")
    var texts: [String] = []
    second.onMessage = { _, _, _, bytes in texts.append(String(decoding: bytes, as: UTF8.self)) }
    first.join([])
    second.join([first.localEndpoint])
    #expect(drive([first, second]) { second.lifecycle == .connected })
    #expect(second.tick() != nil)
    for text in ["one", "two", "three"] {
      try Array(text.utf8).withUnsafeBytes { bytes in _ = try first.broadcast(bytes) }
    }
    #expect(drive([first, second]) { texts.count == 3 })
    #expect(texts == ["one", "two", "three"])
    second.leave()
    #expect(drive([first, second]) { second.lifecycle == .disconnected && first.neighbourCount == 0 })
  }

  @Test("a message that a callback releases is delivered")
  func releasedInCallback() throws {
    let first = try DrivenNode(bind: "127.0.0.1:0")
    let second = try DrivenNode(bind: "127.0.0.1:0")
    var lengths: [Int] = []
    second.onMessage = { [unowned second] sender, _, _, bytes in
      lengths.append(bytes.count)
      // The ordered message waits for the large one until now.
      if bytes.count == 1 { second.cancelTransfer(TransferID(origin: sender, sequence: 1)) }
    }
    first.join([])
    second.join([first.localEndpoint])
    #expect(drive([first, second]) { first.neighbourCount == 1 && second.lifecycle == .connected })
    for (length, order) in [(8 << 20, MessageOrder.fifo), (2, .fifo), (1, .unordered)] {
      try [UInt8](repeating: 7, count: length).withUnsafeBytes { _ = try first.broadcast($0, order: order) }
    }
    #expect(drive([first, second]) { !lengths.isEmpty })
    #expect(lengths == [1, 2])
  }

  @Test("a full outbox throws wouldBlock and no accepted message is lost")
  func wouldBlock() throws {
    var configuration = Configuration()
    configuration.logBytes = 64 << 10
    configuration.logMessages = 1_024
    configuration.sequenceWindow = 64
    let first = try DrivenNode(bind: "127.0.0.1:0", configuration: configuration)
    let second = try DrivenNode(bind: "127.0.0.1:0", configuration: configuration)
    var received: [UInt64] = []
    second.onMessage = { _, sequence, _, _ in received.append(sequence) }
    first.join([])
    second.join([first.localEndpoint])
    #expect(drive([first, second]) { first.neighbourCount == 1 && second.neighbourCount == 1 })
    var taken: UInt64 = 0
    var blocked = 0
    let payload = [UInt8](repeating: 7, count: 100)
    while taken < 1_000 {
      do {
        taken = try payload.withUnsafeBytes { try first.broadcast($0) }
      } catch BroadcastError.wouldBlock {
        blocked += 1
        #expect(drive([first, second]) { received.count == taken })
      }
    }
    #expect(drive([first, second]) { received.count == 1_000 })
    #expect(blocked >= 10)
    #expect(received.sorted() == Array(1...1_000))
  }

  @Test("long messages are followed and cancelled, without becoming transfers")
  func followed() throws {
    let network = MemoryNetwork()
    let nodes = try (0..<2).map { _ in try DrivenNode(transport: network.bind()) }
    var (updates, lengths): ([TransferUpdate], [Int]) = ([], [])
    nodes[0].onTransfer = { updates.append($0) }
    nodes[1].onMessage = { _, _, _, bytes in lengths.append(bytes.count) }
    nodes[0].join([])
    nodes[1].join([nodes[0].localEndpoint])
    #expect(drive(nodes) { nodes.allSatisfy { $0.neighbourCount == 1 } })
    let ids = try [5_000, 6_000].map { length in
      let sequence = try [UInt8](repeating: 7, count: length).withUnsafeBytes { try nodes[0].broadcast($0) }
      return TransferID(origin: nodes[0].identity, sequence: sequence)
    }
    #expect(nodes[0].cancelTransfer(ids[0]))
    #expect(drive(nodes) { updates.count == 2 })
    #expect(updates == [.cancelled(ids[0]), .completed(ids[1], bytes: 6_000)])
    #expect(lengths == [6_000] && nodes[0].counters.transfersSent == 0)
  }

  @Test("calls from within a callback do no harm")
  func reentrance() throws {
    let first = try DrivenNode(bind: "127.0.0.1:0")
    let second = try DrivenNode(bind: "127.0.0.1:0")
    var received = 0
    second.onMessage = { _, _, _, bytes in
      received += 1
      #expect(second.receive() == 0)
      second.tick()
      second.send()
      _ = try? second.broadcast(bytes)
    }
    first.join([])
    second.join([first.localEndpoint])
    #expect(drive([first, second]) { second.lifecycle == .connected && first.neighbourCount == 1 })
    for _ in 0..<10 { try [UInt8](repeating: 1, count: 10).withUnsafeBytes { _ = try first.broadcast($0) } }
    #expect(drive([first, second]) { received == 10 && first.counters.deliveries == 10 })
  }
}
