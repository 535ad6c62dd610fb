// What neighbours have of a large message, and whom it is kept for.
//
// A member keeps a message while a neighbour still fetches it. Its table then fills, announcements wait, and in the end the
// sender does. A neighbour that reports no progress, also in the log before it, for `TransferRules.patience` is no longer waited for.

// Keeping messages for neighbours.
extension Transfers {
  /// How often neighbours that lack a message are asked how far they are, since a HAVE may be lost. Chosen here.
  static var askInterval: Nanoseconds { 500_000_000 }

  /// Asks the neighbours that lack a complete message how far they are, and stops waiting for those that are stuck.
  func askFetchers(_ transfer: Transfer, _ routes: Routes, now: Instant) {
    for slot in transfer.fetchers {
      if peers[slot].askedAt == Instant() { peers[slot].askedAt = now }
      if now >= peers[slot].askedAt + patience { transfer.audience.remove(slot) }
    }
    let isOpen = transfer.isOwn && !transfer.isHandedOver
    ask(isOpen ? routes.up - transfer.satisfied - transfer.gone : transfer.fetchers, about: transfer, routes)
  }

  /// Asks neighbours how much of a message they have.
  func ask(_ slots: SlotSet, about transfer: Transfer, _ routes: Routes) {
    transfer.control.queueQuestion(on: slots & routes.up)
    markControl(transfer, on: slots, routes)
  }

  /// Records that a neighbour has received more of a message, or needs no more of it.
  mutating func didProgress(_ slot: Int, with transfer: Transfer, now: Instant) {
    peers[slot].askedAt = Instant()
    progressAt = now
    if transfer.head.origin == identity || transfer.satisfied.isEmpty { handoverProgress &+= 1 }
  }

  /// Keeps an origin's messages for a neighbour that is still receiving what precedes their announcements.
  ///
  /// - Parameters:
  ///   - floor: The number up to which it has the origin's messages.
  ///   - since: Messages that began earlier are not kept for it.
  mutating func didApproach(_ slot: Int, floor: UInt64, of origin: UInt64, since: Instant, now: Instant) {
    for place in occupied {
      guard let transfer = places[place], transfer.phase == .complete, transfer.head.origin == origin,
        floor < transfer.id?.sequence ?? 0, transfer.startedAt >= since,
        transfer.links[slot].approached != UInt32(truncatingIfNeeded: floor)
      else { continue }
      transfer.links[slot].approached = UInt32(truncatingIfNeeded: floor)
      transfer.audience.insert(slot)
      peers[slot].askedAt = Instant()
      schedule(transfer, at: now + Self.askInterval)
    }
  }

  /// Asks a neighbour that stays about the messages that it has not confirmed. It may have them from its saved log or from a copy of
  /// the history, or may be about to request them.
  mutating func askHeir(_ slot: Int, now: Instant) {
    for case let transfer? in places where transfer.phase == .complete && !transfer.satisfied.contains(slot) {
      transfer.gone.remove(slot)
      transfer.audience.insert(slot)
      schedule(transfer, at: now)
    }
  }

  /// Whether this node's messages have reached all neighbours, and each message that a neighbour still fetches one of
  /// `heirs`.
  func isHandedOver(_ routes: Routes, heirs: SlotSet = .all) -> Bool {
    !places.contains { transfer in
      guard let transfer, transfer.phase == .complete else { return false }
      let awaited: SlotSet = transfer.wasConfirmed ? routes.up - routes.leftBehind : routes.up
      guard !transfer.isOwn else { return !(awaited - transfer.satisfied - transfer.gone).isEmpty }
      let fetchers: SlotSet = transfer.head.origin == identity ? transfer.fetchers : transfer.fetchers & heirs
      return !fetchers.isEmpty && (transfer.satisfied & heirs).isEmpty
    }
  }

  /// Returns the numbers of this node's messages that no neighbour has confirmed, or only others than `heirs`.
  func unsafe(heirs: SlotSet?) -> [UInt64] {
    places.compactMap { transfer in
      guard let transfer, transfer.head.origin == identity, transfer.phase == .complete else { return nil }
      let isInherited = heirs.map { !(transfer.satisfied & $0).isEmpty } ?? true
      return transfer.wasConfirmed && isInherited ? nil : transfer.id?.sequence
    }
  }
}

