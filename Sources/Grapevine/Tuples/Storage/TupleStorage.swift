// The interface between a node and a store that keeps its tuples over a restart.

import GrapevineCore

/// A store that persists one node's tuples across restarts.
///
/// Use `SQLiteTupleStorage` from `GrapevineStore`, or implement this protocol for another database. The node
/// calls the store on a dedicated thread, one call at a time: first `load`, then `save` any number of times,
/// and finally `close`. The calls may block on disk I/O.
///
/// A store must persist tombstones just like tuples, with their complete version. Tombstones whose keys start
/// with `grapevine.removed.` prevent removed tuples from reappearing after the tuples' own tombstones are
/// discarded. There are at most 262,144 such tombstones.
///
/// ## Topics
///
/// ### Content
///
/// - ``LoadedTuples``
/// - ``StoredTuple``
/// - ``TupleRecovery``
///
/// ### Errors and diagnostics
///
/// - ``TupleStoreFindings``
/// - ``TupleStoreDamage``
/// - ``TupleStoreStatistics``
/// - ``TupleStoreError``
public protocol TupleStorage: AnyObject, Sendable {
  /// Opens the store and reads its tuples.
  ///
  /// - Throws: `TupleStoreError` if the store is unusable. The store must then be unchanged, and the node is
  ///   not created.
  func load() throws(TupleStoreError) -> LoadedTuples

  /// Writes a batch atomically and durably. Once this method returns, the batch must survive a crash of the
  /// program or the machine.
  ///
  /// - Parameters:
  ///   - tuples: The records to store, replacing earlier records with the same keys. Each key occurs once.
  ///   - keys: The keys of the records to delete. None of these keys occurs in `tuples`.
  ///   - sharedAt: A timestamp to store with the batch. `load` must return the latest saved value.
  /// - Throws: `TupleStoreError` if the batch was not written. The node retries later, together with newer
  ///   changes.
  func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], sharedAt: TupleClock
  ) throws(TupleStoreError)

  /// Writes a batch like `save(_:forgetting:sharedAt:)`, with the history that `load` must return as
  /// `LoadedTuples.history`.
  ///
  /// The default implementation stores only `sharedAt`. With such a store, a node that was offline for three
  /// quarters of `TupleRules.horizon` drops any tuples that the other members are missing.
  func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], history: TupleHistory
  ) throws(TupleStoreError)

  /// Closes the store. Called once, even when `load` threw.
  func close()
}

extension TupleStorage {
  /// Stores the batch with only `history.sharedAt`.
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
  /// What the node knew about past removals.
  public var history: TupleHistory
  /// A report of corruption; nil if the store is intact.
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

  /// The time up to which other members had received all of these tuples.
  public var sharedAt: TupleClock {
    get { history.sharedAt }
    set { history.sharedAt = newValue }
  }
}

/// What a store found when it was opened.
public struct TupleStoreFindings: Sendable, Equatable {
  /// The number of records that were skipped because their checksums did not match. Other members have
  /// copies.
  public var damaged = 0
  /// The keys of some of the damaged records, where they are readable.
  public var damagedKeys: [[UInt8]] = []
  /// The store's previous format version, if the store was upgraded to the current format.
  public var upgradedFrom: Int?

  /// Creates empty findings.
  public init() {}
}

/// A report that a store was corrupted and has been replaced with a new store.
public struct TupleStoreDamage: Sendable, Equatable {
  /// A description of the corruption.
  public var reason: String
  /// The new name of the corrupted store, in the same directory.
  public var setAside: String

  /// Creates a report.
  public init(reason: String, setAside: String) {
    self.reason = reason
    self.setAside = setAside
  }
}

/// The result of loading tuples from the store at startup.
public enum TupleRecovery: Sendable, Equatable {
  /// There was nothing to load: the node is starting for the first time, or has no store.
  case none
  /// The tuples were loaded.
  ///
  /// - Parameters:
  ///   - tuples: The number of accepted records, including tombstones.
  ///   - refused: The number of records that were expired, too old, or beyond the node's limits.
  case loaded(tuples: Int, refused: Int)
  /// The store was corrupted, and has been renamed to `setAside` in the same directory. The node started with
  /// the readable tuples, and fetches the rest from other members.
  case damaged(reason: String, setAside: String)
}
