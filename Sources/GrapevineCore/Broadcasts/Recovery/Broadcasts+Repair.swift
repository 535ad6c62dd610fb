// Runs the timers of `Recovery`, and skips the messages that it gives up.

extension Broadcasts {
  /// Checks a stream with something missing: when it is due, chooses a neighbour to ask, or skips lost messages.
  ///
  /// - Parameters:
  ///   - position: Its index among these streams; updated to that of the next one.
  ///   - isHasty: Whether messages that neighbours have forgotten are skipped without waiting for others.
  ///   - events: Receives the gap.
  ///   - sender: Looks up a run in the list of members.
  /// - Returns: The messages that were skipped.
  mutating func repair(
    _ position: inout Int, isHasty: Bool = false, _ links: borrowing Links, now: Instant,
    into events: inout [Event], sender: (UInt64) -> RunStatus = { _ in RunStatus() }
  ) -> GivenUpMessages? {
    guard let place = recovery.check(at: position, streams) else { return nil }
    var lost: GivenUpMessages?
    if now >= recovery[place].requestAt {
      var outlook: SenderOutlook = outlook(for: sender(streams[place].origin))
      if outlook.status.kind == .absent { outlook.age = ageOfHole(in: place, now: now) }
      recovery.didLookUp(outlook, of: place)
      // Whether a gap can wait depends on the room in the log.
      if recovery.supply(of: place, store, streams, links).isForgotten {
        window.releaseConfirmed(&store, streams, pushes, links)
      }
      if let last = recovery.seek(
        place, recovery.supply(of: place, store, streams, links), isHasty: isHasty, &streams, &tree, &digests,
        &generator, links, now: now)
      {
        lost = skip(through: last, of: place, links, now: now, into: &events)
        recovery.didSkip(place, recovery.supply(of: place, store, streams, links))
      }
    }
    // After a gap, the stream's next hole is checked at once.
    if let lost, lost.range.upperBound <= streams[place].floor { return lost }
    position += 1
    recovery.didCheck(place, streams, now: now)
    return lost
  }

  /// Returns what `LossRule` needs to know about a sender. Only a member with a budget waits for senders to return.
  func outlook(for sender: RunStatus) -> SenderOutlook {
    store.budget != nil ? SenderOutlook(hasBudget: true, status: sender) : SenderOutlook()
  }

  /// Returns the least age of a stream's first missing message, from those behind it.
  private func ageOfHole(in place: Int, now: Instant) -> Nanoseconds {
    let stream: Stream = streams[place]
    let behind: SequenceRange? = streams.windows.nextRange(
      held: true, after: stream.floor, through: stream.knownHigh, in: stream, at: place)
    let units: UInt32 =
      behind.flatMap { message($0.first, of: place) }?.entry.sentAt.leastUnits(until: now) ?? 0
    return Nanoseconds(max(units, store[place].departed.age(of: stream.floor &+ 1, now: now)))
      << CoarseTime.shift
  }

  /// Whether no neighbour is left that may supply an origin's first missing message.
  func isDenied(_ origin: UInt64, _ links: borrowing Links) -> Bool {
    guard let place = streams.place(of: origin, .reliable), recovery[place].isIncomplete else { return true }
    let supply: Recovery.Supply = recovery.supply(of: place, store, streams, links)
    return supply.holders.isEmpty
      && recovery.unanswered(about: place, since: Instant(), supply, streams, links).isEmpty
  }

  /// Records why a large message is lost.
  mutating func didLose(from origin: UInt64, toEviction: Bool) {
    if let place = streams.find(origin, .reliable) { recovery.didLose(in: place, toEviction: toEviction) }
  }

  /// Whether neighbours had evicted the messages of an origin's latest gap.
  func wasEvicted(from origin: UInt64) -> Bool {
    streams.place(of: origin, .reliable).map { recovery[$0].wasEvicted } ?? false
  }

  /// Skips the missing messages of a stream up to a number above its floor, and reports those that are no history.
  mutating func skip(
    through last: UInt64, of place: Int, _ links: borrowing Links, now: Instant,
    into events: inout [Event]
  ) -> GivenUpMessages {
    // Only skipped history can have received messages in it.
    let mayPassHeld: Bool = streams[place].floor < streams[place].settled.start
    let held: [ClosedRange<UInt64>] = mayPassHeld ? ranges(of: streams[place], at: place) : []
    let lost: GivenUpMessages = streams.skip(through: last, of: place, reportingTo: &events)
    let sentAt: CoarseTime = CoarseTime(lost.isHistory && !past.hasMet ? min(now, past.joinedAt) : now)
    store.didSkip(lost.range, except: held, of: place, sentAt: sentAt)
    if streams[place].hasRecalled { streams.absorbRecalled(place) }
    digests.announce(place, streams, links, now: now)
    return lost
  }
}
