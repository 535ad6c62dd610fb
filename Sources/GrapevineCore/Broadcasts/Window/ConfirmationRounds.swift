// Measures how long a node waits for one neighbour.
//
// A round begins with the newest message that the neighbour lacks, and ends when the neighbour confirms that message. So
// progress in bursts hides no wait. Earlier messages that it lacks have waited at least for the time between them and the newest.

/// The messages that a neighbour lacks at a check.
struct Arrears {
  /// The newest message of the sender with the most.
  var newest: MessageName
  /// Whether they fill so much of the log or the table of transfers that senders will soon wait.
  var isLarge: Bool
  /// The time from the oldest message of that sender to the newest.
  var span: Nanoseconds = 0
}

/// The waits for one neighbour, and the sum of those that exceeded the allowance.
struct ConfirmationRounds: BitwiseCopyable {
  /// The message of the present round; origin 0 without a round.
  private var origin: UInt64 = 0
  private var sequence: UInt64 = 0
  /// The duration of the present round, and of the last one if that was late.
  private var waited: Nanoseconds = 0
  private var waitedBefore: Nanoseconds = 0
  private var span: Nanoseconds = 0
  /// The part of the present round that the last check has added, and the time that the round may take.
  private var step: Nanoseconds = 0
  private var allowance: Nanoseconds = 0
  /// Whether the round has had large arrears.
  private(set) var isPressing: Bool = false
  /// The time by which rounds have exceeded their allowance. Timely rounds reduce it.
  private(set) var overdue: Nanoseconds = 0

  /// Chosen here: timely rounds make up for a quarter of their time, so a member that stutters does not recover between its pauses.
  private static var recovery: UInt64 { 4 }

  init() {}

  /// The message that ends the present round; nil without a round.
  var mark: MessageName? { origin == 0 ? nil : (origin, sequence) }

  /// How long the oldest unconfirmed message has waited at least.
  private var wait: Nanoseconds { max(waited, span) }

  /// Whether that wait has used most of its allowance, and whether it has exceeded the allowance.
  var isLate: Bool { wait > allowance / 8 * 5 }
  var isOverdue: Bool { wait > allowance }

  /// The usual duration of late rounds; 0 while they are timely.
  var lateness: Nanoseconds { max(waitedBefore, isLate ? wait : 0) }

  /// Adds the time since the last check to the present round, or begins the next round.
  ///
  /// A round may take two seconds, since digests wait for one. Half a second suffices for large arrears, which are confirmed at once.
  /// Both are chosen here, and grow by four round trips.
  ///
  /// - Parameter isConfirmed: Whether the neighbour has the mark.
  mutating func advance(
    by elapsed: Nanoseconds, isConfirmed: Bool, _ arrears: Arrears?, roundTrip: Nanoseconds
  ) {
    if isConfirmed {
      (waitedBefore, waited, isPressing) = (isLate ? wait : 0, 0, false)
      (origin, sequence) = arrears?.newest ?? (0, 0)
    } else {
      waited += elapsed
    }
    (isPressing, span) = (isPressing || arrears?.isLarge == true, arrears?.span ?? 0)
    (step, allowance) = (
      elapsed, (isPressing ? DigestPace.longest / 2 : 2 * DigestPace.longest) + 4 * roundTrip
    )
  }

  /// Counts the last step of an overdue round against the neighbour, up to a sum.
  ///
  /// - Parameter longest: The most that a step counts. A longer one may be a pause of this node.
  mutating func blame(for longest: Nanoseconds, atMost most: Nanoseconds) {
    overdue = min(most, overdue + min(step, longest, wait - allowance))
  }

  /// Counts a time in the neighbour's favour; by default the last step.
  mutating func credit(_ time: Nanoseconds? = nil) { overdue -= min(overdue, (time ?? step) / Self.recovery) }

  /// Ends the present round without a result.
  mutating func cancel() { (origin, waited, waitedBefore, span, isPressing) = (0, 0, 0, 0, false) }

  /// Sets the sum.
  mutating func setOverdue(_ time: Nanoseconds) { overdue = time }
}
