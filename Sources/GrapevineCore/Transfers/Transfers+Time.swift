// Timed work for large messages: missing fragments are requested, silent parents replaced, and old messages
// forgotten.

extension Transfers {
  /// The silence after which another neighbour is asked: four times the time of a question, and more after each
  /// fruitless turn. The floor is chosen here: above the pauses of a busy machine. A round trip that was measured across
  /// a pause of this node can be very long, so several turns must fit into `patience`.
  func stallTime(_ transfer: Transfer, _ routes: Routes) -> Nanoseconds {
    let timeout = transfer.parent.map { routes.path($0).roundTrip.timeout } ?? longestTimeout(routes)
    // A node that passes on only complete messages keeps its children waiting for long.
    let base: Nanoseconds =
      ablations.contains(.pipelining) && transfer.received == 0 ? 120_000_000_000 : 250_000_000
    return transfer.search.turns.wait(
      timeout: max(base, min(4 * timeout, patience / 4)), limit: 2_000_000_000)
  }

  private func longestTimeout(_ routes: Routes) -> Nanoseconds {
    var longest: Nanoseconds = 0
    for slot in routes.up {
      longest = max(longest, routes.path(slot).roundTrip.timeout)
    }
    return longest
  }

  /// Time that a question for holes has before it is asked again.
  func questionTime(_ transfer: Transfer, _ routes: Routes) -> Nanoseconds {
    transfer.parent.map { routes.path($0).answerTime } ?? RoundTrip.leastTimeout
  }

  /// Does the work that is due.
  ///
  /// - Parameter didLose: Told the origin of each message that fails, and whether neighbours had evicted it.
  mutating func advance(
    _ routes: Routes, now: Instant, counters: inout Counters, into effects: inout Effects,
    sender: (UInt64) -> SenderOutlook, didLose: (UInt64, Bool) -> Void
  ) {
    admitWaiting(routes, now: now, counters: &counters, into: &effects)
    guard now >= nextCheck else { return }
    nextCheck = .never
    for place in occupied {
      guard let transfer = places[place] else { continue }
      if now >= transfer.checkAt {
        transfer.checkAt = .never
        let (wasAwaited, isEvicted): (Bool, Bool) = (transfer.isAwaited, transfer.isEvicted)
        if wasAwaited {
          transfer.search.sender = sender(transfer.head.origin)
          transfer.search.sender.age = transfer.sentAt.age(at: now)
        }
        check(transfer, place, routes, now: now, counters: &counters, into: &effects)
        if wasAwaited, transfer.phase == .ended { didLose(transfer.head.origin, isEvicted) }
      }
      if places[place] === transfer { nextCheck = min(nextCheck, transfer.checkAt) }
    }
  }

  private mutating func check(
    _ transfer: Transfer, _ place: Int, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    switch transfer.phase {
    case .waiting:
      if (routes.up - transfer.gone).isEmpty, isLost(transfer, routes, now: now) {
        fail(transfer, .unavailable, routes, now: now, counters: &counters, into: &effects)
      } else if allocate(transfer) {
        begin(transfer, routes, now: now)
        seek(transfer, routes, now: now)
      } else if now >= max(transfer.lastNew, progressAt) + patience {
        fail(transfer, .noMemory, routes, now: now, counters: &counters, into: &effects)
      } else {
        schedule(transfer, at: now + 250_000_000)
      }
    case .receiving:
      checkHoles(transfer, place, routes, now: now, counters: &counters, into: &effects)
    case .complete, .ended:
      if transfer.isUndelivered, !transfer.isHeldBack {
        deliver(transfer, counters: &counters, into: &effects)
      }
      // The last that did not have it may have disconnected.
      noteHandover(transfer, routes, now: now, counters: &counters, into: &effects)
      let isWaitedFor = transfer.isOwn && transfer.phase == .complete && !transfer.isHandedOver
      if transfer.phase == .complete { askFetchers(transfer, routes, now: now) }
      let isFetched = transfer.phase == .complete && !transfer.fetchers.isEmpty
      if isFetched { schedule(transfer, at: now + Self.askInterval) }
      // `didRelease` schedules it again.
      guard !transfer.isHeldBack else { return }
      if transfer.isUndelivered {
        schedule(transfer, at: now + 100_000_000)
      } else if now < transfer.endsAt {
        schedule(transfer, at: isWaitedFor ? min(transfer.endsAt, now + Self.askInterval) : transfer.endsAt)
      } else if !isFetched {
        // A message that was not handed over in all this time has failed.
        if isWaitedFor, let id = transfer.id {
          counters.transfersFailed &+= 1
          effects.transfers.append(.failed(id, .unavailable))
        }
        guard routes.keepsUnconfirmed, transfer.isOwn, !transfer.wasConfirmed, routes.up.isEmpty else {
          return remove(place)
        }
        // The cut may end. Until then the message is only kept, and makes room for later messages.
        didHandOver(transfer, now: now)
        schedule(transfer, at: transfer.endsAt)
      }
    }
  }

