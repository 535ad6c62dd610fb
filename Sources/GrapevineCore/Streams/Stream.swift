// A node's state of one stream: one origin's messages of one level.

/// The state of a stream; all zero when the entry is free.
struct Stream: BitwiseCopyable {
  /// The member that sent these messages; 0 when the entry is free.
  var origin: UInt64 = 0
  var level: DeliveryLevel = .reliable
  /// Whether an earlier run of this node received messages of it that lie beyond the window; see `RecalledRanges`.
  var hasRecalled = false

  /// The numbers that are delivered, reported or history.
  var settled: StreamFloor = StreamFloor()
  /// The highest number that somebody is known to hold.
  var knownHigh: UInt64 = 0
  /// The highest number that an earlier run of this node received. It needs no neighbour to vouch for it.
  var recalledHigh: UInt64 = 0

  var lastActive = Instant()

  init() {}

  /// See `StreamFloor`.
  var floor: UInt64 { @inline(__always) get { settled.value } }
  var ahead: UInt32 { @inline(__always) get { settled.ahead } }

  /// Whether this run or an earlier run has received a message above the floor.
  var hasHole: Bool { @inline(__always) get { ahead > 0 || recalledHigh > floor } }
}

/// The messages of a stream that a neighbour holds, as far as it announced or sent them. There is one for
/// each stream and link, so it is small.
struct LinkProgress: BitwiseCopyable {
  /// The neighbour holds or has skipped everything up to here.
  private(set) var floor: UInt64 = 0
  /// How far above the floor it is known to hold messages, and how many up to the floor it can supply.
  private var ahead: UInt32 = 0
  private var availableAndFlags: UInt32 = 0

  init() {}

  private var available: UInt32 {
    @inline(__always) get { availableAndFlags >> 2 }
    @inline(__always) set { availableAndFlags = min(newValue, .max >> 2) << 2 | availableAndFlags & 3 }
  }

  /// Whether its last digest showed that it lacks messages that have left this node's log, and gets them nowhere else.
  var isBehindLog: Bool {
    @inline(__always) get { availableAndFlags & 1 != 0 }
    set { availableAndFlags = availableAndFlags & ~1 | (newValue ? 1 : 0) }
  }

  /// Whether it has skipped the number below `low`.
  var isSkipped: Bool {
    get { availableAndFlags & 2 != 0 }
    set { availableAndFlags = availableAndFlags & ~2 | (newValue ? 2 : 0) }
  }

  /// Whether it has received a message, and not only passed its number.
  func has(_ sequence: UInt64) -> Bool { floor >= sequence && (!isSkipped || sequence >= low) }

  /// Its floor, unless it has skipped that message; otherwise 0.
  var receivedFloor: UInt64 { has(floor) ? floor : 0 }

  /// The highest number that it is known to hold.
  var high: UInt64 {
    @inline(__always) get { floor &+ UInt64(ahead) }
    @inline(__always) set { ahead = UInt32(clamping: max(newValue, floor) &- floor) }
  }

  /// The lowest number it can supply without a gap up to `floor`.
  var low: UInt64 {
    @inline(__always) get { floor &+ 1 &- UInt64(available) }
    set { available = UInt32(clamping: floor &+ 1 &- min(newValue, floor &+ 1)) }
  }

  /// Records that it has everything up to a number.
  @inline(__always)
  mutating func raise(to newFloor: UInt64) {
    guard floor < newFloor else { return }
    let (high, low) = (high, low)
    floor = newFloor
    (self.high, self.low) = (high, low)
  }

  /// Records that it has a range of messages.
  @inline(__always)
  mutating func show(_ first: UInt64, through last: UInt64) {
    if first <= floor &+ 1 { raise(to: last) } else if high < last { high = last }
  }
}

/// The indices of some streams.
typealias StreamPlaces = UnsafeBufferPointer<UInt32>

/// A message, by its origin and number.
typealias MessageName = (origin: UInt64, sequence: UInt64)

/// Missing messages that a node has stopped waiting for.
struct GivenUpMessages {
  /// The index of their stream.
  var place: Int
  var range: ClosedRange<UInt64>
  /// How many of the range were not received.
  var missing: UInt64
  /// Whether they were sent before this node joined, so that they are no gap.
  var isHistory: Bool
}
