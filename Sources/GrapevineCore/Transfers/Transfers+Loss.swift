// Collects the evidence about a stalled large message, from which `LossRule` decides whether it is lost.

extension Transfer {
  /// Whether a neighbour had dropped the message before this node heard of it.
  ///
  /// A new member gives the same answer. While the sender may return, the answer therefore counts only for a message that was 5 s old.
  var isEvicted: Bool {
    guard isLate, received == 0, !gone.isEmpty else { return false }
    return sentAt.age(at: startedAt) >= 5_000_000_000 || search.sender.status.kind != .absent
  }

  /// The neighbours that have more of the message than this node, or are fetching it from a member that has all of it.
  var suppliers: SlotSet {
    var slots: SlotSet = search.fetching
    for slot in answered where Int(links[slot].held) > received { slots.insert(slot) }
    return slots - gone
  }

  /// Returns the oldest of some neighbours' latest answers that they cannot supply the message; zero if one has not said so.
  func deniedAt(on slots: SlotSet) -> Instant {
    (slots - gone).reduce(.never) { min($0, links[$1].deniedAt) }
  }
}

extension Transfers {
  /// Returns what is known about a message that was announced and is not complete.
  func evidence(about transfer: Transfer, _ routes: Routes) -> LossEvidence {
    let isOffered: Bool = !transfer.suppliers.isEmpty
    // The present neighbours do not speak for a former neighbour that had the whole message.
    let isPassed: Bool = !transfer.gone.isEmpty && !isOffered && !transfer.search.hasLostHolder
    let isEvicted: Bool = isPassed && transfer.isEvicted
    let isHistory: Bool = transfer.announcement?.arrival.traits.contains(.history) == true
    let stalledAt: Instant = isEvicted ? transfer.lastNew : transfer.stalledAt
    // A neighbour is asked as soon as its link forms.
    let newestLinkAt: Instant = (routes.up - transfer.gone).reduce(Instant()) { max($0, routes.upSince($1)) }
    return LossEvidence(
      isLarge: true, sender: transfer.search.sender, isLinked: !routes.up.isEmpty,
      linkedSince: routes.linkedSince, newestLinkAt: newestLinkAt, stalledAt: stalledAt,
      offeredAt: isOffered ? .never : isEvicted ? transfer.sentAt.latest(at: transfer.startedAt) : stalledAt,
      isPassed: isPassed, isEvicted: isEvicted,
      isOverdue: isEvicted && isHistory, isBlocking: isEvicted && !waiting.isEmpty,
      deniedAt: transfer.deniedAt(on: routes.up), polledSince: newestLinkAt)
  }

  /// Returns whether an announced message is lost.
  func isLost(_ transfer: Transfer, _ routes: Routes, now: Instant) -> Bool {
    transfer.isAwaited && lossRule.isLost(evidence(about: transfer, routes), now: now)
  }

  /// Whether no neighbour is left that may supply a message; false while the message waits for room.
  func isDenied(_ name: MessageName, on slots: SlotSet) -> Bool {
    transfer(name).map { $0.phase == .receiving && $0.deniedAt(on: slots) != Instant() } ?? false
  }
}
