// Tracks a node's clock and its neighbours' clocks, and the notices reported about them.

/// The state of the clocks around a node.
struct ClockWatch {
  /// Milliseconds by which this node's clock is ahead of its neighbours' clocks; 0 when they accept its
  /// timestamps.
  var lead: UInt64 = 0
  /// The next table index to check for a version that the store must receive with a corrected timestamp; nil
  /// for none.
  var keepNext: Int?

  /// Whether neighbours have reported their clocks since this node's was last set.
  var isCompared = false
  /// This node's own timestamps are correct up to this one: neighbours' clocks agreed with its clock, which
  /// was set since.
  var rightUntil: UInt64 = 0
  /// By table index, the timestamp of the version that a write replaced before neighbours had reported their
  /// clocks. When the write is backdated, it still follows that version.
  private var replaced: [Int: UInt64] = [:]

  /// The time of day at the driver's origin that the clock used at the last step.
  var origin: Int64 = 0
  /// The same according to the driver, when the neighbours' clocks were last requested.
  var told: Int64 = 0
  /// Milliseconds by which this node's clock was ahead before it was corrected, while backdating of its
  /// tuples is pending; 0 when that is not known.
  var dateBackBy: UInt64?
  /// Since when most neighbours use the times of their stores, which this node's clock is behind.
  var storesSince = Instant.never
  /// The deadline for neighbours to contradict a step back; `never` while there are none.
  var objectionsUntil = Instant.never
  /// Whether neighbours contradicted the step back.
  var isContradicted = false

  /// When the next notice is due; `never` while there is nothing to report.
  var tellAt = Instant.never
  /// The last notice about this node's clock: 1 for ahead, -1 for behind, 0 for right.
  var toldOwn = 0
  /// Writers with refused tuples since then, and the milliseconds by which their dates were ahead.
  private var refused: InlineArray<8, WrongClock> = .init(repeating: WrongClock())
  /// The members that were reported in notices.
  private var members: InlineArray<32, UInt64> = .init(repeating: 0)

  /// The timeout for neighbours to contradict a step back. Chosen here: several round trips, and longer than
  /// a link to a dead neighbour lasts.
  static var objectionTime: Nanoseconds { 8_000_000_000 }
  /// The delay from the first sign of a wrong clock to its notice. Chosen here: enough to find out which
  /// clock is wrong.
  static var tellTime: Nanoseconds { 2_000_000_000 }

  /// The maximum number of recorded timestamps. Chosen here: neighbours reply within a fraction of a second.
  /// Further writes are backdated as if they had replaced nothing.
  private static var replacedLimit: Int { 1_024 }

  /// Returns the timestamp that a write must follow when it is backdated; 0 for none.
  func replacedDate(_ place: Int) -> UInt64 { replaced.isEmpty ? 0 : replaced[place] ?? 0 }

  /// Records that a write replaces a version.
  ///
  /// - Parameters:
  ///   - isOwn: Whether this node wrote that version too.
  ///   - isKnown: Whether neighbours have reported their clocks since this node's was set.
  mutating func noteReplaced(_ place: Int, date: UInt64, isOwn: Bool, isKnown: Bool) {
    if isOwn, isKnown || date > rightUntil {
      // That timestamp may be wrong itself. The write must follow that version's predecessor, and then that
      // version.
      if let followed = replaced.isEmpty ? nil : replaced[place] { replaced[place] = followed + 1 }
    } else if isKnown {
      forgetReplaced(place)
    } else if replaced.count < Self.replacedLimit || replaced[place] != nil {
      replaced[place] = date
    }
  }

  /// Removes the timestamp recorded for a table index.
  mutating func forgetReplaced(_ place: Int) { if !replaced.isEmpty { replaced[place] = nil } }

  /// Removes all recorded timestamps: the clock is correct.
  mutating func forgetReplaced() { if !replaced.isEmpty { replaced = [:] } }

  /// Returns when work on clocks is next due.
  ///
  /// - Parameter isInQuestion: Whether this node's clock was set back.
  func deadline(isInQuestion: Bool) -> Instant {
    if keepNext != nil || dateBackBy != nil { return Instant() }
    return isInQuestion && !isContradicted ? objectionsUntil : .never
  }

  /// Schedules the notices about clocks.
  mutating func tellSoon(_ now: Instant) { tellAt = min(tellAt, now + Self.tellTime) }

  /// Records that a tuple was refused, because its timestamp was `lead` milliseconds ahead.
  mutating func noteRefused(_ run: UInt64, lead: UInt64, now: Instant) {
    let known = refused.indices.first { refused[$0].run == run }
    guard !wasTold(run), let place = known ?? refused.indices.first(where: { refused[$0].run == 0 }) else {
      return
    }
    refused[place] = WrongClock(run: run, lead: max(refused[place].lead, Int64(clamping: lead)))
    tellSoon(now)
  }

  /// Removes and returns the next writer with refused tuples; nil when there is none.
  mutating func takeRefused() -> WrongClock? {
    for place in refused.indices where refused[place].run != 0 {
      defer { refused[place] = WrongClock() }
      return refused[place]
    }
    return nil
  }

  /// Removes all writers with refused tuples: the clock that refused them was wrong.
  mutating func forgetRefused() { while takeRefused() != nil {} }

  /// Whether a member was reported.
  func wasTold(_ run: UInt64) -> Bool { members.indices.contains { members[$0] == run } }

  /// Records that a member is reported.
  ///
  /// - Returns: False when it was reported before, or the list is full. So nobody can make a node repeat a
  ///   notice.
  mutating func noteTold(_ run: UInt64) -> Bool {
    guard !wasTold(run), let place = members.indices.first(where: { members[$0] == 0 }) else { return false }
    members[place] = run
    return true
  }

  /// Removes departed members.
  mutating func forget(where isGone: (UInt64) -> Bool) {
    for place in members.indices where members[place] != 0 && isGone(members[place]) { members[place] = 0 }
  }
}

/// A member with a wrong clock; all zero when unused.
struct WrongClock: BitwiseCopyable {
  var run: UInt64 = 0
  /// Milliseconds by which it is ahead.
  var lead: Int64 = 0
}
