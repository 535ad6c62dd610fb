// Writes of this replica, and output for other replicas and readers.

extension TupleReplica {
  /// The timeout for which writes wait for a link that is a whole ring behind but still makes progress.
  /// Chosen here.
  private static var patience: Nanoseconds { 1_000_000_000 }

  /// Writes a tuple: it applies here at once, and is sent to all replicas.
  ///
  /// - Parameters:
  ///   - key: Up to 255 bytes; copied.
  ///   - value: Up to `TupleRules.valueLimit` bytes; copied.
  ///   - condition: A condition for the write, checked here; nil for none.
  ///   - slot: The reader that wrote it, which is not sent the tuple.
  ///   - lag: How far it may be backdated, though it always follows the version it replaces. A version that
  ///     others have written meanwhile wins then.
  /// - Returns: The version written.
  /// - Throws: `TupleError`; nothing changed. `.wouldBlock`: a link is far behind but still makes progress,
  ///   or `changes` has no room: send, handle the changes, and retry. `.membershipNeeded`: ephemeral.
  @discardableResult
  package mutating func publish(
    _ value: UnsafeRawBufferPointer, at key: UnsafeRawBufferPointer, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil, from slot: Int? = nil, lag: Duration = .zero, now: Instant,
    into changes: inout ChangeBuffer
  ) throws(TupleError) -> TupleVersion {
    // A reader does not retry its write, so it is accepted even without room.
    if slot == nil { try checkRoom(now: now) }
    let record = try map.compose(
      value, at: key, lifetime: lifetime, if: condition, lag: lag, now: now, changes: &changes)
    put(record, unneeded: slot.map { SlotSet($0) } ?? [], now: now, into: &changes)
    return record.version
  }

  /// Removes a tuple. The tombstone is sent to all replicas; readers are not notified.
  ///
  /// - Returns: The version of the removal; nil when there is no such tuple, and nothing changed.
  /// - Throws: `TupleError`, as `publish`; nothing changed.
  @discardableResult
  package mutating func remove(
    _ key: UnsafeRawBufferPointer, if condition: TupleCondition? = nil, now: Instant,
    into changes: inout ChangeBuffer
  ) throws(TupleError) -> TupleVersion? {
    try checkRoom(now: now)
    guard let record = try map.composeRemoval(at: key, if: condition, now: now, changes: &changes) else {
      return nil
    }
    put(record, unneeded: [], now: now, into: &changes)
    return record.version
  }

  /// Merges a version that was not received over a link, unchanged, unless a later one is here. It is sent to
  /// all replicas.
  ///
  /// - Returns: Whether it was new.
  /// - Throws: `TupleError`, as `publish`; nothing changed.
  package mutating func merge(
    _ stored: StoredTuple, now: Instant, into changes: inout ChangeBuffer
  ) throws(TupleError) -> Bool {
    try checkRoom(now: now)
    return try stored.withRecord { record throws(TupleError) in
      guard try map.checkMerge(stored, record, now: now, changes: &changes) else { return false }
      put(record, isOwn: false, unneeded: [], now: now, into: &changes)
      return true
    }
  }

  private mutating func checkRoom(now: Instant) throws(TupleError) {
    guard !map.news.hasRoom, map.news.isWorthWaiting(Self.patience, now: now) else { return }
    throw .wouldBlock
  }

  /// Applies a record that was not received from another replica.
  mutating func put(
    _ record: TupleRecord, isOwn: Bool = true, unneeded: SlotSet, now: Instant,
    into changes: inout ChangeBuffer
  ) {
    map.news.unneeded = unneeded
    _ = map.take(record, isOwn: isOwn, now: now, counters: &counters, into: &changes)
    map.news.unneeded = .all
    if isOwn { counters.tuplesWritten &+= 1 }
    settleOverrun()
  }

  /// Schedules a comparison on each overrun link to a replica.
  mutating func settleOverrun() {
    while let slot = map.news.overrun.first {
      map.news.overrun.remove(slot)
      newsCounters.overruns &+= 1
      if replicas.contains(slot) { map.askSummary(slot, at: present) }
    }
  }
}

