// The rule for how far a reader of an agent may fall behind: a Redis client, a listener or a command.

import GrapevineCore

/// The unread bytes of a reader that do not show it to be slow, because they have arrived all at once.
///
/// These are the late messages after an absence, while the reader keeps reading, and one long message.
package struct CatchUp {
  private var late: Int = 0
  private var longest: Int = 0
  /// Since when the reader has been beyond its limit without reading; nil after a read.
  private var stalledAt: Instant?

  /// The other bytes that a reader may leave unread. Source: `client-output-buffer-limit pubsub` of Redis.
  @inlinable package static var limit: Int { 32 << 20 }
  /// The delay of a late message, and the time after which a reader has stopped reading. Chosen here, as for a node's readers.
  package static var delay: Nanoseconds { 4_000_000_000 }
  /// The least length of a long message. Ordered messages wait for it, and then arrive with it. Chosen here.
  private static var longMessage: Int { 1 << 20 }

  package init() {}

  package static func isLate(sentBy: Instant, now: Instant) -> Bool { now.since(sentBy) > delay }

  /// Counts the bytes of a message, or of several short ones.
  package mutating func didQueue(_ count: Int, isLate: Bool) {
    if isLate { late += count }
    if count >= Self.longMessage { longest = max(longest, count) }
  }

  package mutating func didRead(leaving unread: Int) {
    (late, longest, stalledAt) = (min(late, unread), min(longest, unread), nil)
  }

  /// Returns whether a reader has left too much unread.
  package mutating func isTooSlow(unread: Int, limit: Int = limit, now: Instant) -> Bool {
    let excess: Int = unread - longest - limit
    guard excess > 0 else { return false }
    stalledAt = stalledAt ?? now
    return excess > late || now.since(stalledAt ?? now) >= Self.delay
  }
}
