// Sending within limits: what waits leaves by its kind, and not link by link.
//
// Acknowledgements, probes, digests and news of members are sent first; then direct messages, messages, tuples, and
// fragments of large messages. Each kind has a sixteenth of what leaves, whatever the others have. What must wait stays
// where it is, so the log fills and senders have to wait.

extension Node {
  /// Replaces the limits of what is sent. The new ones apply from now on.
  ///
  /// - Throws: `ConfigurationError` when one is out of its limits; nothing changed.
  package mutating func setLimits(_ rules: SendingRules) throws(ConfigurationError) {
    try rules.validate()
    _ = limits.settle(counters, now: Instant())
    for slot in links.up { links[slot].bytesUncounted = 0 }
    limits.set(rules)
    surveyReach(now: Instant())
  }

  /// The present limits of what is sent.
  package var sendingRules: SendingRules { limits.rules }

  /// As `flush`, for a node with limits.
  mutating func flushByKind(from first: Int, now: Instant, into effects: inout Effects) -> Bool {
    _ = limits.settle(counters, now: now)
    for slot in links.up { payUncounted(slot, now: now) }
    limits.begin(now: now)
    for slot in broadcasts.pushes.urgent.slots & links.up
    where !hasRoom(slot, ahead: SendingLimits.slack, now: now) {
      limits.heldControl.insert(slot)
    }
    let waiting = waitingKinds(now: now)
    limits.note(.payload - waiting)
    // Control messages first, beside which the most pressing payload may travel.
    (limits.isForControl, limits.allowed) = (true, waiting.first)
    if flushLinks(from: first, now: now, into: &effects) { return true }
    limits.isForControl = false
    let overdue = limits.overdue(waiting)
    if !overdue.isEmpty {
      (limits.isOverdue, limits.allowed) = (true, overdue)
      defer { limits.isOverdue = false }
      if flushLinks(from: first, now: now, into: &effects) { return true }
    }
    if flushDirect(now: now, into: &effects) { return true }
    limits.allowed = .none
    for kind in [Agenda.messages, .tuples, .fragments] {
      limits.allowed |= kind
      guard waiting.has(kind) || kind == .fragments else { continue }
      if flushLinks(from: first, now: now, into: &effects) { return true }
    }
    membership.didFlush(links.up, now: now)
    return false
  }

  /// The kinds of payload that some link could send.
  private mutating func waitingKinds(now: Instant) -> Agenda {
    var kinds = Agenda.none
    for slot in links.up { kinds |= agenda(slot, now: now) }
    return (kinds.has(.messages) ? kinds | .messages : kinds) & .payload
  }

  /// Returns the part of an agenda that may be sent now.
  mutating func restrict(_ agenda: Agenda, _ slot: Int, now: Instant) -> Agenda {
    let control = agenda - .payload
    guard !(limits.isForControl ? control : agenda).isEmpty else { return .none }
    guard hasRoom(slot, ahead: SendingLimits.slack, now: now) else {
      if !control.isEmpty { limits.heldControl.insert(slot) }
      hold(slot, agenda)
      return .none
    }
    guard limits.isOverdue || hasRoom(slot, ahead: SendingLimits.slack / 2, now: now) else {
      hold(slot, agenda)
      return control
    }
    return control | (agenda & limits.allowed)
  }

  /// Records that payload waits on a link for room. The other end is not to blame for that.
  private mutating func hold(_ slot: Int, _ agenda: Agenda) {
    if agenda.has(.payload) { limits.held.insert(slot) }
    guard agenda.has(.records) else { return }
    broadcasts.window.didProgress(slot)
    lane.broadcasts.window.didProgress(slot)
  }

  func hasRoom(_ slot: Int, ahead slack: Nanoseconds, now: Instant) -> Bool {
    (limits.rate == 0 || limits.budget.hasRoom(depth: slack, now: now))
      && (limits.linkRate == 0 || links[slot].budget.hasRoom(depth: slack, now: now))
  }

  /// Counts a frame that was written on a link.
  mutating func payFrame(_ slot: Int, _ agenda: Agenda, now: Instant) {
    let bytes = limits.settle(counters, now: now)
    guard bytes > 0 else { return }
    if limits.linkRate > 0 { links[slot].budget.charge(bytes: bytes, rate: limits.linkRate, now: now) }
    guard agenda.has(.payload) else { return }
    limits.note(limits.allowed)
    // One frame was overdue.
    if limits.isOverdue { limits.allowed = .none }
  }

  /// Counts what the overlay sent on a link.
  private mutating func payUncounted(_ slot: Int, now: Instant) {
    guard links[slot].bytesUncounted > 0 else { return }
    let bytes = UInt64(links[slot].bytesUncounted)
    links[slot].bytesUncounted = 0
    if limits.linkRate > 0 { links[slot].budget.charge(bytes: bytes, rate: limits.linkRate, now: now) }
  }

  /// Sends direct messages as far as there is room; confirmations always.
  private mutating func flushDirect(now: Instant, into effects: inout Effects) -> Bool {
    var frames = Int.max
    if limits.rate > 0 {
      let room =
        limits.budget.room(depth: SendingLimits.slack / 2, now: now) / 1_000 &* limits.rate / 1_000_000
      frames = Int(room) / configuration.datagramLimit
      if limits.budget.hasRoom(depth: SendingLimits.slack / 2, now: now) { frames += 1 }
    }
    let isMore = direct.flush(
      frames: frames, ownID: membership.own.id, now: now, counters: &counters, into: &effects)
    limits.holdsDirect = direct.sendsAt <= now
    _ = limits.settle(counters, now: now)
    return isMore
  }

  /// The next deadline while something waits for room. Timers that are due and must wait do not fire again at once.
  func limitedDeadline(_ deadline: Instant) -> Instant {
    let ahead = SendingLimits.batchSlack
    var opens = limits.holdsDirect ? limits.budget.opensAt(depth: ahead) : Instant.never
    for slot in limits.held & links.up { opens = min(opens, opensAt(slot, ahead: ahead)) }
    for slot in limits.heldControl & links.up {
      opens = min(opens, opensAt(slot, ahead: SendingLimits.slack))
    }
    return max(min(deadline, opens), limits.flushedAt + 1_000_000)
  }

  private func opensAt(_ slot: Int, ahead slack: Nanoseconds) -> Instant {
    let node = limits.rate > 0 ? limits.budget.opensAt(depth: slack) : Instant()
    return limits.linkRate > 0 ? max(node, links[slot].budget.opensAt(depth: slack)) : node
  }
}