  private mutating func checkHoles(
    _ transfer: Transfer, _ place: Int, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let isComplete = transfer.received == transfer.count
    if transfer.announcement != nil { noteQueue(before: transfer) }
    // A message that nobody announces is not held for long.
    let giveUpAt: Instant =
      transfer.isAwaited
      ? lossRule.nextCheck(evidence(about: transfer, routes), now: now)
      : transfer.lastNew + min(patience, 10_000_000_000)
    guard now < giveUpAt, !isLost(transfer, routes, now: now) else {
      transfer.wasUnannounced = transfer.announcement == nil
      return fail(transfer, .unavailable, routes, now: now, counters: &counters, into: &effects)
    }
    guard !isComplete else { return schedule(transfer, at: giveUpAt) }
    leaveSlowSource(of: transfer, routes, now: now)
    let servedAt: Instant = lastService(of: transfer)
    let stallAt = servedAt + stallTime(transfer, routes)
    let hasLostParent = transfer.parent == nil && transfer.received > 0
    if now >= stallAt || hasLostParent && now >= transfer.askAt {
      seek(transfer, routes, now: now)
      // A WANT is a question too, so its receivers are asked only from the second turn on.
      let asked = transfer.search.turns.count > 1 ? [] : transfer.control.wants
      if transfer.isAwaited {
        ask(routes.up - transfer.gone - transfer.satisfied - asked, about: transfer, routes)
      }
      return schedule(transfer, at: min(giveUpAt, max(now + stallTime(transfer, routes), transfer.askAt)))
    }
    var next = min(stallAt, giveUpAt, sampleEnd(of: transfer, routes))
    // Fragments of a block do not count as missing while its parity may still arrive.
    let highest = transfer.highest
    let passed =
      transfer.isPushed
      ? transfer.count
      : transfer.hasParity ? highest / ErasureCode.blockLength * ErasureCode.blockLength : highest
    // Fragments behind the last one that arrived may still be on their way.
    let quietAt = servedAt + 2 * questionTime(transfer, routes)
    let isQuiet = transfer.received > 0 && now >= quietAt
    if transfer.floor < passed || isQuiet, let parent = transfer.parent {
      if now >= transfer.askAt {
        ask(transfer, parent, end: isQuiet ? transfer.count : passed, routes, now: now)
      }
      next = min(next, transfer.askAt)
    } else if transfer.received > 0 {
      next = min(next, quietAt)
    }
    schedule(transfer, at: max(next, now + 1_000_000))
  }

  /// Restarts the timeout of a transfer when others that it may be queued behind have received fragments.
  ///
  /// Neighbours answer requests for their oldest transfer first, so every older transfer counts. A newer transfer counts only if it began
  /// within one timeout of this transfer's last fragment. Otherwise a steady flow would keep a transfer alive that nobody supplies.
  /// Transfers without an announcement count too, because fragments may be far ahead of it.
  private func noteQueue(before transfer: Transfer) {
    for case let other? in places where !other.isOwn && other.received > 0 {
      guard other.isOlder(than: transfer) || other.startedAt < transfer.lastNew + patience else { continue }
      transfer.queuedAt = max(transfer.queuedAt, other.lastNew)
    }
  }
}

// Beginnings and ends.
extension Transfers {
  /// Begins a message of this node.
  ///
  /// - Returns: False when there is no memory or no index for it.
  mutating func start(
    _ content: LargeContent, _ announcement: Announcement, _ routes: Routes, now: Instant,
    counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    guard let place = add(announcement.head, isOwn: true, isAnnounced: true, now: now),
      let transfer = places[place]
    else {
      return false
    }
    guard allocate(transfer, content: content) else {
      remove(place)
      return false
    }
    transfer.announcement = announcement
    transfer.phase = .complete
    transfer.floor = transfer.count
    transfer.tree = routes.eager
    transfer.keep(for: routes.up, routes)
    keep(transfer, now: now)
    counters.transfersSent &+= 1
    markReady(place, on: transfer.targets(eager: routes.eager), routes)
    oweHave(transfer, routes.up - routes.eager, routes)
    schedule(transfer, at: now + Self.askInterval)
    guard !routes.up.isEmpty else {
      // There is nobody to hand it to.
      didHandOver(transfer, now: now)
      effects.transfers.append(
        .completed(
          TransferID(origin: MemberID(identity), sequence: announcement.sequence),
          bytes: Int(transfer.head.length)))
      return true
    }
    noteHandover(transfer, routes, now: now, counters: &counters, into: &effects)
    return true
  }

