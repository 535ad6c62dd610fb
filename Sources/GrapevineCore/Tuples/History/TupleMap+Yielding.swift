// How removals reach a map that has no removed keys to prove them: a replica's map, or one loaded from a store without such keys.
//
// If that map was offline for long, it yields: it drops the tuples that a neighbour lacks, if the neighbour was connected all the time.

extension TupleMap {
  /// Whether this node was away for so long that its tuples which a neighbour lacks count as removed.
  func mustYield(to theirs: TupleSummary, now: Instant) -> Bool {
    // A neighbour that claims to have been in touch in the future has a wrong clock, and proves nothing.
    (dates.hasUnprovenStore || isReplica) && clock.accepts(theirs.sharedAt, now)
      && dates.isBehind(theirs)
  }

  /// Whether this node may have been away for so long that it should first adopt the map of others.
  ///
  /// After some time without a neighbour that was in touch for longer, it assumes that there is none.
  func isDoubted(_ now: Instant) -> Bool {
    now < dates.doubtedUntil && (dates.hasUnprovenStore || isReplica)
      && dates.wasAway(until: TupleClock(milliseconds: clock.milliseconds(now)))
  }

  /// Forgets old tuples that the neighbour lacks: they must have been removed.
  mutating func yieldDifferences(now: Instant, counters: inout Counters, into changes: inout ChangeBuffer) {
    guard comparison.mustYieldDifferences else { return }
    for index in 0..<comparison.differences {
      let (hash, isTheirs) = comparison.difference(index)
      guard !isTheirs, let place = table.find(hash: hash), table[place].clock <= dates.sharedAt.bits else {
        continue
      }
      guard giveUp(at: place, now: now, counters: &counters, into: &changes) else { return }
    }
    comparison.didYield()
  }

  /// Removes all that was known to others when this node was last in touch: it is about to be received again.
  mutating func yieldAll(now: Instant, counters: inout Counters, into changes: inout ChangeBuffer) {
    guard comparison.mustYieldAll else { return }
    for place in 0..<table.placesUsed where !table[place].isFree && table[place].clock <= dates.sharedAt.bits
    {
      guard giveUp(at: place, now: now, counters: &counters, into: &changes) else { return }
    }
    comparison.didYield()
  }

  /// Forgets a tuple that others have removed, and returns whether there was room for the changes.
  private mutating func giveUp(
    at place: Int, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) -> Bool {
    guard reportDropped(place, before: 2, now: now, into: &changes) else { return false }
    if table.isVisible(place) {
      let record = table.record(place)
      var change = ChangeBuffer.Record(record, kind: .removed, isTold: true, isStored: false)
      change.replaced = changes.hash(of: record.value)
      changes.append(change, key: record.key, value: UnsafeRawBufferPointer(start: nil, count: 0))
    }
    forget(place, into: &changes)
    counters.tuplesYielded &+= 1
    return true
  }
}
