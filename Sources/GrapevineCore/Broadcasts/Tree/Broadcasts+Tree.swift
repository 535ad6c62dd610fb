// Connects the tree with the queues of the links.

extension Broadcasts {
  /// The neighbours that a new message is to be pushed to.
  ///
  /// - Parameter hops: The hops that it has travelled.
  @inline(__always)
  mutating func pushTargets(except slot: SlotSet, hops: UInt8, level: DeliveryLevel, _ links: borrowing Links)
    -> SlotSet
  {
    switch strategy {
    // A tree has no direction, even when the overlay's links have one.
    case .plumtree where level == .reliable: tree.eager & links.up - slot
    case .rumour where level == .reliable: []
    // Messages that are not repaired need the redundancy that a tree saves.
    case .plumtree, .eager, .rumour:
      hops < links.configuration.rounds ? chooseTargets(links.targets - slot, links) : []
    }
  }

  /// The neighbours that a new message is pushed to, of those in `eligible`.
  @inline(__always)
  mutating func chooseTargets(_ eligible: SlotSet, _ links: borrowing Links) -> SlotSet {
    eligible.count <= links.configuration.fanout ? eligible : drawTargets(eligible, links)
  }

  private mutating func drawTargets(_ eligible: SlotSet, _ links: borrowing Links) -> SlotSet {
    var chosen = eligible
    for _ in 0..<eligible.count - links.configuration.fanout {
      if let slot = generator.slot(of: chosen) { chosen.remove(slot) }
    }
    return chosen
  }

  @inline(__always)
  mutating func cancelPushes(on pruned: Plumtree.Pruned) {
    for slot in pruned { pushes.cancel(slot, sparing: oneHop.sent, &store, streams) }
  }

  mutating func didBringDuplicate(
    _ slot: Int, _ header: GossipHeader, parent: UInt8, _ links: borrowing Links, now: Instant
  ) {
    guard header.level == .reliable, !tree.mark(of: header, links).contains(header.last) else { return }
    oneHop.didUseTree()
    cancelPushes(on: tree.didBringDuplicate(slot, header, parent: parent, digests, links, now: now))
  }

  /// Returns the links of the tree, if messages have used it of late.
  func busyLinks(now: Instant) -> SlotSet {
    tree.isUsed && now.since(digests.pace.lastMessage) < DigestPace.caution && !store.log.isEmpty
      ? tree.eager : []
  }

  mutating func leaveLateParents(_ links: borrowing Links, now: Instant) {
    guard tree.beginCheck(now: now) else { return }
    for position in 0..<recovery.incompleteCount {
      cancelPushes(
        on: tree.leaveLateParent(of: recovery.place(at: position), streams, &generator, links, now: now))
    }
  }

  /// Adapts the tree to the uplink, while our own messages are under way.
  @inline(__always)
  mutating func spareUplink(_ links: borrowing Links, now: Instant) {
    guard store[0].needed > 0, strategy == .plumtree, !oneHop.isActive else { return }
    pruneForUplink(links, now: now)
    if tree.uplink.isThin(now: now) { tree.graftUnserved(streams, window, links, now: now) }
    followTree(links, now: now)
  }

  /// Prunes all links but the fastest, if our own messages wait on all.
  private mutating func pruneForUplink(_ links: borrowing Links, now: Instant) {
    var kept: Int?
    for slot in tree.eager {
      guard hasPush(slot, links), store.log[pushes.cursor(slot)].stream == 0,
        store.log[pushes.cursor(slot)].sentAt.age(at: now) >= Uplink.longWait + 4
          * links[slot].path.roundTrip.least
      else { return }
      if pushes.cursor(slot) >= kept.map({ pushes.cursor($0) }) ?? 0 { kept = slot }
    }
    guard let kept else { return }
    cancelPushes(
      on: tree.didWaitOnAll(fastest: kept, awaited: window.waits.awaited, &generator, links, now: now))
  }
}
