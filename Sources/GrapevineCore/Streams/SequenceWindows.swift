// Delivering each message exactly once, in bounded memory.
//
// For a reliable stream a node keeps the floor, the number up to which nothing is missing, and one bit for
// each of the next numbers. Messages beyond these are not accepted yet. For a best-effort stream it keeps the
// highest number and one bit for each of the last ones. Older messages count as duplicates.
// `StreamFloor` sets the bits.

/// The bits of all streams: one window of `width` numbers each.
struct SequenceWindows: ~Copyable {
  private let words: FixedTable<UInt64>
  private let wordsPerStream: Int
  let width: UInt64

  init(streams: Int, width: Int) {
    self.width = UInt64(width)
    wordsPerStream = width / 64
    words = FixedTable(count: streams * wordsPerStream)
  }

  @inline(__always)
  private func position(_ place: Int, _ sequence: UInt64) -> (word: Int, bit: UInt64) {
    let slot = Int(truncatingIfNeeded: sequence & (width &- 1))
    return (place &* wordsPerStream &+ slot >> 6, 1 << UInt64(slot & 63))
  }

  func contains(_ sequence: UInt64, at place: Int) -> Bool {
    let (word, bit) = position(place, sequence)
    return words[word] & bit != 0
  }

  mutating func set(_ sequence: UInt64, at place: Int) {
    let (word, bit) = position(place, sequence)
    words[word] |= bit
  }

  mutating func unset(_ sequence: UInt64, at place: Int) {
    let (word, bit) = position(place, sequence)
    words[word] &= ~bit
  }

  /// Clears the numbers in `first..<end`, whole words at a time where possible.
  mutating func unset(_ first: UInt64, upTo end: UInt64, at place: Int) {
    guard end &- first < width &- 1 else { return clear(place) }
    var sequence = first
    while sequence < end {
      if sequence & 63 == 0, end &- sequence >= 64 {
        words[position(place, sequence).word] = 0
        sequence &+= 64
      } else {
        unset(sequence, at: place)
        sequence &+= 1
      }
    }
  }

  /// Clears the window of the stream at `place`.
  mutating func clear(_ place: Int) {
    words.clear(place * wordsPerStream..<(place + 1) * wordsPerStream)
  }

  /// Marks every number of the window at `place`.
  mutating func fill(_ place: Int) {
    for word in place * wordsPerStream..<(place + 1) * wordsPerStream { words[word] = .max }
  }

  /// A reliable stream's verdict on a number.
  enum Verdict { case new, duplicate, tooFarAhead }

  @inline(__always)
  func judge(_ sequence: UInt64, in stream: borrowing Stream, at place: Int) -> Verdict {
    if stream.level == .bestEffort { return judgeBestEffort(sequence, in: stream, at: place) }
    if sequence <= stream.floor { return .duplicate }
    if sequence &- stream.floor > width { return .tooFarAhead }
    if stream.ahead > 0, contains(sequence, at: place) { return .duplicate }
    return .new
  }

  private func judgeBestEffort(_ sequence: UInt64, in stream: borrowing Stream, at place: Int) -> Verdict {
    if sequence > stream.floor { return .new }
    return stream.floor &- sequence >= width || contains(sequence, at: place) ? .duplicate : .new
  }

  /// Returns the highest received number of a reliable stream, up to the highest that it knows of.
  func highest(in stream: borrowing Stream, at place: Int) -> UInt64 {
    var sequence: UInt64 = min(stream.knownHigh, stream.floor &+ width)
    while sequence > stream.floor, !contains(sequence, at: place) { sequence &-= 1 }
    return sequence
  }

  /// Returns the next range of received (or missing) numbers after `position` and up to `limit`, or nil.
  func nextRange(
    held: Bool, after position: UInt64, through limit: UInt64, in stream: borrowing Stream, at place: Int
  ) -> SequenceRange? {
    let end = min(limit, stream.floor &+ width)
    var first = max(position, stream.floor) &+ 1
    while first <= end, contains(first, at: place) != held { first &+= 1 }
    guard first <= end else { return nil }
    var last = first
    while last < end, contains(last &+ 1, at: place) == held { last &+= 1 }
    return SequenceRange(first: first, last: last)
  }
}
