// Reports messages that may be lost because this node leaves.

extension Node {
  /// The time after joining in which a contact that is no member may still turn out to be one. Chosen here: several attempts
  /// to reach it.
  private static var contactPeriod: Nanoseconds { 60_000_000_000 }

  /// Whether other members may be running. A node that only met newcomers lists none, and none of its contacts either.
  func mayHaveOthers(now: Instant) -> Bool {
    guard !membership.knowsOthers else { return true }
    let isNew = membership.isEnabled && now.since(broadcasts.past.joinedAt) < Self.contactPeriod
    return isNew && links.contacts.contains { !membership.hasMember(at: $0) }
  }

  /// Adds a notice if no member that stays is known to hold some messages.
  ///
  /// - Parameter heirs: The links to members that stay.
  func reportUnsafeMessages(heirs: SlotSet, now: Instant, into effects: inout Effects) {
    let counts = membership.table.counts
    guard mayHaveOthers(now: now) || counts.failed > 0 else { return }
    var notice = Notice(.messagesNotHandedOver)
    // Where all members leave at once, a message is safe once a neighbour has confirmed it.
    notice.count = broadcasts.unsafeCount(heirs: counts.alive > 0 ? heirs : nil, up: links.up, now: now)
    if notice.count != 0 { effects.add(notice) }
  }
}

extension Broadcasts {
  /// Counts the application's messages that no neighbour has confirmed, and the recent ones that no heir has.
  fileprivate func unsafeCount(heirs: SlotSet?, up: SlotSet, now: Instant) -> Int {
    let confirmed = up.reduce(streams.ownConfirmed) { max($0, streams[0, on: $1].floor) }
    return (log.tail..<log.head).count { index in
      let (place, sequence) = (Int(log[index].stream), log[index].sequence)
      guard isFromApplication(index) else { return false }
      guard place != 0 || sequence <= confirmed else { return true }
      let isNew = log[index].sentAt.age(at: now) < Self.handoverPeriod
      guard let heirs, isNew, isRecent(place, now: now) else { return false }
      return !heirs.contains { streams[place, on: $0].floor >= sequence }
    }
  }

  /// Returns whether a log entry is a message of the application, and not a tuple or a control message.
  private func isFromApplication(_ index: UInt64) -> Bool {
    let payload = log.payload(of: log[index])
    guard log[index].isTagged, payload.count > 1, payload[0] == 0 else { return true }
    return SystemMessage.ordered.contains(payload[1])
  }
}

extension Notice.Kind {
  /// This node left before a member that stays confirmed `count` reliable messages.
  public static let messagesNotHandedOver = Notice.Kind("messagesNotHandedOver") { notice in
    "\(notice.counted("message")) may be lost: this node left without a confirmation from a member that stays. Check the "
      + "network, and that other members run"
  }
}
