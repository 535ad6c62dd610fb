// A node without a key stays on its own machine.

import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@testable import Grapevine

@Suite("Nodes without a key", .timeLimit(.minutes(5)))
struct KeylessNodeTests {
  @Test func `the default address is on loopback, unless the node is insecure`() async throws {
    #expect(try await GossipNode().localEndpoint.isLoopback)
    #expect(try await GossipNode(.init(name: "web")).localEndpoint.isLoopback)
    var configuration = GossipNode.Configuration()
    configuration.isInsecure = true
    let open = try await GossipNode(configuration)
    #expect(open.localEndpoint.ipv4 == 0 && open.isOpenToNetwork)
  }

  @Test(arguments: [GossipNode.Configuration.Transport.udp, .tcp, .udpOrTCP])
  func `a network address is refused, and the error names both remedies`(
    transport: GossipNode.Configuration.Transport
  ) async throws {
    var configuration = GossipNode.Configuration(bind: "0.0.0.0:0")
    configuration.transport = transport
    let error = try await #require(throws: NetworkExposure.self) { try await GossipNode(configuration) }
    #expect(error.description.contains("GrapevineSecurity") && error.description.contains("isInsecure"))
  }

  @Test func `an advertised address on a network is refused`() async throws {
    await #expect(throws: NetworkExposure.self) { try await GossipNode(.init(advertise: "192.0.2.1:7946")) }
  }

  @Test(arguments: ["192.0.2.1:7946", "/ip4/192.0.2.1/udp/7946", "lan"])
  func `a seed on a network is refused`(seed: String) async throws {
    let node = try await GossipNode()
    await #expect(throws: NetworkExposure.self) { try await node.join("127.0.0.1:9", seed) }
  }

  @Test func `a seed whose name leads to a network is refused`() throws {
    let remote = try Endpoint("192.0.2.1:7946")
    let search = ContactSearch(fixed: [], names: ["seed:7946"], isConfined: true, wake: {}) { _ in [remote] }
    #expect(blockUntil { search.advance(now: Instant(), .joining) == nil && search.exposure != nil })
  }

  @Test func `a driven node follows the same rule`() throws {
    #expect(throws: NetworkExposure.self) { try DrivenNode(bind: "0.0.0.0:0") }
    #expect(throws: NetworkExposure.self) { try DrivenNode(transport: UDPTransport(bind: "0.0.0.0:0")) }
    var configuration = Configuration()
    configuration.isInsecure = true
    _ = try DrivenNode(bind: "0.0.0.0:0", configuration: configuration)
  }
}
