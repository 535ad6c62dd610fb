import Foundation
import Grapevine
import TestSupport
import Testing

@Suite("Resources that leave releases", .timeLimit(.minutes(5)))
struct LeaveTests {
  @Test(arguments: [GossipNode.Configuration.Transport.udp, .tcp, .udpOrTCP])
  func `a new node takes the port of one that has just left`(kind: GossipNode.Configuration.Transport)
    async throws
  {
    var configuration = GossipNode.Configuration(bind: reservedAddress())
    // Otherwise each join would first wait for former members.
    (configuration.transport, configuration.waitsUntilReady) = (kind, false)
    var node = try await GossipNode(configuration)
    for _ in 0..<60 {
      try await node.join()
      await node.leave()
      node = try await GossipNode(configuration)
    }
  }

  @Test func `the port of a node that was dropped is free soon`() async throws {
    let address = try await GossipNode(.init(bind: reservedAddress())).localEndpoint.text
    #expect(await eventually { (try? await GossipNode(.init(bind: address))) != nil })
  }

  #if os(Linux)
    @Test func `a node that has left holds no descriptor`() async {
      await #expect(processExitsWith: .success) {
        // Threads of the runtime read files of the kernel now and then, and open a timerfd whenever they first need one. A node
        // opens none.
        func descriptors() throws -> [String] {
          try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")
            .compactMap { try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)") }
            .filter { !$0.hasPrefix("/proc/") && !$0.hasPrefix("/sys/") && !$0.hasSuffix("[timerfd]") }
            .sorted()
        }
        var configuration = GossipNode.Configuration(bind: "127.0.0.1:0")
        configuration.transport = .udpOrTCP
        // The runtime opens descriptors of its own for its first timer.
        try await Task.sleep(for: .milliseconds(1))
        let before = try descriptors()
        let node = try await GossipNode(configuration)
        try await node.join()
        await node.leave()
        #expect(try descriptors() == before)
        #expect(await node.lifecycle == .destroyed)
      }
    }
  #endif

  @Test func `every sequence that is requested after leave ends`() async throws {
    let node = try await TestCluster.bootstrapped().founder
    await node.leave()
    #expect(await node.events().reduce([]) { $0 + [$1] } == [.lifecycle(.destroyed)])
    #expect(await count(node.messages) + count(node.allMessages) + count(node.topic("news")) == 0)
    #expect(await count(node.directMessages) + count(node.questions) + count(node.transfers) == 0)
    #expect(await count(node.members.events) + count(node.notices) + count(node.tuples.changes) == 0)
    #expect(await count(node.members.watch().events) == 0)
  }

  @Test func `the counters of a node stay readable after leave`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let node = try await cluster.start("web")
    async let first: Void = node.leave()
    await node.leave()
    await first
    #expect(await node.statistics.transport.datagramsSent > 0)
  }

  private func count(_ sequence: some AsyncSequence<some Any, Never>) async -> Int {
    await sequence.reduce(0) { count, _ in count + 1 }
  }
}
