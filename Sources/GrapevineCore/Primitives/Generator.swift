// Reproducible random numbers.

/// A seeded random number generator: SplitMix64 (Steele, Lea, Flood, OOPSLA 2014, figure 16).
///
/// Every random choice of the core uses one of these, seeded by the driver, so that the same seed and the
/// same inputs produce the same run. Not for secrets: a driver seeds it from the system's entropy, and
/// numbers that must not be guessed are hashed by `SipHash` with a key of its own.
package struct Generator: RandomNumberGenerator, Sendable {
  private var state: UInt64

  /// Creates a generator. The same seed produces the same sequence.
  package init(seed: UInt64) {
    state = seed
  }

  /// Returns the next 64 random bits.
  package mutating func next() -> UInt64 {
    state &+= 0x9e37_79b9_7f4a_7c15
    var mixed = state
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }

  /// Returns a number from 0 up to `bound`, without it; 0 when `bound` is 0 or less.
  ///
  /// Our own bounded draw (Lemire's multiplication), because the standard library may change how it draws
  /// from one release to the next and recorded runs must stay the same. The bias is below bound / 2^64.
  package mutating func below(_ bound: Int) -> Int {
    guard bound > 0 else { return 0 }
    return Int(truncatingIfNeeded: next().multipliedFullWidth(by: UInt64(bound)).high)
  }

  /// Returns true with this probability; always false at 0 or less, always true at 1 or more.
  package mutating func chance(_ probability: Double) -> Bool {
    Double(next() >> 11) * 0x1p-53 < probability
  }
}
