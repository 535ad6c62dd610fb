// Plumtree: a spanning tree that grows out of redundant links.
//
// Leitão, Pereira, Rodrigues, "Epidemic broadcast trees", SRDS 2007. Messages are pushed on eager links and only
// announced on lazy ones. All links begin eager. After a duplicate, its link becomes lazy, with a PRUNE. When an
// announced message does not arrive, the link of the announcement becomes eager, with a GRAFT. The remaining eager
// links are a tree, the one that the first copies travelled on.
//
// An IHAVE is an entry of the digest, which announces a whole stream: batched over the digest delay and over streams.
// When one is lost, the next makes up for it. Differences from the paper:
// - A message that an eager neighbour holds and that did not arrive was lost on the way. It is requested without
//   changing the tree, though with a GRAFT, in case an earlier one was lost.
// - A lazy neighbour is grafted when no eager one can supply a message.
// - A new link beside a shaped tree begins lazy, so that repairs of the overlay cause no flood.
// - An end that loses an eager link grafts a lazy one at once, before a message is missing.
// - Far links that others stand in for are quiet: they announce messages and never become eager.
// - A member leaves a parent that is a second behind its other neighbours, so a slow member becomes a leaf.
// - Where messages get lost, the tree keeps spare links.
// - A member behind a slow port keeps one parent, and waits for it (`TreeQueue`).
// - Of messages that travel at the same time, only one prunes (`TreeShaper`).
// - Messages that their origin pushes to every member neither use nor change the tree (`OneHop`).
//
// Invariants:
// - Only links that are up are eager, or owe a PRUNE or a GRAFT. A quiet link is never eager.
// - The tree decides only who pushes. Digests run on all links, so a wrong tree costs time or copies, and never a message.

/// The eager links of a node, and the rules that change them.
struct Plumtree: ~Copyable {
  /// The links that have just become lazy. The caller cancels their pushes.
  typealias Pruned = SlotSet

  struct Link: BitwiseCopyable {
    /// The hops that the other end last announced a message with: how far it is from their origins.
    var hops: UInt8 = GossipHeader.hopsLimit
    /// Whether the other end has a thin uplink, and wants others to be asked for its own messages.
    var isSparing: Bool = false
    /// When a PRUNE was last sent or received, and when we last sent a request.
    var prunedAt = Instant()
    var askedAt = Instant()
    /// When a GRAFT of either end last made it eager.
    var graftedAt = Instant()
    /// The latest messages that the other end pushes to every member.
    var mark = OneHopMark()
    /// The last of its later messages that was requested as if it had that mark.
    var presumed: UInt64 = 0
  }

  /// Where a stream's messages come from.
  struct Source: BitwiseCopyable {
    /// The stream's `knownHigh` at the last check for late parents.
    var checkedHigh: UInt64 = 0
    /// Inverted, so that a zeroed table has `MessageLog.ownSource`.
    private var slot: UInt8 = 0

    var parent: UInt8 {
      get { ~slot }
      set { slot = ~newValue }
    }
  }

  private let inPlace = InPlace()
  /// False with another strategy, where no link is pruned.
  let isUsed: Bool
  private(set) var sets = TreeLinks()
  private(set) var queue = TreeQueue()
  private(set) var uplink = Uplink()
  private var shaper = TreeShaper()
  /// The links that have a mark.
  private var marked: SlotSet = []
  /// The links that `graftAll` has added last.
  private var added: SlotSet = []
  /// When to look for late parents next.
  private var checkAt = Instant()
  private let states: FixedTable<Link>
  private let sources: FixedTable<Source>

  init(_ configuration: Configuration) {
    isUsed = configuration.broadcast == .plumtree
    states = FixedTable(count: configuration.linkSlots)
    sources = FixedTable(count: configuration.streamCapacity)
  }

  static func bytes(_ configuration: Configuration) -> Int {
    configuration.linkSlots * MemoryLayout<Link>.stride + configuration.streamCapacity
      * MemoryLayout<Source>.stride
  }

  var eager: SlotSet { sets.eager }
  func isEager(_ slot: Int) -> Bool { sets.isEager(slot) }

  /// Returns the slot on which a stream's last new message was received.
  @inline(__always)
  func parent(of place: Int) -> UInt8 { sources[place].parent }

  mutating func forget(_ place: Int) { sources[place] = Source() }
}

