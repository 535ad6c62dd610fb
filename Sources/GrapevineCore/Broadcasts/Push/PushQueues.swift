// Knows what each link has yet to send: urgent messages, repairs and pushes.
//
// No queue holds a payload. A link's pushes are the entries of the log from its cursor on that have the link among their targets.
//
// Invariants:
// - A link pushes in the order of the log. Its cursor goes back only for our own unsent messages, when the link joins the tree.
// - A PRUNE never takes the last link from one of our own unsent messages.
// - Repairs and urgent messages are bounded. Further repairs are requested again, and further urgent messages travel like others.

/// Consecutive messages that a neighbour asked for, or some bytes of a long one.
struct Repair: BitwiseCopyable {
  var stream: UInt32
  var next: UInt64
  var last: UInt64
  /// The bytes of `next` that are still to be sent, if it is a long message.
  var offset: UInt32 = 0
  var end: UInt32 = .max
  /// Whether they are history for the neighbour, so that new messages go first.
  var isHistory: Bool = false

  /// Whether it includes all of another repair.
  func covers(_ other: Repair) -> Bool {
    stream == other.stream && (next, offset) <= (other.next, other.offset)
      && (last, end) >= (other.last, other.end)
  }
}

/// The cursors and the queues of all links.
struct PushQueues: ~Copyable {
  /// Whether an entry is to be pushed on a link: now, never, or later.
  enum Verdict { case wanted, unwanted, blocked }

  struct Link: BitwiseCopyable {
    /// The index of the log entry to look at next for pushing.
    var cursor: UInt64 = 0
    /// The index up to which a PRUNE has cancelled pushes.
    var cancelledUntil: UInt64 = 0
    /// The entry that was pushed in slices last, and how many of its bytes.
    var slicedIndex: UInt64 = 0
    var slicedBytes: Int = 0
    /// Whether the frame that is being written is to be padded.
    var isFilling: Bool = false
    /// Limits the messages of the other end that are forwarded as urgent.
    var urgentPaid = LeakyBucket()
  }

  private let inPlace = InPlace()
  private(set) var urgent = UrgentMessages()
  private(set) var unsent = UnsentMessages()
  private let states: FixedTable<Link>
  private let repairs: RequestRing<Repair>
  private let followsTree: Bool

  init(_ configuration: Configuration) {
    states = FixedTable(count: configuration.linkSlots)
    repairs = RequestRing(links: configuration.linkSlots, capacity: Self.repairsPerLink(configuration))
    followsTree = configuration.broadcast == .plumtree
  }

  /// Repairs remembered for one link; more are asked for again. Chosen here: the ranges of one stream's requests, and no
  /// more than there are streams.
  static func repairsPerLink(_ configuration: Configuration) -> Int {
    let holes = configuration.slicedLimit > 0 ? SlicesWanted.rangesLimit : 0
    return min(Int(DigestEntry.rangesLimit) + holes, configuration.streamCapacity)
  }

  static func bytes(_ configuration: Configuration) -> Int {
    let link: Int =
      MemoryLayout<Link>.stride + RequestRing<Repair>.bytes(links: 1, capacity: repairsPerLink(configuration))
    return configuration.linkSlots * link + UrgentMessages.bytes
  }

  /// Begins to push with the next message.
  func linkUp(_ slot: Int, _ store: borrowing MessageStore) {
    states[slot] = Link(cursor: store.log.head)
    repairs.removeAll(on: slot)
  }

  mutating func linkDown(_ slot: Int) {
    states[slot] = Link()
    unsent.didCancel(slot)
    repairs.removeAll(on: slot)
  }
}

// Pushes.
extension PushQueues {
  /// Returns the index of the entry that a link looks at next.
  @inline(__always)
  func cursor(_ slot: Int) -> UInt64 { states[slot].cursor }

  /// Moves a link's cursor past unwanted entries, and returns whether the next entry is wanted.
  @inline(__always)
  func advance(_ slot: Int, _ store: borrowing MessageStore, judge: (MessageLog.Entry) -> Verdict) -> Bool {
    var cursor: UInt64 = max(states[slot].cursor, store.log.tail)
    defer { states[slot].cursor = cursor }
    while cursor < store.log.head {
      switch judge(store.log[cursor]) {
      case .wanted: return true
      case .blocked: return false
      case .unwanted: cursor &+= 1
      }
    }
    return false
  }

