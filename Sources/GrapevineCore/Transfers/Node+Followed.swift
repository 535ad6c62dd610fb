// Programs follow and cancel the long messages of the log as they do transfers.
//
// Updates come from the slices and the confirmations that travel anyway. A cancelled message stays in the logs, since the
// numbers of a stream have no holes. Its withdrawal overtakes it, and members then pass it on without delivering it.

// Updates.
extension Node {
  /// Begins to report on a long message of this node.
  @inline(never)
  mutating func follow(_ sequence: UInt64, length: Int, now: Instant, into effects: inout Effects) {
    let id: TransferID = TransferID(origin: identity, sequence: sequence)
    guard !links.up.isEmpty else { return effects.transfers.append(.completed(id, bytes: length)) }
    transfers.followed.append(FollowedMessages.Message(sequence: sequence, length: length, sentAt: now))
    // The program learns its id in time to cancel it.
    if length > FollowedMessages.quietLength {
      effects.transfers.append(.progress(id, held: 0, total: length))
    }
  }

  /// Reports this node's long messages that all neighbours have, and those that one of them will not get.
  @inline(never)
  mutating func reportFollowed(now: Instant, into effects: inout Effects) {
    let confirmed: UInt64 = confirmedByAll
    while let message: FollowedMessages.Message = transfers.followed.first {
      let id: TransferID = TransferID(origin: identity, sequence: message.sequence)
      if message.sequence <= confirmed, !transfers.isOffered(id) {
        effects.transfers.append(.completed(id, bytes: message.length))
        transfers.followed.removeFirst(confirmedAt: now)
        continue
      }
      let isKept: Bool =
        message.sequence <= confirmed || broadcasts.message(message.sequence, of: 0) != nil
      guard !isKept || now >= transfers.followed.deadline else { return }
      effects.transfers.append(.failed(id, .unavailable))
      transfers.followed.removeFirst(confirmedAt: nil)
    }
  }

  /// The number up to which this node's messages have been confirmed by a neighbour, and by all that were there for them.
  private var confirmedByAll: UInt64 {
    var (least, most): (UInt64, UInt64) = (.max, 0)
    for slot in links.up {
      least = min(least, broadcasts.ownFloor(on: slot))
      most = max(most, broadcasts.streams[0, on: slot].floor)
    }
    return min(least, most)
  }

  /// Reports the progress of a partial message after a slice with new bytes, in steps of a hundredth.
  @inline(never)
  func reportProgress(after slice: Slice, in index: Int, into effects: inout Effects) {
    let id: TransferID = TransferID(origin: MemberID(slice.header.origin), sequence: slice.header.first)
    guard slice.length > FollowedMessages.quietLength,
      let held: Int = broadcasts.partials.hole(in: index, from: 0)?.lowerBound,
      held * 100 / slice.length > slice.offset * 100 / slice.length, !transfers.isLost(id)
    else { return }
    effects.transfers.append(.progress(id, held: held, total: slice.length))
  }
}

// Cancellation.
extension Node {
  /// Cancels a long message: one of this node that a neighbour lacks, or a partial one of another member.
  ///
  /// - Returns: Whether it was one of these, and there was room for its withdrawal.
  mutating func cancelLong(_ id: TransferID, now: Instant, into effects: inout Effects) -> Bool {
    let name: MessageName = (id.origin.value, id.sequence)
    guard !transfers.isLost(id) else { return false }
    if id.origin == identity {
      guard mayWithdraw(id), withdraw(id.sequence, isUrgent: true, now: now) else { return false }
      transfers.followed.remove(id.sequence)
    } else {
      guard broadcasts.partials.find(name) != nil, !broadcasts.streams.hasTaken(name) else { return false }
    }
    transfers.noteLost(id)
    counters.transfersCancelled &+= 1
    effects.transfers.append(.cancelled(id))
    return true
  }

  /// Whether a long message of this node is not complete, and members can remember its withdrawal until it arrives.
  private mutating func mayWithdraw(_ id: TransferID) -> Bool {
    let confirmed: UInt64 = confirmedByAll
    guard !links.up.isEmpty, id.sequence > confirmed || transfers.isOffered(id),
      let index: UInt64 = broadcasts.store.log.find(stream: 0, sequence: id.sequence),
      broadcasts.store.log[index].length > configuration.payloadLimit
    else { return false }
    return transfers.lost.count { $0.origin == identity && $0.sequence > confirmed } < Transfers.lostOfOne
  }

  /// Remembers a withdrawal that has overtaken its message.
  mutating func noteEarly(withdrawal: Announcement, into effects: inout Effects) {
    let id: TransferID = TransferID(origin: MemberID(withdrawal.origin), sequence: withdrawal.sequence)
    guard !broadcasts.streams.hasTaken((withdrawal.origin, withdrawal.sequence)), !transfers.isLost(id) else {
      return
    }
    transfers.noteLost(id)
    // A transfer of which fragments are here reports its end itself.
    if transfers.place(of: withdrawal.origin, withdrawal.head.number) == nil {
      effects.transfers.append(.cancelled(id))
    }
  }

  /// Logs a cancelled long message for neighbours, without delivering it.
  @inline(never)
  mutating func receiveCancelled(
    _ header: GossipHeader, _ prefix: GossipPrefix, _ payload: UnsafeRawBufferPointer, from slot: Int,
    now: Instant, into effects: inout Effects
  ) {
    guard var run = broadcasts.begin(header, prefix, from: slot, links, now: now, counters: &counters) else {
      return
    }
    if broadcasts.isNew(payload, run, links, now: now, counters: &counters),
      skipInOrder(payload, run, now: now, into: &effects)
    {
      broadcasts.accept(payload, &run, links, now: now, counters: &counters)
      order.didTake((header.origin, header.first), broadcasts.streams, counters: &counters, into: &effects)
    }
    broadcasts.finish(run, links, now: now)
    broadcasts.settle(run, links, now: now)
  }

  /// Keeps the position of a cancelled message among the ordered ones, and reports that it is missing there.
  ///
  /// - Returns: Whether there was room for it.
  private mutating func skipInOrder(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, now: Instant, into effects: inout Effects
  ) -> Bool {
    let source: MessageSource = MessageSource(
      name: (run.header.origin, run.sequence), level: .reliable, hops: run.hops, arrival: run.arrival)
    guard run.header.isTagged, payload.first == 0, var message: OrderedMessage = order.read(payload, source),
      message.order != .unordered
    else { return true }
    let isMissed: Bool = !order.isPassedOver(message, source)
    message.isBarrier = true
    guard
      order.take(message, payload, source, broadcasts.streams, now: now, counters: &counters, into: &effects)
    else { return false }
    if isMissed {
      counters.orderGaps &+= 1
      order.report(source.name, before: source.name, into: &effects)
    }
    return true
  }
}