// Links that come and go.
extension Plumtree {
  mutating func linkUp(_ slot: Int, _ streams: borrowing StreamTable, _ links: borrowing Links) {
    states[slot] = Link()
    sets.linkUp(
      slot, isShaped: isShaped(streams) && !links.surroundings.bridges.contains(slot),
      mayGraft: !links.configuration.ablations.contains(.grafts))
  }

  /// Whether any message has been here, which shaped a tree.
  private func isShaped(_ streams: borrowing StreamTable) -> Bool {
    streams.count > 2 || streams[0].floor > 0
  }

  /// Removes a link from the tree. One that messages travelled on is replaced by a lazy one.
  mutating func linkDown(
    _ slot: Int, others: SlotSet, _ streams: borrowing StreamTable, _ generator: inout Generator,
    _ links: borrowing Links
  ) {
    let wasEager: Bool = isEager(slot)
    states[slot] = Link()
    marked.remove(slot)
    uplink.set(slot, isUnserved: false)
    sets.linkDown(slot)
    if wasEager { replaceEager(from: others, streams, &generator, links) }
  }

  private mutating func replaceEager(
    from others: SlotSet, _ streams: borrowing StreamTable, _ generator: inout Generator,
    _ links: borrowing Links
  ) {
    guard isUsed, isShaped(streams), !links.configuration.ablations.contains(.grafts),
      let next = nearest(of: others - eager - sets.quiet, &generator)
    else { return }
    graft(next)
  }

  /// Adapts the tree to new surroundings. Quiet links leave it; new bridges join it until they bring duplicates.
  ///
  /// - Parameter known: The links that the tree knows to be up.
  mutating func didSurvey(
    newBridges: SlotSet, known: SlotSet, _ streams: borrowing StreamTable, _ generator: inout Generator,
    _ links: borrowing Links
  ) {
    let lost = eager & links.surroundings.quiet
    sets.setQuiet(links.surroundings.quiet)
    for _ in lost { replaceEager(from: known, streams, &generator, links) }
    for slot in newBridges & known { graft(slot) }
  }

  /// Of some neighbours, one that announces messages with the fewest hops; nil when there is none.
  func nearest(of slots: SlotSet, _ generator: inout Generator) -> Int? {
    var best: SlotSet = []
    var fewest = UInt8.max
    for slot in slots {
      if states[slot].hops < fewest { (best, fewest) = ([], states[slot].hops) }
      if states[slot].hops == fewest { best.insert(slot) }
    }
    return generator.slot(of: best)
  }

  /// Neighbours far away, where others are near.
  func far(_ links: borrowing Links) -> SlotSet { sets.quiet | links.surroundings.bridges }
}

// First copies and duplicates.
extension Plumtree {
  @inline(__always)
  mutating func didLog(_ message: MessageName, _ links: borrowing Links, now: Instant) {
    shaper.didLog(message, roundTrip: links.longestRoundTrip, now: now)
  }

  @inline(__always)
  mutating func didBringSlice(now: Instant) { queue.didBringSlice(now: now) }

  /// Updates the tree when new messages of a stream were received on a link.
  @inline(__always)
  mutating func didBringFirst(
    _ slot: Int, _ place: Int, sentAt: CoarseTime, _ streams: borrowing StreamTable, _ links: borrowing Links,
    now: Instant
  ) {
    queue.didBring(sentAt: sentAt, on: slot, now: now)
    let isLazy = isUsed && streams[place].level == .reliable && !isEager(slot)
    guard !isLazy || rejoin(slot, origin: streams[place].origin, links, now: now) else { return }
    sources[place].parent = UInt8(truncatingIfNeeded: slot)
  }

  /// Makes a lazy link eager that has brought a new message; returns false for a copy that was in flight at a PRUNE.
  ///
  /// The message that shapes the tree from now on undoes such a PRUNE: it was for the tree of another message.
  private mutating func rejoin(_ slot: Int, origin: UInt64, _ links: borrowing Links, now: Instant)
    -> Bool
  {
    if now >= states[slot].prunedAt + pruneSettles(slot, links) {
      sets.onFirst(slot)
      return true
    }
    guard shaper.isReplaced(by: origin, now: now) else { return false }
    states[slot].prunedAt = Instant()
    graft(slot)
    return true
  }

