// Numbers that others cannot predict: nonces of handshakes, and the numbers of probes.

/// A sequence of keyed hashes. Draws of the generator would not do: from them, others could compute its state.
struct SecretNumbers {
  private let key: SecretKey
  private var count: UInt64 = 0

  init(key: SecretKey) { self.key = key }

  /// Returns a number that reveals nothing of the others.
  mutating func next() -> UInt64 {
    count &+= 1
    var hash: SipHash = SipHash(key: key)
    hash.add(count)
    return hash.finish()
  }
}
