// Fencing tokens for the instances of a key.

import GrapevineCore

/// The token of one instance of a key. A store that refuses writes with less than the greatest term that it has seen for the key
/// is safe from earlier instances.
///
/// Terms are unique and totally ordered. Each exceeds all terms that its member had heard of when the key came to it.
public struct OwnerTerm: Sendable, Hashable, Comparable, Codable, CustomStringConvertible {
  /// The first part of the order. Instances that overlap may have the same number.
  public let number: Int64
  /// The run of the owner, which breaks ties.
  public let run: MemberID

  /// Orders by number, and then by run.
  public static func < (left: OwnerTerm, right: OwnerTerm) -> Bool {
    (left.number, left.run) < (right.number, right.run)
  }

  /// 33 characters that sort as the terms do, for a text column.
  public var description: String { "\(MemberID(UInt64(clamping: number)))-\(run)" }
}

/// The numbers that a member has announced for its terms.
struct TermRange {
  private var last: Int64 = 0
  private var heard: Int64 = 0
  /// No term of this member exceeds it.
  private(set) var ceiling: Int64 = 0

  /// The numbers of a range, and of a millisecond. Chosen here: the clock then fits until the year 2109.
  private static var width: Int64 { 1 << 20 }
  /// Greater ceilings of others are ignored, so that numbers cannot overflow.
  private static var limit: Int64 { 3 << 61 }

  mutating func hear(of ceiling: Int64) { if ceiling < Self.limit { heard = max(heard, ceiling) } }

  /// Moves above the ceilings of others, and above the time of day. That covers members that it never heard of.
  mutating func raise(milliseconds: UInt64) {
    last = max(ceiling, heard, Int64(min(milliseconds, 1 << 42)) * Self.width)
    ceiling = last + Self.width
  }

  mutating func next() -> Int64 {
    last += 1
    if ceiling - last < Self.width / 2 { ceiling += Self.width }
    return last
  }
}
