// Output on a link: control messages, requested fragments, pushed fragments, parity.

/// The flags of HAVE.
enum TransferHave {
  /// The sender wants to hear the same of the receiver.
  static let asks: UInt8 = 1
  /// The sender has dropped the message.
  static let isGone: UInt8 = 2
  /// The sender has sent all of it on this link, including the requested fragments.
  static let isPushed: UInt8 = 4
  /// Another neighbour of the sender has all of it, and the sender is fetching it.
  static let isExpected: UInt8 = 8
  /// The bytes of a HAVE.
  static let byteCount = 1 + TransferHead.byteCount + 4 + 1
}

extension Transfers {
  /// Whether control messages are pending on a link.
  @inline(__always)
  func owesControl(_ slot: Int) -> Bool {
    refusing.contains(slot) || !occupied.isEmpty && !peers[slot].controlDue.isEmpty
  }

  /// Whether fragments may be pending on a link.
  @inline(__always)
  func hasFragments(_ slot: Int) -> Bool {
    !occupied.isEmpty && (!peers[slot].ready.isEmpty || hasRequests(slot))
  }

  /// Whether a neighbour has requested fragments that were not sent yet.
  @inline(__always)
  func hasRequests(_ slot: Int) -> Bool { wants?.ranges.isEmpty(slot) == false }

  /// Writes the pending control messages of a link, as many as fit.
  ///
  /// - Returns: Whether any was written: they are to be acknowledged.
  mutating func writeControl(_ slot: Int, to writer: inout Writer, counters: inout Counters) -> Bool {
    let start = writer.count
    if refusing.contains(slot) { writeReplies(slot, to: &writer) }
    for place in peers[slot].controlDue {
      guard let transfer = places[place] else { continue }
      if transfer.control.stops.contains(slot) {
        guard writer.remaining >= 1 + TransferHead.byteCount else { break }
        transfer.control.didSendStop(on: slot)
        transfer.head.write(MessageKind.stop, to: &writer)
      }
      if transfer.control.hasHave(slot) {
        guard writer.remaining >= TransferHave.byteCount else { break }
        let asks: Bool = transfer.control.takeHave(for: slot)
        transfer.head.write(MessageKind.have, to: &writer)
        // A message without an announcement cannot be delivered. It counts as incomplete, and when it was ended, as
        // not dropped.
        let isAnnounced = transfer.announcement != nil
        let most = isAnnounced ? transfer.count : transfer.count - 1
        writer.write(UInt32(truncatingIfNeeded: min(transfer.received, most)))
        let expected: UInt8 =
          transfer.isAwaited && !(transfer.satisfied - transfer.gone - SlotSet(slot)).isEmpty
          ? TransferHave.isExpected : 0
        // The neighbour would otherwise take requested fragments that are still on their way for lost, and request them again.
        let isServing: Bool =
          wants?.ranges.contains(on: slot) { Int($0.place) == place && $0.next < $0.end } ?? false
        let isPushed: Bool =
          Int(transfer.links[slot].cursor) == transfer.count && transfer.phase == .complete && !isServing
        writer.write(
          (asks ? TransferHave.asks : 0)
            | (transfer.phase == .ended && !transfer.wasUnannounced ? TransferHave.isGone : 0)
            | (isPushed ? TransferHave.isPushed : 0) | expected)
      }
      if transfer.control.wants.contains(slot) {
        guard writer.remaining >= 1 + TransferHead.byteCount + 1 + 10 else { break }
        transfer.control.didSendWant(on: slot)
        writeWant(transfer, to: &writer)
        counters.transferRequests &+= 1
      }
      peers[slot].controlDue.remove(place)
    }
    return writer.count > start
  }

  /// Writes a STOP for each transfer that is not in the table, and a HAVE where it will not be.
  private mutating func writeReplies(_ slot: Int, to writer: inout Writer) {
    while let wants, !wants.replies.isEmpty(slot) {
      guard writer.remaining >= 1 + TransferHead.byteCount + TransferHave.byteCount else { return }
      let reply = wants.replies[first: slot]
      wants.replies.removeFirst(on: slot)
      reply.head.write(MessageKind.stop, to: &writer)
      guard reply.status != .unknown else { continue }
      reply.head.write(MessageKind.have, to: &writer)
      writer.write(UInt32(reply.status == .logged ? reply.head.count : 0))
      writer.write(reply.status == .logged ? 0 : TransferHave.isGone)
    }
    refusing.remove(slot)
  }

