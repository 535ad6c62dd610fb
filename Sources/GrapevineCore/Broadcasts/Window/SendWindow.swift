// Flow control: decides how far senders may be ahead of the neighbours, and which entries of the log are released.
//
// A member drops a message that its log has no room for, and requests it later. That costs a timeout and a GRAFT. Two rules
// keep a flood within the logs. Senders that flood at the same time divide the window. And a member confirms messages only a
// little beyond its slowest neighbour, so that a slow member slows the sender over any number of hops.
//
// Invariants:
// - A reliable entry is released only when each neighbour that is waited for has confirmed it, or can fetch it from the archive. The one
//   exception is `clearLog`, for a full table of streams.
// - `pushedUntil`, `heldThrough` and `room` are caches. They count no longer when a further neighbour is waited for.
// - Confirmations are withheld only in a flood, and are sent at its end.

/// The window of our own messages, and the waits for neighbours.
struct SendWindow: ~Copyable {
  private let inPlace = InPlace()
  private(set) var waits: NeighbourWaits
  /// The messages of our own that found no room.
  private(set) var refusals: UInt64 = 0
  /// Our reliable messages up to this number may be sent without looking at the neighbours again.
  private var windowEnd: UInt64 = 0
  private var senders = SenderVolumes()
  private var slowStart = SlowStart()
  /// When to confirm withheld messages at the latest; `never` while none are.
  private var releaseAt: Instant = .never
  /// The room that was found in the log for the next messages of a stream.
  private var room = LogShare()
  /// When to look again behind the oldest message for others that can be evicted.
  private var rotateAt = Instant()
  /// Entries of the log below this index were pushed on all links.
  private var pushedUntil: UInt64 = 0
  /// By stream, the number up to which every neighbour has the messages.
  private let heldThrough: FixedTable<UInt64>
  /// By link, the index that the next entry of the log had when the link was established.
  private let logBases: FixedTable<UInt64>

  init(_ configuration: Configuration) {
    waits = NeighbourWaits(configuration)
    heldThrough = FixedTable(count: configuration.streamCapacity)
    logBases = FixedTable(count: configuration.linkSlots)
  }

  static func bytes(_ configuration: Configuration) -> Int {
    configuration.linkSlots * NeighbourWaits.linkBytes
      + (configuration.linkSlots + configuration.streamCapacity) * MemoryLayout<UInt64>.stride
  }

  /// When `advance` has work.
  var deadline: Instant { min(slowStart.until, releaseAt) }

  mutating func linkUp(
    _ slot: Int, _ store: inout MessageStore, _ streams: borrowing StreamTable, _ links: borrowing Links,
    now: Instant
  ) {
    (windowEnd, logBases[slot]) = (0, store.log.head)
    forgetHeld(&store, streams)
    waits.linkUp(slot, ownFloor: streams[0].floor, logHead: store.log.head, links, now: now)
  }

  mutating func linkDown(_ slot: Int, _ links: borrowing Links, now: Instant) {
    waits.linkDown(slot, isSilent: links.fellSilent.contains(slot), now: now)
  }

  mutating func forget(_ place: Int) { heldThrough[place] = 0 }
}

// The window of our own messages.
extension SendWindow {
  /// Messages that are sent before the window is computed again. Chosen here: computing costs less than one of them.
  private static var windowStep: UInt64 { 256 }

  /// Whether the slowest neighbour can accept another reliable message of ours.
  @inline(__always)
  mutating func isOpen(
    for length: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ pushes: borrowing PushQueues, _ digests: borrowing DigestSchedule, _ links: borrowing Links,
    now: Instant
  ) -> Bool {
    streams[0].floor < windowEnd && !slowStart.isIdle(now: now)
      || findWindow(for: length, store, streams, pushes, digests, links, now: now)
  }

  @inline(never)
  private mutating func findWindow(
    for length: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ pushes: borrowing PushQueues, _ digests: borrowing DigestSchedule, _ links: borrowing Links,
    now: Instant
  ) -> Bool {
    let (sent, width) = (
      streams[0].floor, min(streams.windows.width, windowShare(for: length, store, links, now: now))
    )
    windowEnd = sent &+ Self.windowStep
    for slot in links.up where isWaitedFor(slot, in: 0, streams) {
      let end = ownFloor(on: slot, streams) &+ width
      if sent < end || waitFor(slot, hops: 0, pushes, links, now: now) { windowEnd = min(windowEnd, end) }
    }
    if slowStart.applies(sent: sent, now: now) {
      limitToSlowStart(length: length, store, streams, digests, links, now: now)
    }
    return sent < windowEnd
  }

