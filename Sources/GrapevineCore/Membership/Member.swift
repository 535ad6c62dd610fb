// A member, as applications see it.

/// The identity of a member across all its runs: a hash of its name, or of its address when it has none.
///
/// A `MemberID` is new with every run of a node; this stays.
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

  /// An order without meaning, the same everywhere.
  public static func < (left: StableID, right: StableID) -> Bool { left.value < right.value }

  /// Sixteen hexadecimal digits.
  public var description: String { MemberID(value).description }
}

/// A node's view of a member's state.
public enum MemberStatus: UInt8, Sendable, CaseIterable {
  /// It answers.
  case alive = 1
  /// It did not answer somebody's probe, and has time to refute the suspicion.
  case suspect = 2
  /// It stopped answering without announcing a leave. It is remembered, and probed now and then in case it
  /// returns.
  case failed = 3
  /// It announced that it leaves.
  case left = 4
}

/// A change of a member.
public enum MemberChange: UInt8, Sendable, CaseIterable {
  /// It is new, or it is a new run of a member that was known.
  case joined = 1
  /// It did not answer somebody's probe.
  case suspected
  /// It is not suspected any more.
  case recovered
  /// It was declared failed.
  case failed
  /// It announced that it leaves.
  case left
  /// Its tags or its address changed.
  case updated
  /// It was declared failed, but is alive: a partition has healed.
  case merged
}

/// A member, as this node knows it.
public struct Member: Sendable, Equatable {
  /// Its identity across all its runs.
  public var id: StableID
  /// Its present run: the sender of its messages.
  public var run: MemberID
  /// Its name; nil when it has none and its address stands for it.
  public var name: String?
  /// Its address.
  public var endpoint: Endpoint
  /// How often it has announced itself: it raises this with every change of its own and every refutation.
  public var incarnation: UInt32
  /// The version of the protocol that it uses.
  public var protocolVersion: UInt8
  /// Its tags, as it announced them.
  public var tags: [String: String]
  /// Its status, as this node sees it.
  public var status: MemberStatus
  /// Since when it has this status, on the clock of this node's driver.
  public var since: Instant

  /// The longest name, in bytes of UTF-8. Chosen here: longer than a DNS label, RFC 1035 §2.3.4.
  public static let nameLimit = 64
  /// The greatest size of all tags together, in bytes: of every key and value, and two for each pair. Chosen
  /// here: a record with it fits into the smallest datagram.
  public static let tagLimit = 256
}

/// The number of members in each status; this node is among the living.
public struct MemberCounts: Sendable, Equatable {
  /// Members that answer.
  public var alive = 0
  /// Members that did not answer somebody's probe.
  public var suspect = 0
  /// Members that were declared failed and are remembered.
  public var failed = 0
  /// Members that announced their leave and are remembered.
  public var left = 0

  /// Creates counts at zero.
  public init() {}
}

/// Tags or a name that no member may have.
public struct MemberDataError: Error, Equatable, CustomStringConvertible {
  /// The value found, and the values allowed.
  public let description: String
}
