// The map of tuples, asked of a node, and how it connects to the node's other parts.

extension Node {
  /// Sets the time of day, which dates the writes of this node and ends tuples.
  ///
  /// To be called at about every step; until the first call, the node's clock is used.
  ///
  /// - Parameter milliseconds: Since 1970 (UTC).
  package mutating func setTimeOfDay(milliseconds: UInt64, now: Instant) {
    let corrected: UInt64 = tuples.neighbourClocks.majority.correct(
      milliseconds, limit: tuples.clock.skew, now: now)
    tuples.clock.set(milliseconds: corrected, now: now)
    broadcasts.past.follow(timeOfDay: milliseconds, now: now)
  }

  /// Returns the time of day that tuples go by, in milliseconds since 1970.
  package func tupleTime(now: Instant) -> UInt64 { tuples.clock.milliseconds(now) }

  /// Writes a tuple: it counts here at once, and travels to all members.
  ///
  /// A node that is not a member may write too; its tuples travel when it has joined.
  ///
  /// - Parameters:
  ///   - key: Up to 255 bytes; copied.
  ///   - value: Up to `TupleRules.valueLimit` bytes; copied.
  ///   - condition: A condition for the write, checked here; nil for none.
  /// - Returns: The version written.
  /// - Throws: `TupleError`; nothing changed.
  @discardableResult
  package mutating func publish(
    _ value: UnsafeRawBufferPointer, at key: UnsafeRawBufferPointer, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil, now: Instant, into effects: inout Effects
  ) throws(TupleError) -> TupleVersion {
    try checkTuples()
    // Others act on this node's ephemeral tuples, such as its offer of a role, so they must not be left with an outdated one.
    if lifetime != .ephemeral || !tuples.isOwnEphemeral(key) { try checkClock() }
    let record = try tuples.compose(
      value, at: key, lifetime: lifetime, if: condition, now: now, changes: &effects.changes)
    try write(record, now: now, into: &effects)
    return record.version
  }

  /// Writes an ephemeral tuple again that this member wrote as version `last`, possibly in an earlier process.
  ///
  /// Unlike `publish`, this does not undo a removal or a write that has not arrived here yet.
  package mutating func resume(
    _ value: UnsafeRawBufferPointer, at key: UnsafeRawBufferPointer, after last: TupleVersion,
    if condition: TupleCondition?, now: Instant, into effects: inout Effects
  ) throws(TupleError) -> TupleVersion {
    try checkTuples()
    try checkClock()
    var record: TupleRecord = try tuples.compose(
      value, at: key, lifetime: .ephemeral, if: condition, now: now, changes: &effects.changes)
    tuples.backdate(&record, toFollow: last)
    try write(record, now: now, into: &effects)
    return record.version
  }

  /// Removes a tuple; the memory of that travels to all members.
  ///
  /// - Returns: Which write the removal is; nil when there is no such tuple, and nothing changed.
  /// - Throws: `TupleError`; nothing changed.
  @discardableResult
  package mutating func removeTuple(
    at key: UnsafeRawBufferPointer, if condition: TupleCondition? = nil, now: Instant,
    into effects: inout Effects
  ) throws(TupleError) -> TupleVersion? {
    try checkTuples()
    // An ephemeral tuple must not outlive its holder, and the removal follows this node's own write on any clock.
    if !tuples.isOwnEphemeral(key) { try checkClock() }
    guard
      let record = try tuples.composeRemoval(at: key, if: condition, now: now, changes: &effects.changes)
    else { return nil }
    try write(record, now: now, into: &effects)
    return record.version
  }

  /// Merges a version from outside of the cluster, as it is, unless a later one is here; it travels to all
  /// members.
  ///
  /// Clusters that merge each other's tuples end with the same map; several bridges, and repeated merges, do no harm.
  ///
  /// - Returns: Whether it was news.
  /// - Throws: `TupleError`; nothing changed.
  package mutating func merge(_ stored: StoredTuple, now: Instant, into effects: inout Effects)
    throws(TupleError)
    -> Bool
  {
    try checkTuples()
    tuples.writers.fill(membership.table)
    return try stored.withRecord { record throws(TupleError) in
      guard try tuples.checkMerge(stored, record, now: now, changes: &effects.changes) else { return false }
      if let tombstone = tuples.proof(against: record, now: now) {
        // The other cluster learns of the removal from its tombstone.
        _ = tuples.take(tombstone, isProof: true, now: now, counters: &counters, into: &effects.changes)
        return false
      }
      // Broadcasts of old versions are not believed, since logs repeat them: comparisons are.
      let isHeard = tuples.isRecent(record.clock, now)
      try write(record, isHeard: isHeard, isOwn: false, now: now, into: &effects)
      if !isHeard { tuples.askOthers(except: nil, up: links.up, now: now) }
      return true
    }
  }

