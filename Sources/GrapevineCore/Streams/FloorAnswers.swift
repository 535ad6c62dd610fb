// Confirms the floors of evicted streams from their records. A stream that returned to the table for that would evict another.

/// The evicted streams that neighbours have asked about.
struct FloorAnswers {
  private var pending: [(slot: Int, record: ForgottenStream)] = []

  /// The answers that wait at most; neighbours ask again for others. Chosen here: those for a batch of full digests.
  private static var limit: Int { 4_096 }

  var isEmpty: Bool { pending.isEmpty }

  mutating func add(_ record: ForgottenStream, for slot: Int) {
    if pending.count < Self.limit { pending.append((slot, record)) }
  }

  func has(for slot: Int) -> Bool { pending.contains { $0.slot == slot } }

  /// Removes and returns an answer for a link.
  mutating func take(for slot: Int) -> ForgottenStream? {
    pending.lastIndex { $0.slot == slot }.map { pending.remove(at: $0).record }
  }

  mutating func linkDown(_ slot: Int) { pending.removeAll { $0.slot == slot } }
}
