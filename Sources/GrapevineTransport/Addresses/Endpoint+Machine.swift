// Whether an address is one of this machine's.

import GrapevineCore
import GrapevinePlatform

extension Endpoint {
  /// Returns whether a socket that is bound to this endpoint has the address `other`. It may ask the system, and allocates then.
  package func covers(_ other: Endpoint) -> Bool {
    guard port == other.port, !isUsable else { return self == other }
    return other.isLoopback || addresses.contains(other)
  }

  /// The addresses of a socket that is bound to this endpoint. Without an address, these are those of all interfaces.
  package var addresses: [Endpoint] {
    var list: UnsafeMutablePointer<ifaddrs>?
    guard !isUsable, getifaddrs(&list) == 0, let first = list else { return [self] }
    defer { freeifaddrs(list) }
    return sequence(first: first) { $0.pointee.ifa_next }.compactMap { entry in
      entry.pointee.ifa_addr.flatMap { Endpoint(socketAddress: $0) }.map {
        Endpoint(high: $0.high, low: $0.low, port: port)
      }
    }
  }
}
