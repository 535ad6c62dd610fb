// Drops tombstones once all members have them.
//
// Each member with tombstones periodically broadcasts a mark: one checksum of all tombstones up to a date.
// All use the same dates. A member that receives the same mark from every member it knows drops the
// tombstones up to that date, since all have them.
//
// A departed member may return with a tuple that was removed meanwhile. While one is remembered, nobody sends
// a mark. A newcomer is not notified of members that departed long ago. It sends no mark until it receives
// one, whose sender knows of no departed member. Otherwise it waits for the horizon, or until the map needs
// the room. After that, `RemovedKeys` keep the tuples removed.

/// A member's checksum of its tombstones.
struct TupleMark {
  /// The date up to which it covers tombstones.
  var through: TupleClock
  /// The sum of the hashes of tombstones up to then.
  var sum: UInt64

  init(through: TupleClock, sum: UInt64) {
    self.through = through
    self.sum = sum
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    through = TupleClock(bits: try cursor.read(UInt64.self))
    sum = try cursor.read(UInt64.self)
  }

  func write(to writer: inout Writer) {
    writer.write(through.bits)
    writer.write(sum)
  }
}

/// The last mark of one run; all zero when the entry is free.
struct TupleMarkEntry: BitwiseCopyable {
  var run: UInt64 = 0
  var through: UInt64 = 0
  var sum: UInt64 = 0

  init() {}
}

/// The last mark of every member.
struct TupleMarks: ~Copyable {
  fileprivate let entries: FixedTable<TupleMarkEntry>
  private var next = 0
  /// When this node sends its next mark, and when all marks are checked next.
  var markAt: Instant = .never
  var settleAt: Instant = Instant()
  /// Whether marks were received since the last check.
  var isDirty = false
  /// All removals up to this date are known to all members; and when that was found out.
  var stableThrough: UInt64 = 0
  var stableSince = Instant()
  /// Milliseconds for which departed members that this node does not know of may still return.
  var doubt = UInt64.max
  /// When that time ends; valid while this node is a member.
  private var doubtEnd = Instant()
  /// The same for members that left. The next run will not know of them: `MemberSnapshot` leaves them out.
  private(set) var nextDoubt: UInt64 = 0
  /// When the latest of them left, and the change count of the table of members that this was read from.
  private var lastLeft: (time: Instant?, changes: UInt64) = (nil, 0)
  /// The date of the latest removal.
  var latestRemoval = TupleClock(bits: 0)
  /// When this node last became a member; nil while it is none.
  var joinedAt: Instant?
  /// When it founded the cluster; 0 when it did not, or met members that were there before.
  var foundedAt = TupleClock(bits: 0)

  init(capacity: Int) { entries = FixedTable(count: capacity) }

  /// Whether this node knows all departed members that may return.
  var knowsGone: Bool { doubt == 0 }

  static func bytes(capacity: Int) -> Int { capacity * MemoryLayout<TupleMarkEntry>.stride }

  /// Invalidates our own mark and the stable date, because the clock was set back.
  mutating func restart(own run: UInt64) {
    stableThrough = 0
    for place in 0..<entries.count where entries[place].run == run && run != 0 { entries[place].through = 0 }
  }

  /// Records whether this node is a member. `doubt` counts down only while it is one.
  ///
  /// - Parameter horizon: The longest doubt, in milliseconds.
  fileprivate mutating func noteMember(_ isMember: Bool, horizon: UInt64, now: Instant) {
    if isMember != (joinedAt != nil) {
      doubt = min(doubt, horizon)
      doubtEnd = now + doubt * 1_000_000
      joinedAt = isMember ? now : nil
    }
    if isMember, doubt > 0 { doubt = now < doubtEnd ? doubtEnd.since(now) / 1_000_000 + 1 : 0 }
  }

