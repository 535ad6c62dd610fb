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
  /// Your program created this node 5 s ago, and has not called `join` or `run()` yet. Until it does, loops
  /// over messages receive nothing, and `waitUntilReady` and `runAsOwner` wait.
  ///
  /// Call `join` or `run()` before you wait for the node, or wait in another task. If your program only takes
  /// long to set up, ignore this notice.
  public static let notJoined: Notice.Kind = Notice.Kind("notJoined") { _ in
    """
    this node has not begun to join a cluster, so message loops, waitUntilReady and runAsOwner are still \
    waiting: call join() or run() first, or wait in another task
    """
  }
}
