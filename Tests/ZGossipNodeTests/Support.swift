import GrapevineCore
import GrapevinePlatform
import TestSupport
import Testing
import ZGossip
import ZeroMQ

@testable import ZGossipNode

/// A node with short times, in a context that tests share.
func makeNode(_ change: (inout ZGossipNodeConfiguration) -> Void = { _ in }) throws -> ZGossipNode {
  var configuration = ZGossipNodeConfiguration()
  configuration.reconnect = .milliseconds(10)
  change(&configuration)
  return try ZGossipNode(configuration: configuration)
}

/// Waits until a node has a tuple.
func has(_ node: ZGossipNode, _ key: String, _ value: String?) async -> Bool {
  let value = value.map { Array($0.utf8) }
  return await eventually { await node.tuple(at: key)?.value == value }
}

/// A socket's other end that sends messages that no node of ours would.
final class Stranger {
  let socket: ZeroMQSocket
  /// The routing id of the receiver, on a ROUTER: the last sender.
  private var peer: [UInt8] = []

  init(_ kind: ZeroMQSocket.Kind) throws {
    socket = try ZeroMQSocket(kind, in: .shared)
    try socket.setLinger(milliseconds: 0)
    try socket.setReconnect(milliseconds: 10)
    if kind == .router { try socket.setRouterMandatory(true) }
  }

  func say(_ message: ZGossipMessage) throws {
    try withUnsafeTemporaryAllocation(byteCount: 1_024, alignment: 8) { buffer in
      let length = message.write(into: buffer)
      try say(Array(buffer[..<length]))
    }
  }

  func publish(_ key: String, _ value: String) throws {
    try Array(key.utf8).withUnsafeBytes { key in
      try Array(value.utf8).withUnsafeBytes { value in try say(.publish(key: key, value: value)) }
    }
  }

  func say(_ bytes: [UInt8]) throws {
    let end = ContinuousClock.now + .seconds(10)
    while ContinuousClock.now < end {
      let outcome = try bytes.withUnsafeBytes { bytes in
        try peer.withUnsafeBytes { try socket.send(bytes, to: socket.kind == .router ? $0 : nil) }
      }
      if outcome == .sent { return }
      var wait = pollfd(fd: try socket.descriptor, events: Int16(POLLIN), revents: 0)
      poll(&wait, 1, 10)
    }
    Issue.record("nothing could be sent")
  }

  func say(parts: [[UInt8]]) throws {
    #expect(try socket.send(parts: (socket.kind == .router ? [peer] : []) + parts) == .sent)
  }

  /// Its next message; nil when that takes longer than so many milliseconds.
  ///
  /// Gives the thread to others meanwhile: the message may depend on them.
  func hear(within milliseconds: Int = 60_000) async throws -> [UInt8]? {
    let end = ContinuousClock.now + .milliseconds(milliseconds)
    while ContinuousClock.now < end {
      if try socket.receive() != nil {
        if socket.kind == .router { peer = Array(socket.peer) }
        return Array(socket.message)
      }
      try await Task.sleep(for: .milliseconds(2))
    }
    return nil
  }

  /// The next tuple it hears, as `key=value`.
  func hearTuple() async throws -> String? {
    while let bytes = try await hear() {
      let text = try bytes.withUnsafeBytes { bytes -> String? in
        guard case .publish(let key, let value, _) = try ZGossipMessage(decoding: bytes) else { return nil }
        return String(decoding: key, as: UTF8.self) + "=" + String(decoding: value, as: UTF8.self)
      }
      if let text { return text }
    }
    return nil
  }

  /// Waits for a message of the given kind.
  func hears(_ kind: ZGossipKind) async throws -> Bool {
    while let bytes = try await hear() {
      if bytes.count > 2, bytes[2] == kind.rawValue { return true }
    }
    return false
  }
}
