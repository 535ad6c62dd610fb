// The map of tuples, as applications use it.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// The cluster's replicated key-value map.
  public nonisolated var tuples: Tuples { Tuples(node: self) }
}

/// A replicated key-value map that every member can read and write. Each key-value pair is called a tuple.
///
/// Every member stores the whole map, so reads are local and immediate. Writes spread by gossip. If several
/// members write the same key, the highest version wins on every member, so all copies converge once writing
/// stops (eventual consistency). While the node is joining, reads and conditional writes wait until it has the
/// cluster's tuples.
///
/// The map does not use consensus. Two members may read different values at the same time, and an
/// acknowledged write is replaced if a write with a higher version arrives.
///
/// If `tuples` is nil in the core configuration, the map is disabled, and every write throws
/// `TupleError.disabled`. This value holds a strong reference to its node. The sequences that it returns do
/// not, and they finish when the node stops.
///
/// ## Topics
///
/// ### Conditions and versions
///
/// - ``TupleCondition``
/// - ``TupleVersion``
/// - ``TupleClock``
/// - ``TupleAcknowledgement``
///
/// ### Changes
///
/// - ``Mirror``
/// - ``TupleScope``
/// - ``TupleWatch``
/// - ``TupleNews``
/// - ``TupleChanges``
/// - ``TupleChange``
/// - ``TupleChangeKind``
///
/// ### Errors
///
/// - ``TupleError``
public struct Tuples: Sendable {
  let node: GossipNode

  /// Returns the tuple for a key from this node's copy of the map; nil if the key does not exist.
  public nonisolated(nonsending) func tuple(_ key: TupleKey) async -> Tuple? {
    await read { $0.tuple(at: key) }
  }

  /// Returns the tuple or tombstone for a key from this node's copy of the map; nil if neither exists.
  public nonisolated(nonsending) func stored(_ key: TupleKey) async -> StoredTuple? {
    await read { driver in key.bytes.withUnsafeBytes { driver.node.storedTuple(at: $0) } }
  }

  /// Returns the value of a key from this node's copy of the map; nil if the key does not exist.
  public nonisolated(nonsending) func value(_ key: TupleKey) async -> [UInt8]? { await tuple(key)?.value }

  /// Returns the value of a key as text; nil if the key does not exist or its value is not valid UTF-8.
  public nonisolated(nonsending) func text(_ key: TupleKey) async -> String? { await tuple(key)?.text }

  /// Decodes a value that was published with `encoding:`. Returns nil if the key does not exist.
  ///
  /// - Throws: `CodingFailure` if the value cannot be decoded as this type.
  public nonisolated(nonsending) func value<Value: Decodable>(
    _ key: TupleKey, as type: Value.Type
  ) async throws(CodingFailure) -> Value? {
    guard let tuple = await tuple(key) else { return nil }
    return try BinaryCoding.decode(type, from: tuple.value[...], context: node.coding)
  }

  /// Returns the tuples whose keys start with `prefix`, sorted by key. Without a prefix, it returns all
  /// tuples.
  public func all(prefix: TupleKey = "") async -> [Tuple] {
    await read { $0.node.tuples(prefix: prefix.bytes) }
  }

  /// The removals that this node still remembers; nil if there are none. They count towards the limits of the
  /// map.
  public var removals: TupleRemovals? { get async { await node.runIsolated { $0.driver.node.removals } } }

  /// Returns a consistent snapshot of this node's records for a backup, including tombstones, in the form
  /// that a store persists.
  ///
  /// The node cannot do anything else while it copies the records.
  public func records() async -> LoadedTuples { await read { $0.backup(of: $0.node.storedTuples) } }

  /// The number of tuples in this node's copy of the map.
  public var count: Int {
    get async { await read { $0.node.tupleCount } }
  }

  /// Reads the map on the node's thread, once it is complete.
  private nonisolated(nonsending) func read<Value: Sendable>(_ body: @Sendable (NodeDriver) -> Value) async
    -> Value
  {
    await node.waitForTuples()
    return await node.withClient { body($0.driver) }
  }

  /// Returns the current tuples, followed by all later changes.
  ///
  /// The sequence first yields each current tuple as `present`, sorted by key. It then yields `upToDate`
  /// once, and then changes. If you apply the elements to a dictionary, the dictionary mirrors this node's
  /// map from `upToDate` on. The sequence yields nothing until the node has joined and is ready.
  ///
  /// A newer change replaces an unread change to the same key. A slow reader therefore skips intermediate
  /// values but always receives the latest, and needs memory only for keys with unread changes. If a tuple
  /// appears and disappears before you read it, you receive only its disappearance.
  ///
  /// Each call returns a new sequence for one reader. It finishes when the node leaves or is deallocated.
  ///
  /// - Parameters:
  ///   - scope: The keys to watch.
  ///   - renewals: Whether to report writes that leave the value unchanged.
  public func watch(_ scope: TupleScope = .everything, renewals: Bool = false) async -> TupleWatch {
    await node.runIsolated { $0.watchTuples(scope, renewals: renewals) }
  }

  /// Future changes to tuples, as `watch(_:renewals:)` reports them after `upToDate`.
  ///
  /// Each access returns a new sequence for one reader. It covers every write that starts after the access.
  public var changes: TupleChanges {
    TupleChanges(subscription: node.client.tuples.subscribe(to: .everything, renewals: false, isWatch: false))
  }
}

/// A snapshot of tuples, followed by all later changes; see `Tuples.watch(_:renewals:)`.
public struct TupleWatch: AsyncSequence, Sendable {
  /// The element.
  public typealias Element = TupleNews
  let subscription: Subscription<TupleQueue>

  /// Creates an iterator. Two iterators of one sequence share its elements.
  public func makeAsyncIterator() -> Iterator { Iterator(subscription: subscription) }

  /// Returns queued entries, then waits for more.
  public struct Iterator: AsyncIteratorProtocol {
    let subscription: Subscription<TupleQueue>

    /// Returns the next element; nil at the end of the sequence or when the task is cancelled.
    public mutating func next() async -> TupleNews? { await next(isolation: #isolation) }

    /// Returns the next element; nil at the end of the sequence or when the task is cancelled.
    public mutating func next(isolation: isolated (any Actor)?) async -> TupleNews? {
      await subscription.queue.next()
    }

    /// Returns the next element if one is queued.
    package func takeQueued() -> TupleNews? { subscription.queue.take() }
  }
}

/// A sequence of changes to tuples; see `Tuples.changes`.
public struct TupleChanges: AsyncSequence, Sendable {
  /// The element.
  public typealias Element = TupleChange
  let subscription: Subscription<TupleQueue>

  /// Creates an iterator. Two iterators of one sequence share its elements.
  public func makeAsyncIterator() -> Iterator { Iterator(subscription: subscription) }

  /// Returns queued entries, then waits for more.
  public struct Iterator: AsyncIteratorProtocol {
    let subscription: Subscription<TupleQueue>

    /// Returns the next element; nil at the end of the sequence or when the task is cancelled.
    public mutating func next() async -> TupleChange? { await next(isolation: #isolation) }

    /// Returns the next element; nil at the end of the sequence or when the task is cancelled.
    public mutating func next(isolation: isolated (any Actor)?) async -> TupleChange? {
      while let news = await subscription.queue.next() {
        if case .changed(let change) = news { return change }
      }
      return nil
    }
  }
}
