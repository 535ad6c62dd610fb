// Large messages with a topic or an order: when they are delivered is decided elsewhere.

extension Transfers {
  /// Records that a message will not arrive; only those with a topic or an order are asked about.
  mutating func lose(_ announcement: Announcement) {
    guard !announcement.isPlain, !announcement.isWithdrawal else { return }
    settled.append((announcement, nil))
  }

  /// Records that a complete message was accepted for ordering: it waits for others, or was delivered already.
  mutating func didPassToOrder(_ announcement: Announcement) {
    guard let place = place(of: announcement.origin, announcement.head.number),
      let transfer = places[place], transfer.isUndelivered
    else { return }
    transfer.isHeldBack = true
    heldBack.insert(place)
  }

  /// Returns the name of a message that was accepted and may wait for others; nil for one that nobody here wants.
  func heldMessage(_ place: Int) -> MessageName? {
    guard let transfer = places[place], transfer.isHeldBack, let id = transfer.id,
      transfer.announcement?.isPassedOver == false
    else { return nil }
    return (id.origin.value, id.sequence)
  }

  /// Such a message was delivered, or nobody wants it any more.
  mutating func didRelease(_ place: Int, now: Instant) {
    heldBack.remove(place)
    guard let transfer = places[place], transfer.isHeldBack else { return }
    (transfer.isUndelivered, transfer.isHeldBack) = (false, false)
    schedule(transfer, at: max(now, transfer.endsAt))
    didMakeRoom(now: now)
  }
}
