// The calls of `Node` for which one part borrows other parts.

// `MessageStore`.
extension Broadcasts {
  mutating func expireKept(now: Instant) {
    store.expire(streams, now: now)
  }

  mutating func keep(_ content: KeptContent) {
    store.keep(content, streams)
  }

  func message(_ sequence: UInt64, of place: Int) -> LoggedMessage? {
    store.message(sequence, of: place, streams)
  }

  mutating func fetchArchived(_ sequence: UInt64, of place: Int) -> LoggedMessage? {
    store.fetchArchived(sequence, of: place, streams)
  }

  func coveredTime(since joinedAt: Instant, now: Instant) -> Nanoseconds {
    store.coveredTime(since: joinedAt, streams, now: now)
  }

  func cuts(limit: Int, contents: [KeptContent]) -> [HistoryCut] {
    store.findCuts(limit: limit, contents: contents, streams)
  }

  func save(
    _ contents: [KeptContent], held: [EvictedHeldMessage], run: UInt64, now: Instant,
    to output: SavedLogWriter.Output
  ) -> Bool {
    store.save(contents, held: held, run: run, streams, now: now, to: output)
  }

  func saveHistory(
    after cuts: [HistoryCut], _ contents: [KeptContent], run: UInt64? = nil, now: Instant,
    to output: SavedLogWriter.Output
  ) -> Bool {
    store.saveHistory(after: cuts, contents, run: run, streams, now: now, to: output)
  }
}

// `DigestSchedule`.
extension Broadcasts {
  mutating func announce(_ place: Int, _ links: borrowing Links, now: Instant) {
    digests.announce(place, streams, links, now: now)
  }

  mutating func didLoseFrame(on slot: Int, now: Instant) { digests.didLoseFrame(on: slot, streams, now: now) }

  func resendUnsettled(_ slot: Int, now: Instant) {
    digests.resendUnsettled(slot, streams, now: now)
  }
}

// `PushQueues`.
extension Broadcasts {
  mutating func didPush(_ count: Int = 1, on slot: Int) {
    pushes.didPush(count, on: slot, store)
  }
}

// `SendWindow`.
extension Broadcasts {
  func ownFloor(on slot: Int) -> UInt64 {
    window.ownFloor(on: slot, streams)
  }

  mutating func releaseWithheld(_ links: borrowing Links, now: Instant) {
    window.advance(store, streams, digests, links, now: now)
  }

  func isWaitedFor(_ slot: Int, in place: Int) -> Bool {
    window.isWaitedFor(slot, in: place, streams)
  }
}

// `Plumtree`.
extension Broadcasts {
  mutating func didSurvey(newBridges: SlotSet, known: SlotSet, _ links: borrowing Links) {
    tree.didSurvey(newBridges: newBridges, known: known, streams, &generator, links)
  }
}

// `Recovery`.
extension Broadcasts {
  func didDefer(_ run: borrowing GossipRun, byApplication: Bool) {
    recovery.didDefer(run, byApplication: byApplication, streams)
  }
}

// `RumourMongering`.
extension Broadcasts {
  mutating func scheduleCycle(_ links: borrowing Links, now: Instant) {
    rumours.scheduleCycle(&generator, links, now: now)
  }

  mutating func advanceRumours(_ links: borrowing Links, now: Instant, counters: inout Counters) {
    rumours.advance(&generator, links, now: now, counters: &counters)
  }
}
