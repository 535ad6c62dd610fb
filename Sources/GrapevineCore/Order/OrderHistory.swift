// Messages from before a node joined that it will never receive.
//
// A newcomer receives the messages that its neighbours' logs still hold, and abandons the rest as history.
// The dependencies of an abandoned message are unknown, so a message that names one may depend on others that
// are still in flight. It waits for all messages that neighbours had advertised when the history was
// abandoned. If the newcomer period ends or the buffer fills first, it is released with an `Event.orderGap` that names the abandoned message.

/// The messages of a stream that were abandoned as history.
struct StreamHistory: BitwiseCopyable {
  /// All up to `end`, and all from `holeFirst` to `holeLast`; messages between two holes count as abandoned.
  var end: UInt64 = 0
  var holeFirst: UInt64 = 0
  var holeLast: UInt64 = 0
  /// Whether a causal message after this history was released. Its successors then depend on no unreported
  /// history.
  var isSettled = false
  /// Whether the application was notified of this history.
  var isNamed = false

  init() {}

  /// The last abandoned sequence number; 0 for none.
  var last: UInt64 { max(end, holeLast) }

  func contains(_ sequence: UInt64) -> Bool {
    sequence <= end || (holeFirst != 0 && sequence >= holeFirst && sequence <= holeLast)
  }

  /// Adds a range after all earlier ones.
  mutating func add(_ range: ClosedRange<UInt64>) {
    isSettled = false
    isNamed = false
    if range.lowerBound == end &+ 1 {
      end = range.upperBound
    } else {
      if holeFirst == 0 { holeFirst = range.lowerBound }
      holeLast = range.upperBound
    }
  }
}

/// The history of all streams, and the messages to receive before any that depends on history is released.
struct OrderHistory: ~Copyable {
  /// By stream index.
  let streams: FixedTable<StreamHistory>
  /// By stream index: the highest number that neighbours had advertised when history was abandoned.
  let shown: FixedTable<UInt64>
  /// Whether no stream has history.
  private(set) var isEmpty = true
  /// Whether messages that depend on history wait for those that neighbours had advertised.
  var isCatchingUp = false
  /// Whether that wait has ended early, with the newcomer period or a full buffer.
  var isCutShort: Bool = false
  /// Whether history was released without a message that no neighbour has.
  var hasPassedHole: Bool = false
  /// When this node stops being a newcomer, and whether that deadline is still to be handled.
  private(set) var newcomerUntil = Instant.never
  private(set) var isNewcomer = true

  init(streams capacity: Int) {
    streams = FixedTable(count: capacity)
    shown = FixedTable(count: capacity)
  }

  static func bytes(streams: Int) -> Int { streams * (MemoryLayout<StreamHistory>.stride + 8) }

  /// Records abandoned messages.
  mutating func add(_ range: ClosedRange<UInt64>, at place: Int) {
    isEmpty = false
    (isCatchingUp, isCutShort) = (true, false)
    streams[place].add(range)
  }

  /// Whether a message was abandoned as history.
  func contains(_ sequence: UInt64, at place: Int) -> Bool { !isEmpty && streams[place].contains(sequence) }

  /// Whether a stream has history that no released causal message covers. A message that depends on the whole
  /// stream then depends on that history.
  func isOpen(at place: Int) -> Bool { !isEmpty && streams[place].last > 0 && !streams[place].isSettled }

  /// Records that the application is notified of a stream's history.
  ///
  /// - Returns: False when it was notified before.
  mutating func name(_ place: Int) -> Bool {
    defer { streams[place].isNamed = true }
    return !streams[place].isNamed
  }

  /// Records the release of a causal message.
  mutating func note(_ sequence: UInt64, at place: Int) {
    guard !isEmpty, streams[place].last > 0, sequence > streams[place].last else { return }
    streams[place].isSettled = true
  }

  /// Starts the newcomer period, when the node joins.
  mutating func begin(until: Instant) {
    newcomerUntil = until
    isNewcomer = true
  }

  /// Ends the newcomer period.
  mutating func endNewcomer() { isNewcomer = false }

  /// Removes a stream's history.
  mutating func forget(_ place: Int) {
    streams[place] = StreamHistory()
    shown[place] = 0
  }
}
