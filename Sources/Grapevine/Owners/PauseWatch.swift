// Detects that a node has not run for so long that others may have declared it failed.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The time of a node's next step, which any thread can compare with its clock.
final class PauseWatch: Sendable {
  private let due: Atomic<UInt64> = Atomic(.max)
  /// The shortest suspicion, less the period by which a pause may have begun before a step was due.
  private let limit: Nanoseconds

  init(_ rules: MembershipRules?) {
    limit = rules.map { $0.probeInterval.asNanoseconds &* UInt64(max(1, $0.suspicionFactor - 1)) } ?? .max
  }

  /// Records when the node is to run at the latest.
  func expect(_ instant: Instant) { due.store(instant.nanoseconds, ordering: .releasing) }

  /// Returns how late the node is, if that is too late.
  func pause(now: Instant) -> Nanoseconds? {
    let late: Nanoseconds = now.since(Instant(nanoseconds: due.load(ordering: .acquiring)))
    return late >= limit ? late : nil
  }
}

extension Notice.Kind {
  /// The node has not run for `amount`, so others may have declared it failed.
  public static let wasPaused: Notice.Kind = Notice.Kind("wasPaused") { notice in
    "this member has not run for \(notice.amountText), so others may have taken over its work: look for a stopped process, swapping "
      + "or a lack of processor time"
  }
}
