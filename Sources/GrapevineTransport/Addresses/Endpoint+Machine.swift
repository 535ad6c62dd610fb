// Whether an address is one of this machine's.

import GrapevineCore
import GrapevinePlatform

extension Endpoint {
  /// Returns whether a socket that is bound to this endpoint has the address `other`. It may ask the system, and allocates then.
  package func covers(_ other: Endpoint) -> Bool {
    guard port == other.port, !isUsable else { return self == other }
    guard !other.isLoopback else { return true }
    var list: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&list) == 0, let first = list else { return false }
    defer { freeifaddrs(list) }
    return sequence(first: first) { $0.pointee.ifa_next }.contains { entry in
      let address: Endpoint? = entry.pointee.ifa_addr.flatMap { Endpoint(socketAddress: $0) }
      return address?.high == other.high && address?.low == other.low
    }
  }
}
