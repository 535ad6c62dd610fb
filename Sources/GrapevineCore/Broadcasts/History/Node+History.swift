// Skips the history that a newcomer does not wait for, and exchanges copies of it with neighbours.

// Skipping.
extension Node {
  /// Whether streams begin at their starts, and their history arrives as a copy.
  var beginsAtStarts: Bool {
    broadcasts.store.budget != nil && !(configuration.deliversHistory && configuration.waitsForHistory)
  }

  /// Skips the history of a stream that is not to be requested, after a neighbour's digest of it.
  @inline(never)
  mutating func limitHistory(
    of place: Int, after entry: DigestEntry, from slot: Int, now: Instant, into effects: inout Effects
  ) {
    let isCopied: Bool = beginsAtStarts && history.isAllowed(now: now)
    // The neighbours' histories move on with new messages. A member that has begun to fetch must not follow, or it would leave a hole.
    let isFetching: Bool = broadcasts.streams[place].floor > broadcasts.streams[place].settled.skipped
    guard isCopied || !isFetching || broadcasts.past.isReturning else { return }
    var cut: UInt64 = broadcasts.store.budget == nil ? entry.history.ofLog : entry.history.ofBudget
    // Members receive messages in different orders. Following all their cuts would leave only what their histories have in common.
    for first in broadcasts.past.firstLinks - SlotSet(slot)
    where !isCopied && broadcasts.streams[place, on: first].floor > 0 {
      cut = min(cut, broadcasts.streams[place, on: first].low &- 1)
    }
    // This neighbour may be ahead of the copy's supplier. The messages between the two are requested, not skipped.
    let last: UInt64 = isCopied && !history.hasRequestedCopy ? entry.floor : min(cut, entry.floor)
    // All that a newcomer hears of before it has joined will be history.
    if broadcasts.past.isNewcomer { broadcasts.streams.raiseStart(of: place, to: last) }
    // An earlier run may have delivered any of the skipped messages, and this run those behind a hole.
    let replays: Bool = isCopied && configuration.deliversHistory && !broadcasts.past.isReturning
    let held: [ClosedRange<UInt64>] =
      replays ? broadcasts.ranges(of: broadcasts.streams[place], at: place) : []
    guard let skipped = broadcasts.skipHistory(through: last, of: place, links, now: now)
    else { return }
    for range in RangeSet(Range(skipped.range)).subtracting(RangeSet(held.map { Range($0) })).ranges
    where replays {
      history.replay.didSkip(ClosedRange(range), of: entry.origin)
    }
    order.didGiveUp(
      skipped, broadcasts.streams, incomplete: broadcasts.recovery.places, counters: &counters, into: &effects
    )
  }

  /// Schedules a copy of the history if a neighbour's digest shows older messages than are kept here.
  @inline(__always)
  mutating func considerCopy(of place: Int, after entry: DigestEntry, from slot: Int, now: Instant) {
    guard broadcasts.store.budget != nil, history.isAllowed(now: now),
      beginsAtStarts || broadcasts.past.isReturning,
      entry.low < broadcasts.store[place].departed.unkeptHigh,
      broadcasts.store[place].departed.unkeptHigh <= entry.floor
    else { return }
    // The digests of its other streams come first.
    history.schedule(at: now + broadcasts.digests.pace.answerTime(slot, links, now: now) / 2)
  }
}

// Copies.
extension Node {
  /// The memory for a copy, which its receiver has twice for a moment.
  private var copyRoom: Int { max(0, freeMemory ?? .max) / 2 }

  private func pieceTimeout(_ slot: Int, now: Instant) -> Nanoseconds {
    4 * broadcasts.digests.pace.answerTime(slot, links, now: now)
  }

  /// Handles HISTORY? and HISTORY.
  mutating func onHistory(_ kind: UInt8, from slot: Int, _ cursor: inout Cursor, now: Instant)
    throws(DecodeError)
  {
    guard kind == MessageKind.historyPiece else {
      let request: HistoryRequest = try HistoryRequest(from: &cursor)
      if history.uploads.needsCopy(for: request, on: slot) {
        copyHistory(limit: request.limit, for: slot, now: now)
      }
      return history.uploads.onRequest(request, from: slot, now: now)
    }
    let piece: HistoryPiece = try HistoryPiece(from: &cursor)
    guard history.download?.slot == slot else {
      history.owesRequest.insert(slot)
      return
    }
    let timeout: Nanoseconds = pieceTimeout(slot, now: now)
    history.download?.store(piece, timeout: timeout, now: now)
    guard let copy = history.download?.complete else { return }
    history.endDownload(now: now)
    guard restoreHistory(copy, now: now) else { throw .outOfRange }
  }