  /// Returns the number up to which a neighbour has confirmed our messages, or is not waited for.
  func ownFloor(on slot: Int, _ streams: borrowing StreamTable) -> UInt64 {
    max(streams[0, on: slot].floor, waits.ownBase(slot))
  }

  /// Narrows the window at the start of a burst, and requests the confirmations that will widen it.
  private mutating func limitToSlowStart(
    length: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) {
    let capacity = UInt64(min(store.log.messageCount, store.log.byteCount / max(1, length)))
    // A sender that stays within a quarter of its first window needs no confirmation.
    let quietEnd: UInt64 = slowStart.end(confirmed: 0, capacity: capacity / 4) &- 1
    guard streams[0].floor >= quietEnd else {
      windowEnd = min(windowEnd, quietEnd)
      return
    }
    var limiting: SlotSet = []
    let stepEnd = windowEnd
    for slot in links.up where isWaitedFor(slot, in: 0, streams) {
      let end = slowStart.end(confirmed: ownFloor(on: slot, streams), capacity: capacity)
      if end <= stepEnd { limiting.insert(slot) }
      windowEnd = min(windowEnd, end)
    }
    // A blocked sender has asked already.
    guard streams[0].floor < windowEnd else { return }
    for slot in limiting { digests.ask(slot, now: now) }
  }

  /// Returns this node's share of a log while others flood too; `max` otherwise.
  ///
  /// Two senders have a sixth of a log together, and many an eighth. Chosen here: the rest is for the lead of each hop.
  private mutating func windowShare(
    for length: Int, _ store: borrowing MessageStore, _ links: borrowing Links, now: Instant
  ) -> UInt64 {
    let others = senders.competitors(now: now)
    return others == 0 ? .max : share(of: 0, length: length, parts: 4 * (2 * others + 1), store, links)
  }

  /// Returns a stream's share of the log, in messages as long as its own.
  ///
  /// The least share is chosen here: about a datagram of short messages; of long ones, as many as fill that number of datagrams.
  ///
  /// - Parameter length: That of its next message, if known.
  private func share(
    of place: Int, length: Int? = nil, parts: UInt64, _ store: borrowing MessageStore,
    _ links: borrowing Links
  ) -> UInt64 {
    let needed: UInt64 = UInt64(store[place].needed) + (length == nil ? 0 : 1)
    let size: UInt64 =
      needed == 0
      ? store.log.meanSize : max(1, (UInt64(store[place].neededBytes) + UInt64(length ?? 0)) / needed)
    let least: UInt64 = max(1, min(16, 16 * UInt64(links.configuration.datagramLimit) / size))
    return max(least, min(UInt64(store.log.messageCount), UInt64(store.log.byteCount) / size) / parts)
  }

  /// Records how many members may start a burst at once.
  mutating func expect(senders count: Int) { slowStart.members = count }

  @inline(__always)
  mutating func didLog(_ count: UInt64, of place: Int, now: Instant) {
    senders.add(count, to: place, now: now)
  }
  mutating func didRefuse() { refusals &+= 1 }
}

// Back pressure over several hops.
extension SendWindow {
  /// Returns the first message of a stream that digests withhold because a neighbour is far behind; nil for none.
  ///
  /// Only a flood is held back, so a neighbour that has stopped delays confirmations until `floodUntil`. The lead of all
  /// streams is an eighth of a log. Chosen here: a window and the leads of four hops fit into the part of the log for others.
  mutating func firstWithheld(
    of place: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) -> UInt64? {
    guard digests.pace.isFlooded(now: now), streams[place].origin != streams[0].origin else { return nil }
    let slowest = slowestFloor(of: place, store, streams, links)
    let lead = share(of: place, parts: 8 * max(1, senders.competitors(now: now)), store, links)
    return streams[place].floor - slowest > lead ? slowest + lead + 1 : nil
  }

