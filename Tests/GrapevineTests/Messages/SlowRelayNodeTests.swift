// A slow consumer that is another member's only route, with real sockets and the library's own back pressure.

import GrapevineTransport
import Synchronization
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite(.timeLimit(.minutes(5)))
struct SlowRelayNodeTests {
  /// Drops the datagrams of some senders.
  private struct Firewall: DatagramLayer {
    let blocks: @Sendable (Endpoint) -> Bool
    var overhead: Int { 0 }

    func wrap(_ transport: any DatagramTransport) -> any DatagramTransport { Filter(transport, self) }
  }

  private final class Filter: TransportAround {
    private let firewall: Firewall

    init(_ inner: any DatagramTransport, _ firewall: Firewall) {
      self.firewall = firewall
      super.init(inner)
    }

    override func isTruncated(_ index: Int) -> Bool { firewall.blocks(source(index)) }
  }

  private func node(
    at address: String = "127.0.0.1:0", blocking blocks: @escaping @Sendable (Endpoint) -> Bool
  )
    async throws -> GossipNode
  {
    var configuration = GossipNode.Configuration(bind: address)
    (configuration.core.slowMemberLimit, configuration.core.keptBytes) = (.seconds(1), 256 << 20)
    configuration.layer = Firewall(blocks: blocks)
    return try await GossipNode(configuration)
  }

  @Test func `a member behind a reader at half the senders' speed keeps up, and that reader loses nothing`()
    async throws
  {
    let port = reservedPort()
    let relay = try await node { _ in false }
    try await relay.join()
    let route = relay.localEndpoint.port
    let (sender, other) = (try await node { $0.port == port }, try await node { $0.port == port })
    let behind = try await node(at: "127.0.0.1:\(port)") { $0.port != route }
    for node in [sender, other, behind] { try await node.join([relay.localEndpoint.text]) }
    #expect(await eventually { await sender.neighbours.count == 2 })

    let count = 48_000
    let sent = Atomic(0)
    let read = Atomic(0)
    let isSlow = Atomic(true)
    let reading = Task {
      for await message in relay.messages {
        let number = read.add(1, ordering: .relaxed).newValue
        #expect(message.sequence == number)
        if number == count { return }
        guard number.isMultiple(of: 20), isSlow.load(ordering: .relaxed) else { continue }
        // On a busy machine the sender is slower, and so is this reader.
        let isAhead = number > max(count / 3, sent.load(ordering: .relaxed) * 2 / 3)
        try await Task.sleep(for: .milliseconds(isAhead ? 200 : 10))
      }
    }
    for number in 1...count {
      try await sender.broadcast([UInt8](repeating: 7, count: 1_000), order: .fifo)
      sent.store(number, ordering: .relaxed)
      if number.isMultiple(of: 40) { try await Task.sleep(for: .milliseconds(10)) }
    }
    #expect(await eventually { await behind.statistics.core.deliveries == count })
    // Without the queue, the relay's reader would trail by 8 MiB at most.
    #expect(read.load(ordering: .relaxed) < count - 12_000)
    isSlow.store(false, ordering: .relaxed)
    try await reading.value
    #expect(read.load(ordering: .relaxed) == count)
    for node in [behind, sender, other, relay] { await node.leave() }
  }
}