  private mutating func copyHistory(limit: Int, for slot: Int, now: Instant) {
    // The copy would lack that content for good. The neighbour repeats its request, or asks another member.
    let isEarly: Bool =
      lifecycle != .leaving && transfers.isReceiving(atMost: limit, from: links[slot].upSince, now: now)
    guard !isEarly, let copy = LargeContent(count: HistoryPiece.lengthLimit) else { return }
    let contents: [KeptContent] = keptContents
    let cuts: [HistoryCut] = broadcasts.cuts(limit: min(limit, copyRoom), contents: contents)
    var length: Int = 0
    let isWhole: Bool = broadcasts.saveHistory(after: cuts, contents, now: now) { bytes in
      guard let source = bytes.baseAddress, length + bytes.count <= copy.count else { return false }
      (copy.base + length).copyMemory(from: source, byteCount: bytes.count)
      length += bytes.count
      return true
    }
    guard isWhole else { return }
    let pieceLength: Int = configuration.payloadLimit - HistoryPiece.overhead
    history.uploads.add(copy, length: length, pieceLength: pieceLength, for: slot, now: now)
  }

  /// Puts a copy into the archive, and returns whether it was intact.
  private mutating func restoreHistory(_ copy: LargeContent, now: Instant) -> Bool {
    var (offset, replay): (Int, HistoryReplay) = (0, history.replay)
    func read(into bytes: UnsafeMutableRawBufferPointer) -> Bool {
      guard offset + bytes.count <= copy.count else { return false }
      bytes.copyMemory(from: UnsafeRawBufferPointer(start: copy.base + offset, count: bytes.count))
      offset += bytes.count
      return true
    }
    // A damage that is found later would cost the whole archive.
    guard let scratch = LargeContent(count: copy.count),
      withExtendedLifetime(
        scratch, { SavedLogReader.isIntact(read, buffer: .init(start: $0.base, count: $0.count)) })
    else { return false }
    offset = 0
    guard var reader = SavedLogReader(from: read) else { return false }
    defer { history.replay = replay }
    return restoreMessages(&reader, age: LogAge(), from: read, now: now) { replay.add($0, now: now) }
  }

  /// Writes the pending HISTORY? of a link.
  mutating func writeHistoryRequest(_ slot: Int, to writer: inout Writer, now: Instant) {
    guard writer.remaining >= HistoryRequest.headLimit + HistoryRequest.rangeLimit else { return }
    history.owesRequest.remove(slot)
    guard history.download?.slot == slot else {
      return HistoryRequest(copy: 0, limit: 0, pieces: []).write(to: &writer)
    }
    let timeout: Nanoseconds = pieceTimeout(slot, now: now)
    history.download?.writeRequest(to: &writer, timeout: timeout, now: now)
  }

  /// Chooses a supplier, repeats requests, and delivers fetched history, as far as these are due.
  @inline(never)
  mutating func advanceHistory(now: Instant, into effects: inout Effects) {
    history.uploads.expire(now: now)
    if now >= history.unhandledAt { receiveUnhandled(now: now, into: &effects) }
    if let download = history.download, now >= download.askAt {
      history.download?.didSchedule()
      history.owesRequest.insert(download.slot)
      if download.isFruitless { history.endDownload(now: now) }
    }
    if now >= history.chooseAt {
      let slots: SlotSet = lifecycle == .leaving ? [] : links.up
      let offers: [(slot: Int, count: UInt64)] = slots.map { ($0, broadcasts.olderMessages(at: $0)) }
      history.choose(offers, room: copyRoom, now: now)
    }
    guard now >= history.replay.dueAt else { return }
    let contents: [KeptContent] = keptContents
    while let name = history.replay.first {
      guard replay(name, contents, into: &effects) else { return history.replay.postpone(now: now) }
      history.replay.removeFirst()
    }
  }

  /// Delivers a fetched message as history, unless it has an order: later messages have passed it.
  ///
  /// - Returns: Whether the application had room.
  private mutating func replay(_ name: MessageName, _ contents: [KeptContent], into effects: inout Effects)
    -> Bool
  {
    guard let place = broadcasts.streams.find(name.origin, .reliable),
      let logged = broadcasts.fetchArchived(name.sequence, of: place)
    else { return true }
    var message: OrderedMessage = OrderedMessage()
    (message.isTagged, message.body) = (logged.entry.isTagged, logged.payload)
    if message.isLarge, message.body.count > 1, SystemMessage.ordered.contains(message.body[1]) {
      guard let ordered = try? OrderedMessage(logged.payload, sequence: name.sequence) else { return true }
      message = ordered
    }
    guard message.order == .unordered, order.isWanted(message) else { return true }
    let (arrival, hops): (Arrival, UInt8) = (
      Arrival(sentAt: logged.entry.sentAt, traits: .history), logged.entry.hops
    )
    guard message.isLarge else {
      let source: MessageSource = MessageSource(name: name, level: .reliable, hops: hops, arrival: arrival)
      return order.deliver(message, source, true, broadcasts.streams, counters: &counters, into: &effects)
    }
    // Other messages between nodes have no content.
    guard let kept = contents.first(where: { ($0.head.origin, $0.sequence) == name }) else { return true }
    guard effects.deliveries.hasRoom(forLarge: kept.content) else { return false }
    effects.deliveries.append(
      kept.content, origin: name.origin, sequence: name.sequence, isTagged: kept.isTagged, hops: hops,
      arrival,
      topic: message.topic)
    counters.deliveries &+= 1
    return true
  }
}