  mutating func didWithhold(until end: Instant) { releaseAt = end }

  /// Returns the least floor of a stream among this node and the neighbours that its log can supply.
  private func slowestFloor(
    of place: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable, _ links: borrowing Links
  ) -> UInt64 {
    var slowest = streams[place].floor
    for slot in waits.awaited where links[slot].peer != streams[place].origin {
      let floor = streams[place, on: slot].floor
      if floor >= store[place].evictedHigh { slowest = min(slowest, floor) }
    }
    return slowest
  }

  /// Raises a neighbour's floor of a stream, and confirms at once the messages that were withheld for it.
  mutating func raiseFloor(
    of place: Int, on slot: Int, to floor: UInt64, _ store: borrowing MessageStore,
    _ streams: inout StreamTable, _ digests: borrowing DigestSchedule, _ links: borrowing Links,
    now: Instant
  ) {
    let withheld = firstWithheld(of: place, store, streams, digests, links, now: now)
    streams.raiseFloor(of: place, on: slot, to: floor)
    if withheld != nil, firstWithheld(of: place, store, streams, digests, links, now: now) != withheld {
      digests.confirm(place, streams, links, now: now)
    }
  }

  /// Ends a slow start, and confirms the messages that may have been withheld in a flood, when these have timed out.
  mutating func advance(
    _ store: borrowing MessageStore, _ streams: borrowing StreamTable, _ digests: borrowing DigestSchedule,
    _ links: borrowing Links, now: Instant
  ) {
    slowStart.advance(now: now)
    guard now >= releaseAt else { return }
    releaseAt = .never
    for place in 0..<streams.placesUsed where store[place].logged > 0 {
      digests.confirm(place, streams, links, now: now)
    }
  }
}

// Whom the log keeps messages for: the neighbours that `NeighbourWaits` names, unless one lacks a message that has left the logs of all its
// neighbours. A neighbour that catches up after an absence is served from the archive meanwhile.
extension SendWindow {
  /// Whether messages of a stream are kept until a neighbour has them.
  ///
  /// If every neighbour is behind the log, our own messages still wait. Eviction would lose them everywhere.
  @inline(__always)
  func isWaitedFor(_ slot: Int, in place: Int, _ streams: borrowing StreamTable) -> Bool {
    waits.awaited.contains(slot)
      && (!streams[place, on: slot].isBehindLog
        || place == 0 && waits.awaited.allSatisfy { streams[0, on: $0].isBehindLog })
  }

  /// Returns the number up to which a stream's messages may leave the log, whatever the neighbours have.
  ///
  /// A link that times out under load is usually back at once. A flood would meanwhile evict messages that nobody else has. The same
  /// would happen to a sender that has left all of several neighbours behind, so that sender keeps pace with the fastest of them.
  private func releasable(of place: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable)
    -> UInt64
  {
    guard place == 0, waits.awaitsLink || waits.hasLeftAllBehind, !store.canArchiveLog else { return .max }
    return waits.leftBehind.reduce(streams.ownConfirmed) { max($0, streams[0, on: $1].floor) }
  }

  /// Updates the wait for a neighbour after its digest of a stream.
  ///
  /// A neighbour that lacks messages that have left this log may get them from another. It then needs the later ones from here.
  ///
  /// - Parameter hasRisen: Whether the digest shows progress.
  @inline(__always)
  mutating func reconsiderWaiting(
    for slot: Int, in place: Int, after entry: DigestEntry, hasRisen: Bool, _ store: inout MessageStore,
    _ streams: inout StreamTable
  ) {
    let (wasAwaited, wasBehind): (Bool, Bool) = (
      waits.awaited.contains(slot), streams[place, on: slot].isBehindLog
    )
    if hasRisen { waits.didConfirm(slot) }
    streams.setBehindLog(
      entry.isUnsupplied && streams[place, on: slot].floor < store[place].evictedHigh, in: place, on: slot)
    if waits.awaited.contains(slot), !wasAwaited || wasBehind && !streams[place, on: slot].isBehindLog {
      forgetHeld(&store, streams)
    }
  }

