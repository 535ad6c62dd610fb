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

/// Which links of a node belong to the tree.
struct Plumtree {
  /// The links that messages are pushed on.
  private(set) var eager: SlotSet = []
  /// Links with a PRUNE or a GRAFT to send.
  private(set) var owesPrune: SlotSet = []
  private(set) var owesGraft: SlotSet = []
  /// Far links on which messages are only announced.
  private(set) var quiet: SlotSet = []

  /// The message that prunes links.
  var shaper = TreeShaper()
  /// Whether the tree's messages wait on their way here.
  var queue: TreeQueue = TreeQueue()
  /// When to look for late parents next.
  fileprivate var checkAt: Instant = Instant()

  /// Replaces the set of links on which messages are only announced.
  mutating func setQuiet(_ slots: SlotSet) {
    quiet = slots
    eager &= ~slots
    owesGraft &= ~slots
  }

  /// A new link: eager as long as no message has shaped a tree; afterwards lazy where an eager one is, and
  /// where none is, eager at both ends.
  mutating func linkUp(_ slot: Int, isShaped: Bool, mayGraft: Bool = true) {
    let hasOther = !(eager - SlotSet(slot)).isEmpty
    linkDown(slot)
    guard !quiet.contains(slot) else { return }
    if !isShaped {
      eager.insert(slot)
    } else if !hasOther, mayGraft {
      graft(slot)
    }
  }

  mutating func linkDown(_ slot: Int) {
    eager.remove(slot)
    owesPrune.remove(slot)
    owesGraft.remove(slot)
  }

  func isEager(_ slot: Int) -> Bool { slot < SlotSet.limit && eager.contains(slot) }

  /// Handles a PRUNE: our copies are duplicates.
  mutating func onPrune(_ slot: Int) {
    eager.remove(slot)
    owesGraft.remove(slot)
  }

  /// The other end wants our copies.
  mutating func onGraft(_ slot: Int) {
    guard !quiet.contains(slot) else { return }
    eager.insert(slot)
    owesPrune.remove(slot)
  }

  /// Handles the first copy of a message, received on a link.
  mutating func onFirst(_ slot: Int) { if !quiet.contains(slot) { eager.insert(slot) } }

  mutating func prune(_ slot: Int) {
    eager.remove(slot)
    owesPrune.insert(slot)
    owesGraft.remove(slot)
  }

  mutating func graft(_ slot: Int) {
    guard !quiet.contains(slot) else { return }
    eager.insert(slot)
    owesGraft.insert(slot)
    owesPrune.remove(slot)
  }

  /// Whether a PRUNE or a GRAFT is pending on a link.
  func owes(_ slot: Int) -> Bool { (owesPrune | owesGraft).contains(slot) }

  /// Writes a due PRUNE or GRAFT.
  mutating func write(_ slot: Int, to writer: inout Writer, counters: inout Counters) {
    guard (owesPrune | owesGraft).contains(slot), writer.remaining > 0 else { return }
    if owesPrune.contains(slot) {
      writer.write(MessageKind.prune)
      counters.prunesSent &+= 1
    } else {
      writer.write(MessageKind.graft)
      counters.graftsSent &+= 1
    }
    owesPrune.remove(slot)
    owesGraft.remove(slot)
  }
}

// The tree's part in the dissemination.
extension Broadcasts {
  /// After a PRUNE, copies that were in flight may still arrive: for so long they prove nothing.
  private func pruneSettles(_ slot: Int, _ links: borrowing Links) -> Nanoseconds {
    max(links[slot].probeTime, links[slot].path.roundTrip.timeout + links.acknowledgeDelay)
  }

  /// Returns how long a message that only `holders` announce may need through the tree: paths differ by some
  /// hops, so one and a half times the longest timeout of these where that is longer.
  private func treeTimeout(_ holders: SlotSet, _ links: borrowing Links, now: Instant) -> Nanoseconds {
    if let time = digests.pace.quickAnswerTime(holders, links, now: now) { return time }
    var longest = links.configuration.graftTimeout.asNanoseconds
    for slot in holders {
      longest = max(longest, links[slot].path.answerTime * 3 / 2)
    }
    return longest
  }

  /// After a request, duplicates from the neighbour that was asked are expected for as long as requests wait at most.
  private func requestSettles(_ slot: Int, _ links: borrowing Links) -> Nanoseconds {
    max(Path.longestWait, links[slot].path.answerTime)
  }

