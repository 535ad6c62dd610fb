// Announcements of large messages, and those that wait for room.

extension Transfers {
  /// Announcements that wait at most, and those of one origin. Chosen here: more than a datagram holds.
  private static var waitingLimit: Int { 128 }
  private static var waitingOfOne: Int { 64 }
  /// How often those that wait are looked at, besides when an entry becomes free. Chosen here.
  private static var admitDelay: Nanoseconds { 250_000_000 }

  /// Whether another announcement of an origin could wait. While any do, those of each origin are accepted in their order,
  /// and one of each always: neighbours have only the earliest messages then.
  ///
  /// - Parameter isNext: Whether no earlier message of the origin is missing.
  func canWait(_ origin: UInt64, isNext: Bool) -> Bool {
    guard !waiting.isEmpty else { return true }
    let count = waiting.count { $0.origin == origin }
    let limit = count == 0 ? 2 * Self.waitingLimit : Self.waitingLimit
    return isNext && count < Self.waitingOfOne && waiting.count < limit
  }

  /// Whether the announcement of a message waits.
  func isWaiting(_ origin: UInt64, _ number: UInt32) -> Bool {
    !waiting.isEmpty
      && waiting.contains { $0.origin == origin && UInt32(truncatingIfNeeded: $0.sequence) == number }
  }

  /// Handles an announcement at once, or when there is room for its message.
  mutating func hear(
    _ announcement: Announcement, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let id = TransferID(origin: MemberID(announcement.origin), sequence: announcement.sequence)
    if announcement.isWithdrawal, cancelWaiting(id, counters: &counters, into: &effects) { return }
    guard !onAnnouncement(announcement, routes, now: now, counters: &counters, into: &effects) else { return }
    counters.transfersRefused &+= 1
    waiting.append(announcement)
    waiting[waiting.count - 1].hasWaited = true
    admitAt = min(admitAt, now + Self.admitDelay)
  }

  /// Schedules the announcements and the transfers that wait, since an entry or memory has become free.
  mutating func didMakeRoom(now: Instant) {
    if !waiting.isEmpty { admitAt = now }
    for case let transfer? in places where transfer.phase == .waiting { schedule(transfer, at: now) }
  }

  /// Admits the queued announcements for which there is room.
  mutating func admitWaiting(
    _ routes: Routes, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard now >= admitAt else { return }
    let candidates = waiting.sorted { $0.sequence < $1.sequence }
    waiting.removeAll(keepingCapacity: true)
    for announcement in candidates
    where !onAnnouncement(announcement, routes, now: now, counters: &counters, into: &effects) {
      waiting.append(announcement)
    }
    admitAt = waiting.isEmpty ? .never : now + Self.admitDelay
  }

  /// Cancels a message that waits for room.
  ///
  /// - Returns: Whether it was one of those.
  mutating func cancelWaiting(
    _ id: TransferID, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    let position = waiting.firstIndex { $0.origin == id.origin.value && $0.sequence == id.sequence }
    guard let position else { return false }
    lose(waiting.remove(at: position))
    noteLost(id)
    counters.transfersCancelled &+= 1
    effects.transfers.append(.cancelled(id))
    return true
  }

  /// Begins to receive an announced message, or ends one that is withdrawn.
  ///
  /// - Returns: False when it must wait until there is room.
  mutating func onAnnouncement(
    _ announcement: Announcement, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    let id = TransferID(origin: MemberID(announcement.origin), sequence: announcement.sequence)
    guard isEnabled, announcement.origin != identity else {
      if !announcement.isWithdrawal { noteLost(id) }
      lose(announcement)
      return true
    }
    let number = UInt32(truncatingIfNeeded: announcement.sequence)
    if announcement.isWithdrawal {
      guard let place = place(of: announcement.origin, number), let transfer = places[place],
        transfer.awaitsDelivery
      else { return true }
      end(
        transfer,
        .cancelled(
          transfer.id ?? id), routes, now: now, counters: &counters, into: &effects)
      return true
    }
    guard !isLost(id) else {
      lose(announcement)
      return true
    }
    guard Int(announcement.length) <= limit else {
      counters.transfersRefused &+= 1
      report(.noMemory, of: announcement, counters: &counters, into: &effects)
      noteLost(id)
      lose(announcement)
      return true
    }
    var found = place(of: announcement.origin, number)
    if let place = found, let transfer = places[place], transfer.isSuperseded(by: announcement.head) {
      remove(place)
      found = nil
    }
    // Its fragments may have an entry already, which counts towards its origin's share from now on.
    guard isInTurn(announcement), found == nil || hasPlace(for: announcement.head, isAnnounced: true),
      let place = found ?? add(announcement.head, isOwn: false, isAnnounced: true, now: now),
      let transfer = places[place]
    else { return false }
    // A copy of the history can contain a message that is still to be delivered here.
    if transfer.phase == .complete, transfer.announcement?.isRebuilt == true {
      (transfer.phase, transfer.announcement) = (.receiving, nil)
    }
    guard transfer.announcement == nil, transfer.phase != .ended else {
      if transfer.phase == .ended { lose(announcement) }
      return true
    }
    transfer.announcement = announcement
    transfer.lastNew = now
    if transfer.phase == .waiting {
      if allocate(transfer) {
        begin(transfer, routes, now: now)
      } else {
        counters.transfersRefused &+= 1
        schedule(transfer, at: now + 250_000_000)
      }
    }
    if transfer.received == transfer.count {
      complete(transfer, routes, now: now, counters: &counters, into: &effects)
    } else if transfer.received == 0, transfer.isLate || announcement.hasWaited {
      ask(routes.up, about: transfer, routes)
    }
    return true
  }

  /// Whether no earlier message of its origin waits. Later ones would use up the entries, and then wait for that one.
  private func isInTurn(_ announcement: Announcement) -> Bool {
    !waiting.contains { $0.origin == announcement.origin && $0.sequence < announcement.sequence }
  }

  /// Records that a neighbour with none of a message has asked for it, if this node has no room for that message.
  func noteQuestion(about head: TransferHead, from slot: Int, now: Instant) {
    let hasNoMemory: Bool = occupied.contains { places[$0]?.head == head && places[$0]?.phase == .waiting }
    guard hasNoMemory || isWaiting(head.origin, head.number) else { return }
    peers[slot].starvation.didAsk(about: head, now: now)
  }

  /// Whether a neighbour keeps asking for a message for which this node has no room.
  func isStarved(_ slot: Int, now: Instant) -> Bool { peers[slot].starvation.isPresent(now: now) }

  /// Large messages that were announced and are still to be delivered. Messages of other topics are only forwarded.
  var undelivered: [MessageID] {
    let begun = places.compactMap { transfer in
      guard let transfer, !transfer.isOwn, transfer.awaitsDelivery
      else { return nil as Announcement? }
      return transfer.announcement
    }
    return (waiting + begun).filter { !$0.isPassedOver }.map {
      MessageID(origin: MemberID($0.origin), sequence: $0.sequence)
    }
  }
}

// Large messages that are still being received.
extension Transfers {
  /// Whether a large message of this number has been announced and is not complete here, or never will be.
  func isUnderWay(_ origin: UInt64, _ sequence: UInt64) -> Bool {
    let number = UInt32(truncatingIfNeeded: sequence)
    if isLost(TransferID(origin: MemberID(origin), sequence: sequence)) { return true }
    if isWaiting(origin, number) { return true }
    return !occupied.isEmpty
      && places.contains { transfer in
        guard let transfer else { return false }
        return transfer.head.origin == origin && transfer.head.number == number
          && transfer.phase != .complete
      }
  }
}
