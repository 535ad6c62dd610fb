// Tracks which writers are members: ephemeral tuples live as long as their writers do.

/// The living members by their runs, and the writers of ephemeral tuples that have departed.
struct TupleWriters: ~Copyable {
  var resumed: ResumedWriters = ResumedWriters()
  /// The runs of living members: open addressing in the first `span` slots, refilled on demand after the
  /// members have changed.
  private let runs: FixedTable<UInt64>
  private var span = 0
  private var filled: UInt64?
  private let gone: FixedTable<GoneWriter>
  private(set) var goneCount = 0
  private let seed: UInt64
  let isListed: Bool
  private var known: (fingerprint: UInt64, failed: Int) = (0, 0)
  /// Whether ephemeral tuples must be checked again.
  var isDirty = false
  /// Whether this node is with the majority of the members. If not, it does not judge the tuples of others.
  private(set) var isInTouch = true
  /// Whether nobody else is known, so that there is nobody to judge.
  private(set) var isAlone = false

  /// The maximum number of departed writers tracked at once; more wait for their turn. Chosen here.
  private static var goneLimit: Int { 256 }

  /// - Parameter capacity: The capacity of the list of members; 0 for no list.
  init(capacity: Int, seed: UInt64) {
    runs = FixedTable(count: PlaceIndex.size(capacity: capacity))
    gone = FixedTable(count: Self.goneLimit)
    isListed = capacity > 0
    self.seed = seed | 1
  }

  static func bytes(capacity: Int) -> Int {
    PlaceIndex.size(capacity: capacity) * MemoryLayout<UInt64>.stride
      + goneLimit * MemoryLayout<GoneWriter>.stride
  }

  private func home(_ run: UInt64) -> Int {
    let product = (run ^ seed).multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15)
    return Int(truncatingIfNeeded: product.high ^ product.low) & (span - 1)
  }

  /// Whether a writer is a member, as far as this node knew at the last `fill`.
  func isLiving(_ run: UInt64, own: UInt64) -> Bool {
    guard isListed, run != own else { return true }
    guard span > 0 else { return false }
    var position = home(run)
    while runs[position] != 0 {
      if runs[position] == run { return true }
      position = (position + 1) & (span - 1)
    }
    return false
  }

  /// Whether the members are the same as before.
  func knows(_ members: borrowing MemberTable) -> Bool {
    !isListed || known == (members.fingerprint, members.counts.failed)
  }

  /// Updates the state when the members have changed.
  mutating func note(_ members: borrowing MemberTable) {
    guard !knows(members) else { return }
    known = (members.fingerprint, members.counts.failed)
    let living = members.livingCount
    let failed = living > members.counts.failed ? members.counts.failed : members.failedAtOnce
    isAlone = living <= 1 && members.counts.failed == 0
    isInTouch = living > failed || living == failed && Self.isLeastLiving(members)
    isDirty = true
  }

  /// Whether the least id among the living and the failed is that of a living one, which decides between two halves.
  private static func isLeastLiving(_ members: borrowing MemberTable) -> Bool {
    var (least, isLiving) = (UInt64.max, true)
    for place in 0..<members.placesUsed where members[place].id < least {
      let member = members[place]
      guard member.isLiving || member.hasFailed && !member.isForgotten else { continue }
      (least, isLiving) = (member.id, member.isLiving)
    }
    return isLiving
  }

  /// Inserts the runs of the present members. Call it before tuples of others are judged.
  mutating func fill(_ members: borrowing MemberTable) {
    guard isListed, filled != members.fingerprint else { return }
    filled = members.fingerprint
    runs.clear(0..<span)
    span = min(runs.count, PlaceIndex.size(capacity: members.livingCount + 1))
    for place in 0..<members.placesUsed where members[place].isLiving { enter(members[place].run) }
  }

  private func enter(_ run: UInt64) {
    var position = home(run)
    while runs[position] != 0 {
      guard runs[position] != run else { return }
      position = (position + 1) & (span - 1)
    }
    runs[position] = run
  }

  /// Records that an ephemeral tuple's writer has departed.
  mutating func noteGone(_ run: UInt64, now: Instant) {
    for index in 0..<goneCount where gone[index].run == run { return }
    guard goneCount < Self.goneLimit else { return }
    var entry = GoneWriter()
    (entry.run, entry.since) = (run, now)
    gone[goneCount] = entry
    goneCount += 1
  }

  /// Removes writers that are members again.
  mutating func settle(own: UInt64) {
    var kept = 0
    for index in 0..<goneCount where !isLiving(gone[index].run, own: own) {
      gone[kept] = gone[index]
      kept += 1
    }
    goneCount = kept
  }

  /// Removes and returns a writer that departed at least `grace` ago; nil when there is none.
  mutating func takeOverdue(_ grace: Nanoseconds, now: Instant) -> UInt64? {
    for index in 0..<goneCount where gone[index].since + grace <= now {
      let run = gone[index].run
      // Writers that found the table full need this slot.
      if goneCount == Self.goneLimit { isDirty = true }
      goneCount -= 1
      gone[index] = gone[goneCount]
      return run
    }
    return nil
  }

  /// Returns when the first departed writer's `grace` ends.
  func deadline(_ grace: Nanoseconds) -> Instant {
    var deadline = Instant.never
    // A node in a minority partition does not judge.
    guard isInTouch, !isAlone else { return deadline }
    for index in 0..<goneCount { deadline = min(deadline, gone[index].since + grace) }
    return deadline
  }
}

/// A writer of ephemeral tuples that is no member; all zero when unused.
struct GoneWriter: BitwiseCopyable {
  var run: UInt64 = 0
  var since = Instant()

  init() {}
}
