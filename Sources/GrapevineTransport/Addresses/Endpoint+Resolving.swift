// From names to endpoints.

import GrapevineCore
import GrapevinePlatform

extension Endpoint {
  /// Reads an address, also one with a host name: all forms of `Endpoint.init`, and `name:port`,
  /// `/dns/name/udp/port`, `/dns4/…`, `/dns6/…`; or `srv:name`, a name with SRV records of hosts and ports.
  ///
  /// It may block for as long as the system's name service does, seconds at worst: never call it on a thread
  /// that must not wait. Numeric addresses do not block.
  ///
  /// - Returns: At least one and at most 16 endpoints, each once, in the order of the name service.
  public static func resolve(_ text: String) throws(AddressError) -> [Endpoint] {
    if let service = try ServiceName(text) { return try service.lookUp() }
    if let endpoint = try ifNumeric(text) { return [endpoint] }
    return try AddressParts(text).lookUp()
  }

  /// Whether a text stands for the SRV records of a name.
  package static func isService(_ text: String) throws(AddressError) -> Bool { try ServiceName(text) != nil }

  /// Parses an address as `resolve` does, but without a lookup. Returns nil for a host name.
  package static func ifNumeric(_ text: String) throws(AddressError) -> Endpoint? {
    guard try ServiceName(text) == nil else { return nil }
    if let endpoint = try UnixAddress.endpoint(text) { return endpoint }
    return try AddressParts(text).numericEndpoint()
  }
}

extension AddressParts {
  /// The most endpoints that are used of one name. Chosen here: more than any cluster's entry name needs.
  static let endpointLimit = 16

  /// Asks the name service.
  func lookUp() throws(AddressError) -> [Endpoint] {
    var hints = addrinfo()
    hints.ai_family =
      switch family {
      case .any: AF_UNSPEC
      case .ipv4: AF_INET
      case .ipv6: AF_INET6
      }
    hints.ai_socktype = SystemCalls.datagramSocketType
    var list: UnsafeMutablePointer<addrinfo>?
    let status = getaddrinfo(host, nil, &hints, &list)
    guard status == 0 else {
      throw .unresolved(text: text, host: host, reason: String(cString: gai_strerror(status)))
    }
    defer { freeaddrinfo(list) }
    var found: [Endpoint] = []
    var entry = list
    while let current = entry, found.count < Self.endpointLimit {
      if let address = current.pointee.ai_addr,
        var endpoint = Endpoint(socketAddress: UnsafeRawPointer(address))
      {
        endpoint.port = port
        if !found.contains(endpoint) { found.append(endpoint) }
      }
      entry = current.pointee.ai_next
    }
    guard !found.isEmpty else { throw .unresolved(text: text, host: host, reason: "it has no IP address") }
    return found
  }
}
