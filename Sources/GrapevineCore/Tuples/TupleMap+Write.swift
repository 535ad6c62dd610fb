// Local writes of tuples.

extension TupleMap {
  /// Validates a write and returns its record.
  ///
  /// - Throws: `TupleError`; nothing changed but the clock, which only advances.
  mutating func compose(
    _ value: UnsafeRawBufferPointer, at key: UnsafeRawBufferPointer, lifetime: TupleLifetime,
    if condition: TupleCondition?, lag: Duration = .zero, now: Instant, changes: inout ChangeBuffer
  ) throws(TupleError) -> TupleRecord {
    guard key.count <= Self.keyLimit else { throw .keyTooLong(limit: Self.keyLimit) }
    guard value.count <= rules.valueLimit else { throw .valueTooLong(limit: rules.valueLimit) }
    let place = table.find(key)
    try check(condition, at: place)
    if let date = removals.keys.removal(of: key, after: clock.reading(now)), clock.accepts(date, now) {
      clock.observe(date)
    }
    var record = TupleRecord(
      key: key, value: value, clock: lag > .zero ? early(after: place, lag, now) : next(after: place, now),
      writer: identity, traits: [])
    switch lifetime {
    case .permanent: break
    case .ephemeral:
      guard writers.isListed else { throw .membershipNeeded }
      record.traits = .ephemeral
    case .expires(let time), .renewed(let time):
      guard TupleLifetime.allowed.contains(time) else { throw .lifetimeOutOfRange }
      record.traits = .timed
      let milliseconds = max(1, time.asNanoseconds / 1_000_000)
      if case .renewed = lifetime { (record.traits, record.lifetime) = ([.timed, .renewed], milliseconds) }
      record.expiresAt = record.clock.milliseconds + milliseconds
    }
    try checkRoom(for: record, at: place, &changes)
    return record
  }

  /// Returns the record of a removal; nil when there is nothing to remove.
  mutating func composeRemoval(
    at key: UnsafeRawBufferPointer, if condition: TupleCondition?, now: Instant,
    changes: inout ChangeBuffer
  ) throws(TupleError) -> TupleRecord? {
    guard key.count <= Self.keyLimit else { throw .keyTooLong(limit: Self.keyLimit) }
    let found = table.find(key)
    try check(condition, at: found)
    guard let place = found, table.isVisible(place) else { return nil }
    let record = TupleRecord(
      key: key, value: UnsafeRawBufferPointer(start: nil, count: 0), clock: next(after: place, now),
      writer: identity,
      traits: .tombstone)
    try checkRoom(for: record, at: place, &changes)
    return record
  }

  /// Whether the current version of a key is an ephemeral tuple of this node.
  func isOwnEphemeral(_ key: UnsafeRawBufferPointer) -> Bool {
    table.find(key).map { table[$0].writer == identity && table.traits($0).contains(.ephemeral) } ?? false
  }

  /// Returns the record that renews a tuple with the same value.
  ///
  /// Its version is the next after the present one, so it beats no later write. Replicas ignore updates with old
  /// versions, and need a new one.
  mutating func composeRenewal(_ place: Int, now: Instant) -> TupleRecord {
    var record = table.record(place)
    record.clock = isReplica ? next(after: place, now) : TupleClock(bits: record.clock.bits &+ 1)
    if record.traits.contains(.renewed) {
      record.expiresAt = max(record.clock.milliseconds, clock.milliseconds(now)) + renewals[lifetime: place]
    }
    return record
  }

  /// Returns the timestamp of a write, later than the one it replaces even when the time of day was set back.
  private mutating func next(after place: Int?, _ now: Instant) -> TupleClock {
    if let place {
      clock.observe(replacedClock(place, now: now))
      // The rest of its millisecond is for renewals that this node has not heard of.
      if table[place].writer != identity, !table.traits(place).isDisjoint(with: [.timed, .ephemeral]),
        !isReplica
      {
        clock.observe(TupleClock(bits: table[place].clock | 0xffff))
      }
      watch.noteReplaced(
        place, date: table[place].version.clock.milliseconds, isOwn: table[place].writer == identity, clock,
        now: now)
    }
    return clock.next(now)
  }

  /// Returns the timestamp of a backdated write, still later than the one it replaces.
  private func early(after place: Int?, _ lag: Duration, _ now: Instant) -> TupleClock {
    let milliseconds = clock.milliseconds(now)
    let back = TupleClock(milliseconds: milliseconds - min(milliseconds, lag.asNanoseconds / 1_000_000))
    guard let place else { return back }
    return max(back, TupleClock(bits: table[place].clock &+ 1))
  }

  private func check(_ condition: TupleCondition?, at place: Int?) throws(TupleError) {
    guard let condition else { return }
    let present = place.flatMap { table.isVisible($0) ? table[$0].version : nil }
    switch condition {
    case .ifAbsent where present == nil: return
    case .ifVersion(let version) where present == version: return
    default: throw .conditionFailed(present: present)
    }
  }

  private mutating func checkRoom(
    for record: TupleRecord, at place: Int?, _ changes: inout ChangeBuffer
  ) throws(TupleError) {
    let obstacle: Reception? = evictTombstones(for: record, at: place, into: &changes)
    guard obstacle != .refused else { throw .full }
    guard obstacle == nil, changes.hasRoom(for: record.key.count + record.value.count) else {
      throw .wouldBlock
    }
  }

