// The addresses of this machine's network interfaces.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Finds the addresses of interfaces.
package enum InterfaceAddress {
  /// Replaces the interface's name in a bind address, such as `eth0:7946`, by its address. Returns other
  /// texts unchanged.
  package static func replaced(in text: String) -> String {
    guard let colon = text.lastIndex(of: ":"), let address = address(of: String(text[..<colon])) else {
      return text
    }
    return bracketed(address) + text[colon...]
  }

  /// Returns the interface that a bind address names; nil when it names none.
  package static func interface(in text: String) -> String? {
    guard let colon = text.lastIndex(of: ":") else { return nil }
    let name = String(text[..<colon])
    return address(of: name) == nil ? nil : name
  }

  /// Returns the interface that has an endpoint's address; nil for a loopback or wildcard address.
  package static func interface(with endpoint: Endpoint) -> String? {
    let interface = all.first { (try? Endpoint("\(bracketed($0.text)):\(endpoint.port)")) == endpoint }
    return interface.flatMap { $0.interface.hasPrefix("lo") ? nil : $0.interface }
  }

  /// Returns the addresses of an interface, or of all, with a port.
  package static func endpoints(of interface: String? = nil, port: UInt16) -> [Endpoint] {
    all.filter { interface == nil || $0.interface == interface }
      .compactMap { try? Endpoint("\(bracketed($0.text)):\(port)") }
  }

  /// Returns why an address cannot be bound. An unresolved name may have been meant as an interface.
  package static func text(of error: any Error) -> String {
    guard case TransportError.address(.unresolved(_, let host, let reason)) = error else { return "\(error)" }
    guard if_nametoindex(host) == 0 else { return "--bind: the interface \(quoted(host)) has no address" }
    return "--bind: \(quoted(host)) is neither a network interface nor a known host (\(reason))"
  }

  /// Returns the contacts without those that lead to the agent itself, so that all machines can have the same
  /// settings.
  ///
  /// An agent with no contact left rejoins the members that it remembers, or founds a cluster. Resolving a
  /// name may block for seconds. Only the names of loopback are left out: a service may list only this agent so far.
  package static func others(among contacts: [String], than own: Endpoint) -> [String] {
    let places: [Endpoint] = places(of: own)
    return contacts.filter { contact in
      guard contact != "lan", !UnixAddress.isWritten(contact), (try? Endpoint.isService(contact)) == false,
        let endpoints = try? Endpoint.resolve(contact)
      else { return true }
      if Endpoint.isOwnName(contact, endpoints), endpoints.allSatisfy({ $0.port == own.port }) {
        return false
      }
      let isFixed: Bool = (try? Endpoint.ifNumeric(contact)) != nil || endpoints.allSatisfy(\.isLoopback)
      return !isFixed || !endpoints.allSatisfy(places.contains)
    }
  }

  /// Returns the addresses at which a socket that is bound to an address is reached.
  package static func places(of bound: Endpoint) -> [Endpoint] {
    bound.ipv4 == 0 || bound.high | bound.low == 0 ? endpoints(port: bound.port) : [bound]
  }

  /// Returns an address to bind to, with all addresses of IPv4 in place of `[::]` on a system without IPv6.
  package static func supported(_ bind: String, hasIPv6: @autoclosure () -> Bool = hasIPv6) -> String {
    bind.hasPrefix("[::]:") && !hasIPv6() ? "0.0.0.0" + bind.dropFirst("[::]".count) : bind
  }

  /// A kernel that was started with `ipv6.disable=1` refuses the family (socket(2), EAFNOSUPPORT).
  package static var hasIPv6: Bool {
    let descriptor: Int32 = OpenDescriptor.socket(AF_INET6, SystemCalls.datagramSocketType)
    if descriptor >= 0 { close(descriptor) }
    return descriptor != -EAFNOSUPPORT
  }

  /// The first address that other machines may reach, an IPv6 address in brackets; nil without a network.
  static var outward: String? {
    best(of: all.map(\.text).filter { !$0.hasPrefix("127.") && $0 != "::1" }).map(bracketed)
  }

  private static func address(of interface: String) -> String? {
    best(of: all.filter { $0.interface == interface }.map(\.text))
  }

  /// Returns the first IPv4 address, or else the first IPv6 address that is not link-local.
  private static func best(of addresses: [String]) -> String? {
    addresses.first { !$0.contains(":") } ?? addresses.first { !$0.contains("%") }
  }

  private static func bracketed(_ address: String) -> String {
    address.contains(":") ? "[\(address)]" : address
  }

  /// All addresses, with their interfaces.
  private static var all: [(interface: String, text: String)] {
    var list: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&list) == 0 else { return [] }
    defer { freeifaddrs(list) }
    var found: [(interface: String, text: String)] = []
    var next = list
    while let entry = next?.pointee {
      next = entry.ifa_next
      guard let address = entry.ifa_addr else { continue }
      let family = Int32(address.pointee.sa_family)
      guard family == AF_INET || family == AF_INET6, let text = text(of: address, family) else { continue }
      found.append((String(cString: entry.ifa_name), text))
    }
    return found
  }

  private static func text(of address: UnsafeMutablePointer<sockaddr>, _ family: Int32) -> String? {
    let length = family == AF_INET ? MemoryLayout<sockaddr_in>.size : MemoryLayout<sockaddr_in6>.size
    // An address of RFC 4291 has up to 45 characters, and a zone's name up to 15.
    var text = [CChar](repeating: 0, count: 64)
    guard getnameinfo(address, socklen_t(length), &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0
    else {
      return nil
    }
    return text.withUnsafeBufferPointer { $0.baseAddress.map { String(cString: $0) } }
  }
}