  /// Records that members may have departed without this node's knowledge.
  ///
  /// - Parameter horizon: The time for which they may return, in milliseconds.
  mutating func beginDoubt(horizon: UInt64, now: Instant) {
    (doubt, doubtEnd) = (horizon, now + horizon * 1_000_000)
  }

  /// Updates how long members that left may still return.
  fileprivate mutating func noteLeft(_ members: borrowing MemberTable, horizon: UInt64, now: Instant) {
    if lastLeft.changes != members.changes { lastLeft = (members.lastLeft, members.changes) }
    nextDoubt = lastLeft.time.map { horizon - min(horizon, now.since($0) / 1_000_000) } ?? 0
  }

  /// Records a member's mark. When the table is full, a new member evicts the one added longest ago.
  mutating func note(_ mark: TupleMark, of run: UInt64) {
    guard entries.count > 0 else { return }
    var place = 0
    while place < entries.count, entries[place].run != run, entries[place].run != 0 { place += 1 }
    if place == entries.count {
      place = next
      next = (next + 1) % entries.count
      // A newcomer inherits nothing from the evicted entry.
      entries[place] = TupleMarkEntry()
    }
    entries[place].run = run
    guard mark.through.bits >= entries[place].through else { return }
    entries[place].through = mark.through.bits
    entries[place].sum = mark.sum
    isDirty = true
  }

  /// Whether a run has sent the same mark.
  func has(_ mark: TupleMark, of run: UInt64) -> Bool {
    for place in 0..<entries.count where entries[place].run != 0 {
      guard entries[place].run == run else { continue }
      return entries[place].through == mark.through.bits && entries[place].sum == mark.sum
    }
    return false
  }
}

extension TupleMap {
  /// The interval between marks: a minute for each 64 members, since everybody receives everybody's.
  /// Chosen here.
  static var markMilliseconds: UInt64 { 60_000 }
  private static var membersPerInterval: Int { 64 }
  /// The time for which a broadcast may be in flight. Chosen here: several attempts of repair.
  static var settleMilliseconds: UInt64 { 10_000 }
  /// The time in which all members drop the same tombstones. Chosen here: several checks of all marks.
  private static var releaseTime: Nanoseconds { 30_000_000_000 }
  /// The interval between checks of all marks, which cost a step for each pair of members. Chosen here.
  private static var settleTime: Nanoseconds { 1_000_000_000 }

  /// Records whether this node is a member, and whether others left.
  mutating func noteMember(_ isMember: Bool, _ members: borrowing MemberTable, now: Instant) {
    marks.noteMember(isMember, horizon: horizon, now: now)
    if isMember { marks.noteLeft(members, horizon: horizon, now: now) }
    // A member that restarted at that moment still has the tombstones. All accept them again, and repeat the
    // agreement.
    if marks.stableThrough > 0, now.since(marks.stableSince) > Self.releaseTime { marks.stableThrough = 0 }
  }

  /// Handles another member's mark. Its sender knows of no departed member.
  ///
  /// - Parameter age: How long ago it was sent. Logs resend old ones to newcomers.
  mutating func onMark(_ mark: TupleMark, of run: UInt64, age: Nanoseconds, now: Instant) {
    // A mark from the future would block all later ones of its run.
    guard clock.accepts(mark.through, now) else { return }
    marks.note(mark, of: run)
    guard !marks.knowsGone, !ablations.contains(.earlyRelease), let joined = marks.joinedAt,
      age + Self.markMargin < now.since(joined)
    else { return }
    marks.doubt = 0
    // Send our mark for the same date.
    marks.markAt = now
  }

  /// By how much the age of a broadcast may be wrong. Chosen here: several hops.
  private static var markMargin: Nanoseconds { 1_000_000_000 }

