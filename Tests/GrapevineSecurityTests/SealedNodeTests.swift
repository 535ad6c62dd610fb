import Grapevine
import GrapevineCore
import GrapevineTransport
import Synchronization
import TestSupport
import Testing

@testable import GrapevineSecurity

/// A layer beneath sealing that records the outgoing datagrams.
private final class Recorder: DatagramLayer, Sendable {
  let overhead = 0
  let inner: ClusterKeys
  let counts = Mutex((sealed: 0, plain: 0, longest: 0))

  init(_ keys: ClusterKeys) { inner = keys }

  func wrap(_ transport: any DatagramTransport) throws -> any DatagramTransport {
    try inner.wrap(RecordingTransport(transport, self))
  }
}

private final class RecordingTransport: TransportAround {
  let recorder: Recorder

  init(_ inner: any DatagramTransport, _ recorder: Recorder) {
    self.recorder = recorder
    super.init(inner)
  }

  override func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    for index in first..<buffer.count {
      let bytes = buffer.bytes(index)
      recorder.counts.withLock {
        if let kind = bytes.first, SealedFrame.isSealed(firstByte: kind) {
          $0.sealed += 1
        } else {
          $0.plain += 1
        }
        $0.longest = max($0.longest, bytes.count)
      }
    }
    return inner.send(buffer, from: first)
  }
}

@Suite("Nodes that seal", .timeLimit(.minutes(5)))
struct SealedNodeTests {
  private func keys(_ first: UInt8) throws -> ClusterKeys { try ClusterKeys(keyring: keyring(first)) }

  @Test(arguments: ["127.0.0.1", "0.0.0.0"])
  func `a node whose only contact is itself founds the cluster`(host: String) async throws {
    let contact = reservedAddress()
    let configuration = GossipNode.Configuration(
      bind: host + contact.drop { $0 != ":" }, keys: try keys(0), contacts: [contact],
      joinTimeout: .seconds(60))
    let node = try await GossipNode(configuration)
    try await node.join()
    #expect(await node.isReady)
    await node.leave()
  }

  private func node(
    _ layer: (any DatagramLayer)?, joinTimeout: Duration = .seconds(15),
    over transport: GossipNode.Configuration.Transport = .udp
  ) async throws -> GossipNode {
    var configuration = GossipNode.Configuration(bind: "127.0.0.1:0")
    configuration.transport = transport
    configuration.layer = layer
    configuration.core.joinTimeout = joinTimeout
    return try await GossipNode(configuration)
  }

  @Test(
    "messages arrive, the wire's limit stays, and nothing on it is plain",
    arguments: [GossipNode.Configuration.Transport.udp, .tcp, .udpOrTCP])
  func exchange(transport: GossipNode.Configuration.Transport) async throws {
    let recorder = Recorder(try keys(0))
    let founder = try await node(recorder, over: transport)
    let member = try await node(recorder, over: transport)
    try await founder.join()
    try await member.join([founder.localEndpoint.text])
    #expect(member.payloadLimit == Configuration().payloadLimit - SealedFrame.overhead)
    try await member.broadcast([UInt8](repeating: 1, count: member.payloadLimit))
    // In fragments, which leave room for the seal too.
    try await member.broadcast([UInt8](repeating: 1, count: 100_000))
    for number in 0..<1_000 { try await member.broadcast("message \(number)") }
    var count = 0
    for await _ in founder.messages {
      count += 1
      if count == 1_002 { break }
    }
    let statistics = await founder.statistics
    #expect((statistics.transport.layer?.opened ?? 0) > 0 && statistics.transport.layer?.refused == 0)
    await member.leave()
    await founder.leave()
    let counts = recorder.counts.withLock { $0 }
    #expect(counts.sealed > 0 && counts.plain == 0)
    #expect(counts.longest > 1_100 && counts.longest <= Configuration().datagramLimit)
  }

  #if os(Linux)
    @Test("a flood of mixed lengths on one host arrives intact in long datagrams", arguments: [false, true])
    func longFrames(isSealed: Bool) async throws {
      let layer = isSealed ? try keys(0) : nil
      var configuration = GossipNode.Configuration(bind: "127.0.0.1:0", keys: layer)
      // With a small buffer, a slow machine's flood is busy too.
      configuration.receiveBufferBytes = 212_992
      // On a slow machine, the default timeouts end the wait for a transfer, with a gap in the order.
      configuration.core.stallLimit = .seconds(3_000)
      configuration.core.order.patience = .seconds(600)
      let (founder, member) = (try await GossipNode(configuration), try await GossipNode(configuration))
      try await founder.join()
      try await member.join([founder.localEndpoint.text])
      @Sendable func payload(_ number: Int) -> [UInt8] {
        [UInt8](
          repeating: UInt8(number % 251), count: number % 500 == 0 ? 300_000 : 1 + number * 7_919 % 5_000)
      }
      var messages = founder.messages.makeAsyncIterator()
      let sending = Task {
        for number in 0..<10_000 { try await member.broadcast(payload(number), order: .fifo) }
      }
      var intact = 0
      for number in 0..<10_000
      where await messages.next().map({ $0.payload.withUnsafeBytes { Array($0) } }) == payload(number) {
        intact += 1
      }
      try await sending.value
      let counters = await founder.statistics.core
      #expect(intact == 10_000, "with \(counters.orderGaps) gaps in the order")
      #expect(counters.droppedChecksum + counters.droppedInvalid + counters.droppedOversized == 0)
      #expect(counters.bytesReceived > 1_200 * counters.datagramsReceived)
      await member.leave()
      await founder.leave()
    }
  #endif

