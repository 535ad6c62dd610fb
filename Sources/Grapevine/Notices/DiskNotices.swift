// Notices about a disk that fails, and about its recovery.

import GrapevineCore
import GrapevineTransport
import Synchronization

extension Notice.Kind {
  /// The disk refuses this node's writes, which are retried. `name` has the reason.
  public static let diskFailing = Notice.Kind("diskFailing") { notice in
    "nothing is kept on this node's disk, and a restart would lose it: \(notice.label)"
  }

  /// The disk accepts writes again, and everything that waited is stored.
  public static let diskWorking = Notice.Kind("diskWorking") { _ in
    "this node's disk works again and has all that waited"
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
