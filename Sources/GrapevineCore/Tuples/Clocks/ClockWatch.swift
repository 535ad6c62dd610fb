// Judges this node's clock by those of its neighbours: whether it is ahead, and whether it was rightly set back.

/// The state of a node's own clock, as its neighbours' clocks show it.
struct ClockWatch {
  /// The timeout for neighbours to contradict a step back. Chosen here: several round trips, and longer than a link to a dead
  /// neighbour lasts.
  static var objectionTime: Nanoseconds { 8_000_000_000 }
  /// The maximum number of recorded timestamps. Chosen here: neighbours reply within a fraction of a second. Further writes are
  /// backdated as if they had replaced nothing.
  private static var replacedLimit: Int { 1_024 }

  /// Milliseconds by which this node's clock is ahead of its neighbours' clocks; 0 when they accept its timestamps.
  private(set) var lead: UInt64 = 0
  /// The next table index to check for a version that the store must receive with a corrected timestamp; nil for none.
  private(set) var keepNext: Int?
  /// Milliseconds by which this node's clock was ahead before it was corrected, while backdating of its tuples is pending; 0
  /// when that is not known.
  private(set) var dateBackBy: UInt64?

  /// Whether neighbours have reported their clocks since this node's was last set.
  private var isCompared: Bool = false
  /// This node's own timestamps are correct up to this one: neighbours' clocks agreed with its clock, which was set since.
  private var rightUntil: UInt64 = 0
  /// By table index, the timestamp of the version that a write replaced before neighbours had reported their clocks. When the
  /// write is backdated, it still follows that version.
  private var replaced: [Int: UInt64] = [:]
  /// The time of day at the driver's origin that the clock used at the last step.
  private var origin: Int64 = 0
  /// The same according to the driver, when the neighbours' clocks were last requested.
  private var told: Int64 = 0
  /// The deadline for neighbours to contradict a step back; `never` while there are none.
  private var objectionsUntil: Instant = .never
  /// Whether neighbours contradicted the step back.
  private var isContradicted: Bool = false

  /// Whether neighbours are being waited for that may contradict a step back.
  var awaitsObjections: Bool { objectionsUntil != .never }

  /// Returns when work on clocks is next due.
  func deadline(_ clock: HybridClock) -> Instant {
    if keepNext != nil || dateBackBy != nil { return Instant() }
    return clock.isInQuestion && !isContradicted ? objectionsUntil : .never
  }
}

// A clock that is ahead.
extension ClockWatch {
  /// Records that a neighbour has reported its clock.
  mutating func didMeasure(_ neighbours: borrowing NeighbourClocks, _ clock: HybridClock) {
    isContradicted = false
    noteLead(neighbours, clock)
  }

  /// Updates by how much this node's clock is ahead of the others, or was before it was set back a little.
  private mutating func noteLead(_ neighbours: borrowing NeighbourClocks, _ clock: HybridClock) {
    guard let common = neighbours.commonOrigin(clock, near: clock.latest)?.origin else { return }
    let isAhead = clock.origin > common &+ Int64(clamping: clock.skew)
    let before = lead
    lead = isAhead ? UInt64(clock.latest &- common) : 0
    isCompared = true
    if !isAhead, !clock.isInQuestion, dateBackBy == nil { forgetReplaced() }
    if lead > before &+ clock.skew { keepNext = 0 }
  }

  /// Sets the table index at which the store's timestamps are corrected next; nil when all are.
  mutating func continueKeeping(at place: Int?) { keepNext = place }

  /// Returns a reading of this node's clock minus its lead.
  func rightDate(of reading: TupleClock) -> TupleClock {
    guard lead > 0, reading.milliseconds > rightUntil else { return reading }
    return TupleClock(milliseconds: reading.milliseconds - min(reading.milliseconds, lead))
  }

  /// Returns the milliseconds by which a clock that was ahead has jumped further since the last call.
  mutating func takeJump(_ clock: HybridClock) -> UInt64? {
    let step = clock.origin &- origin
    origin = clock.origin
    return lead > 0 && step > Int64(clamping: clock.skew) ? UInt64(step) : nil
  }
}