  /// Prunes a link that has brought only duplicates of a stream.
  ///
  /// - Parameter parent: The slot that brought the stream's last new message.
  mutating func didBringDuplicate(
    _ slot: Int, _ header: GossipHeader, parent: UInt8, _ digests: borrowing DigestSchedule,
    _ links: borrowing Links, now: Instant
  ) -> Pruned {
    guard isUsed, header.level == .reliable, !links.configuration.ablations.contains(.prunes),
      shaper.mayPrune((header.origin, header.first), now: now)
    else { return [] }
    let isRedundant: Bool = Int(parent) != slot && (parent == MessageLog.ownSource || isEager(Int(parent)))
    guard isRedundant, !expectsDuplicates(slot, links, now: now), !needsSpareLinks(digests, now: now) else {
      return []
    }
    return prune(slot, now: now)
  }

  /// Whether copies may still be in flight on a link, after a request of ours or a PRUNE. A full port loses frames all the time,
  /// so there only requests count that grafted the link.
  private func expectsDuplicates(_ slot: Int, _ links: borrowing Links, now: Instant) -> Bool {
    let askedAt: Instant = queue.isAtOwnPort(now: now) ? states[slot].graftedAt : states[slot].askedAt
    return now < askedAt + requestSettles(slot, links)
      || now < states[slot].prunedAt + pruneSettles(slot, links)
  }

  /// After a PRUNE, copies that were in flight may still arrive: for so long they prove nothing.
  private func pruneSettles(_ slot: Int, _ links: borrowing Links) -> Nanoseconds {
    max(links[slot].probeTime, links[slot].path.roundTrip.timeout + links.acknowledgeDelay)
  }

  /// After a request, duplicates from the neighbour that was asked are expected for as long as requests wait at most.
  private func requestSettles(_ slot: Int, _ links: borrowing Links) -> Nanoseconds {
    max(Path.longestWait, links[slot].path.answerTime)
  }

  /// Links that stay in the tree where messages get lost, although they bring duplicates. Chosen here: with a tenth of all
  /// datagrams lost, 66 simulated members need a third of the requests and two thirds of the time, for a quarter more
  /// copies.
  private static var spareLinks: Int { 4 }

  /// Whether links lose messages, and the tree has no more links than it keeps for that. A failed parent leaves messages missing too,
  /// but no hole in the frames of a link.
  private func needsSpareLinks(_ digests: borrowing DigestSchedule, now: Instant) -> Bool {
    digests.pace.isLossy(now: now) && digests.pace.hasHole(now: now) && !queue.isAtOwnPort(now: now)
      && eager.count <= Self.spareLinks
  }
}

// Messages that take one hop.
extension Plumtree {
  /// Grafts all links, so that our next message shapes the tree without a detour.
  mutating func graftAll(_ links: borrowing Links) {
    added = links.up - eager
    for slot in links.up { graft(slot) }
  }

  /// Makes those links lazy again whose GRAFT has not left.
  mutating func undoGraftAll() -> Pruned {
    let pruned: Pruned = exchange(&added, with: []) & sets.owesGraft
    guard pruned != eager else { return [] }
    for slot in pruned { sets.onPrune(slot) }
    return pruned
  }

  /// Handles ONE_HOP.
  mutating func onMark(_ mark: OneHopMark, from slot: Int) {
    marked.insert(slot)
    if mark.last >= states[slot].mark.last { states[slot].mark = mark }
  }

  /// Returns the mark of a run's origin, whichever neighbour sends the run.
  @inline(__always)
  func mark(of header: GossipHeader, _ links: borrowing Links) -> OneHopMark {
    for slot in marked where links[slot].peer == header.origin && header.level == .reliable {
      return states[slot].mark.extended(through: states[slot].presumed)
    }
    return OneHopMark()
  }

  mutating func didBringInOneHop(_ slot: Int, sentAt: CoarseTime, now: Instant) {
    queue.didBring(sentAt: sentAt, on: slot, now: now)
  }

  /// Returns the neighbours whose announcement shows that the push of a stream's first missing message is lost.
  func pushers(of place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links) -> SlotSet {
    oneHopSource(of: place, streams, links) == nil ? eager : links.up
  }

  /// Returns the link to a stream's origin, if other neighbours should be asked first for its first missing message.
  ///
  /// A slow uplink would queue the answer. And after one hop, the origin's link has just lost the message, and may lose it again.
  func originToSpare(of place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links) -> Int? {
    sparingOrigin(of: place, streams, links) ?? oneHopSource(of: place, streams, links)?.slot
  }