  /// The tuple of a key; nil when there is none.
  package func tuple(at key: UnsafeRawBufferPointer) -> Tuple? {
    guard let place = tuples.table.find(key), tuples.table.isVisible(place) else { return nil }
    return tuples.table.tuple(place)
  }

  /// The tuple of a key, or the memory of its removal; nil when there is neither.
  package func storedTuple(at key: UnsafeRawBufferPointer) -> StoredTuple? {
    tuples.table.find(key).map { tuples.table.stored($0) }
  }

  /// The tuples with keys that begin with `prefix`, in order of their keys.
  package func tuples(prefix: [UInt8] = []) -> [Tuple] { tuples.table.tuples(prefix: prefix) }

  /// The number of tuples that have a value.
  package var tupleCount: Int { tuples.table.visibleCount }

  /// A hash of the map, with the removals that are remembered. Members with the same map have the same number.
  package var tupleFingerprint: UInt64 { tuples.table.fingerprint }

  /// The number of removals that are remembered.
  package var tombstoneCount: Int { tuples.table.tombstoneCount }

  /// The time up to which other members have all of this node's tuples. A store keeps it with the tuples, and
  /// `recallTuples` restores it after a restart.
  package var tuplesSharedAt: TupleClock { tuples.history.sharedAt }

  /// The history that a store keeps beside the tuples; `recallTuples` restores it after a restart.
  package var tupleHistory: TupleHistory { tuples.history }

  /// Restores a tuple from a store, before joining; call `setTimeOfDay` first.
  ///
  /// - Returns: False when it was refused and counted: it is too long or there is no room. A tuple that has expired becomes
  ///   the memory of that.
  package mutating func recallTuple(_ stored: StoredTuple, now: Instant, into effects: inout Effects) -> Bool
  {
    guard tuples.isEnabled, lifecycle == .initialized else { return false }
    return tuples.recall(stored, now: now, counters: &counters, into: &effects.changes)
  }

  /// Sets up to when the tuples that were recalled are known to others.
  package mutating func recallTuples(sharedAt: TupleClock) {
    recallTuples(sharedAt: sharedAt, isWhole: true)
  }

  /// Sets the time up to which others know the recalled tuples.
  ///
  /// - Parameter isWhole: Whether no tuple was lost on the disk. A lost tuple does not count as removed, so other
  ///   members keep it.
  package mutating func recallTuples(sharedAt: TupleClock, isWhole: Bool) {
    tuples.recall(TupleHistory(sharedAt: sharedAt), isWhole: isWhole, now: nil)
  }

  /// Continues the history of the recalled tuples; call `setTimeOfDay` first.
  ///
  /// - Parameter isWhole: Whether no tuple was lost on the disk.
  package mutating func recallTuples(_ history: TupleHistory, isWhole: Bool = true, now: Instant) {
    tuples.recall(history, isWhole: isWhole, now: now)
  }

  /// Restores the content of a store, before joining; call `setTimeOfDay` first.
  ///
  /// - Parameter isWhole: Whether no tuple was lost on the disk.
  /// - Returns: The refused records, and the keys of those that are over: the store may delete them. Others may be accepted
  ///   under other limits.
  package mutating func recall(
    _ stored: some Sequence<StoredTuple>, _ history: TupleHistory, isWhole: Bool, now: Instant,
    into effects: inout Effects
  ) -> (refused: [StoredTuple], over: [[UInt8]]) {
    let refused = stored.filter { !recallTuple($0, now: now, into: &effects) }
    recallTuples(history, isWhole: isWhole, now: now)
    return (refused, refused.filter { tuples.isOver($0, now: now) }.map(\.tuple.key))
  }

