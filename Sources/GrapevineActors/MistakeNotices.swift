// Notices about mistakes in a program, which it would repeat with every look-up or watch.

import Grapevine
import Synchronization

/// Reports each mistake once.
final class MistakeNotices: Sendable {
  private let state: Mutex<(reported: [[String]], rate: LeakyBucket)> = Mutex(([], LeakyBucket()))

  /// The notices that are remembered, and given at once; the time between further notices. Chosen here: one change of a type explains many names.
  private static var limit: Int { 64 }
  private static var pause: Nanoseconds { 600_000_000_000 }

  func report(_ kind: Notice.Kind, name: String, to node: GossipNode) {
    let mistake: [String] = ["\(kind)", name]
    let isNew: Bool = state.withLock { state in
      guard !state.reported.contains(mistake),
        state.rate.pay(interval: Self.pause, burst: UInt64(Self.limit - 1), now: MonotonicClock.now())
      else { return false }
      state.reported = state.reported.suffix(Self.limit - 1) + [mistake]
      return true
    }
    guard isNew else { return }
    node.report(Notice(kind, name: name))
  }
}
