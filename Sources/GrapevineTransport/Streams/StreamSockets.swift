// The system calls of streams: each returns minus the error number when it fails, and none of them waits.

import GrapevineCore
import GrapevinePlatform
#if os(Linux)
  import CGrapevineLinux
#endif

/// System calls for streams.
package enum StreamSockets {
  /// Connections that may wait to be accepted. Chosen here: Linux caps it at `net.core.somaxconn`, which is 4,096 by
  /// default.
  private static let backlog: Int32 = 1_024

  /// Begins to accept connections; returns 0 or minus the error number.
  package static func startListening(_ socket: Int32) -> Int32 {
    listen(socket, backlog) == 0 ? 0 : -errno
  }

  /// Accepts one pending connection; returns it with the peer's address.
  package static func accept(on listener: Int32) -> (descriptor: Int32, peer: Endpoint?) {
    let (socket, peer): (Int32, Endpoint?) = Endpoint.read { OpenDescriptor.connection(at: listener, $0, $1) }
    guard socket < 0 || prepare(socket) else {
      close(socket)
      return (-EINVAL, nil)
    }
    return (socket, peer)
  }

  /// Begins to connect from an address of this machine. Returns a descriptor, even before the connection is
  /// established.
  package static func open(from local: Endpoint, to remote: Endpoint, isStream: Bool = true) -> Int32 {
    var source = local
    source.port = 0
    guard let socket = try? BoundSocket(bind: source, isStream: isStream) else { return -EADDRNOTAVAIL }
    guard !isStream || prepare(socket.descriptor) else { return -EINVAL }
    let descriptor = socket.descriptor
    let error: Int32 = remote.withSocketAddress(family: socket.family) {
      connect(descriptor, $0, $1) == 0 ? 0 : errno
    }
    guard error == 0 || error == EINPROGRESS else { return -error }
    return socket.release()
  }

  /// Begins to connect to the Unix socket at a path, as `open(from:to:)` does. Fails when the backlog there
  /// is full, since the system does not signal when it has room.
  static func open(path: String) -> Int32 {
    guard let socket = try? BoundSocket(unix: nil) else { return -EMFILE }
    guard prepare(socket.descriptor) else { return -EINVAL }
    let descriptor = socket.descriptor
    let error = UnixPath.with(path) { connect(descriptor, $0, $1) == 0 ? 0 : errno }
    guard error == 0 || error == EINPROGRESS else { return -error }
    return socket.release()
  }

  /// Sets the timeout after which the system closes a TCP connection with unacknowledged bytes: tcp(7),
  /// TCP_USER_TIMEOUT.
  ///
  /// By default it would retry for up to 20 minutes, with pauses of up to 2 minutes in which nothing is sent
  /// even when the network has recovered.
  static func limitSilence(of socket: Int32, to limit: Duration) {
    let milliseconds = max(1, limit.asNanoseconds / 1_000_000)
    #if os(Linux)
      SystemCalls.set(socket, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, to: Int32(clamping: milliseconds))
    #else
      let seconds = Int32(clamping: (milliseconds + 999) / 1_000)
      SystemCalls.set(socket, Int32(IPPROTO_TCP), TCP_RXT_CONNDROPTIME, to: seconds)
    #endif
  }

  /// Has the system probe an idle TCP connection, so that one whose peer has vanished ends: tcp(7), TCP_KEEPIDLE.
  package static func keepAlive(_ socket: Int32, after seconds: Int32) {
    SystemCalls.set(socket, SOL_SOCKET, SO_KEEPALIVE, to: 1)
    #if os(Linux)
      SystemCalls.set(socket, Int32(IPPROTO_TCP), TCP_KEEPIDLE, to: seconds)
    #else
      SystemCalls.set(socket, Int32(IPPROTO_TCP), TCP_KEEPALIVE, to: seconds)
    #endif
  }

  /// Returns the error of an attempt to connect; 0 when it succeeded.
  static func outcome(of socket: Int32) -> Int32 {
    var error: Int32 = 0
    var length = socklen_t(MemoryLayout<Int32>.size)
    let result = getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &length)
    return result == 0 ? error : errno
  }

  /// Whether the other end has accepted the connection: getpeername(2), ENOTCONN.
  package static func isConnected(_ socket: Int32) -> Bool {
    Endpoint.read { getpeername(socket, $0, $1) }.result == 0
  }

  /// Receives up to `room` bytes; 0 at the end of the stream.
  package static func receive(_ socket: Int32, into memory: UnsafeMutableRawPointer, room: Int) -> Int {
    let length = recv(socket, memory, room, 0)
    return length >= 0 ? length : -Int(errno)
  }

  /// Sends as much of two pieces as the system accepts.
  package static func send(_ socket: Int32, _ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer)
    -> Int
  {
    var parts = (
      iovec(iov_base: UnsafeMutableRawPointer(mutating: first.baseAddress), iov_len: first.count),
      iovec(iov_base: UnsafeMutableRawPointer(mutating: second.baseAddress), iov_len: second.count)
    )
    return withUnsafeMutableBytes(of: &parts) { bytes in
      var message = msghdr()
      message.msg_iov = bytes.baseAddress?.assumingMemoryBound(to: iovec.self)
      message.msg_iovlen = second.isEmpty ? 1 : 2
      let length = sendmsg(socket, &message, SystemCalls.noSignal)
      return length >= 0 ? length : -Int(errno)
    }
  }

  /// Ends a connection, or listening, and closes the descriptor.
  ///
  /// Closing alone ends nothing while a forked child has a copy of the descriptor (close(2)); `shutdown` does.
  package static func shut(_ socket: Int32) {
    _ = shutdown(socket, Int32(SHUT_RDWR))
    close(socket)
  }

  /// Whether an error only means that nothing can be sent or received right now.
  package static func isTransient(_ error: Int) -> Bool {
    error == Int(EAGAIN) || error == Int(EWOULDBLOCK) || error == Int(EINTR)
  }

  /// Whether an error of `accept` means that there are no descriptors or memory left.
  package static func isShortage(_ error: Int32) -> Bool {
    error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM
  }

  /// Whether an error of `accept` concerns the one connection alone, so that the next can be accepted.
  static func isOfOne(_ error: Int32) -> Bool {
    error == ECONNABORTED || error == EINTR || error == EPROTO || error == EINVAL
  }

  private static func prepare(_ socket: Int32) -> Bool {
    // Frames are put together here, so that waiting for more would only delay them.
    SystemCalls.set(socket, Int32(IPPROTO_TCP), TCP_NODELAY, to: 1)
    return SystemCalls.prepare(socket)
  }
}
