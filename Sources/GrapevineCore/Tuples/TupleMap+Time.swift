// Timed work on tuples: they expire, their writers leave, and memories of removals are discarded.

extension TupleMap {
  /// Tuples looked at before others get their turn. Chosen here: a fraction of a millisecond.
  static var slice: Int { 2_048 }

  /// Does all due work but broadcasts.
  mutating func advance(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    dates.distrustFuture(of: clock, now)
    settleClock(up: up, now: now, counters: &counters, into: &changes)
    keepRightDates(now: now, into: &changes)
    expire(now: now, counters: &counters, into: &changes)
    applyWriters(now: now, counters: &counters, into: &changes)
    endOverdue(now: now, counters: &counters, into: &changes)
    sketch.continueGrowth(table, budget: Self.slice)
    advanceValues(up: up, now: now, counters: &counters, into: &changes)
    yieldDifferences(now: now, counters: &counters, into: &changes)
    yieldAll(now: now, counters: &counters, into: &changes)
    advanceRemovals(up: up, now: now, counters: &counters, into: &changes)
    advanceReadiness(now: now, counters: counters)
    advanceComparison(up: up, now: now, counters: &counters)
    sketch.advance(isLeading: !comparison.isIdle, now: now)
    dropTombstones(counters: &counters, into: &changes)
    retrySummaries(up, now: now)
    guard now >= syncAt else { return }
    syncAt = now + jittered(rules.syncInterval.asNanoseconds)
    if table.tombstoneCount > 0 { release.dropNext = 0 }
    makeRoom(now: now)
    if hasContent, let slot = generator.slot(of: up) { askSummary(slot, at: now) }
  }

  /// Requests summaries again that were lost or are never sent. A late one still counts as the answer.
  private func retrySummaries(_ up: SlotSet, now: Instant) {
    for slot in up where now >= links[slot].answerBy {
      links[slot].answerBy = .never
      // After twice the time, since some neighbours keep no tuples; soon while they may object to this node's clock.
      let isPressing = watch.awaitsObjections && !neighbourClocks.isKnown(slot)
      let timeout = links[slot].answerTime
      askSummary(
        slot, at: now + links[slot].repeats.next(timeout: timeout, limit: isPressing ? 0 : 256 * timeout))
    }
  }

  /// When `advance` must be called.
  ///
  /// - Parameter asked: Messages that were due by then are known to wait for their links.
  func nextDeadline(up: SlotSet, asked: Instant? = nil) -> Instant {
    guard isEnabled else { return .never }
    if sketch.symbols.isGrowing || writers.isDirty || comparison.mustYieldAll || release.dropNext != nil {
      return Instant()
    }
    var deadline = min(
      min(syncAt, comparison.deadline),
      min(valuesDeadline, min(release.checkAt, min(readiness.decideAt, handover.end))))
    deadline = min(deadline, writers.deadline(rules.ephemeralGrace.asNanoseconds))
    deadline = min(deadline, sketch.deadline, readiness.seedWait.announceAt)
    if let due = timers.due { deadline = min(deadline, clock.instant(of: due)) }
    deadline = min(deadline, renewals.deadline, removals.deadline)
    deadline = min(deadline, watch.deadline(clock))
    for slot in up {
      let link = links[slot]
      deadline = min(deadline, link.answerBy)
      if asked.map({ link.summaryAt > $0 }) ?? true { deadline = min(deadline, link.summaryAt) }
    }
    return deadline
  }

  /// Ends expired tuples.
  ///
  /// Tuples that are due for renewal are not ended: the node renews them with `takeRenewal`.
  mutating func expire(now: Instant, counters: inout Counters, into changes: inout ChangeBuffer) {
    let present = clock.milliseconds(now)
    while let due = timers.due, due <= present {
      let place = timers.first
      if table.traits(place).contains(.renewed) {
        // It could not be written again yet, or this node stood still: it lasts as long as its node runs.
        timers.postpone(to: present + Self.renewalRetry / 1_000_000, of: table)
        continue
      }
      guard changes.hasRoom(for: table[place].keyLength) else { return }
      end(place, now: now, counters: &counters, into: &changes)
      counters.tuplesExpired &+= 1
    }
  }

