// Our own messages that have not left yet.
//
// They leave in order, on the links that the tree has then, and nobody hears of them before. A neighbour that did would take
// the tree for broken, and request all that waits.

/// How far our own reliable messages have left.
struct UnsentMessages {
  /// The number of the first one that was pushed on no link.
  private(set) var first: UInt64 = 1
  /// The slices of them that were sent.
  var slices: UInt64 = 0
  /// The links that they are to be pushed on, and when more may be added.
  var links: SlotSet = []
  var extendsAt = Instant()

  /// Records that a log entry was pushed, or is not to be.
  @inline(__always)
  mutating func didPush(_ entry: MessageLog.Entry) {
    if entry.stream == 0 { first = max(first, entry.sequence &+ 1) }
  }

  mutating func didCancel(_ slot: Int) { links.remove(slot) }
}

extension Broadcasts {
  /// Returns the first of our own messages that waits to leave.
  mutating func firstUnsent(_ links: borrowing Links) -> UInt64? {
    for slot in links.up
    where hasPush(slot, links) && pushes.isPending(streams[0].floor, of: 0, on: slot, store) {
      return pushes.unsent.first
    }
    return nil
  }

  /// Whether a PRUNE is refused, because the link is the last one of the tree, and our messages wait for it.
  func isLastWayOut(_ slot: Int) -> Bool {
    tree.eager == SlotSet(slot) && pushes.unsent.first <= streams[0].floor
      && pushes.isPending(streams[0].floor, of: 0, on: slot, store)
  }

  /// Returns the links for our next message. One that has joined the tree gets it with the unsent ones, or it would overtake them.
  @inline(__always)
  mutating func ownTargets(level: DeliveryLevel, _ links: borrowing Links, now: Instant) -> SlotSet {
    pushes.willBroadcast(eager: tree.eager, now: now)
    followTree(links, now: now)
    let targets: SlotSet = pushTargets(except: [], hops: 0, level: level, links)
    let isQueued: Bool =
      level == .reliable && strategy == .plumtree && pushes.unsent.first <= streams[0].floor
    return isQueued ? targets & pushes.unsent.links : targets
  }

  /// Queues the unsent messages on links that have joined the tree.
  @inline(__always)
  mutating func followTree(_ links: borrowing Links, now: Instant) {
    if pushes.mayExtend(to: tree.eager, now: now) { extendUnsent(links, now: now) }
  }

  @inline(never)
  private mutating func extendUnsent(_ links: borrowing Links, now: Instant) {
    // A pause, so that a series of PRUNEs and GRAFTs costs bounded work.
    let first: UInt64? = pushes.extend(
      to: tree.eager & links.up, pausingUntil: now + digests.pace.usual / 8, &store)
    if let first { window.didRequeue(from: first) }
  }
}
