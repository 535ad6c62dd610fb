// Large messages: fragments that travel the tree as they arrive.
//
// The origin announces a message in a small broadcast and pushes its fragments on the links of the broadcast tree. A
// member pushes each fragment on at once, before it has the rest (pipelining), so a message needs about one
// transmission and a delay for each hop, and not a transmission for each hop. A member that misses a fragment asks
// its parent. After a while without news it turns to another neighbour. Where a link loses frames, rows of parity
// follow each block, as many as the loss makes necessary, so that few holes need a round trip.

/// The state of one link for all transfers.
struct TransferPeer: BitwiseCopyable {
  /// The address of the other end.
  var endpoint: Endpoint = Endpoint(high: 0, low: 0, port: 0)
  /// Transfers that may have something for it; those that have a control message for it.
  var ready: SlotSet = []
  var controlDue: SlotSet = []
  /// The transfer to look at first.
  var turn: UInt8 = 0
  /// When the other end was first asked how far it is, since its last progress; zero when it was not.
  var askedAt = Instant()
  /// Questions that the other end may ask.
  var questions = LeakyBucket()
  var rate = SourceRate()
  var starvation = Starvation()
}

/// Consecutive fragments that a neighbour asked for.
struct WantedRange: BitwiseCopyable {
  var place: UInt32
  var next: UInt32
  var end: UInt32
  /// The link's cursor when the request arrived. Fragments that are pushed later need no second copy.
  var pushed: UInt32
}

/// The answer about a transfer that is not in the table.
struct TransferReply: BitwiseCopyable {
  enum Status: UInt8 {
    /// Its announcement has not arrived, or waits for room.
    case unknown
    /// It has ended here, or is never accepted.
    case gone
    /// It is a long message in the log, or its content is kept.
    case logged
  }

  var head: TransferHead
  var status: Status
}

/// The ranges that all links asked for, and the replies that they are due: a ring of each for each link.
final class WantTable {
  let ranges: RequestRing<WantedRange>
  let replies: RequestRing<TransferReply>

  init(slots: Int) {
    ranges = RequestRing(links: slots, capacity: Transfers.wantsPerLink)
    replies = RequestRing(links: slots, capacity: Transfers.capacity)
  }
}

/// All large messages of a node.
struct Transfers: ~Copyable {
  private let inPlace = InPlace()
  let identity: UInt64
  let deliversHistory: Bool
  /// The longest message; 0 when transfers are off.
  let limit: Int
  let memory: Int
  let linger: Nanoseconds
  let patience: Nanoseconds
  let unit: UInt8
  let ablations: Ablations
  /// By index, which is also its number in sets of transfers. Empty until there is one.
  var places: [Transfer?]
  var occupied: SlotSet = []
  /// Links with a reply to send.
  var refusing: SlotSet = []
  let peers: FixedTable<TransferPeer>
  /// Requests of neighbours; nil before the first one.
  var wants: WantTable?
  /// Bytes that stores use.
  private(set) var used = 0
  /// The memory up to which messages of others are accepted at present.
  var room: Int = .max
  var nextCheck = Instant.never
  /// When a fragment last arrived, or a neighbour reported progress.
  var progressAt = Instant()
  /// Rises when neighbours receive more of messages that only this node is known to have.
  var handoverProgress: UInt64 = 0
  /// The index that was looked for last.
  private var lastFound = 0

  /// Transfers known at a time, those kept for late neighbours and those remembered among them.
  static let capacity = 64
  /// Ranges that one link can ask for.
  static let wantsPerLink = 64
  /// The share of the memory that messages may use which nobody has announced. Chosen here: a neighbour that makes
  /// messages up cannot keep out others.
  static let unannouncedShare = 4
  /// Entries that unannounced messages may use, and those of one other member under way.
  static let unannouncedLimit = capacity / 4
  static let originLimit = capacity / 2
  /// Entries that stay free for origins without one; this node's own messages leave twice as many. Chosen here.
  static let reserve: Int = capacity / 8

  init(identity: MemberID, configuration: Configuration) {
    self.identity = identity.value
    let rules = configuration.transfers ?? TransferRules()
    deliversHistory = configuration.deliversHistory
    limit = configuration.transfers?.limit ?? 0
    memory = rules.memory
    linger = rules.linger.asNanoseconds
    patience = rules.patience.asNanoseconds
    unit = TransferHead.unit(datagramLimit: configuration.datagramLimit)
    ablations = configuration.ablations
    places = []
    peers = FixedTable(count: configuration.linkSlots)
    retired = configuration.keptBytes == nil ? nil : []
    lossRule = LossRule(configuration)
    followed = FollowedMessages(timeout: max(linger, patience))
  }

