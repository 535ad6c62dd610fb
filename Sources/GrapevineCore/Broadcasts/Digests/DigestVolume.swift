// Digests that are due because of the amount of messages, not because of the time.
//
// A sender keeps a message until every neighbour has announced it, also those that get it by another way. In a flood, its
// window and its share of the log fill in a millisecond, and it would then idle for the rest of the digest delay.

/// Counts what enters the log, and finds the moments at which a digest must not wait.
struct DigestVolume: BitwiseCopyable {
  /// The messages and the bytes between two such digests.
  private let messages: UInt64
  private let bytes: UInt64
  /// The log's counts at which the present portion is full, and when it began.
  private var endIndex: UInt64
  private var endPosition: UInt64
  private var begunAt = Instant()

  /// Portions of a sender's room. Chosen here: it continues while three of them are unannounced, on a way of several hops.
  private static var portions: Int { 4 }

  init(_ configuration: Configuration) {
    // A sender has a third of its log: `LogPart.own`.
    let room = min(configuration.sequenceWindow, configuration.logMessages / 3)
    messages = UInt64(max(1, room / Self.portions))
    bytes = UInt64(max(1, configuration.logBytes / 3 / Self.portions))
    // Rumours announce nothing before they have spread.
    (endIndex, endPosition) = configuration.rumourRules == nil ? (messages, bytes) : (.max, .max)
  }

  /// Whether the present portion is full.
  @inline(__always)
  func isFull(_ log: borrowing MessageLog) -> Bool { log.head >= endIndex || log.bytesHead >= endPosition }

  /// Whether so many messages fill half of a sender's room.
  func isHalfOfRoom(_ count: UInt64, _ log: borrowing MessageLog) -> Bool {
    count / UInt64(Self.portions / 2) >= min(messages, bytes / log.meanSize + 1)
  }

  /// Begins the next portion, and returns the duration of the last one.
  mutating func begin(_ log: borrowing MessageLog, now: Instant) -> Nanoseconds {
    defer { (endIndex, endPosition, begunAt) = (log.head &+ messages, log.bytesHead &+ bytes, now) }
    return now.since(begunAt)
  }
}
