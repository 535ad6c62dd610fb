// Determines the correct time, and corrects the timestamps of tuples written with a wrong clock.
//
// Neighbours send their time of day with their summaries. The median of their clocks decides, not a single
// one of several.

extension TupleMap {
  /// Schedules a request from one end of a new link, so that both compare their clocks before a tuple has to
  /// wait for that.
  mutating func compareClocks(_ slot: Int, now: Instant) {
    if isEnabled, links[slot].isSenior { askSummary(slot, at: now) }
  }

  /// Adds our time of day for a neighbour that requested it, and requests theirs.
  func writeClock(to summary: inout TupleSummary, for slot: Int, now: Instant) {
    if links[slot].owesClock {
      summary.flags |= TupleSummary.tellsClock | (clock.isInQuestion ? TupleSummary.isSteady : 0)
      summary.clock = clock.toldMilliseconds(now)
    }
    // Every request for a summary also requests the clock. A reply requests it only once, or replies would
    // never end.
    guard summary.flags & TupleSummary.asks != 0 || links[slot].clock == nil && !links[slot].hasAskedClock
    else {
      return
    }
    summary.flags |= TupleSummary.asksClock
    links[slot].hasAskedClock = true
    // A later reply would measure the clock too roughly.
    links[slot].clockBy = now + 2 * links[slot].answerTime
  }

  /// Handles the clock data in a neighbour's summary.
  mutating func readClock(of theirs: TupleSummary, from slot: Int, now: Instant) {
    if theirs.flags & TupleSummary.asksClock != 0 {
      links[slot].owesClock = true
      links[slot].summaryAt = min(links[slot].summaryAt, now)
    }
    guard theirs.flags & TupleSummary.tellsClock != 0 else { return }
    links[slot].isSteady = theirs.flags & TupleSummary.isSteady != 0
    links[slot].sharedAt = theirs.sharedAt.milliseconds
    noteNewClock(slot, now: now)
    noteClock(theirs.clock, of: slot, now: now)
  }

  /// Updates a neighbour's time of day.
  private mutating func noteClock(_ milliseconds: UInt64, of slot: Int, now: Instant) {
    guard now <= links[slot].clockBy else { return }
    links[slot].clock = HybridClock.origin(milliseconds, now)
    watch.isContradicted = false
    noteLead()
    if isOff(slot) || watch.toldOwn != 0 { watch.tellSoon(now) }
  }

  /// Records up to which timestamp this node's writes are correct, if neighbours agreed with its clock before
  /// it was set.
  private mutating func keepRightDate(now: Instant) {
    guard watch.isCompared, watch.lead == 0 else { return }
    watch.rightUntil = HybridClock.milliseconds(watch.told, now) &+ clock.skew
  }

  /// Records the timestamp of the version that a write replaces.
  mutating func noteReplaced(_ place: Int, now: Instant) {
    let isSet = (clock.told &- watch.told).magnitude > clock.skew
    if isSet { keepRightDate(now: now) }
    watch.noteReplaced(
      place, date: TupleClock(bits: table[place].clock).milliseconds, isOwn: table[place].writer == identity,
      isKnown: watch.isCompared && !isSet)
  }

  /// Returns by how many milliseconds a neighbour's clock is ahead of this node's; nil when that is not
  /// known.
  func lead(of slot: Int) -> Int64? { links[slot].clock.map { $0 &- clock.told } }

  /// Whether a neighbour's clock and this node's differ by more than is allowed.
  func isOff(_ slot: Int) -> Bool { (lead(of: slot) ?? 0).magnitude > clock.skew }

  /// Returns the median of the neighbours' clocks, as the time of day at the driver's origin, and the number
  /// of clocks. Of two in the middle, the one nearer to ours counts. Returns nil while only one of several
  /// neighbours has reported.
  ///
  /// - Parameter own: Our own clock; nil for the driver's time.
  func commonOrigin(near own: Int64? = nil, least: Int = 2) -> (origin: Int64, voices: Int)? {
    let neighbours = (0..<links.count).count { links[$0].peer != 0 }
    let origins = (0..<links.count).compactMap { clock(of: $0) }.sorted()
    guard !origins.isEmpty, origins.count >= min(least, neighbours) else { return nil }
    let (low, high) = (origins[(origins.count - 1) / 2], origins[origins.count / 2])
    let own = own ?? clock.told
    return ((low &- own).magnitude <= (high &- own).magnitude ? low : high, origins.count)
  }

  /// Updates by how much this node's clock is ahead of the others, or was before it was set back a little.
  private mutating func noteLead() {
    guard let common = commonOrigin(near: clock.latest)?.origin else { return }
    let isAhead = clock.origin > common &+ Int64(clamping: clock.skew)
    let before = watch.lead
    watch.lead = isAhead ? UInt64(clock.latest &- common) : 0
    watch.isCompared = true
    if !isAhead, !clock.isInQuestion, watch.dateBackBy == nil { watch.forgetReplaced() }
    if watch.lead > before &+ clock.skew { watch.keepNext = 0 }
  }

