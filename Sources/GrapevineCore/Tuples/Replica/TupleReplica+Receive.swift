// Handles messages from other replicas.

extension TupleReplica {
  /// Handles a message from another replica.
  ///
  /// `changes` should have room for all that a message can hold, so handle and remove its changes first.
  /// Tuples that do not fit are received again a moment later, by a comparison.
  ///
  /// - Throws: `DecodeError` for a malformed message; the part before the error is applied. The sender is no
  ///   replica of this kind: close the link.
  package mutating func receive(
    _ message: UnsafeRawBufferPointer, from slot: Int, now: Instant, into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    guard replicas.contains(slot) else { throw .unknownKind }
    present = max(present, now)
    counters.datagramsReceived &+= 1
    counters.bytesReceived &+= UInt64(message.count)
    defer { settleReceived(slot, now: now) }
    var cursor = Cursor(RawSpan(_unsafeBytes: message))
    while cursor.remaining > 0 {
      let kind = try cursor.read(UInt8.self)
      if kind == MessageKind.news {
        try onNews(&cursor, from: slot, now: now, into: &changes)
      } else {
        try onOther(kind, &cursor, from: slot, now: now, into: &changes)
      }
    }
  }

  /// Handles every message but news, such as requested or missing records. These are sent on to readers;
  /// other replicas receive them by comparison.
  private mutating func onOther(
    _ kind: UInt8, _ cursor: inout Cursor, from slot: Int, now: Instant, into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    let before = counters.tuplesAccepted
    // A replica that has fetched a long value announces it to the others.
    map.news.unneeded = kind == MessageKind.part ? SlotSet(slot) : replicas
    defer { map.news.unneeded = .all }
    // A new comparison must include all present versions. Comparisons in progress restart.
    if kind == MessageKind.symbolsWanted, !comparers.contains(slot) { map.sketch.thaw() }
    _ = try map.onLinkMessage(kind, from: slot, &cursor, now: now, counters: &counters, into: &changes)
    if kind == MessageKind.symbolsWanted {
      comparers.insert(slot)
    } else if kind != MessageKind.symbols, kind != MessageKind.part {
      didCompare(slot, now: now)
    }
    if counters.tuplesAccepted != before, kind != MessageKind.part { askAll(now: now) }
  }

  private mutating func onNews(
    _ cursor: inout Cursor, from slot: Int, now: Instant, into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    guard count < TupleNewsHeader.peerLimit else { throw .outOfRange }
    var unneeded = slots(of: peers[slot])
    for _ in 0..<count { unneeded |= slots(of: try cursor.read(UInt64.self)) }
    let records = try cursor.read(UInt8.self)
    guard records > 0 else { throw .outOfRange }
    map.news.unneeded = unneeded
    defer { map.news.unneeded = .all }
    for _ in 0..<records {
      let (record, apart) = try TupleRecord.read(from: &cursor, origin: 0)
      newsCounters.received &+= 1
      guard
        !map.receive(record, apart, from: slot, now: now, counters: &counters, into: &changes),
        let place = map.table.find(record.key), map.table[place].version == record.version
      else { continue }
      // The version is already here. The sender also sends it to the peers that it named, so we need not.
      map.news.settle(map.table[place].hash, at: place, unneeded: unneeded)
    }
  }

  /// Releases the sketch when no link compares any more. Links preserve order, so any other message shows
  /// that the other end has found the differences.
  mutating func didCompare(_ slot: Int, now: Instant) {
    guard comparers.contains(slot) else { return }
    comparers.remove(slot)
    if comparers.isEmpty { map.sketch.cutHoldShort(now: now) }
  }

  private mutating func settleReceived(_ slot: Int, now: Instant) {
    settleOverrun()
    guard map.news.hasLost || map.incoming.hasLost else { return }
    map.news.hasLost = false
    map.incoming.didReportLoss()
    map.askSummary(slot, at: now + Self.gatherTime)
  }
}
