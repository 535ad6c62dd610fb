// The part of a record of messages that the windows cannot hold yet.

/// Messages that an earlier run received, and that lie beyond the windows of their streams.
///
/// A run may have received any number of messages after one that it did not deliver. The next run's floor is below that one.
struct RecalledRanges {
  /// By origin, the last range first.
  private var ranges: [UInt64: [ClosedRange<UInt64>]] = [:]

  /// Adds an origin's ranges, which ascend.
  mutating func add(_ new: [ClosedRange<UInt64>], of origin: UInt64) {
    if !new.isEmpty { ranges[origin] = new.reversed() }
  }

  /// Returns an origin's ranges, ascending.
  func ranges(of origin: UInt64) -> [ClosedRange<UInt64>] { ranges[origin]?.reversed() ?? [] }

  /// Returns an origin's first number.
  func first(of origin: UInt64) -> UInt64? { ranges[origin]?.last?.lowerBound }

  /// Removes and returns an origin's first range, or its part up to a number.
  mutating func removeFirst(of origin: UInt64, through end: UInt64 = .max) -> ClosedRange<UInt64>? {
    guard let first = ranges[origin]?.last, first.lowerBound <= end else { return nil }
    ranges[origin]?.removeLast()
    if first.upperBound > end { ranges[origin]?.append(end + 1...first.upperBound) }
    if ranges[origin]?.isEmpty == true { remove(origin) }
    return first.lowerBound...min(end, first.upperBound)
  }

  /// Removes all of an origin.
  mutating func remove(_ origin: UInt64) { if !ranges.isEmpty { ranges[origin] = nil } }
}
