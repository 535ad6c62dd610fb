// When work is due: the one file that asks the engines.
//
// An engine answers two questions. Its `nextDeadline` is when `advance` has work for it; `pending(on:)` is what it can send
// on a link at once. Messages that wait for a time have it in `timers`. A deadline without work would be a busy loop, and
// work without a deadline a stall.

extension Node {
  /// Does the work that is due at `now`; call `flush` afterwards.
  package mutating func advance(now: Instant, into effects: inout Effects) {
    guard lifecycle != .destroyed else { return }
    if let budget = configuration.memoryBudget { shareMemory(budget) }
    let isRelaying: Bool = beginRelayStep(&effects)
    defer { if isRelaying { endRelayStep(&effects, now: now) } }
    reportOvertaking(into: &effects)
    links.advance(now: now, counters: &counters, into: &effects)
    learnCandidates(now: now)
    if now >= links.search.deadline { searchSeeds(now: now, into: &effects) }
    overlay.advance(&links, now: now, counters: &counters, into: &effects)
    applyViewChanges(now: now, into: &effects)
    advanceMembership(now: now, into: &effects)
    advanceReach(now: now)
    advanceRegions(now: now)
    advanceTuples(now: now, into: &effects)
    advanceDirect(now: now, into: &effects)
    if now >= transfers.nextDeadline { advanceTransfers(now: now, into: &effects) }
    if now >= broadcasts.nextDeadline { advanceBroadcasts(now: now, into: &effects) }
    if now >= broadcasts.window.waits.deadline { checkSlowNeighbours(now: now, into: &effects) }
    if now >= history.deadline { advanceHistory(now: now, into: &effects) }
    if meetings.isActive { advanceMeetings(now: now) }
    if lane.isAwake { advanceLane(now: now, into: &effects) }
    if order.isAwake(now: now) { advanceOrder(now: now, into: &effects) }
    settleLarge(into: &effects, now: now)
    advanceLifecycle(now: now, into: &effects)
  }

  /// The time at which the node must be stepped again at the latest; `never` when only input can change
  /// anything.
  package var nextDeadline: Instant {
    guard lifecycle != .destroyed else { return .never }
    var deadline = min(min(links.nextDeadline, links.reach.greetAt), overlay.nextDeadline(links))
    deadline = min(deadline, min(membership.nextDeadline, tuples.deadline(up: links.up)))
    deadline = min(deadline, min(directDeadline, transfers.nextDeadline))
    deadline = min(deadline, min(broadcasts.nextDeadline, order.nextDeadline))
    deadline = min(deadline, min(min(phaseDeadline, heirs.askAt), lane.isAwake ? lane.nextDeadline : .never))
    deadline = min(deadline, min(min(history.deadline, meetings.deadline), broadcasts.window.waits.deadline))
    deadline = min(deadline, min(slowness.relay.retryAt, links.search.deadline), tupleFlushDeadline)
    if hasRareTimers {
      for slot in links.up { deadline = min(deadline, timers(slot).deadline) }
    } else {
      for slot in links.up { deadline = min(deadline, usualTimers(slot).deadline) }
    }
    return limits.isHolding ? limitedDeadline(deadline) : deadline
  }

  var directDeadline: Instant {
    let isMember = lifecycle == .connected || lifecycle == .leaving
    return isMember && !limits.holdsDirect ? direct.nextDeadline : .never
  }

  /// Whether positions may have a timer. Without these, a step reads three times of each link.
  private var hasRareTimers: Bool { coordinates.isPressing }

  @inline(__always)
  private func usualTimers(_ slot: Int) -> LinkTimers {
    LinkTimers(
      acknowledgement: links[slot].received.acknowledgeAt, digest: broadcasts.digests.dueAt(slot),
      pacing: links[slot].resumeAt)
  }

  /// Returns when the timed messages of a link are due.
  @inline(never)
  func timers(_ slot: Int) -> LinkTimers {
    var timers = usualTimers(slot)
    timers.coordinates = coordinates.deadline(slot)
    return timers
  }

  /// Returns the kinds of messages that are due on a link, and that its path has room for.
  @inline(__always)
  mutating func agenda(_ slot: Int, now: Instant) -> Agenda {
    var agenda = hasRareTimers ? timers(slot).due(at: now) : usualTimers(slot).due(at: now)
    agenda |= broadcasts.pending(on: slot, links)
    if lane.isAwake { agenda |= lane.agenda(slot, links, now: now) }
    agenda |= tuples.pending(on: slot, now: now)
    if membership.hasNews(for: slot, now: now) { agenda |= .news }
    if links[slot].probes.isPending || links[slot].watch.needsProbe || direct.receipts.owesControl(slot)
      || transfers.owesControl(slot) || (heirs.pending | history.owesRequest).contains(slot)
    {
      agenda |= .control
    }
    if transfers.hasFragments(slot) || history.uploads.ready.contains(slot) { agenda |= .fragments }
    return links[slot].admit(
      agenda, isFragmentFirst: agenda.has(.fragments) && isFragmentFirst(slot), now: now)
  }
}