  /// Lets the log move on ahead of a neighbour that catches up, by half of its progress.
  ///
  /// Senders thus need not wait until it has fetched all that it missed, and its backlog shrinks however fast they are.
  mutating func passBeyond(
    _ slot: Int, whoseFloorOf place: Int, risesTo floor: UInt64, _ store: borrowing MessageStore,
    _ streams: borrowing StreamTable, _ pushes: borrowing PushQueues
  ) {
    let before: UInt64 = streams[place, on: slot].floor
    let index: UInt64? = store.log.find(stream: place, sequence: before &+ 1)
    guard index.map({ $0 < waits.passedUntil(on: slot) }) ?? (before < store[place].evictedHigh) else {
      return
    }
    let allowance: UInt64 = floor / 2 - before / 2
    var (end, left): (UInt64, UInt64) = (max(store.log.needed, waits.passedUntil(on: slot)), allowance)
    // Entries that the neighbour had before this digest are free. Otherwise the traffic of other senders would use up the allowance.
    // The entries that this digest confirms do count, so the passing ends once the neighbour has caught up.
    while left > 0, end < store.log.head {
      let entry: MessageLog.Entry = store.log[end]
      let isMissing: Bool =
        streams[Int(entry.stream)].level == .reliable
        ? streams[Int(entry.stream), on: slot].floor < entry.sequence : pushes.isPending(end, on: slot, store)
      if isMissing { left -= 1 }
      end += 1
    }
    waits.pass(until: end, on: slot)
    if place == 0 {
      waits.passOwn(allowance, evicted: store[0].evictedHigh, last: streams[0].floor, on: slot)
    }
  }

  /// Whether an entry may leave for the archive although a neighbour lacks it.
  @inline(__always)
  private func isPassed(_ index: UInt64, on slot: Int, _ store: borrowing MessageStore) -> Bool {
    index < waits.passedUntil(on: slot) && store.canArchiveLog
  }

  /// Records that a neighbour holds up a message, and returns whether the message still waits for it.
  ///
  /// Members that forward a message wait an eighth less for each hop that it travelled, and half as long at least. The
  /// member before them, which waits meanwhile, then sees them continue in time. Every member adds six round trips, because repairs on a long
  /// path take that long. Meanwhile it sends WAITING, so that the member before it keeps waiting.
  mutating func waitFor(
    _ slot: Int, hops: UInt8, _ pushes: borrowing PushQueues, _ links: borrowing Links, now: Instant
  ) -> Bool {
    let longest: Nanoseconds = links.configuration.stallLimit.asNanoseconds
    return waits.holdsUp(
      slot, isOwn: hops == 0, stallLimit: longest - longest / 8 * UInt64(min(hops, 4)),
      repairTime: 6 * links[slot].path.roundTrip.least, isHeldBack: pushes.hasRepairs(slot), now: now)
  }
}

// The events of `NeighbourWaits`.
extension SendWindow {
  @inline(__always)
  mutating func didProgress(_ slot: Int) { waits.restartStall(slot) }
  mutating func onWaiting(_ slot: Int, now: Instant) { waits.onWaiting(slot, now: now) }
  mutating func writeWaiting(_ slot: Int, to writer: inout Writer) { waits.writeWaiting(slot, to: &writer) }
  mutating func awaitLink(for stallLimit: Nanoseconds, now: Instant) {
    waits.awaitLink(for: stallLimit, now: now)
  }

  mutating func measure(
    _ slot: Int, isConfirmed: Bool, isExcused: Bool, _ arrears: Arrears?, _ links: borrowing Links,
    now: Instant
  ) {
    waits.measure(slot, isConfirmed: isConfirmed, arrears, links, now: now)
    if isExcused { waits.excuse(slot, now: now) }
  }

  /// Returns the slow neighbours. A neighbour that has recovered may need any entry of the log.
  mutating func judge(
    isBehind: Bool, queues: SlotSet, _ store: inout MessageStore, _ streams: borrowing StreamTable,
    _ links: borrowing Links, now: Instant
  ) -> SlotSet {
    let awaited: SlotSet = waits.awaited
    let slow: SlotSet = waits.judge(isBehind: isBehind, queues: queues, links, now: now)
    if !(waits.awaited - awaited).isEmpty { forgetHeld(&store, streams) }
    return slow
  }
}