  @Test("neither a plain node nor one with another key gets in")
  func strangers() async throws {
    let founder = try await node(keys(0))
    try await founder.join()
    for layer in [nil, try keys(32)] {
      let stranger = try await node(layer, joinTimeout: .seconds(3))
      let error = await #expect(throws: JoinError.self) {
        try await stranger.join([founder.localEndpoint.text])
      }
      #expect(error == .noContactAnswered([founder.localEndpoint.text], causes: error?.causes ?? []))
    }
    let counters = await founder.statistics.transport.layer
    #expect((counters?.refusedPlain ?? 0) > 0 && (counters?.refusedUnknownKey ?? 0) > 0)
    #expect(await founder.neighbours.isEmpty)
  }

  @Test("a node that joins with no keys, or with others, is notified of what is missing")
  func reasons() async throws {
    let sealed = try await node(try keys(0))
    try await sealed.join()
    let plain = try await node(nil)
    try await plain.join()
    var twin = try Keyring()
    try twin.install(twinKey())
    let cases: [(layer: ClusterKeys?, contact: GossipNode, reason: Notice.Kind)] = [
      (nil, sealed, .keysNeeded), (try keys(9), sealed, .otherKeys), (try keys(9), plain, .keysUnknown),
      (try ClusterKeys(keyring: twin), sealed, .otherKeys),
    ]
    for (layer, contact, reason) in cases {
      let stranger = try await node(layer, joinTimeout: .seconds(3))
      var notices = stranger.notices.makeAsyncIterator()
      await #expect(throws: JoinError.self) { try await stranger.join([contact.localEndpoint.text]) }
      let notice = await notices.next()
      #expect(notice?.kind == reason)
      #expect(notice?.description.hasPrefix(contact.localEndpoint.text) == true)
    }
  }

  @Test("the key changes under messages: none is lost, nothing is plain, and a member that was away returns")
  func rotation() async throws {
    let recorders = try (0..<4).map { _ in Recorder(try keys(0)) }
    var nodes: [GossipNode] = []
    for recorder in recorders {
      nodes.append(try await node(recorder))
      try await nodes[nodes.count - 1].join(nodes.count == 1 ? [] : [nodes[0].localEndpoint.text])
    }
    let total = 4_000
    let sending = Task { [sender = nodes[0]] in
      for number in 0..<total {
        try await sender.broadcast("\(number)")
        if number % 40 == 0 { try await Task.sleep(for: .milliseconds(2)) }
      }
    }
    let readers = nodes[1...].map { node in
      Task {
        var seen = Set<String>()
        for await message in node.messages {
          seen.insert(message.payload.text)
          if seen.count == total { break }
        }
        return seen.count
      }
    }
    // Each step waits until all nodes have taken in the one before.
    for recorder in recorders { try recorder.inner.install(clusterKey(32)) }
    for recorder in recorders { try recorder.inner.use(keyID(32)) }
    try await Task.sleep(for: .milliseconds(50))
    for recorder in recorders { try recorder.inner.retire(keyID(0)) }
    try await sending.value
    for reader in readers { #expect(await reader.value == total) }
    #expect(recorders.allSatisfy { $0.counts.withLock { $0.plain } == 0 })
    // One that was away has the old key, which opens nothing any more, until it is given the new one.
    let away = try keys(0)
    // Its second attempt must succeed in this time.
    let late = try await node(away, joinTimeout: .seconds(4))
    await #expect(throws: JoinError.self) { try await late.join([nodes[0].localEndpoint.text]) }
    try away.install(clusterKey(32))
    try away.use(keyID(32))
    try await late.join([nodes[0].localEndpoint.text])
    for node in nodes { await node.leave() }
  }

  @Test("a member that still seals with a key that others open returns without receiving new keys")
  func stillOpened() async throws {
    let here = try keys(0)
    let founder = try await node(here)
    try await founder.join()
    try here.install(clusterKey(32))
    let away = try ClusterKeys(keyring: keyring(0, 32))
    try here.use(keyID(32))
    let member = try await node(away)
    try await member.join([founder.localEndpoint.text])
    #expect(await member.neighbours.count == 1)
  }

  @Test("a node of the program's own loop seals on any transport")
  func driven() throws {
    let network = MemoryNetwork()
    let keys = try keys(0)
    let nodes = try (0..<2).map { _ in try DrivenNode(transport: keys.wrap(network.bind())) }
    var received: [[UInt8]] = []
    nodes[0].onMessage = { _, _, _, bytes in received.append(Array(bytes)) }
    nodes[0].join([])
    nodes[1].join([nodes[0].localEndpoint])
    #expect(drive(nodes) { nodes[1].lifecycle == .connected && nodes[0].neighbourCount == 1 })
    _ = try [9 as UInt8].withUnsafeBytes { try nodes[1].broadcast($0) }
    #expect(drive(nodes) { received == [[9]] })
    #expect(nodes[0].payloadLimit == Configuration().payloadLimit - SealedFrame.overhead)
    #expect((nodes[0].transportCounters.layer?.opened ?? 0) > 0)
  }

  @Test("the shortest datagrams can be sealed too, and limits are those of the wire")
  func limits() throws {
    let network = MemoryNetwork()
    let keys = try keys(0)
    var configuration = Configuration()
    configuration.datagramLimit = 512
    _ = try DrivenNode(transport: keys.wrap(network.bind()), configuration: configuration)
    configuration.datagramLimit = 511
    #expect(throws: ConfigurationError.self) {
      try DrivenNode(transport: keys.wrap(network.bind()), configuration: configuration)
    }
  }
}
