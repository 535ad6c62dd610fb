// Where a member's streams begin: the messages up to a stream's start are history, and all later ones are delivered or reported.
//
// A start rises to a number that a neighbour knew during its handshake with this newcomer, to one that is known here on connecting, to
// one whose age proves that it was sent before the member first joined, or to one that another cluster knew when the two met.

extension Node {
  /// Prepares the start numbers and the dropped floors of a new link.
  mutating func beginFloors(on slot: Int, now: Instant) {
    broadcasts.past.didLink(slot)
    findHistory()
    if broadcasts.store.nextUnhandled != nil { history.unhandledAt = now }
    if broadcasts.past.isReturning { broadcasts.seekUnhandled(on: slot, links, now: now) }
    let handshake: LinkHandshake = links[slot].handshake
    let hasStarts: Bool =
      !handshake.isOurs && broadcasts.streams.keepStarts(for: slot, accepting: handshake.cookie, now: now)
    broadcasts.streams.dropped.linkUp(slot, areStarts: hasStarts)
  }

  /// Records that the node has become a member. The first time, all messages that it knows of are history.
  mutating func beginStreams(now: Instant) {
    for place in 2..<broadcasts.streams.placesUsed where broadcasts.past.isNewcomer {
      broadcasts.streams.raiseStart(of: place, to: broadcasts.streams[place].knownHigh)
    }
    broadcasts.past.didJoin(now: now)
    history.didJoin(now: now)
    order.missed?.didJoin(now: now)
  }

  /// Handles a neighbour's digest of the application's messages.
  mutating func onDigest(
    asking: Bool, from slot: Int, entries cursor: inout Cursor, now: Instant, into effects: inout Effects
  ) throws(DecodeError) {
    for _ in 0..<(try cursor.read(UInt8.self)) {
      let (entry, high): (DigestEntry, UInt64) = try DigestEntry.read(from: &cursor)
      let start: UInt64 = start(in: entry, from: slot, now: now)
      guard
        let place = broadcasts.onEntry(
          entry, high: high, asking: asking, from: slot, links, now: now, counters: &counters)
      else { continue }
      if place >= 2 {
        broadcasts.streams.raiseStart(of: place, to: start)
        if broadcasts.past.isNewcomer
          || broadcasts.streams[place].floor < broadcasts.streams[place].settled.start
        {
          limitHistory(of: place, after: entry, from: slot, now: now, into: &effects)
        }
        considerCopy(of: place, after: entry, from: slot, now: now)
      }
      if !transfers.occupied.isEmpty, broadcasts.isWaitedFor(slot, in: place) {
        let floor: UInt64 = broadcasts.streams[place, on: slot].floor
        // Older transfers stay available after they have left the table.
        let since: Instant = broadcasts.store.canArchiveLog ? links[slot].upSince : Instant()
        transfers.didApproach(slot, floor: floor, of: entry.origin, since: since, now: now)
      }
    }
    broadcasts.spareUplink(links, now: now)
  }

  /// Returns the highest number that a digest's entry proves to be history; 0 for none.
  private func start(in entry: DigestEntry, from slot: Int, now: Instant) -> UInt64 {
    let aged: UInt64 = entry.age > 0 && isHistory(age: entry.age, now: now) ? entry.low : 0
    return broadcasts.past.firstLinks.contains(slot) ? max(aged, entry.start) : aged
  }

  /// Returns the latest time at which a message can have been sent, also one that never arrived here.
  package mutating func latestSending(of sequence: UInt64, by origin: MemberID, now: Instant) -> Instant {
    guard let place = broadcasts.streams.find(origin.value, .reliable) else { return now }
    let dated: (high: UInt64, sentAt: CoarseTime) = broadcasts.store[place].departed.dated
    var latest: Instant = sequence <= dated.high ? dated.sentAt.latest(at: now) : now
    for number in [sequence, sequence &+ 1] {
      guard let index = broadcasts.store.log.find(stream: place, sequence: number) else { continue }
      latest = min(latest, broadcasts.store.log[index].sentAt.latest(at: now))
    }
    return latest
  }

  /// Whether an age, in units of `CoarseTime`, proves that a message was sent before this member first joined.
  func isHistory(age: UInt32, now: Instant) -> Bool {
    broadcasts.past.isBeforeJoining(age: Nanoseconds(age) << CoarseTime.shift, now: now)
  }
}
