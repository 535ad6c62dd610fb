// Membership on links: a neighbour's messages, and whether there is something to send to it.

extension Membership {
  /// A datagram of a neighbour arrived.
  @inline(__always)
  mutating func didHear(_ slot: Int, now: Instant) {
    doubt.didHear(now: now)
    if isEnabled { table.ways.didHear(slot, now: now) }
    isReadingContents = false
  }

  /// Takes a message about members that came on a link.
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
      isReadingContents = true
    case MessageKind.compared:
      try onCompared(&cursor, from: slot, now: now, counters: &counters)
    default:
      _ = try onNews(
        kind, from: slot, isContents: isReadingContents, &cursor, now: now, counters: &counters,
        into: &effects)
    }
  }

  /// Whether a neighbour is to be told something now.
  @inline(__always)
  func hasNews(for slot: Int, now: Instant) -> Bool {
    isEnabled && linkNews.due <= now && linkNews.isDue(slot, now: now)
  }

  /// Everything was sent that is to be sent now.
  @inline(__always)
  mutating func didFlush(_ up: SlotSet, now: Instant) {
    guard linkNews.due <= now, hasTold(up) else { return }
    linkNews.didSendAll(members: table.livingCount, now: now)
  }
}
