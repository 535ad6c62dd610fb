// How an endpoint is written.

import GrapevineCore
import GrapevinePlatform

extension Endpoint: CustomStringConvertible {
  /// The endpoint as `text` has it.
  public var description: String { text }

  /// The endpoint as `127.0.0.1:7946`, `[::1]:7946`, `[fe80::1%eth0]:7946` or, among Unix sockets, `unix:5`;
  /// `Endpoint.init` reads it back.
  public var text: String {
    if let unixNumber { return "unix:\(unixNumber)" }
    if ipv4 != nil { return "\(addressText):\(port)" }
    return scope == 0 ? "[\(addressText)]:\(port)" : "[\(addressText)%\(scopeText)]:\(port)"
  }

  /// The endpoint as `/ip4/127.0.0.1/udp/7946`, `/ip6/::1/udp/7946` or `/ip6zone/eth0/ip6/fe80::1/udp/7946`;
  /// among Unix sockets, which have no such form, as `text`.
  public var multiaddress: String {
    if unixNumber != nil { return text }
    if ipv4 != nil { return "/ip4/\(addressText)/udp/\(port)" }
    let zone = scope == 0 ? "" : "/ip6zone/\(scopeText)"
    return "\(zone)/ip6/\(addressText)/udp/\(port)"
  }

  /// The address alone, as `127.0.0.1` or `fe80::1`: no port, brackets or interface.
  public var addressText: String {
    if let ipv4 {
      return "\(ipv4 >> 24).\(ipv4 >> 16 & 0xff).\(ipv4 >> 8 & 0xff).\(ipv4 & 0xff)"
    }
    return withUnsafeTemporaryAllocation(of: CChar.self, capacity: Int(INET6_ADDRSTRLEN)) { text in
      var address: (UInt64, UInt64) = (high.bigEndian, low.bigEndian)
      return inet_ntop(AF_INET6, &address, text.baseAddress, socklen_t(text.count)).map(String.init(cString:))
        ?? ""
    }
  }

  /// The name of the interface, or its number when no interface has it.
  private var scopeText: String {
    withUnsafeTemporaryAllocation(of: CChar.self, capacity: Int(IF_NAMESIZE)) { name in
      guard let base = name.baseAddress, if_indextoname(scope, base) != nil else { return String(scope) }
      return String(cString: base)
    }
  }
}
