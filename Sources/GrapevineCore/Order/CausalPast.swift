// The messages delivered since a node's last causal message, reduced to those that must be named.
//
// A causal message names its direct dependencies only (Prakash, Raynal, Singhal, "An Adaptive Causal Ordering
// Algorithm Suited to Mobile Computing Environments", JPDC 41(2), 1997, §4: the causal barrier). These are the
// messages that its sender has delivered since its last causal message, without those that another one of them
// already depends on. Every member holds a causal message back until the ones it names are delivered, so indirect
// dependencies need no names. Of one origin only the last message is named, as its messages follow each other anyway.
// A sender's own last message stands for all that was delivered before it.

/// The messages to be named as dependencies: at most one of each stream.
struct CausalPast: ~Copyable {
  /// The message's sequence number, by stream index; 0 for none.
  private let sequences: FixedTable<UInt64>
  /// The indices of the streams that have a dependency, and each stream's position in that list.
  private let places: FixedTable<UInt32>
  private let positions: FixedTable<UInt32>
  private(set) var count = 0

  init(streams: Int) {
    sequences = FixedTable(count: streams)
    places = FixedTable(count: streams)
    positions = FixedTable(count: streams)
  }

  static func bytes(streams: Int) -> Int { streams * (8 + 4 + 4) }

  /// Returns the stream index and the sequence number of the dependency at a position below `count`.
  func dependency(_ position: Int) -> (place: Int, sequence: UInt64) {
    let place = Int(places[position])
    return (place, sequences[place])
  }

  /// Records a delivered message.
  mutating func note(_ sequence: UInt64, at place: Int) {
    if sequences[place] == 0 {
      places[count] = UInt32(truncatingIfNeeded: place)
      positions[place] = UInt32(truncatingIfNeeded: count)
      count += 1
    }
    sequences[place] = max(sequences[place], sequence)
  }

  /// Removes a stream's dependency unless it is newer than `sequence`: another message implies it.
  mutating func discard(_ sequence: UInt64, at place: Int) {
    guard sequences[place] != 0, sequences[place] <= sequence else { return }
    count -= 1
    let position = Int(positions[place])
    places[position] = places[count]
    positions[Int(places[position])] = UInt32(truncatingIfNeeded: position)
    sequences[place] = 0
  }

  /// Removes a stream's dependency.
  mutating func forget(_ place: Int) { discard(.max, at: place) }

  /// Removes the last dependency.
  mutating func removeLast() {
    guard count > 0 else { return }
    forget(Int(places[count - 1]))
  }
}
