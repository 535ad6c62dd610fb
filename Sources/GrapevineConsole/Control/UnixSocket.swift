// Unix sockets: the few calls that both ends of a control socket need, and messages to a service manager.

import GrapevinePlatform
import GrapevineTransport

/// Calls on Unix sockets, by default stream sockets. Those that can fail return the negated error number.
package enum UnixSocket {
  /// The longest path of a socket, in bytes: `sun_path` less the terminating zero; 107 on Linux, 103 on
  /// Darwin.
  package static let pathLimit = UnixPath.limit

  /// Refuses texts that cannot be the path of a socket.
  package static func check(path: String) throws(ControlFailure) {
    guard !path.isEmpty, !path.utf8.contains(0) else {
      throw ControlFailure("\(quoted(path)) is not a valid file name")
    }
    guard path.utf8.count <= pathLimit else {
      throw ControlFailure(
        "the path \(quoted(path)) has \(path.utf8.count) bytes; a socket's path has at most \(pathLimit)")
    }
  }

  /// Whether the other end is closed. One that only sends nothing more, as `socat` does, still reads.
  ///
  /// It sends no bytes, and so finds EPIPE (send(2)). Darwin's poll(2) reports POLLHUP for both.
  package static func hasHungUp(_ descriptor: Int32) -> Bool {
    var none: UInt8 = 0
    return sendto(descriptor, &none, 0, SystemCalls.noSignal, nil, 0) < 0
      && [EPIPE, ENOTCONN, ECONNRESET].contains(errno)
  }

  /// Returns a new socket that no child inherits.
  package static func make(forDatagrams: Bool = false) -> Int32 {
    #if canImport(Glibc)
      let kind = Int32((forDatagrams ? SOCK_DGRAM : SOCK_STREAM).rawValue)
    #else
      let kind = forDatagrams ? SOCK_DGRAM : SOCK_STREAM
    #endif
    return OpenDescriptor.socket(AF_UNIX, kind)
  }

  package static func bind(_ descriptor: Int32, to path: String) -> Int32 {
    withAddress(of: path) { systemBind(descriptor, $0, $1) }
  }

  package static func connect(_ descriptor: Int32, to path: String) -> Int32 {
    withAddress(of: path) { systemConnect(descriptor, $0, $1) }
  }

  /// Accepts a connection, which is non-blocking and not inherited by children.
  package static func accept(_ descriptor: Int32) -> Int32 {
    let client = OpenDescriptor.connection(at: descriptor)
    if client >= 0 { makeNonBlocking(client) }
    return client
  }

  package static func makeNonBlocking(_ descriptor: Int32) {
    _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK)
  }

  /// Whether a dead process left the socket at the path.
  ///
  /// A dead socket refuses connections. Other errors, such as a full queue, are no sign of death.
  package static func isDead(_ path: String) -> Bool {
    let descriptor = make()
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    makeNonBlocking(descriptor)
    return connect(descriptor, to: path) == -ECONNREFUSED
  }

  private static func withAddress(
    of path: String, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32
  ) -> Int32 {
    -UnixPath.with(path) { body($0, $1) == 0 ? 0 : errno }
  }
}

// The system's calls, whose names the methods of `UnixSocket` hide.
private func systemBind(_ socket: Int32, _ address: UnsafePointer<sockaddr>, _ length: socklen_t) -> Int32 {
  bind(socket, address, length)
}

private func systemConnect(_ socket: Int32, _ address: UnsafePointer<sockaddr>, _ length: socklen_t) -> Int32
{
  connect(socket, address, length)
}