// For replicas.
extension TupleReplica {
  /// Whether something is pending on a link now. `write` may still find nothing to send.
  package func hasMessage(_ slot: Int, now: Instant) -> Bool {
    if replicas.contains(slot) {
      return map.owesControl(slot, now: now) || map.hasTuples(slot) || hasNews(slot)
    }
    return map.news.readers.contains(slot) && map.news.next(slot, of: map.table) != nil
  }

  private func hasNews(_ slot: Int) -> Bool {
    map.news.replicas.contains(slot) && map.news.next(slot, of: map.table) != nil
  }

  /// Writes the next message for a replica. The caller must send it: it is not repeated while the link is up.
  ///
  /// - Parameter buffer: As large as the limit of messages.
  /// - Returns: Its length; 0 when there is none.
  package mutating func write(
    _ slot: Int, into buffer: UnsafeMutableRawBufferPointer, now: Instant
  ) -> Int {
    guard replicas.contains(slot), buffer.count > 0 else { return 0 }
    present = max(present, now)
    var writer = Writer(UnsafeMutableRawBufferPointer(rebasing: buffer.prefix(messageLimit)))
    if map.owesControl(slot, now: now) { map.writeControl(slot, to: &writer, now: now) }
    // Alternate between news and requested tuples, so that neither starves the other.
    let isNewsFirst = newsFirst.contains(slot)
    if isNewsFirst { newsFirst.remove(slot) } else { newsFirst.insert(slot) }
    if isNewsFirst { writeNews(slot, to: &writer) }
    while map.hasTuples(slot), map.writeTuples(slot, to: &writer, now: now, counters: &counters) {}
    if !isNewsFirst { writeNews(slot, to: &writer) }
    guard writer.count > 0 else { return 0 }
    map.news.didMove(slot)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
    return writer.count
  }

  private mutating func writeNews(_ slot: Int, to writer: inout Writer) {
    while hasNews(slot), writer.remaining > TupleNewsHeader.lengthLimit {
      let head = writer.count
      writer.write(MessageKind.news)
      writePeers(except: slot, to: &writer)
      let countAt = writer.count
      writer.write(UInt8(0))
      var count: UInt8 = 0
      while count < 255, let place = map.news.next(slot, of: map.table) {
        let record = map.table.record(place)
        let isApart = map.isApart(record)
        guard writer.remaining >= record.length(isApart: isApart) else { break }
        record.write(to: &writer, origin: 0, apart: isApart ? map.table[place].hash : nil)
        map.news.didTell(slot, of: map.table)
        count += 1
      }
      guard count > 0 else { return writer.truncate(to: head) }
      writer.overwrite(at: countAt, with: count)
      newsCounters.sent &+= UInt64(count)
    }
  }

  /// Writes the other receivers of the same news: all other replicas with a link to this one. Each receives
  /// the news from here, or from another replica that has named it.
  private func writePeers(except slot: Int, to writer: inout Writer) {
    let rest = map.news.replicas - SlotSet(slot)
    writer.write(UInt8(truncatingIfNeeded: rest.count))
    for other in rest { writer.write(peers[other]) }
  }
}

// For readers.
extension TupleReplica {
  /// Returns the next tuple for a reader, valid until the next mutating call; nil when there is none now.
  ///
  /// It counts as sent.
  package mutating func nextTuple(
    _ slot: Int
  ) -> (key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer)? {
    guard map.news.readers.contains(slot), let place = map.news.next(slot, of: map.table) else {
      return nil
    }
    map.news.didTell(slot, of: map.table)
    map.news.didMove(slot)
    newsCounters.read &+= 1
    return (map.table.key(place), map.table.value(place))
  }

  /// Sends a reader the present tuple of a key again.
  package mutating func tell(_ slot: Int, _ key: UnsafeRawBufferPointer) {
    guard map.news.readers.contains(slot), let place = map.table.find(key), map.table.isVisible(place)
    else { return }
    map.news.tell(slot, place)
    settleOverrun()
  }
}
