// Datagrams to all listeners on the local network: one socket in one IPv4 multicast group.
//
// Datagrams stay in the network of each interface and loop back to this machine, for other members there.
// Both are the system's defaults: a time to live of 1, and the loop (RFC 1112 §6.1; ip(7), IP_MULTICAST_TTL
// and IP_MULTICAST_LOOP).

import GrapevineCore
import GrapevinePlatform

/// A socket that receives from a multicast group and sends to it. One thread uses it; it closes the socket
/// when released.
package final class MulticastSocket {
  /// Readable while datagrams wait.
  package let fileDescriptor: Int32
  private let sender: Int32
  private let group: Endpoint
  /// The address of the one interface to use; nil for all of them.
  private let address: UInt32?

  /// Opens the socket, which other programs of this machine may open as well.
  package init(group: Endpoint, address: UInt32?) throws(TransportError) {
    // A socket that is bound to the group cannot send on Darwin: EADDRNOTAVAIL (XNU, `udp_output`).
    let sending: BoundSocket = try BoundSocket(bind: Endpoint(ipv4: 0, port: 0))
    fileDescriptor = try BoundSocket(bind: group, isShared: true).release()
    sender = sending.release()
    (self.group, self.address) = (group, address)
    for address in interfaces() { join(address) }
  }

  deinit {
    close(fileDescriptor)
    close(sender)
  }

  /// Sends a datagram on every interface. It also joins the group on interfaces that are new since the last
  /// call.
  package func send(_ bytes: [UInt8]) {
    for address in interfaces() {
      join(address)
      var interface = in_addr(s_addr: address.bigEndian)
      let size = socklen_t(MemoryLayout<in_addr>.size)
      // Chooses the interface and the source address. A network that is down now is retried with the next
      // call.
      guard setsockopt(sender, Int32(IPPROTO_IP), IP_MULTICAST_IF, &interface, size) == 0 else {
        continue
      }
      _ = group.withSocketAddress(family: AF_INET) {
        sendto(sender, bytes, bytes.count, SystemCalls.noSignal, $0, $1)
      }
    }
  }

  /// Receives one datagram, truncated to the length of the buffer.
  ///
  /// - Returns: The number of its bytes, and its sender; nil when none waits.
  package func receive(into buffer: UnsafeMutableRawBufferPointer) -> (count: Int, source: Endpoint)? {
    let (count, source): (Int, Endpoint?) = Endpoint.read {
      recvfrom(fileDescriptor, buffer.baseAddress, buffer.count, 0, $0, $1)
    }
    return source.map { (count, $0) }
  }

  /// Joins the group on an interface; repeated calls change nothing.
  private func join(_ address: UInt32) {
    var request = ip_mreq()
    request.imr_multiaddr.s_addr = group.ipv4?.bigEndian ?? 0
    request.imr_interface.s_addr = address.bigEndian
    setsockopt(
      fileDescriptor, Int32(IPPROTO_IP), IP_ADD_MEMBERSHIP, &request, socklen_t(MemoryLayout<ip_mreq>.size))
  }

  /// Returns the IPv4 addresses of the interfaces to use: the chosen one; or one of each network; or, where
  /// there is none, that of the machine itself.
  private func interfaces() -> [UInt32] {
    if let address { return [address] }
    var list: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&list) == 0 else { return [] }
    defer { freeifaddrs(list) }
    var networks: [String: UInt32] = [:]
    var next = list
    while let entry = next?.pointee {
      next = entry.ifa_next
      let flags = UInt32(entry.ifa_flags)
      guard flags & UInt32(IFF_UP) != 0, flags & UInt32(IFF_MULTICAST) != 0,
        flags & UInt32(IFF_LOOPBACK) == 0, let address = entry.ifa_addr,
        let ipv4 = Endpoint(socketAddress: address)?.ipv4
      else { continue }
      let name = String(cString: entry.ifa_name)
      if networks[name] == nil { networks[name] = ipv4 }
    }
    return networks.isEmpty ? [0x7f00_0001] : networks.values.sorted()
  }
}
