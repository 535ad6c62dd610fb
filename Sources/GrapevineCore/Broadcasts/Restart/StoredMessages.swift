// Which messages a run received, as its disk keeps them for the next run, and how old that knowledge is. It also keeps since
// when members have been absent: like the messages, that changes without a change of the members.

/// The two clocks of a machine, in milliseconds. The time of day may be set; the running time begins at each boot.
package struct MachineTime: Sendable, Equatable {
  /// Since 1970.
  package var timeOfDay: UInt64
  package var uptime: UInt64

  package init(timeOfDay: UInt64, uptime: UInt64) { (self.timeOfDay, self.uptime) = (timeOfDay, uptime) }
}

/// A member that had failed, and when, in milliseconds since 1970.
package struct GoneMember: Sendable, Equatable {
  package var id: UInt64
  package var since: UInt64

  package init(id: UInt64, since: UInt64) { (self.id, self.since) = (id, since) }
}

/// The messages that a member has received, as kept over a restart.
package struct StoredMessages: Sendable, Equatable {
  /// Whether the run had ended and noted all.
  package var isComplete = false
  package var writtenAt: UInt64 = 0
  package var uptime: UInt64 = 0
  /// When the member first joined; 0 when it has not.
  package var joinedAt: UInt64 = 0
  package var taken = TakenMessages()
  package var gone: [GoneMember] = []
  /// Milliseconds from the end of a run whose last deliveries are unknown to this record; nil when there was none. The runs
  /// after it may end before they have received those messages again.
  package var killedFor: UInt64?
  /// The number that ties it to the marks of its run; 0 in the record of a released program.
  package var run: UInt64 = 0
  /// Whether it must outlast a power cut: it is the first or the last of a run, or the first after joining. Not stored.
  package var isDurable: Bool = false

  package init(
    isComplete: Bool = false, writtenAt: UInt64 = 0, uptime: UInt64 = 0, joinedAt: UInt64 = 0,
    taken: TakenMessages = TakenMessages()
  ) {
    (self.isComplete, self.joinedAt, self.taken) = (isComplete, joinedAt, taken)
    (self.writtenAt, self.uptime) = (writtenAt, uptime)
  }

  /// Records that it is written now. The times of `gone` move with the clock, so that a correction makes no member older.
  package mutating func date(_ time: MachineTime) {
    let passed = age(at: time)
    for index in gone.indices {
      let age = writtenAt - min(gone[index].since, writtenAt) &+ passed
      gone[index].since = time.timeOfDay - min(age, time.timeOfDay)
    }
    (writtenAt, uptime) = (time.timeOfDay, time.uptime)
  }

  /// Milliseconds since it was written, or fewer: a time of day may have been set forward.
  func age(at time: MachineTime) -> UInt64 {
    min(
      time.timeOfDay > writtenAt ? time.timeOfDay - writtenAt : 0,
      time.uptime >= uptime ? time.uptime - uptime : time.uptime)
  }

  /// Whether `age` is also the longest that is possible, within a second: both clocks agree. After a reboot they do not.
  func isAgeExact(at time: MachineTime) -> Bool {
    guard time.timeOfDay >= writtenAt, time.uptime >= uptime else { return false }
    return max(time.timeOfDay - writtenAt, time.uptime - uptime) - age(at: time) <= 1_000
  }
}

extension StoredMessages {
  /// Dates the record, and records the latest kill and the members that have failed by now.
  ///
  /// - Returns: Whether those members are others than before.
  package mutating func notePast(_ node: borrowing Node, at time: MachineTime, now: Instant) -> Bool {
    date(time)
    killedFor = node.broadcasts.past.repetitions.killedFor(now: now).map { $0 / 1_000_000 }
    let before = Dictionary(gone.map { ($0.id, $0.since) }) { first, _ in first }
    let present = node.membership.table.failed.map { member in
      let age = now.since(member.since) / 1_000_000
      return GoneMember(id: member.id, since: before[member.id] ?? writtenAt - min(age, writtenAt))
    }
    defer { gone = present }
    return present.map(\.id) != gone.map(\.id)
  }
}

extension MemberTable {
  /// The members that have failed and may rejoin.
  fileprivate var failed: [MemberEntry] {
    guard counts.failed > 0 else { return [] }
    return (1..<placesUsed).map { self[$0] }.filter { $0.hasFailed && !$0.isForgotten }
  }
}
