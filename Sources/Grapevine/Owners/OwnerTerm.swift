// Fencing tokens for the instances of a key.

import GrapevineCore

/// A fencing token that identifies one period of ownership of a key.
///
/// To protect a database from a previous owner that is still running, send the term with every write. Make
/// the database reject a write whose term is lower than the highest term that it has seen for the key.
///
/// Terms are unique and totally ordered. A new term is higher than every term that its member knew of when it
/// became the owner.
public struct OwnerTerm: Sendable, Hashable, Comparable, Codable, CustomStringConvertible {
  /// The primary sort key. Two owners that overlap in time may have the same number.
  public let number: Int64
  /// The owner's process instance, which breaks ties.
  public let run: MemberID

  /// Compares terms by `number`, and then by `run`.
  public static func < (left: OwnerTerm, right: OwnerTerm) -> Bool {
    (left.number, left.run) < (right.number, right.run)
  }

  /// A string of 33 characters that sorts in the same order as the terms, for use in a text column.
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
