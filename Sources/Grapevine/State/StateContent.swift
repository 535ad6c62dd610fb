// What one save writes.

/// The value and the alarm of a key.
package struct StateContent<Value: Sendable>: Sendable {
  package private(set) var value: Value
  package private(set) var alarm: AlarmTime?
  /// False before the first update, and after a deletion. The value is then the initial value.
  package private(set) var exists: Bool
  /// Whether an update has relied on the alarm since its ring began. The handler may have missed that update.
  private var isRenewed: Bool = false

  package init(_ stored: Value?, alarm: AlarmTime? = nil, initial: Value) {
    (value, self.alarm, exists) = (stored ?? initial, alarm, stored != nil)
  }

  package mutating func update<Output, Failure: Error>(
    _ change: (inout Value, inout AlarmTime?) throws(Failure) -> Output
  ) throws(Failure) -> Output {
    exists = true
    return try change(&value, &alarm)
  }

  package mutating func renewAlarm() { isRenewed = true }

  /// Returns the alarm if its whole millisecond has passed.
  package mutating func beginRing(now: AlarmTime) -> AlarmTime? {
    isRenewed = false
    return alarm.flatMap { $0 < now ? $0 : nil }
  }

  /// Clears an alarm whose handler has returned, unless an update has renewed it or set another time.
  package mutating func didRing(_ time: AlarmTime) { if alarm == time, !isRenewed { alarm = nil } }
}

extension StateContent where Value: Encodable {
  /// Returns the request that saves this content.
  package func request(claim: Int64, for store: any RowStore) throws -> RowRequest {
    .save(
      StateRow(claim: claim, value: exists ? try store.encode(value) : nil, alarm: alarm), keepsAlarm: false)
  }
}
