// A model of a correct store of tuples: committed changes survive a crash, others are lost.

import GrapevineCore

/// The content of a store.
package struct TupleStoreImage: Sendable, Equatable {
  /// Tuples, and memories of removals, by their keys.
  package var tuples: [[UInt8]: StoredTuple] = [:]
  /// The knowledge of removals at the last commit.
  package var history = TupleHistory()
  /// The pages of removed keys, by their numbers.
  var removedKeys: [Int: RemovedKeysPage] = [:]
  /// Up to when the tuples are known to others.
  package var sharedAt: TupleClock {
    get { history.sharedAt }
    set { history.sharedAt = newValue }
  }

  /// The values of the tuples that were not removed, by their keys.
  var values: [[UInt8]: [UInt8]] {
    tuples.filter { !$0.value.isTombstone }.mapValues(\.tuple.value)
  }

  /// Creates an empty image.
  package init() {}
}

/// The store of one process: changes wait until they are committed.
struct TupleStoreModel {
  /// The tuples on the disk.
  private(set) var image = TupleStoreImage()
  /// Uncommitted changes: the tuple to keep, or nil to forget the key.
  private var pending: [(key: [UInt8], stored: StoredTuple?)] = []

  /// The number of changes that a crash would lose.
  var pendingCount: Int { pending.count }

  /// Notes a change of the node.
  mutating func note(_ change: TupleObservation) {
    guard change.record.isStored else { return }
    let key = Array(change.key)
    guard change.record.kind != .forgotten else { return pending.append((key, nil)) }
    let tuple = Tuple(
      key: key, value: Array(change.value), version: change.record.storedVersion,
      expiresAt: change.record.storedExpiresAt,
      isEphemeral: change.record.isEphemeral)
    pending.append((key, StoredTuple(tuple, isTombstone: change.record.isTombstone)))
  }

  /// Writes all that was noted to the disk.
  mutating func commit(_ history: TupleHistory, removedKeys: [RemovedKeysPage] = []) {
    for page in removedKeys { image.removedKeys[page.number] = page }
    for change in pending { image.tuples[change.key] = change.stored }
    pending.removeAll(keepingCapacity: true)
    image.history = history
  }

  /// A program of 0.3.0 has written the store.
  mutating func rollBack() { image.history.isProven = false }

  /// A crash: uncommitted changes are gone.
  mutating func crash() { pending.removeAll() }
}
