// Compares clocks with the neighbours, and corrects the timestamps of tuples written with a wrong one.

extension TupleMap {
  /// Schedules a request from one end of a new link, so that both compare their clocks before a tuple has to
  /// wait for that.
  mutating func compareClocks(_ slot: Int, now: Instant) {
    if isEnabled, links[slot].isSenior { askSummary(slot, at: now) }
  }

  /// Handles the clock data in a neighbour's summary.
  mutating func readClock(of theirs: TupleSummary, from slot: Int, now: Instant) {
    if theirs.flags & TupleSummary.asksClock != 0 { links[slot].summaryAt = min(links[slot].summaryAt, now) }
    guard neighbourClocks.read(theirs, from: slot, now: now) else { return }
    neighbourClocks.majority.update(neighbourClocks.origins(clock), neighbours: neighbourClocks.slots.count)
    watch.didMeasure(neighbourClocks, clock)
    clockNotices.didMeasure(isWrong: neighbourClocks.wrongLead(of: slot, clock) != nil, now: now)
  }

  /// Counts a tuple that is refused for its timestamp, and records its writer, whose clock may be wrong.
  mutating func refuseClock(of record: TupleRecord, now: Instant, counters: inout Counters) {
    counters.tuplesRefusedClock &+= 1
    clockNotices.didRefuse(
      record.writer, lead: record.clock.milliseconds &- clock.milliseconds(now), now: now)
    for slot in neighbourClocks.slots where neighbourClocks.isUnasked(slot) { askSummary(slot, at: now) }
  }

  /// Gives the due notices about clocks.
  mutating func tellClocks(_ members: borrowing MemberTable, now: Instant, into effects: inout Effects) {
    guard now >= clockNotices.deadline else { return }
    writers.fill(members)
    clockNotices.report(clock, neighbourClocks, links, writers, members, own: identity, into: &effects)
  }

  /// Continues at a time that a store kept.
  mutating func resumeClock(at milliseconds: UInt64, now: Instant) {
    if !ablations.contains(.storeTime) { clock.resume(at: milliseconds, now: now) }
  }
}

// A clock that is set back.
extension TupleMap {
  /// Backdates tuples of the future after this node's clock was set back, unless the neighbours' clocks agree
  /// with its previous time.
  mutating func settleClock(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    if let step = watch.takeJump(clock) { moveRefused(by: step, now: now, into: &changes) }
    if watch.takeSetting(clock, now: now) {
      // Neighbours on the same machine have other clocks by now, too.
      neighbourClocks.forget()
      neighbourClocks.majority.forget()
      for slot in neighbourClocks.slots { askSummary(slot, at: now) }
      clockNotices.forgetRefused()
      release.didSetClock()
    }
    if let time = neighbourClocks.timeOfStores(up, clock, now: now) { resumeClock(at: time, now: now) }
    if ablations.contains(.storeTime) { dateStoreAnew(now: now) }
    if clock.isInQuestion, watch.isRightlySetBack(clock, neighbourClocks, up: up, now: now) {
      watch.follow(&clock, neighbourClocks, now: now)
      release.forgetMinute()
      dates.distrustFuture(of: clock, now)
    }
    dateBack(up: up, now: now, counters: &counters, into: &changes)
  }

  /// Redates versions of the future ten seconds after the start, as if they were written then; for an ablation.
  private mutating func dateStoreAnew(now: Instant) {
    // The doubt ends 30 s after the first link.
    let isDue: Bool = now + 10_000_000_000 <= dates.doubtedUntil && dates.doubtedUntil <= now + 20_000_000_000
    if isDue, !clock.isInQuestion { watch.dateBackToPresent() }
  }

  /// Backdates all tuples that are further ahead than others accept, as if the clock had been correct.
  private mutating func dateBack(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    guard let lead = watch.dateBackBy else { return }
    let common = neighbourClocks.commonOrigin(clock).map { HybridClock.milliseconds($0.origin, now) } ?? 0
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
      // The neighbours' clocks may be the wrong ones. Once they are right, an earlier removal of the key would drop the tuple.
      if table.isVisible(place), removals.keys.removal(of: table.record(place).key, after: reading) != nil {
        continue
      }
      guard move(place, to: reading, now: now, into: &changes) else { return }
      counters.tuplesRefusedClock &+= 1
    }
    watch.didDateBack()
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
        return watch.continueKeeping(at: place)
      }
      append(record, nil, at: place, now: now, to: &changes)
    }
    watch.continueKeeping(at: nil)
  }
}