  /// Returns the link to a stream's origin, if the first missing message takes one hop.
  ///
  /// A mark is lost with its push. So an origin is presumed to keep its way until it shows a message beyond its mark.
  private func oneHopSource(of place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links) -> (
    slot: Int, isCertain: Bool
  )? {
    for slot in marked where links[slot].peer == streams[place].origin {
      let (mark, floor): (OneHopMark, UInt64) = (states[slot].mark, streams[place].floor)
      if mark.contains(floor &+ 1) { return (slot, true) }
      let isNext: Bool = floor >= mark.last && floor <= max(mark.last, states[slot].presumed)
      if isNext, streams[place, on: slot].high <= mark.last { return (slot, false) }
    }
    return nil
  }
}

// PRUNE and GRAFT.
extension Plumtree {
  func owes(_ slot: Int) -> Bool { sets.owes(slot) }
  mutating func write(_ slot: Int, to writer: inout Writer, counters: inout Counters) {
    sets.write(slot, to: &writer, counters: &counters)
  }
  mutating func graft(_ slot: Int) { sets.graft(slot) }

  private mutating func prune(_ slot: Int, now: Instant) -> Pruned {
    states[slot].prunedAt = now
    sets.prune(slot)
    return SlotSet(slot)
  }

  /// Handles a PRUNE. It is refused where our messages wait for the link, or neighbours have proved too slow to pass them on.
  mutating func onPrune(_ slot: Int, isLastWayOut: Bool, now: Instant) -> Pruned {
    guard !isLastWayOut, !uplink.isThin(now: now) || uplink.unserved.isEmpty else {
      graft(slot)
      return []
    }
    states[slot].prunedAt = now
    sets.onPrune(slot)
    return SlotSet(slot)
  }

  /// Handles a GRAFT. It is refused where a thin uplink has no room for another copy.
  mutating func onGraft(_ slot: Int, now: Instant) -> Pruned {
    if !isEager(slot) {
      guard !uplink.spares(slot, now: now) || eager.isEmpty else { return prune(slot, now: now) }
      states[slot].graftedAt = now
    }
    sets.onGraft(slot)
    return []
  }
}

// Better parents.
extension Plumtree {
  /// Replaces a stream's parent by a lazy neighbour that announces a message with far fewer hops (SRDS 2007 §3.8).
  mutating func didRead(
    _ entry: DigestEntry, of place: Int, from slot: Int, _ store: borrowing MessageStore,
    _ links: borrowing Links, now: Instant
  ) -> Pruned {
    states[slot].hops = entry.hops
    if entry.origin == links[slot].peer {
      states[slot].isSparing = entry.hops == GossipHeader.hopsLimit && entry.available > 0
    }
    guard isUsed, !(eager | sets.quiet).contains(slot),
      let index = store.log.find(stream: place, sequence: entry.floor)
    else { return [] }
    let parent = Int(sources[place].parent)
    let isShorter: Bool =
      Int(store.log[index].hops) - Int(entry.hops) > links.configuration.optimisationThreshold
    // Both ends of a new link announce their old messages at once. If both replaced a parent, the members between would be cut off.
    let lazySince: Instant = max(states[slot].prunedAt, links[slot].upSince)
    guard isShorter, isEager(parent), now >= lazySince + requestSettles(slot, links) else { return [] }
    graft(slot)
    return prune(parent, now: now)
  }

  /// Returns, once a second, whether to call `leaveLateParent` for the streams with missing messages.
  mutating func beginCheck(now: Instant) -> Bool {
    guard isUsed, now >= checkAt else { return false }
    checkAt = now + DigestPace.longest
    return !queue.isAtOwnPort(now: now)
  }

  /// Replaces a parent that still lacks messages which lazy neighbours had announced at the last check. Such a parent is
  /// slow, or behind a slow member. It brings a message often enough to escape the graft timeout.
  mutating func leaveLateParent(
    of place: Int, _ streams: borrowing StreamTable, _ generator: inout Generator, _ links: borrowing Links,
    now: Instant
  ) -> Pruned {
    let (announced, parent): (UInt64, Int) = (sources[place].checkedHigh, Int(sources[place].parent))
    sources[place].checkedHigh = streams[place].knownHigh
    guard streams[place].floor < announced, isEager(parent), streams[place, on: parent].high < announced,
      links[parent].peer != streams[place].origin, oneHopSource(of: place, streams, links) == nil
    else { return [] }
    var ahead: SlotSet = links.up - eager - far(links)
    for slot in ahead
    where streams[place, on: slot].floor < announced || isSparing(slot, place, streams, links) {
      ahead.remove(slot)
    }
    guard let next = nearest(of: ahead, &generator) else { return [] }
    graft(next)
    sources[place].parent = UInt8(truncatingIfNeeded: next)
    return prune(parent, now: now)
  }
}

