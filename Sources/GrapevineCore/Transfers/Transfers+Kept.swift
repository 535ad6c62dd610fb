// Complete messages, for the node to keep beyond the table and over a restart.

extension Transfer {
  /// Its bytes and its name; nil unless it is complete.
  var keptContent: KeptContent? {
    guard phase == .complete, let announcement, let store else { return nil }
    return KeptContent(
      head: head, sequence: announcement.sequence, isTagged: announcement.isTagged,
      sentAt: sentAt, content: store.content)
  }

  var sentAt: CoarseTime { (isOwn ? nil : announcement?.arrival.sentAt) ?? CoarseTime(startedAt) }
}

extension Transfers {
  /// The complete messages of the table, and those that have just left it.
  var completeContents: [KeptContent] { (retired ?? []) + places.compactMap { $0?.keptContent } }

  /// Completes an announced message with its content from a saved log, and returns whether it did.
  mutating func supply(
    _ kept: KeptContent, _ routes: Routes, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    guard let transfer = transfer((kept.head.origin, kept.sequence)), transfer.isAwaited,
      transfer.head == kept.head
    else { return false }
    release(transfer)
    guard allocate(transfer, content: kept.content) else {
      transfer.phase = .waiting
      return false
    }
    (transfer.phase, transfer.floor) = (.receiving, transfer.count)
    complete(transfer, routes, now: now, counters: &counters, into: &effects)
    return true
  }

  /// Whether a message of at most `limit` bytes began before `start`, and its fragments are still arriving.
  func isReceiving(atMost limit: Int, from start: Instant, now: Instant) -> Bool {
    places.contains { place in
      guard let transfer = place, transfer.isAwaited, transfer.startedAt <= start else { return false }
      // Chosen here: two waits for lost fragments. A stalled message must not withhold all other history.
      return Int(transfer.head.length) <= limit && now < transfer.lastNew + 2 * Path.longestWait
    }
  }

  /// The memory of the messages that nobody but late neighbours would miss.
  var onlyKeptBytes: Int {
    guard used > 0 else { return 0 }
    var bytes: Int = 0
    for case let transfer? in places where transfer.store != nil && Self.isOnlyKept(transfer) {
      bytes += TransferStore.bytes(transfer.head)
    }
    return bytes
  }

  /// Replaces the content of a list with those messages.
  func list(lingering list: inout LingeringContents) {
    list.removeAll()
    guard used > 0 else { return }
    for case let transfer? in places where transfer.store != nil && Self.isOnlyKept(transfer) {
      let name: MessageName = (transfer.head.origin, transfer.announcement?.sequence ?? .max)
      list.add(SendingOrder(name: name, sentAt: transfer.sentAt), bytes: TransferStore.bytes(transfer.head))
    }
  }

  /// The memory of those messages, and of those that a reader holds too and so has counted.
  var lendableBytes: Int {
    guard used > 0 else { return 0 }
    var bytes: Int = 0
    for case let transfer? in places {
      guard let isShared = transfer.store?.isShared(), isShared || Self.isOnlyKept(transfer) else { continue }
      bytes += TransferStore.bytes(transfer.head)
    }
    return bytes
  }

  var hasRetired: Bool { @inline(__always) get { retired?.isEmpty == false } }

  mutating func takeRetired() -> [KeptContent] {
    defer { retired?.removeAll() }
    return retired ?? []
  }
}