  /// Asks for missing fragments, as far as the request fits.
  private func writeWant(_ transfer: Transfer, to writer: inout Writer) {
    transfer.head.write(MessageKind.want, to: &writer)
    let countAt = writer.count
    writer.write(UInt8(0))
    guard let store = transfer.store else { return }
    var count: UInt8 = 0
    var position = 0
    var index = transfer.floor
    let end = min(transfer.wantEnd, transfer.count)
    while index < end, count < 32, writer.remaining >= 10 {
      guard !store.has(index) else {
        index += 1
        continue
      }
      let first = index
      while index < end, !store.has(index) { index += 1 }
      writer.writeVariable(UInt64(first - position))
      writer.writeVariable(UInt64(index - first))
      position = index
      count += 1
    }
    writer.overwrite(at: countAt, with: count)
    transfer.search.lastOfTruncatedWant = index < end ? position - 1 : nil
  }

  /// Writes one fragment, or one row of parity, if there is any and it fits.
  ///
  /// - Returns: Whether one was written.
  mutating func writeFragment(
    _ slot: Int, to writer: inout Writer, _ routes: Routes, now: Instant, counters: inout Counters
  ) -> Bool {
    // Nothing that is not longer than a head fits beside much else.
    guard writer.remaining >= 1 + TransferHead.byteCount + 5 else { return false }
    let isEmpty = writer.count <= Frame.linkHeader
    switch writeWanted(slot, to: &writer, routes, now: now, counters: &counters) {
    case .written: return true
    case .full:
      if isEmpty { wants?.ranges.removeAll(on: slot) }
      return false
    case .none: break
    }
    // Transfers are served in turn.
    let earlier = SlotSet.below(Int(peers[slot].turn))
    var rest = peers[slot].ready
    while let place = (rest - earlier).first ?? rest.first {
      rest.remove(place)
      switch push(place, slot, to: &writer, routes, now: now, counters: &counters) {
      case .written:
        peers[slot].turn = UInt8((place + 1) % Self.capacity)
        return true
      case .full where !isEmpty: return false
      case .full:
        // It is longer than any datagram of ours: somebody else must pass it on.
        places[place]?.stopped.insert(slot)
        peers[slot].ready.remove(place)
      case .none: peers[slot].ready.remove(place)
      }
    }
    return false
  }

  private enum Outcome { case written, full, none }

  private func writeWanted(
    _ slot: Int, to writer: inout Writer, _ routes: Routes, now: Instant, counters: inout Counters
  ) -> Outcome {
    guard let wants else { return .none }
    var looked = 0
    while !wants.ranges.isEmpty(slot), looked < Self.lookupsPerDatagram {
      let range = wants.ranges[first: slot]
      looked += 1
      if range.next < range.end, let transfer = places[Int(range.place)], let store = transfer.store {
        let index = Int(range.next)
        let position = index < transfer.count ? store.positions[index] : 0
        if position > transfer.links[slot].cursor {
          // A requested fragment that has not been pushed yet must not wait behind the repairs of newer messages.
          let outcome: Outcome = push(
            Int(range.place), slot, to: &writer, routes, now: now, counters: &counters)
          guard outcome == .none else { return outcome }
        } else if position != 0, position <= range.pushed {
          guard write(transfer, store, index, to: &writer) else { return .full }
          wants.ranges[first: slot].next += 1
          noteServed(transfer, now: now)
          counters.fragmentsSent &+= 1
          counters.fragmentsRepaired &+= 1
          return .written
        }
        wants.ranges[first: slot].next += 1
      } else {
        wants.ranges.removeFirst(on: slot)
      }
    }
    return .none
  }

  /// Fragments looked up for one datagram at most. This bounds the work that a request can cause.
  private static var lookupsPerDatagram: Int { 1_024 }

  private func write(_ transfer: Transfer, _ store: TransferStore, _ index: Int, to writer: inout Writer)
    -> Bool
  {
    let length = transfer.head.size(of: index)
    guard writer.remaining >= 1 + TransferHead.byteCount + 4 + length else { return false }
    transfer.head.write(MessageKind.fragment, to: &writer)
    writer.write(UInt32(truncatingIfNeeded: index))
    writer.write(UnsafeRawBufferPointer(start: store.pointer(transfer.head, index), count: length))
    return true
  }

