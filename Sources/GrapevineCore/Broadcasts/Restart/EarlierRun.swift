// What the two files about messages say of the run before this one.

/// The record and the marks of a data directory, judged together.
struct EarlierRun {
  /// The messages that the member has taken, with the start and the marks of each origin.
  private(set) var record: StoredMessages
  /// The rows for the marks of the new run.
  private(set) var rows: [DeliveryMarks.Row] = []
  /// Whether the run may have delivered messages whose numbers are unknown.
  let isUnknown: Bool
  /// Whether the machine has run since then, so that its running time tells all ages.
  let isSameBoot: Bool
  /// The machine's running time when the member first joined; nil before that, `max` when it is unknown.
  let joinedAt: UInt64?

  /// - Parameters:
  ///   - stored: Nil when the run left no record that can be read.
  ///   - file: The bytes of the marks; nil when there are none, as after a released program.
  ///   - boot: This start of the machine; 0 when that is unknown.
  init(_ stored: StoredMessages?, marks file: [UInt8]?, boot: UInt64) {
    let found: StoredMessages = stored ?? StoredMessages(writtenAt: .max, joinedAt: 1)
    let marks: DeliveryMarks? = file.flatMap { DeliveryMarks($0) }.flatMap {
      found.run != 0 && [$0.header.run, $0.header.previous].contains(found.run) ? $0 : nil
    }
    let hasEnded: Bool =
      found.isComplete && (marks.map { $0.header.run == found.run } ?? (file == nil && found.run == 0))
    // A power cut loses the changes that the system had not written yet.
    isSameBoot = boot != 0 && marks?.header.boot == boot
    isUnknown = !hasEnded && !isSameBoot
    let hasJoined: Bool = found.joinedAt != 0 || marks?.header.joinedAt != nil
    joinedAt = !hasJoined ? nil : (isSameBoot ? marks?.header.joinedAt : nil) ?? .max
    record = found
    if isUnknown { record.killedFor = 0 }
    for row in marks?.rows ?? [] where row.origin != 0 {
      let next: DeliveryMarks.Row = Self.carry(row, hasEnded: hasEnded)
      if next.highest > 0 { rows.append(next) }
    }
  }

  /// The starts for which the own messages of a killed run stay marked. Chosen here: 48 KB of rows after a loop of crashes.
  private static var ownRuns: UInt64 { 1_000 }

  /// Returns a row for the new run. That of an own run covers all numbers, and counts the starts down from `max`.
  private static func carry(_ row: DeliveryMarks.Row, hasEnded: Bool) -> DeliveryMarks.Row {
    var next: DeliveryMarks.Row = row
    next.handedOver = row.handedOver > .max - UInt64(OwnRuns.limit) ? row.handedOver - 1 : 0
    next.repeated = max(row.repeated, hasEnded ? 0 : row.handedOver)
    if next.repeated > .max / 2 {
      next.repeated = next.repeated > .max - ownRuns ? next.repeated - 1 : 0
    } else if next.handedOver == 0 {
      next.received = max(row.received, next.repeated)
    }
    return next
  }

  /// Returns how long ago the member first joined, at most: by the running time, which stands still while the machine sleeps,
  /// or by the time of day, which may be wrong. 0 before it has joined, `max` when that is unknown.
  func memberFor(at time: MachineTime) -> Nanoseconds {
    guard let joinedAt else { return 0 }
    guard joinedAt <= time.uptime else { return .max }
    let byDay: UInt64 = record.joinedAt == 0 ? 0 : time.timeOfDay - min(time.timeOfDay, record.joinedAt)
    let (duration, overflows) = (max(time.uptime - joinedAt, byDay) &+ 1).multipliedReportingOverflow(
      by: 1_000_000)
    return overflows ? .max : duration
  }

  /// Loads it into a node that has not joined.
  func recall(into node: inout Node, at time: MachineTime, now: Instant) {
    var dated: StoredMessages = record
    dated.date(time)
    node.membership.recall(dated.gone, timeOfDay: time.timeOfDay, now: now)
    let age: Nanoseconds = record.age(at: time) &* 1_000_000
    let killedFor: Nanoseconds? = record.killedFor.map { isUnknown ? 0 : $0 &* 1_000_000 &+ age }
    node.recall(record.taken, age: age, memberFor: memberFor(at: time), killedFor: killedFor, now: now)
    for row in rows { node.broadcasts.recall(row, now: now) }
    for row in rows where row.handedOver > 0 {
      node.order.ownRuns.add(row.origin, hasSavedLog: row.repeated < .max / 2, lastUnread: row.received)
    }
  }
}
