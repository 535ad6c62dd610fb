// The message whose duplicates may prune links.
//
// The first copies of one message travel on a spanning tree, so all other links can be pruned. Messages that travel at the
// same time have different trees: their copies meet at different links of a cycle. If each pruned its links, the tree would
// fall apart, and members would wait for the graft timeout.

/// Chooses the same message on all members: the first of a burst, from the least origin that sends.
struct TreeShaper {
  private var origin: UInt64 = 0
  /// The first message of the origin's burst.
  private var first: UInt64 = 0
  /// When the burst ends, unless another message follows.
  private var until = Instant()

  /// The time for which a message counts as travelling.
  private var travelTime: Nanoseconds = 0
  /// When the first message has reached all members.
  private var arrivedAt = Instant()

  /// The least time for which a message counts as travelling, and ten times that until it has reached all members. Chosen
  /// here: 33 processes on two cores need 0.1 s in a flood.
  private static var leastTravelTime: Nanoseconds { 100_000_000 }

  /// Returns whether a duplicate of a message may prune its link.
  ///
  /// Later messages of a burst may once the first has arrived everywhere. They prune cycles that GRAFTs have closed since.
  @inline(__always)
  func mayPrune(_ message: MessageName, now: Instant) -> Bool {
    guard message.origin == origin else { return message.origin < origin || now >= until }
    return message.sequence <= first || now >= arrivedAt
  }

  /// Returns whether a new message of an origin replaces one that still travels.
  func isReplaced(by origin: UInt64, now: Instant) -> Bool { origin < self.origin && now < until }

  /// Records a new message.
  ///
  /// - Parameter roundTrip: The longest one to a neighbour. Ways through a tree differ by eight such hops at most.
  @inline(__always)
  mutating func didLog(_ message: MessageName, roundTrip: @autoclosure () -> Nanoseconds = 0, now: Instant) {
    if message.origin < origin || now >= until {
      travelTime = max(Self.leastTravelTime, 4 * roundTrip())
      (origin, first, arrivedAt) = (
        message.origin, message.sequence, now + max(10 * Self.leastTravelTime, 2 * travelTime)
      )
    }
    if message.origin == origin { until = now + travelTime }
  }
}
