// The summaries that are due to a neighbour, what its own have said, and the timeouts of its link.

/// The state of tuples on one link.
struct TupleLink: BitwiseCopyable {
  /// When to send our summary; `never` when none is pending.
  var summaryAt = Instant.never
  /// Whether that summary requests theirs.
  var asks = false
  /// Whether this node leads when both ends send a request at once.
  var isSenior = false
  /// Comparisons led since the maps were last the same.
  var repeats = Retry()
  /// The time for a request and its answer on the link's path; 0 for the links of a replica, which lose nothing.
  var pathTime: Nanoseconds = 0
  /// Whether we requested their summary, which then begins a comparison when it differs.
  var isAsking = false
  /// The deadline for their reply to a summary.
  var answerBy = Instant.never
  /// The run of the other end; 0 while there is no link.
  var peer: UInt64 = 0
  /// The fingerprint of the map when both last had the same; 0 for none, and for the empty one.
  var agreed: UInt64 = 0
  /// The number of versions in its last summary.
  var count: UInt64 = 0
  /// Whether it has the tuples of the cluster.
  var isReady = false
  /// Whether it accepts long values right after their records.
  var takesValues = false

  init() {}
}

// Timeouts. Each is the path's, or the time that a busy neighbour needs where that is longer.
extension TupleLink {
  /// For a summary or records. Chosen here: a neighbour may apply thousands of tuples first.
  var answerTime: Nanoseconds { max(pathTime, 500_000_000) }
  /// For symbols. Chosen here: a sketch of 10^6 tuples needs that long to grow.
  var symbolTime: Nanoseconds { max(pathTime, 100_000_000) }
  /// For requested parts of a value. Chosen here: a few pauses of a scheduler.
  var partTime: Nanoseconds { max(pathTime, 40_000_000) }
  /// For the next piece of a value that is sent unasked. Chosen here: messages go first on a full link.
  var pieceTime: Nanoseconds { max(pathTime, 250_000_000) }
  /// For the next piece of a broadcast value. The broadcast repairs its own losses, which may take several attempts.
  var broadcastTime: Nanoseconds { 4 * answerTime }
}
