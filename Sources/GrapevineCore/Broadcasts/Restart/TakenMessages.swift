// Exactly once over a restart: which messages of each origin a node has received, for its next run.

/// A reliable message, by its origin and number.
package struct MessageID: Hashable, Sendable {
  package var origin: MemberID
  package var sequence: UInt64

  package init(origin: MemberID, sequence: UInt64) { (self.origin, self.sequence) = (origin, sequence) }
}

/// The reliable messages that a node has received.
package struct TakenMessages: Sendable, Equatable {
  /// Those of one origin: all up to `floor`, and ranges beyond, ascending.
  package struct Origin: Sendable, Equatable {
    package var member: MemberID
    package var floor: UInt64
    package var ranges: [ClosedRange<UInt64>] = []

    package init(member: MemberID, floor: UInt64, ranges: [ClosedRange<UInt64>] = []) {
      (self.member, self.floor, self.ranges) = (member, floor, ranges)
    }

    /// Removes numbers, so that their messages are received again.
    mutating func remove(_ sequences: [UInt64]) {
      let sequences = sequences.filter { $0 > 0 }.sorted()
      guard let first = sequences.first else { return }
      var taken = ranges
      if floor >= first {
        taken.insert(first...floor, at: 0)
        floor = first - 1
      }
      ranges = Self.cut(taken, at: sequences)
    }

    /// Returns the ranges without some numbers, both ascending.
    private static func cut(
      _ ranges: [ClosedRange<UInt64>], at sequences: [UInt64]
    ) -> [ClosedRange<UInt64>] {
      var rest = sequences[...]
      var result: [ClosedRange<UInt64>] = []
      for range in ranges {
        var start = range.lowerBound
        rest = rest.drop { $0 < start }
        while let next = rest.first, next <= range.upperBound {
          if next > start { result.append(start...next - 1) }
          start = next + 1
          rest = rest.dropFirst()
        }
        if start <= range.upperBound { result.append(start...range.upperBound) }
      }
      return result
    }
  }

  package var origins: [Origin] = []

  package init(origins: [Origin] = []) { self.origins = origins }
}

extension Broadcasts {
  /// Origins remembered over a restart at most: half of the streams, so that new ones find room.
  private var recallLimit: Int { streams.limit / 2 }

  /// The messages received or skipped of each reliable stream, the longest idle streams first.
  var taken: TakenMessages {
    let places = (0..<streams.placesUsed).filter { place in
      streams[place].origin != 0 && streams[place].level == .reliable
        && (streams[place].floor > 0 || streams[place].ahead > 0)
    }
    // The latest: all would make the file several times as long.
    let forgotten = streams.forgotten.suffix(2 * streams.limit).map {
      TakenMessages.Origin(member: MemberID($0.origin), floor: $0.floor)
    }
    let present = places.sorted { streams[$0].lastActive < streams[$1].lastActive }.map { place in
      TakenMessages.Origin(
        member: MemberID(streams[place].origin), floor: streams[place].floor,
        ranges: ranges(of: streams[place], at: place))
    }
    return TakenMessages(origins: forgotten + present)
  }

  private func ranges(of stream: Stream, at place: Int) -> [ClosedRange<UInt64>] {
    var ranges: [ClosedRange<UInt64>] = []
    var position = stream.floor
    while stream.ahead > 0,
      let range = streams.windows.nextRange(
        held: true, after: position, through: .max, in: stream, at: place)
    {
      ranges.append(range.first...range.last)
      position = range.last
    }
    return ranges + recalled.ranges(of: stream.origin)
  }

  mutating func recall(_ taken: TakenMessages, now: Instant) {
    for origin in taken.origins.dropLast(recallLimit) {
      streams.remember(origin.member.value, floor: origin.floor)
    }
    for origin in taken.origins.suffix(recallLimit) where origin.member.value != identity {
      guard streams.find(origin.member.value, .reliable) == nil,
        let place = streams.add(origin.member.value, .reliable, now: now)
      else { continue }
      recall(origin, at: place)
    }
  }

  private mutating func recall(_ origin: TakenMessages.Origin, at place: Int) {
    let high = max(origin.floor, origin.ranges.last?.upperBound ?? 0)
    streams[place].floor = origin.floor
    // None of it is in the log.
    (streams[place].knownHigh, streams[place].evictedHigh) = (high, high)
    recalled.add(origin.ranges, of: origin.member.value)
    absorbRecalled(place)
  }

  /// Marks the recalled messages of a stream as received, as far as its window reaches now.
  @inline(never)
  mutating func absorbRecalled(_ place: Int) {
    let origin = streams[place].origin
    while let range = recalled.removeFirst(of: origin, through: streams[place].floor &+ streams.windows.width)
    {
      if range.lowerBound <= streams[place].floor &+ 1 {
        // A range that the floor has reached counts as a whole, however long it is.
        let rest =
          recalled.first(of: origin) == range.upperBound &+ 1 ? recalled.removeFirst(of: origin) : nil
        _ = streams.windows.skip(to: (rest ?? range).upperBound, in: &streams[place], at: place)
      }
      for sequence in range where streams.windows.judge(sequence, in: streams[place], at: place) == .new {
        streams.windows.insert(sequence, in: &streams[place], at: place)
      }
    }
    streams[place].hasRecalled = recalled.first(of: origin) != nil
  }
}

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
