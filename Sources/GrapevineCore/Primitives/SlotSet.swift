// Sets of links.

/// A set of up to 64 small numbers: the slots of links, or the indices of transfers.
package struct SlotSet: BitwiseCopyable, Equatable, Sendable {
  /// One bit for each number.
  private(set) var bits: UInt64 = 0

  /// The numbers are less than this.
  static var limit: Int { 64 }

  /// All numbers.
  static let all = SlotSet(bits: .max)

  @inline(__always)
  init(bits: UInt64 = 0) { self.bits = bits }

  /// Creates the set of one number.
  @inline(__always)
  init(_ slot: Int) { bits = 1 << UInt64(truncatingIfNeeded: slot) }

  /// Returns the set of all numbers below `slot`.
  @inline(__always)
  static func below(_ slot: Int) -> SlotSet { SlotSet(bits: 1 << UInt64(truncatingIfNeeded: slot) &- 1) }

  var isEmpty: Bool { bits == 0 }
  var count: Int { bits.nonzeroBitCount }

  /// The least number; nil when there is none.
  @inline(__always)
  var first: Int? { bits == 0 ? nil : bits.trailingZeroBitCount }

  /// The least number that is not in the set; nil when all are.
  var firstMissing: Int? { (~self).first }

  @inline(__always)
  func contains(_ slot: Int) -> Bool { bits & 1 << UInt64(truncatingIfNeeded: slot) != 0 }

  @inline(__always)
  mutating func insert(_ slot: Int) { bits |= 1 << UInt64(truncatingIfNeeded: slot) }

  @inline(__always)
  mutating func remove(_ slot: Int) { bits &= ~(1 << UInt64(truncatingIfNeeded: slot)) }

  /// Returns the number at a position, counted from 0; nil when there are not so many.
  func slot(at position: Int) -> Int? {
    guard position < count else { return nil }
    var rest = bits
    for _ in 0..<position { rest &= rest &- 1 }
    return rest.trailingZeroBitCount
  }

  @inline(__always)
  static func | (left: SlotSet, right: SlotSet) -> SlotSet { SlotSet(bits: left.bits | right.bits) }
  @inline(__always)
  static func & (left: SlotSet, right: SlotSet) -> SlotSet { SlotSet(bits: left.bits & right.bits) }
  @inline(__always)
  static func - (left: SlotSet, right: SlotSet) -> SlotSet { SlotSet(bits: left.bits & ~right.bits) }
  @inline(__always)
  static prefix func ~ (set: SlotSet) -> SlotSet { SlotSet(bits: ~set.bits) }
  @inline(__always)
  static func |= (left: inout SlotSet, right: SlotSet) { left.bits |= right.bits }
  @inline(__always)
  static func &= (left: inout SlotSet, right: SlotSet) { left.bits &= right.bits }
}

extension SlotSet: ExpressibleByArrayLiteral {
  @inline(__always)
  package init(arrayLiteral slots: Int...) {
    for slot in slots { insert(slot) }
  }
}

extension SlotSet: Sequence {
  /// Iterates over the numbers in ascending order.
  package struct Iterator: IteratorProtocol {
    fileprivate var rest: UInt64

    @inline(__always)
    package mutating func next() -> Int? {
      guard rest != 0 else { return nil }
      defer { rest &= rest &- 1 }
      return rest.trailingZeroBitCount
    }
  }

  @inline(__always)
  package func makeIterator() -> Iterator { Iterator(rest: bits) }
}
