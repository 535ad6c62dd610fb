// The pace at which this node answers reports about itself.

/// The pending refutation, and the rate limits of answers to accusations.
struct Refutations {
  /// When this node may refute again, and the incarnation of the pending accusation.
  private var allowedAt: Instant = Instant()
  private(set) var pending: UInt32?
  /// When the reported holder of this node's name may be probed again. Independent of refutations, which two
  /// members with one name send in turn.
  private var rivalAt: Instant = Instant()
  /// When an accusation may next lower this node's local health.
  private var blameAt: Instant = Instant()

  /// The minimum time between two refutations, so that one refutes many false accusations. Chosen here.
  private static var pause: Nanoseconds { 100_000_000 }

  /// When the pending refutation is due.
  var deadline: Instant { pending == nil ? .never : allowedAt }

  /// Returns the highest accused incarnation if it is to be refuted now. Otherwise keeps it until `deadline`.
  mutating func accuse(_ incarnation: UInt32, now: Instant) -> UInt32? {
    let waiting: UInt32 = pending ?? incarnation
    pending = Int32(bitPattern: waiting &- incarnation) > 0 ? waiting : incarnation
    guard now >= allowedAt else { return nil }
    allowedAt = now + Self.pause
    return pending.take()
  }

  /// Returns whether a refutation lowers local health. One in each period does.
  mutating func takeBlame(period: Nanoseconds, now: Instant) -> Bool {
    guard now >= blameAt else { return false }
    blameAt = now + period
    return true
  }

  /// Returns whether a member that is reported to have this node's name may be probed, and counts that probe.
  mutating func takeRivalProbe(now: Instant) -> Bool {
    guard now >= rivalAt else { return false }
    rivalAt = now + Self.pause
    return true
  }
}
