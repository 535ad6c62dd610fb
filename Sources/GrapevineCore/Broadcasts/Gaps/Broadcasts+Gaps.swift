// Decides when missing messages are lost, and how far a gap reaches.
//
// A timeout gives messages that are on their way time to reach a neighbour. After that, the neighbours' answers decide: a gap ends at
// the first message that one of them keeps or expects.

extension Broadcasts {
  /// Gaps in a row after which a member continues at the latest message: the oldest ones leave the logs before its requests
  /// arrive. Chosen here: the digests of more than a second in a steady flow.
  private static var skipLimit: UInt8 { 32 }

  /// The times of `gapPatience` after which a gap waits no longer for a neighbour's answer. Chosen here: a copy of the history
  /// takes about that long at 1 Mbit/s.
  private static var answerLimit: Nanoseconds { 6 }

  /// Whether a stream's first missing message needs no timeout of its own: it is history, or follows a gap.
  private func isOverdue(_ place: Int) -> Bool {
    streams[place].skips > 0
      || streams[place].floor < streams[place].settled.start
      || streams[place].waits.isOverdue(after: streams[place].floor)
  }

  /// Returns how long a stream's first missing message is waited for.
  ///
  /// Without room for the later messages here, the neighbours must keep those, and they do so for half of `stallLimit` at least. Chosen
  /// here: a third leaves time for the poll.
  private func timeout(of place: Int, _ supply: Supply, _ links: borrowing Links) -> Nanoseconds {
    let usual: Nanoseconds = isOverdue(place) ? 0 : links.configuration.gapPatience.asNanoseconds
    return supply.forgetful.isEmpty || store.hasRoomBehindHole(in: place)
      ? usual : min(usual, links.configuration.stallLimit.asNanoseconds / 3)
  }

  /// Returns when the timeout ends for a stream's first missing message, which no neighbour offers.
  ///
  /// Any neighbour that has passed its number is believed, unless the origin contradicts it.
  func gapTime(_ place: Int, _ supply: Supply, _ links: borrowing Links, now: Instant) -> Instant {
    guard !supply.isUnsent, !links.up.isEmpty else { return .never }
    guard supply.isPassed else {
      // All neighbours lack it too. It may still arrive from the other side of a partition, or its sender has crashed.
      let linkedSince: Instant = links.up.reduce(.never) { min($0, links[$1].upSince) }
      return max(linkedSince, streams[place].missingSince) + StreamTable.retention
    }
    let since: Instant = streams[place].unsuppliedSince
    guard since != Instant() else { return .never }
    var end: Instant = since + timeout(of: place, supply, links)
    // Released members answer no polls, and their digests may be on their way.
    for slot in links.up - supply.forgetful where links[slot].level < .release6 {
      end = max(end, max(since, links[slot].upSince) + digests.pace.answerTime(slot, links, now: now))
    }
    return end
  }

  /// Returns the neighbours whose answers decide a gap. After a gap, a digest stands for the answer if its sender has no gap itself:
  /// logs move on in a flood, so the next request must not wait for a poll.
  private func polled(about place: Int, _ supply: Supply, _ links: borrowing Links) -> SlotSet {
    var slots: SlotSet = []
    for slot in links.up where links[slot].level >= .release6 { slots.insert(slot) }
    return isOverdue(place) ? slots - supply.gapless : slots
  }

  /// Returns the neighbours that have not said since a time that they lack a stream's first missing message.
  func unanswered(about place: Int, since: Instant, _ supply: Supply, _ links: borrowing Links) -> SlotSet {
    var slots: SlotSet = polled(about: place, supply, links)
    for slot in slots {
      guard let (answer, time) = streams.polls.received(for: place, on: slot) else { continue }
      if time >= since, answer.lacked > streams[place].floor { slots.remove(slot) }
    }
    return slots
  }

  /// Whether the timeout of a stream's first missing message has ended, and all neighbours have said since that they lack it.
  func isLost(_ place: Int, _ supply: Supply, _ links: borrowing Links, now: Instant) -> Bool {
    let end: Instant = gapTime(place, supply, links, now: now)
    return now >= end
      && (unanswered(about: place, since: end, supply, links).isEmpty
        || now >= end + Self.answerLimit * links.configuration.gapPatience.asNanoseconds)
  }

