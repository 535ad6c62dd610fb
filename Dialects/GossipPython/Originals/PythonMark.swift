// How a peer leaves its address with an original, for peers that join through that one.
//
// An original sends everything to the address that it read last, and names no other one. But it also keeps the version
// and the uid of each member, eight digits that it does not look at, and lists them for a peer that greets it.

import GrapevineCore

/// An address in the digits of a member: its port, and the part in which it differs from the original's address.
enum PythonMark {
  /// Where the numbers begin. Chosen here: far from usual versions.
  private static let start = 30_000_000
  /// The bits of an IPv4 address that fit beside a port.
  private static let hostMask: UInt32 = 0x3ff

  /// The record by which an original knows a peer; nil when that is in another network.
  static func member(_ address: PythonMultiaddress, for original: Endpoint) -> PythonMember? {
    guard let endpoint = address.endpoint, let own = endpoint.ipv4, let other = original.ipv4,
      own & ~hostMask == other & ~hostMask
    else { return nil }
    let digits = start + (Int(own & hostMask) << 16 | Int(endpoint.port))
    return PythonMember(version: digits / 10_000, uid: .number(digits % 10_000), address: address)
  }

  /// The last address in a list of an original; nil when there is none.
  static func endpoint(in members: [PythonMember], of original: Endpoint) -> Endpoint? {
    for member in members.reversed() {
      guard case .number(let uid) = member.uid, let other = original.ipv4 else { continue }
      let bits = member.version * 10_000 + uid - start
      guard bits > 0, bits < (1 << 26) else { continue }
      let endpoint = Endpoint(ipv4: (other & ~hostMask) | UInt32(bits >> 16), port: UInt16(bits & 0xffff))
      if endpoint.isUsable { return endpoint }
    }
    return nil
  }
}
