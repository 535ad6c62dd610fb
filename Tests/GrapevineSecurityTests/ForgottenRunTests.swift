// Nodes whose replay windows are full.

import Grapevine
import Synchronization
import TestSupport
import Testing

@testable import GrapevineSecurity

/// Keys that record the sealed datagrams which a node sends to one address.
private final class Tape: DatagramLayer {
  let overhead = SealedFrame.overhead
  let keys: ClusterKeys
  let destination: Endpoint
  let frames = Mutex<[[UInt8]]>([])

  init(_ keys: ClusterKeys, to destination: Endpoint) { (self.keys, self.destination) = (keys, destination) }

  func wrap(_ transport: any DatagramTransport) throws -> any DatagramTransport {
    try keys.wrap(TapedTransport(transport, self))
  }
}

private final class TapedTransport: TransportAround {
  let tape: Tape

  init(_ inner: any DatagramTransport, _ tape: Tape) {
    self.tape = tape
    super.init(inner)
  }

  override func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    for index in first..<buffer.count where buffer.record(index).destination == tape.destination {
      let frame = Array(buffer.bytes(index))
      tape.frames.withLock { $0.append(frame) }
    }
    return inner.send(buffer, from: first)
  }
}

@Suite(.timeLimit(.minutes(5)))
struct ForgottenRunTests {
  private let keys: ClusterKeys

  init() throws { keys = try ClusterKeys(keyring: keyring(0), senders: 3) }

  private func start(
    _ name: String, through contact: GossipNode? = nil, at address: String = "127.0.0.1:0",
    layer: (any DatagramLayer)? = nil
  ) async throws -> GossipNode {
    var configuration = GossipNode.Configuration(
      bind: address, keys: layer ?? keys, joinTimeout: .seconds(60))
    configuration.core.membership?.name = name
    let node = try await GossipNode(configuration)
    try await node.join(contact.map { [$0.localEndpoint.text] } ?? [])
    return node
  }

  /// Lets runs join and leave, one after the other.
  private func churn(_ runs: Range<Int>, at nodes: [GossipNode]) async throws {
    for run in runs {
      let guest = try await start("guest \(run)", through: nodes[0])
      for node in nodes { #expect(await eventually { await node.members.counts.alive == nodes.count + 1 }) }
      await guest.leave()
      for node in nodes { #expect(await eventually { await node.members.counts.alive == nodes.count }) }
    }
  }

  private func count(_ name: String, at node: GossipNode) async -> UInt64 {
    await node.statistics[name] ?? .max
  }

  @Test func `members admit more runs than their windows hold, and stay one cluster`() async throws {
    let first = try await start("first")
    let second = try await start("second", through: first)
    try await churn(0..<10, at: [first, second])
    #expect(await count("sealing.runsForgotten", at: first) == 8)
    #expect(await count("sealing.refusedSenders", at: first) == 0)
    try await second.broadcast("still here")
    #expect(await first.messages.first { _ in true }?.text == "still here")
    for node in [second, first] { await node.leave() }
  }

  @Test func `two members with full windows meet`() async throws {
    let nodes = [try await start("first"), try await start("second")]
    try await churn(0..<4, at: [nodes[0]])
    try await churn(4..<8, at: [nodes[1]])
    await nodes[1].meet([nodes[0].localEndpoint])
    for node in nodes { #expect(await eventually { await node.members.counts.alive == 2 }) }
    for node in nodes { await node.leave() }
  }

  @Test func `the recorded frames of a forgotten run have no effect, whatever their kind`() async throws {
    let node = try await start("node")
    // The recorded run has to answer a question, so the tape has that answer too.
    try await churn(0..<3, at: [node])
    let (tape, address) = (Tape(keys, to: node.localEndpoint), reservedAddress())
    let recorded = try await start("recorded", through: node, at: address, layer: tape)
    try await recorded.broadcast("once")
    try await recorded.tuples.publish("key", "value")
    try await recorded.send("once", to: node.identity)
    await recorded.leave()
    try await churn(3..<6, at: [node])

    let reader = try Member(keys: keyring(0), sender: 1)
    var frames = tape.frames.withLock { $0 }
    var payloads = frames.compactMap { reader.payload($0) }
    #expect(Set(payloads.map { $0[0] }) == Set("Ggmd".utf8))
    #expect(Set(payloads.filter { $0[0] == 0x47 }.map { $0[5] }).isSuperset(of: [1, 2, 3]))
    // ACCEPT, REFUSE and SHUFFLEREPLY, which a run that only joins does not send.
    for kind in 4...6 as ClosedRange<UInt8> {
      payloads.append([0x47, 0, 0, 0, 0, kind] + [UInt8](repeating: 1, count: 18))
      frames.append(try reader.seal(payloads[payloads.count - 1]))
    }
    let greetings = UInt64(payloads.count { $0[0] == 0x47 && $0[5] == 1 })

    let before = await node.statistics
    func growth(_ name: String) async -> UInt64 { await count(name, at: node) - (before[name] ?? 0) }
    let socket = try UDPTransport(bind: address)
    for frame in frames {
      var buffer = DatagramBuffer(datagrams: 1, datagramLimit: 2_048)
      buffer.nextDatagram().copyBytes(from: frame)
      buffer.commit(length: frame.count, to: node.localEndpoint)
      #expect(socket.send(buffer, from: 0) == 1)
    }
    #expect(await eventually { await growth("transport.datagramsReceived") >= frames.count })
    // Only HELLO reaches the core, which answers it and keeps nothing.
    #expect(await growth("sealing.refusedUnproven") == UInt64(frames.count) - greetings)
    for name in ["sealing.runsForgotten", "deliveries", "tuplesAccepted"] {
      #expect(await growth(name) == 0, "\(name)")
    }
    #expect(await node.neighbours.isEmpty)
    #expect(await node.members.counts.alive == 1)
    await node.leave()
  }
}