  /// Skips a stream's first missing messages, up to one that is here or on offer.
  mutating func skipMissing(
    _ place: Int, _ supply: Supply, _ links: borrowing Links, now: Instant, into events: inout [Event]
  ) -> GivenUpMessages? {
    let stream: Stream = streams[place]
    let held: SequenceRange? = streams.windows.nextRange(
      held: true, after: stream.floor, through: stream.knownHigh, in: stream, at: place)
    let offered: UInt64 =
      stream.skips < Self.skipLimit ? firstOffered(of: place, supply, links) : stream.knownHigh &+ 1
    let resume: UInt64 = min(held?.first ?? .max, offered, recalled.first(of: stream.origin) ?? .max)
    // A neighbour that is far ahead says in its next digest where its log begins.
    guard resume != .max || !supply.isFarAhead else { return nil }
    // The next hole is as old as this one: when nobody can fill it either, it need not wait again.
    streams[place].requestAt = now
    streams[place].skips = held == nil ? min(stream.skips + 1, Self.skipLimit) : 1
    if stream.floor >= stream.settled.start { streams[place].waits.didReportGap(knownHigh: stream.knownHigh) }
    let lost: GivenUpMessages = skip(
      through: min(resume &- 1, stream.knownHigh), of: place, links, now: now, into: &events)
    if !self.supply(of: place, links).offering.isEmpty { streams[place].requests.reset() }
    return lost
  }

  /// Returns the lowest missing number that a neighbour may still supply; `max` for none.
  private func firstOffered(of place: Int, _ supply: Supply, _ links: borrowing Links) -> UInt64 {
    let polled: SlotSet = polled(about: place, supply, links)
    var first: UInt64 = .max
    for slot in links.up {
      if supply.forgetful.contains(slot) { first = min(first, streams[place, on: slot].low) }
      guard polled.contains(slot), let lacked = streams.polls.received(for: place, on: slot)?.answer.lacked,
        lacked > streams[place].floor
      else { continue }
      first = min(first, lacked &+ 1)
    }
    return first
  }

  /// Skips the missing messages of a stream up to a number above its floor, and reports those that are no history.
  mutating func skip(
    through last: UInt64, of place: Int, _ links: borrowing Links, now: Instant,
    into events: inout [Event]
  ) -> GivenUpMessages {
    let origin: UInt64 = streams[place].origin
    // Only skipped history can have received messages in it.
    let mayPassHeld: Bool = streams[place].floor < streams[place].settled.start
    let held: [ClosedRange<UInt64>] = mayPassHeld ? ranges(of: streams[place], at: place) : []
    let lost: GivenUpMessages = streams[place].settled.skip(
      through: last, of: origin, streams.windows, at: place, reportingTo: &events)
    let sentAt: CoarseTime = CoarseTime(lost.isHistory && !past.hasMet ? min(now, past.joinedAt) : now)
    store.didSkip(lost.range, except: held, of: place, sentAt: sentAt)
    if streams[place].hasRecalled { absorbRecalled(place) }
    digests.announce(place, streams, links, now: now)
    return lost
  }

  /// Whether neighbours have forgotten a stream's first missing message, and this node fetches later ones before it reports that.
  /// Their logs do not wait for it meanwhile.
  ///
  /// After a gap it skips at once, unless a neighbour expects the message, and must be waited for. In a flood, it would otherwise never
  /// reach the oldest message.
  func awaitsGap(in place: Int, _ links: borrowing Links) -> Bool {
    guard streams[place].isIncomplete, store.hasRoomBehindHole(in: place),
      streams[place].skips == 0
        || links.up.contains(where: {
          streams.polls.received(for: place, on: $0)?.answer.lacked == streams[place].floor
        })
    else { return false }
    let supply: Supply = supply(of: place, links)
    return supply.holders.isEmpty && !supply.forgetful.isEmpty
  }
}
