// Warns a program that has created a node and never joins, because all its loops and waits would hang silently.

import GrapevineCore

/// The one timer of the notice `notJoined`.
struct JoinReminder {
  private(set) var deadline: Instant

  /// Longer than setting up usually takes, and shorter than a person waits before looking at the log.
  private static var delay: Nanoseconds { 5_000_000_000 }

  init(now: Instant) { deadline = now + Self.delay }

  mutating func cancel() { deadline = .never }

  /// Returns true once, when the notice is due.
  mutating func takeIfDue(now: Instant) -> Bool {
    guard now >= deadline else { return false }
    cancel()
    return true
  }
}

extension Notice.Kind {
  /// Your program has not called `join` or `run()` for 5 s since it created this node, or since a join failed.
  /// Until it does, loops over messages and watches receive nothing, and `waitUntilReady`, `runAsOwner` and calls to
  /// entities wait.
  ///
  /// Call `join` or `run()` before you wait for the node, or wait in another task. If your program only takes
  /// long to set up, ignore this notice.
  public static let notJoined: Notice.Kind = Notice.Kind("notJoined") { _ in
    """
    this node is not a member and is not joining, so message loops and waitUntilReady are still waiting: call \
    join() or run() first, or wait in another task
    """
  }
}
