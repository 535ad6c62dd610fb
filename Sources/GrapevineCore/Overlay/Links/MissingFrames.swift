// Tells lost frames from late ones, by their count alone.

/// The frames that reports lack, and that do not count as lost yet.
///
/// Frames are lost when they stay missing for three later frames and the time of reordering (RFC 9002 §6.1), or for a round
/// trip. One that arrives even later makes the count negative, so a path that keeps reordering misleads only once.
struct MissingFrames: BitwiseCopyable {
  private var count: Int32 = 0
  /// How many have been missing since `since`, and the frames that were reported meanwhile.
  private var suspected: Int32 = 0
  private var later: Int32 = 0
  private var since: Instant = Instant()
  /// When a report last lacked frames, and when one last lacked suspected ones.
  private var missedAt: (any: Instant, suspected: Instant) = (Instant(), Instant())

  /// RFC 9002 §6.1.1.
  private static var packetThreshold: Int32 { 3 }
  /// The late or doubled frames that are set against later losses at most. Chosen here: those of two reports.
  private static var credit: Int32 { 32 }

  init() {}

  /// The frames that arrived after they had counted as lost. They hide as many later losses.
  var surplus: Int { Int(max(0, -count)) }

  /// Handles a report that lacks `missing` more frames than the one before, and returns how many are lost now, and when the last
  /// of these was missed.
  mutating func add(_ missing: Int, among frames: Int, _ roundTrip: RoundTrip, now: Instant) -> (
    lost: Int, missedAt: Instant
  ) {
    if missing > 0 { missedAt.any = now }
    count = max(-Self.credit, count &+ Int32(truncatingIfNeeded: missing))
    suspected = min(suspected, count)
    later = min(Self.packetThreshold, later &+ Int32(truncatingIfNeeded: frames))
    let wait = later < Self.packetThreshold ? roundTrip.mean : roundTrip.reordering
    guard suspected <= 0 || now >= since + wait else { return (0, now) }
    let (lost, lastMissed) = (max(0, suspected), missedAt.suspected)
    count -= lost
    (suspected, later, since, missedAt.suspected) = (count, 0, now, missedAt.any)
    return (Int(lost), lastMissed)
  }
}
