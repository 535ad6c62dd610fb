// Counts the senders that flood at the same time, and so divide the window.

/// The recent reliable messages of each stream. Streams whose indices differ by a multiple of 64 share a count.
struct SenderVolumes {
  private var counts: SIMD64<UInt32> = SIMD64()
  private var halvedAt = Instant()

  /// The time after which counts are halved. Chosen here: longer than a repair of the tree, during which senders pause.
  private static var halfLife: Nanoseconds { 250_000_000 }
  /// The least count of a stream that competes. Chosen here: a few datagrams of short messages.
  private static var leastCount: UInt32 { 64 }

  @inline(__always)
  mutating func add(_ count: UInt64, to place: Int, now: Instant) {
    decay(now: now)
    counts[place & 63] &+= UInt32(truncatingIfNeeded: count)
  }

  /// Returns the number of other streams with at least a quarter of this node's own volume. Slower ones leave their share
  /// unused, so a single fast sender among them keeps its whole window.
  mutating func competitors(now: Instant) -> UInt64 {
    decay(now: now)
    let least = max(Self.leastCount, counts[0] / 4)
    return UInt64(counts.indices.dropFirst().count { counts[$0] >= least })
  }

  @inline(__always)
  private mutating func decay(now: Instant) {
    if now.since(halvedAt) >= Self.halfLife { halve(now: now) }
  }

  @inline(never)
  private mutating func halve(now: Instant) {
    let times = now.since(halvedAt) / Self.halfLife
    for index in counts.indices { counts[index] >>= times }
    halvedAt = now
  }
}
