// The interface between a node and a store that keeps its tuples over a restart.

import GrapevineCore

/// A store that keeps the tuples of one node over a restart.
///
/// A node calls it on one thread of its own, one call at a time: first `load`, then any number of times
/// `save`, last `close`. Calls may block on the disk.
///
/// A store must keep tombstones as it does tuples, with their whole version. Those whose keys begin with `grapevine.removed.`
/// keep tuples removed after their own tombstones are released; there are at most 262,144 of them.
///
/// ## Topics
///
/// ### Content
///
/// - ``LoadedTuples``
/// - ``StoredTuple``
/// - ``TupleRecovery``
///
/// ### Trouble
///
/// - ``TupleStoreFindings``
/// - ``TupleStoreDamage``
/// - ``TupleStoreStatistics``
/// - ``TupleStoreError``
public protocol TupleStorage: AnyObject, Sendable {
  /// Opens the store and reads its tuples.
  ///
  /// - Throws: `TupleStoreError` when it cannot be used; then the node is not created, and nothing there has changed.
  func load() throws(TupleStoreError) -> LoadedTuples

  /// Writes a batch completely, or nothing of it. When this returns, the batch survives a crash of the program or the
  /// machine.
  ///
  /// - Parameters:
  ///   - tuples: Records to keep in place of earlier ones of the same keys; each key once.
  ///   - keys: Keys of records to delete; none of them among `tuples`.
  ///   - sharedAt: A time that `load` must return, from the last batch written.
  /// - Throws: `TupleStoreError` when it was not written; the node retries later, together with newer
  ///   changes.
  func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], sharedAt: TupleClock
  ) throws(TupleStoreError)

  /// Writes a batch as `save(_:forgetting:sharedAt:)` does, with all that `load` must return as
  /// `LoadedTuples.history`.
  ///
  /// By default a store keeps `sharedAt` alone. After an absence of three quarters of the horizon, its node then drops the tuples
  /// that the others lack.
  func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], history: TupleHistory
  ) throws(TupleStoreError)

  /// Closes the store. Called once, even when `load` threw.
  func close()
}

extension TupleStorage {
  /// Keeps `history.sharedAt` alone.
  public func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], history: TupleHistory
  ) throws(TupleStoreError) {
    try save(tuples, forgetting: keys, sharedAt: history.sharedAt)
  }
}

/// What a batch has besides its records.
package struct TupleRemains: Sendable {
  /// Pages of removed keys, in place of earlier ones of their numbers.
  package var removedKeys: [RemovedKeysPage] = []
  /// Tuples that the batch drops for removals of long ago, to be set aside.
  package var dropped: [StoredTuple] = []

  package init(removedKeys: [RemovedKeysPage] = [], dropped: [StoredTuple] = []) {
    (self.removedKeys, self.dropped) = (removedKeys, dropped)
  }
}

/// A store that keeps what removals leave, too.
package protocol RemovalStorage: TupleStorage {
  /// Opens the store as `load` does, and returns its records in `packed`.
  func loadPacked() throws(TupleStoreError) -> LoadedTuples

  /// Writes a batch as `save(_:forgetting:history:)` does.
  func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], history: TupleHistory, remains: TupleRemains
  ) throws(TupleStoreError)

  /// Closes the store as `close` does, and reports content that it could not write.
  func finish() throws(TupleStoreError)
}

/// The content of a store when a node starts.
public struct LoadedTuples: Sendable, Equatable {
  /// The records, in any order; each key once.
  public var tuples: [StoredTuple]
  /// The knowledge of removals.
  public var history: TupleHistory
  /// The damage of the store; nil when it is intact.
  public var damage: TupleStoreDamage?
  /// Further findings, such as damaged records.
  public var findings = TupleStoreFindings()
  /// The keys whose tombstones were released.
  package var removedKeys: [RemovedKeysPage] = []
  /// The records of `RemovalStorage.loadPacked`, in place of `tuples`.
  package var packed: PackedTuples = PackedTuples()

  /// Creates the content of a store; empty by default.
  public init(
    tuples: [StoredTuple] = [], sharedAt: TupleClock = TupleClock(bits: 0), damage: TupleStoreDamage? = nil
  ) {
    self.tuples = tuples
    history = TupleHistory(sharedAt: sharedAt)
    self.damage = damage
  }

  /// Up to when other members had all of them.
  public var sharedAt: TupleClock {
    get { history.sharedAt }
    set { history.sharedAt = newValue }
  }
}

/// Findings of a store when it was opened.
public struct TupleStoreFindings: Sendable, Equatable {
  /// Records that did not match their checksums and were skipped. Other members have them.
  public var damaged = 0
  /// The keys of some of them, as far as they can be read.
  public var damagedKeys: [[UInt8]] = []
  /// The version of the store's format, when it was an earlier one and was brought to the present one.
  public var upgradedFrom: Int?

  /// Creates empty findings.
  public init() {}
}

/// A store that was damaged, so that a new one was begun.
public struct TupleStoreDamage: Sendable, Equatable {
  /// The damage, in words.
  public var reason: String
  /// The name under which it is kept now, in the same directory.
  public var setAside: String

  /// Creates a report.
  public init(reason: String, setAside: String) {
    self.reason = reason
    self.setAside = setAside
  }
}

/// How loading the tuples of an earlier run ended.
public enum TupleRecovery: Sendable, Equatable {
  /// There were none: it is the first run, or the node has no store.
  case none
  /// They were read.
  ///
  /// - Parameters:
  ///   - tuples: Records that were accepted, including tombstones.
  ///   - refused: Records that were refused: expired, too old, or beyond the node's limits.
  case loaded(tuples: Int, refused: Int)
  /// The store was damaged, for this reason. It is now called `setAside`, in the same directory, and the node began
  /// with the tuples that could be read; the other members have the rest.
  case damaged(reason: String, setAside: String)
}