// Messages that are not in the table: kept ones, and long ones of the log for neighbours that accept no slices.
extension Transfers {
  /// Begins to send a neighbour a message that was delivered here.
  ///
  /// - Returns: Its announcement; nil when there is no room.
  mutating func offer(
    _ bytes: UnsafeRawBufferPointer, _ name: MessageName, isTagged: Bool, to slot: Int, _ routes: Routes,
    now: Instant
  ) -> Announcement? {
    let head = TransferHead(
      origin: name.origin, number: UInt32(truncatingIfNeeded: name.sequence),
      length: UInt32(truncatingIfNeeded: bytes.count), unit: unit)
    if let place = place(of: head.origin, head.number), places[place]?.phase != .complete { remove(place) }
    if let place = place(of: head.origin, head.number) { return offer(place, to: slot, routes, now: now) }
    guard hasRoom(for: head) else { return nil }
    let kept: KeptContent = KeptContent(
      head: head, sequence: name.sequence, isTagged: isTagged, sentAt: CoarseTime(now),
      content: LargeContent(bytes))
    return adopt(kept, now: now).flatMap { offer($0, to: slot, routes, now: now) }
  }

  /// Begins to send a neighbour a message that had left the table, and returns whether there was room.
  mutating func offer(_ kept: KeptContent, to slot: Int, _ routes: Routes, now: Instant) -> Bool {
    guard hasRoom(for: kept.head), let place = adopt(kept, now: now) else { return false }
    return offer(place, to: slot, routes, now: now) != nil
  }

  /// Retains a restored message until it is as old as transferred messages become, and returns whether it did. It displaces no other.
  mutating func retainIfRecent(_ kept: KeptContent, now: Instant) -> Bool {
    let (age, limit): (Nanoseconds, Nanoseconds) = (kept.sentAt.age(at: now), keepingTime(kept.head))
    guard age < limit, occupied != .all, used + TransferStore.bytes(kept.head) <= min(memory, room),
      place(of: kept.head.origin, kept.head.number) == nil, let place = adopt(kept, now: now),
      let transfer = places[place]
    else { return false }
    transfer.endsAt = now + (limit - age)
    schedule(transfer, at: transfer.endsAt)
    return true
  }

  private mutating func offer(_ place: Int, to slot: Int, _ routes: Routes, now: Instant) -> Announcement? {
    guard let transfer = places[place] else { return nil }
    transfer.keep(for: SlotSet(slot), routes)
    transfer.wanting.insert(slot)
    markReady(place, on: SlotSet(slot), routes)
    schedule(transfer, at: now + Self.askInterval)
    return transfer.announcement
  }

  private mutating func adopt(_ kept: KeptContent, now: Instant) -> Int? {
    guard let place = add(kept.head, isOwn: false, isAnnounced: true, now: now), let transfer = places[place]
    else { return nil }
    var announcement = Announcement(head: kept.head, isTagged: kept.isTagged, checksum: kept.content.checksum)
    (announcement.sequence, announcement.arrival.sentAt) = (kept.sequence, kept.sentAt)
    announcement.isRebuilt = true
    transfer.announcement = announcement
    guard allocate(transfer, content: kept.content) else {
      remove(place)
      return nil
    }
    (transfer.phase, transfer.floor, transfer.endsAt) = (
      .complete, transfer.count, now + keepingTime(transfer.head)
    )
    return place
  }

  /// Whether a neighbour that gets a message in this way still lacks some of it.
  mutating func isOffered(_ id: TransferID) -> Bool {
    guard let place: Int = place(of: id.origin.value, UInt32(truncatingIfNeeded: id.sequence)),
      let transfer: Transfer = places[place]
    else { return false }
    return !((transfer.audience | transfer.wanting) - transfer.satisfied - transfer.gone).isEmpty
  }

  /// Forgets the fragments of a message that was received in slices: its announcement counts as a duplicate.
  mutating func dropUnannounced(_ name: MessageName) {
    guard let place = place(of: name.origin, UInt32(truncatingIfNeeded: name.sequence)),
      places[place]?.announcement == nil
    else { return }
    remove(place)
  }
}

extension Transfers {
  /// Returns a former neighbour that has a message of which the present ones have no more.
  func takeLostSource(_ routes: Routes) -> Endpoint? {
    for place in occupied {
      guard let transfer = places[place], transfer.search.hasLostSource, transfer.phase == .receiving,
        (routes.up - transfer.gone).allSatisfy({ Int(transfer.links[$0].held) <= transfer.received })
      else { continue }
      if let source = transfer.search.takeLostSource() { return source }
    }
    return nil
  }
}
