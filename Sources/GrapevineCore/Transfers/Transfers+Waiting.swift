// The large messages that a neighbour lacks, for `NeighbourWaits`.

extension Transfers {
  /// Returns the large messages that a neighbour lacks, if they count as large arrears. Chosen here: an eighth of an origin's entries,
  /// or of the memory.
  func arrears(of slot: Int, _ routes: Routes) -> Arrears? {
    var (newest, count, bytes): (Transfer?, Int, Int) = (nil, 0, 0)
    for place in occupied {
      guard let transfer = places[place], Self.lacks(transfer, on: slot, routes) else { continue }
      (count, bytes) = (count + 1, bytes + Int(transfer.head.length))
      if newest?.isOlder(than: transfer) != false { newest = transfer }
    }
    guard count >= Self.originLimit / 8 || bytes >= min(memory, room) / 8, let id = newest?.id else {
      return nil
    }
    return Arrears(newest: (id.origin.value, id.sequence), isLarge: true)
  }

  /// Whether this node has itself been receiving a message of a third member for some time, and still is. Chosen here: a silence five times
  /// as long ends that.
  func isReceiving(for time: Nanoseconds, besides peer: UInt64, now: Instant) -> Bool {
    occupied.contains { place in
      guard let transfer = places[place], transfer.phase == .receiving, transfer.head.origin != peer else {
        return false
      }
      return transfer.lastNew.since(transfer.receivingSince) >= time && now.since(transfer.lastNew) < 5 * time
    }
  }

  /// Whether a neighbour lacks the content of a message.
  func lacks(_ name: MessageName, on slot: Int, _ routes: Routes) -> Bool {
    transfer(name).map { Self.lacks($0, on: slot, routes) } ?? false
  }

  /// Asks a neighbour how much of a message it has, if that is a large one.
  func ask(_ slot: Int, about name: MessageName, _ routes: Routes) {
    if let transfer = transfer(name) { ask(SlotSet(slot), about: transfer, routes) }
  }

  /// Stops keeping messages for the neighbours that are left behind.
  mutating func leaveBehind(_ routes: Routes, now: Instant) {
    for case let transfer? in places {
      transfer.keep(for: [], routes)
      if transfer.isOwn { schedule(transfer, at: now) }
    }
    didMakeRoom(now: now)
  }

  private static func lacks(_ transfer: Transfer, on slot: Int, _ routes: Routes) -> Bool {
    guard transfer.phase == .complete, !(transfer.satisfied | transfer.gone).contains(slot) else {
      return false
    }
    return routes.leftBehind.contains(slot)
      ? transfer.startedAt >= routes.upSince(slot) : transfer.audience.contains(slot)
  }

  /// Returns the transfer of a message, if it is in the table.
  func transfer(_ name: MessageName) -> Transfer? {
    let number: UInt32 = UInt32(truncatingIfNeeded: name.sequence)
    return occupied.first { places[$0]?.head.origin == name.origin && places[$0]?.head.number == number }
      .flatMap { places[$0] }
  }
}
