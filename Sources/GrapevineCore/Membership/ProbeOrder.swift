// The order in which members are probed.

/// The living members in a random order, probed round-robin.
///
/// Das, Gupta, Motivala, DSN 2002, §4.3: everybody probes a member once a round, so at most two rounds less
/// one period apart. Newcomers are inserted at a random position, and each round is shuffled.
struct ProbeOrder: ~Copyable {
  private let places: FixedTable<UInt32>
  private var count = 0
  private var next = 0

  init(capacity: Int) { places = FixedTable(count: capacity) }

  /// Inserts a member's index at a random position.
  mutating func add(_ place: Int, using generator: inout Generator) {
    guard count < places.count else { return }
    let position = generator.below(count + 1)
    places[count] = places[position]
    places[position] = UInt32(truncatingIfNeeded: place)
    count += 1
  }

  /// Returns the index of the next living member. Removes the failed and left members that it passes.
  mutating func take(from table: borrowing MemberTable, using generator: inout Generator) -> Int? {
    while count > 0 {
      if next >= count { shuffle(using: &generator) }
      let place = Int(places[next])
      if table[place].isLiving {
        next += 1
        return place
      }
      table.note(place) { $0.isOrdered = false }
      count -= 1
      places[next] = places[count]
    }
    return nil
  }

  /// Moves a member that is in the order to the next position.
  mutating func hasten(_ place: Int) {
    for position in 0..<count where Int(places[position]) == place {
      // A member that was already probed in this round is probed again.
      if position < next { next -= 1 }
      places[position] = places[next]
      places[next] = UInt32(truncatingIfNeeded: place)
      return
    }
  }

  private mutating func shuffle(using generator: inout Generator) {
    next = 0
    for position in stride(from: count - 1, to: 0, by: -1) {
      let other = generator.below(position + 1)
      (places[position], places[other]) = (places[other], places[position])
    }
  }
}
