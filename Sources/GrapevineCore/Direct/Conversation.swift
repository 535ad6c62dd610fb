// The state of a conversation with another member: enough to deliver every message once.

/// The sequence numbers in both directions between this node's run and one run of another member; all zero
/// when free.
struct Conversation: BitwiseCopyable {
  /// The size of the receive window: the numbers above the floor that are tracked.
  static let width = 64
  /// The maximum number of unconfirmed messages to one member: half of the receive window, so that the oldest
  /// of them is always within it.
  static let window = 32

  /// The peer's run; 0 when the slot is free.
  var run: UInt64 = 0
  var id: UInt64 = 0
  var endpoint = Endpoint.zero

  // Sending.
  /// The next sequence number. It starts from the time of the first message, so that an evicted conversation
  /// resumes above its former numbers.
  var next: UInt64 = 0
  /// The number of our unconfirmed messages.
  var waiting: UInt16 = 0
  /// The way to the peer, and whether a message waits for room on it.
  var path = Path()
  var isBlocked = false

  // Receiving.
  /// All numbers up to here were received or abandoned; 0 before the first.
  var floor: UInt64 = 0
  /// Which of the numbers from `floor + 1` on were received.
  var mask: UInt64 = 0
  /// Whether the peer's last message was received in a broadcast.
  var isFar = false
  /// Whether a confirmation is pending.
  var owesHeard = false
  /// The number of messages received since the last confirmation.
  var unconfirmed: UInt8 = 0
  /// Whether the conversation is in the list of those that may have a pending confirmation.
  var isListed = false
  /// The way from the peer, for the pieces that this node requests.
  var inbound = Path()

  var lastUsed = Instant()

  init() {}

  enum Verdict { case new, duplicate, tooFarAhead }

  /// Raises the floor to just below the sender's oldest unconfirmed number, and returns whether `number` was
  /// received before.
  mutating func judge(_ number: UInt64, behind: UInt64) -> Verdict {
    raiseFloor(to: number &- behind &- 1)
    if number <= floor { return .duplicate }
    let ahead = number &- floor &- 1
    guard ahead < UInt64(Self.width) else { return .tooFarAhead }
    return mask & 1 << ahead == 0 ? .new : .duplicate
  }

  private mutating func raiseFloor(to newFloor: UInt64) {
    guard newFloor > floor else { return }
    let step = newFloor &- floor
    mask = step < UInt64(Self.width) ? mask >> step : 0
    floor = newFloor
    settle()
  }

  /// Records a received number that was judged new.
  mutating func insert(_ number: UInt64) {
    mask |= 1 << (number &- floor &- 1)
    settle()
  }

  private mutating func settle() {
    let run = mask == .max ? Self.width : (~mask).trailingZeroBitCount
    floor &+= UInt64(run)
    mask = run == Self.width ? 0 : mask >> UInt64(run)
  }

  /// Begins with a round trip that is known from elsewhere, or guessed.
  mutating func assume(roundTrip: Nanoseconds) {
    path.assume(roundTrip)
    inbound.assume(roundTrip)
  }
}

/// The conversations of a node, indexed by the peer's run.
struct ConversationTable: ~Copyable {
  private let entries: FixedTable<Conversation>
  private let index: PlaceIndex
  private let key: SecretKey
  private(set) var placesUsed = 0
  private(set) var count = 0
  /// Where the search for a free slot resumes.
  private var hand = 0

  init(capacity: Int, using generator: inout Generator) {
    entries = FixedTable(count: capacity)
    index = PlaceIndex(capacity: capacity)
    key = SecretKey(using: &generator)
  }

  static func bytes(capacity: Int) -> Int {
    capacity * MemoryLayout<Conversation>.stride + PlaceIndex.bytes(capacity: capacity)
  }

  subscript(place: Int) -> Conversation {
    @inline(__always) _read { yield entries[place] }
    @inline(__always) nonmutating _modify { yield &entries[place] }
  }

  private func hash(_ run: UInt64) -> UInt64 {
    var hash = SipHash(key: key)
    hash.add(run)
    return hash.finish()
  }

  func find(_ run: UInt64) -> Int? { index.find(hash(run)) { entries[$0].run == run } }

  /// Begins a conversation.
  ///
  /// - Parameter idleSince: When the table is full, a conversation with nothing pending that was last used
  ///   before this time is evicted.
  /// - Returns: Its slot; nil when there is none.
  mutating func add(_ conversation: Conversation, idleSince: Instant) -> Int? {
    guard let place = takePlace(idleSince: idleSince) else { return nil }
    entries[place] = conversation
    index.enter(place, hash(conversation.run))
    count += 1
    return place
  }

  private mutating func takePlace(idleSince: Instant) -> Int? {
    if placesUsed < entries.count {
      placesUsed += 1
      return placesUsed - 1
    }
    // Check a few at a time, in turn: a stranger must not be able to force repeated scans of the whole table.
    for _ in 0..<min(64, entries.count) {
      hand = (hand + 1) % entries.count
      let entry = entries[hand]
      if entry.run == 0 { return hand }
      if entry.waiting == 0, !entry.owesHeard, entry.lastUsed < idleSince {
        remove(hand)
        return hand
      }
    }
    return nil
  }

  mutating func remove(_ place: Int) {
    index.leave(place, hashOf: { hash(entries[$0].run) })
    entries[place] = Conversation()
    count -= 1
  }
}
