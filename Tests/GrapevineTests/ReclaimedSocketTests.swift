// A socket that the system has taken away, as iOS does from a suspended app.

import Foundation
import TestSupport
import Testing

@testable import Grapevine

@Suite(.timeLimit(.minutes(5)))
struct ReclaimedSocketTests {
  @Test func `a node whose socket was shut down binds a new one, and receives again`() async throws {
    let (node, other) = (
      try await GossipNode(.init(bind: reservedAddress())), try await GossipNode(.init(bind: "127.0.0.1:0"))
    )
    try await node.join()
    try await other.join(node.localEndpoint.text)
    // Linux fails with ENOTCONN for a socket without a peer, but shuts it down all the same; sending then fails with EPIPE.
    _ = await node.withClient { $0.socket.map { shutdown($0.fileDescriptor, Int32(SHUT_RDWR)) } }
    try await node.broadcast("out")
    #expect(await other.messages.first { _ in true }?.text == "out")
    try await other.broadcast("in")
    #expect(await node.messages.first { _ in true }?.text == "in")
    #if os(Linux)
      #expect(await node.statistics.transport.lastSendError == EPIPE)
    #endif
  }
}
