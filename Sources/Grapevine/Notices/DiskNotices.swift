// Notices about a disk that fails, and about its recovery.

import GrapevineCore
import GrapevineTransport
import Synchronization

extension Notice.Kind {
  /// This member cannot write to its disk, so a restart would lose the unsaved state. `name` contains the
  /// reason.
  ///
  /// Free disk space, or fix the error that the message names. The writes are retried automatically.
  public static let diskFailing: Notice.Kind = Notice.Kind("diskFailing") { notice in
    "this member cannot write to its disk, so a restart would lose unsaved state: \(notice.label)"
  }

  /// The disk accepts writes again after `diskFailing`, and all pending changes are saved.
  ///
  /// No action is needed.
  public static let diskWorking: Notice.Kind = Notice.Kind("diskWorking") { _ in
    "this member's disk works again, and all pending changes are saved"
  }
}

/// Reports when the first of a node's writers fails, and when the last of them recovers. Any thread may call
/// it.
final class DiskWatch: Sendable {
  fileprivate struct State {
    var failing: Set<ObjectIdentifier> = []
    var isTold = false
    /// The earliest time of the next report.
    var tellFrom = Instant()
  }

  /// The least time between two reported failures. Chosen here: a disk that is nearly full fails at every
  /// other write.
  static let pause: Nanoseconds = 60_000_000_000

  private let state = Mutex(State())
  private let tell: @Sendable (Notice) -> Void

  init(tell: @escaping @Sendable (Notice) -> Void) { self.tell = tell }

  /// Records the outcome of a writer's attempt: why it failed, or nil.
  func note(_ writer: ObjectIdentifier, _ fault: String?, now: Instant = MonotonicClock.now()) {
    let notice = state.withLock { state in
      guard let fault else { return state.succeed(writer) }
      return state.fail(writer, fault, now: now)
    }
    if let notice { tell(notice) }
  }
}

extension DiskWatch.State {
  mutating func fail(_ writer: ObjectIdentifier, _ fault: String, now: Instant) -> Notice? {
    failing.insert(writer)
    guard !isTold, now >= tellFrom else { return nil }
    isTold = true
    tellFrom = now + DiskWatch.pause
    return Notice(.diskFailing, name: fault)
  }

  mutating func succeed(_ writer: ObjectIdentifier) -> Notice? {
    guard failing.remove(writer) != nil, failing.isEmpty, isTold else { return nil }
    isTold = false
    return Notice(.diskWorking)
  }
}
