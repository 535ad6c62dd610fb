// Neighbours' messages about large messages.

extension Transfers {
  /// Reads the rest of a message about a transfer.
  ///
  /// - Parameter status: What the node knows of the message, in case the transfer is not in the table.
  /// - Returns: Whether it calls for an acknowledgement.
  mutating func onLinkMessage(
    _ kind: UInt8, _ head: TransferHead, from slot: Int, _ cursor: inout Cursor,
    status: TransferReply.Status,
    _ routes: Routes, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    let status = isRefused(head) && status == .unknown ? .gone : status
    switch kind {
    case MessageKind.fragment:
      let index = Int(try cursor.read(UInt32.self))
      guard index < head.count else { throw .outOfRange }
      let bytes = try cursor.readBytes(UInt64(head.size(of: index)))
      counters.fragmentsReceived &+= 1
      guard
        let transfer = try admit(
          head, from: slot, status: status, routes, now: now, counters: &counters, into: &effects)
      else { return true }
      onFragment(transfer, index, bytes, from: slot, routes, now: now, counters: &counters, into: &effects)
    case MessageKind.parity:
      let block = Int(try cursor.read(UInt32.self))
      let row = Int(try cursor.read(UInt8.self))
      guard block * ErasureCode.blockLength < head.count, row < ErasureCode.rowLimit else {
        throw .outOfRange
      }
      let bytes = try cursor.readBytes(UInt64(head.size))
      counters.parityReceived &+= 1
      guard
        let transfer = try admit(
          head, from: slot, status: status, routes, now: now, counters: &counters, into: &effects)
      else { return true }
      onParity(transfer, block, row, bytes, from: slot, routes, now: now, counters: &counters, into: &effects)
    case MessageKind.want:
      try onWant(head, from: slot, &cursor, routes, now: now)
      if status == .gone, place(of: head.origin, head.number) == nil { reply(status, about: head, to: slot) }
    case MessageKind.stop:
      guard let transfer = try known(head) else { return true }
      transfer.stopped.insert(slot)
      transfer.wanting.remove(slot)
      if let place = place(of: transfer) { forgetWants(slot, of: place) }
    case MessageKind.have:
      let held = try cursor.read(UInt32.self)
      let flags = try cursor.read(UInt8.self)
      guard Int(held) <= head.count else { throw .outOfRange }
      if flags & TransferHave.asks != 0, status != .unknown, place(of: head.origin, head.number) == nil {
        reply(status, about: head, to: slot)
      }
      if flags & TransferHave.asks != 0, held == 0 { noteQuestion(about: head, from: slot, now: now) }
      try onHave(
        head, held: held, flags: flags, from: slot, routes, now: now, counters: &counters, into: &effects)
    default: throw .unknownKind
    }
    return true
  }

  /// The transfer of a head; nil when it is not known.
  private mutating func known(_ head: TransferHead) throws(DecodeError) -> Transfer? {
    guard let place = place(of: head.origin, head.number), let transfer = places[place] else { return nil }
    guard transfer.head == head else { throw .outOfRange }
    return transfer
  }

