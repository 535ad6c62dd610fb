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
    case report(Notice.Kind, after: Duration)
    /// Cancels its start or its end.
    case cancel
    case cancelCalls
    /// Releases its key, although it has not ended.
    case abandon
  }

  private struct Entry {
    let entity: Entity
    let step: Step
    let since: Instant
    var isReported: Bool = false
  }

  private var entries: [ObjectIdentifier: Entry] = [:]
  private let rules: RoleRules
  /// The time that a stop has when too few hosts answer. Chosen here: with the default rules, a quarter of the time from the end of
  /// a lease to the earliest verdict.
  private let cutOffTime: Nanoseconds

  init(_ rules: RoleRules, lease: Nanoseconds) {
    (self.rules, cutOffTime) = (rules, min(lease / 12, 250_000_000))
  }

  var isEmpty: Bool { entries.isEmpty }
  /// The time between two looks. Chosen here: a look reads all entries.
  var pause: Duration { .nanoseconds(Int64(max(cutOffTime, 10_000_000)) / 5 * 2) }

  /// Records the next step of an entity. Its end has the time that its calls have left, or a new one if they have used up all.
  mutating func begin(_ step: Step, of entity: Entity, now: Instant) {
    let before: Entry? = entries[ObjectIdentifier(entity)]
    let since: Instant? = before.flatMap { $0.step == .draining && !$0.isReported ? $0.since : nil }
    entries[ObjectIdentifier(entity)] = Entry(entity: entity, step: step, since: since ?? now)
  }

  mutating func remove(_ entity: Entity) { entries[ObjectIdentifier(entity)] = nil }

  /// Returns the measures that are due. Only notices are returned once.
  mutating func measures(isCutOff: Bool, now: Instant) -> [(Entity, Measure)] {
    var due: [(Entity, Measure)] = []
    for index in Array(entries.indices) {
      let entry: Entry = entries.values[index]
      let age: Nanoseconds = now.since(entry.since)
      let limit: Duration? = entry.step == .starting ? rules.startTimeout : rules.handoverTimeout
      let reportTime: Duration = limit ?? rules.handoverTimeout
      if age >= reportTime.asNanoseconds, !exchange(&entries.values[index].isReported, with: true) {
        due.append((entry.entity, .report(entry.step.notice(hasLimit: limit != nil), after: reportTime)))
      }
      let overdue: Nanoseconds? = limit.flatMap { age >= $0.asNanoseconds ? age - $0.asNanoseconds : nil }
      if isCutOff && age >= cutOffTime || overdue != nil && entry.step != .draining {
        due.append((entry.entity, entry.step == .draining ? .cancelCalls : .cancel))
      }
      if overdue ?? 0 >= RoleRules.cancelledTime.asNanoseconds { due.append((entry.entity, .abandon)) }
    }
    return due
  }
}

extension EntityDelays.Step {
  fileprivate func notice(hasLimit: Bool) -> Notice.Kind {
    switch self {
    case .starting: hasLimit ? .startTimedOut : .slowStart
    case .draining: .callOutlastsStop
    case .ending: .slowStop
    }
  }
}

extension Notice.Kind {
  /// The entity `name` has not finished starting after `amount`, and calls to it are waiting.
  ///
  /// Check what the closure that creates the entity is awaiting. Set `RoleRules.startTimeout` to cancel such
  /// starts.
  public static let slowStart: Notice.Kind = Notice.Kind("slowStart") { notice in
    """
    the entity \(notice.quotedName) has not started within \(notice.timeText), and calls to it are waiting: \
    check what its closure awaits, or set RoleRules.startTimeout to cancel slow starts
    """
  }

  /// The entity `name` did not start within `amount`, so the start was cancelled. Calls to the entity are
  /// retried.
  ///
  /// Check what its closure and its store are awaiting, or raise `startTimeout`.
  public static let startTimedOut: Notice.Kind = Notice.Kind("startTimedOut") { notice in
    """
    the start of the entity \(notice.quotedName) was cancelled after \(notice.timeText), and calls to it are \
    retried: check what its closure and its store await, or raise startTimeout
    """
  }

  /// A call to the entity `name` is still running `amount` after the entity was asked to stop, so its next
  /// instance may run at the same time.
  ///
  /// Make the calls shorter, or raise `handoverTimeout`.
  public static let callOutlastsStop: Notice.Kind = Notice.Kind("callOutlastsStop") { notice in
    """
    a call to the entity \(notice.quotedName) is still running \(notice.timeText) after the entity was asked \
    to stop, so its next instance may run at the same time: make calls shorter, or raise handoverTimeout
    """
  }

  /// The entity `name` did not start, because its state could not be claimed in the store or loaded from it.
  ///
  /// Fix the error that the message names. The next call to the entity tries again.
  public static let claimFailed: Notice.Kind = Notice.Kind("claimFailed") { notice in
    """
    the entity \(notice.quotedName) did not start, because claiming its stored state failed with \
    \(notice.subject ?? ""): the next call tries again
    """
  }

  /// The store did not accept a save of the entity `name`, so the entity was stopped.
  ///
  /// Check the store if this repeats. The next call restarts the entity from its stored state.
  public static let saveFailed: Notice.Kind = Notice.Kind("saveFailed") { notice in
    """
    saving the entity \(notice.quotedName) failed with \(notice.subject ?? ""), so the entity was stopped: \
    the next call restarts it from the store
    """
  }

  /// The `run()` method of the entity `name` threw an error. It restarts after `amount`.
  ///
  /// If it keeps failing, fix the error that the message names.
  public static let runFailed: Notice.Kind = Notice.Kind("runFailed") { notice in
    """
    run() of the entity \(notice.quotedName) failed with \(notice.subject ?? ""), and restarts in \
    \(notice.timeText)
    """
  }
}