  /// The neighbours that a new message is to be pushed to.
  ///
  /// - Parameter hops: The hops that it has travelled.
  @inline(__always)
  mutating func pushTargets(except slot: SlotSet, hops: UInt8, level: DeliveryLevel, _ links: borrowing Links)
    -> SlotSet
  {
    switch strategy {
    // A tree has no direction, even when the overlay's links have one.
    case .plumtree where level == .reliable: tree.eager & links.up - slot
    case .rumour where level == .reliable: []
    // Messages that are not repaired need the redundancy that a tree saves.
    case .plumtree, .eager, .rumour:
      hops < links.configuration.rounds ? chooseTargets(links.targets - slot, links) : []
    }
  }

  /// Updates the tree when new messages of a stream were received on a link.
  @inline(__always)
  mutating func didBringFirst(_ slot: Int, _ place: Int, _ links: borrowing Links, now: Instant) {
    let isLazy = strategy == .plumtree && streams[place].level == .reliable && !tree.isEager(slot)
    guard !isLazy || rejoinTree(slot, origin: streams[place].origin, links, now: now) else { return }
    streams[place].parent = UInt8(truncatingIfNeeded: slot)
  }

  /// Makes a lazy link eager that has brought a new message; returns false for a copy that was in flight at a PRUNE.
  ///
  /// The message that shapes the tree from now on undoes such a PRUNE: it was for the tree of another message.
  private mutating func rejoinTree(_ slot: Int, origin: UInt64, _ links: borrowing Links, now: Instant)
    -> Bool
  {
    if now >= states[slot].prunedAt + pruneSettles(slot, links) {
      tree.onFirst(slot)
      return true
    }
    guard tree.shaper.isReplaced(by: origin, now: now) else { return false }
    states[slot].prunedAt = Instant()
    tree.graft(slot)
    return true
  }

  /// Removes a link from the tree. One that messages travelled on is replaced by a lazy one.
  mutating func loseFromTree(_ slot: Int, others: SlotSet, _ links: borrowing Links) {
    let wasEager = tree.isEager(slot)
    tree.linkDown(slot)
    if wasEager { replaceEager(from: others, links) }
  }

  private mutating func replaceEager(from others: SlotSet, _ links: borrowing Links) {
    guard strategy == .plumtree, hasMessages, !links.configuration.ablations.contains(.grafts),
      let next = nearest(of: others - tree.eager - tree.quiet)
    else { return }
    tree.graft(next)
  }

  /// Adapts the tree to new surroundings. Quiet links leave it; new bridges join it until they bring duplicates.
  ///
  /// - Parameter known: The links that the tree knows to be up.
  mutating func didSurvey(newBridges: SlotSet, known: SlotSet, _ links: borrowing Links) {
    let lost = tree.eager & links.surroundings.quiet
    tree.setQuiet(links.surroundings.quiet)
    for _ in lost { replaceEager(from: known, links) }
    for slot in newBridges & known { tree.graft(slot) }
  }

  /// Of some neighbours, one that announces messages with the fewest hops; nil when there is none.
  mutating func nearest(of slots: SlotSet) -> Int? {
    var best: SlotSet = []
    var fewest = UInt8.max
    for slot in slots {
      if states[slot].hops < fewest { (best, fewest) = ([], states[slot].hops) }
      if states[slot].hops == fewest { best.insert(slot) }
    }
    return generator.slot(of: best)
  }

  /// Whether any message has been here, which shaped a tree.
  var hasMessages: Bool { streams.count > 2 || streams[0].floor > 0 }

  /// Links that stay in the tree where messages get lost, although they bring duplicates. Chosen here: with a tenth of all
  /// datagrams lost, 66 simulated members need a third of the requests and two thirds of the time, for a quarter more
  /// copies.
  private static var spareLinks: Int { 4 }

  /// Prunes a link that has brought only duplicates of a stream.
  ///
  /// - Parameter parent: The slot that brought the stream's last new message.
  mutating func didBringDuplicate(
    _ slot: Int, _ header: GossipHeader, parent: UInt8, _ links: borrowing Links, now: Instant
  ) {
    guard strategy == .plumtree, header.level == .reliable, !links.configuration.ablations.contains(.prunes),
      tree.shaper.mayPrune((header.origin, header.first), now: now)
    else { return }
    let isRedundant = Int(parent) != slot && (parent == MessageLog.ownSource || tree.isEager(Int(parent)))
    guard isRedundant, !expectsDuplicates(slot, links, now: now), !needsSpareLinks(now: now) else { return }
    prune(slot, now: now)
  }

  /// Whether copies may still be in flight on a link, after a request of ours or a PRUNE. A full port loses frames all the time,
  /// so there only requests count that grafted the link.
  private func expectsDuplicates(_ slot: Int, _ links: borrowing Links, now: Instant) -> Bool {
    let askedAt: Instant = tree.queue.isAtOwnPort(now: now) ? states[slot].graftedAt : states[slot].askedAt
    return now < askedAt + requestSettles(slot, links)
      || now < states[slot].prunedAt + pruneSettles(slot, links)
  }