  /// Returns the transfer that a fragment belongs to, which may be the first of it; nil when it is refused.
  private mutating func admit(
    _ head: TransferHead, from slot: Int, status: TransferReply.Status, _ routes: Routes, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Transfer? {
    if let transfer = try known(head) {
      guard transfer.phase == .waiting else { return transfer }
      guard allocate(transfer) else {
        oweStop(transfer, slot, routes, now: now)
        return nil
      }
      begin(transfer, routes, now: now)
      return transfer
    }
    guard status == .unknown, head.origin != identity,
      let place = add(head, isOwn: false, isAnnounced: false, now: now),
      let transfer = places[place]
    else {
      counters.fragmentsUnwanted &+= 1
      reply(head.origin == identity && status == .gone ? .unknown : status, about: head, to: slot)
      return nil
    }
    guard allocate(transfer) else {
      remove(place)
      counters.fragmentsUnwanted &+= 1
      reply(.unknown, about: head, to: slot)
      return nil
    }
    begin(transfer, routes, now: now)
    return transfer
  }

  /// Whether no message like it is ever accepted here.
  private func isRefused(_ head: TransferHead) -> Bool { !isEnabled || Int(head.length) > limit }

  /// Schedules the answer about a transfer that is not in the table.
  private mutating func reply(_ status: TransferReply.Status, about head: TransferHead, to slot: Int) {
    let wants = self.wants ?? WantTable(slots: slots)
    self.wants = wants
    refusing.insert(slot)
    guard !wants.replies.contains(on: slot, where: { $0.head == head && $0.status == status }) else { return }
    wants.replies.append(TransferReply(head: head, status: status), on: slot)
  }

  /// Starts to receive the fragments of a transfer that has memory.
  mutating func begin(_ transfer: Transfer, _ routes: Routes, now: Instant) {
    transfer.phase = .receiving
    (transfer.receivingSince, transfer.lastNew) = (now, now)
    transfer.tree |= routes.eager
    transfer.keep(for: routes.up, routes)
    // Neighbours off the tree hear that it can be had here too.
    oweHave(transfer, routes.up - routes.eager, routes)
    schedule(transfer, at: now + stallTime(transfer, routes))
  }

  private mutating func onFragment(
    _ transfer: Transfer, _ index: Int, _ bytes: UnsafeRawBufferPointer, from slot: Int, _ routes: Routes,
    now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    guard transfer.phase == .receiving, let store = transfer.store else {
      counters.fragmentsUnwanted &+= 1
      return oweStop(transfer, slot, routes, now: now)
    }
    guard !store.has(index) else {
      counters.fragmentsDuplicate &+= 1
      // The parent sends a fragment twice when it was asked for twice.
      if transfer.parent != slot { oweStop(transfer, slot, routes, now: now) }
      return
    }
    if let source = bytes.baseAddress {
      store.pointer(transfer.head, index).copyMemory(from: source, byteCount: bytes.count)
    }
    if transfer.parent == nil { transfer.parent = slot }
    // The STOP to a slow parent may have been lost.
    if transfer.search.isSwitching, transfer.parent != slot { oweStop(transfer, slot, routes, now: now) }
    take(transfer, store, index, source: UInt8(truncatingIfNeeded: slot), routes)
    if transfer.search.sample == nil, transfer.parent == slot, !transfer.search.isSwitching {
      transfer.search.sample = (now, store.count)
      schedule(transfer, at: sampleEnd(of: transfer, routes))
    }
    if index > transfer.highest { transfer.highest = index }
    if index == transfer.search.lastOfTruncatedWant { transfer.askAt = now }
    (transfer.lastNew, progressAt) = (now, now)
    if transfer.search.turns.count > 0 { (transfer.search.turns, transfer.search.tried) = (Retry(), []) }
    let block = index / ErasureCode.blockLength
    if store.rowCount > 0, store.missing[block] > 0 {
      recover(transfer, store, block, routes, counters: &counters)
    }
    didTake(transfer, routes, now: now, counters: &counters, into: &effects)
  }

  /// Records a fragment that was stored, so that it is sent to others.
  private func take(
    _ transfer: Transfer, _ store: TransferStore, _ index: Int, source: UInt8, _ routes: Routes
  ) {
    if store.note(index, source: source), store.rowCount > 0 {
      let rows = store.rows.removeValue(forKey: UInt32(index / ErasureCode.blockLength))
      store.rowCount -= rows?.count ?? 0
    }
    guard let place = place(of: transfer) else { return }
    markReady(place, on: transfer.targets(eager: routes.eager), routes)
  }

  /// Checks whether the message is complete, which fragments are missing, and which neighbours must be notified.
  private mutating func didTake(
    _ transfer: Transfer, _ routes: Routes, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    transfer.raiseFloor()
    if transfer.received == transfer.count {
      return complete(transfer, routes, now: now, counters: &counters, into: &effects)
    }
    tellProgress(transfer, into: &effects)
    let sixteenths = transfer.received * 16 / transfer.count
    if sixteenths > transfer.told.sixteenths, let parent = transfer.parent {
      transfer.told.sixteenths = sixteenths
      oweHave(transfer, SlotSet(parent), routes)
    }
    guard transfer.floor < transfer.highest else { return }
    var grace = Self.leastHoleGrace
    if let parent = transfer.parent { grace = holeGrace(parent, routes) }
    let at = max(now + grace, transfer.askAt)
    if transfer.checkAt > at { schedule(transfer, at: at) }
  }

  /// How long a hole may be a fragment that is late: longer on a long way, where datagrams overtake each other by more.
  private func holeGrace(_ slot: Int, _ routes: Routes) -> Nanoseconds {
    max(Self.leastHoleGrace, routes.path(slot).roundTrip.reordering)
  }

  /// Its floor. Chosen here: `Configuration.reorderGrace`.
  private static var leastHoleGrace: Nanoseconds { 5_000_000 }

  private mutating func onParity(
    _ transfer: Transfer, _ block: Int, _ row: Int, _ bytes: UnsafeRawBufferPointer, from slot: Int,
    _ routes: Routes, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard transfer.phase == .receiving, let store = transfer.store else {
      counters.fragmentsUnwanted &+= 1
      return oweStop(transfer, slot, routes, now: now)
    }
    transfer.hasParity = true
    let key = UInt32(truncatingIfNeeded: block)
    let rows = store.rows[key]
    guard store.missing[block] > 0, !(rows ?? []).contains(where: { $0.number == row }),
      store.rowCount < Self.rowsLimit(transfer)
    else { return }
    guard (rows?.count ?? 0) < ErasureCode.usedLimit else {
      counters.fragmentsUnwanted &+= 1
      return
    }
    store.rows[key, default: []].append(
      TransferStore.Row(number: UInt8(truncatingIfNeeded: row), bytes: Array(bytes)))
    store.rowCount += 1
    guard recover(transfer, store, block, from: UInt8(truncatingIfNeeded: slot), routes, counters: &counters)
    else {
      return
    }
    if transfer.parent == nil { transfer.parent = slot }
    transfer.lastNew = now
    didTake(transfer, routes, now: now, counters: &counters, into: &effects)
  }

  /// Rows held at most: an eighth of the fragments, and enough for one block.
  private static func rowsLimit(_ transfer: Transfer) -> Int {
    max(ErasureCode.rowLimit, transfer.count / 8)
  }

  /// Computes the missing fragments of a block from its rows, if these suffice.
  ///
  /// - Parameter source: The neighbour that is known to have all of the block: it gets none of them.
  @discardableResult
  private func recover(
    _ transfer: Transfer, _ store: TransferStore, _ block: Int, from source: UInt8 = TransferStore.ownSource,
    _ routes: Routes, counters: inout Counters
  ) -> Bool {
    let key = UInt32(truncatingIfNeeded: block)
    let order = Int(store.missing[block])
    guard order > 0, let rows = store.rows[key], rows.count >= order else { return false }
    for index in ErasureCode.recover(rows.prefix(order), block: block, of: transfer.head, in: store) {
      take(transfer, store, index, source: source, routes)
      counters.fragmentsRecovered &+= 1
    }
    return true
  }
}

// Control messages from neighbours.
extension Transfers {
  private mutating func onWant(
    _ head: TransferHead, from slot: Int, _ cursor: inout Cursor, _ routes: Routes, now: Instant
  ) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    guard count <= 32 else { throw .outOfRange }
    let bit = SlotSet(slot)
    let transfer = try known(head)
    let isPaid = peers[slot].questions.pay(interval: 2_000_000, burst: 64, now: now)
    if let transfer, isPaid {
      if !transfer.targets(eager: routes.eager).contains(slot) {
        transfer.links[slot].cursor = UInt32(truncatingIfNeeded: transfer.received)
        transfer.links[slot].blocks = UInt32(truncatingIfNeeded: transfer.store?.finishedCount ?? 0)
      }
      transfer.wanting.insert(slot)
      transfer.keep(for: bit, routes)
      if transfer.phase == .complete { schedule(transfer, at: now + Self.askInterval) }
      transfer.stopped.remove(slot)
      transfer.satisfied.remove(slot)
      transfer.gone.remove(slot)
      // The neighbour that asks may not know how few fragments are here.
      oweHave(transfer, bit, routes)
    }
    let place = place(of: head.origin, head.number)
    if isPaid, let place {
      // The request replaces earlier requests as far as it reaches. A request for holes leaves the later fragments queued.
      var (ahead, reach): (Cursor, UInt64) = (cursor, 0)
      for _ in 0..<2 * count { reach += try ahead.readVariable(in: 0...UInt64(UInt32.max)) }
      forgetWants(slot, of: place, below: UInt32(clamping: reach))
    }
    let wants = self.wants ?? WantTable(slots: slots)
    if place != nil { self.wants = wants }
    var position: UInt64 = 0
    for _ in 0..<count {
      let first = position + (try cursor.readVariable(in: 0...UInt64(UInt32.max)))
      let length = try cursor.readVariable(in: 1...UInt64(UInt32.max))
      guard first + length <= UInt64(head.count) else { throw .outOfRange }
      position = first + length
      guard isPaid, let place, let transfer else { continue }
      let range = WantedRange(
        place: UInt32(place), next: UInt32(truncatingIfNeeded: first),
        end: UInt32(truncatingIfNeeded: position), pushed: transfer.links[slot].cursor)
      // The oldest transfer first, so that later ones cannot keep it waiting.
      wants.ranges.insert(range, on: slot) {
        $0.place == range.place ? $0.next > range.next : places[Int($0.place)].map(transfer.isOlder) ?? true
      }
    }
    if let place, isPaid { markReady(place, on: bit, routes) }
  }

