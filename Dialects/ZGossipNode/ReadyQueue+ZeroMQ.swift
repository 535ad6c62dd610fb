// Many ZeroMQ sockets behind one descriptor, for an event loop that watches one.

import GrapevinePlatform
import GrapevineTransport
import ZeroMQ

extension ReadyQueue {
  /// Watches a socket, which must be removed before it is closed.
  func add(_ socket: ZeroMQSocket, tag: UInt32) throws(ZeroMQError) {
    guard add(try socket.descriptor, tag: UInt64(tag), readable: true, writable: false) else {
      throw .system(call: "watching a socket", error: errno)
    }
  }

  func remove(_ socket: ZeroMQSocket) {
    guard let watched = try? socket.descriptor else { return }
    // On Darwin, only closing a descriptor ends its watch, and ZeroMQ closes it later on another thread.
    change(watched, tag: 0, readable: false, writable: false)
    remove(watched)
  }
}