// Missing messages.
extension Plumtree {
  /// Returns until when the first missing message of a stream may arrive by the tree, because only lazy neighbours hold it.
  ///
  /// - Parameters:
  ///   - suppliers: The neighbours to ask for it then.
  ///   - hopefuls: Those that sent later messages.
  func deadline(
    _ suppliers: SlotSet, hopefuls: SlotSet, pushers: SlotSet, missingSince: Instant, queueEnd: Instant,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  )
    -> Instant
  {
    guard isUsed else { return now }
    let isFar: Bool = (suppliers - far(links)).isEmpty
    let holders: SlotSet = (suppliers | hopefuls) & (isFar ? far(links) : .all)
    guard (holders & pushers).isEmpty else { return now }
    // Before a message crosses an ocean again, the gateway has time to repair it.
    let timeouts: UInt64 = isFar && (holders - sets.quiet).isEmpty ? 2 : 1
    let turn: Instant = queue.turn(missingSince: missingSince)
    return min(turn, queueEnd) + timeouts * graftTimeout(holders, digests, links, now: now)
  }

  /// The tree repairs a lost push in about 60 ms, and a push that was lost twice in about 120 ms.
  static var leastGraftTimeout: Nanoseconds { 150_000_000 }

  /// Returns how long a message that only `holders` announce may need through the tree: paths differ by some
  /// hops, so one and a half times the longest timeout of these where that is longer.
  private func graftTimeout(
    _ holders: SlotSet, _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) -> Nanoseconds {
    if let time = digests.pace.quickAnswerTime(holders, links, now: now) { return time }
    var longest = Self.leastGraftTimeout
    for slot in holders {
      longest = max(longest, links[slot].path.answerTime * 3 / 2)
    }
    return longest
  }

  /// Grafts the neighbour that is about to be asked for a message.
  ///
  /// No neighbour that pushes to us has the message: the tree is broken here. An eager neighbour that has it and did not push
  /// it may never have got our GRAFT, so that is sent again. A thin uplink and a slow port have no room for a second copy.
  mutating func willRepair(
    _ place: Int, from slot: Int, isTreeAlive: Bool, _ streams: borrowing StreamTable,
    _ links: borrowing Links, now: Instant
  ) {
    if let source = oneHopSource(of: place, streams, links) {
      // A false digest must not end the forwarding. Chosen here: two seconds of 500 messages.
      let last: UInt64 = min(streams[place].knownHigh, streams[place].floor &+ 1_000)
      if !source.isCertain { states[source.slot].presumed = last }
      return
    }
    let onlyRepairs: Bool = isSparing(slot, place, streams, links) || queue.isAtOwnPort(now: now)
    guard isUsed, !isTreeAlive || !onlyRepairs,
      !links.configuration.ablations.contains(.grafts)
    else {
      return
    }
    if !isEager(slot), !isTreeAlive { states[slot].graftedAt = now }
    graft(slot)
  }

  func didRequest(on slot: Int, now: Instant) { states[slot].askedAt = now }

  /// Records that a neighbour has not answered a request, so that its announcements count for less.
  func didTimeOut(on slot: Int) { states[slot].hops = GossipHeader.hopsLimit }

  /// Records a request on a link. Unless the link loses frames, the message may only be late: in a flood it waits behind others,
  /// and a link that has just joined the tree had none to lose.
  func didMiss(on slot: Int, _ digests: inout DigestSchedule, _ links: borrowing Links, now: Instant) {
    let losesFrames = links[slot].sent.losesFrames
    let mayBeLate: Bool =
      digests.pace.isFlooded(now: now) || now < states[slot].graftedAt + requestSettles(slot, links)
    guard losesFrames || !mayBeLate else { return }
    digests.didMiss(losesFrames: losesFrames, now: now)
  }
}