// A clock that is set.
extension ClockWatch {
  /// Whether the time of day was set, and the neighbours' clocks have not been requested since.
  func isSet(_ clock: HybridClock) -> Bool { (clock.told &- told).magnitude > clock.skew }

  /// Returns whether the time of day was set since the last call, so that the neighbours' clocks are to be requested.
  mutating func takeSetting(_ clock: HybridClock, now: Instant) -> Bool {
    guard isSet(clock) else { return false }
    keepRightDate(clock, now: now)
    (isContradicted, isCompared) = (false, false)
    (told, objectionsUntil) = (clock.told, .never)
    return true
  }

  /// Records up to which timestamp this node's writes are correct, if neighbours agreed with its clock before it was set.
  private mutating func keepRightDate(_ clock: HybridClock, now: Instant) {
    if isCompared, lead == 0 { rightUntil = HybridClock.milliseconds(told, now) &+ clock.skew }
  }

  /// Whether the neighbours' clocks confirm the step back, or none replies in time. A node without neighbours waits for the
  /// first.
  mutating func isRightlySetBack(
    _ clock: HybridClock, _ neighbours: borrowing NeighbourClocks, up: SlotSet, now: Instant
  ) -> Bool {
    guard !clock.isBeyondReason(now) else { return true }
    guard !up.isEmpty else {
      objectionsUntil = .never
      return false
    }
    guard !isContradicted else { return false }
    if clock.isResumed, !neighbours.isStoreOutvoted(up) {
      objectionsUntil = .never
      return false
    }
    if objectionsUntil == .never { objectionsUntil = now + Self.objectionTime }
    let isLate = now >= objectionsUntil
    guard let common = neighbours.commonOrigin(clock, least: isLate ? 1 : 2)?.origin else { return isLate }
    isContradicted = (clock.told &- common).magnitude > (clock.origin &- common).magnitude
    // These neighbours may leave, and the next ones need time to object as well.
    if isContradicted { objectionsUntil = .never }
    return !isContradicted
  }

  /// Adopts the driver's time of day, and schedules the backdating of tuples of the future.
  mutating func follow(_ clock: inout HybridClock, _ neighbours: borrowing NeighbourClocks, now: Instant) {
    // The lead over the neighbours' clocks counts, since this step back may be one of several.
    (dateBackBy, objectionsUntil) = (lead > 0 ? lead : clock.setBack, .never)
    clock.follow(now)
    noteLead(neighbours, clock)
  }

  /// Schedules the backdating of tuples of the future to the present.
  mutating func dateBackToPresent() { dateBackBy = 0 }

  mutating func didDateBack() {
    dateBackBy = nil
    forgetReplaced()
  }
}

// The versions that writes have replaced.
extension ClockWatch {
  /// Returns the timestamp that a write must follow when it is backdated; 0 for none.
  func replacedDate(_ place: Int) -> UInt64 { replaced.isEmpty ? 0 : replaced[place] ?? 0 }

  /// Records that a write replaces a version.
  ///
  /// - Parameter isOwn: Whether this node wrote that version too.
  mutating func noteReplaced(_ place: Int, date: UInt64, isOwn: Bool, _ clock: HybridClock, now: Instant) {
    if isSet(clock) { keepRightDate(clock, now: now) }
    let isKnown = isCompared && !isSet(clock)
    if isOwn, isKnown || date > rightUntil {
      // That timestamp may be wrong itself. The write must follow that version's predecessor, and then that version.
      if let followed = replaced.isEmpty ? nil : replaced[place] { replaced[place] = followed + 1 }
    } else if isKnown, lead == 0 {
      // A clock that is ahead keeps the timestamp: its lead may be measured as greater when it is set back.
      forgetReplaced(place)
    } else if replaced.count < Self.replacedLimit || replaced[place] != nil {
      replaced[place] = date
    }
  }

  /// Removes the timestamp recorded for a table index.
  mutating func forgetReplaced(_ place: Int) { if !replaced.isEmpty { replaced[place] = nil } }

  private mutating func forgetReplaced() { if !replaced.isEmpty { replaced = [:] } }
}