  /// Queues the broadcast of the tuple at an index.
  mutating func queueBroadcast(of place: Int) { outbox.add(place, of: table) }

  /// Whether the value of a record is sent separately.
  func isApart(_ record: TupleRecord) -> Bool { record.length(isApart: false) > recordLimit }

  /// Restores a tuple from a store.
  mutating func recall(
    _ stored: StoredTuple, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) -> Bool {
    touch()
    guard !removals.recall(stored) else { return true }
    guard stored.hasPossibleEnd else {
      counters.tuplesRefusedSize &+= 1
      return false
    }
    return stored.withRecord { record in
      take(record, isRecalled: true, now: now, counters: &counters, into: &changes) == .taken
    }
  }

  /// Checks whether a version from elsewhere is new here and can be accepted.
  ///
  /// - Throws: `TupleError` when it is new and cannot.
  mutating func checkMerge(
    _ stored: StoredTuple, _ record: TupleRecord, now: Instant, changes: inout ChangeBuffer
  ) throws(TupleError) -> Bool {
    guard record.key.count <= Self.keyLimit else { throw .keyTooLong(limit: Self.keyLimit) }
    guard record.value.count <= rules.valueLimit else { throw .valueTooLong(limit: rules.valueLimit) }
    guard stored.hasPossibleEnd else { throw .lifetimeOutOfRange }
    let place = table.find(record.key)
    guard clock.accepts(record.clock, now), isNews(record, record.hash, at: place),
      RemovedKeys.entry(in: stored) == nil
    else { return false }
    try checkRoom(for: record, at: place, &changes)
    return true
  }
}

extension StoredTuple {
  /// Whether its expiry is after its write and can be encoded. No member could decode another expiry, and
  /// each would drop the whole datagram.
  var hasPossibleEnd: Bool {
    guard !isTombstone, let end = tuple.expiresAt else { return true }
    return end > tuple.version.clock.milliseconds && end <= TupleClock.lastMillisecond
  }

  /// Calls `body` with this as a record, which must not escape.
  func withRecord<Result, Failure: Error>(
    _ body: (TupleRecord) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    var traits: TupleTraits = isTombstone ? .tombstone : []
    if !isTombstone, tuple.expiresAt != nil { traits.insert(.timed) }
    if !isTombstone, tuple.isEphemeral { traits.insert(.ephemeral) }
    return try tuple.key.withUnsafeBufferPointer { key throws(Failure) in
      try (isTombstone ? [] : tuple.value).withUnsafeBufferPointer { value throws(Failure) in
        try body(
          TupleRecord(
            key: UnsafeRawBufferPointer(key), value: UnsafeRawBufferPointer(value),
            clock: tuple.version.clock, writer: tuple.version.writer.value, traits: traits,
            expiresAt: traits.contains(.timed) ? tuple.expiresAt ?? 0 : 0))
      }
    }
  }
}

// Our own tuples that others wrongly ended.
extension TupleMap {
  /// Whether a version wrongly ends a tuple: this node renews it, it has not expired by this clock, or its
  /// writer is alive. The member that ended it has a clock that is ahead, or was partitioned.
  func isPremature(_ record: TupleRecord, at place: Int, now: Instant) -> Bool {
    guard record.traits.contains(.tombstone), record.version == table[place].version else { return false }
    let traits = table.traits(place)
    if traits.contains(.timed) {
      return traits.contains(.renewed) || table.expiresAt(place) > clock.milliseconds(now)
    }
    return traits.contains(.ephemeral) && writers.isListed && writers.isLiving(record.writer, own: identity)
  }

  /// Whether a tuple that is to be renewed has less than half of its lifetime left.
  func isUrgent(_ place: Int, now: Instant) -> Bool {
    table.traits(place).contains(.renewed)
      && clock.milliseconds(now) &+ renewals[lifetime: place] / 2 >= table.expiresAt(place)
  }

  /// Postpones all pending broadcasts: there is nobody to receive them.
  mutating func postponeWrites(now: Instant) {
    if renewals.deadline <= now { renewals.postpone(to: now + 1_000_000_000) }
  }

  /// Returns a tuple that is due for renewal; nil when there is none.
  mutating func takeRenewal(now: Instant) -> Int? {
    while let place = renewals.take(now: now) {
      // It may have been overwritten since, by a tuple that needs no renewal.
      guard !table[place].isFree, table[place].writer == identity, table.isVisible(place),
        !table.traits(place).isDisjoint(with: [.ephemeral, .renewed])
      else { continue }
      return place
    }
    guard let due = timers.due, due <= clock.milliseconds(now) else { return nil }
    let place = timers.first
    return table.traits(place).contains(.renewed) ? place : nil
  }

  /// Schedules a retry of a renewal that failed.
  ///
  /// Tuples are retried in turn, so that those with time left do not block one that has none.
  mutating func putOffRenewal(_ place: Int, now: Instant) {
    if timers.count > 0, timers.first == place {
      let later = clock.milliseconds(now) + Self.renewalRetry / 1_000_000
      timers.postpone(to: later, of: table)
    } else {
      renewals.add(place)
      renewals.postpone(to: now + Self.renewalRetry)
    }
  }
}

extension TupleLifetime {
  /// The allowed TTLs: up to 10 years.
  package static var allowed: ClosedRange<Duration> { .milliseconds(1) ... .seconds(315_576_000) }
}
