// Changes to be written to a store; of each key the newest one.

import GrapevineCore

/// Changes on their way to the disk, in memory bounded by the number of keys.
struct TupleBatch: Sendable {
  /// The change of a key's record.
  enum Fate: Sendable, Equatable {
    case keep(StoredTuple)
    case forget
  }

  private(set) var fates: [[UInt8]: Fate] = [:]
  private var pages: [Int: RemovedKeysPage] = [:]
  private var dropped: [[UInt8]: StoredTuple] = [:]

  var count: Int { fates.count }
  var isEmpty: Bool { fates.isEmpty && pages.isEmpty && dropped.isEmpty }
  var remains: TupleRemains { TupleRemains(removedKeys: Array(pages.values), dropped: Array(dropped.values)) }

  /// Records the change of a key, replacing an earlier one.
  mutating func note(_ fate: Fate, of key: [UInt8]) { fates[key] = fate }

  mutating func note(_ changed: [RemovedKeysPage]) { for page in changed { pages[page.number] = page } }

  mutating func setAside(_ tuple: Tuple) { dropped[tuple.key] = StoredTuple(tuple) }

  /// Adds newer changes. They replace earlier ones of the same keys.
  mutating func append(_ newer: TupleBatch) {
    guard !isEmpty else {
      self = newer
      return
    }
    fates.merge(newer.fates) { _, new in new }
    pages.merge(newer.pages) { _, new in new }
    dropped.merge(newer.dropped) { _, new in new }
  }

  /// Adds older changes, of keys that have no newer one.
  mutating func putBack(_ older: TupleBatch) {
    fates.merge(older.fates) { new, _ in new }
    pages.merge(older.pages) { new, _ in new }
    dropped.merge(older.dropped) { new, _ in new }
  }

  /// The records to keep, and the keys of those to forget.
  var parts: (tuples: [StoredTuple], forgotten: [[UInt8]]) {
    var tuples: [StoredTuple] = []
    var forgotten: [[UInt8]] = []
    tuples.reserveCapacity(fates.count)
    for (key, fate) in fates {
      switch fate {
      case .keep(let tuple): tuples.append(tuple)
      case .forget: forgotten.append(key)
      }
    }
    return (tuples, forgotten)
  }
}
