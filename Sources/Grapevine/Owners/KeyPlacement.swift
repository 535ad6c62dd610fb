// Which member owns a key: rendezvous hashing (Thaler, Ravishankar, IEEE/ACM ToN 6(1), 1998).

import GrapevineCore

/// A member that offers a role.
public struct KeyOwner: Sendable, Hashable {
  /// The member's id, which you can pass to `GossipNode.send` and `Members.member(_:)`.
  public let id: StableID
  /// The member's current process instance.
  public let run: MemberID

  package init(id: StableID, run: MemberID) { (self.id, self.run) = (id, run) }
}

/// A snapshot of the members that offer a role, which determines the owner of each key.
///
/// Nodes that know the same members agree on every owner. When a member joins or leaves, only that member's
/// share of the keys moves. A member that restarts with the same name receives the same keys again.
public struct KeyPlacement: Sendable, Equatable {
  /// The members that offer the role, in an arbitrary order that is the same on every node.
  public let members: [KeyOwner]

  package init(_ members: [KeyOwner]) { self.members = members.sorted { $0.id < $1.id } }

  /// Returns the owner of a key; nil if no member offers the role.
  public func owner(of key: String) -> KeyOwner? { owner(ofHash: Self.hash(key)) }

  /// Returns up to `count` members for a key: its owner, followed by its successors in the order in which
  /// they would take over.
  public func owners(of key: String, count: Int) -> [KeyOwner] {
    let hash: UInt64 = Self.hash(key)
    return Array(members.sorted { Self.weight(hash, $0) > Self.weight(hash, $1) }.prefix(max(0, count)))
  }

  func owner(ofHash hash: UInt64) -> KeyOwner? {
    var best: (weight: UInt64, index: Int) = (0, 0)
    for index in members.indices {
      let weight: UInt64 = Self.weight(hash, members[index])
      if weight > best.weight { best = (weight, index) }
    }
    return members.isEmpty ? nil : members[best.index]
  }

  /// Hashes a key in the same way on all members; Docs/wire.md has the formula.
  static func hash(_ key: String) -> UInt64 {
    var (key, hash): (String, SipHash) = (
      key, SipHash(key: SecretKey(first: 0x6f_776e_6572, second: 0x6b_6579))
    )
    key.withUTF8 { hash.add(UnsafeRawBufferPointer($0)) }
    return hash.finish()
  }

  /// The finalizer of SplitMix64 (Steele, Lea, Flood, OOPSLA 2014). It is a bijection, so two members never tie.
  @inline(__always)
  private static func weight(_ hash: UInt64, _ member: KeyOwner) -> UInt64 {
    var mixed: UInt64 = hash ^ member.id.value
    mixed = (mixed ^ mixed >> 30) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ mixed >> 27) &* 0x94d0_49bb_1331_11eb
    return mixed ^ mixed >> 31
  }
}

/// A key that is compared byte by byte, as it is hashed. Strings also count as equal when only their Unicode forms differ.
package struct ExactKey: Hashable, Sendable {
  package let text: String

  package init(_ text: String) { self.text = text }

  package static func == (left: ExactKey, right: ExactKey) -> Bool {
    left.text.utf8.elementsEqual(right.text.utf8)
  }
}
