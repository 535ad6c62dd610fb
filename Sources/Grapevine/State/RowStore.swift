// The shipped stores. Beyond `StateStore`, their rows have an alarm, and can be listed and removed.
//
// A claim must never repeat, also after the removal of its row. So a new row begins with a random number. Hosts of 0.5.0 begin with 1,
// and a row that such a host has created is never removed: the host could create the row again, and repeat its claims.

/// A row of a store. Each request says which fields it returns.
package struct StateRow: Sendable, Equatable {
  package var name: String
  package var claim: Int64
  /// Nil before the first save, and after a deletion. Such a row is *empty*, and has no alarm.
  package var value: [UInt8]?
  package var alarm: AlarmTime?

  /// The least claim of a row that may be removed. Chosen here: no key is claimed that often.
  package static var leastRemovable: Int64 { 1 << 40 }
  /// The rows of one list. Chosen here: half a megabyte with the longest keys.
  package static var pageSize: Int { 500 }

  package init(name: String = "", claim: Int64, value: [UInt8]? = nil, alarm: AlarmTime? = nil) {
    (self.name, self.claim, self.value, self.alarm) = (name, claim, value, alarm)
  }

  /// Draws the first claim of a row that may be removed.
  package static func drawClaim() -> Int64 { Int64.random(in: leastRemovable..<1 << 62) }
}

/// One atomic step of a store, about a key.
package enum RowRequest: Sendable {
  /// Counts a claim, which is `first` for a new row. Returns the claim, the value and the alarm.
  case claim(first: Int64)
  /// Replaces the value and, unless `keepsAlarm`, the alarm. Returns no row when the claim is not the latest.
  case save(StateRow, keepsAlarm: Bool)
  /// Removes the row if it is empty and removable, and the claim is the latest.
  case remove(claim: Int64)
  /// Returns a page of names and alarms of the key's role, sorted by alarm and name. The page begins at `from` and the key's name.
  case listDue(from: AlarmTime, before: AlarmTime)
  /// Returns a page of names and claims of the role's empty, removable rows, sorted by name. The page begins at the key's name.
  case listEmpty

  package var isList: Bool {
    switch self {
    case .claim, .save, .remove: false
    case .listDue, .listEmpty: true
    }
  }
}

/// A store of rows.
package protocol RowStore: StateStore {
  /// Runs a request, and returns once its change is durable.
  func run(_ request: RowRequest, at key: StateKey) async throws -> [StateRow]
  func encode<Value: Encodable>(_ value: Value) throws -> [UInt8]
  func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value
  /// Throws for an ordinary value that the store cannot hold, as NaN in JSON. Each update is checked, so that it fails alone.
  var valueCheck: ((any Encodable) throws -> Void)? { get }
  /// Returns whether a save that has failed with an error has certainly changed nothing.
  func isRejection(_ error: any Error) -> Bool
  /// The time that a server has spent on all lists of due alarms.
  var listTime: Duration { get }
  /// Why requests are waiting; nil when no cause is known.
  var delayCause: String? { get }
  /// Why no second host can share the store, and the remedy; nil when hosts can.
  var sharingFault: String? { get }
}

extension RowStore {
  package func encode<Value: Encodable>(_ value: Value) throws -> [UInt8] { try BinaryCoding.encode(value) }

  package func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value {
    try StateCoding.decode(type, from: bytes)
  }

  package func isRejection(_ error: any Error) -> Bool { error is CodingFailure }

  package var valueCheck: ((any Encodable) throws -> Void)? { nil }
  package var listTime: Duration { .zero }
  package var delayCause: String? { nil }
  package var sharingFault: String? { nil }

  /// Counts a claim, and returns its row.
  package func claimRow(_ key: StateKey, first: Int64) async throws -> StateRow {
    guard let row = try await run(.claim(first: first), at: key).first else {
      throw StateError(
        mayHaveCounted: false, cause: "the store did not record a claim: look for a trigger on its table")
    }
    return row
  }
}