// A thin uplink: see `Uplink`.
extension Plumtree {
  /// Prunes all links but the fastest, since our own messages wait on all.
  mutating func didWaitOnAll(
    fastest: Int, awaited: SlotSet, _ generator: inout Generator, _ links: borrowing Links, now: Instant
  ) -> Pruned {
    guard !uplink.isOnTrial(now: now) else { return [] }
    if eager.count == 1, !uplink.isThin(now: now) || Uplink.isSilent(links[fastest], now: now),
      let other = nearest(of: awaited - eager - sets.quiet, &generator)
    {
      uplink.beginTrial(until: now + Uplink.period(links))
      graft(other)
      return []
    }
    return didMeetThinUplink(keeping: fastest, isOverloaded: false, links, now: now)
  }

  /// Prunes all links but one, and refuses further links while the uplink counts as thin.
  mutating func didMeetThinUplink(
    keeping kept: Int, isOverloaded: Bool, _ links: borrowing Links, now: Instant
  ) -> Pruned {
    uplink.didWait(isOverloaded: isOverloaded, now: now)
    return uplink.unserved.isEmpty ? pruneAll(but: kept, links, now: now) : []
  }

  /// Makes this node a leaf, apart from its bridges to other regions.
  mutating func pruneAll(but kept: Int, _ links: borrowing Links, now: Instant) -> Pruned {
    var pruned: Pruned = []
    for slot in eager - links.surroundings.bridges where slot != kept { pruned |= prune(slot, now: now) }
    return pruned
  }

  /// Repeats the PRUNE of a spared neighbour that requests our messages. The answer would otherwise make the link eager at its end
  /// alone. The neighbour would take every later message for a lost push, and request it here too.
  mutating func willRepairOwn(on slot: Int, now: Instant) {
    if uplink.spares(slot, now: now), !isEager(slot) { _ = prune(slot, now: now) }
  }

  /// Grafts the neighbours that have not got as far as the tree's neighbours had a while ago. Messages that have left this node
  /// are no measure: they may still wait in its router, where further copies would only delay them.
  mutating func graftUnserved(
    _ streams: borrowing StreamTable, _ window: borrowing SendWindow, _ links: borrowing Links, now: Instant
  ) {
    var highest: UInt64 = 0
    for slot in eager { highest = max(highest, streams[0, on: slot].high) }
    guard let arrived = uplink.check(arrived: highest, period: Uplink.period(links), now: now) else { return }
    for slot in links.up - eager
    where streams[0, on: slot].high < arrived && window.isWaitedFor(slot, in: 0, streams) {
      uplink.set(slot, isUnserved: true)
      graft(slot)
    }
    // Members that all stay leaves would cut the tree.
    if links.up.count(where: { !states[$0].isSparing }) > links.up.count / 2 { uplink.prolong(now: now) }
  }

  /// Whether a neighbour is a stream's origin, and wants others to be asked for its messages.
  func isSparing(_ slot: Int, _ place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links)
    -> Bool
  {
    links[slot].peer == streams[place].origin && states[slot].isSparing
  }

  /// Returns the link to a stream's origin, while that origin is sparing.
  private func sparingOrigin(of place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links)
    -> Int?
  {
    links.up.first { isSparing($0, place, streams, links) }
  }

  /// Returns the messages of a stream that one request to a neighbour may name. A request cannot be withdrawn. So it is limited
  /// while the origin is sparing its uplink or could be asked instead, because the origin may turn out to be faster.
  ///
  /// Chosen here: half a second of datagrams at 1 Mbit/s, for each 50 ms of the round trip. A member makes one request in a round
  /// trip, so a fixed size would limit its rate on a long path.
  func requestLimit(
    _ place: Int, from slot: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ links: borrowing Links
  ) -> UInt64 {
    let bytes: UInt64 = (64 << 10) * max(1, links[slot].path.roundTrip.least / 50_000_000)
    guard let origin = links.up.first(where: { links[$0].peer == streams[place].origin }) else { return .max }
    let isAlternative: Bool =
      (eager - far(links) - SlotSet(slot)).contains(origin) && !links[origin].isUnresponsive
      && streams[place, on: origin].low <= streams[place].floor &+ 1
    guard states[origin].isSparing || isAlternative else { return .max }
    // The messages of other senders may be a thousand times as large.
    let last: UInt64? = store.log.find(stream: place, sequence: streams[place].floor)
    return max(1, bytes / (last.map { UInt64(store.log[$0].length) + 8 } ?? store.log.meanSize))
  }
}
