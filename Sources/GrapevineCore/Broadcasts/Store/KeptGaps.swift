// A member keeps the messages before its own gaps too: a neighbour may lack those.

/// The numbers that streams have passed without keeping their messages, above those that were dropped.
struct KeptGaps {
  /// By the index of the stream.
  private var gaps: [Int: RangeSet<UInt64>] = [:]
  /// The ranges that may be added until the dropped ones are removed.
  private var untilSweep: Int = 0

  /// Adds gaps of a stream.
  ///
  /// - Parameter dropped: Returns the number up to which a stream keeps nothing.
  mutating func add(_ numbers: RangeSet<UInt64>, of place: Int, dropped: (Int) -> UInt64) {
    for range in numbers.ranges { gaps[place, default: RangeSet()].insert(contentsOf: range) }
    untilSweep -= numbers.ranges.count
    guard untilSweep < 0 else { return }
    for stream in Array(gaps.keys) { remove(through: dropped(stream), of: stream) }
    untilSweep = gaps.values.reduce(0) { $0 + $1.ranges.count }
  }

  /// Removes the gaps of a stream up to a number.
  mutating func remove(through last: UInt64 = .max - 1, of place: Int) {
    guard !gaps.isEmpty else { return }
    gaps[place]?.remove(contentsOf: 0..<last + 1)
    if gaps[place]?.isEmpty == true { gaps[place] = nil }
  }

  /// Removes the gaps of a stream whose messages are kept now.
  mutating func fill(_ numbers: RangeSet<UInt64>, of place: Int) {
    gaps[place]?.subtract(numbers)
    if gaps[place]?.isEmpty == true { gaps[place] = nil }
  }

  /// Returns the last number in a gap of a stream; 0 for none.
  func high(of place: Int) -> UInt64 { gaps[place]?.ranges.last.map { $0.upperBound - 1 } ?? 0 }

  /// Returns the first gap of a stream that contains a number or follows it.
  func first(of place: Int, from number: UInt64) -> Range<UInt64>? {
    guard let ranges = gaps[place]?.ranges else { return nil }
    var (low, high): (Int, Int) = (0, ranges.count)
    while low < high {
      let middle: Int = (low + high) / 2
      if ranges[middle].upperBound <= number { low = middle + 1 } else { high = middle }
    }
    return low < ranges.count ? ranges[low] : nil
  }

  /// Lowers a cut that was found by counting messages down from a floor, by the gaps between the two.
  func widen(_ cut: UInt64, of place: Int, below floor: UInt64) -> UInt64 {
    guard cut < floor, let ranges = gaps[place]?.ranges else { return cut }
    return ranges.reversed().reduce(cut) { cut, gap in
      gap.lowerBound <= floor && gap.upperBound > cut + 1
        ? cut - min(cut, gap.upperBound - gap.lowerBound) : cut
    }
  }
}
