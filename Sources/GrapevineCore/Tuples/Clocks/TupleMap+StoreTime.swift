// Machines without a battery-backed clock start with an old time of day.
//
// Their stores hold a later time. Such a node continues at the latest time in its store
// (`HybridClock.resume`), so its writes win over the versions they replace. It returns to its own clock when
// that has caught up, or when most neighbours' clocks agree with it. In that case the stored time was written
// by a fast clock.

extension TupleMap {
  /// Continues at a time that the store kept.
  mutating func resumeClock(at milliseconds: UInt64, now: Instant) {
    if !ablations.contains(.storeTime) { clock.resume(at: milliseconds, now: now) }
  }

  /// Redates versions of the future ten seconds after the start, as if they were written then; for an
  /// ablation.
  mutating func dateStoreAnew(now: Instant) {
    guard let joined = marks.joinedAt, !clock.isInQuestion else { return }
    if (10_000_000_000...20_000_000_000).contains(now.since(joined)) { watch.dateBackBy = 0 }
  }

  /// Records whether a neighbour is a newcomer, which may have started with an old time as well. It will soon
  /// adopt the time of the stores.
  func noteNewClock(_ slot: Int, now: Instant) {
    let isNew = !links[slot].isSteady && links[slot].sharedAt == 0
    links[slot].newSince = isNew ? min(links[slot].newSince, now) : .never
    links[slot].hasNewClock = isNew && now < links[slot].newSince + 2 * Self.adoptionTime
  }

  /// Whether more neighbours use their clocks than the times of their stores.
  func isStoreOutvoted(_ up: SlotSet) -> Bool {
    let steady = up.count { links[$0].isSteady }
    return up.count { links[$0].clock != nil && !links[$0].isSteady && !links[$0].hasNewClock } > steady
  }

  /// Returns a neighbour's clock, if the neighbour uses it. Otherwise it only counts for a node whose own
  /// clock was set back: all clocks may have been corrected at once.
  func clock(of slot: Int) -> Int64? {
    let isSetBack = clock.isInQuestion && !clock.isResumed
    if clock.isResumed, links[slot].hasNewClock { return nil }
    return links[slot].isSteady && !isSetBack ? nil : links[slot].clock
  }

  /// How long most neighbours must use the times of their stores before this node does too. Chosen here:
  /// twice as long as they need to find out that their clocks are correct.
  private static var adoptionTime: Nanoseconds { 2 * ClockWatch.objectionTime }

  /// Adopts the time of the neighbours' stores when most use it and this node's clock is behind. Otherwise a
  /// newcomer without a store would refuse their tuples until its clock is correct.
  mutating func followStores(_ up: SlotSet, now: Instant) {
    let kept = up.filter { links[$0].isSteady }.map { links[$0].sharedAt }
    guard !clock.isInQuestion, let earliest = kept.min(), kept.count * 2 > up.count,
      earliest > clock.milliseconds(now) &+ clock.skew
    else {
      watch.storesSince = .never
      return
    }
    watch.storesSince = min(watch.storesSince, now)
    guard now.since(watch.storesSince) >= Self.adoptionTime else { return }
    resumeClock(at: earliest, now: now)
  }
}
