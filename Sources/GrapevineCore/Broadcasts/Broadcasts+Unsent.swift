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
  fileprivate var links: SlotSet = []
  fileprivate var extendsAt: Instant = Instant()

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
    for slot in links.up where hasPush(slot, links) && isPending(streams[0].floor, of: 0, on: slot) {
      return unsent.first
    }
    return nil
  }

  /// Whether an entry would never leave without a link.
  func depends(_ entry: MessageLog.Entry, on slot: Int) -> Bool {
    entry.stream == 0 && entry.sequence >= unsent.first
      && (entry.targets & unsent.links - SlotSet(slot)).isEmpty
  }

  /// Whether a PRUNE is refused, because the link is the last one of the tree, and our messages wait for it.
  func isLastWayOut(_ slot: Int) -> Bool {
    tree.eager == SlotSet(slot) && unsent.first <= streams[0].floor
      && isPending(streams[0].floor, of: 0, on: slot)
  }

  /// Returns the links for our next message. One that has joined the tree gets it with the unsent ones, or it would overtake them.
  @inline(__always)
  mutating func ownTargets(level: DeliveryLevel, _ links: borrowing Links, now: Instant) -> SlotSet {
    // Without one of the earlier links, it would have no way out during the pause.
    if (tree.eager & unsent.links).isEmpty { unsent.extendsAt = now }
    followTree(links, now: now)
    let targets: SlotSet = pushTargets(except: [], hops: 0, level: level, links)
    let isQueued: Bool = level == .reliable && strategy == .plumtree && unsent.first <= streams[0].floor
    return isQueued ? targets & unsent.links : targets
  }

  /// Queues the unsent messages on links that have joined the tree.
  @inline(__always)
  mutating func followTree(_ links: borrowing Links, now: Instant) {
    if !(tree.eager - unsent.links).isEmpty, now >= unsent.extendsAt { extendUnsent(links, now: now) }
  }

  @inline(never)
  private mutating func extendUnsent(_ links: borrowing Links, now: Instant) {
    let new = tree.eager & links.up - unsent.links
    unsent.links |= new
    guard strategy == .plumtree, let first = store.log.find(stream: 0, sequence: unsent.first) else { return }
    // A pause, so that a series of PRUNEs and GRAFTs costs bounded work.
    unsent.extendsAt = now + digests.pace.usual / 8
    pushedUntil = min(pushedUntil, first)
    for slot in new {
      for index in first..<store.log.head {
        if store.log[index].stream == 0 {
          store.addTargets(SlotSet(slot), at: index)
        } else if index < states[slot].cursor {
          store.removeTargets(SlotSet(slot), at: index)
        }
      }
      states[slot].cursor = min(states[slot].cursor, first)
      states[slot].cancelledUntil = min(states[slot].cancelledUntil, first)
    }
  }
}