  private func push(
    _ place: Int, _ slot: Int, to writer: inout Writer, _ routes: Routes, now: Instant,
    counters: inout Counters
  ) -> Outcome {
    guard let transfer = places[place], let store = transfer.store,
      transfer.targets(eager: routes.eager).contains(slot)
    else { return .none }
    if ablations.contains(.pipelining), transfer.phase != .complete { return .none }
    while true {
      if transfer.links[slot].parityLeft == 0 { considerParity(transfer, store, slot, routes) }
      if transfer.links[slot].parityLeft > 0 {
        guard writeParity(transfer, store, slot, to: &writer, counters: &counters) else { return .full }
        return .written
      }
      let cursor = Int(transfer.links[slot].cursor)
      guard cursor < store.count else { return .none }
      let (index, source) = store.arrival(cursor)
      if Int(source) != slot {
        guard write(transfer, store, index, to: &writer) else { return .full }
        transfer.links[slot].cursor += 1
        // The end is announced, so that lost fragments are requested at once.
        if cursor + 1 == transfer.count { oweHave(transfer, SlotSet(slot), routes) }
        noteServed(transfer, now: now)
        counters.fragmentsSent &+= 1
        return .written
      }
      transfer.links[slot].cursor += 1
    }
  }

  /// Schedules parity for a block once all of it has been sent on a link that loses frames.
  private func considerParity(_ transfer: Transfer, _ store: TransferStore, _ slot: Int, _ routes: Routes) {
    while Int(transfer.links[slot].blocks) < store.finishedCount {
      let finished = store.finishedBlock(Int(transfer.links[slot].blocks))
      guard finished.position <= transfer.links[slot].cursor else { return }
      transfer.links[slot].blocks += 1
      let fragments = min(
        ErasureCode.blockLength, transfer.count - Int(finished.block) * ErasureCode.blockLength)
      let rows =
        ablations.contains(.parity)
        ? 0 : Self.parityRows(lossShare: routes.lossShare(slot), fragments: fragments)
      guard rows > 0 else { continue }
      transfer.links[slot].parityBlock = finished.block
      transfer.links[slot].parityLeft = UInt8(rows)
      // Different senders begin with different rows, so that those of two add up.
      transfer.links[slot].parityRow = UInt8(truncatingIfNeeded: identity & 63)
      return
    }
  }

  /// Rows of parity for a block: the losses to expect of its fragments, and one and a half times their deviation.
  /// None below one frame in 500 or for less than half a row, where asking costs less: on a long way, frames that overtake
  /// each other look like a few losses.
  static func parityRows(lossShare: UInt32, fragments: Int = ErasureCode.blockLength) -> Int {
    guard lossShare >= 131 else { return 0 }
    let expected = Double(lossShare) / 65_536 * Double(fragments)
    let rows = expected + 1.5 * expected.squareRoot()
    return rows < 0.5 ? 0 : min(ErasureCode.usedLimit, Int(rows.rounded(.up)))
  }

  private func writeParity(
    _ transfer: Transfer, _ store: TransferStore, _ slot: Int, to writer: inout Writer,
    counters: inout Counters
  ) -> Bool {
    let width = transfer.head.size
    guard writer.remaining >= 1 + TransferHead.byteCount + 5 + width else { return false }
    let link = transfer.links[slot]
    let row = Int(link.parityRow) % ErasureCode.rowLimit
    transfer.head.write(MessageKind.parity, to: &writer)
    writer.write(link.parityBlock)
    writer.write(UInt8(truncatingIfNeeded: row))
    ErasureCode.writeRow(
      row, block: Int(link.parityBlock), of: transfer.head, in: store, to: writer.skip(width))
    transfer.links[slot].parityRow = UInt8((row + 1) % ErasureCode.rowLimit)
    transfer.links[slot].parityLeft -= 1
    counters.paritySent &+= 1
    return true
  }

  /// A transfer that still serves neighbours is not forgotten; one of this node only when a neighbour reports
  /// progress.
  private func noteServed(_ transfer: Transfer, now: Instant) {
    if transfer.phase == .complete, !transfer.isOwn { transfer.endsAt = now + keepingTime(transfer.head) }
  }
}
