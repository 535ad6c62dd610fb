// Ports for tests that release an address, and then need it to be free or silent.

import Foundation

/// Returns a port of 127.0.0.1 that is free for UDP and TCP, and that no other test gets while this process runs.
///
/// A port that the system chose may go to any socket as soon as it is released. These lie below the ranges that Linux and
/// Darwin choose from (`ip_local_port_range` in ip(7); RFC 6335 §6). Test processes claim one by holding its twin.
public func reservedPort() -> UInt16 {
  let (first, count): (UInt16, UInt16) = (20_000, 2_000)
  for port in first..<first + count where bound(port + count, datagramSocket) != nil {
    let probes = [bound(port, datagramSocket), bound(port, streamSocket)]
    for case let probe? in probes { close(probe) }
    if !probes.contains(nil) { return port }
  }
  preconditionFailure("all ports from \(first) to \(first + 2 * count - 1) are in use")
}

/// Returns 127.0.0.1 with a reserved port.
public func reservedAddress() -> String { "127.0.0.1:\(reservedPort())" }

/// Returns a socket at a port of 127.0.0.1; nil when the port is in use.
private func bound(_ port: UInt16, _ type: Int32) -> Int32? {
  let descriptor = socket(AF_INET, type, 0)
  var address = sockaddr_in()
  address.sin_family = sa_family_t(AF_INET)
  address.sin_port = port.bigEndian
  address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
  let code = withUnsafePointer(to: &address) { pointer in
    pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
      bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
    }
  }
  if code == 0 { return descriptor }
  close(descriptor)
  return nil
}
