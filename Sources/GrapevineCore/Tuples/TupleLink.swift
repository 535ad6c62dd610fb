// The pending messages about tuples for each neighbour, and the comparison in progress.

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
  /// Its clock, as the time of day at this node's driver's origin; nil while that is not known.
  var clock: Int64?
  /// The deadline for a reply to count as a measurement of its clock.
  var clockBy = Instant()
  /// Whether its clock was requested. Without a request for its summary, that is done only once.
  var hasAskedClock = false
  /// Whether it has requested our clock.
  var owesClock = false
  /// Whether it ignores its own clock, which was set back and which its neighbours contradict.
  var isSteady = false
  /// Since when it has used its own clock without ever having shared a tuple; `never` when that is not so.
  var newSince = Instant.never
  /// Whether that is so recent that its clock counts for nothing against the time of a store.
  var hasNewClock = false
  /// Up to when it has shared its tuples, in milliseconds since 1970, as reported with its clock.
  var sharedAt: UInt64 = 0
  /// The fingerprint of the map when both last had the same; 0 for none, and for the empty one.
  var agreed: UInt64 = 0

  /// The symbols they requested, and in which comparison.
  var symbolsNext: UInt32 = 0
  var symbolsEnd: UInt32 = 0
  var symbolsSession: UInt32 = 0
  /// The next table index to send of the whole map, plus 1; 0 when it is not being sent.
  var streamNext: UInt32 = 0
  var owesStreamEnd = false
  /// The number of versions in its last summary.
  var count: UInt64 = 0
  /// Whether it has the tuples of the cluster.
  var isReady = false
  /// Until when it counts as sending long values: a short time after the last piece was received.
  var sendsUntil = Instant()
  /// Whether it accepts long values right after their records.
  var takesValues = false
  /// The version whose value is being sent, 0 for none, and how much of it was.
  var sending: UInt64 = 0
  var sent: UInt32 = 0
  /// Whether it keeps removed keys, what it has said of them before its next summary, and when it may be asked for them.
  var provesRemovals: Bool = false
  var removals: RemovalSummary = RemovalSummary()
  var exchangeAt: Instant = Instant()
  /// Whether our request for their whole map is pending.
  var wantsStream = false

  /// When the whole map may be offered again.
  var streamAfter = Instant()
  var streamsPaid = LeakyBucket()
  var growthPaid = LeakyBucket()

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
}

/// A comparison with a neighbour that this node leads.
struct TupleSession {
  enum Phase {
    /// None.
    case idle
    /// Coded symbols are requested until the difference is known.
    case comparing
    /// The differences are sent and requested.
    case exchanging
    /// The neighbour sends its whole map.
    case receiving
  }

  var phase = Phase.idle
  var slot = 0
  /// Distinguishes the replies of this comparison from those of an earlier one.
  var number: UInt32 = 0
  /// When to retry the current step.
  var deadline = Instant.never
  var attempts = Retry()
  /// Until when other neighbours wait for their turn.
  var heldUntil = Instant()
  /// How often it restarted because one of the maps changed.
  var restarts = 0
  /// The version of the neighbour's sketch that the symbols belong to.
  var version: UInt32?
  /// The version of our own sketch that they are compared with.
  var ownVersion: UInt32 = 0
  /// The maximum number of symbols worth requesting.
  var most = 0
  /// Symbols up to here were requested.
  var asked = 0
  /// Whether the next request is pending.
  var owesQuestion = false
  /// The clock's reading when it began. All tuples of that time are at both ends when it ends.
  var startedAt = TupleClock(bits: 0)
  /// Whether the neighbour was in touch with the cluster for so much longer that tuples it lacks count as
  /// removed.
  var isYielding = false
  /// Since when the neighbour has been in touch.
  var since = TupleClock(bits: 0)
  /// Whether the tuples that it lacks were dropped here.
  var hasYielded = false
  /// Whether all that others once had is still to be dropped, because the neighbour sends its whole map.
  var yieldsAll: Bool = false

  /// The next differences to send, and to request.
  var pushNext = 0
  var fetchNext = 0
  /// Versions requested and not yet received.
  var outstanding = 0
  /// Versions of others that this node had accepted when the comparison began.
  var acceptedBefore: UInt64 = 0
  /// Whether this node's clock refused any.
  var isRefused = false
  /// Versions received since the last pass through the differences.
  var arrivals = 0

  init() {}
}
