// How long a leaving node waits for neighbours to receive its messages.

/// The deadline of leaving, which moves on while neighbours receive more.
struct HandoverTimer {
  private(set) var deadline = Instant.never
  private(set) var startedAt: Instant = .never
  /// The end of the overall limit.
  private var latest = Instant.never
  private var progress: UInt64 = 0

  /// Returns the wait for progress. Chosen here: on a long path, the last losses take six round trips to find and repair.
  private static func timeout(_ links: borrowing Links) -> Nanoseconds {
    let (usual, limit) = (links.configuration.leaveTimeout, links.configuration.leaveLimit)
    return max(usual.asNanoseconds, min(6 &* links.longestRoundTrip, limit.asNanoseconds))
  }

  /// Starts the timer, or its timeout anew; the overall limit of one that runs remains.
  ///
  /// - Parameter progress: A number that rises when neighbours receive more.
  mutating func start(_ links: borrowing Links, progress: UInt64, now: Instant) {
    let timeout = Self.timeout(links)
    latest = max(now + timeout, min(latest, now + links.configuration.leaveLimit.asNanoseconds))
    (deadline, self.progress, startedAt) = (now + timeout, progress, min(startedAt, now))
  }

  /// Moves the deadline on if there was progress before it.
  mutating func update(_ links: borrowing Links, progress: UInt64, now: Instant) {
    if progress > self.progress, now < deadline { extend(links, now: now) }
    self.progress = progress
  }

  /// Starts the timeout anew, up to the overall limit.
  mutating func extend(_ links: borrowing Links, now: Instant) {
    deadline = min(latest, now + Self.timeout(links))
  }
}