  /// Schedules requests for the neighbours' clocks.
  private mutating func askClocks(now: Instant) {
    keepRightDate(now: now)
    (watch.isContradicted, watch.isCompared) = (false, false)
    for slot in 0..<links.count where links[slot].peer != 0 {
      links[slot].clock = nil
      askSummary(slot, at: now)
    }
  }
}

// Tuples with timestamps too far ahead.
extension TupleMap {
  /// Counts a tuple that is refused for its timestamp, and records its writer, whose clock may be wrong.
  mutating func refuseClock(of record: TupleRecord, now: Instant, counters: inout Counters) {
    counters.tuplesRefusedClock &+= 1
    watch.noteRefused(record.writer, lead: record.clock.milliseconds &- clock.milliseconds(now), now: now)
    for slot in 0..<links.count
    where links[slot].peer != 0 && links[slot].clock == nil && !links[slot].hasAskedClock {
      askSummary(slot, at: now)
    }
  }
}

// A clock that is set back.
extension TupleMap {
  /// Backdates tuples of the future after this node's clock was set back, unless the neighbours' clocks agree
  /// with its previous time.
  mutating func settleClock(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    let step = clock.origin &- watch.origin
    watch.origin = clock.origin
    if watch.lead > 0, step > Int64(clamping: clock.skew) {
      moveRefused(by: UInt64(step), now: now, into: &changes)
    }
    if (clock.told &- watch.told).magnitude > clock.skew {
      // Neighbours on the same machine have other clocks by now, too.
      askClocks(now: now)
      (watch.told, watch.objectionsUntil) = (clock.told, .never)
      watch.forgetRefused()
    }
    followStores(up, now: now)
    if ablations.contains(.storeTime) { dateStoreAnew(now: now) }
    if clock.isInQuestion, isRightlySetBack(up: up, now: now) {
      // Use the lead over the neighbours' clocks, since this step back may be one of several.
      beginAnew(lead: watch.lead > 0 ? watch.lead : clock.setBack, now: now)
    }
    dateBack(up: up, now: now, counters: &counters, into: &changes)
  }

  /// Adopts the driver's time of day, and schedules the backdating of tuples of the future.
  private mutating func beginAnew(lead: UInt64, now: Instant) {
    (watch.dateBackBy, watch.objectionsUntil) = (lead, .never)
    marks.restart(own: identity)
    removals.evictedMinute = 0
    clock.follow(now)
    dates.distrustFuture(of: clock, now)
    noteLead()
  }

  /// Whether the neighbours' clocks confirm the step back, or none replies in time. A node without neighbours
  /// waits for the first.
  private mutating func isRightlySetBack(up: SlotSet, now: Instant) -> Bool {
    guard !clock.isBeyondReason(now) else { return true }
    guard !up.isEmpty else {
      watch.objectionsUntil = .never
      return false
    }
    guard !watch.isContradicted else { return false }
    guard !clock.isResumed || isStoreOutvoted(up) else {
      watch.objectionsUntil = .never
      return false
    }
    if watch.objectionsUntil == .never { watch.objectionsUntil = now + ClockWatch.objectionTime }
    let isLate = now >= watch.objectionsUntil
    guard let common = commonOrigin(least: isLate ? 1 : 2)?.origin else { return isLate }
    watch.isContradicted = (clock.told &- common).magnitude > (clock.origin &- common).magnitude
    // These neighbours may leave, and the next ones need time to object as well.
    if watch.isContradicted { watch.objectionsUntil = .never }
    return !watch.isContradicted
  }

  /// Backdates all tuples that are further ahead than others accept, as if the clock had been correct.
  private mutating func dateBack(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    guard let lead = watch.dateBackBy else { return }
    let common = commonOrigin().map { HybridClock.milliseconds($0.origin, now) } ?? 0
    let latest = max(clock.milliseconds(now), common) &+ clock.skew
    for place in 0..<table.placesUsed where !table[place].isFree {
      let date = TupleClock(bits: table[place].clock).milliseconds
      // A renewal keeps its date, and only its expiry is in the future.
      if table.traits(place).contains(.renewed), date <= latest,
        table.expiresAt(place) > latest &+ renewals[lifetime: place]
      {
        renewals.add(place)
      }
      // When the lead is not known, another member backdates its own tuples.
      guard date > latest else { continue }
      let back = min(lead, room(of: date, at: place))
      let right = TupleClock(bits: (table[place].clock - back << 16) | Self.datedBack)
      let reading = right.milliseconds > latest ? clock.next(now) : right
      guard move(place, to: reading, now: now, into: &changes) else { return }
      counters.tuplesRefusedClock &+= 1
    }
    watch.dateBackBy = nil
    watch.forgetReplaced()
    askOthers(except: nil, up: up, now: now)
  }

