// Tells a message that waits in a queue from one that is lost.
//
// Neighbours push messages in the order of their logs, and state the age of those that have waited. While messages arrive that are
// older than a missing one, that one has not had its turn. A request to another neighbour would only bring a second copy.

/// The queue that new messages have passed on their way here.
struct TreeQueue {
  /// When the last one arrived, and how long it had waited.
  private var arrivedAt: Instant = Instant()
  private var age: Nanoseconds = 0
  /// When a new message or a slice of one last arrived.
  private(set) var activeAt: Instant = Instant()
  /// The links that have brought messages since the queue began.
  private var slots: SlotSet = []

  /// Records the arrival of a new message. One that has not waited ends the queue.
  @inline(__always)
  mutating func didBring(sentAt: CoarseTime, on slot: Int, now: Instant) {
    slots = (lasts(now: now) ? slots : []) | SlotSet(slot)
    (arrivedAt, activeAt, age) = (now, now, sentAt.age(at: now))
  }

  @inline(__always)
  mutating func didBringSlice(now: Instant) { activeAt = now }

  /// Whether messages probably still wait: a queue takes as long to drain as its last message has waited.
  @inline(__always)
  func lasts(now: Instant) -> Bool { now < arrivedAt + age }

  /// Whether messages wait on several links. This node's own port is then the bottleneck, and each further copy takes from it.
  func isAtOwnPort(now: Instant) -> Bool { slots.count > 1 && lasts(now: now) }

  /// Returns since when a missing message has had its turn.
  func turn(missingSince: Instant) -> Instant {
    arrivedAt.since(missingSince) <= age ? max(arrivedAt, missingSince) : missingSince
  }
}
