// The message whose duplicates may prune links.
//
// The first copies of one message travel on a spanning tree, so all other links can be pruned. Messages that travel at the
// same time have different trees: their copies meet at different links of a cycle. If each pruned its links, the tree would
// fall apart, and members would wait for the graft timeout.

/// Chooses the same message on all members: the first of a burst, from the least origin that sends.
struct TreeShaper {
  private var origin: UInt64 = 0
  /// The first message of the origin's burst, and when it was logged.
  private var first: UInt64 = 0
  private var firstAt = Instant()
  /// When the burst ends, unless another message follows.
  private var until = Instant()

  /// The time for which a message counts as travelling. Chosen here: above most round trips.
  private static var travelTime: Nanoseconds { 100_000_000 }
  /// The time after which a message has reached all members. Chosen here: 33 processes on two cores need 0.1 s in a flood.
  private static var longestTravelTime: Nanoseconds { 1_000_000_000 }

  /// Returns whether a duplicate of a message may prune its link.
  ///
  /// Later messages of a burst may once the first has arrived everywhere. They prune cycles that GRAFTs have closed since.
  @inline(__always)
  func mayPrune(_ message: MessageName, now: Instant) -> Bool {
    guard message.origin == origin else { return message.origin < origin || now >= until }
    return message.sequence <= first || now >= firstAt + Self.longestTravelTime
  }

  /// Returns whether a new message of an origin replaces one that still travels.
  func isReplaced(by origin: UInt64, now: Instant) -> Bool { origin < self.origin && now < until }

  /// Records a new message.
  @inline(__always)
  mutating func didLog(_ message: MessageName, now: Instant) {
    if message.origin < origin || now >= until {
      (origin, first, firstAt) = (message.origin, message.sequence, now)
    }
    if message.origin == origin { until = now + Self.travelTime }
  }
}
