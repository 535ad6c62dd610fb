// The messages of a stream that have left the log. The archive may still have the later ones of them.

/// How far a stream's messages have left the log and the archive, and when they were sent.
struct DepartedMessages: BitwiseCopyable {
  /// The highest number that has left the log.
  private(set) var evictedHigh: UInt64 = 0
  /// No message up to this number, which is `evictedHigh` at most, is offered. It was sent by that time.
  private(set) var dropped: (high: UInt64, sentAt: CoarseTime) = (0, CoarseTime())
  /// The messages up to this number, which is `evictedHigh` at least, were sent by that time.
  private(set) var dated: (high: UInt64, sentAt: CoarseTime) = (0, CoarseTime())
  /// The highest number that was passed without its message while earlier ones were kept; see `KeptGaps`.
  private(set) var gapHigh: UInt64 = 0

  /// The highest number that was passed and whose message is not kept.
  var unkeptHigh: UInt64 { max(dropped.high, gapHigh) }

  /// Records that the messages up to a number were sent by a time.
  @inline(__always)
  mutating func date(_ high: UInt64, _ sentAt: CoarseTime) { if high > dated.high { dated = (high, sentAt) } }

  /// Records the word of a neighbour or an earlier run, which may know an earlier time for the same messages.
  mutating func didLearn(_ high: UInt64, sentAt: CoarseTime) {
    if high > dated.high || high == dated.high && sentAt.isBefore(dated.sentAt) { dated = (high, sentAt) }
    if high == dropped.high, sentAt.isBefore(dropped.sentAt) { dropped.sentAt = sentAt }
  }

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

  /// Records the end of the last gap among the kept messages; 0 for none.
  mutating func setGapHigh(_ high: UInt64) { gapHigh = high }

  /// Records that the archive has messages after an earlier number again.
  mutating func didRestore(after high: UInt64, sentAt: CoarseTime) { dropped = (high, sentAt) }

  /// Returns how long ago a message was sent at least, in units of `CoarseTime`.
  func age(of sequence: UInt64, now: Instant) -> UInt32 {
    max(
      sequence <= dated.high ? dated.sentAt.leastUnits(until: now) : 0,
      sequence <= dropped.high ? dropped.sentAt.leastUnits(until: now) : 0)
  }
}
