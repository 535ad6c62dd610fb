// Gathers what neighbours say about a stalled large message, for the rule of `Recovery.Patience`.

extension Transfer {
  /// Whether a neighbour had dropped the message before this node heard of it.
  ///
  /// A newcomer gives the same answer. While the sender may return, that counts only for a message that was 5 s old; chosen here.
  var isEvicted: Bool {
    guard isLate, received == 0, !gone.isEmpty, let age = announcement?.arrival.sentAt.age(at: startedAt)
    else { return false }
    return age >= 5_000_000_000 || !search.patience.hasBudget || search.patience.sender.kind != .absent
  }
}

extension Transfers {
  /// Turns without a fragment after which a neighbour that has not answered counts as lacking the message. Chosen here.
  private static var unansweredTurns: Int { 4 }

  /// Whether every neighbour has dropped a message, and no former one is known to have it.
  func isGoneEverywhere(_ transfer: Transfer, _ routes: Routes) -> Bool {
    !transfer.search.hasLostSource && !routes.up.isEmpty && (routes.up - transfer.gone).isEmpty
  }

  /// Whether half of the neighbours have dropped a message that was announced late, and the others have none of it either.
  /// Members that returned at the same time would wait for each other.
  private func isHopeless(_ transfer: Transfer, _ routes: Routes) -> Bool {
    let others = routes.up - transfer.gone
    guard transfer.isLate, transfer.received == 0, !transfer.search.hasLostSource, others != routes.up,
      2 * others.count <= routes.up.count
    else { return false }
    return others.allSatisfy { slot in
      transfer.links[slot].held == 0
        && (transfer.answered.contains(slot) || transfer.search.turns.count >= Self.unansweredTurns)
    }
  }

  /// Returns whether to give a message up. At the rule's deadline it polls the neighbours, and their answers decide.
  func isLost(_ transfer: Transfer, _ routes: Routes, now: Instant) -> Bool {
    guard now < limit(of: transfer, routes) else { return true }
    guard transfer.isAwaited, !routes.up.isEmpty, now >= firstVerdict(on: transfer, routes) else {
      return false
    }
    let isGone: Bool = isGoneEverywhere(transfer, routes)
    if transfer.isEvicted,
      isGone || now >= transfer.lastNew + stallTime(transfer, routes) && isHopeless(transfer, routes)
    {
      return true
    }
    guard case let end = deadline(of: transfer, routes), now >= end else { return false }
    if !isGone, transfer.search.polledAt ?? Instant() < end {
      transfer.search.beginPoll(now: now)
      ask(routes.up - transfer.gone, about: transfer, routes)
    }
    return (routes.up - transfer.gone - (transfer.search.lacking & transfer.answered - transfer.satisfied))
      .isEmpty
  }

  /// Returns when `isLost` may change without a word from a neighbour.
  func nextVerdict(on transfer: Transfer, _ routes: Routes, now: Instant) -> Instant {
    let first: Instant = firstVerdict(on: transfer, routes)
    let end: Instant = now < first ? first : deadline(of: transfer, routes)
    return min(now < end ? end : .never, limit(of: transfer, routes))
  }

  /// Returns from when the neighbours' answers count. After a restart or a cut, the first neighbour does not speak for those that
  /// are about to link, unless it is the sender. History is not owed, and a full table cannot wait: it would hold the senders up.
  private func firstVerdict(on transfer: Transfer, _ routes: Routes) -> Instant {
    let mayWait: Bool =
      waiting.isEmpty && transfer.announcement?.arrival.traits.contains(.history) != true
      && !routes.isLinked(to: transfer.head.origin)
    return mayWait ? routes.linkedSince + times.gap : Instant()
  }

  private func deadline(of transfer: Transfer, _ routes: Routes) -> Instant {
    let rule: Recovery.Patience = transfer.search.patience
    // A sender that has just been killed is still listed, so the neighbours' word counts no sooner than for a short message.
    let grace: Nanoseconds = rule.hasBudget && rule.sender.kind == .present ? times.gap : 0
    let stalledAt: Instant = max(transfer.lastNew, transfer.queuedAt)
    // Members that have learned of the message late would wait for each other. They do not know a sender that was replaced before.
    let isLate: Bool =
      rule.isOutwaited(times) || rule.hasBudget && rule.sender.kind == .unknown && transfer.isLate
    let isPassed: Bool = isLate && !transfer.gone.isEmpty && !transfer.search.hasLostHolder
    return rule.deadline(
      stalledAt: stalledAt,
      passedAt: isGoneEverywhere(transfer, routes)
        ? transfer.lastNew + grace : isPassed ? stalledAt + times.gap : .never,
      unbudgeted: patience, times)
  }

  /// Returns since when no fragment of a message has arrived; `never` while it waits for room, or a neighbour may have more.
  func stalledSince(_ name: MessageName, on slots: SlotSet) -> Instant {
    let number = UInt32(truncatingIfNeeded: name.sequence)
    for case let transfer? in places
    where transfer.head.origin == name.origin && transfer.head.number == number {
      let isLacking: Bool = (slots - transfer.gone).allSatisfy {
        (transfer.answered.contains($0) || transfer.search.turns.count >= Self.unansweredTurns)
          && !transfer.satisfied.contains($0)
          && Int(transfer.links[$0].held) <= transfer.received
      }
      guard transfer.phase == .receiving, isLacking else { break }
      return max(transfer.lastNew, transfer.queuedAt)
    }
    return .never
  }

  /// Returns when a transfer fails without a new fragment, also when neighbours are silent or claim to have more.
  private func limit(of transfer: Transfer, _ routes: Routes) -> Instant {
    let progress: Instant = max(transfer.lastNew, transfer.queuedAt)
    // A message that nobody announces is not held for long.
    guard transfer.announcement != nil else { return progress + min(patience, 10_000_000_000) }
    let timeout: Instant = progress + (transfer.search.patience.hasBudget ? times.absence : patience)
    var end: Instant = timeout
    // A new neighbour may have it. Chosen here: several turns of `stallTime`.
    for slot in routes.up - transfer.gone
    where !transfer.answered.contains(slot) || Int(transfer.links[slot].held) > transfer.received {
      end = max(end, routes.upSince(slot) + patience / 4)
    }
    return min(end, timeout + patience)
  }
}