// Room in the log.
extension SendWindow {
  /// Makes room for a message if that was found with an earlier message of its stream. This is the hot path.
  @inline(__always)
  mutating func takeKnownRoom(
    for length: Int, _ sequence: UInt64, of place: Int, _ store: inout MessageStore,
    _ streams: borrowing StreamTable
  ) -> Bool {
    guard room.covers(length, of: place), place < 2 || sequence == streams[place].floor &+ 1 else {
      return false
    }
    while !store.log.hasRoom(for: length) {
      guard store.log.tail < store.log.needed else { return false }
      store.evictOldest(streams)
    }
    room.use(length)
    return true
  }

  /// Takes the room for a message, and finds the room for the next messages of its stream.
  mutating func didFindRoom(
    for length: Int, of place: Int, _ store: inout MessageStore, _ streams: borrowing StreamTable,
    _ pushes: borrowing PushQueues
  ) {
    findHeld(place, store, streams, pushes)
    releaseHeld(&store)
    room = LogShare(
      of: place, place < 2 ? .own : .others, in: store.log, needed: store[place].needed,
      store[place].neededBytes)
    room.use(length)
  }

  mutating func forgetRoom() { room = LogShare() }

  func mayRotate(now: Instant) -> Bool { now >= rotateAt }

  /// A pause bounds the copying. Without a success, only the next digests can change anything.
  mutating func didRotate(hasReleased: Bool, _ digests: borrowing DigestSchedule, now: Instant) {
    rotateAt = now + (hasReleased ? digests.pace.usual / 8 : digests.pace.usual)
  }

  /// Records that entries from an index on are to be pushed on further links.
  mutating func didRequeue(from index: UInt64) { pushedUntil = min(pushedUntil, index) }
}

// Releasing the entries that all neighbours have.
extension SendWindow {
  /// Finds out whether every neighbour has the first message that may be needed.
  ///
  /// - Parameter now: Nil to wait for each neighbour, however long that lasts.
  mutating func releaseNext(
    _ store: inout MessageStore, _ streams: borrowing StreamTable, _ pushes: borrowing PushQueues,
    _ links: borrowing Links, now: Instant?
  ) -> Bool {
    let entry = store.log[store.log.needed]
    guard isKnownHeld(entry, store) || isHeldByAll(store.log.needed, store, streams, pushes, links, now: now)
    else { return false }
    store.releaseFirst()
    return true
  }

  /// Releases the oldest messages that every neighbour has.
  mutating func releaseConfirmed(
    _ store: inout MessageStore, _ streams: borrowing StreamTable, _ pushes: borrowing PushQueues,
    _ links: borrowing Links
  ) {
    while store.log.needed < store.log.head, releaseNext(&store, streams, pushes, links, now: nil) {}
  }

  /// Releases the messages that every neighbour is known to have, up to the first other one.
  private mutating func releaseHeld(_ store: inout MessageStore) {
    while store.log.needed < pushedUntil {
      let place = Int(store.log[store.log.needed].stream)
      guard store.release(of: place, through: heldThrough[place], before: pushedUntil) else { return }
    }
  }

  /// Whether every neighbour has the first message that may be needed, as was found out for an earlier one.
  @inline(__always)
  private func isKnownHeld(_ entry: MessageLog.Entry, _ store: borrowing MessageStore) -> Bool {
    let place = Int(entry.stream)
    return store.log.needed < pushedUntil && entry.sequence <= heldThrough[place]
  }

  /// Finds out how far all neighbours have the messages of a stream.
  private mutating func findHeld(
    _ place: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ pushes: borrowing PushQueues
  ) {
    (pushedUntil, heldThrough[place]) = (store.log.head, releasable(of: place, store, streams))
    let isReliable = streams[place].level == .reliable
    for slot in waits.awaited {
      pushedUntil = min(pushedUntil, pushes.cursor(slot))
      // Our own messages wait for a neighbour behind the log as soon as no other one is left.
      guard isReliable, place == 0 || isWaitedFor(slot, in: place, streams) else { continue }
      heldThrough[place] = min(
        heldThrough[place], streams[place, on: slot].floor)
    }
  }

