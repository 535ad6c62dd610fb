// Hands over tuples that nobody else has, before a node leaves.
//
// Writes are sent as broadcasts, which a leaving node hands over anyway. But a broadcast may have left the log, and
// neighbours that are not ready also lack what
// others wrote. So a node compares once more before it leaves if it has written since it last agreed with a
// neighbour, or if no neighbour is ready.

/// What a node has written that no neighbour is known to have, and the time for handing that over.
struct TupleHandover {
  /// Whether it has written since it last agreed with a neighbour.
  private(set) var hasUnshared: Bool = false
  /// The reading up to which the majority of the members has had its tuples.
  private(set) var sharedThrough: TupleClock = TupleClock(bits: 0)
  private(set) var end: Instant = .never

  var isActive: Bool { end != .never }

  mutating func didWrite() { hasUnshared = true }

  mutating func begin(until time: Instant) { end = time }

  /// Records that a neighbour has all that this node has.
  ///
  /// - Parameter isInTouch: Whether the two are with the majority of the members.
  mutating func didShare(through reading: TupleClock, isInTouch: Bool) {
    (hasUnshared, end) = (false, .never)
    if isInTouch { sharedThrough = reading }
  }

  mutating func giveUp() { end = .never }
}

extension TupleMap {
  /// Begins to hand over what neighbours may lack.
  mutating func beginHandover(up: SlotSet, now: Instant) {
    guard isEnabled, table.count > 0 else { return }
    // A node that is cut off can only say so.
    let isCutOff =
      !writers.isAlone && (handover.hasUnshared || !writers.isInTouch) && up.isEmpty && unsharedCount > 0
    guard isCutOff || !up.isEmpty && (handover.hasUnshared || isOnlyHolder(up)) else { return }
    handover.begin(until: now + rules.handoverTimeout.asNanoseconds)
    // This node is leaving, so it does not need the tuples of others.
    for slot in up { askSummary(slot, at: now) }
  }

  /// Sends all tuples to a neighbour with many more: this node leaves before it has received most of the map.
  ///
  /// The next summary follows the last tuple, and ends the handover.
  mutating func handOverAll(to slot: Int, now: Instant, counters: inout Counters) {
    guard streams.offerAt(slot) == Instant() else {
      return handover.didShare(through: clock.last, isInTouch: writers.isInTouch)
    }
    offerStream(to: slot, now: now, counters: &counters)
  }

  /// Whether this node has the tuples of its cluster, and no neighbour is known to have them too.
  private func isOnlyHolder(_ up: SlotSet) -> Bool {
    readiness.isReached && !up.contains { links[$0].isReady }
  }

  /// Whether the node may leave.
  ///
  /// - Returns: False while tuples are handed over.
  mutating func mayLeave(up: SlotSet, now: Instant, into effects: inout Effects) -> Bool {
    guard handover.isActive else { return true }
    guard up.isEmpty || now >= handover.end else { return false }
    handover.giveUp()
    var notice = Notice(.tuplesNotHandedOver)
    let isCutOff = up.isEmpty && unsharedCount > 0 && sharedThrough.bits != 0
    notice.count = isCutOff ? unsharedCount : max(unsharedCount, table.count - min(table.count, most(up)))
    effects.add(notice)
    return true
  }

  /// Returns the highest number of versions that a neighbour has.
  private func most(_ up: SlotSet) -> Int { up.map { Int(clamping: links[$0].count) }.max() ?? 0 }

  private var sharedThrough: TupleClock { max(dates.agreedAt, dates.sharedAt, handover.sharedThrough) }

  /// The number of tuples that the cluster may lack. Apart from it, those of an earlier run and of neighbours count too.
  private var unsharedCount: Int {
    (0..<table.placesUsed).count {
      !table[$0].isFree && (table[$0].writer == identity || !writers.isInTouch)
        && table[$0].clock > sharedThrough.bits
    }
  }
}

extension Notice.Kind {
  /// This member left the cluster before `count` of its tuples were replicated to a neighbour, so those
  /// tuples may be lost.
  ///
  /// If the member saves its tuples to disk, start it again. If it was connected to other members, raise
  /// `tuples.handoverTimeout` (`--tuple-handover`).
  public static let tuplesNotHandedOver: Notice.Kind = Notice.Kind("tuplesNotHandedOver") { notice in
    """
    \(notice.counted("tuple")) may be lost: this member left before replication to a neighbour was complete. \
    If it saves tuples to disk, start it again. If it had neighbours, raise tuples.handoverTimeout (agents: \
    --tuple-handover)
    """
  }
}