  /// All records of the map, removed ones included, in any order, for a store.
  ///
  /// Tombstones whose keys begin with `grapevine.removed.` keep tuples removed after their own tombstones are released. A store
  /// keeps them as it does all others.
  package var storedTuples: [StoredTuple] {
    tuples.table.allStored + (tuples.removals.isPaged ? [] : tuples.removals.keys.records)
  }
}

extension Node {
  private func checkTuples() throws(TupleError) {
    guard tuples.isEnabled else { throw .disabled }
    // A leaving node broadcasts no more, so a write that it accepted could be lost.
    guard lifecycle != .leaving, lifecycle != .destroyed else { throw .ended }
  }

  /// The error that writes fail with while this node's clock is known to be wrong; otherwise nil.
  package var clockFailure: TupleError? { wrongClockLead.map { .clockWrong(lead: $0) } }

  private func checkClock() throws(TupleError) {
    if let failure = clockFailure, !configuration.ablations.contains(.clockMajority) { throw failure }
  }

  /// Broadcasts a record, and applies it here.
  private mutating func write(
    _ record: TupleRecord, isHeard: Bool = true, isOwn: Bool = true, now: Instant, into effects: inout Effects
  ) throws(TupleError) {
    let mustQueue: Bool = lifecycle == .connected && isHeard && !broadcastAtOnce(record, now: now)
    // A record of an existing key may borrow the table's bytes, which move when it is applied.
    let old: Int? = mustQueue ? tuples.table.find(record.key) : nil
    guard !mustQueue || tuples.outbox.hasRoom(for: old) else { throw .wouldBlock }
    // The record is newer than the present one, and there is room: both were checked when it was made.
    _ = tuples.take(record, isOwn: isOwn, now: now, counters: &counters, into: &effects.changes)
    if isOwn { counters.tuplesWritten &+= 1 }
    guard mustQueue, let place = old ?? tuples.table.find(record.key) else { return }
    tuples.queueBroadcast(of: place)
    flushTuples(now: now)
  }

  /// Does the due work for tuples.
  @inline(__always)
  mutating func advanceTuples(now: Instant, into effects: inout Effects) {
    if !tuples.outbox.isEmpty { flushTuples(now: now) }
    guard tuples.isEnabled, lifecycle != .connected || tuples.isDue(membership.table, now: now) else {
      return
    }
    advanceDueTuples(now: now, into: &effects)
  }

  private mutating func advanceDueTuples(now: Instant, into effects: inout Effects) {
    tuples.writers.note(membership.table)
    if tuples.table.count > 0 { tuples.writers.fill(membership.table) }
    if !tuples.writers.isInTouch { tuples.dates.didLoseTouch() }
    // A node outside the cluster still renews its own tuples, and shares them when it rejoins.
    renewTuples(now: now, into: &effects)
    if lifecycle != .connected { tuples.postponeWrites(now: now) }
    tuples.releaseSettled(membership.table, mayLead: lifecycle == .connected, now: now)
    if now >= tuples.readiness.seedWait.announceAt { announceSilentSeed(now: now) }
    if now >= tuples.readiness.decideAt { checkContacts(now: now, into: &effects) }
    tuples.advance(up: links.up, now: now, counters: &counters, into: &effects.changes)
    tuples.tellClocks(membership.table, now: now, into: &effects)
    tuples.reportGaps(counters: counters, into: &effects)
    tuples.notices.report(now: now, into: &effects)
    tuples.didAdvance(up: links.up)
  }

  /// Renews the tuples that this node keeps up.
  private mutating func renewTuples(now: Instant, into effects: inout Effects) {
    while let place = tuples.takeRenewal(now: now) {
      let record = tuples.composeRenewal(place, now: now)
      guard effects.changes.hasRoom(for: record.key.count + record.value.count) else {
        return tuples.putOffRenewal(place, now: now)
      }
      do throws(TupleError) {
        try write(record, now: now, into: &effects)
      } catch {
        // A neighbour that does not keep up must not make the tuple expire: then others hear of it by comparing.
        guard error == .wouldBlock, tuples.isUrgent(place, now: now),
          (try? write(record, isHeard: false, now: now, into: &effects)) != nil
        else {
          tuples.putOffRenewal(place, now: now)
          continue
        }
        tuples.askOthers(except: nil, up: links.up, now: now)
      }
    }
  }
}
