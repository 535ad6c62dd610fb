// A copy of the tuples under a prefix, which any thread reads without waiting for the node.

import GrapevineCore
import GrapevineTransport
import Synchronization

extension Tuples {
  /// Returns a self-updating view of the tuples whose keys start with `prefix`, which you read synchronously.
  ///
  /// Like other reads, this method waits while the node is joining, so the mirror is complete when you receive
  /// it. If the node does not join or the task is cancelled, the mirror is stale until the node is ready.
  public func mirror(_ prefix: TupleKey = "") async -> Mirror {
    await node.waitForTuples()
    return await node.runIsolated { $0.mirrorTuples(prefix) }
  }

  /// A self-updating view of the tuples under a prefix. You look up keys without the prefix.
  ///
  /// Any thread can read a mirror without `await`. The node updates the mirror before `publish` or `remove`
  /// returns, and before a watch reports the change. Expired tuples disappear even after the node has stopped.
  ///
  /// A mirror holds a copy of its tuples, and does not keep its node alive. To stop the updates, release it.
  public final class Mirror: Sendable {
    private let subscription: Subscription<MirroredTuples>
    private let feed: TupleFeed

    init(_ subscription: Subscription<MirroredTuples>, of feed: TupleFeed) {
      (self.subscription, self.feed) = (subscription, feed)
    }

    /// Whether the node knows that changes may be missing. A stale mirror retains its tuples.
    ///
    /// It is true while the node is not ready, cannot reach any other member, catches up after that, refuses
    /// tuples that exceed its limits or has a wrong clock, and once the node has left. The node needs a few
    /// seconds to detect a lost connection. Even if the mirror is not stale, writes from other members may be in
    /// transit, or on the other side of a partition.
    public var isStale: Bool { !feed.isCurrent }

    /// Returns the tuple for a key without the mirror's prefix; nil if the key does not exist.
    public subscript(key: TupleKey) -> Tuple? {
      subscription.queue.tuples.withLock { $0[key] }.flatMap { hasExpired($0) ? nil : $0 }
    }

    /// Returns the tuple for a key in a string variable, without the mirror's prefix.
    @_disfavoredOverload
    public subscript(key: some StringProtocol) -> Tuple? { self[TupleKey(key)] }

    /// A snapshot of the tuples, by their keys without the mirror's prefix.
    public var all: [TupleKey: Tuple] {
      subscription.queue.tuples.withLock { $0 }.filter { !hasExpired($0.value) }
    }

    /// Whether a tuple has expired since the node stopped. A running node removes expired tuples itself, by a
    /// clock that it corrects with the other members' clocks.
    private func hasExpired(_ tuple: Tuple) -> Bool {
      guard let expiresAt = tuple.expiresAt, feed.isFinished else { return false }
      return expiresAt <= WallClock.milliseconds()
    }
  }
}

/// The contents of a mirror. The node's thread writes them, and any thread reads them.
final class MirroredTuples: Sendable {
  private let prefixLength: Int
  fileprivate let tuples: Mutex<[TupleKey: Tuple]>

  init(_ present: [Tuple], prefixLength: Int) {
    self.prefixLength = prefixLength
    let pairs: [(TupleKey, Tuple)] = present.map { (TupleKey(Array($0.key.dropFirst(prefixLength))), $0) }
    tuples = Mutex(Dictionary(uniqueKeysWithValues: pairs))
  }

  func apply(_ change: TupleChange) {
    let key: TupleKey = TupleKey(Array(change.tuple.key.dropFirst(prefixLength)))
    tuples.withLock { $0[key] = change.isPresent ? change.tuple : nil }
  }
}
