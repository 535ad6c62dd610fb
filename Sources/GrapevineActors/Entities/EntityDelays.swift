// The entities that are starting or stopping, and what is due when that takes long. It reads no clock.

import Grapevine

/// Times the starts and stops of one host's entities. Running entities are not in it.
struct EntityDelays {
  enum Step {
    case starting
    /// It takes no more calls, and waits for those that run.
    case draining
    /// Its `run` and its `entityWillStop` end.
    case ending
  }

  /// What the host is to do about an entity.
  enum Measure {
    case report(Notice.Kind)
    /// Cancels its start, its calls or its end.
    case cancel(Step)
    /// Releases its key, although its end has ignored the cancellation.
    case abandon
  }

  private struct Entry {
    var step: Step
    var since: Instant
    var isReported: Bool = false
  }

  private var entries: [ExactKey: Entry] = [:]
  private let rules: RoleRules

  /// The time that a stop has when too few hosts answer. Chosen here: a quarter of the time from the end of a lease to the
  /// earliest verdict.
  private static var cutOffTime: Nanoseconds { 250_000_000 }
  /// The time that an end has after its cancellation. Chosen here.
  private static var cancelledTime: Nanoseconds { 1_000_000_000 }
  /// The time between two looks. Chosen here: a look reads all entries.
  static var pause: Duration { .milliseconds(100) }

  init(_ rules: RoleRules) { self.rules = rules }

  var isEmpty: Bool { entries.isEmpty }

  /// Records the next step of an entity. Its end has the time that its calls have left, or a new one if they have used up all.
  mutating func begin(_ step: Step, of key: String, now: Instant) {
    let before: Entry? = entries[ExactKey(key)]
    let since: Instant? = before.flatMap { $0.step == .draining && !$0.isReported ? $0.since : nil }
    entries[ExactKey(key)] = Entry(step: step, since: since ?? now)
  }

  mutating func remove(_ key: String) { entries[ExactKey(key)] = nil }

  /// Returns the measures that are due. Only notices are returned once.
  mutating func measures(isCutOff: Bool, now: Instant) -> [(key: String, measure: Measure)] {
    var due: [(key: String, measure: Measure)] = []
    for index in Array(entries.indices) {
      let measures: [Measure] = Self.judge(&entries.values[index], rules, isCutOff: isCutOff, now: now)
      due += measures.map { (entries[index].key.text, $0) }
    }
    return due
  }

  private static func judge(_ entry: inout Entry, _ rules: RoleRules, isCutOff: Bool, now: Instant)
    -> [Measure]
  {
    let (age, handover): (Nanoseconds, Nanoseconds) = (
      now.since(entry.since), rules.handoverTimeout.asNanoseconds
    )
    let (kind, limit): (Notice.Kind, Nanoseconds) =
      switch entry.step {
      case .starting: (.slowStart, rules.startTimeout?.asNanoseconds ?? .max)
      case .draining: (.callOutlastsStop, isCutOff ? cutOffTime : .max)
      case .ending: (.slowStop, isCutOff ? min(cutOffTime, handover) : handover)
      }
    var measures: [Measure] = []
    if age >= (entry.step == .starting ? min(limit, handover) : handover),
      !exchange(&entry.isReported, with: true)
    {
      measures.append(.report(kind))
    }
    if age >= limit { measures.append(.cancel(entry.step)) }
    if entry.step == .ending, age > handover, age - handover >= cancelledTime { measures.append(.abandon) }
    return measures
  }
}

extension Notice.Kind {
  /// The entity `name` has not started within `amount`.
  public static let slowStart: Notice.Kind = Notice.Kind("slowStart") { notice in
    "the entity \(notice.quotedName) has not started within \(notice.amountText), and its calls wait: look at what its closure "
      + "awaits. RoleRules.startTimeout cancels such a start"
  }

  /// A call to the entity `name` still runs `amount` after that was to stop.
  public static let callOutlastsStop: Notice.Kind = Notice.Kind("callOutlastsStop") { notice in
    "a call to the entity \(notice.quotedName) still runs \(notice.amountText) after that was to stop, so a new owner may run a "
      + "second instance: make calls shorter, or raise handoverTimeout"
  }

  /// The store has not accepted a save of the entity `name`, which has stopped.
  public static let saveFailed: Notice.Kind = Notice.Kind("saveFailed") { notice in
    "a save of the entity \(notice.quotedName) has failed with \(notice.subject ?? ""), so it has stopped: its next call starts it "
      + "from the store"
  }

  /// The `run` of the entity `name` has thrown, and starts again after `amount`.
  public static let runFailed: Notice.Kind = Notice.Kind("runFailed") { notice in
    "run() of the entity \(notice.quotedName) has failed with \(notice.subject ?? ""), and starts again in \(notice.amountText)"
  }

  /// The role `name` of entities could not be offered when the node had joined.
  public static let offerFailed: Notice.Kind = Notice.Kind("offerFailed") { notice in
    "this member does not host \(notice.quotedName), because its offer has failed with \(notice.subject ?? "")"
  }
}
