// Opening a socket at an address, with clear errors.

import GrapevineCore
import GrapevinePlatform

/// A bound, non-blocking socket that is closed when dropped, until `release` hands its descriptor on.
struct BoundSocket: ~Copyable {
  let descriptor: Int32
  let family: Int32

  /// Opens a datagram or stream socket and binds it. With `isShared`, other sockets may have the same
  /// address.
  init(
    bind endpoint: Endpoint, isStream: Bool = false, isShared: Bool = false
  ) throws(TransportError) {
    family = endpoint.ipv4 == nil ? AF_INET6 : AF_INET
    descriptor = OpenDescriptor.socket(
      family, isStream ? SystemCalls.streamSocketType : SystemCalls.datagramSocketType)
    guard descriptor >= 0 else {
      throw -descriptor == EAFNOSUPPORT
        ? .familyNotSupported(endpoint) : .system(call: "socket", error: -descriptor)
    }
    guard endpoint.unixNumber == nil else { throw .address(.otherKind(text: endpoint.text)) }
    guard SystemCalls.prepare(descriptor) else { throw .system(call: "fcntl", error: errno) }
    if family == AF_INET6 {
      // Some systems bind `::` to IPv6 alone by default; a system that cannot do both still does IPv6.
      SystemCalls.set(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, to: 0)
    }
    // Lingering connections of an earlier run must not block the port for the next one. Both runs must set
    // this option.
    if isStream, endpoint.port != 0 { SystemCalls.set(descriptor, SOL_SOCKET, SO_REUSEADDR, to: 1) }
    if isShared {
      SystemCalls.set(descriptor, SOL_SOCKET, SO_REUSEADDR, to: 1)
      #if canImport(Darwin)
        SystemCalls.set(descriptor, SOL_SOCKET, SO_REUSEPORT, to: 1)
      #endif
    }
    let error: Int32 = endpoint.withSocketAddress(family: family) {
      bind(descriptor, $0, $1) == 0 ? 0 : errno
    }
    guard error == 0 else { throw Self.explain(error, endpoint) }
    // Only now, or the system might choose a port that another such socket has.
    if isStream, endpoint.port == 0 { SystemCalls.set(descriptor, SOL_SOCKET, SO_REUSEADDR, to: 1) }
  }

  /// Opens a Unix stream socket, bound to `path` unless that is nil.
  ///
  /// - Throws: `TransportError.system`, with `EADDRINUSE` when there is something at the path.
  init(unix path: String?) throws(TransportError) {
    family = AF_UNIX
    descriptor = OpenDescriptor.socket(AF_UNIX, SystemCalls.streamSocketType)
    guard descriptor >= 0 else { throw .system(call: "socket", error: -descriptor) }
    guard SystemCalls.prepare(descriptor) else { throw .system(call: "fcntl", error: errno) }
    guard let path else { return }
    let error = UnixPath.with(path) { bind(descriptor, $0, $1) == 0 ? 0 : errno }
    guard error == 0 else { throw .system(call: "bind to \(path)", error: error) }
  }

  deinit {
    close(descriptor)
  }

  /// Returns the descriptor, which the caller must close.
  consuming func release() -> Int32 {
    let descriptor = descriptor
    discard self
    return descriptor
  }

  private static func explain(_ error: Int32, _ endpoint: Endpoint) -> TransportError {
    switch error {
    case EADDRINUSE: .addressInUse(endpoint)
    case EINVAL where endpoint.isLinkLocal, ENODEV: .interfaceMissing(endpoint)
    case EADDRNOTAVAIL: .addressNotAvailable(endpoint)
    case EACCES, EPERM: .notPermitted(endpoint)
    default: .system(call: "bind to \(endpoint.text)", error: error)
    }
  }

  /// Resolves a written address, and returns its first endpoint that can be bound; else the last, so that binding
  /// it reports the error. A host name may block.
  static func firstBindable(of text: String) throws(TransportError) -> Endpoint {
    let endpoints: [Endpoint]
    do { endpoints = try Endpoint.toBind(text) } catch { throw .address(error) }
    for endpoint in endpoints.dropLast() {
      if (try? BoundSocket(bind: endpoint)) != nil { return endpoint }
    }
    return endpoints.last ?? Endpoint(high: 0, low: 0, port: 0)
  }

  /// Returns the address that the socket is bound to.
  func boundEndpoint() throws(TransportError) -> Endpoint {
    let endpoint: Endpoint? = Endpoint.read { getsockname(descriptor, $0, $1) }.endpoint
    guard let endpoint else { throw .system(call: "getsockname", error: errno) }
    return endpoint
  }

  /// Asks for a buffer of `bytes` bytes and returns the size that the system granted.
  func setBuffer(_ option: Int32, bytes: Int) -> Int {
    SystemCalls.set(descriptor, SOL_SOCKET, option, to: Int32(clamping: max(0, bytes)))
    var value: Int32 = 0
    var length = socklen_t(MemoryLayout<Int32>.size)
    getsockopt(descriptor, SOL_SOCKET, option, &value, &length)
    return Int(value)
  }
}
