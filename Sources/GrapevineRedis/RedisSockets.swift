// The sockets of a server's clients.

import GrapevineBacklog
import GrapevineCore
import GrapevineTransport

/// Accepts, reads and writes connections without waiting. One thread uses it.
final class RedisSockets {
  private struct Connection {
    let descriptor: Int32
    var isWatched: Bool = true
  }

  private let queue: ReadyQueue
  private var listeners: [Int32]
  private var connections: [Int: Connection] = [:]
  private var buffer: [UInt8] = []
  /// When to accept connections again, after the system has had no descriptor for one.
  private(set) var nextDeadline: Instant = .never

  /// The tag of the first listener. Clients have their numbers.
  private static let listenerTag: UInt64 = 1 << 63
  /// The descriptors that stay free for the disk and the control socket. Chosen here.
  private static let spareDescriptors: Int = 64
  /// The time without traffic after which the system probes a connection. Source: `tcp-keepalive` of Redis.
  private static let idleSeconds: Int32 = 300

  init(listeners: [Int32]) throws(TransportError) {
    (self.listeners, queue) = (listeners, try ReadyQueue())
    // For a longer backlog: all clients of a server reconnect at once.
    for listener in listeners { _ = StreamSockets.startListening(listener) }
  }

  /// Readable while a socket is ready.
  var descriptor: Int32 { queue.descriptor }

  func startAccepting() {
    for (index, listener) in listeners.enumerated() {
      _ = queue.add(listener, tag: Self.listenerTag + UInt64(index), readable: true, writable: false)
    }
  }

  func stopAccepting() {
    for listener in exchange(&listeners, with: []) {
      queue.remove(listener)
      StreamSockets.shut(listener)
    }
  }

  func advance(now: Instant) {
    guard now >= nextDeadline else { return }
    nextDeadline = .never
    setAccepting(true)
  }

  private func setAccepting(_ isOn: Bool) {
    for (index, listener) in listeners.enumerated() {
      queue.change(listener, tag: Self.listenerTag + UInt64(index), readable: isOn, writable: false)
    }
  }

  /// Passes new connections, bytes and room to a server.
  func poll(for server: RedisServer, report: (String) -> Void) {
    for index in 0..<queue.look() {
      let event: ReadyQueue.Event = queue.event(index)
      guard event.tag < Self.listenerTag else {
        accept(on: listeners[Int(event.tag - Self.listenerTag)], for: server, report: report)
        continue
      }
      if event.writable { server.didDrain(Int(event.tag)) }
      if event.readable { read(Int(event.tag), for: server) }
    }
  }

  private func accept(on listener: Int32, for server: RedisServer, report: (String) -> Void) {
    for _ in 0..<32 {
      let (socket, peer): (Int32, Endpoint?) = StreamSockets.accept(on: listener)
      guard socket >= 0 else {
        guard StreamSockets.isShortage(-socket) else { return }
        report("Redis clients cannot connect: \(SystemCalls.text(ofError: -socket))")
        nextDeadline = server.now + 1_000_000_000
        return setAccepting(false)
      }
      let isLast: Bool = OpenFiles.isOneOfLast(socket, leaving: Self.spareDescriptors)
      if isLast {
        server.counted.connectionsRefused += 1
        report(
          "a Redis client was refused: the agent may open no more files. Raise 'ulimit -n', or LimitNOFILE=")
      }
      guard !isLast, let id = server.connect(peer: peer?.text ?? "local") else {
        Array("-ERR max number of clients reached\r\n".utf8).withUnsafeBytes { _ = send($0, on: socket) }
        StreamSockets.shut(socket)
        continue
      }
      prepare(socket, isTCP: peer != nil, server.rules)
      connections[id] = Connection(descriptor: socket)
      if !queue.add(socket, tag: UInt64(id), readable: true, writable: false) { server.didEnd(id) }
    }
  }

  private func prepare(_ socket: Int32, isTCP: Bool, _ rules: RedisRules) {
    guard isTCP else {
      return StreamSockets.limitBuffer(of: socket, isSending: true, to: RedisRules.unixBufferBytes)
    }
    StreamSockets.keepAlive(socket, after: Self.idleSeconds)
    StreamSockets.limitUnsent(of: socket, to: RedisRules.unsentBytes)
    guard rules.memory < BacklogMeter.defaultLimit else { return }
    StreamSockets.limitBuffer(of: socket, isSending: false, to: RedisRules.receiveBufferBytes)
  }

  private func read(_ id: Int, for server: RedisServer) {
    let size: Int = server.readSize(of: id)
    guard size > 0, let socket = connections[id]?.descriptor else { return }
    if buffer.isEmpty { buffer = [UInt8](repeating: 0, count: RedisServer.readLimit) }
    buffer.withUnsafeMutableBytes { buffer in
      let count: Int = buffer.baseAddress.map { StreamSockets.receive(socket, into: $0, room: size) } ?? 0
      if count > 0 { return server.receive(UnsafeRawBufferPointer(rebasing: buffer[..<count]), from: id) }
      if !StreamSockets.isTransient(-count) { server.didEnd(id) }
    }
  }

  /// See `RedisHost`.
  func write(_ bytes: UnsafeRawBufferPointer, to id: Int) -> Int? {
    connections[id].flatMap { send(bytes, on: $0.descriptor) }
  }

  private func send(_ bytes: UnsafeRawBufferPointer, on socket: Int32) -> Int? {
    let count: Int = StreamSockets.send(socket, bytes, UnsafeRawBufferPointer(start: nil, count: 0))
    return count >= 0 ? count : StreamSockets.isTransient(-count) ? 0 : nil
  }

  /// A connection that waits for nothing leaves the queue, which would report its end at every poll (epoll_ctl(2)).
  func watch(_ id: Int, reading: Bool, writing: Bool) {
    guard let connection = connections[id] else { return }
    let (socket, tag): (Int32, UInt64) = (connection.descriptor, UInt64(id))
    connections[id]?.isWatched = reading || writing
    guard connection.isWatched else {
      _ = queue.add(socket, tag: tag, readable: reading, writable: writing)
      return
    }
    queue.change(socket, tag: tag, readable: reading, writable: writing)
    if !reading, !writing { queue.remove(socket) }
  }

  func bufferedBytes(of id: Int) -> Int {
    connections[id].map { StreamSockets.bufferedBytes(of: $0.descriptor) } ?? 0
  }

  func close(_ id: Int, discards: Bool) {
    guard let connection = connections.removeValue(forKey: id) else { return }
    if discards { StreamSockets.discardOnClose(connection.descriptor) }
    queue.remove(connection.descriptor)
    StreamSockets.shut(connection.descriptor)
  }
}
