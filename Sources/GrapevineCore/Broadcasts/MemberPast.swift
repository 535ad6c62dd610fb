// What a member knows of its own past: when it joined, and which messages it may have delivered before.

/// The times in this member's past by which old messages are recognised.
struct MemberPast {
  /// When this run became a member; `never` before.
  private(set) var joinedAt: Instant = .never
  /// How long the member had been one at an instant, at most; nil before it first joins.
  private var membership: (duration: Nanoseconds, at: Instant)?
  /// The difference between the time of day and the node's clock at the first join, and the most that it has grown since. The
  /// node's clock stands still while the machine sleeps (clock_gettime(2), CLOCK_MONOTONIC).
  private var clockOffset: Nanoseconds?
  private var slept: Nanoseconds = 0
  /// The links that formed before this member first joined. Their start numbers count.
  private(set) var firstLinks: SlotSet = []
  /// Whether this run has taken start numbers from a meeting, so that history may be younger than its join.
  var hasMet: Bool = false
  /// Whether the numbers of a meeting are on their way. No stream is added meanwhile.
  var awaitsMeeting: Bool = false
  /// The links whose other end has not confirmed a meeting yet.
  var unaware: SlotSet = []
  private(set) var hasHadNeighbours: Bool = false
  /// Whether a neighbour has messages of this run that the node has not sent.
  private(set) var isOvertaken: Bool = false
  /// Whether the node has reported that its run went back in time.
  var hasGoneBack: Bool = false
  /// Whether the member had joined before it did so last: in an earlier run, or earlier in this one.
  var isReturning: Bool = false
  var repetitions: Repetitions = Repetitions()
  /// When the node last reported messages of unknown age. That report covers all that were sent before it.
  var undatedAt: Instant?

  /// Whether the member has never joined, in this run or an earlier one.
  var isNewcomer: Bool { membership == nil }

  /// Records that an earlier run joined some time ago at most; `max` when that time is unknown.
  mutating func didJoin(ago: Nanoseconds, now: Instant) { membership = (ago, now) }

  /// Records that this run has become a member.
  mutating func didJoin(now: Instant) {
    joinedAt = min(joinedAt, now)
    if isNewcomer { membership = (0, now) }
  }

  mutating func didGainNeighbour() { hasHadNeighbours = true }
  mutating func didMeetOwnFuture() { isOvertaken = true }

  /// Records a new link.
  mutating func didLink(_ slot: Int) { if isNewcomer { firstLinks.insert(slot) } }

  mutating func linkDown(_ slot: Int) { firstLinks.remove(slot) }

  /// Follows the time of day, which shows the time that the node's clock has missed.
  @inline(__always)
  mutating func follow(timeOfDay milliseconds: UInt64, now: Instant) {
    let offset: Nanoseconds = milliseconds &* 1_000_000 &- now.nanoseconds
    guard !isNewcomer, let clockOffset else {
      self.clockOffset = offset
      return
    }
    slept = max(slept, Nanoseconds(clamping: Int64(bitPattern: offset &- clockOffset)))
  }

  /// Whether a message that is at least `age` old was sent before the member first joined.
  func isBeforeJoining(age: Nanoseconds, now: Instant) -> Bool {
    guard let membership else { return age > 0 }
    // The clocks that counted the age may run fast. Chosen here: by a thousandth, ten times the error of a poor crystal.
    let (age, since): (Nanoseconds, Nanoseconds) = (age - (age >> 10), now.since(membership.at))
    return age > since && age - since > slept && age - since - slept > membership.duration
  }
}
