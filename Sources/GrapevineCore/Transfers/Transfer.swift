// One large message: its bytes, the fragments that are here, their order of arrival, and the neighbours' progress.
//
// Each link walks the list of fragments in their order of arrival and pushes them on, with a cursor of its own, as
// links walk the log of small messages: nothing is queued and nothing copied.

/// The state of a transfer on one link.
struct TransferLink: BitwiseCopyable {
  /// The index, in the order of arrival, of the fragment to push next.
  var cursor: UInt32 = 0
  /// How many of the finished blocks were looked at for parity.
  var blocks: UInt32 = 0
  /// The block with pending parity, the row that is next and how many are left.
  var parityBlock: UInt32 = 0
  var parityRow: UInt8 = 0
  var parityLeft: UInt8 = 0
  /// Fragments that the other end has reported.
  var held: UInt32 = 0
  /// The lower half of the other end's floor in the origin's stream, while that is below the announcement.
  var approached: UInt32 = 0
  /// When the other end was last sent a STOP.
  var stoppedAt = Instant()
  /// When the other end answered that it has no more fragments than this node and expects none; zero if it has not.
  var deniedAt: Instant = Instant()
}

/// The bytes of a transfer and their sources; there while the transfer has memory.
final class TransferStore {
  /// A block of which every fragment is here.
  struct Finished: BitwiseCopyable {
    var block: UInt32
    /// How many fragments had arrived when it was finished.
    var position: UInt32
  }

  /// A row that stands in for a fragment of a block.
  struct Row {
    var number: UInt8
    var bytes: [UInt8]
  }

  @exclusivity(unchecked) private(set) var content: LargeContent
  /// The position of each fragment in the order of arrival, from 1; 0 for one that is missing.
  let positions: FixedTable<UInt32>
  /// The fragments in the order of their arrival: the index, and above 24 bits the slot that it was received on.
  private let arrivals: FixedTable<UInt32>
  private(set) var count = 0
  /// The fragments missing of each block.
  let missing: FixedTable<UInt8>
  private let finished: FixedTable<Finished>
  private(set) var finishedCount = 0
  /// Parity of blocks that are not complete.
  var rows: [UInt32: [Row]] = [:]
  var rowCount = 0

  /// The source of fragments that were not received on a link.
  static let ownSource: UInt8 = .max

  /// Returns the bytes that the store of a message uses.
  static func bytes(_ head: TransferHead) -> Int {
    Int(head.length) + head.count * 9 + head.count / 8
  }

  init?(_ head: TransferHead, content given: LargeContent? = nil) {
    guard let content = given ?? LargeContent(count: Int(head.length)) else { return nil }
    self.content = content
    let count = head.count
    let blocks = (count + ErasureCode.blockLength - 1) / ErasureCode.blockLength
    positions = FixedTable(count: count)
    arrivals = FixedTable(count: count)
    missing = FixedTable(count: blocks)
    finished = FixedTable(count: blocks)
    for block in 0..<blocks {
      missing[block] = UInt8(min(ErasureCode.blockLength, count - block * ErasureCode.blockLength))
    }
    if given != nil {
      for index in 0..<count { note(index, source: Self.ownSource) }
    }
  }

  /// Returns whether somebody else holds the content too.
  func isShared() -> Bool { !isKnownUniquelyReferenced(&content) }

  /// Records that a fragment is here.
  ///
  /// - Returns: Whether its block is complete now.
  @discardableResult
  func note(_ index: Int, source: UInt8) -> Bool {
    arrivals[count] = UInt32(truncatingIfNeeded: index) | UInt32(source) << 24
    count += 1
    positions[index] = UInt32(truncatingIfNeeded: count)
    let block = index / ErasureCode.blockLength
    missing[block] -= 1
    guard missing[block] == 0 else { return false }
    finished[finishedCount] = Finished(
      block: UInt32(truncatingIfNeeded: block), position: UInt32(truncatingIfNeeded: count))
    finishedCount += 1
    return true
  }

  /// Forgets all fragments.
  func reset(_ head: TransferHead) {
    positions.clear(0..<positions.count)
    (count, finishedCount, rowCount) = (0, 0, 0)
    rows = [:]
    for block in 0..<missing.count {
      missing[block] = UInt8(
        min(ErasureCode.blockLength, head.count - block * ErasureCode.blockLength))
    }
  }

  @inline(__always)
  func has(_ index: Int) -> Bool { positions[index] != 0 }

  /// Returns the fragment at an index of the order of arrival, and the slot that it was received on.
  @inline(__always)
  func arrival(_ place: Int) -> (index: Int, source: UInt8) {
    let entry = arrivals[place]
    return (Int(entry & 0xff_ffff), UInt8(truncatingIfNeeded: entry >> 24))
  }

  func finishedBlock(_ place: Int) -> Finished { finished[place] }

  @inline(__always)
  func pointer(_ head: TransferHead, _ index: Int) -> UnsafeMutableRawPointer {
    content.base + index &* head.size
  }
}

/// One large message under way, or kept for late neighbours.
final class Transfer {
  enum Phase: UInt8 {
    /// Known, without memory.
    case waiting
    case receiving
    /// All of it is here.
    case complete
    /// Cancelled or failed: remembered so that it does not begin again.
    case ended
  }

