// Decides what a data directory records of the messages that the application took, and when. The library and the simulator
// only add the disk.
//
// There are three files. The record has the messages that were handled, and is replaced twice a second at most. The marks have the
// highest numbers that were handed over, and are changed before that; see `DeliveryMarks`. The log has the kept messages, from an
// orderly end to the next start; see `SavedLog`.

/// The record and the marks of one run.
package struct MessageRecorder {
  /// The latest record.
  private var record: StoredMessages
  /// Nil once the file cannot be kept up to date.
  private var marks: DeliveryMarks?
  /// Nil for a new directory, and after `recall`.
  private var earlier: EarlierRun?
  /// The earlier run and the time since its end, if that was orderly.
  private var ended: (run: UInt64, age: LogAge)?
  /// The sum of the node's counters when the messages were last examined, and the changes of its starts.
  private var seen: UInt64 = 0
  private var seenStarts: UInt64 = 0
  private var hasUnread: Bool = false
  private var hasOtherMembers: Bool = false
  /// Whether a join is not on the disk yet.
  private var hasJoined: Bool = false
  /// Whether the disk has a last record, although the node may join again.
  private var hasEnded: Bool = false
  private var dueAt: Instant = .never
  private var earliest: Instant = Instant()
  /// When the ages of failed members are recorded again; `never` without any.
  private var renewAt: Instant = .never

  /// The least time between two records. Chosen here: with the time that a write takes, a run that is killed has recorded
  /// all but its last second.
  private static var interval: Nanoseconds { 500_000_000 }

  /// How often ages are recorded within `MembershipRules.memory`. After a power cut, the time since the last record is unknown.
  /// Chosen here: each cut then adds a hundredth at most.
  private static var renewals: UInt64 { 100 }

  /// Begins with the files of an earlier run.
  ///
  /// - Parameters:
  ///   - hadRun: Whether there was an earlier run, which may have left no record that can be read.
  ///   - run: A random number.
  ///   - boot: A number that changes with each start of the machine; 0 when there is none.
  package init(
    _ stored: StoredMessages?, marks file: [UInt8]?, hadRun: Bool, run: UInt64, boot: UInt64,
    at time: MachineTime
  ) {
    let earlier: EarlierRun? =
      stored != nil || hadRun || file != nil ? EarlierRun(stored, marks: file, boot: boot) : nil
    record = earlier?.record ?? StoredMessages()
    if record.isComplete, earlier?.isUnknown == false {
      let isSameBoot: Bool = earlier?.isSameBoot == true && time.uptime >= record.uptime
      let age: UInt64 = isSameBoot ? time.uptime - record.uptime : record.age(at: time)
      ended = (
        record.run, LogAge(least: age &* 1_000_000, isExact: isSameBoot || record.isAgeExact(at: time))
      )
    }
    if earlier?.isUnknown == false { record.killedFor = record.killedFor.map { $0 &+ record.age(at: time) } }
    if earlier?.joinedAt != nil, record.joinedAt == 0 { record.joinedAt = max(1, time.timeOfDay) }
    record.date(time)
    // Only the new record can say that the earlier run's numbers are unknown, so the old one no longer fits the marks.
    let previous: UInt64 = earlier?.isUnknown == false ? record.run : 0
    (record.run, record.isComplete) = (run | 1, false)
    let header: DeliveryMarks.Header = DeliveryMarks.Header(
      run: record.run, previous: previous, boot: boot, joinedAt: earlier?.joinedAt)
    marks = DeliveryMarks(header, rows: earlier?.rows ?? [])
    marks?.removeRows(below: record.taken)
    self.earlier = earlier
  }

  /// Returns the two files to write before the node starts, the marks first. From then on, the run may be killed.
  package mutating func takeFirstFiles() -> (marks: [UInt8], record: StoredMessages) {
    var first: StoredMessages = record
    first.isDurable = true
    return (marks?.takeFile() ?? [], first)
  }

  /// Loads the earlier run's messages into a node, so that it delivers none of them again.
  package mutating func recall(into node: inout Node, at time: MachineTime, now: Instant) {
    earlier.take()?.recall(into: &node, at: time, now: now)
    node.order.passed.begin()
    // The application knows all that it sends.
    marks?.change(node.identity.value) { $0.handedOver = .max }
  }

  /// Loads the earlier run's log into a node, after `recall`.
  ///
  /// - Parameter read: Fills a buffer with the next bytes of the file, and returns whether there were enough.
  package func restoreLog(into node: inout Node, now: Instant, read: (UnsafeMutableRawBufferPointer) -> Bool)
    -> LogRecovery
  {
    node.restoreLog(run: ended?.run, age: ended?.age ?? LogAge(), from: read, now: now)
  }

  /// Passes the bytes of the log to `write`, and returns whether that took all.
  ///
  /// - Parameters:
  ///   - limit: The bytes of the newest messages to write; nil for all.
  ///   - now: The time of `last`: the next run adds the age of that record to the ages of the messages.
  package func saveLog(
    of node: borrowing Node, newest limit: Int? = nil, now: Instant, write: (UnsafeRawBufferPointer) -> Bool
  ) -> Bool {
    node.saveLog(run: record.run, newest: limit, now: now, to: write)
  }

  /// Schedules a record of the members that have failed.
  package mutating func didChangeMembers() { hasOtherMembers = true }

  /// Records that the node became a member.
  package mutating func didJoin(at time: MachineTime) {
    if hasEnded { reopen() }
    guard record.joinedAt == 0 else { return }
    (record.joinedAt, hasJoined) = (max(1, time.timeOfDay), true)
    marks?.header.joinedAt = time.uptime
  }

  /// Continues under another number, so that the last record no longer counts as the end of the run.
  private mutating func reopen() {
    marks?.header.previous = record.run
    record.run &+= 2
    marks?.header.run = record.run
    (hasEnded, hasJoined) = (false, true)
  }

  /// Adds messages to the marks. Call `writeMarks` before the application gets them.
  package mutating func willHandOver(_ deliveries: borrowing DeliveryBuffer) {
    if hasEnded { reopen() }
    var (origin, highest): (UInt64, UInt64) = (0, 0)
    for index in 0..<deliveries.count where deliveries.record(index).level == .reliable {
      let message: MessageID = deliveries.record(index).id
      if message.origin.value != origin {
        raiseMark(of: origin, to: highest)
        (origin, highest) = (message.origin.value, 0)
      }
      highest = max(highest, message.sequence)
    }
    raiseMark(of: origin, to: highest)
  }

  /// Marks messages for the next run, although this one ends in order. Call `writeMarks` afterwards.
  package mutating func markRepeated(_ messages: [MessageID]) {
    for message in messages {
      marks?.change(message.origin.value) { $0.repeated = max($0.repeated, message.sequence) }
    }
  }

  private mutating func raiseMark(of origin: UInt64, to number: UInt64) {
    if number > 0 { marks?.change(origin) { $0.handedOver = max($0.handedOver, number) } }
  }

  /// Passes the changed bytes of the marks to `write`, which returns whether it has written them at the offset.
  ///
  /// - Returns: False when the file lacks numbers. The driver then empties it, so that the next run marks too many messages.
  package mutating func writeMarks(_ write: (UnsafeRawBufferPointer, _ offset: Int) -> Bool) -> Bool {
    guard marks?.writeChanges(write) == false else { return true }
    marks = nil
    return false
  }

  /// When `advance` must be called at the latest.
  package var deadline: Instant {
    // A class would copy the recorder for a plain getter, in each step.
    mutating get { min(dueAt, hasUnread ? earliest : max(renewAt, earliest)) }
  }

  /// Returns the record to write, if it has changed and is due. Call `writeMarks` afterwards.
  ///
  /// - Parameters:
  ///   - isStored: Returns whether the last record is on the disk.
  ///   - unhandled: Returns the messages and gaps that the application has not handled. A run that is killed leaves both to the
  ///     next one.
  package mutating func advance(
    _ node: inout Node, now: Instant, time: () -> MachineTime, isStored: () -> Bool,
    unhandled: () -> Unhandled
  ) -> StoredMessages? {
    if node.broadcasts.streams.startChanges != seenStarts { keepStarts(node.broadcasts.streams) }
    // Large messages, and those that wait for others, are delivered long after they came.
    let present: UInt64 =
      node.counters.copiesReceived &+ node.counters.broadcasts &+ node.counters.deliveries
      &+ node.counters.messagesUnwanted &+ node.counters.messagesLost
    if dueAt == .never, present != seen || hasUnread || hasJoined || hasOtherMembers || now >= renewAt {
      dueAt = max(now, earliest)
    }
    guard now >= dueAt else { return nil }
    (dueAt, earliest, seen, hasOtherMembers) = (.never, now + Self.interval, present, false)
    if marks?.count ?? 0 > DeliveryMarks.firstRows / 2, isStored() { marks?.removeRows(below: record.taken) }
    return update(&node, without: unhandled(), at: time(), now: now) ? record : nil
  }

  private mutating func keepStarts(_ streams: borrowing StreamTable) {
    seenStarts = streams.startChanges
    for place in 0..<streams.placesUsed where streams[place].level == .reliable {
      let start: UInt64 = streams[place].settled.start
      if start > 0 { marks?.change(streams[place].origin) { $0.start = max($0.start, start) } }
    }
  }

  /// Returns the record to write when the node has left and its readers have ended. Call `writeMarks` before it.
  package mutating func last(_ node: inout Node, unhandled: Unhandled, at time: MachineTime, now: Instant)
    -> StoredMessages
  {
    _ = update(&node, without: unhandled, at: time, now: now)
    // Own messages that return only to carry the order reach readers when later ones are unread, or after many restarts.
    let own: [MessageID] = node.carriers(after: unhandled).filter { $0.origin == node.identity }
    markRepeated(Array(Set(own).subtracting(unhandled.messages)))
    var last: StoredMessages = record
    (last.isComplete, last.isDurable, hasEnded) = (true, true, true)
    renewAt = .never
    return last
  }

  /// Brings the record up to date, and returns whether it has changed.
  private mutating func update(
    _ node: inout Node, without unhandled: Unhandled, at time: MachineTime, now: Instant
  )
    -> Bool
  {
    hasUnread = !unhandled.messages.isEmpty || !unhandled.gaps.isEmpty
    let taken: TakenMessages = node.messagesToRecord(without: unhandled)
    for (origin, number) in node.highestNumbers(of: unhandled).sorted(by: { $0.key.value < $1.key.value }) {
      marks?.change(origin.value) { $0.received = max($0.received, number) }
    }
    let hasOtherGone: Bool = record.notePast(node, at: time, now: now)
    let isNew: Bool = taken != record.taken || hasJoined || hasOtherGone || now >= renewAt
    if isNew || renewAt == .never {
      let interval: Nanoseconds = node.membership.rules.memory.asNanoseconds / Self.renewals
      renewAt = record.gone.isEmpty ? .never : now + interval
    }
    guard isNew else { return false }
    (record.taken, record.isDurable, hasJoined) = (taken, hasJoined, false)
    return true
  }
}
