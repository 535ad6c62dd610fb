// Exponential backoff.

/// The attempts that were made in vain, each of which doubles the wait for the next (RFC 6298 §5.5).
///
/// It has no time of its own: the caller passes the timeout, which for an answer is that of a `Path`.
package struct Retry: BitwiseCopyable {
  private(set) var count: UInt8 = 0

  /// The longest wait unless a caller names another. Chosen here: a day, beyond every limit of a caller.
  package static var longest: Nanoseconds { 86_400_000_000_000 }

  package init() {}

  /// Returns the wait after the attempts so far. It stops growing at `limit`, but is never shorter than `timeout`.
  func wait(timeout: Nanoseconds, limit: Nanoseconds = Self.longest) -> Nanoseconds {
    guard Int(count) < timeout.leadingZeroBitCount else { return max(timeout, limit) }
    return max(timeout, min(timeout << Nanoseconds(count), limit))
  }

  /// Returns the wait as `wait` does, and counts an attempt.
  package mutating func next(timeout: Nanoseconds, limit: Nanoseconds = Self.longest) -> Nanoseconds {
    defer { fail() }
    return wait(timeout: timeout, limit: limit)
  }

  /// Returns the wait that `next` has last returned.
  func last(timeout: Nanoseconds, limit: Nanoseconds) -> Nanoseconds {
    var before: Retry = self
    before.count -= min(count, 1)
    return before.wait(timeout: timeout, limit: limit)
  }

  /// Counts an attempt.
  mutating func fail() { if count < .max { count += 1 } }

  /// Forgets the attempts, after a success.
  mutating func reset() { count = 0 }
}
