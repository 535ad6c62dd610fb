// The address at which browsers or Redis clients connect.

import GrapevinePlatform
import GrapevineTransport

/// The sockets that listen, and what they are called.
package struct ListeningPlace {
  /// Two for localhost where that has an IPv4 and an IPv6 address, else one.
  package let descriptors: [Int32]
  /// The bound port.
  package let port: UInt16
  private let address: PageAddress

  /// The reason of a failure when another process has the port.
  package static let inUse = "inUse"

  /// Listens at an address.
  ///
  /// - Throws: `ControlFailure` when the address cannot be bound, or other machines can reach it and there is
  ///   no token.
  package init(_ address: PageAddress) throws(ControlFailure) {
    self.address = address
    descriptors = try Self.open(address)
    let (port, isLocal) = Self.bound(descriptors[0])
    self.port = port
    do throws(ControlFailure) { try address.check(isLocal: isLocal) } catch {
      stop()
      throw error
    }
  }

  /// Listens at an address, and retries while it is in use and `wait` returns true.
  package static func open(_ address: PageAddress, whileInUse wait: () -> Bool) throws(ControlFailure)
    -> ListeningPlace
  {
    while true {
      do throws(ControlFailure) { return try ListeningPlace(address) } catch {
        guard error.reason == inUse, wait() else { throw error }
      }
    }
  }

  /// Stops listening.
  package func stop() { for descriptor in descriptors { close(descriptor) } }

  /// Where the page is.
  package var url: String { address.url(port: port) }

  /// The names of the machine, besides its addresses.
  package var names: Set<String> { [address.host.lowercased(), OwnName.host.lowercased()] }

  /// Listens at the host's first address that can be bound, or at all addresses of localhost.
  private static func open(_ place: PageAddress) throws(ControlFailure) -> [Int32] {
    let (host, text) = (place.host, place.text)
    let name = host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
    let list = try addresses(of: place.isForOthers ? "0.0.0.0" : name, place)
    defer { freeaddrinfo(list) }
    var (descriptors, reason): ([Int32], Int32) = ([], EADDRNOTAVAIL)
    var next = list
    while let address = next?.pointee, descriptors.isEmpty || name.lowercased() == "localhost" {
      // The second socket uses the port of the first.
      let descriptor = listen(at: address, port: descriptors.first.map { bound($0).port })
      if descriptor >= 0 { descriptors.append(descriptor) } else { reason = -descriptor }
      next = address.ai_next
    }
    guard descriptors.isEmpty else { return descriptors }
    guard reason != EADDRINUSE else {
      throw ControlFailure("\(text) is in use: choose another port with \(place.option.name)", reason: inUse)
    }
    throw ControlFailure(
      "cannot listen at \(text)", error: reason,
      reason: reason == EADDRNOTAVAIL ? ControlFailure.networkMissing : nil)
  }

  /// Resolves a host; the caller frees the list.
  private static func addresses(
    of name: String, _ place: PageAddress
  ) throws(ControlFailure) -> UnsafeMutablePointer<addrinfo>? {
    var hints = addrinfo()
    hints.ai_family = AF_UNSPEC
    #if canImport(Glibc)
      hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    #else
      hints.ai_socktype = SOCK_STREAM
    #endif
    hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV
    var list: UnsafeMutablePointer<addrinfo>?
    let failure = getaddrinfo(name, "\(place.port)", &hints, &list)
    guard failure == 0 else {
      throw ControlFailure(
        "\(place.option.name) is \(quoted(place.text)): the host is unknown, \(String(cString: gai_strerror(failure)))",
        reason: ControlFailure.networkMissing)
    }
    return list
  }

  /// Listens at an address, on `port` if that is set. Returns the socket, or the negated error number.
  private static func listen(at address: addrinfo, port: UInt16?) -> Int32 {
    // The port is at the same place in both families (ip(7), ipv6(7)).
    if let port {
      address.ai_addr.withMemoryRebound(to: sockaddr_in.self, capacity: 1) {
        $0.pointee.sin_port = port.bigEndian
      }
    }
    let descriptor = OpenDescriptor.socket(address.ai_family, address.ai_socktype)
    guard descriptor >= 0 else { return descriptor }
    // Connections of the last run may still be remembered (ip(7), tcp(7): TIME_WAIT).
    var yes: Int32 = 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
    UnixSocket.makeNonBlocking(descriptor)
    guard bind(descriptor, address.ai_addr, address.ai_addrlen) == 0, startListening(descriptor) == 0 else {
      let reason = errno
      close(descriptor)
      return -reason
    }
    return descriptor
  }

  /// Returns the port of a socket, and whether it is bound to loopback.
  private static func bound(_ descriptor: Int32) -> (port: UInt16, isLocal: Bool) {
    var storage = sockaddr_storage()
    var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    // An address of RFC 4291 has up to 45 characters, and a zone's name up to 15.
    var (host, port) = ([CChar](repeating: 0, count: 64), [CChar](repeating: 0, count: 8))
    let isKnown = withUnsafeMutablePointer(to: &storage) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
        getsockname(descriptor, address, &length) == 0
          && getnameinfo(
            address, length, &host, socklen_t(host.count), &port, socklen_t(port.count),
            NI_NUMERICHOST | NI_NUMERICSERV) == 0
      }
    }
    guard isKnown else { return (0, false) }
    let address = text(host)
    return (UInt16(text(port)) ?? 0, address.hasPrefix("127.") || address == "::1")
  }

  private static func text(_ characters: [CChar]) -> String {
    String(decoding: characters.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }
}

/// Calls the system's `listen`, which a method of the type shadows. The backlog is chosen here: a burst of
/// scrapers.
private func startListening(_ descriptor: Int32) -> Int32 { listen(descriptor, 256) }
