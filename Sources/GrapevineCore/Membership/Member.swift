// A member, as applications see it.

/// The id of a member, which stays the same across restarts.
///
/// It is a hash of the member's name, or of its address if it has no name. In contrast, a `MemberID` changes
/// with every restart.
public struct StableID: Hashable, Comparable, Sendable, BitwiseCopyable, CustomStringConvertible {
  /// The 64 bits; never 0.
  public let value: UInt64

  package init(_ value: UInt64) { self.value = value == 0 ? 1 : value }

  /// Creates the id of the member with this name.
  public init(name: String) {
    var name = name
    self = name.withUTF8 { StableID(name: UnsafeRawBufferPointer($0)) }
  }

  init(name: UnsafeRawBufferPointer) {
    // The keys are public, since all members must compute the same; tables use keys of their own.
    var hash = SipHash(key: SecretKey(first: 0x6d65_6d62_6572, second: 0x6e61_6d65))
    for byte in name { hash.add(UInt64(byte)) }
    self.init(hash.finish())
  }

  /// Creates the id of a member without a name, at this address.
  public init(address: Endpoint) {
    var hash = SipHash(key: SecretKey(first: 0x6d65_6d62_6572, second: 0x6164_6472))
    hash.add(address.high)
    hash.add(address.low)
    hash.add(UInt64(address.port))
    self.init(hash.finish())
  }

  /// Compares ids in an arbitrary order that is the same on every member.
  public static func < (left: StableID, right: StableID) -> Bool { left.value < right.value }

  /// Sixteen hexadecimal digits.
  public var description: String { MemberID(value).description }
}

/// A node's view of a member's state.
public enum MemberStatus: UInt8, Sendable, CaseIterable {
  /// The member is responding.
  case alive = 1
  /// The member missed a probe. It is declared failed unless it refutes the suspicion in time.
  case suspect = 2
  /// The member stopped responding without leaving. The node remembers it, and probes it occasionally in case
  /// it returns.
  case failed = 3
  /// The member left gracefully.
  case left = 4
}

/// The kind of a membership change.
public enum MemberChange: UInt8, Sendable, CaseIterable {
  /// A new member joined, or a known member restarted.
  case joined = 1
  /// The member missed a probe.
  case suspected
  /// The member is no longer suspected.
  case recovered
  /// The member was declared failed.
  case failed
  /// The member left gracefully.
  case left
  /// The member's tags or address changed.
  case updated
  /// A member that was declared failed is reachable again, because a partition has healed.
  case merged
}

/// A member of the cluster, as this node sees it.
public struct Member: Sendable, Equatable {
  /// The member's id, which stays the same across restarts.
  public var id: StableID
  /// The member's current process instance. It appears as the `sender` of the member's broadcasts.
  public var run: MemberID
  /// The member's name; nil if the member is identified by its address.
  public var name: String?
  /// The member's address.
  public var endpoint: Endpoint
  /// SWIM's incarnation number. The member increments it whenever it announces a change or refutes a
  /// suspicion.
  public var incarnation: UInt32
  /// The protocol version that the member uses.
  public var protocolVersion: UInt8
  /// The tags (metadata) that the member has announced.
  public var tags: [String: String]
  /// The member's status, as this node sees it.
  public var status: MemberStatus
  /// When the member entered this status, on the clock of this node's driver.
  public var since: Instant

  /// The maximum length of a name, in bytes of UTF-8. Any DNS label fits (RFC 1035 §2.3.4).
  public static let nameLimit = 64
  /// The maximum total size of a member's tags, in bytes. Each tag counts as its key, its value and two more
  /// bytes. This limit lets a member's record fit into the smallest datagram.
  public static let tagLimit = 256
}

/// The number of members in each status, including this node.
public struct MemberCounts: Sendable, Equatable {
  /// Members that are responding.
  public var alive = 0
  /// Members that missed a probe.
  public var suspect = 0
  /// Members that were declared failed and are remembered.
  public var failed = 0
  /// Members that left gracefully and are remembered.
  public var left = 0

  /// Creates counts at zero.
  public init() {}
}

/// An error for an invalid member name or invalid tags.
public struct MemberDataError: Error, Equatable, CustomStringConvertible {
  /// The invalid value and what is allowed.
  public let description: String
}
