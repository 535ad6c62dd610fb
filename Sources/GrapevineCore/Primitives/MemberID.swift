// The identity of a node, and of its streams of messages.

/// The id of a process instance: one node, from its start to its exit.
///
/// The id consists of 64 random bits, and is never 0. A restarted node receives a new id, so its sequence
/// numbers can start again without being mistaken for old sequence numbers. `StableID` identifies a member
/// across restarts.
public struct MemberID: Hashable, Comparable, Sendable, BitwiseCopyable, CustomStringConvertible {
  /// The 64 bits.
  public let value: UInt64

  /// Creates an identity; 0, which marks an empty slot in tables and is refused on the wire, becomes 1.
  public init(_ value: UInt64) {
    self.value = value == 0 ? 1 : value
  }

  /// Compares ids in an arbitrary order that is the same on every member.
  public static func < (left: MemberID, right: MemberID) -> Bool { left.value < right.value }

  /// Sixteen hexadecimal digits.
  public var description: String {
    let digits = String(value, radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
  }
}

/// The delivery guarantee of a message.
public enum DeliveryLevel: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// Every member that stays connected to the sender for long enough, directly or through other members,
  /// delivers the message exactly once. If a member misses the message and no neighbour retains it any more,
  /// the member reports a gap. This level alone implies no order.
  case reliable = 0
  /// The message is delivered at most once, in no particular order. It is pushed immediately and never
  /// retransmitted.
  case bestEffort = 1
}
