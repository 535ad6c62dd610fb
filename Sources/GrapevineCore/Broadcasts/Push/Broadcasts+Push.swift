// Sending messages out: pushes, and answers to requests.

/// What was written into a frame.
struct WrittenMessages {
  /// Messages and slices.
  var count: Int = 0
  /// The long entry that is next, if the neighbour accepts no slices of it.
  var unsliced: (sequence: UInt64, place: Int)?
}

extension Broadcasts {
  /// Whether the link has something to push now; moves its cursor past messages that need no push.
  @inline(__always)
  func hasPush(_ slot: Int, _ links: borrowing Links) -> Bool {
    pushes.cursor(slot) < store.log.head && findPush(slot, links)
  }

  private func findPush(_ slot: Int, _ links: borrowing Links) -> Bool {
    pushes.advance(slot, store) { judgePush($0, on: slot, links) }
  }

  /// Whether an entry is to be sent on a link: not when its other end has it or is its origin, not yet when it lies beyond
  /// the window that the other end can accept.
  @inline(__always)
  private func judgePush(_ entry: MessageLog.Entry, on slot: Int, _ links: borrowing Links)
    -> PushQueues.Verdict
  {
    guard entry.targets.contains(slot) else { return .unwanted }
    let place = Int(entry.stream)
    guard streams[place].origin != links[slot].peer else { return .unwanted }
    guard streams[place].level == .reliable else { return .wanted }
    let floor = streams[place, on: slot].floor
    if entry.sequence <= floor || isHidden(place, from: slot) { return .unwanted }
    guard floor != 0, entry.sequence &- floor > streams.windows.width else { return .wanted }
    return window.isWaitedFor(slot, in: place, streams) ? .blocked : .unwanted
  }

  /// Writes as many messages to push as fit into the datagram, and slices of long ones.
  ///
  /// - Parameter fills: Whether equally long datagrams save the driver work.
  mutating func writePushes(
    _ slot: Int, limit: Int, fills: Bool = false, to writer: inout Writer, _ links: borrowing Links,
    now: Instant,
    counters: inout Counters
  ) -> WrittenMessages {
    var written = WrittenMessages()
    while written.count < limit, hasPush(slot, links) {
      let index = pushes.cursor(slot)
      switch form(of: store.log[index], on: slot, links) {
      case .whole where pushes.isCut(index, on: slot, store), .sliced:
        guard pushSlice(slot, to: &writer, links, now: now, counters: &counters) else {
          pushes.didFillFrame(on: slot, needsPadding: fills && links[slot].sendsTrains)
          return written
        }
        written.count += 1
      case .whole:
        let count = writeRun(slot, from: index, limit: limit - written.count, to: &writer, links, now: now)
        guard count > 0 else {
          if fills, fill(slot, to: &writer, links, now: now, counters: &counters) { written.count += 1 }
          return written
        }
        pushes.didPush(count, on: slot, store)
        written.count += count
        counters.copiesSent &+= UInt64(count)
      case .announced:
        written.unsliced = (store.log[index].sequence, Int(store.log[index].stream))
        return written
      }
    }
    return written
  }

  /// The least room for which a short message is cut. Chosen here: three times what its two slices cost.
  static var leastCut: Int { 96 }

