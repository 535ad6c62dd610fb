// The tuples that this node keeps alive: the lifetimes of renewed ones, and those that others have ended too early.

/// The lifetimes of this node's renewed tuples, and a queue of tuples to renew out of turn.
struct TupleRenewals: ~Copyable {
  /// Milliseconds, by the index in the table.
  private let lifetimes: FixedTable<UInt64>
  /// The indices to renew in this round, and in the next.
  private var round: BitTable
  private var waiting: BitTable
  private var roundAt: Instant = Instant()

  /// The least time between two rounds. Chosen here: nobody can make a node renew a tuple more than ten times a second.
  private static var interval: Nanoseconds { 100_000_000 }

  init(capacity: Int) {
    lifetimes = FixedTable(count: capacity)
    round = BitTable(limit: capacity)
    waiting = BitTable(limit: capacity)
  }

  static func bytes(capacity: Int) -> Int {
    capacity * MemoryLayout<UInt64>.stride + 2 * BitTable.bytes(limit: capacity)
  }

  subscript(lifetime place: Int) -> UInt64 {
    get { lifetimes[place] }
    nonmutating set { lifetimes[place] = newValue }
  }

  /// When `take` has a tuple.
  var deadline: Instant { !round.isEmpty ? Instant() : waiting.isEmpty ? .never : roundAt }

  /// Schedules a renewal.
  mutating func add(_ place: Int) { if !round.contains(place) { waiting.insert(place) } }

  /// Returns the next tuple to renew now.
  mutating func take(now: Instant) -> Int? {
    if round.isEmpty, !waiting.isEmpty, now >= roundAt {
      swap(&round, &waiting)
      roundAt = now + Self.interval
    }
    return round.takeFirst()
  }

  /// Ends the round. The rest of it waits for the next.
  mutating func postpone(to time: Instant) {
    while let place = round.takeFirst() { waiting.insert(place) }
    roundAt = max(roundAt, time)
  }
}
