// A blocking connection to a server of Redis' protocol on loopback.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// A client that sends commands, and counts the bytes of replies whose length it knows.
final class RedisConnection {
  private let descriptor: Int32
  private var buffer: [UInt8] = [UInt8](repeating: 0, count: 256 << 10)

  /// Connects, and retries for some seconds while the server starts.
  init(port: UInt16) throws {
    let server: Endpoint = try Endpoint("127.0.0.1:\(port)")
    var connected: Int32 = -1
    for _ in 0..<500 where connected < 0 {
      let attempt: Int32 = StreamSockets.open(from: server, to: server)
      System.sleep(nanoseconds: 10_000_000)
      if StreamSockets.isConnected(attempt) { connected = attempt } else { close(attempt) }
    }
    guard connected >= 0 else { throw BenchmarkError("nothing listens at port \(port)") }
    descriptor = connected
    _ = fcntl(descriptor, F_SETFL, 0)
    // A `timeval` of 30 s.
    var limit: (Int, Int) = (30, 0)
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout.size(ofValue: limit)))
  }

  deinit { close(descriptor) }

  /// Returns a command or a message on the wire.
  static func encode(_ words: [String]) -> [UInt8] {
    Array(("*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()).utf8)
  }

  func send(_ bytes: [UInt8]) throws {
    guard write(descriptor, bytes, bytes.count) == bytes.count else {
      throw BenchmarkError("a server has closed")
    }
  }

  /// Sends a command, and returns its short reply.
  @discardableResult
  func call(_ words: String...) throws -> String {
    try send(Self.encode(words))
    let count: Int = read(descriptor, &buffer, buffer.count)
    return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
  }

  /// Reads once, and returns the number of bytes.
  func receive() throws -> Int {
    let count: Int = read(descriptor, &buffer, buffer.count)
    guard count > 0 else { throw BenchmarkError("a server has closed, or is silent") }
    return count
  }

  /// Reads exactly so many bytes.
  func skip(_ count: Int) throws {
    var missing: Int = count
    while missing > 0 {
      let received: Int = read(descriptor, &buffer, min(missing, buffer.count))
      guard received > 0 else { throw BenchmarkError("\(missing) bytes did not arrive") }
      missing -= received
    }
  }
}
