// Enters long values into the map once they are complete.

extension TupleMap {
  /// Completes, retries or abandons the fetches that are due.
  mutating func advanceValues(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    for index in incoming.places where incoming.isDue(index, now: now) {
      if incoming.isComplete(index) {
        finishValue(index, now: now, counters: &counters, into: &changes)
      } else {
        let record = incoming.record(index)
        let isLatest = isNews(record, incoming.hash(index), at: table.find(record.key))
        incoming.retry(index, isLatest: isLatest, links, now: now)
      }
    }
    guard lacksDroppedValues else { return }
    incoming.didReportLoss()
    for slot in up { askSummary(slot, at: now) }
  }

  /// When `advanceValues` must be called.
  var valuesDeadline: Instant { lacksDroppedValues ? Instant() : incoming.deadline }

  /// Whether the queue of values has overflowed, and is empty now.
  private var lacksDroppedValues: Bool { incoming.hasLost && incoming.headsWaiting == 0 && !news.isKept }

  /// Handles a part or a piece of a long value.
  mutating func onValue(
    _ kind: UInt8, _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    guard let index = try incoming.receive(kind, &cursor, from: slot, links[slot], now: now) else { return }
    comparison.didReceivePart(from: slot, until: now + links[slot].answerTime)
    if incoming.isComplete(index) { finishValue(index, now: now, counters: &counters, into: &changes) }
  }

  private mutating func finishValue(
    _ index: Int, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    let record = incoming.record(index)
    if record.hash != incoming.hash(index) {
      counters.tuplesRefusedSize &+= 1
    } else if take(record, now: now, counters: &counters, into: &changes) == .deferred {
      // There is room for its change after the next step.
      return incoming.putOff(index, now: now)
    }
    incoming.end(index)
  }
}
