// Descriptors of which a forked child has a copy: the system does not end them when this process closes its own.

import GrapevineCore
import GrapevinePlatform
import TestSupport
import Testing

@testable import GrapevineTransport

@Suite("Streams: copies that a forked child has", .timeLimit(.minutes(5)))
struct ForkedCopyTests {
  @Test(
    "a connection that is closed ends for its peer, and does not keep the loop awake",
    arguments: StreamKind.allCases)
  func connection(kind: StreamKind) throws {
    let place = try StreamPlace(kind)
    let target = try place.transport()
    let bench = Bench([target])
    let peer = RawPeer(to: target.localEndpoint, in: place)
    peer.send(RawPeer.hello(port: 1_234))
    #expect(bench.drive { target.streams.accepted == 1 })
    let copy = dup(try #require(target.slots.compactMap(\.self).first).descriptor)
    defer { close(copy) }
    let tooLong: [UInt8] = [0x08, 0x01]
    peer.send(tooLong)
    #expect(bench.drive { target.streams.refusedFrames == 1 && peer.isClosed })
    bench.step()
    #expect(!isReadable(target.fileDescriptor, milliseconds: 0))
  }

  @Test("a released transport frees its port")
  func listener() throws {
    let place = try StreamPlace(.tcp)
    let port = reservedPort()
    var first: StreamTransport? = try place.transport(port)
    let copy = dup(first?.listener ?? -1)
    defer { close(copy) }
    first = nil
    let second = try place.transport(port)
    #expect(second.localEndpoint.port == port)
  }
}
