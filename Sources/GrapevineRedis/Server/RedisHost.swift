// What a server needs from outside: connections, and the cluster.

/// The sockets and the node of a `RedisServer`. No function calls the server back before it returns.
protocol RedisHost: AnyObject {
  /// Sends as many bytes as the connection accepts now, and returns their number; nil when it is broken.
  func write(_ bytes: UnsafeRawBufferPointer, to client: Int) -> Int?
  /// Sets whether the server wants a client's bytes, and whether it waits for room to write.
  func watch(_ client: Int, reading: Bool, writing: Bool)
  /// Returns the bytes in the system's buffers of a connection.
  func bufferedBytes(of client: Int) -> Int
  /// - Parameter discards: Whether the system's buffers are dropped at once.
  func close(_ client: Int, discards: Bool)
  /// Broadcasts a message if the node accepts it at once.
  func tryPublishing(_ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer) -> Bool
  /// Broadcasts a message when the node accepts it, and then calls `didPublish`.
  func publish(_ payload: [UInt8], topic: [UInt8])
  /// Asks the other agents for their subscribers, and then calls `didCount`.
  func countSubscribers(of topics: [[UInt8]], ticket: Int)
  /// Logs a problem. The text may contain a client's bytes.
  func report(_ text: String)
}
