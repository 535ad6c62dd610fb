// Writing to disk which messages the application took, so that a restarted node does not deliver them again.

import GrapevineCore
import GrapevineTransport

/// Decides on the node's thread when it goes to the disk which messages were taken.
final class TakenKeeper {
  /// The least time between two writes. Chosen here: with the time that a write takes, a run that is killed has noted
  /// all but its last second.
  static let interval: Nanoseconds = 500_000_000

  let writer: SnapshotWriter<StoredMessages>
  /// The name that a damaged file was given; nil when it was whole.
  let setAside: String?
  /// The messages that the earlier run took; nil when there was none.
  private let recalled: StoredMessages?
  private var written = StoredMessages()
  /// The counters that said so much when the messages were looked at last.
  private var seen: UInt64 = 0
  private var hasUnread = false
  private var hasOtherMembers = false
  /// Whether the time of joining is not on the disk yet.
  private var hasJoined = false
  private var dueAt = Instant.never
  private var earliest = Instant()

  /// Begins with the messages of an earlier run.
  ///
  /// - Parameter hadMembers: Whether there was an earlier run, which may have been of a version that noted no messages.
  init(_ directory: SnapshotDirectory, _ place: DirectoryPlace, hadMembers: Bool) throws {
    let (stored, setAside) = try directory.loadMessages()
    self.setAside = setAside
    writer = SnapshotWriter(place) { directory, stored throws(FileFault) in try directory.write(stored) }
    // Its messages are unknown. A join long ago and a kill just now mean that any message may be a repetition.
    recalled = stored ?? (hadMembers || setAside != nil ? StoredMessages(writtenAt: .max, joinedAt: 1) : nil)
    written.joinedAt = recalled?.joinedAt ?? 0
    written.taken = recalled?.taken ?? TakenMessages()
    (written.gone, written.writtenAt, written.uptime) = (
      stored?.gone ?? [], stored?.writtenAt ?? 0, stored?.uptime ?? 0
    )
    written.date(.now)
    // From here on this run may be killed.
    writer.writeNow(written)
  }

  /// Loads the earlier run's messages into a node, so that it delivers none of them again.
  func recall(into node: inout Node, now: Instant) {
    if let recalled { node.recall(recalled, at: .now, now: now) }
  }

  /// Notes that members came or went.
  func didChangeMembers() { hasOtherMembers = true }

  /// Notes that the node became a member.
  func didJoin() {
    guard written.joinedAt == 0 else { return }
    written.joinedAt = WallClock.milliseconds()
    hasJoined = true
  }

  /// Writes which messages were taken when that has changed, and it is time.
  func advance(_ node: borrowing Node, now: Instant, unread: () -> [MessageID]) {
    // Large messages, and those that wait for others, are delivered long after they came.
    let counters = node.counters
    let present =
      counters.copiesReceived &+ counters.broadcasts &+ counters.deliveries &+ counters.messagesUnwanted
    if dueAt == .never, present != seen || hasUnread || hasJoined || hasOtherMembers {
      dueAt = max(now, earliest)
    }
    guard now >= dueAt else { return }
    (dueAt, earliest, seen) = (.never, now + Self.interval, present)
    hasOtherMembers = false
    guard let stored = next(node, unread: unread()) else { return }
    writer.submit(stored)
  }

  /// When `advance` must be called at the latest.
  var deadline: Instant { hasUnread ? min(dueAt, earliest) : dueAt }

  /// The messages to write when the node has left and its readers have ended.
  func last(_ node: borrowing Node, unread: [MessageID]) -> StoredMessages {
    _ = next(node, unread: unread)
    written.isComplete = true
    written.date(.now)
    return written
  }

  /// The messages to write; nil when they are the same as last time.
  private func next(_ node: borrowing Node, unread: [MessageID]) -> StoredMessages? {
    hasUnread = !unread.isEmpty
    let taken = node.takenMessages(without: unread)
    let hasOtherGone = written.notePast(node, at: .now, now: MonotonicClock.now())
    guard taken != written.taken || hasJoined || hasOtherGone else { return nil }
    hasJoined = false
    written.taken = taken
    return written
  }
}
