// Streams over a network through which nothing comes for a while.

import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineTransport

@Suite("Streams: a network that is cut", .timeLimit(.minutes(5)))
struct CutNetworkTests {
  @Test(
    "a stalled connection is closed, and a new one is opened when the network recovers",
    .enabled(if: PrivateNetwork.obstacle == nil, "\(PrivateNetwork.obstacle ?? "")"))
  func cut() throws {
    let network = try PrivateNetwork()
    let place = try StreamPlace(.tcp)
    let nodes = try network.inside { () throws -> [StreamTransport] in
      try (0..<2).map { _ in try place.transport { $0.stallTimeout = .milliseconds(500) } }
    }
    // Both open connections from within, so all that follows is in the network too.
    let bench = Bench(nodes)
    let target = nodes[1].localEndpoint
    try network.inside {
      nodes[0].send([[1]], to: target)
      #expect(bench.drive { bench.bytes(1) == [[1]] })
      try network.cut(true)
      nodes[0].send([[2]], to: target)
      #expect(bench.drive { nodes[0].streams.stalled == 1 })
      try network.cut(false)
      #expect(
        bench.drive {
          nodes[0].send([[3]], to: target)
          return bench.bytes(1).contains([3])
        })
    }
    #expect(nodes[0].streams.opened == 2)
  }
}
