// The last request for a stream's missing messages, and how the next one follows from it.

/// How far a stream's last request reached. The next one starts anew, continues it, or repeats a part of it.
struct LastRequest: BitwiseCopyable {
  /// The last number requested.
  private(set) var through: UInt64 = 0
  /// When a requested message last arrived.
  private(set) var answeredAt = Instant()
  /// When the first missing message counts as lost, if later ones of the answer still arrive.
  private var lostAt: Instant = Instant()
  /// The number up to which the answer has left holes that are to be requested again; 0 for none.
  private var lostThrough: UInt64 = 0
  /// Whether it had no room for all ranges. The next one continues it, without waiting for the answer.
  private(set) var isCut: Bool = false

  /// The number after which the next request begins; 0 when it begins at the floor.
  var resumesAfter: UInt64 { isCut ? through : 0 }

  mutating func didWrite(through: UInt64, isCut: Bool) { (self.through, self.isCut) = (through, isCut) }

  /// Makes the next request begin at the floor.
  mutating func dropRest() { isCut = false }

  /// Sets when the first missing message counts as lost.
  mutating func expectFirst(by deadline: Instant) { lostAt = deadline }

  /// Records that a requested message has arrived.
  ///
  /// - Parameter passing: Its number, if it has passed the first missing one and the answer is not complete.
  /// - Returns: Whether the holes before it are to be requested now.
  mutating func didArrive(passing: UInt64?, now: Instant) -> Bool {
    answeredAt = now
    lostThrough = isCut || now < lostAt ? 0 : passing ?? 0
    return lostThrough > 0
  }

  /// Returns the last number of the next request, if that only repeats holes: the rest of the answer is on its way.
  mutating func takeHoles(above floor: UInt64) -> UInt64? {
    defer { lostThrough = 0 }
    return lostThrough > floor ? lostThrough : nil
  }
}
