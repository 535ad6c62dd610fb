// Receives the messages of a saved log that the earlier run had not handled, such as those that waited for their order.
//
// Their senders had this member's confirmation, so no neighbour may have them any more.

extension Node {
  /// Receives the queued messages in their earlier order, as far as there is room.
  @inline(never)
  mutating func receiveUnhandled(now: Instant, into effects: inout Effects) {
    history.unhandledAt = .never
    guard let slot = links.up.first(where: { _ in true }), lifecycle != .leaving else { return }
    while let (record, payload) = broadcasts.store.nextUnhandled {
      guard receive(record, payload, beside: slot, now: now, into: &effects) else {
        history.unhandledAt = now + HistoryReplay.retry
        return
      }
      broadcasts.store.didHandleNext()
    }
  }

  /// Completes the unhandled large messages whose announcements have entered the table of transfers.
  mutating func supplyUnhandledContents(now: Instant, into effects: inout Effects) {
    for content in broadcasts.store.unhandledContents {
      let name: MessageName = (content.head.origin, content.sequence)
      let isSupplied: Bool = transfers.supply(content, routes, now: now, counters: &counters, into: &effects)
      // The message may have been reported as lost, or cancelled.
      let isObsolete: Bool =
        broadcasts.streams.hasTaken(name) && !transfers.isWaiting(name.origin, content.head.number)
        && transfers.transfer(name)?.isAwaited != true
      if isSupplied || isObsolete { broadcasts.store.removeUnhandledContent(content.head) }
    }
  }

  /// Delivers and logs a message, and returns false when there is no room. Digests announce it: most neighbours have it.
  ///
  /// - Parameter slot: A link whose round trip times the requests for the stream's other messages.
  private mutating func receive(
    _ record: MessageArchive.Record, _ payload: UnsafeRawBufferPointer, beside slot: Int, now: Instant,
    into effects: inout Effects
  ) -> Bool {
    guard let place = broadcasts.streams.find(record.origin, .reliable),
      !broadcasts.streams.hasTaken((record.origin, record.sequence))
    else { return true }
    let header = GossipHeader(
      origin: record.origin, level: .reliable, isTagged: record.isTagged, hops: record.hops,
      first: record.sequence, count: 1)
    broadcasts.streams.raiseKnownHigh(of: place, to: record.sequence)
    var run = GossipRun(
      header, from: slot, place: place, isUrgent: false, Arrival(sentAt: record.sentAt),
      parent: broadcasts.tree.parent(of: place), stream: broadcasts.streams[place])
    findMarks(&run, units: record.sentAt.leastUnits(until: now), now: now, into: &effects)
    run.mark()
    guard broadcasts.isNew(payload, run, links, now: now, counters: &counters),
      handOn(payload, run, now: now, into: &effects)
    else {
      return false
    }
    broadcasts.accept(payload, &run, links, now: now, counters: &counters)
    broadcasts.store.removeTargets(.all, at: broadcasts.store.log.head - 1)
    if order.held.count > 0 { letFollow(run, into: &effects) }
    broadcasts.settle(run, links, now: now)
    return true
  }
}

/// A message that waits for its order, and that has meanwhile left the log and the archive.
struct EvictedHeldMessage {
  var source: MessageSource
  var payload: [UInt8]
}

extension Node {
  /// The messages that only the hold-back buffer still has, oldest first. A saved log includes them.
  var evictedHeldMessages: [EvictedHeldMessage] {
    var messages: [EvictedHeldMessage] = []
    var next: Int? = order.held.oldest
    while let index = next {
      next = order.held.newer(than: index)
      let source: MessageSource = order.held[index].source
      guard let place = broadcasts.streams.place(of: source.name.origin, .reliable),
        broadcasts.message(source.name.sequence, of: place) == nil,
        let payload = order.receivedBytes(at: index)
      else { continue }
      messages.append(EvictedHeldMessage(source: source, payload: payload))
    }
    return messages
  }
}

extension Broadcasts {
  /// Returns the last message before a stream's first hole, or 0 when it is not here. The queued messages fill holes.
  func lastKept(of place: Int) -> UInt64 {
    let (origin, floor): (UInt64, UInt64) = (streams[place].origin, streams[place].floor)
    var queued: Set<UInt64> = []
    _ = store.forEachUnhandled { record, _ in
      if record.origin == origin { queued.insert(record.sequence) }
      return true
    }
    var last: UInt64 = floor
    while queued.contains(last &+ 1) || streams.hasTaken((origin, last &+ 1)) { last &+= 1 }
    return queued.contains(last) || message(last, of: place) != nil ? last : 0
  }
}