  /// Forgets how far neighbours have all messages: one of them has connected, or counts again.
  private mutating func forgetHeld(_ store: inout MessageStore, _ streams: borrowing StreamTable) {
    room = LogShare()
    for place in 0..<streams.placesUsed { heldThrough[place] = 0 }
    store.needAll()
  }

  /// Whether every neighbour has a message, except those that are not worth waiting for.
  private mutating func isHeldByAll(
    _ index: UInt64, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ pushes: borrowing PushQueues, _ links: borrowing Links, now: Instant?
  ) -> Bool {
    let entry = store.log[index]
    let place = Int(entry.stream)
    let isReliable = streams[place].level == .reliable
    var isFree: Bool = entry.sequence <= releasable(of: place, store, streams)
    for slot in links.up {
      guard isWaitedFor(slot, in: place, streams), !isPassed(index, on: slot, store) else { continue }
      let isHeld = !isReliable || streams[place, on: slot].floor >= entry.sequence
      guard !isHeld || pushes.isPending(index, on: slot, store) else { continue }
      if now.map({ waitFor(slot, hops: entry.hops, pushes, links, now: $0) }) ?? true { isFree = false }
    }
    if isFree { findHeld(place, store, streams, pushes) }
    return isFree
  }

  /// Whether the log still needs a message that every neighbour has confirmed, because an unconfirmed message precedes it.
  ///
  /// Two members whose logs each begin with a message that the other one lacks would otherwise wait until one of them stalls.
  /// The log has the order of arrival, not that of the numbers, so this only counts: a stream has a confirmed entry if it has more
  /// needed entries than unconfirmed messages.
  func hasMessageToForget(_ store: borrowing MessageStore, _ streams: borrowing StreamTable) -> Bool {
    for place in 0..<streams.placesUsed where store[place].needed > 0 && streams[place].level == .reliable {
      var confirmed: UInt64 = min(streams[place].floor, releasable(of: place, store, streams))
      for slot in waits.awaited where isWaitedFor(slot, in: place, streams) {
        confirmed = min(confirmed, streams[place, on: slot].floor)
      }
      let unconfirmed: UInt64 = streams[place].floor - confirmed + UInt64(streams[place].ahead)
      if UInt64(store[place].needed) > unconfirmed { return true }
    }
    return false
  }

  /// Forgets the messages of a stream, and all older ones.
  ///
  /// Neighbours are not waited for that connected after a message: a cluster with many short-lived senders always has some.
  ///
  /// - Parameter isForced: Whether to evict those too that a neighbour lacks.
  /// - Returns: Whether none of the stream is left.
  mutating func clearLog(
    of place: Int, isForced: Bool, _ store: inout MessageStore, _ streams: borrowing StreamTable,
    _ pushes: borrowing PushQueues, _ links: borrowing Links
  ) -> Bool {
    while store[place].logged > 0 {
      if store.log.tail < store.log.needed {
        store.evictOldest(streams)
      } else if isForced || isHeldByThoseThere(store.log.needed, store, streams, pushes, links) {
        store.releaseFirst()
      } else {
        return false
      }
    }
    return true
  }

  /// Whether this log and that of a neighbour wait for each other: the neighbour has a stream's next message, for which this log has no
  /// room, and has long accepted none of the messages that fill this log.
  ///
  /// The shares of the log usually keep room for that message. After a partition, however, the other side may lack the whole log.
  func isDeadlocked(in place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links, now: Instant)
    -> Bool
  {
    // Chosen here: the longest delay of a digest, and the time of a request and its repetition.
    waits.awaited.contains {
      streams[place, on: $0].floor > streams[place].floor
        && waits.blockedTime(by: $0, now: now) >= DigestPace.longest + 2 * links[$0].path.answerTime
    }
  }

  /// Whether every neighbour that was connected when a message arrived has it.
  private func isHeldByThoseThere(
    _ index: UInt64, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ pushes: borrowing PushQueues, _ links: borrowing Links
  ) -> Bool {
    let entry = store.log[index]
    let place = Int(entry.stream)
    let isReliable = streams[place].level == .reliable
    return links.up.allSatisfy { slot in
      !isWaitedFor(slot, in: place, streams) || index < logBases[slot]
        || !pushes.isPending(index, on: slot, store)
          && (!isReliable || streams[place, on: slot].floor >= entry.sequence)
    }
  }
}
