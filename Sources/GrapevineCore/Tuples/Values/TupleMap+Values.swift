// Enters long values into the map once they are complete.

extension TupleMap {
  /// Completes, retries or abandons the fetches that are due.
  mutating func advanceValues(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    for index in incoming.places where incoming.isDue(index, now: now) {
      if incoming.isComplete(index) {
        finishValue(index, now: now, counters: &counters, into: &changes)
      } else if !endIfReplaced(index) {
        incoming.retry(index, links, now: now)
      }
    }
    guard lacksDroppedValues else { return }
    incoming.didReportLoss()
    for slot in up { askSummary(slot, at: now) }
  }

  /// When `advanceValues` must be called.
  var valuesDeadline: Instant { lacksDroppedValues ? Instant() : incoming.deadline }

  /// Whether values were dropped, and there is room to fetch them now.
  private var lacksDroppedValues: Bool { incoming.hasLost && incoming.hasRoomForBroadcast && !news.isKept }

  /// Returns whether a piece of a broadcast value can be stored. Otherwise the broadcast must be received again.
  mutating func hasBuffer(for hash: UInt64) -> Bool {
    guard incoming.find(hash) == nil, !incoming.hasRoomForBroadcast else { return true }
    for index in incoming.places { _ = endIfReplaced(index) }
    return incoming.hasRoomForBroadcast
  }

  /// Stops receiving a value if a later version of its key is here, and returns whether it did.
  private mutating func endIfReplaced(_ index: Int) -> Bool {
    let record: TupleRecord = incoming.record(index)
    guard !isNews(record, incoming.hash(index), at: table.find(record.key)) else { return false }
    comparison.settle(incoming.hash(index))
    incoming.end(index)
    return true
  }

  /// Stores a piece that was broadcast.
  mutating func onBroadcastPiece(
    _ bytes: UnsafeRawBufferPointer, at offset: Int, of hash: UInt64, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) {
    guard let index = incoming.find(hash), incoming.put(bytes, at: offset, index), incoming.isComplete(index)
    else { return }
    finishValue(index, now: now, counters: &counters, into: &changes)
  }

  /// Handles a part or a piece that a neighbour sent.
  mutating func onValue(
    _ piece: ValuePiece, from slot: Int, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) {
    if piece.isGone { return comparison.didLearnGone(piece, from: slot) }
    guard let index = incoming.receive(piece, from: slot, links[slot], now: now) else { return }
    if incoming.isRepair(index) { comparison.didReceivePart(from: slot, until: now + links[slot].answerTime) }
    if incoming.isComplete(index) { finishValue(index, now: now, counters: &counters, into: &changes) }
  }

  private mutating func finishValue(
    _ index: Int, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    let record = incoming.record(index)
    if record.hash != incoming.hash(index) {
      counters.tuplesRefusedSize &+= 1
    } else {
      switch take(record, now: now, counters: &counters, into: &changes) {
      // There is room soon: for its change after the next step, and in the table once queued removals are sent.
      case .deferred: return incoming.putOff(index, now: now)
      case .taken, .stale: comparison.settle(incoming.hash(index))
      case .refused: break
      }
    }
    incoming.end(index)
  }
}