  let head: TransferHead
  let isOwn: Bool
  let count: Int
  var phase = Phase.waiting
  var announcement: Announcement?
  var store: TransferStore?
  let links: FixedTable<TransferLink>

  /// Links that belonged to the tree when it began.
  var tree: SlotSet = []
  /// Neighbours that it is kept for: those that were there when it began or before its handover, and those that asked for it.
  var audience: SlotSet = []
  /// Neighbours that have reported how much of it they have.
  var answered: SlotSet = []
  /// Neighbours that asked for it.
  var wanting: SlotSet = []
  /// Neighbours that want no more of it.
  var stopped: SlotSet = []
  /// Neighbours that have all of it, and those that have dropped it.
  var satisfied: SlotSet = []
  var gone: SlotSet = []
  var control = TransferControl()

  /// The slot that most of it is received on.
  var parent: Int?
  /// Every fragment below this one is here.
  var floor = 0
  /// The highest fragment received, and how far a pending WANT asks.
  var highest = -1
  var wantEnd = 0
  /// Whether the parent has pushed all of it. Missing fragments were lost then.
  var isPushed = false
  /// Whether rows of parity are received.
  var hasParity = false
  var search: TransferSearch = TransferSearch()
  /// Times it arrived damaged.
  var damage = 0
  var startedAt = Instant()
  /// When it got its memory.
  var receivingSince: Instant = Instant()
  var lastNew = Instant()
  /// When a fragment last arrived of a transfer that it may be queued behind.
  var queuedAt: Instant = Instant()
  /// Nothing is asked for before this.
  var askAt = Instant()
  /// When it wants attention.
  var checkAt = Instant.never
  /// When it is forgotten; for one that is complete.
  var endsAt = Instant.never
  /// Complete, and the application had no room yet.
  var isUndelivered = false
  /// Complete, and others are to be delivered first.
  var isHeldBack = false
  /// Dropped because nobody had announced it: it begins anew when somebody does.
  var wasUnannounced = false
  /// Own: every neighbour has it, and that was reported.
  var isHandedOver = false
  /// Whether a neighbour has reported to have all of it.
  var wasConfirmed: Bool = false
  /// Hundredths of it that were reported to the application, and sixteenths reported to the parent.
  var told: (hundredths: Int, sixteenths: Int) = (0, 0)

  init(_ head: TransferHead, isOwn: Bool, slots: Int) {
    self.head = head
    self.isOwn = isOwn
    count = head.count
    links = FixedTable(count: slots)
  }

  var received: Int { store?.count ?? 0 }

  /// When a fragment last arrived, of this transfer or of one that it may be queued behind.
  var stalledAt: Instant { max(lastNew, queuedAt) }

  /// The neighbours that it is kept for, and that still lack it.
  var fetchers: SlotSet { audience - satisfied - gone }

  /// Keeps it for some neighbours, unless they are left behind.
  func keep(for slots: SlotSet, _ routes: Routes) { audience = (audience | slots) - routes.leftBehind }

  /// Whether its announcement had waited in a log, perhaps for longer than anybody has kept the content.
  var isLate: Bool { announcement.map { $0.arrival.sentAt.units(until: startedAt) > 0 } ?? false }

  /// Whether neighbours send it only on request: it is history, or this node had no room for it when they pushed it.
  var needsRequest: Bool {
    announcement.map { $0.hasWaited || $0.arrival.traits.contains(.history) } ?? false
  }

  /// Whether it was announced, and fragments are missing.
  var isAwaited: Bool { announcement != nil && (phase == .waiting || phase == .receiving) }

  /// Whether the application is still to receive it.
  var awaitsDelivery: Bool { phase == .waiting || phase == .receiving || isUndelivered }

  /// Whether cancelling it here has an effect.
  var isCancellable: Bool {
    guard phase != .ended else { return false }
    return isOwn ? !isHandedOver : phase != .complete || isHeldBack
  }

  /// Whether its message was sent before that of another transfer.
  func isOlder(than other: Transfer) -> Bool {
    head.origin == other.head.origin
      ? Int32(bitPattern: head.number &- other.head.number) < 0 : sentAt.isBefore(other.sentAt)
  }

  /// Whether an announcement restarts it: its fragments were forged, or arrived much too early.
  func isSuperseded(by announced: TransferHead) -> Bool {
    head != announced || wasUnannounced && phase == .ended
  }

  /// Which message it is, when that is known.
  var id: TransferID? {
    announcement.map { TransferID(origin: MemberID(head.origin), sequence: $0.sequence) }
  }

  /// The links that fragments are pushed on.
  @inline(__always)
  func targets(eager: SlotSet) -> SlotSet { (tree & eager | wanting) - stopped - satisfied - gone }

  /// Moves the floor past all fragments that are here.
  func raiseFloor() {
    guard let store else { return }
    while floor < count, store.has(floor) { floor += 1 }
  }

  /// Forgets all messages of a slot's link.
  func forget(_ slot: Int) {
    for path in [
      \Transfer.tree, \.wanting, \.stopped, \.satisfied, \.gone, \.search.tried, \.search.fetching,
      \.audience, \.answered,
    ] { self[keyPath: path].remove(slot) }
    control.linkDown(slot)
    if parent == slot { parent = nil }
    links[slot] = TransferLink()
  }
}
