// The evidence that a neighbour can get a large message only from this node; see `Node+Relay.swift`.

/// Follows a neighbour's questions about one large message for which this node has no room.
///
/// Under sustained load, any neighbour asks once. A neighbour with another route then receives the message, and does not ask again.
struct Starvation: BitwiseCopyable {
  private var origin: UInt64 = 0
  private var number: UInt32 = 0
  private var firstAskedAt: Instant = Instant()
  private var until: Instant = Instant()

  /// A neighbour repeats its question at least every two seconds, so this time spans two repetitions.
  private static var span: Nanoseconds { 4_000_000_000 }

  mutating func didAsk(about head: TransferHead, now: Instant) {
    if now >= firstAskedAt + Self.span { (origin, number, firstAskedAt) = (head.origin, head.number, now) }
    guard head.origin == origin, head.number == number, now >= firstAskedAt + DependencyWatch.interval else {
      return
    }
    until = now + Self.span
  }

  /// Whether the neighbour has recently repeated its question, long after it first asked.
  func isPresent(now: Instant) -> Bool { now < until }
}
