// What the comparisons of a map wait for: a sketch that others read, and a whole map that is on its way.

/// The time for which the sketch stays as it is, because neighbours compare with it.
struct SketchHold {
  private var until: Instant = .never
  private var since: Instant = Instant()

  /// The time for all questions of a neighbour together. Chosen here.
  private static var limit: Nanoseconds { 10_000_000_000 }

  var isHeld: Bool { until != .never }

  var end: Instant { isHeld ? min(until, since + Self.limit) : .never }

  mutating func extend(by time: Nanoseconds, now: Instant) {
    if !isHeld { since = now }
    until = now + time
  }

  /// Records that nobody compares any more.
  mutating func cutShort(now: Instant) { if isHeld { until = min(until, now) } }

  /// Ends the hold, and returns whether it has lasted as long as any may.
  mutating func release(now: Instant) -> Bool {
    until = .never
    return now >= since + Self.limit
  }
}

/// The neighbour that streams its whole map to this node.
struct StreamSource {
  private var slot: Int?
  /// When that stream times out.
  private var until: Instant = Instant()

  /// Whether a stream is under way, on another link than `other`.
  func isActive(except other: Int? = nil, now: Instant) -> Bool {
    slot != nil && slot != other && now < until
  }

  mutating func begin(on slot: Int, until: Instant) { (self.slot, self.until) = (slot, until) }

  mutating func extend(on slot: Int, until: Instant) { if self.slot == slot { self.until = until } }

  mutating func end(on slot: Int) { if self.slot == slot { self.slot = nil } }
}
