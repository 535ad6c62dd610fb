// The state of entities and jobs in memory.

import Synchronization

/// A store for tests, which the nodes of one process share. It encodes its values, as a database would.
public final class MemoryStateStore: StateStore {
  private let rows: Mutex<[StateKey: StateRow]> = Mutex([:])

  /// Creates an empty store.
  public init() {}

  /// Counts a new claim of a key, and returns it with the saved value.
  public func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) throws
    -> (claim: Int64, value: Value?)
  {
    let row: StateRow = run(.claim(first: 1), at: key)[0]
    return (row.claim, try row.value.map { try decode(type, from: $0) })
  }

  /// Replaces the value of a key, and returns false unless `claim` is its latest claim.
  public func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) throws -> Bool {
    !run(.save(StateRow(claim: claim, value: try encode(value)), keepsAlarm: true), at: key).isEmpty
  }
}

extension MemoryStateStore: RowStore {
  /// Returns a row without claiming it.
  package func row(at key: StateKey) -> StateRow? { rows.withLock { $0[key] } }

  package func run(_ request: RowRequest, at key: StateKey) -> [StateRow] {
    rows.withLock { rows in
      switch request {
      case .claim(let first):
        rows[key, default: StateRow(name: key.name, claim: first - 1)].claim += 1
      case .save(let new, let keepsAlarm):
        guard let old = rows[key], old.claim == new.claim else { return [] }
        rows[key] = StateRow(
          name: key.name, claim: new.claim, value: new.value, alarm: keepsAlarm ? old.alarm : new.alarm)
      case .remove(let claim):
        if let row = rows[key], row.claim == claim, row.isRemovable { rows[key] = nil }
      case .listDue(let from, let before):
        return Self.page(of: rows, from: key, from) { $0.alarm ?? before < before }
      case .listEmpty:
        return Self.page(of: rows, from: key, nil, where: \.isRemovable)
      }
      return rows[key].map { [$0] } ?? []
    }
  }

  private static func page(
    of rows: [StateKey: StateRow], from key: StateKey, _ alarm: AlarmTime?, where isListed: (StateRow) -> Bool
  ) -> [StateRow] {
    let first: StateRow = StateRow(name: key.name, claim: 0, alarm: alarm)
    let found: [StateRow] = rows.compactMap {
      isListed($1) && ExactKey($0.role) == ExactKey(key.role) && !$1.precedes(first) ? $1 : nil
    }
    return Array(found.sorted { $0.precedes($1) }.prefix(StateRow.pageSize))
  }
}

extension StateRow {
  fileprivate var isRemovable: Bool { value == nil && claim >= Self.leastRemovable }

  fileprivate func precedes(_ other: StateRow) -> Bool {
    if let alarm, let later = other.alarm, alarm != later { return alarm < later }
    return name.utf8.lexicographicallyPrecedes(other.name.utf8)
  }
}
