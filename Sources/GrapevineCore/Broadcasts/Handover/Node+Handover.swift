// Waits for neighbours before this node leaves, and reports messages that may be lost with it.

extension Node {
  /// The time after joining in which a contact that is no member may still turn out to be one. Chosen here: several attempts
  /// to reach it.
  private static var contactPeriod: Nanoseconds { 60_000_000_000 }

  /// Whether other members may be running. A node that only met newcomers lists none, and none of its contacts either.
  func mayHaveOthers(now: Instant) -> Bool {
    guard membership.isEnabled else { return links.passive.count + links.lost.count > 0 }
    guard !membership.knowsOthers else { return true }
    let isNew = now.since(broadcasts.past.joinedAt) < Self.contactPeriod
    return isNew && links.contacts.all.contains { !membership.hasMember(at: $0) }
  }

  /// Asks the neighbours of a leaving node whether they stay.
  mutating func askHeirs(now: Instant) {
    heirs.ask(
      links.up, timeout: configuration.repairTimeout.asNanoseconds + 2 * links.longestRoundTrip, now: now)
  }

  /// Whether members that stay have the messages of the log, if there is anybody.
  ///
  /// Neighbours that leave too may disconnect before they have forwarded a message, and a full member drops its youngest
  /// neighbours for newcomers. Then another neighbour is looked for. A new member says that it stays only when it needs no more
  /// history from here. So this node waits for every neighbour's answer, unless members that stay offer the same history.
  func isInherited(now: Instant) -> Bool {
    guard mayHaveHeirs(now: now) else { return isLaneHandedOver(heirs: nil) }
    return broadcasts.isInherited(by: heirs.staying) && isLaneHandedOver(heirs: heirs.staying)
      && ((links.up - heirs.staying - heirs.leaving).isEmpty
        || broadcasts.isHistoryOffered(by: heirs.staying))
  }

  private func mayHaveHeirs(now: Instant) -> Bool {
    !(heirs.staying | links.up - heirs.leaving).isEmpty || mayHaveOthers(now: now)
  }

  /// A number that rises when neighbours receive more of the messages that depend on this node.
  var handoverProgress: UInt64 {
    let confirmed = links.up.reduce(0) {
      $0 &+ broadcasts.streams[0, on: $1].floor &+ lane.broadcasts.streams[0, on: $1].floor
    }
    return confirmed &+ broadcasts.pushes.unsent.slices &+ transfers.handoverProgress
      &+ history.uploads.progress
      &+ inheritedProgress
  }

  /// Returns until when a node that is about to leave waits for its neighbours. The first call starts the wait.
  package mutating func handoverDeadline(now: Instant) -> Instant {
    if handover.deadline == .never { handover.start(links, progress: handoverProgress, now: now) }
    handover.update(links, progress: handoverProgress, now: now)
    if insistsOnHandover(now: now) { handover.extend(links, now: now) }
    return handover.deadline
  }

  /// Adds a notice if no member that stays is known to hold some messages.
  func reportUnsafeMessages(now: Instant, into effects: inout Effects) {
    let mayRemain: Bool = mayHaveHeirs(now: now) || membership.table.counts.failed > 0
    guard mayRemain || broadcasts.past.hasHadNeighbours else { return }
    // Where all members leave at once, a message is safe once a neighbour has confirmed it.
    let heirs: SlotSet? = mayRemain ? heirs.staying : nil
    let large = transfers.unsafe(heirs: heirs)
      .filter { !broadcasts.isConfirmedInSlices($0, by: heirs ?? links.up, links) }
    var notice = Notice(.messagesNotHandedOver)
    notice.count =
      unsentMessages + large.count + broadcasts.unsafeCount(heirs: heirs, up: links.up, besides: large)
    if notice.count != 0 { effects.add(notice) }
  }
}

extension Broadcasts {
  /// Whether one of some neighbours has confirmed a long message of ours, and not only the announcement that stands for it.
  fileprivate func isConfirmedInSlices(_ sequence: UInt64, by slots: SlotSet, _ links: borrowing Links)
    -> Bool
  {
    guard let index = store.log.find(stream: 0, sequence: sequence) else { return false }
    return slots.contains {
      form(of: store.log[index], on: $0, links) == .sliced && streams[0, on: $0].has(sequence)
    }
  }

  /// Counts the application's messages that no neighbour has confirmed, and those that no heir has.
  ///
  /// - Parameter counted: Numbers of our own messages to omit.
  fileprivate func unsafeCount(heirs: SlotSet?, up: SlotSet, besides counted: [UInt64]) -> Int {
    let confirmed = up.reduce(streams.ownConfirmed) { max($0, streams[0, on: $1].receivedFloor) }
    // Without neighbours, the log has dropped messages that nobody received.
    let dropped = Int(clamping: store[0].evictedHigh - min(confirmed, store[0].evictedHigh))
    return dropped
      + (store.log.tail..<store.log.head).count { index in
        let (place, sequence) = (Int(store.log[index].stream), store.log[index].sequence)
        guard isFromApplication(index), place != 0 || !counted.contains(sequence) else { return false }
        guard place != 0 || sequence <= confirmed else { return true }
        guard let heirs, streams[place].level == .reliable else { return false }
        // No floor confirms the messages behind a dead sender's hole. An heir with that hole fetches or reports them.
        let isBehindHole: Bool = heirs.contains {
          streams[place, on: $0].floor == streams[place].floor && streams[place].floor < sequence
            && sequence <= streams[place, on: $0].high
        }
        return !isBehindHole && !isInherited(sequence, of: place, by: heirs)
      }
  }

  /// Returns whether a log entry is a message of the application, and not a tuple or a control message.
  private func isFromApplication(_ index: UInt64) -> Bool {
    let payload = store.log.payload(of: store.log[index])
    guard store.log[index].isTagged, payload.count > 1, payload[0] == 0 else { return true }
    return SystemMessage.ordered.contains(payload[1]) || payload[1] == SystemMessage.announcement
  }
}

extension Notice.Kind {
  /// This member left the cluster before any remaining member had confirmed `count` of its reliable messages,
  /// so those messages may be lost.
  ///
  /// Check the network, and check that other members are running. Send the messages again if they matter.
  public static let messagesNotHandedOver: Notice.Kind = Notice.Kind("messagesNotHandedOver") { notice in
    """
    \(notice.counted("message")) may be lost: this member left before any remaining member confirmed \
    receipt. Check the network, and that other members are running
    """
  }
}
