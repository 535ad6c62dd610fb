// The switchboard: each new broadcast is dispatched to the part of the node that it is for.

extension Node {
  /// Receives a run of messages from a neighbour: each new one is delivered here, logged and sent to other neighbours.
  ///
  /// - Throws: `DecodeError` when the run is cut short; the messages before that were accepted.
  @inline(__always)
  mutating func receiveGossip(
    _ header: GossipHeader, _ prefix: GossipPrefix, from slot: Int, payloads cursor: inout Cursor,
    now: Instant,
    into effects: inout Effects
  ) throws(DecodeError) {
    guard var run = broadcasts.begin(header, prefix, from: slot, links, now: now, counters: &counters) else {
      return try broadcasts.skip(header, from: slot, payloads: &cursor, links, now: now, counters: &counters)
    }
    defer { broadcasts.settle(run, links, now: now) }
    if prefix.age > 0 || !broadcasts.past.repetitions.isEmpty {
      findMarks(&run, units: prefix.age, now: now, into: &effects)
    }
    while run.sequence <= run.last {
      run.mark()
      let payload = try cursor.readBytes(try cursor.readVariable())
      if broadcasts.isNew(payload, run, links, now: now, counters: &counters) {
        if handOn(payload, run, now: now, into: &effects) {
          broadcasts.accept(payload, &run, links, now: now, counters: &counters)
          if order.held.count > 0 { letFollow(run, into: &effects) }
        } else {
          counters.deferred &+= 1
          broadcasts.didDefer(run, byApplication: !effects.deliveries.accepts(payload.count))
        }
      }
      run.sequence &+= 1
    }
    broadcasts.finish(run, links, now: now)
  }

  /// Finds out which messages of a run are history by their age in units of `CoarseTime`, and which may be repetitions.
  @inline(never)
  mutating func findMarks(_ run: inout GossipRun, units: UInt32, now: Instant, into effects: inout Effects) {
    let age: Nanoseconds = Nanoseconds(units) << CoarseTime.shift
    let isOld: Bool =
      age > 0 && (isHistory(age: units, now: now) || judgeUndated(run, now: now, into: &effects))
    run.repeatedEnd = broadcasts.past.repetitions.limit(for: run.header, age: age, now: now)
    guard isOld else { return }
    broadcasts.streams.raiseStart(of: run.place, to: run.last)
    run.historyEnd = run.last
  }

  /// Releases messages that waited for the one received. Kept apart, so that messages without an order stay fast.
  @inline(never)
  mutating func letFollow(_ run: borrowing GossipRun, into effects: inout Effects) {
    guard run.header.level == .reliable else { return }
    order.didTake(
      (run.header.origin, run.sequence), broadcasts.streams, counters: &counters, into: &effects)
  }

  /// Hands a new message to the application, or to the part of the node that it is for.
  ///
  /// - Returns: Whether there was room for it; otherwise it is requested again.
  @inline(always)
  mutating func handOn(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, now: Instant, into effects: inout Effects
  ) -> Bool {
    guard run.header.isTagged, payload.first == 0 else {
      return broadcasts.deliver(payload, run, links, counters: &counters, into: &effects)
    }
    return handOnSystemMessage(payload, run, now: now, into: &effects)
  }
}

// Timed work.
extension Node {
  /// Resends digests, begins a cycle of rumours, and requests missing messages, as far as these are due.
  mutating func advanceBroadcasts(now: Instant, into effects: inout Effects) {
    for slot in broadcasts.resendDigests(on: links.up, now: now, into: &effects) {
      effects.add(Notice(.messagesRefused, member: MemberID(links[slot].peer)))
    }
    broadcasts.releaseWithheld(links, now: now)
    broadcasts.expireKept(now: now)
    broadcasts.advanceRumours(links, now: now, counters: &counters)
    if now >= broadcasts.recovery.deadline { repair(now: now, into: &effects) }
  }

  /// Returns the name of a run's member, even if the run has ended.
  package func name(ofAnyRun run: MemberID) -> String? { membership.member(ofAnyRun: run.value)?.name }

  /// Adds the causes to the gap events from an index on.
  func explainGaps(from start: Int, in effects: inout Effects) {
    for index in start..<effects.events.count {
      guard case .gap(let origin, let first, let last, let missing, _) = effects.events[index] else {
        continue
      }
      let cause: Event.GapCause =
        slowness.relay.hasOverflowed ? .unread : wasEvicted(from: origin) ? .evicted : .unavailable
      effects.events[index] = .gap(origin: origin, first: first, last: last, missing: missing, cause: cause)
    }
  }

  /// Returns whether more retention at the neighbours could have prevented a sender's latest gap.
  private func wasEvicted(from origin: MemberID) -> Bool {
    guard broadcasts.wasEvicted(from: origin.value),
      let place = broadcasts.streams.place(of: origin.value, .reliable)
    else { return false }
    let name: String? = name(ofAnyRun: origin)
    // The successor of a killed sender recalls its numbers and has none of its messages, whatever its budget.
    var hasEmptySuccessor: Bool = false
    for slot in links.up {
      let (theirs, peer): (LinkProgress, UInt64) = (broadcasts.streams[place, on: slot], links[slot].peer)
      guard theirs.low > 1, !theirs.isSkipped else { continue }
      guard theirs.low > theirs.floor, peer != origin.value, name != nil,
        membership.member(ofAnyRun: peer)?.name == name
      else { return true }
      hasEmptySuccessor = true
    }
    return !hasEmptySuccessor
  }

  /// Requests missing messages. Ordered messages no longer wait for those that are skipped.
  private mutating func repair(now: Instant, into effects: inout Effects) {
    broadcasts.recovery.beginChecks()
    var position = 0
    while position < broadcasts.recovery.incompleteCount {
      var gaps: [Event] = []
      guard
        let lost = broadcasts.repair(
          &position, links, now: now, into: &gaps, sender: { membership.status(ofRun: $0) })
      else { continue }
      let first: MessageName = (broadcasts.streams[lost.place].origin, lost.range.lowerBound)
      if !lost.isHistory, !order.ownRuns.isKnown(first) {
        effects.events += gaps
        explainGaps(from: effects.events.count - gaps.count, in: &effects)
        counters.messagesLost &+= lost.missing
      }
      order.didGiveUp(
        lost, broadcasts.streams, incomplete: broadcasts.recovery.places, counters: &counters, into: &effects)
    }
  }
}