  /// Ends a frame that the next short message does not fit into, so that it is as long as the others of a train.
  ///
  /// - Returns: Whether it wrote the beginning of that message.
  private mutating func fill(
    _ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Bool {
    let index: UInt64 = pushes.cursor(slot)
    // Messages of one length give equal frames by themselves. Chosen here: eight rarely agree by chance.
    guard links[slot].sendsTrains,
      (max(store.log.tail &+ 8, index) &- 8..<index).contains(where: {
        store.log[$0].length != store.log[index].length
      })
    else { return false }
    pushes.didFillFrame(on: slot, needsPadding: true)
    return writer.remaining >= Self.leastCut && store.log[index].length <= links[slot].slicedLimit
      && streams[Int(store.log[index].stream)].level == .reliable
      && pushSlice(slot, to: &writer, links, now: now, counters: &counters)
  }

  /// How an entry travels on a link.
  enum Form { case whole, sliced, announced }

  @inline(__always)
  func form(of entry: MessageLog.Entry, on slot: Int, _ links: borrowing Links) -> Form {
    let length = entry.length
    return length <= links.configuration.payloadLimit
      ? .whole : length <= links[slot].slicedLimit ? .sliced : .announced
  }

  /// Writes the next slice of the entry at a link's cursor; returns whether one fitted.
  private mutating func pushSlice(
    _ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Bool {
    let index = pushes.cursor(slot)
    let offset = pushes.sliceOffset(on: slot)
    let length = Int(store.log[index].length)
    guard
      let end = writeSlice(
        of: store[logged: index], from: offset, to: length, on: slot, to: &writer, links, now: now,
        counters: &counters)
    else { return false }
    pushes.didPushSlice(endingAt: end, on: slot)
    // On a slow link one message takes longer than `stallLimit`, and the window admits a slice only after progress.
    window.didProgress(slot)
    if end == length { pushes.didPush(on: slot, store) }
    return true
  }

  /// Writes the longest run that begins at an entry and fits.
  ///
  /// - Returns: The number of messages written; 0 when not even one fits.
  private func writeRun(
    _ slot: Int, from start: UInt64, limit: Int, to writer: inout Writer, _ links: borrowing Links,
    now: Instant
  ) -> Int {
    let first = store.log[start]
    let head = (first.hops == 0 ? 1 : 9) + variableLength(first.sequence)
    let age = age(of: first, now: now)
    let place = Int(first.stream)
    let widest: OneHopMark = mark(from: first.sequence, through: nextSequence, of: place, on: slot)
    var room = writer.remaining - head - widest.length - Self.length(ofAge: age)
    var index = start
    var count = 0
    let end = min(store.log.head, start &+ UInt64(min(limit, 65_536)))
    let longest = links.configuration.payloadLimit
    while index < end {
      let entry = store.log[index]
      let size = variableLength(UInt64(entry.length)) + Int(entry.length)
      // The count needs its bytes only from the second message on.
      guard size + (count == 0 ? 0 : variableLength(UInt64(count + 1))) <= room else { break }
      let isNext = entry.stream == first.stream && entry.sequence == first.sequence &+ UInt64(count)
      let sharesHeader = entry.hops == first.hops && entry.isTagged == first.isTagged
      let sharesAge = age == 0 || entry.sentAt == first.sentAt
      guard isNext, sharesHeader, sharesAge, entry.length <= longest, entry.targets.contains(slot) else {
        break
      }
      room -= size
      count += 1
      index &+= 1
    }
    guard count > 0 else { return 0 }
    let last: UInt64 = first.sequence &+ UInt64(count - 1)
    mark(from: first.sequence, through: last, of: place, on: slot).write(to: &writer)
    Self.write(age: age, to: &writer)
    header(of: first, count: count).write(to: &writer)
    for index in start..<start &+ UInt64(count) {
      let entry = store.log[index]
      writer.writeVariable(UInt64(entry.length))
      writer.write(store.log.payload(of: entry))
    }
    return count
  }

  func header(of entry: MessageLog.Entry, count: Int) -> GossipHeader {
    let stream = streams[Int(entry.stream)]
    return GossipHeader(
      origin: stream.origin, level: stream.level, isTagged: entry.isTagged, hops: entry.hops,
      first: entry.sequence, count: UInt64(count))
  }

  /// Writes as many of the messages and slices that the neighbour asked for as fit.
  mutating func writeRepairs(
    _ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> WrittenMessages {
    var (written, looked) = (WrittenMessages(), 0)
    while pushes.hasRepairs(slot), written.count < links.configuration.messagesPerDatagram,
      looked < Self.lookupsPerDatagram
    {
      let repair = pushes.firstRepair(on: slot)
      if repair.isHistory,
        !Int(truncatingIfNeeded: links[slot].sent.nextNumber).isMultiple(of: Self.historyTurn),
        hasPush(slot, links)
      {
        break
      }
      looked += 1
      guard let message = message(for: repair, on: slot, links),
        repair.offset < message.entry.length || form(of: message.entry, on: slot, links) != .sliced
      else {
        pushes.didRepair(on: slot)
        continue
      }
      guard form(of: message.entry, on: slot, links) != .announced else {
        written.unsliced = (repair.next, Int(repair.stream))
        break
      }
      guard writeRepair(message, on: slot, to: &writer, links, now: now, counters: &counters) else { break }
      written.count += 1
    }
    return written
  }

  /// One of so many frames has history while new messages wait. Chosen here: ordered ones among these wait for that history.
  private static var historyTurn: Int { 4 }

  /// Returns the message that a repair is at; nil when it is not here, or about to be pushed.
  private mutating func message(for repair: Repair, on slot: Int, _ links: borrowing Links) -> LoggedMessage?
  {
    guard let index = store.log.find(stream: Int(repair.stream), sequence: repair.next) else {
      return store.fetchArchived(repair.next, of: Int(repair.stream), streams)
    }
    return pushes.isPending(index, on: slot, store) && hasPush(slot, links) ? nil : store[logged: index]
  }

  /// Writes the message that a link's first repair is at, or its next slice; returns whether that fitted.
  private mutating func writeRepair(
    _ message: LoggedMessage, on slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) -> Bool {
    let (repair, entry) = (pushes.firstRepair(on: slot), message.entry)
    if form(of: entry, on: slot, links) == .whole {
      guard writeSingle(message, on: slot, to: &writer, links, now: now) else { return false }
      counters.copiesSent &+= 1
    } else {
      let end = Int(min(repair.end, entry.length))
      guard
        let next = writeSlice(
          of: message, from: Int(repair.offset), to: end, on: slot, to: &writer, links, now: now,
          counters: &counters)
      else { return false }
      counters.fragmentsRepaired &+= 1
      pushes.didRepairSlice(endingAt: next, on: slot)
      guard next == end else { return true }
    }
    counters.repairs &+= 1
    pushes.didRepair(on: slot)
    return true
  }

  /// Messages looked up for one datagram at most, found or not. This bounds the work that a request can cause.
  private static var lookupsPerDatagram: Int { 1_024 }

  /// The bytes of a single message besides its payload, at most: age, kind, origin, number and length. That is one byte less
  /// than `Configuration.payloadLimit` leaves, for LANE.
  static var singleOverhead: Int { 6 + 1 + 8 + 7 + 2 }

  /// Writes one message with a count of `hops`, which for a rumour are cycles.
  func writeSingle(
    _ index: UInt64, hops: UInt8, on slot: Int, to writer: inout Writer, _ links: borrowing Links,
    now: Instant
  ) -> Bool {
    var message: LoggedMessage = store[logged: index]
    message.entry.hops = hops
    return writeSingle(message, on: slot, to: &writer, links, now: now)
  }

  /// Writes one message, and returns whether it fitted.
  func writeSingle(
    _ message: LoggedMessage, on slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant
  ) -> Bool {
    guard writer.remaining >= Self.singleOverhead + message.payload.count else { return false }
    Self.write(age: age(of: message.entry, now: now), to: &writer)
    header(of: message.entry, count: 1).write(to: &writer)
    writer.writeVariable(UInt64(message.payload.count))
    writer.write(message.payload)
    return true
  }
}

// The age of messages that waited in the log: sent before them, to neighbours that understand it.
extension Broadcasts {
  /// Returns the age to send with a message, in units of `CoarseTime`; 0 when it is new, or none is to be sent.
  ///
  /// One unit less than was counted, so that the ages that several members add up are never too long. It uses six of
  /// the bytes that `GossipHeader.lengthLimit` leaves free before a number of up to 49 bits.
  @inline(__always)
  func age(of entry: MessageLog.Entry, now: Instant) -> UInt32 {
    let units = entry.sentAt.units(until: now)
    guard units > 1, entry.sequence < 1 << 49 else { return 0 }
    return units &- 1
  }

  @inline(__always)
  static func length(ofAge age: UInt32) -> Int {
    age == 0 ? 0 : 1 + variableLength(UInt64(age))
  }

  @inline(__always)
  static func write(age: UInt32, to writer: inout Writer) {
    guard age > 0 else { return }
    writer.write(MessageKind.age)
    writer.writeVariable(UInt64(age))
  }
}

extension Broadcasts {
  /// Whether an urgent message may exceed the window: all before it were sent, so only confirmations are pending.
  mutating func isAllPushed(_ links: borrowing Links) -> Bool {
    for slot in links.up where hasPush(slot, links) || pushes.cursor(slot) < store.log.head { return false }
    return true
  }
}
