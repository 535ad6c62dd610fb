// Whether tuples fit, known before they are written or loaded.

/// What tuples add to a map.
package struct TupleGrowth: Sendable, Equatable {
  /// The keys that the map lacks.
  package var keys: Int = 0
  /// The bytes of keys and values; negative when the new values are shorter.
  package var bytes: Int = 0

  package init(keys: Int = 0, bytes: Int = 0) { (self.keys, self.bytes) = (keys, bytes) }

  package static func += (sum: inout TupleGrowth, other: TupleGrowth) {
    (sum.keys, sum.bytes) = (sum.keys + other.keys, sum.bytes + other.bytes)
  }
}

extension TupleGrowth {
  /// What a record adds to a map that lacks its key, at a time of day in milliseconds since 1970.
  package init(_ stored: StoredTuple, at time: UInt64) {
    let isOver: Bool = stored.isTombstone || stored.tuple.expiresAt.map { $0 <= time } ?? false
    let units: Int =
      isOver ? TupleArena.units(key: stored.tuple.key.count, value: 0, isTimed: false) : stored.tuple.units
    self.init(keys: 1, bytes: units * TupleArena.unit)
  }

  /// Returns the least `memoryBudget` with which a node that has a store accepts these tuples.
  package func budget(with rules: TupleRules) -> Int {
    2 * (bytes + max(0, keys - 1) * TupleTable.entryBytes(capacity: rules.capacity))
  }
}

extension Tuple {
  fileprivate var units: Int {
    TupleArena.units(key: key.count, value: value.count, isTimed: expiresAt != nil)
  }
}

extension Node {
  /// Returns what writing a tuple would add to the map.
  package func growth(by tuple: Tuple) -> TupleGrowth {
    tuples.table.growthWithoutTombstones(
      units: tuple.units, at: tuple.key.withUnsafeBytes { tuples.table.find($0) })
  }

  /// Whether the map has room for so much at present.
  package func hasRoom(for growth: TupleGrowth) -> Bool { tuples.table.hasRoomWithoutTombstones(for: growth) }
}