  /// Time until a renewal is tried again. Chosen here.
  static var renewalRetry: Nanoseconds { 50_000_000 }

  /// Makes a tuple the memory of its own end: all members reach the same result, each by itself.
  private mutating func end(
    _ place: Int, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    var record = table.record(place)
    record.end()
    _ = take(record, isOwn: true, now: now, counters: &counters, into: &changes)
  }

  /// Shows and hides ephemeral tuples as their writers join and leave.
  mutating func applyWriters(now: Instant, counters: inout Counters, into changes: inout ChangeBuffer) {
    guard writers.isDirty else { return }
    writers.isDirty = false
    guard table.ephemeralCount > 0 else { return }
    writers.settle(own: identity)
    for place in 0..<table.placesUsed where !table[place].isFree {
      let traits = table.traits(place)
      guard traits.contains(.ephemeral), !traits.contains(.tombstone) else { continue }
      let isLiving = writers.isLiving(table[place].writer, own: identity)
      if !isLiving { writers.noteGone(table[place].writer, now: now) }
      guard isLiving == traits.contains(.hidden) else { continue }
      let record = table.record(place)
      guard changes.hasRoom(for: record.key.count + record.value.count) else {
        writers.isDirty = true
        return
      }
      var change = ChangeBuffer.Record(
        record, kind: isLiving ? .published : .departed, isTold: true, isStored: false)
      if !isLiving { change.replaced = changes.hash(of: record.value) }
      table.setHidden(!isLiving, place)
      changes.append(
        change, key: record.key, value: isLiving ? record.value : UnsafeRawBufferPointer(start: nil, count: 0)
      )
    }
  }

  /// Removes the ephemeral tuples of writers that have been absent for long, unless it is this node that is cut off.
  mutating func endOverdue(now: Instant, counters: inout Counters, into changes: inout ChangeBuffer) {
    guard writers.isInTouch, !writers.isAlone else { return }
    // One at a time: each costs a way through the map.
    if let writer = writers.takeOverdue(rules.ephemeralGrace.asNanoseconds, now: now) {
      for place in 0..<table.placesUsed where !table[place].isFree && table[place].writer == writer {
        guard table.traits(place).contains(.hidden) else { continue }
        guard changes.hasRoom(for: table[place].keyLength) else {
          writers.isDirty = true
          return
        }
        end(place, now: now, counters: &counters, into: &changes)
      }
    }
  }

  /// Whether the memory of a removal of this date has been discarded, or is to be.
  func isForgotten(_ date: TupleClock) -> Bool {
    // The time of a store may be in the future.
    let latest = clock.isResumed ? 0 : dates.latest.milliseconds
    // A removal from before the clock was set right is younger than its date suggests.
    let removed = clock.leap.contains(date.milliseconds) ? clock.leap.upperBound : date.milliseconds
    return isReleased(date) || ablations.contains(.tombstones)
      || horizon < latest && removed < latest - horizon
  }

  /// Continues to discard memories of removals that have done their work.
  mutating func dropTombstones(counters: inout Counters, into changes: inout ChangeBuffer) {
    guard let start = release.dropNext else { return }
    let end = min(start + Self.slice, table.placesUsed)
    for place in start..<max(start, end) where !table[place].isFree {
      guard table.traits(place).contains(.tombstone), isForgotten(TupleClock(bits: table[place].clock)) else {
        continue
      }
      guard release(at: place, into: &changes) else {
        release.dropNext = place
        return
      }
      counters.tombstonesDropped &+= 1
    }
    release.dropNext = end < table.placesUsed ? end : nil
  }
}
