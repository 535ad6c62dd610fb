import Foundation
import Testing

@testable import ZeroMQ

/// Waits for something about some sockets to become true, for ten seconds at most.
func eventually(_ sockets: [ZeroMQSocket], _ condition: () throws -> Bool) throws -> Bool {
  var waits: [pollfd] = try sockets.map { pollfd(fd: try $0.descriptor, events: Int16(POLLIN), revents: 0) }
  let end = ContinuousClock.now + .seconds(60)
  while ContinuousClock.now < end {
    // The condition may consume a socket's signal, so the wait is short.
    if try condition() { return true }
    poll(&waits, nfds_t(waits.count), 20)
  }
  return false
}

/// The next message, for which it waits.
func next(_ socket: ZeroMQSocket) throws -> (parts: Int, bytes: [UInt8]) {
  var result: (Int, [UInt8])?
  _ = try eventually([socket]) {
    guard let parts = try socket.receive() else { return false }
    result = (parts, Array(socket.message))
    return true
  }
  return try #require(result, "no message came")
}

/// Sends, waiting for room.
func send(_ text: String, _ socket: ZeroMQSocket, to peer: [UInt8]? = nil) throws {
  let isSent = try eventually([socket]) {
    try Array(text.utf8).withUnsafeBytes { bytes in
      guard let peer else { return try socket.send(bytes) == .sent }
      return try peer.withUnsafeBytes { try socket.send(bytes, to: $0) == .sent }
    }
  }
  #expect(isSent, "nothing could be sent")
}

/// The next event of the given kind, for which it waits.
func event(_ monitor: ZeroMQMonitor, _ isWanted: (ZeroMQMonitorEvent) -> Bool) throws -> ZeroMQMonitorEvent? {
  var result: ZeroMQMonitorEvent?
  _ = try eventually([monitor.socket]) {
    while let event = try monitor.next() {
      guard isWanted(event) else { continue }
      result = event
      return true
    }
    return false
  }
  return result
}
