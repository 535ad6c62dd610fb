// Connects `OneHop` with the links, the tree and the queues.

extension Broadcasts {
  /// Returns whether our next reliable message takes one hop, and prepares the tree otherwise.
  @inline(__always)
  mutating func takesOneHop(length: Int, _ links: borrowing Links, now: Instant) -> Bool {
    if links.reach.obstacle == .rateLimit, oneHop.awaitsShaping { leaveShapingToNeighbour(links, now: now) }
    guard oneHop.isActive || links.reach.allowsOneHop && !oneHop.isLoaded(at: now) else { return false }
    return tree.isUsed && chooseWay(length: length, links, now: now)
  }

  @inline(never)
  private mutating func chooseWay(length: Int, _ links: borrowing Links, now: Instant) -> Bool {
    let wasActive: Bool = oneHop.isActive
    let isQueueing: Bool = wasActive && isUplinkOverloaded(links, now: now)
    if isQueueing { oneHop.didMeetQueue(now: now) }
    if digests.pace.isHeavy(now: now) || tree.uplink.isThin(now: now) { oneHop.didMeetLoad(now: now) }
    let reachesAll: Bool = links.reach.allowsOneHop && links.surroundings.far.isEmpty
    let way: OneHop.Way = oneHop.choose(
      for: nextSequence, length: length, copies: reachesAll ? links.up.count : nil, now: now)
    if way == .newTree { tree.graftAll(links) }
    if wasActive, oneHop.isLoaded(at: now) { moveUnsentToTree(links) }
    if isQueueing { keepOneLink(links, now: now) }
    return way == .oneHop
  }

  /// Keeps a sender with a rate limit from the centre of a new tree. Its message would shape that, while the others take one hop.
  @inline(never)
  private mutating func leaveShapingToNeighbour(_ links: borrowing Links, now: Instant) {
    guard tree.isUsed, tree.eager == links.up,
      let kept = links.up.min(by: { links[$0].path.roundTrip.least < links[$1].path.roundTrip.least })
    else { return }
    cancelPushes(on: tree.pruneAll(but: kept, links, now: now))
  }

  /// Sends the messages that still wait through the tree too, so that the start of a burst does not load the uplink with copies.
  private mutating func moveUnsentToTree(_ links: borrowing Links) {
    var first: UInt64 = pushes.unsent.first
    for slot in links.up where hasPush(slot, links) && pushes.sliceOffset(on: slot) > 0 {
      let begun: MessageLog.Entry = store.log[pushes.cursor(slot)]
      if begun.stream == 0 { first = max(first, begun.sequence + 1) }
    }
    guard !tree.eager.isEmpty, pushes.urgent.isEmpty, let start = store.log.find(stream: 0, sequence: first)
    else { return }
    oneHop.takeBack(from: first)
    cancelPushes(on: tree.undoGraftAll())
    for index in start..<store.log.head where store.log[index].stream == 0 {
      guard tree.eager.contains(where: { pushes.isPending(index, on: $0, store) }) else { continue }
      store.removeTargets(~tree.eager, at: index)
    }
  }

  /// Makes this sender a leaf, since the tree would else put as many copies into its uplink. After an overload it stays a leaf,
  /// although the neighbours that miss its late copies graft it.
  private mutating func keepOneLink(_ links: borrowing Links, now: Instant) {
    let isOverloaded: Bool = links.up.count { QueueCheck.isBusy(links[$0].path) } > 1
    guard isOverloaded || tree.eager.count > 1,
      let kept = tree.eager.max(by: { links[$0].lastHeard < links[$1].lastHeard })
    else { return }
    cancelPushes(on: tree.didMeetThinUplink(keeping: kept, isOverloaded: isOverloaded, links, now: now))
  }

  /// Whether copies wait in a router, wait in this node, or are dropped by a policer. One link alone may lead to a slow neighbour.
  private func isUplinkOverloaded(_ links: borrowing Links, now: Instant) -> Bool {
    oneHop.queue.hasQueue || links.up.count { hasQueue($0, links, now: now) } > 1
      || links.up.count > 1 && links.up.allSatisfy { links[$0].sent.lossShare > 65_536 / 3 }
  }

  /// Whether pushes wait for a neighbour that answers, and for longer than a light burst does.
  private func hasQueue(_ slot: Int, _ links: borrowing Links, now: Instant) -> Bool {
    guard hasPush(slot, links), !Uplink.isSilent(links[slot], now: now) else { return false }
    let entry: MessageLog.Entry = store.log[pushes.cursor(slot)]
    return entry.stream == 0
      && entry.sentAt.age(at: now) >= Uplink.longWait / 2 + 2 * links[slot].path.roundTrip.least
  }

  /// Returns the links whose copies have left, and that need a probe behind them.
  @inline(__always)
  mutating func takeProbes(_ links: borrowing Links) -> SlotSet {
    guard !oneHop.queue.owed.isEmpty else { return [] }
    var waiting: SlotSet = []
    for slot in oneHop.queue.owed & links.up where hasPush(slot, links) { waiting.insert(slot) }
    return oneHop.queue.takeProbes(waiting: waiting) & links.up
  }

  /// Schedules the shaping of the tree. Members have their turns in the order of their ids.
  mutating func didChangeTree(_ links: borrowing Links, now: Instant) {
    let rank: Int = links.up.count { links[$0].peer < links.identity }
    oneHop.didChangeTree(turn: UInt64(rank) * (digests.pace.usual + links.longestRoundTrip), now: now)
  }

  /// Returns the mark that a neighbour needs for a stream's messages from a number on.
  ///
  /// - Parameter last: The last message that leaves with the mark; 0 for none.
  @inline(__always)
  func mark(from sequence: UInt64, through last: UInt64 = 0, of place: Int, on slot: Int) -> OneHopMark {
    guard place == 0, sequence < oneHop.sent.upperBound else { return OneHopMark() }
    let begun: Range<UInt64> = oneHop.sent.clamped(to: 0..<max(pushes.unsent.first, last + 1))
    return OneHopMark(begun.clamped(to: window.waits.ownBase(slot) + 1 ..< .max))
  }
}