  var isEnabled: Bool { limit > 0 }
  var slots: Int { peers.count }

  /// Returns the bytes that the tables and the messages of a configuration use at most.
  static func bytes(_ configuration: Configuration) -> Int {
    let peers = configuration.linkSlots * MemoryLayout<TransferPeer>.stride
    guard let rules = configuration.transfers else { return peers }
    let link =
      RequestRing<WantedRange>.bytes(links: 1, capacity: wantsPerLink) + capacity
      * MemoryLayout<TransferLink>.stride + RequestRing<TransferReply>.bytes(links: 1, capacity: capacity)
    return peers + rules.memory + capacity * LargeContent.margin + configuration.linkSlots * link
  }

  /// The last messages that ended without being delivered. They do not count as had, and are not delivered later.
  var lost: [TransferID] = []
  /// How many of these are remembered, and of one origin, so that nobody has those of others forgotten soon. Chosen
  /// here: of each as many as messages at a time.
  private static var lostLimit: Int { 16 * capacity }
  static var lostOfOne: Int { capacity }

  /// Whether a message is one of these.
  func isLost(_ id: TransferID) -> Bool { !lost.isEmpty && lost.contains(id) }

  /// Remembers one.
  mutating func noteLost(_ id: TransferID?) {
    guard let id else { return }
    if lost.count(where: { $0.origin == id.origin }) >= Self.lostOfOne {
      lost.remove(at: lost.firstIndex { $0.origin == id.origin } ?? 0)
    } else if lost.count >= Self.lostLimit {
      lost.removeFirst()
    }
    lost.append(id)
  }

  /// Messages with a topic or an order that are here as a whole, or that will not arrive; removed by the node.
  var settled: [(announcement: Announcement, content: LargeContent?)] = []

  /// Indices of those that were accepted and may still wait for others to be delivered first.
  var heldBack: SlotSet = []

  /// Complete messages that have left the table, for the node to keep; nil when it keeps none.
  var retired: [KeptContent]?
  let lossRule: LossRule

  /// Announcements that wait for room, and when they are looked at.
  var waiting: [Announcement] = []
  var admitAt = Instant.never

  var followed: FollowedMessages

  /// When work is due, apart from output that waits for a link.
  var nextDeadline: Instant { min(nextCheck, admitAt, followed.deadline) }
}

// The table.
extension Transfers {
  /// Returns the index of a transfer.
  @inline(__always)
  mutating func place(of origin: UInt64, _ number: UInt32) -> Int? {
    guard !occupied.isEmpty else { return nil }
    if let hint = places[lastFound], hint.head.number == number, hint.head.origin == origin {
      return lastFound
    }
    for place in occupied {
      guard let transfer = places[place], transfer.head.number == number, transfer.head.origin == origin
      else { continue }
      lastFound = place
      return place
    }
    return nil
  }

  /// Adds a transfer. In a full table it uses the entry of one that is only remembered, or, if it is announced,
  /// of one that is not.
  mutating func add(_ head: TransferHead, isOwn: Bool, isAnnounced: Bool, now: Instant) -> Int? {
    guard isOwn || hasPlace(for: head, isAnnounced: isAnnounced) else { return nil }
    if occupied == .all {
      guard
        let oldest = oldest(where: { $0.phase == .ended }) ?? oldest(where: Self.isOnlyKept)
          ?? (isAnnounced ? quietestUnannounced : nil)
      else { return nil }
      remove(oldest)
    }
    if places.isEmpty { places = Array(repeating: nil, count: Self.capacity) }
    let place = occupied.firstMissing ?? 0
    let transfer = Transfer(head, isOwn: isOwn, slots: slots)
    transfer.startedAt = now
    transfer.lastNew = now
    places[place] = transfer
    occupied.insert(place)
    return place
  }

  /// Forgets a transfer.
  mutating func remove(_ place: Int) {
    if retired != nil, let content = places[place]?.keptContent { retired?.append(content) }
    if let transfer = places[place] { release(transfer) }
    places[place] = nil
    occupied.remove(place)
    for slot in 0..<slots {
      peers[slot].ready &= occupied
      peers[slot].controlDue &= occupied
      forgetWants(slot, of: place)
    }
  }

  /// Frees the memory of a transfer.
  mutating func release(_ transfer: Transfer) {
    guard transfer.store != nil else { return }
    transfer.store = nil
    used -= TransferStore.bytes(transfer.head)
  }

  /// Whether nobody but late neighbours would miss it.
  static func isOnlyKept(_ transfer: Transfer) -> Bool {
    transfer.phase == .complete && !transfer.isUndelivered && transfer.fetchers.isEmpty
      && (!transfer.isOwn || transfer.isHandedOver)
  }

