// Hands over tuples that nobody else has, before a node leaves.
//
// Short tuples are sent as broadcasts, which a leaving node hands over anyway. Long values are fetched after
// that, and a burst of writes is repaired by comparing maps. Neighbours that are not ready also lack what
// others wrote. So a node compares once more before it leaves if it has written since it last agreed with a
// neighbour, or if no neighbour is ready.

extension TupleMap {
  /// Begins to hand over what neighbours may lack.
  mutating func beginHandover(up: SlotSet, now: Instant) {
    guard isEnabled, table.count > 0, !up.isEmpty, hasUnshared || isOnlyHolder(up) else { return }
    handoverEnd = now + rules.handoverTimeout.asNanoseconds
    // This node is leaving, so it does not need the tuples of others.
    for slot in up { askSummary(slot, at: now) }
  }

  /// Sends all tuples to a neighbour with many more: this node leaves before it has received most of the map.
  ///
  /// The next summary follows the last tuple, and ends the handover.
  mutating func handOverAll(to slot: Int, now: Instant, counters: inout Counters) {
    guard links[slot].streamAfter == Instant() else { return didHandOver() }
    offerStream(to: slot, now: now, counters: &counters)
  }

  /// Whether this node has the tuples of its cluster, and no neighbour is known to have them too.
  private func isOnlyHolder(_ up: SlotSet) -> Bool {
    readiness.isReached && !up.contains { links[$0].isReady }
  }

  /// Ends the handover: a neighbour has all that this node has.
  mutating func didHandOver() { (hasUnshared, handoverEnd) = (false, .never) }

  /// Whether the node may leave.
  ///
  /// - Returns: False while tuples are handed over.
  mutating func mayLeave(up: SlotSet, now: Instant, into effects: inout Effects) -> Bool {
    guard handoverEnd != .never else { return true }
    guard up.isEmpty || now >= handoverEnd else { return false }
    handoverEnd = .never
    var notice = Notice(.tuplesNotHandedOver)
    notice.count = max(unsharedCount, table.count - min(table.count, most(up)))
    effects.add(notice)
    return true
  }

  /// Returns the highest number of versions that a neighbour has.
  private func most(_ up: SlotSet) -> Int { up.map { Int(clamping: links[$0].count) }.max() ?? 0 }

  /// The number of this node's tuples that neighbours may lack.
  private var unsharedCount: Int {
    (0..<table.placesUsed).count {
      !table[$0].isFree && table[$0].writer == identity && table[$0].clock > agreedAt.bits
    }
  }
}

extension Notice.Kind {
  /// This node left before a neighbour had `count` of its tuples.
  public static let tuplesNotHandedOver = Notice.Kind("tuplesNotHandedOver") { notice in
    "\(notice.counted("tuple")) may be lost: this node left before a neighbour had all of them. With a store, start it "
      + "again; without one, raise tuples.handoverTimeout (--tuple-handover of agents)"
  }
}