  /// How long a message is kept for late neighbours. Short ones use little memory, so they are still here when a part
  /// of the cluster reconnects that was cut off for a minute or two.
  func keepingTime(_ head: TransferHead) -> Nanoseconds {
    Int(head.length) <= Self.shortLength ? 4 * linger : linger
  }

  /// The bytes of a short one. Chosen here: all that are kept at a time use up to 1 MiB.
  private static var shortLength: Int { 16 << 10 }

  /// Keeps a message of this node for neighbours that do not have it yet.
  func keep(_ transfer: Transfer, now: Instant) {
    transfer.endsAt = now + max(transfer.isHandedOver ? keepingTime(transfer.head) : linger, patience)
  }

  /// All neighbours have a message of this node: it is kept like those of others.
  private func didHandOver(_ transfer: Transfer, now: Instant) {
    transfer.isHandedOver = true
    keep(transfer, now: now)
  }

  /// Whether a message of this length could begin now, after forgetting messages that are only kept.
  func hasRoom(for head: TransferHead) -> Bool {
    // Under a budget, own messages leave room for those of others.
    guard room == .max || head.origin != identity || isInShare(head) else { return false }
    var needed = used + TransferStore.bytes(head) - memory
    for case let other? in places where other.store != nil {
      if Self.isOnlyKept(other) || Self.isUnannounced(other) { needed -= TransferStore.bytes(other.head) }
    }
    return (needed <= 0 || used == 0) && hasPlace(for: head, isAnnounced: true)
  }

  /// All fragments are here.
  mutating func complete(
    _ transfer: Transfer, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard let announcement = transfer.announcement, let store = transfer.store else {
      // The announcement, with the right checksum, has not arrived yet.
      return schedule(transfer, at: now + 1_000_000_000)
    }
    guard store.content.checksum == announcement.checksum else {
      transfer.damage += 1
      guard transfer.damage < 2 else {
        return fail(transfer, .damaged, routes, now: now, counters: &counters, into: &effects)
      }
      counters.transfersDamaged &+= 1
      store.reset(transfer.head)
      (transfer.floor, transfer.highest) = (0, -1)
      for slot in 0..<transfer.links.count {
        transfer.links[slot].cursor = 0
        transfer.links[slot].blocks = 0
        transfer.links[slot].parityLeft = 0
      }
      transfer.askAt = now
      return schedule(transfer, at: now + stallTime(transfer, routes))
    }
    transfer.phase = .complete
    transfer.endsAt = now + keepingTime(transfer.head)
    store.rows = [:]
    counters.transfersReceived &+= 1
    oweHave(transfer, routes.up, routes)
    if let place = place(of: transfer) { markReady(place, on: transfer.targets(eager: routes.eager), routes) }
    effects.transfers.append(
      .completed(
        TransferID(origin: MemberID(transfer.head.origin), sequence: announcement.sequence),
        bytes: Int(transfer.head.length)))
    transfer.isUndelivered = true
    deliver(transfer, counters: &counters, into: &effects)
    schedule(transfer, at: now + (transfer.isUndelivered ? 100_000_000 : Self.askInterval))
    didMakeRoom(now: now)
  }

  /// Delivers a complete message to the application, if it has room.
  private mutating func deliver(
    _ transfer: Transfer, counters: inout Counters, into effects: inout Effects
  ) {
    guard let announcement = transfer.announcement, let store = transfer.store else { return }
    // One that nobody here wants ends there too.
    guard announcement.isPlain, deliversHistory || !announcement.arrival.traits.contains(.history) else {
      // A step may look at it again before the node has passed it on.
      guard !settled.contains(where: { $0.content === store.content }) else { return }
      return settled.append((announcement, store.content))
    }
    guard effects.deliveries.hasRoom(forLarge: store.content) else { return }
    effects.deliveries.append(
      store.content, origin: announcement.origin, sequence: announcement.sequence,
      isTagged: announcement.isTagged, hops: announcement.hops, announcement.arrival)
    transfer.isUndelivered = false
    counters.deliveries &+= 1
  }