  /// Whether an entry is still to be pushed on a link.
  @inline(__always)
  func isPending(_ index: UInt64, on slot: Int, _ store: borrowing MessageStore) -> Bool {
    index >= states[slot].cursor && store.log[index].targets.contains(slot)
  }

  func isPending(_ sequence: UInt64, of place: Int, on slot: Int, _ store: borrowing MessageStore) -> Bool {
    store.log.find(stream: place, sequence: sequence).map { isPending($0, on: slot, store) } ?? false
  }

  /// Finds the first pending message of a stream by bisection.
  func searchPending(
    of place: Int, on slot: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable
  ) -> UInt64? {
    var (sent, pending) = (streams[place, on: slot].floor, streams[place].floor)
    guard sent < pending, isPending(pending, of: place, on: slot, store) else { return nil }
    while pending - sent > 1 {
      let middle = sent + (pending - sent) / 2
      if isPending(middle, of: place, on: slot, store) { pending = middle } else { sent = middle }
    }
    return pending
  }

  /// Moves a link's cursor past the entries that were sent.
  @inline(__always)
  mutating func didPush(_ count: Int = 1, on slot: Int, _ store: borrowing MessageStore) {
    states[slot].cursor &+= UInt64(count)
    unsent.didPush(store.log[states[slot].cursor &- 1])
  }

  /// Removes a link that has left the tree from the targets of pending reliable messages. Each entry is visited once,
  /// however many PRUNEs arrive.
  ///
  /// - Parameter spared: Our own messages that do not take the tree.
  mutating func cancel(
    _ slot: Int, sparing spared: Range<UInt64> = 0..<0, _ store: inout MessageStore,
    _ streams: borrowing StreamTable
  ) {
    defer { states[slot].cancelledUntil = store.log.head }
    unsent.didCancel(slot)
    for index in max(states[slot].cursor, store.log.tail, states[slot].cancelledUntil)..<store.log.head
    where streams[Int(store.log[index].stream)].level == .reliable && !depends(store.log[index], on: slot) {
      if store.log[index].stream == 0, spared.contains(store.log[index].sequence) { continue }
      store.removeTargets(SlotSet(slot), at: index)
    }
  }
}

// Slices and trains.
extension PushQueues {
  /// Whether the beginning of a short entry has left as a slice.
  @inline(__always)
  func isCut(_ index: UInt64, on slot: Int, _ store: borrowing MessageStore) -> Bool {
    states[slot].slicedIndex == index && states[slot].slicedBytes < Int(store.log[index].length)
  }

  /// Returns how many bytes of the entry at a link's cursor have left.
  func sliceOffset(on slot: Int) -> Int {
    states[slot].slicedIndex == states[slot].cursor ? states[slot].slicedBytes : 0
  }

  func didPushSlice(endingAt end: Int, on slot: Int) {
    (states[slot].slicedIndex, states[slot].slicedBytes) = (states[slot].cursor, end)
  }

  /// Records that the next push does not fit into the frame.
  func didFillFrame(on slot: Int, needsPadding: Bool) { states[slot].isFilling = needsPadding }

  /// Returns whether to pad the frame that has just been written.
  @inline(__always)
  func takePadding(on slot: Int) -> Bool { exchange(&states[slot].isFilling, with: false) }
}

// Our own messages that have not left yet.
extension PushQueues {
  /// Ends the pause of `extend` if the next message would have no way out during it.
  @inline(__always)
  mutating func willBroadcast(eager: SlotSet, now: Instant) {
    if (eager & unsent.links).isEmpty { unsent.extendsAt = now }
  }

  @inline(__always)
  mutating func didBroadcast(_ store: borrowing MessageStore) {
    if store.log[store.log.head &- 1].targets.isEmpty { unsent.didPush(store.log[store.log.head &- 1]) }
  }

  mutating func didSendOwnSlice() { unsent.slices &+= 1 }

  @inline(__always)
  func mayExtend(to eager: SlotSet, now: Instant) -> Bool {
    !(eager - unsent.links).isEmpty && now >= unsent.extendsAt
  }

