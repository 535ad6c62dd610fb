// When membership has work.
//
// Each timer has one deadline. `advance` fires a timer when that has passed, and `nextDeadline` is the earliest of them, so
// the two cannot disagree. Self-doubt has no timer: it is checked at each step, and `period` causes one in every period.

extension Membership {
  /// The timers, in the order in which they fire within a step.
  private enum Timer: UInt8 {
    case claim, probe, calls, period, verdicts, suspects, witnesses, reconnect, hints, sync, syncRetry,
      address,
      roll, refutation

    /// The number of cases; `allCases` would allocate.
    static var count: UInt8 { refutation.rawValue + 1 }
  }

  /// The earliest time at which `advance` has work, or updates are to be sent.
  var nextDeadline: Instant { isOpen ? min(firstDeadline, linkNews.due) : .never }

  /// Does the work that is due.
  mutating func advance(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard isOpen else { return }
    doubtAnything(now: now, counters: &counters)
    if isActive, doubt.isAlone(others: others, now: now) {
      failOthers(now: now, counters: &counters, into: &effects)
    }
    var first = firstDeadline
    if now >= first {
      fireTimers(&links, now: now, counters: &counters, into: &effects)
      first = firstDeadline
    }
    // Updates are sent when links are flushed, so their deadline is no measure of how late a step is.
    doubt.expect(max(first, now))
  }

  /// Whether this node is a listed member. Before and after that, only the claim of its name has a timer.
  private var isActive: Bool { isAnnounced && !hasLeft }

  /// The earliest deadline of all timers.
  private var firstDeadline: Instant {
    guard isActive else { return deadline(of: .claim) }
    var first = Instant.never
    for number in 0..<Timer.count {
      if let timer = Timer(rawValue: number) { first = min(first, deadline(of: timer)) }
    }
    return first
  }

  @inline(__always)
  private func deadline(of timer: Timer) -> Instant {
    switch timer {
    case .claim: claim.deadline
    case .probe: prober.probe.isActive && !prober.probe.hasAsked ? prober.probe.askAt : .never
    case .calls: calls.due
    case .period: prober.periodAt
    case .verdicts: suspects.due
    case .suspects: suspects.isAnyOurs && !ablations.contains(.buddy) ? suspects.againAt : .never
    case .witnesses: table.counts.suspect > 1 && !isPlain ? suspects.witnessAt : .never
    case .reconnect: reconnects.at
    case .hints: reconnects.hintDeadline
    case .sync where sync.deadline != .never: .never
    // A newcomer compares as soon as it has a neighbour.
    case .sync: sync.isNewcomer && linkCount > 0 ? Instant() : sync.at
    case .syncRetry: sync.deadline
    case .address: addresses.askAt
    case .roll: prober.roll.deadline
    case .refutation: refutations.deadline
    }
  }

  @inline(never)
  private mutating func fireTimers(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    for number in 0..<Timer.count {
      guard let timer = Timer(rawValue: number), timer == .claim || isActive, now >= deadline(of: timer)
      else {
        continue
      }
      fire(timer, &links, now: now, counters: &counters, into: &effects)
    }
  }

  private mutating func fire(
    _ timer: Timer, _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    switch timer {
    case .claim: retryClaim(&links, now: now, counters: &counters, into: &effects)
    case .probe: askOthers(counters: &counters, into: &effects)
    case .calls: expireCalls(now: now, counters: &counters, into: &effects)
    case .period: endPeriod(now: now, counters: &counters, into: &effects)
    case .verdicts: expireSuspicions(now: now, counters: &counters, into: &effects)
    case .suspects: probeSuspects(now: now, counters: &counters, into: &effects)
    case .witnesses: drawWitnesses(now: now, counters: &counters, into: &effects)
    case .reconnect: reconnect(links, now: now, counters: &counters, into: &effects)
    case .hints: followHints(now: now, counters: &counters, into: &effects)
    case .sync: beginSync(links, now: now)
    case .syncRetry: retrySync(&links, now: now, counters: &counters, into: &effects)
    case .address: askAddress(&links, now: now, counters: &counters, into: &effects)
    case .roll: callRoll(now: now, counters: &counters, into: &effects)
    case .refutation:
      if let accused = refutations.pending { refute(above: accused, now: now, counters: &counters) }
    }
  }

  /// Discards verdicts that became due while this node was paused or deaf.
  private mutating func doubtAnything(now: Instant, counters: inout Counters) {
    guard !ablations.contains(.selfDoubt) else { return }
    let stopped = doubt.stoppedFor(now: now) > 0
    let wasDeaf = doubt.listen(others: others, now: now)
    guard stopped || wasDeaf else { return }
    if prober.probe.isActive {
      prober.probe.isActive = false
      counters.verdictsDiscarded &+= 1
    }
    calls.removeAll()
    prober.periodAt = min(prober.periodAt, now + jittered(period / 2))
    counters.verdictsDiscarded &+= UInt64(spareSuspects(now: now))
  }
}
