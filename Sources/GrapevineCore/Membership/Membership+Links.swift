// Membership on links: a neighbour's messages, and whether there is something to send to it.

extension Membership {
  /// Records that a datagram was received from a neighbour.
  @inline(__always)
  mutating func didHear(_ slot: Int, now: Instant) {
    doubt.didHear(now: now)
    if isEnabled { table.ways.didHear(slot, now: now) }
    sync.isReadingContents = false
  }

  /// Handles a membership message received on a link.
  mutating func onLinkMessage(
    _ kind: UInt8, from slot: Int, _ cursor: inout Cursor, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    guard isEnabled else { throw .unknownKind }
    switch kind {
    case MessageKind.claim:
      try onClaim(&cursor, from: slot, &links, now: now, counters: &counters, into: &effects)
    case MessageKind.claimed:
      try onClaimed(&cursor, from: slot, now: now, counters: &counters)
    case MessageKind.compare:
      try onCompare(&cursor, from: slot, &links, now: now, counters: &counters, into: &effects)
    case MessageKind.contents:
      sync.isReadingContents = true
    case MessageKind.compared:
      try onCompared(&cursor, from: slot, now: now, counters: &counters)
    default:
      _ = try onNews(
        kind, from: slot, isContents: sync.isReadingContents, &cursor, now: now, counters: &counters,
        into: &effects)
    }
  }

  /// Whether updates are due to be sent to a neighbour.
  @inline(__always)
  func hasNews(for slot: Int, now: Instant) -> Bool {
    isEnabled && linkNews.due <= now && linkNews.isDue(slot, now: now)
  }

  /// Ends the round of updates if every link has sent all that were due.
  @inline(__always)
  mutating func didFlush(_ up: SlotSet, now: Instant) {
    guard linkNews.due <= now, hasTold(up) else { return }
    linkNews.didSendAll(members: table.livingCount, now: now)
  }
}