  /// Returns the mark to broadcast now; nil when there is none.
  mutating func takeMark(_ members: borrowing MemberTable, now: Instant) -> TupleMark? {
    guard now >= marks.markAt else { return nil }
    guard table.tombstoneCount > 0, writers.isListed else {
      marks.markAt = .never
      return nil
    }
    let interval = Self.markMilliseconds * UInt64(max(1, members.livingCount) / Self.membersPerInterval + 1)
    let present = clock.milliseconds(now)
    marks.markAt = clock.instant(of: (present / interval + 1) * interval)
    makeRoom(now: now)
    let through = TupleClock(milliseconds: settledMilliseconds(now) / interval * interval)
    guard through.bits > marks.stableThrough else { return nil }
    guard marks.knowsGone, !members.isAnyMissed(within: rules.horizon.asNanoseconds, now: now),
      !ablations.contains(.earlyRelease) || members.goneCount == 0
    else { return nil }
    let mark = mark(through: through)
    guard mark.sum != 0 else { return nil }
    marks.note(mark, of: identity)
    return mark
  }

  /// Returns the date before which all tuples have arrived, unless a clock is wrong by more than is allowed. Twice the skew:
  /// broadcasts are applied for `skew` and `settleMilliseconds`, and clocks may differ by `skew`.
  func settledMilliseconds(_ now: Instant) -> UInt64 {
    clock.milliseconds(now) - min(clock.milliseconds(now), 2 * clock.skew + Self.settleMilliseconds)
  }

  /// Returns the mark for a date.
  private func mark(through: TupleClock) -> TupleMark {
    var sum: UInt64 = 0
    for place in 0..<table.placesUsed where !table[place].isFree && table[place].clock < through.bits {
      if table.traits(place).contains(.tombstone) { sum &+= table[place].hash }
    }
    return TupleMark(through: through, sum: sum)
  }

  /// Encodes a mark as a broadcast; valid until the next one.
  func message(_ mark: TupleMark) -> UnsafeRawBufferPointer {
    var writer = Writer(UnsafeMutableRawBufferPointer(start: scratch.pointer(at: 0), count: scratch.count))
    writer.write(UInt8(0))
    writer.write(SystemMessage.mark)
    mark.write(to: &writer)
    return writer.written(from: 0)
  }

  /// Checks whether all members sent the same mark as this node did last.
  mutating func settleMarks(_ members: borrowing MemberTable, now: Instant) {
    guard marks.isDirty, now >= marks.settleAt else { return }
    marks.isDirty = false
    marks.settleAt = now + Self.settleTime
    guard table.tombstoneCount > 0, let own = marks.last(of: identity), own.through.bits > marks.stableThrough
    else { return }
    for place in 0..<members.placesUsed {
      let member = members[place]
      // A departed member may return with its tuples, unless it was forgotten or the horizon is over.
      let isAway =
        member.isGone && (member.isForgotten || now.since(member.since) > rules.horizon.asNanoseconds)
      guard !member.isFree, !isAway, member.run != identity else { continue }
      guard marks.has(own, of: member.run) else { return }
    }
    (marks.stableThrough, marks.stableSince) = (own.through.bits - 1, now)
    dropNext = 0
  }
}

/// The tombstones that a member keeps, so that members that missed the removals do not bring the tuples back.
public struct TupleRemovals: Sendable, Equatable {
  /// The number of tombstones. Each counts as a tuple against the capacity.
  public var count: Int
  /// When the last of them is dropped at the latest, in milliseconds since 1970. All are dropped within
  /// minutes while no member is missing.
  public var until: UInt64
}

extension Node {
  /// The tombstones that this node keeps; nil when there are none.
  public var removals: TupleRemovals? {
    guard tuples.table.tombstoneCount > 0 else { return nil }
    return TupleRemovals(
      count: tuples.table.tombstoneCount, until: tuples.marks.latestRemoval.milliseconds &+ tuples.horizon)
  }
}

extension TupleMarks {
  /// Returns the last mark of a run.
  func last(of run: UInt64) -> TupleMark? {
    for place in 0..<entries.count where entries[place].run == run && run != 0 {
      return TupleMark(through: TupleClock(bits: entries[place].through), sum: entries[place].sum)
    }
    return nil
  }
}