  /// Schedules messages for which the application had no room.
  mutating func resumeDelivery(now: Instant) {
    for case let transfer? in places where transfer.isUndelivered && !transfer.isHeldBack {
      schedule(transfer, at: now)
    }
  }

  mutating func fail(
    _ transfer: Transfer, _ failure: TransferFailure, _ routes: Routes, now: Instant,
    counters: inout Counters,
    into effects: inout Effects
  ) {
    counters.transfersFailed &+= 1
    if let announcement = transfer.announcement {
      // A newcomer gets what its neighbours still have; the rest is no loss.
      let isHistory = announcement.arrival.traits.contains(.history) && transfer.received == 0
      if !isHistory || failure != .unavailable {
        report(failure, of: announcement, counters: &counters, into: &effects)
      }
    }
    end(transfer, nil, routes, now: now, counters: &counters, into: &effects)
  }

  /// Reports that a message of another member will not arrive: to those who follow transfers, and as a gap like any other.
  func report(
    _ failure: TransferFailure, of announcement: Announcement, counters: inout Counters,
    into effects: inout Effects
  ) {
    let (origin, sequence) = (MemberID(announcement.origin), announcement.sequence)
    effects.transfers.append(.failed(TransferID(origin: origin, sequence: sequence), failure))
    counters.messagesLost &+= 1
    effects.events.append(.gap(origin: origin, first: sequence, last: sequence, missing: 1))
    effects.missingContents?.append(
      MissingContent(
        id: MessageID(origin: origin, sequence: sequence), topic: announcement.topic,
        sentAt: announcement.arrival.sentAt, isLost: true))
  }

  /// Ends a transfer, and remembers it for a while.
  mutating func end(
    _ transfer: Transfer, _ update: TransferUpdate?, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    if !transfer.isOwn, transfer.phase != .complete || transfer.isUndelivered,
      let announcement = transfer.announcement
    {
      noteLost(transfer.id)
      lose(announcement)
    }
    release(transfer)
    transfer.phase = .ended
    transfer.isUndelivered = false
    transfer.isHeldBack = false
    transfer.endsAt = now + linger
    transfer.parent = nil
    transfer.control.cancelQuestions()
    // Neighbours that send it can stop, and those that hoped to get it from here learn that they will not.
    if !transfer.isOwn {
      oweHave(transfer, routes.up, routes)
      for slot in transfer.tree & routes.eager & routes.up {
        oweStop(transfer, slot, routes, now: now)
      }
    }
    schedule(transfer, at: transfer.endsAt)
    didMakeRoom(now: now)
    if let update { effects.transfers.append(update) }
  }

  /// Cancels a transfer here.
  ///
  /// - Returns: Whether there was anything to cancel.
  mutating func cancel(
    _ id: TransferID, _ routes: Routes, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    guard let place = place(of: id.origin.value, UInt32(truncatingIfNeeded: id.sequence)),
      let transfer = places[place], transfer.isCancellable
    else { return cancelWaiting(id, counters: &counters, into: &effects) }
    counters.transfersCancelled &+= 1
    end(transfer, .cancelled(id), routes, now: now, counters: &counters, into: &effects)
    return true
  }

  /// Notifies the application of progress, in steps of a hundredth.
  func tellProgress(_ transfer: Transfer, into effects: inout Effects) {
    let share = transfer.received * 100 / transfer.count
    guard share > transfer.told.hundredths, let id = transfer.id else { return }
    transfer.told.hundredths = share
    let total = Int(transfer.head.length)
    effects.transfers.append(
      .progress(id, held: min(total, transfer.received * transfer.head.size), total: total))
  }

  /// Notifies the application how far all neighbours are with a message of this node.
  func noteHandover(
    _ transfer: Transfer, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard transfer.isOwn, transfer.phase == .complete, !transfer.isHandedOver, let id = transfer.id else {
      return
    }
    var least = UInt32(truncatingIfNeeded: transfer.count)
    let rest = routes.up - routes.leftBehind - transfer.satisfied - transfer.gone
    guard !rest.isEmpty else {
      guard !routes.up.isEmpty else { return }
      didHandOver(transfer, now: now)
      return effects.transfers.append(.completed(id, bytes: Int(transfer.head.length)))
    }
    for slot in rest { least = min(least, transfer.links[slot].held) }
    let share = Int(least) * 100 / transfer.count
    guard share > transfer.told.hundredths else { return }
    transfer.told.hundredths = share
    effects.transfers.append(
      .progress(
        id, held: min(Int(transfer.head.length), Int(least) * transfer.head.size),
        total: Int(transfer.head.length)))
  }
}
