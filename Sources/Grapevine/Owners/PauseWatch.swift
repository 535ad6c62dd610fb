// Detects that a node has not run for so long that others may have declared it failed.

import GrapevineCore
import GrapevinePlatform
import Synchronization

/// The time of a node's next step, which any thread can compare with `PauseWatch.now()`.
final class PauseWatch: Sendable {
  private let due: Atomic<UInt64> = Atomic(.max)
  let limit: Nanoseconds

  init(_ rules: MembershipRules?) { limit = rules?.absenceLimit ?? .max }

  /// The limit with the default rules.
  static let usualLimit: Nanoseconds = PauseWatch(MembershipRules()).limit

  /// Reads a clock that also runs while the machine is suspended. See clock_gettime(2): `CLOCK_MONOTONIC` does that on
  /// Darwin, but not on Linux.
  static func now() -> Instant {
    var time: timespec = timespec()
    #if os(Linux)
      clock_gettime(CLOCK_BOOTTIME, &time)
    #else
      clock_gettime(CLOCK_MONOTONIC, &time)
    #endif
    return Instant(nanoseconds: UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec))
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
  /// The process was paused for `amount`, so other members may have declared it failed and taken over its
  /// entities and jobs.
  ///
  /// Look for a stopped process, a suspended machine, swapping or CPU starvation.
  public static let wasPaused: Notice.Kind = Notice.Kind("wasPaused") { notice in
    """
    this member was paused for \(notice.amountText), so other members may have taken over its work: look for \
    a stopped process, a suspended machine, swapping or CPU starvation
    """
  }
}
