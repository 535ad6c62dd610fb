// Backoff for periodic work.

/// The interval between two turns of periodic work; it grows when nothing has happened for some turns.
struct Pace {
  let usual: Nanoseconds
  private var turns: UInt64 = 0

  /// The number of turns at the usual interval after an event, and the longest interval as a multiple of the
  /// usual one. Chosen here: work that is done every ten seconds keeps that rate for a minute, and is then
  /// done once a minute.
  private static var usualTurns: UInt64 { 6 }
  private static var longest: UInt64 { 6 }

  init(usual: Nanoseconds) { self.usual = usual }

  /// Counts a turn.
  ///
  /// - Returns: The interval until the next one.
  mutating func next() -> Nanoseconds {
    turns = min(turns + 1, Self.usualTurns + Self.longest)
    return usual &* max(1, min(Self.longest, turns &- min(turns, Self.usualTurns)))
  }

  /// Switches to the longest interval, because nothing is left to do.
  mutating func rest() { turns = Self.usualTurns + Self.longest }

  /// Resets to the usual interval after an event.
  mutating func stir() { turns = 0 }
}
