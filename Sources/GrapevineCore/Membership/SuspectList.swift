// The suspected members: the indexes of the member table to check when a suspicion may have timed out.

/// The indexes of suspects, and their earliest deadline.
struct SuspectList: ~Copyable {
  private let places: FixedTable<UInt32>
  private(set) var count = 0
  /// The earliest time at which a suspicion may time out.
  var due = Instant.never
  /// Whether this node raised any of the suspicions.
  var isAnyOurs = false
  /// When this node's own suspects are probed again.
  var againAt: Instant = .never
  /// When further witnesses are drawn.
  var witnessAt = Instant()

  init(capacity: Int) { places = FixedTable(count: capacity) }

  subscript(position: Int) -> Int { Int(places[position]) }

  /// Whether no further index fits. There is room for one for each member, but former suspects may still occupy some.
  var isFull: Bool { count == places.count }

  mutating func append(_ place: Int) {
    guard !isFull else { return }
    places[count] = UInt32(truncatingIfNeeded: place)
    count += 1
  }

  /// Removes the members that are no longer suspects.
  mutating func clear(of table: borrowing MemberTable) {
    var kept = 0
    for position in 0..<count {
      let place = Int(places[position])
      if table[place].isSuspect, table[place].isListed {
        places[kept] = places[position]
        kept += 1
      } else {
        table.note(place) { $0.isListed = false }
      }
    }
    count = kept
  }
}
