// What binding an `ipc` endpoint does to the file at its path.

import DialectTestSupport
import Foundation
import Testing
import ZeroMQ

@Suite("ZeroMQ: the file of an ipc endpoint")
struct SocketFileTests {
  let context: ZeroMQContext
  let place = endpoint("ipc")
  var path: String { String(place.dropFirst("ipc://".count)) }

  init() throws { context = try ZeroMQContext() }

  func socket(_ kind: ZeroMQSocket.Kind) throws -> ZeroMQSocket {
    let socket = try ZeroMQSocket(kind, in: context)
    try socket.setLinger(milliseconds: 0)
    return socket
  }

  @Test("a live socket is refused, and new clients still reach its owner")
  func live() throws {
    defer { forget(place) }
    let (first, second, client) = (try socket(.router), try socket(.router), try socket(.dealer))
    try first.bind(place)
    #expect(throws: ZeroMQError.addressInUse(place)) { try second.bind(place) }
    try client.connect(place)
    try send("hello", client)
    #expect(try next(first).bytes == Array("hello".utf8))
  }

  @Test("a file that is not a socket is refused and keeps its content")
  func file() throws {
    defer { forget(place) }
    try "notes".write(toFile: path, atomically: false, encoding: .utf8)
    let error = #expect(throws: ZeroMQError.self) { try socket(.router).bind(place) }
    #expect(
      error?.description.hasPrefix("bind to \(place) failed: the path exists and is not a socket") == true)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == "notes")
  }

  @Test("a stale socket is replaced, even right after its owner unbound it")
  func stale() throws {
    defer { forget(place) }
    let (first, second, client) = (try socket(.router), try socket(.router), try socket(.dealer))
    try first.unbind(try first.bind(place))
    try second.bind(place)
    try client.connect(place)
    try send("hello", client)
    #expect(try next(second).bytes == Array("hello".utf8))
  }
}