  /// The bit that marks backdated timestamps, so that they follow what a store received for the same
  /// millisecond. Chosen here: half of the counts of a millisecond, which writes hardly ever reach.
  private static var datedBack: UInt64 { 0x800 }

  /// Returns by how many milliseconds a version can be backdated and still follow the one that it replaced.
  private func room(of date: UInt64, at place: Int) -> UInt64 {
    let replaced = table[place].writer == identity ? watch.replacedDate(place) : 0
    return replaced > 0 ? date - min(date, replaced + 1) : date
  }

  /// Updates a version's timestamp and its expiry.
  ///
  /// - Returns: Whether there was room for the change.
  private mutating func move(
    _ place: Int, to reading: TupleClock, now: Instant, into changes: inout ChangeBuffer
  ) -> Bool {
    var record = table.record(place)
    guard changes.hasRoom(for: record.key.count + record.value.count) else { return false }
    var lifetime = record.expiresAt - min(record.expiresAt, record.clock.milliseconds)
    if record.traits.contains(.renewed) {
      // It may have been renewed by the new time already.
      let age = clock.milliseconds(now) - min(clock.milliseconds(now), reading.milliseconds)
      lifetime = min(lifetime, age + renewals[lifetime: place])
    }
    record.clock = reading
    var kind: TupleChangeKind? = table.isVisible(place) ? .renewed : nil
    if record.traits.contains(.timed) {
      record.expiresAt = min(reading.milliseconds + lifetime, TupleClock.lastMillisecond)
      let isOver = record.expiresAt <= clock.milliseconds(now)
      if isOver, record.traits.contains(.renewed) {
        // It is renewed at once, and watchers are notified then.
        kind = nil
      } else if isOver {
        record.end()
        if kind != nil { kind = .expired }
      }
    }
    append(record, kind, at: place, now: now, to: &changes)
    put(record, record.hash, table.keyHash(record.key), at: place)
    return true
  }

  /// Shifts the tuples that neighbours refuse by `step`, when a fast clock jumps further ahead. All then have
  /// the same lead.
  private mutating func moveRefused(by step: UInt64, now: Instant, into changes: inout ChangeBuffer) {
    let present = clock.milliseconds(now)
    let accepted = present - min(present, step &+ watch.lead) &+ clock.skew
    for place in 0..<table.placesUsed where !table[place].isFree && table[place].writer == identity {
      let reading = TupleClock(bits: table[place].clock)
      guard reading.milliseconds > accepted, reading.milliseconds + step <= TupleClock.lastMillisecond else {
        continue
      }
      let moved = TupleClock(bits: reading.bits + step << 16)
      guard move(place, to: moved, now: now, into: &changes) else { return }
    }
  }
}

// Writing while the clock is known to be ahead.
extension TupleMap {
  /// Returns the reading that an overwrite must exceed, also after it is backdated by the clock's lead.
  func replacedClock(_ place: Int, now: Instant) -> TupleClock {
    let replaced = TupleClock(bits: table[place].clock)
    let date = replaced.milliseconds &+ watch.lead &+ Self.leadError
    guard watch.lead > 0, date <= clock.milliseconds(now) &+ clock.skew else { return replaced }
    return TupleClock(milliseconds: date)
  }

  /// Milliseconds by which two measurements of one clock may differ. Chosen here.
  private static var leadError: UInt64 { 500 }

  /// Returns the milliseconds by which a version of this node is ahead of the neighbours' clocks. Backdated
  /// by these, it still follows the version that it replaces.
  func lead(of record: TupleRecord, at place: Int?, now: Instant) -> UInt64 {
    guard watch.lead > 0, record.writer == identity else { return 0 }
    let latest = clock.milliseconds(now) &+ clock.skew
    let date = record.clock.milliseconds
    guard date &+ watch.lead > latest else { return 0 }
    guard let place else { return min(watch.lead, date) }
    // A neighbour may report any time of day.
    let lead = min(watch.lead, room(of: date, at: place))
    let replaced = TupleClock(bits: table[place].clock).milliseconds
    // The replaced version may be ahead itself.
    guard table[place].version != record.version, replaced &+ watch.lead <= latest else { return lead }
    return min(lead, date - min(date, replaced &+ 1))
  }

  /// Updates the store with corrected timestamps for tuples written before the clock was known to be ahead.
  mutating func keepRightDates(now: Instant, into changes: inout ChangeBuffer) {
    guard let first = watch.keepNext else { return }
    for place in min(first, table.placesUsed)..<table.placesUsed where !table[place].isFree {
      let record = table.record(place)
      guard lead(of: record, at: place, now: now) > 0 else { continue }
      guard changes.hasRoom(for: record.key.count + record.value.count) else {
        watch.keepNext = place
        return
      }
      append(record, nil, at: place, now: now, to: &changes)
    }
    watch.keepNext = nil
  }
}
