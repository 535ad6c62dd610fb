// How long a leaving node waits for neighbours to receive its messages.

/// The deadline of leaving, which moves on while neighbours receive more.
struct HandoverTimer {
  private(set) var deadline = Instant.never
  private var latest = Instant.never
  private var progress: UInt64 = 0

  /// Starts the timer, or its timeout anew; the overall limit of one that runs remains.
  ///
  /// - Parameter progress: A number that rises when neighbours receive more.
  mutating func start(_ configuration: Configuration, progress: UInt64, now: Instant) {
    let timeout = configuration.leaveTimeout.asNanoseconds
    latest = max(now + timeout, min(latest, now + configuration.leaveLimit.asNanoseconds))
    (deadline, self.progress) = (now + timeout, progress)
  }

  /// Moves the deadline on if there was progress before it.
  mutating func update(_ configuration: Configuration, progress: UInt64, now: Instant) {
    if progress > self.progress, now < deadline {
      deadline = min(latest, now + configuration.leaveTimeout.asNanoseconds)
    }
    self.progress = progress
  }
}