  /// Queues the unsent messages on the links that have joined the tree, and returns the index to which their cursors went back.
  mutating func extend(to eager: SlotSet, pausingUntil end: Instant, _ store: inout MessageStore) -> UInt64? {
    let new: SlotSet = eager - unsent.links
    unsent.links |= new
    guard followsTree, let first = store.log.find(stream: 0, sequence: unsent.first) else { return nil }
    unsent.extendsAt = end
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
    return first
  }

  /// Whether an entry would never leave without a link.
  private func depends(_ entry: MessageLog.Entry, on slot: Int) -> Bool {
    entry.stream == 0 && entry.sequence >= unsent.first
      && (entry.targets & unsent.links - SlotSet(slot)).isEmpty
  }
}

// Repairs.
extension PushQueues {
  @inline(__always)
  func hasRepairs(_ slot: Int) -> Bool { !repairs.isEmpty(slot) }
  func firstRepair(on slot: Int) -> Repair { repairs[first: slot] }

  /// Queues requested messages, unless an earlier request covers them. They go before later messages of their stream: the
  /// neighbour's floor waits for them. History goes last.
  func queueRepair(_ repair: Repair, on slot: Int) {
    guard !repairs.contains(on: slot, where: { $0.covers(repair) }) else { return }
    repairs.insert(repair, on: slot) { other in
      other.isHistory == repair.isHistory
        ? other.stream == repair.stream && other.next > repair.last : other.isHistory
    }
  }

  /// Moves a link's first repair on to its next message.
  func didRepair(on slot: Int) {
    let repair = repairs[first: slot]
    guard repair.next < repair.last else { return repairs.removeFirst(on: slot) }
    repairs[first: slot] = Repair(
      stream: repair.stream, next: repair.next &+ 1, last: repair.last, isHistory: repair.isHistory)
  }

  func didRepairSlice(endingAt end: Int, on slot: Int) {
    repairs[first: slot].offset = UInt32(truncatingIfNeeded: end)
  }

  /// Drops the requested messages that a neighbour's floor has passed. Others have supplied them, or an overlapping request.
  func dropRepairs(of place: Int, through floor: UInt64, on slot: Int) {
    repairs.replaceAll(on: slot) { repair in
      guard repair.stream == place, repair.next <= floor else { return repair }
      return repair.last <= floor
        ? nil : Repair(stream: repair.stream, next: floor + 1, last: repair.last, isHistory: repair.isHistory)
    }
  }

  /// Drops a neighbour's requests, which it repeats if it still lacks the messages.
  func dropRepairs(on slot: Int) { repairs.removeAll(on: slot) }
}

// Urgent messages.
extension PushQueues {
  /// Messages of a neighbour that are passed on as urgent: so many at once, then one in each interval; more travel like
  /// others. Chosen here.
  private static var urgentBurst: UInt64 { 64 }

  private static var urgentInterval: Nanoseconds { 50_000_000 }

  /// Forwards the newest message in the log, which was received as urgent, as urgent too.
  mutating func passOnUrgent(
    from slot: Int, _ store: inout MessageStore, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) {
    let mayHurry = states[slot].urgentPaid.pay(
      interval: Self.urgentInterval, burst: Self.urgentBurst, now: now)
    if mayHurry {
      hurry(except: SlotSet(slot), &store, links, counters: &counters)
    } else {
      counters.urgentCrowded &+= 1
    }
  }

  /// Marks the newest message in the log as urgent, on all links but those that it was received on.
  mutating func hurry(
    except source: SlotSet, _ store: inout MessageStore, _ links: borrowing Links, counters: inout Counters
  ) {
    let index = store.log.head &- 1
    let targets: SlotSet = store.log[index].targets | (links.up - source)
    if urgent.add(index, to: targets) {
      store.addTargets(targets, at: index)
    } else {
      counters.urgentCrowded &+= 1
    }
  }

  mutating func didSendUrgent(on slot: Int) { urgent.slots.remove(slot) }

  /// Forgets urgent messages that no link has to send any more.
  mutating func settleUrgent(_ links: borrowing Links) {
    if (urgent.slots & links.up).isEmpty { urgent.removeAll() }
  }
}