  /// Whether there is an entry for it. All unannounced messages together can use only a part of them.
  ///
  /// The last entries are for origins that have none. So members that keep messages for each other still accept the earliest
  /// one of each origin, and do not wait for each other.
  func hasPlace(for head: TransferHead, isAnnounced: Bool) -> Bool {
    var (alike, free) = (0, Self.capacity)
    for case let other? in places where other.phase != .ended && !Self.isOnlyKept(other) {
      // Fragments that a member makes up in the name of another one do not count against that one.
      guard !Self.isUnannounced(other) else {
        if !isAnnounced { alike += 1 }
        continue
      }
      free -= 1
      if isAnnounced, other.head.origin == head.origin { alike += 1 }
    }
    guard isAnnounced else { return alike < Self.unannouncedLimit }
    let hasShare =
      head.origin == identity ? free > 2 * Self.reserve : free > Self.reserve && alike < Self.originLimit
    return free > 0 && (alike == 0 || hasShare || isWaitedFor(head))
  }

  /// Whether all that an origin has here is later than this message. Those may wait for it: in their order, or
  /// for a neighbour whose entries are used up in the same way.
  private func isWaitedFor(_ head: TransferHead) -> Bool {
    var isAwaited = false
    for case let other? in places where other.head.origin == head.origin && other.head != head {
      if other.phase == .ended || Self.isOnlyKept(other) { continue }
      guard Self.isUnannounced(other) || Int32(bitPattern: head.number &- other.head.number) < 0 else {
        return false
      }
      isAwaited = true
    }
    return isAwaited
  }

  /// Whether it may have been made up.
  static func isUnannounced(_ transfer: Transfer) -> Bool {
    transfer.announcement == nil && !transfer.isOwn && transfer.phase != .ended
  }

  /// The index of that unannounced one which has been without news for the longest time.
  private var quietestUnannounced: Int? {
    var best: Int?
    var lastNew = Instant.never
    for place in 0..<Self.capacity {
      guard let transfer = places[place], Self.isUnannounced(transfer), transfer.lastNew < lastNew else {
        continue
      }
      (best, lastNew) = (place, transfer.lastNew)
    }
    return best
  }

  private func oldest(where holds: (Transfer) -> Bool) -> Int? {
    var best: Int?
    for place in 0..<Self.capacity {
      guard let transfer = places[place], holds(transfer) else { continue }
      if let now = best, let other = places[now], other.endsAt <= transfer.endsAt { continue }
      best = place
    }
    return best
  }

  /// Allocates memory for a transfer. Removes messages that are only kept, if necessary.
  ///
  /// - Returns: Whether there was enough.
  mutating func allocate(_ transfer: Transfer, content: LargeContent? = nil) -> Bool {
    guard transfer.store == nil else { return true }
    let bytes = TransferStore.bytes(transfer.head)
    guard Int(transfer.head.length) <= limit, hasShare(transfer, bytes) else { return false }
    while used + bytes > min(max(memory, bytes), transfer.isOwn ? .max : room) {
      guard
        let victim = oldest(where: { $0.store != nil && Self.isOnlyKept($0) })
          ?? (transfer.isOwn || transfer.announcement != nil ? quietestUnannounced : nil)
      else { return false }
      remove(victim)
    }
    guard let store = TransferStore(transfer.head, content: content) else { return false }
    transfer.store = store
    used += bytes
    return true
  }

  /// Removes messages that are only kept while there is too little room, and returns the memory of those that must stay.
  mutating func keepToRoom(keeping limit: Int, leaving lent: Int) -> Int {
    while used > max(0, room - lent) || used > limit && onlyKeptBytes > limit,
      let victim = oldest(where: { $0.store != nil && Self.isOnlyKept($0) })
    {
      remove(victim)
    }
    return used - onlyKeptBytes
  }

  /// Whether there is memory for it. All unannounced messages together can use only a part of it.
  private func hasShare(_ transfer: Transfer, _ bytes: Int) -> Bool {
    if transfer.isOwn { return true }
    guard isInShare(transfer.head) else { return false }
    guard transfer.announcement == nil else { return true }
    var unannounced: Int = 0
    for case let other? in places where other.store != nil && other.announcement == nil {
      unannounced += TransferStore.bytes(other.head)
    }
    return unannounced == 0 || unannounced + bytes <= memory / Self.unannouncedShare
  }