  private mutating func onHave(
    _ head: TransferHead, held: UInt32, flags: UInt8, from slot: Int, _ routes: Routes, now: Instant,
    counters: inout Counters,
    into effects: inout Effects
  ) throws(DecodeError) {
    guard let transfer = try known(head) else { return }
    let bit = SlotSet(slot)
    if flags & TransferHave.asks != 0, peers[slot].questions.pay(interval: 2_000_000, burst: 64, now: now) {
      oweHave(transfer, bit, routes)
    }
    transfer.answered.insert(slot)
    let isFetching: Bool = flags & TransferHave.isExpected != 0
    transfer.search.fetching = isFetching ? transfer.search.fetching | bit : transfer.search.fetching - bit
    // Before the first stall, the neighbour may not have heard from its own neighbours yet.
    let denies: Bool = Int(held) <= transfer.received && !isFetching && transfer.search.turns.count > 0
    transfer.links[slot].deniedAt = denies ? now : Instant()
    if flags & TransferHave.isGone != 0 {
      if transfer.fetchers.contains(slot) { didProgress(slot, with: transfer, now: now) }
      transfer.gone.insert(slot)
      if transfer.parent == slot, transfer.phase == .receiving {
        transfer.parent = nil
        transfer.askAt = now
        schedule(transfer, at: now)
      }
    } else {
      transfer.gone.remove(slot)
      if held > transfer.links[slot].held {
        transfer.links[slot].held = held
        didProgress(slot, with: transfer, now: now)
        if transfer.isOwn, transfer.phase == .complete { keep(transfer, now: now) }
      }
      // Nobody pushes it any more, so the first neighbour that has some of it is asked.
      if held > 0, transfer.phase == .receiving, transfer.parent == nil, transfer.needsRequest {
        seek(transfer, routes, now: now)
      }
      if flags & TransferHave.isPushed != 0, transfer.phase == .receiving, transfer.parent == slot {
        transfer.isPushed = true
        transfer.askAt = max(transfer.askAt, now + holeGrace(slot, routes))
        schedule(transfer, at: transfer.askAt)
      }
      if Int(held) == head.count {
        transfer.wasConfirmed = true
        transfer.satisfied.insert(slot)
        if let place = place(of: transfer) { forgetWants(slot, of: place) }
      }
    }
    if isLost(transfer, routes, now: now) { schedule(transfer, at: now) }
    noteHandover(transfer, routes, now: now, counters: &counters, into: &effects)
    if Self.isOnlyKept(transfer) { didMakeRoom(now: now) }
  }
}
