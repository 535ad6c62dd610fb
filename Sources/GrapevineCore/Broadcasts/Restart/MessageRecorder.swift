// Decides what a data directory records of the messages that the application took, and when. The library and the simulator
// only add the disk.

/// The record of one run's messages.
package struct MessageRecorder {
  /// The latest record. The driver writes the first one before the node starts: from then on, the run may be killed.
  package private(set) var record: StoredMessages = StoredMessages()
  /// The messages that the earlier run took; nil when there was none.
  private let recalled: StoredMessages?
  /// The sum of the node's counters when the messages were last examined.
  private var seen: UInt64 = 0
  private var hasUnread: Bool = false
  private var hasOtherMembers: Bool = false
  /// Whether the time of joining is not on the disk yet.
  private var hasJoined: Bool = false
  private var dueAt: Instant = .never
  private var earliest: Instant = Instant()

  /// The least time between two records. Chosen here: with the time that a write takes, a run that is killed has recorded
  /// all but its last second.
  private static var interval: Nanoseconds { 500_000_000 }

  /// Begins with the record of an earlier run.
  ///
  /// - Parameter hadRun: Whether there was an earlier run, which may have left no record that can be read.
  package init(_ stored: StoredMessages?, hadRun: Bool, at time: MachineTime) {
    // Its messages are unknown. A join long ago and a kill just now mean that any message may be a repetition.
    recalled = stored ?? (hadRun ? StoredMessages(writtenAt: .max, joinedAt: 1) : nil)
    record.joinedAt = recalled?.joinedAt ?? 0
    record.taken = recalled?.taken ?? TakenMessages()
    (record.gone, record.writtenAt, record.uptime) = (
      stored?.gone ?? [], stored?.writtenAt ?? 0, stored?.uptime ?? 0
    )
    record.date(time)
  }

  /// Loads the earlier run's messages into a node, so that it delivers none of them again.
  package func recall(into node: inout Node, at time: MachineTime, now: Instant) {
    if let recalled { node.recall(recalled, at: time, now: now) }
  }

  /// Schedules a record of the members that have failed.
  package mutating func didChangeMembers() { hasOtherMembers = true }

  /// Records that the node became a member.
  package mutating func didJoin(at time: MachineTime) {
    guard record.joinedAt == 0 else { return }
    (record.joinedAt, hasJoined) = (time.timeOfDay, true)
  }

  /// When `advance` must be called at the latest.
  package var deadline: Instant { hasUnread ? min(dueAt, earliest) : dueAt }

  /// Returns the record to write, if it has changed and is due.
  ///
  /// - Parameter unread: Returns the messages that were delivered and not handled.
  package mutating func advance(
    _ node: borrowing Node, now: Instant, time: () -> MachineTime, unread: () -> [MessageID]
  ) -> StoredMessages? {
    // Large messages, and those that wait for others, are delivered long after they came.
    let present: UInt64 =
      node.counters.copiesReceived &+ node.counters.broadcasts &+ node.counters.deliveries
      &+ node.counters.messagesUnwanted
    if dueAt == .never, present != seen || hasUnread || hasJoined || hasOtherMembers {
      dueAt = max(now, earliest)
    }
    guard now >= dueAt else { return nil }
    (dueAt, earliest, seen, hasOtherMembers) = (.never, now + Self.interval, present, false)
    return update(node, unread: unread(), at: time(), now: now) ? record : nil
  }

  /// Returns the record to write when the node has left and its readers have ended.
  package mutating func last(_ node: borrowing Node, unread: [MessageID], at time: MachineTime, now: Instant)
    -> StoredMessages
  {
    _ = update(node, unread: unread, at: time, now: now)
    record.isComplete = true
    return record
  }

  /// Brings the record up to date, and returns whether it has changed.
  private mutating func update(
    _ node: borrowing Node, unread: [MessageID], at time: MachineTime, now: Instant
  )
    -> Bool
  {
    hasUnread = !unread.isEmpty
    let taken: TakenMessages = node.takenMessages(without: unread)
    let hasOtherGone: Bool = record.notePast(node, at: time, now: now)
    guard taken != record.taken || hasJoined || hasOtherGone else { return false }
    (record.taken, hasJoined) = (taken, false)
    return true
  }
}