  /// Whether a message is the earliest of its origin that is needed here, or else leaves room for such ones: half of the memory,
  /// and as much as any that waits.
  ///
  /// Later messages wait for earlier ones: in their order, or for a neighbour whose memory is used up in the same way.
  func isInShare(_ head: TransferHead) -> Bool {
    func precedes(_ other: TransferHead) -> Bool {
      other.origin == head.origin && Int32(bitPattern: other.number &- head.number) < 0
    }
    let all: Int = min(memory, room)
    var (isFirst, needed, reserve): (Bool, Int, Int) = (!waiting.contains { precedes($0.head) }, 0, all / 2)
    for case let other? in places where other.head != head && other.phase != .ended {
      guard !Self.isOnlyKept(other), !Self.isUnannounced(other) else { continue }
      if precedes(other.head) { isFirst = false }
      let bytes: Int = TransferStore.bytes(other.head)
      if other.store == nil { reserve = max(reserve, bytes) } else { needed += bytes }
    }
    return isFirst || needed + TransferStore.bytes(head) <= all - reserve
  }
}

// Links.
extension Transfers {
  /// Handles a new link: schedules a HAVE for each message that is here.
  mutating func linkUp(_ slot: Int, _ routes: Routes) {
    peers[slot] = TransferPeer()
    peers[slot].endpoint = routes.endpoint(slot)
    wants?.ranges.removeAll(on: slot)
    for case let transfer? in places {
      transfer.forget(slot)
      // No other member may have it, and the link may replace one that it was kept for.
      let isOpen: Bool = !transfer.isHandedOver || routes.keepsUnconfirmed && !transfer.wasConfirmed
      if transfer.isOwn, transfer.phase == .complete, isOpen {
        transfer.keep(for: SlotSet(slot), routes)
      }
      if transfer.received > 0 { oweHave(transfer, SlotSet(slot), routes) }
      transfer.links[slot].cursor = UInt32(truncatingIfNeeded: transfer.received)
      transfer.links[slot].blocks = UInt32(truncatingIfNeeded: transfer.store?.finishedCount ?? 0)
    }
  }

  /// Handles a closed link: its fragments are requested from other neighbours.
  mutating func linkDown(_ slot: Int, now: Instant) {
    let peer: Endpoint = peers[slot].endpoint
    peers[slot] = TransferPeer()
    wants?.ranges.removeAll(on: slot)
    wants?.replies.removeAll(on: slot)
    refusing.remove(slot)
    for case let transfer? in places {
      let wasParent = transfer.parent == slot
      if !transfer.gone.contains(slot), Int(transfer.links[slot].held) > transfer.received {
        transfer.search.didLoseSource(at: peer, hadAll: transfer.satisfied.contains(slot))
      }
      transfer.forget(slot)
      if wasParent, transfer.phase == .receiving {
        transfer.askAt = now
        schedule(transfer, at: now)
      }
    }
  }

  mutating func schedule(_ transfer: Transfer, at instant: Instant) {
    transfer.checkAt = min(transfer.checkAt, instant)
    nextCheck = min(nextCheck, instant)
  }

  /// Returns the index of a transfer that is known to be there.
  func place(of transfer: Transfer) -> Int? { places.firstIndex { $0 === transfer } }

  func markControl(_ transfer: Transfer, on slots: SlotSet, _ routes: Routes) {
    guard let place = place(of: transfer) else { return }
    for slot in slots & routes.up {
      peers[slot].controlDue.insert(place)
    }
  }

  func markReady(_ place: Int, on slots: SlotSet, _ routes: Routes) {
    for slot in slots & routes.up {
      peers[slot].ready.insert(place)
    }
  }

  func oweHave(_ transfer: Transfer, _ slots: SlotSet, _ routes: Routes) {
    transfer.control.queueHave(on: slots & routes.up)
    markControl(transfer, on: slots, routes)
  }

  /// Schedules a STOP for a neighbour, but not again while fragments that it sent before may still be on their way.
  func oweStop(_ transfer: Transfer, _ slot: Int, _ routes: Routes, now: Instant) {
    let settles = routes.settlingTime(slot)
    guard transfer.links[slot].stoppedAt == Instant() || now >= transfer.links[slot].stoppedAt + settles
    else { return }
    transfer.links[slot].stoppedAt = max(now, Instant(nanoseconds: 1))
    transfer.control.queueStop(on: slot)
    markControl(transfer, on: SlotSet(slot), routes)
  }

  /// Forgets a link's requests for a transfer.
  func forgetWants(_ slot: Int, of place: Int, below end: UInt32 = .max) {
    wants?.ranges.replaceAll(on: slot) { range in
      guard Int(range.place) == place else { return range }
      return range.end > end
        ? WantedRange(place: range.place, next: max(range.next, end), end: range.end, pushed: range.pushed)
        : nil
    }
  }
}
