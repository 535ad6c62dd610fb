// A stream's missing messages share their waits: hundreds of holes would otherwise take a timeout each.

/// The numbers up to which a stream's messages need not wait again.
struct EndedWaits: BitwiseCopyable {
  private var gapHigh: UInt64 = 0
  private var queueHigh: UInt64 = 0

  /// Records that the timeout before a gap has ended for all known messages.
  mutating func didReportGap(knownHigh: UInt64) { gapHigh = knownHigh }

  /// Records that the tree has fallen silent, so that no known message waits in a queue.
  mutating func didEndQueue(knownHigh: UInt64) { queueHigh = knownHigh }

  /// Whether the message after a floor was known at the last gap.
  func isOverdue(after floor: UInt64) -> Bool { floor < gapHigh }

  /// Whether the message after a floor was known when the tree fell silent.
  func isUnqueued(after floor: UInt64) -> Bool { floor < queueHigh }
}
