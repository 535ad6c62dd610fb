// What a member knows about the holes of a stream behind the first, while nobody supplies that one.
//
// Neighbours that wait at the same hole may have later messages that this member lacks. Their floors do not show that, but their
// answers and the ranges of their digests do.

/// Decides which later holes are skipped with the first, and which are requested again.
struct LaterHoles: BitwiseCopyable {
  /// The lowest missing number that a neighbour has shown, and that neighbour.
  private(set) var shown: (sequence: UInt64, slot: UInt8) = (0, 0)
  /// Whether a shown message has not arrived, and no other since: ranges also name messages that have left a log.
  private var isDisappointed: Bool = false
  /// The messages up to this number were missing at a gap, so their timeout is over too. The first such gap was at that time.
  private(set) var overdue: (high: UInt64, since: Instant) = (0, Instant())

  /// Records that a neighbour has a missing message.
  ///
  /// - Parameter replaces: Whether the one that was shown before is no longer missing.
  mutating func didShow(_ sequence: UInt64, on slot: Int, replaces: Bool) {
    if replaces || sequence < shown.sequence { shown = (sequence, UInt8(truncatingIfNeeded: slot)) }
  }

  /// Records that the first missing message has arrived.
  mutating func didProgress() { isDisappointed = false }

  /// Returns the number at which a gap must end; `max` for none.
  func end(above floor: UInt64) -> UInt64 {
    !isDisappointed && shown.sequence > floor &+ 1 ? shown.sequence : .max
  }

  /// Records a gap, and returns whether the floor has reached the shown message. The log has room for that one.
  mutating func didSkip(_ gap: GivenUpMessages, floor: UInt64, knownHigh: UInt64, now: Instant) -> Bool {
    if !gap.isHistory { overdue = (knownHigh, gap.range.lowerBound > overdue.high ? now : overdue.since) }
    if gap.range.contains(shown.sequence) { isDisappointed = true }
    return !isDisappointed && shown.sequence == floor &+ 1
  }
}
