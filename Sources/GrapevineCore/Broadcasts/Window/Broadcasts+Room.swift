// Room in the log: forgetting messages that every neighbour has.

extension Broadcasts {
  /// Makes room for a payload of a stream by forgetting messages that every neighbour has.
  ///
  /// - Returns: False when a neighbour still needs the oldest message; try again later.
  @inline(__always)
  mutating func makeRoom(
    for length: Int, _ sequence: UInt64, of place: Int, isUrgent: Bool = false, _ links: borrowing Links,
    now: Instant
  ) -> Bool {
    window.takeKnownRoom(for: length, sequence, of: place, &store, streams)
      || findRoom(for: length, sequence, of: place, isUrgent: isUrgent, links, now: now)
  }

  /// Looks whether the shares of the log leave room for a message, and for how many of its stream after it.
  @inline(never)
  private mutating func findRoom(
    for length: Int, _ sequence: UInt64, of place: Int, isUrgent: Bool, _ links: borrowing Links, now: Instant
  ) -> Bool {
    window.forgetRoom()
    let part = part(sequence, length: length, of: place, isUrgent: isUrgent)
    while !store.hasRoom(for: length, of: place, part) {
      if makeSomeRoom(for: length, links, now: now) || rotate(until: (length, place, part), links, now: now) {
        continue
      }
      guard part.reserve == 0, store.log.needed < store.log.head,
        window.isDeadlocked(in: place, streams, links, now: now)
      else { return false }
      store.releaseFirst()
    }
    window.didFindRoom(for: length, of: place, &store, streams, pushes)
    return true
  }

  /// The part of the log that is for a message.
  ///
  /// There is always room for the next message of each stream, whatever others send. Without that, two members whose logs
  /// are full of messages that the other one lacks wait for each other. The shares are the dynamic thresholds of Choudhury
  /// and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", IEEE/ACM ToN 1998. Messages behind a
  /// missing one have less, and those of our own a third of the log at most: others still have to receive them.
  @inline(__always)
  private func part(_ sequence: UInt64, length: Int, of place: Int, isUrgent: Bool) -> LogPart {
    // An urgent message need not wait until our own ones use less of the log.
    if place < 2 { return isUrgent ? .others : .own }
    guard sequence == streams[place].floor &+ 1 else {
      // A message that has only overtaken a few others needs room when far later messages have filled their part. Each reordering
      // would otherwise cost a request. Chosen here: a thirty-second of the log is 3 ms at 300 Mbit/s.
      let near = UInt64(min(store.log.messageCount, store.log.byteCount / max(1, length)) / 32)
      return sequence &- streams[place].floor <= near ? .others : .behindHole
    }
    let reserved: UInt64 = reservedRoom(for: UInt64(length), of: place)
    return reserved > 0 ? LogPart(halves: .max, reserve: 0) : .next(ahead: streams[place].ahead)
  }

  @inline(__always)
  private func reservedRoom(for length: UInt64, of place: Int) -> UInt64 {
    store.reservedRoom(
      for: length, of: place, ahead: streams[place].ahead, incomplete: recovery.incompleteCount)
  }

  /// Frees room in the log, and returns how many missing messages of a stream fit, at least one. More would be sent in vain.
  mutating func roomForMissing(of place: Int, _ links: borrowing Links, now: Instant) -> UInt64 {
    let (messages, bytes) = (UInt64(store.log.messageCount), UInt64(store.log.byteCount))
    window.releaseConfirmed(&store, streams, pushes, links)
    if store.log.free.messages * 4 < messages || store.log.free.bytes * 4 < bytes {
      _ = rotate(until: nil, links, now: now)
    }
    let (free, stream) = (store.log.free, store[place])
    let size =
      stream.needed > 0
      ? UInt64(stream.neededBytes / stream.needed) + 1
      : max(store.log.meanSize, UInt64(links.configuration.payloadLimit))
    func room(_ free: UInt64, of all: UInt64, used: UInt64) -> UInt64 {
      min((2 * free - min(2 * free, used)) / 3, free - min(free, all / 8))
    }
    let used: (messages: UInt64, bytes: UInt64) = store.use(of: place, without: streams[place].ahead)
    let room = min(
      room(free.messages, of: messages, used: used.messages),
      room(free.bytes, of: bytes, used: used.bytes) / size)
    return max(1, reservedRoom(for: size, of: place), room / UInt64(max(1, recovery.incompleteCount)))
  }

  /// Moves the first needed messages to the end of the log, to reach those behind them.
  ///
  /// That is worth it in two cases. Every neighbour has some of the later messages, which are then released. Or the first messages are
  /// stranded, and all neighbours would count as stalled for lacking them.
  ///
  /// - Parameter message: The message that needs room; nil to release all that can be.
  /// - Returns: Whether it has released a message, or uncovered one.
  @inline(never)
  private mutating func rotate(
    until message: (length: Int, place: Int, part: LogPart)?, _ links: borrowing Links, now: Instant
  ) -> Bool {
    // Pushes keep their order, so they move only when all entries do. Urgent messages are known by their indices.
    let movesPushes: Bool = message == nil && pushes.urgent.isEmpty
    guard window.mayRotate(now: now), store.log.needed < store.log.head,
      movesPushes || isPushedToAll(store.log.needed, links)
    else {
      return false
    }
    let (mayRelease, end): (Bool, UInt64) = (window.hasMessageToForget(store, streams), store.log.head)
    var (hasMoved, hasReleased): (Bool, Bool) = (false, false)
    while store.log.needed < end {
      if hasReleased, let message, store.hasShare(of: message.place, message.part) { return true }
      if window.releaseNext(&store, streams, pushes, links, now: nil) {
        hasReleased = true
        continue
      }
      guard mayRelease && movesPushes || isPushedToAll(store.log.needed, links),
        mayRelease || isStranded(store.log.needed, links, now: now)
      else { break }
      var pending: SlotSet = []
      for slot in links.up where pushes.isPending(store.log.needed, on: slot, store) { pending.insert(slot) }
      hasMoved = true
      window.forgetRoom()
      store.moveToEnd(targets: pending, streams)
    }
    window.didRotate(hasReleased: hasReleased, digests, now: now)
    return hasReleased || hasMoved
  }

  private func isPushedToAll(_ index: UInt64, _ links: borrowing Links) -> Bool {
    (links.up & window.waits.awaited).allSatisfy { !pushes.isPending(index, on: $0, store) }
  }

  /// Whether an entry is behind a message that has long been missing here. When its sender has crashed, no neighbour's floor passes it
  /// for a minute.
  private func isStranded(_ index: UInt64, _ links: borrowing Links, now: Instant) -> Bool {
    let place: Int = Int(store.log[index].stream)
    return recovery[place].isIncomplete && store.log[index].sequence > streams[place].floor
      && now.since(recovery[place].missingSince) >= links.configuration.stallLimit.asNanoseconds / 5
  }

  /// Makes one step towards room: evicts a message that every neighbour has, or finds the next one of these.
  ///
  /// - Returns: Whether there was one.
  @inline(__always)
  private mutating func makeSomeRoom(for length: Int, _ links: borrowing Links, now: Instant) -> Bool {
    if store.log.tail < store.log.needed, !store.log.hasRoom(for: length) {
      store.evictOldest(streams)
      return true
    }
    return store.log.needed < store.log.head && window.releaseNext(&store, streams, pushes, links, now: now)
  }
}
