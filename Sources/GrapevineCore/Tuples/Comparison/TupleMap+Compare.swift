// Begins comparisons with neighbours, and acts on their outcomes.

extension TupleMap {
  /// The timeout of a comparison while another neighbour waits for one. Chosen here: long enough for a large map on a slow
  /// link.
  private static var comparisonTime: Nanoseconds { 60_000_000_000 }

  var circumstances: TupleComparison.Circumstances {
    .init(sharedAt: dates.sharedAt, isLeaving: handover.isActive, isLossless: news.isKept)
  }

  /// Begins a comparison with a neighbour that has a different map.
  mutating func lead(
    _ theirs: TupleSummary, _ slot: Int, isYielding: Bool, now: Instant, counters: inout Counters
  ) {
    if !comparison.isIdle {
      guard !comparison.isWith(slot) else { return }
      // One comparison at a time, since the current one may resolve all differences. But no neighbour may
      // block this node for ever.
      guard now >= comparison.terms.heldUntil else {
        return askSummary(slot, at: now + links[slot].answerTime)
      }
      comparison.end(&sketch)
    }
    guard isYielding || !isDoubted(now) else { return askSummary(slot, at: dates.doubtedUntil) }
    guard !isBusy(with: slot, now: now) else { return askSummary(slot, at: now + links[slot].answerTime / 5) }
    let (ours, others) = (UInt64(table.count), theirs.count)
    if handover.isActive, others > 4 * ours + 64 {
      return handOverAll(to: slot, now: now, counters: &counters)
    }
    if !isYielding, ours > 4 * others + 64 {
      if theirs.flags & TupleSummary.isBusy != 0 {
        askSummary(slot, at: now + jittered(2 * links[slot].answerTime))
      } else {
        offerStream(to: slot, now: now, counters: &counters)
      }
      return
    }
    counters.tupleSyncs &+= 1
    let terms = TupleComparison.Terms(
      slot: slot, number: UInt32(truncatingIfNeeded: generator.next()), startedAt: clock.reading(now),
      heldUntil: now + Self.comparisonTime, isYielding: isYielding, since: theirs.sharedSince,
      accepted: counters.tuplesAccepted)
    comparison.begin(terms)
    if readiness.completeness == .behind { readiness.completeness = .comparing }
    guard isYielding || others <= 4 * ours + 64 else { return askStream(now: now) }
    // The comparison of a replica must include all present versions. Those of its neighbours restart.
    if news.isKept { sketch.thaw() }
    comparison.compare(ours, others, &sketch, links[slot], now: now)
  }

  /// Whether an earlier comparison still sends tuples to or from a neighbour. Another one would have them sent again.
  private func isBusy(with slot: Int, now: Instant) -> Bool {
    incoming.isRepairing(from: slot, now: now) || outgoing.isSending(slot) || streams.hasWanted(slot)
  }

  /// Handles symbols of a neighbour's map.
  mutating func onSymbols(_ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters)
    throws(DecodeError)
  {
    let outcome = try comparison.onSymbols(
      &cursor, from: slot, sketch.symbols, links[slot], now: now, counters: &counters)
    if let outcome { conclude(outcome, up: [], now: now, counters: &counters) }
  }

  /// Continues the comparison that this node leads.
  mutating func advanceComparison(up: SlotSet, now: Instant, counters: inout Counters) {
    guard !comparison.isIdle else { return }
    let (slot, around) = (comparison.terms.slot, circumstances)
    let outcome: TupleComparison.Outcome?
    if comparison.isExchanging {
      let isBusy = isBusy(with: slot, now: now)
      outcome = comparison.advanceExchange(table, incoming, around, isBusy: isBusy, links[slot], now: now)
    } else {
      outcome = comparison.advance(&sketch, links[slot], now: now)
    }
    if let outcome { conclude(outcome, up: up, now: now, counters: &counters) }
  }

  /// - Parameter up: The links to notify of new tuples.
  private mutating func conclude(
    _ outcome: TupleComparison.Outcome, up: SlotSet, now: Instant, counters: inout Counters
  ) {
    let terms = comparison.terms
    switch outcome {
    case .silent:
      comparison.end(&sketch)
    case .unsteady:
      counters.tupleSyncsFailed &+= 1
      endComparison(now: now)
    case .undecodable:
      // Both ends send all they have.
      counters.tupleSyncsFailed &+= 1
      if !terms.isYielding { offerStream(to: terms.slot, now: now, counters: &counters) }
      askStream(now: now)
    case .exchanged, .streamed:
      if outcome == .exchanged { didExchange(terms, now: now) }
      endComparison(now: now)
      if counters.tuplesAccepted != terms.accepted { askOthers(except: terms.slot, up: up, now: now) }
    }
  }

  /// Ends the comparison, and schedules a check whether the maps are the same now. The pauses grow, since tuples that one end
  /// refuses stay different.
  private mutating func endComparison(now: Instant) {
    let slot = comparison.terms.slot
    let pause = links[slot].symbolTime
    comparison.end(&sketch)
    askSummary(slot, at: now + links[slot].repeats.next(timeout: pause, limit: 256 * pause))
  }

  private mutating func didExchange(_ terms: TupleComparison.Terms, now: Instant) {
    // A yielding node has the neighbour's map now. Otherwise, if nothing had to be sent, all tuples from here are there.
    let lacksNothing = (0..<comparison.differences).allSatisfy { comparison.difference($0).isTheirs }
    if lacksNothing { handover.didShare(through: clock.last, isInTouch: writers.isInTouch) }
    if terms.isYielding || lacksNothing, writers.isInTouch {
      dates.didShare(through: terms.startedAt, since: terms.since)
    }
    guard !comparison.isRefused, hasAll(of: terms.slot, now: now) else { return }
    if readiness.completeness == .comparing { readiness.completeness = .complete }
    didCompare(with: terms.slot, now: now)
  }

  /// Whether the versions that a neighbour had are here. Of many, a few that nobody sends have been replaced since.
  ///
  /// The comparison alone does not prove it: sketches may be some seconds old.
  private func hasAll(of slot: Int, now: Instant) -> Bool {
    let missing = (0..<comparison.differences).count { comparison.isLacking($0, table) }
    // A replaced version leaves the count as it is. Chosen here: only a difference that outlasts six attempts is taken for
    // tombstones that this node has released.
    let released: Int = links[slot].repeats.count < 6 ? 0 : table.count / 100
    return Int(clamping: links[slot].count) <= receivedCount + released
      && (missing == 0 || !incoming.isRepairing(now: now) && missing * 100 < table.count)
  }
}
