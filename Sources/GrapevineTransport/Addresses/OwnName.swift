// Names of this machine that lead to itself alone.
//
// Debian maps a machine's own name to 127.0.1.1 in /etc/hosts (Debian Reference, 5.1.1: "The hostname
// resolution"). A user who binds to that name means the addresses that others reach.

import GrapevineCore
import GrapevinePlatform

/// The names of this machine.
package enum OwnName {
  /// The address that Debian assigns to the machine's own name.
  private static let debian: UInt32 = 0x7f00_0101

  /// The machine's name; empty without one.
  package static var host: String {
    // POSIX allows names of up to 255 bytes.
    var name = [CChar](repeating: 0, count: 256)
    guard gethostname(&name, name.count - 1) == 0 else { return "" }
    return name.withUnsafeBufferPointer { $0.baseAddress.map { String(cString: $0) } } ?? ""
  }

  /// Whether a name stands for loopback on purpose (RFC 6761 §6.3).
  static func isLocalhost(_ name: String) -> Bool {
    let name = name.lowercased()
    return name == "localhost" || name.hasSuffix(".localhost")
  }

  /// Whether a name is this machine's own, and its addresses are on loopback all the same. Another name for loopback is a
  /// choice of the user.
  package static func isMisled(_ name: String, by endpoints: [Endpoint]) -> Bool {
    guard !isLocalhost(name), !endpoints.isEmpty, endpoints.allSatisfy(\.isLoopback) else { return false }
    func label(_ name: String) -> Substring { name.lowercased().prefix { $0 != "." } }
    return endpoints.contains { $0.ipv4 == debian } || label(name) == label(host)
  }
}

extension Endpoint {
  /// Returns the endpoints that a written address can be bound to: those of `resolve`, or all addresses of
  /// this machine for its own name.
  package static func toBind(_ text: String) throws(AddressError) -> [Endpoint] {
    let found = try resolve(text)
    guard isOwnName(text, found), let first = found.first else { return found }
    return [
      first.ipv4 == nil ? Endpoint(high: 0, low: 0, port: first.port) : Endpoint(ipv4: 0, port: first.port)
    ]
  }

  /// Whether a written address has this machine's own name, which was looked up and leads to loopback.
  package static func isOwnName(_ text: String, _ found: [Endpoint]) -> Bool {
    guard (try? ifNumeric(text)) == .some(nil), (try? isService(text)) == false,
      let parts = try? AddressParts(text)
    else { return false }
    return OwnName.isMisled(parts.host, by: found)
  }
}