  /// Records a request on a link. Unless the link loses frames, the message may only be late: in a flood it waits behind others,
  /// and a link that has just joined the tree had none to lose.
  mutating func didMiss(on slot: Int, _ links: borrowing Links, now: Instant) {
    let losesFrames = links[slot].sent.losesFrames
    let mayBeLate: Bool =
      digests.pace.isFlooded(now: now) || now < states[slot].graftedAt + requestSettles(slot, links)
    guard losesFrames || !mayBeLate else { return }
    digests.didMiss(losesFrames: losesFrames, now: now)
  }

  /// Whether messages are lost, and the tree has no more links than it keeps for that.
  private func needsSpareLinks(now: Instant) -> Bool {
    digests.pace.isLossy(now: now) && !tree.queue.isAtOwnPort(now: now) && tree.eager.count <= Self.spareLinks
  }

  /// Handles a PRUNE. It is refused where neighbours have proved too slow to pass our messages on.
  mutating func onPrune(_ slot: Int, now: Instant) {
    guard !isLastWayOut(slot), !uplink.isThin(now: now) || uplink.unserved.isEmpty else {
      return tree.graft(slot)
    }
    states[slot].prunedAt = now
    tree.onPrune(slot)
    pushes.cancel(slot, &store, streams)
  }

  mutating func prune(_ slot: Int, now: Instant) {
    states[slot].prunedAt = now
    tree.prune(slot)
    pushes.cancel(slot, &store, streams)
  }

  /// Replaces a stream's parent by a lazy neighbour that announces a message with far fewer hops (SRDS 2007 §3.8).
  mutating func considerShorterWay(
    _ slot: Int, _ place: Int, floor: UInt64, hops: UInt8, _ links: borrowing Links, now: Instant
  ) {
    let isLazy = strategy == .plumtree && !(tree.eager | tree.quiet).contains(slot)
    guard isLazy, let index = store.log.find(stream: place, sequence: floor) else { return }
    let parent = Int(streams[place].parent)
    let isShorter = Int(store.log[index].hops) - Int(hops) > links.configuration.optimisationThreshold
    let wasJustPruned = now < states[slot].prunedAt + requestSettles(slot, links)
    guard isShorter, tree.isEager(parent), !wasJustPruned else { return }
    tree.graft(slot)
    prune(parent, now: now)
  }

  /// Replaces the parents that still lack messages which lazy neighbours had announced a second ago. Such a parent is
  /// slow, or behind a slow member. It brings a message often enough to escape the graft timeout.
  mutating func leaveLateParents(_ links: borrowing Links, now: Instant) {
    guard strategy == .plumtree, now >= tree.checkAt else { return }
    tree.checkAt = now + DigestPace.longest
    guard !tree.queue.isAtOwnPort(now: now) else { return }
    for position in 0..<streams.incompleteCount {
      let place = Int(streams.incomplete[position])
      let (announced, parent) = (streams[place].checkedHigh, Int(streams[place].parent))
      streams[place].checkedHigh = streams[place].knownHigh
      guard streams[place].floor < announced, tree.isEager(parent),
        streams[place, on: parent].high < announced,
        links[parent].peer != streams[place].origin
      else { continue }
      var ahead = links.up - tree.eager - far(links)
      for slot in ahead where streams[place, on: slot].floor < announced || isSparing(slot, place, links) {
        ahead.remove(slot)
      }
      guard let next = nearest(of: ahead) else { continue }
      tree.graft(next)
      prune(parent, now: now)
      streams[place].parent = UInt8(truncatingIfNeeded: next)
    }
  }

  /// Neighbours far away, where others are near.
  func far(_ links: borrowing Links) -> SlotSet { tree.quiet | links.surroundings.bridges }

  /// Returns until when the first missing message of a stream may arrive by the tree, because only lazy neighbours hold it.
  ///
  /// - Parameters:
  ///   - suppliers: The neighbours to ask for it then.
  ///   - hopefuls: Those that sent later messages.
  func treeEnd(_ place: Int, _ suppliers: SlotSet, hopefuls: SlotSet, _ links: borrowing Links, now: Instant)
    -> Instant
  {
    guard strategy == .plumtree else { return now }
    let isFar: Bool = (suppliers - far(links)).isEmpty
    let holders: SlotSet = (suppliers | hopefuls) & (isFar ? far(links) : .all)
    guard (holders & tree.eager).isEmpty else { return now }
    // Before a message crosses an ocean again, the gateway has time to repair it.
    let timeouts: UInt64 = isFar && (holders - tree.quiet).isEmpty ? 2 : 1
    let turn: Instant = tree.queue.turn(missingSince: streams[place].missingSince)
    return min(turn, queueEnd(place, links)) + timeouts * treeTimeout(holders, links, now: now)
  }
}
