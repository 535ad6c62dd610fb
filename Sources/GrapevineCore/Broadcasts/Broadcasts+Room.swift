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
    guard share.covers(length, of: place), place < 2 || sequence == streams[place].floor &+ 1 else {
      return findRoom(for: length, sequence, of: place, isUrgent: isUrgent, links, now: now)
    }
    while !store.log.hasRoom(for: length) {
      guard store.log.tail < store.log.needed else {
        return findRoom(for: length, sequence, of: place, isUrgent: isUrgent, links, now: now)
      }
      store.evictOldest(streams)
    }
    share.use(length)
    return true
  }

  /// Looks whether the shares of the log leave room for a message, and for how many of its stream after it.
  @inline(never)
  private mutating func findRoom(
    for length: Int, _ sequence: UInt64, of place: Int, isUrgent: Bool, _ links: borrowing Links, now: Instant
  ) -> Bool {
    share = LogShare()
    let part = part(sequence, of: place, isUrgent: isUrgent)
    while !hasRoom(for: length, of: place, part) {
      guard
        makeSomeRoom(for: length, links, now: now) || rotate(until: (length, place, part), links, now: now)
      else { return false }
    }
    findHeld(place, links)
    releaseHeld()
    share = LogShare(
      of: place, place < 2 ? .own : .others, in: store.log, needed: store[place].needed,
      store[place].neededBytes)
    share.use(length)
    return true
  }

  /// Releases the messages that every neighbour is known to have, up to the first other one.
  private mutating func releaseHeld() {
    while store.log.needed < pushedUntil {
      let place = Int(store.log[store.log.needed].stream)
      guard store.release(of: place, through: streams[place].heldThrough, before: pushedUntil) else { return }
    }
  }

  /// The part of the log that a message may use.
  struct LogPart {
    /// How many halves of what is free its stream may have there already.
    var halves: UInt64
    /// Eighths of the log that stay free for others.
    var reserve: UInt64

    /// The part for our own messages, for the next one of others, and for those behind a missing one.
    static var own: LogPart { LogPart(halves: 1, reserve: 2) }
    static var others: LogPart { LogPart(halves: 4, reserve: 1) }
    static var behindHole: LogPart { LogPart(halves: 2, reserve: 2) }
  }

  /// The part of the log that is for a message.
  ///
  /// There is always room for the next message of each stream, whatever others send. Without that, two members whose logs
  /// are full of messages that the other one lacks wait for each other. The shares are the dynamic thresholds of Choudhury
  /// and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", IEEE/ACM ToN 1998. Messages behind a
  /// missing one have less, and those of our own a third of the log at most: others still have to receive them.
  @inline(__always)
  private func part(_ sequence: UInt64, of place: Int, isUrgent: Bool) -> LogPart {
    // An urgent message need not wait until our own ones use less of the log.
    if place < 2 { return isUrgent ? .others : .own }
    if sequence != streams[place].floor &+ 1 { return .behindHole }
    // Whether all that the log has of the stream are later ones.
    let isAwaited = store[place].needed <= streams[place].ahead
    return isAwaited ? LogPart(halves: .max, reserve: 0) : .others
  }

  @inline(__always)
  private func hasRoom(for length: Int, of place: Int, _ part: LogPart) -> Bool {
    store.log.hasRoom(for: length) && hasShare(of: place, part)
  }

  @inline(__always)
  private func hasShare(of place: Int, _ part: LogPart) -> Bool {
    guard part.reserve > 0 else { return true }
    let free = store.log.free
    guard free.messages &* 8 >= part.reserve &* UInt64(store.log.messageCount),
      free.bytes &* 8 >= part.reserve &* UInt64(store.log.byteCount)
    else { return false }
    return UInt64(store[place].needed) &* 2 <= part.halves &* free.messages
      && UInt64(store[place].neededBytes) &* 2 <= part.halves &* free.bytes
  }

  /// Whether the log accepts messages behind a stream's first missing one.
  func hasRoomBehindHole(in place: Int) -> Bool { hasShare(of: place, .behindHole) }

  /// Releases the oldest messages that every neighbour has.
  mutating func releaseConfirmed(_ links: borrowing Links) {
    while store.log.needed < store.log.head, releaseNext(links, now: nil) {}
  }

  /// Frees room in the log, and returns how many missing messages of a stream fit, at least one. More would be sent in vain.
  mutating func roomForMissing(of place: Int, _ links: borrowing Links, now: Instant) -> UInt64 {
    let (messages, bytes) = (UInt64(store.log.messageCount), UInt64(store.log.byteCount))
    releaseConfirmed(links)
    if store.log.free.messages * 4 < messages || store.log.free.bytes * 4 < bytes {
      _ = rotate(until: nil, links, now: now)
    }
    let (free, stream) = (store.log.free, store[place])
    let size =
      stream.needed > 0
      ? UInt64(stream.neededBytes / stream.needed) + 1 : UInt64(links.configuration.payloadLimit)
    func room(_ free: UInt64, of all: UInt64, used: UInt32) -> UInt64 {
      min((2 * free - min(2 * free, UInt64(used))) / 3, free - min(free, all / 8))
    }
    let room = min(
      room(free.messages, of: messages, used: stream.needed),
      room(free.bytes, of: bytes, used: stream.neededBytes) / size)
    return max(1, room / UInt64(max(1, streams.incompleteCount)))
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
    guard now >= searchRoomAt, store.log.needed < store.log.head,
      movesPushes || isPushedToAll(store.log.needed, links)
    else {
      return false
    }
    let (mayRelease, end): (Bool, UInt64) = (hasMessageToForget(links, now: now), store.log.head)
    var (hasMoved, hasReleased): (Bool, Bool) = (false, false)
    while store.log.needed < end {
      if hasReleased, let message, hasShare(of: message.place, message.part) { return true }
      if releaseNext(links, now: nil) {
        hasReleased = true
        continue
      }
      guard mayRelease && movesPushes || isPushedToAll(store.log.needed, links),
        mayRelease || isStranded(store.log.needed, links, now: now)
      else { break }
      var pending: SlotSet = []
      for slot in links.up where pushes.isPending(store.log.needed, on: slot, store) { pending.insert(slot) }
      (hasMoved, share) = (true, LogShare())
      store.moveToEnd(targets: pending, streams)
    }
    // A pause bounds the copying. Without a success, only the next digests can change anything.
    searchRoomAt = now + (hasReleased ? digests.pace.usual / 8 : digests.pace.usual)
    return hasReleased || hasMoved
  }

  private func isPushedToAll(_ index: UInt64, _ links: borrowing Links) -> Bool {
    (links.up & waits.awaited).allSatisfy { !pushes.isPending(index, on: $0, store) }
  }

  /// Whether an entry is behind a message that has long been missing here. When its sender has crashed, no neighbour's floor passes it
  /// for a minute.
  private func isStranded(_ index: UInt64, _ links: borrowing Links, now: Instant) -> Bool {
    let place: Int = Int(store.log[index].stream)
    return streams[place].isIncomplete && store.log[index].sequence > streams[place].floor
      && now.since(streams[place].missingSince) >= links.configuration.stallLimit.asNanoseconds / 5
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
    return store.log.needed < store.log.head && releaseNext(links, now: now)
  }

  /// Forgets the messages of a stream, and all older ones.
  ///
  /// Neighbours are not waited for that connected after a message: a cluster with many short-lived senders always has some.
  ///
  /// - Parameter isForced: Whether to evict those too that a neighbour lacks.
  /// - Returns: Whether none of the stream is left.
  mutating func clearLog(of place: Int, isForced: Bool, _ links: borrowing Links) -> Bool {
    while store[place].logged > 0 {
      if store.log.tail < store.log.needed {
        store.evictOldest(streams)
      } else if isForced || isHeldByThoseThere(store.log.needed, links) {
        store.releaseFirst()
      } else {
        return false
      }
    }
    return true
  }

  /// Whether every neighbour that was connected when a message arrived has it.
  private func isHeldByThoseThere(_ index: UInt64, _ links: borrowing Links) -> Bool {
    let entry = store.log[index]
    let place = Int(entry.stream)
    let isReliable = streams[place].level == .reliable
    return links.up.allSatisfy { slot in
      !isWaitedFor(slot, in: place) || index < states[slot].logBase
        || !pushes.isPending(index, on: slot, store)
          && (!isReliable || streams[place, on: slot].floor >= entry.sequence)
    }
  }

  /// Finds out whether every neighbour has the first message that may be needed.
  ///
  /// - Parameter now: Nil to wait for each neighbour, however long that lasts.
  private mutating func releaseNext(_ links: borrowing Links, now: Instant?) -> Bool {
    let entry = store.log[store.log.needed]
    guard isKnownHeld(entry) || isHeldByAll(store.log.needed, links, now: now) else { return false }
    store.releaseFirst()
    return true
  }

  /// Whether every neighbour has the first message that may be needed, as was found out for an earlier one.
  @inline(__always)
  private func isKnownHeld(_ entry: MessageLog.Entry) -> Bool {
    let place = Int(entry.stream)
    return store.log.needed < pushedUntil && entry.sequence <= streams[place].heldThrough
  }

  /// Finds out how far all neighbours have the messages of a stream.
  private mutating func findHeld(_ place: Int, _ links: borrowing Links) {
    (pushedUntil, streams[place].heldThrough) = (store.log.head, releasable(of: place))
    let isReliable = streams[place].level == .reliable
    for slot in waits.awaited {
      pushedUntil = min(pushedUntil, pushes.cursor(slot))
      guard isReliable, isWaitedFor(slot, in: place) else { continue }
      streams[place].heldThrough = min(
        streams[place].heldThrough, streams[place, on: slot].floor)
    }
  }

  /// Forgets how far neighbours have all messages: one of them has connected, or counts again.
  mutating func forgetHeld() {
    share = LogShare()
    for place in 0..<streams.placesUsed { streams[place].heldThrough = 0 }
    store.needAll()
  }

  /// Whether every neighbour has a message, except those that are not worth waiting for.
  private mutating func isHeldByAll(_ index: UInt64, _ links: borrowing Links, now: Instant?) -> Bool {
    let entry = store.log[index]
    let place = Int(entry.stream)
    let isReliable = streams[place].level == .reliable
    var isFree: Bool = entry.sequence <= releasable(of: place)
    for slot in links.up {
      guard isWaitedFor(slot, in: place), !isPassed(index, on: slot) else { continue }
      let isHeld = !isReliable || streams[place, on: slot].floor >= entry.sequence
      guard !isHeld || pushes.isPending(index, on: slot, store) else { continue }
      if now.map({ waitFor(slot, hops: entry.hops, links, now: $0) }) ?? true { isFree = false }
    }
    if isFree { findHeld(place, links) }
    return isFree
  }

  /// Whether the oldest needed message only stands in the way of others that can be released: those that are the first
  /// needed ones of their stream.
  ///
  /// Messages are logged as they arrive. One received before others that were lost is needed for longer than those. Two
  /// members that each have such a one first, and lack the other's, would wait until one of them is skipped.
  private mutating func hasMessageToForget(_ links: borrowing Links, now: Instant) -> Bool {
    for place in 0..<streams.placesUsed where store[place].needed > 0 {
      let first = store[place].evictedHigh &+ 1 &+ UInt64(store[place].logged &- store[place].needed)
      guard first <= streams[place].floor, let index = store.log.find(stream: place, sequence: first),
        index > store.log.needed
      else { continue }
      if isHeldByAll(index, links, now: now) { return true }
    }
    return false
  }
}
