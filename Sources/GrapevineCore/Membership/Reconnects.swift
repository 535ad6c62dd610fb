// The timers for members that have failed or left.

/// When departed members are probed and forgotten, and which of them seem to be alive.
struct Reconnects {
  /// When the next failed member is probed.
  var at: Instant = .never
  /// No member that failed or left exceeds `MembershipRules.memory` before this time.
  var forgetAt: Instant = Instant()

  /// When the next members that seem alive are probed, the index at which the search starts, and their number.
  private var hintAt: Instant = .never
  private var hintPlace: Int = 0
  private var hintCount: Int = 0
  /// When the next restarted member may be sent its last known state.
  private var challengeAt: Instant = Instant()

  /// The interval between two batches of hinted members. Chosen here: 80 members a second.
  private static var hintPause: Nanoseconds { 50_000_000 }
  /// The minimum time between two challenges. Chosen here: forged updates direct little traffic at a third party.
  private static var challengePause: Nanoseconds { 50_000_000 }

  var hasHints: Bool { hintCount > 0 }
  /// When the next batch of hinted members is due.
  var hintDeadline: Instant { hasHints ? hintAt : .never }

  mutating func start(first: Instant, now: Instant) {
    at = first
    if hasHints { hintAt = now }
  }

  mutating func stop() { (at, hintAt) = (.never, .never) }

  /// Schedules a probe of a member after a doubtful report about it.
  mutating func hint(_ place: Int, in table: borrowing MemberTable, now: Instant) {
    guard place != MemberTable.own, !table[place].isHinted, !table[place].isFree else { return }
    table.note(place) { $0.isHinted = true }
    hintCount += 1
    if hintAt == .never { hintAt = now }
  }

  mutating func unhint(_ place: Int, in table: borrowing MemberTable) {
    guard table[place].isHinted else { return }
    table.note(place) { $0.isHinted = false }
    hintCount -= 1
  }

  /// Records that an entry has been replaced by that of another member.
  mutating func didReplace(_ entry: MemberEntry) {
    if entry.isHinted { hintCount -= 1 }
  }

  mutating func beginBatch(now: Instant) { hintAt = now + Self.hintPause }

  /// Moves the search on by one entry, and returns that entry's index if it was hinted.
  mutating func step(in table: borrowing MemberTable) -> Int? {
    hintPlace = hintPlace + 1 < table.placesUsed ? hintPlace + 1 : 1
    guard hintPlace < table.placesUsed, table[hintPlace].isHinted else { return nil }
    unhint(hintPlace, in: table)
    return hintPlace
  }

  /// Returns whether a restarted member may be sent its last known state, and counts that.
  mutating func takeChallenge(now: Instant) -> Bool {
    guard now >= challengeAt else { return false }
    challengeAt = now + Self.challengePause
    return true
  }
}
