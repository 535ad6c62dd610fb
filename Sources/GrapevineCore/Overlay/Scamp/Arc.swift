// SCAMP's state of links: their directions, and the errands on them.

/// The directions of one link, and the numbers of its errands.
struct Arc: BitwiseCopyable {
  /// Whether the other end is in our partial view; on a handshake of ours, whether it will be.
  var isOut = false
  /// Whether we are in the other end's partial view.
  var isIn = false
  /// The number of the last errand that we sent on the link.
  var errandNumber: UInt16 = 0
  /// The number of the last ARC message received.
  var arcNumber: UInt16 = 0
  /// The highest errand number received, and which of the 64 up to it were received.
  var errandHighest: UInt16 = 0
  private var errandsSeen: UInt64 = 0
  /// When the other end's subscription expires; zero when it does not.
  var leaseUntil = Instant()
  /// Limits the errands that the other end sends.
  var errands = LeakyBucket()
  /// When the other end may subscribe here again.
  var subscribableAt = Instant()

  /// Whether an errand of this number was not received before. A very old number counts as received.
  func isNewErrand(_ number: UInt16) -> Bool {
    let age = Int(Int16(bitPattern: errandHighest &- number))
    return age < 0 || age < 64 && errandsSeen & 1 << UInt64(age) == 0
  }

  /// Records a received errand.
  mutating func didReceiveErrand(_ number: UInt16) {
    let age = Int(Int16(bitPattern: errandHighest &- number))
    if age < 0 {
      errandsSeen = age > -64 ? errandsSeen << UInt64(-age) | 1 : 1
      errandHighest = number
    } else if age < 64 {
      errandsSeen |= 1 << UInt64(age)
    }
  }
}

/// SCAMP's state of all links; empty in other overlays.
struct Arcs: ~Copyable {
  /// Whether links have a direction.
  let isDirected: Bool
  /// Neighbours that are in our partial view, and neighbours that have us in theirs.
  private(set) var outgoing: SlotSet = []
  private(set) var incoming: SlotSet = []
  /// The purpose of our handshake that the last CONNECT displaced.
  var yielded = YieldedHandshake()
  /// Messages that are resent until they are confirmed.
  var errands: ErrandTable

  init(_ configuration: Configuration) {
    isDirected = if case .scamp = configuration.overlay { true } else { false }
    errands = ErrandTable(capacity: configuration.errandCapacity)
  }

  /// Updates both sets for a slot. Only links that are up belong to them.
  mutating func update(_ slot: Int, _ arc: Arc, up: SlotSet) {
    let bit = SlotSet(slot)
    outgoing = (arc.isOut ? outgoing | bit : outgoing - bit) & up
    incoming = (arc.isIn ? incoming | bit : incoming - bit) & up
  }
}
