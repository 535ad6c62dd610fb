// Reports typed messages that their reader cannot decode.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The decoding failures of the types that one node reads. The program's types bound its memory.
final class MessageTypes: Sendable {
  private struct State {
    /// By tag, the failures so far, and the earliest time of the next notice.
    var failures: [String: (count: Int, quietUntil: Instant)] = [:]
  }

  /// The least time between two notices about one tag. Chosen here: a deploy gives a few lines.
  private static let interval: Nanoseconds = 60_000_000_000

  private let notices: Feed<Notice>?
  private let state = Mutex(State())

  init(notices: Feed<Notice>?) { self.notices = notices }

  /// The messages that could not be decoded.
  var failureCount: UInt64 { state.withLock { UInt64($0.failures.values.reduce(0) { $0 + $1.count }) } }

  /// Counts a message that is skipped, and reports it.
  func didFail(tag: String, from sender: MemberID, _ error: any Error) {
    let now: Instant = MonotonicClock.now()
    let count: Int? = state.withLock { state in
      let (count, quietUntil): (Int, Instant) = state.failures[tag] ?? (0, now)
      state.failures[tag] = (count + 1, now < quietUntil ? quietUntil : now + Self.interval)
      return now < quietUntil ? nil : count + 1
    }
    guard let count else { return }
    var notice = Notice(.undecodable, name: tag, cause: "\(error)")
    (notice.member, notice.count) = (sender, count)
    notices?.send(notice)
  }
}

extension Notice.Kind {
  /// A message from `member` with the type tag `name` could not be decoded, and was skipped. This typically
  /// happens during a deploy that changes the type. `count` is the total for that tag, and each tag is
  /// reported at most once a minute.
  ///
  /// Make new fields optional, and deploy a new enum case to every member before any member sends it.
  public static let undecodable: Notice.Kind = Notice.Kind("undecodable") { notice in
    """
    skipped a message with the tag \(notice.quotedName) from \(notice.member?.description ?? "a member") \
    that cannot be decoded, \(notice.count ?? 1) so far: \(notice.subject ?? "it is malformed"). Make new \
    fields optional, and deploy a new enum case everywhere before you send it
    """
  }
}
