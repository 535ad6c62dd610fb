// The messages of a stream that have left the log. The archive may still have the later ones of them.

/// How far a stream's messages have left the log and the archive, and when they were sent.
struct DepartedMessages: BitwiseCopyable {
  /// The highest number that has left the log.
  private(set) var evictedHigh: UInt64 = 0
  /// No message up to this number, which is `evictedHigh` at most, is offered. It was sent by that time.
  private(set) var dropped: (high: UInt64, sentAt: CoarseTime) = (0, CoarseTime())
  /// The messages up to this number, which is `evictedHigh` at least, were sent by that time.
  private(set) var dated: (high: UInt64, sentAt: CoarseTime) = (0, CoarseTime())
  /// The last gap that is too long to search.
  private var longGap: (first: UInt64, last: UInt64) = (0, 0)

  /// The most missing numbers in a row that are searched for the next kept message. Chosen here: that takes microseconds.
  static var longestHole: UInt64 { 1_024 }

  /// Records that the messages up to a number were sent by a time.
  @inline(__always)
  mutating func date(_ high: UInt64, _ sentAt: CoarseTime) { if high > dated.high { dated = (high, sentAt) } }

  /// Records that a message has moved from the log to the archive.
  @inline(__always)
  mutating func didArchive(_ sequence: UInt64, sentAt: CoarseTime) {
    evictedHigh = max(evictedHigh, sequence)
    date(sequence, sentAt)
  }

  /// Records that a message is in neither.
  @inline(__always)
  mutating func didDrop(through high: UInt64, sentAt: CoarseTime) {
    didArchive(high, sentAt: sentAt)
    if high > dropped.high { dropped = (high, sentAt) }
  }

  /// Records that the floor has passed missing messages. The kept ones before them stay on offer, back to an earlier long gap.
  mutating func didSkip(_ range: ClosedRange<UInt64>, dropsEarlier: Bool, sentAt: CoarseTime) {
    guard !dropsEarlier, dropped.high &+ 1 < range.lowerBound else {
      return didDrop(through: range.upperBound, sentAt: sentAt)
    }
    if range.lowerBound == longGap.last &+ 1 {
      longGap.last = range.upperBound
    } else if range.upperBound - range.lowerBound >= Self.longestHole {
      if longGap.last > dropped.high { didDrop(through: longGap.last, sentAt: sentAt) }
      longGap = (range.lowerBound, range.upperBound)
    }
    didArchive(range.upperBound, sentAt: sentAt)
  }

  /// Returns the end of the long gap if the successor of a number is in it; otherwise that number.
  func passingLongGap(_ number: UInt64) -> UInt64 {
    number &+ 1 >= longGap.first && number < longGap.last ? longGap.last : number
  }

  /// Records that the archive has all messages after an earlier number again.
  mutating func didRestore(after high: UInt64, sentAt: CoarseTime) {
    if longGap.first <= dropped.high { longGap = (0, 0) }
    dropped = (high, sentAt)
  }

  /// Returns how long ago a message was sent at least, in units of `CoarseTime`.
  func age(of sequence: UInt64, now: Instant) -> UInt32 {
    max(
      sequence <= dated.high ? dated.sentAt.leastUnits(until: now) : 0,
      sequence <= dropped.high ? dropped.sentAt.leastUnits(until: now) : 0)
  }
}
