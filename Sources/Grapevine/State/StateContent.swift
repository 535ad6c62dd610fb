// What one save writes.

/// The value and the alarm of a key.
package struct StateContent<Value: Sendable>: Sendable {
  package private(set) var value: Value
  package private(set) var alarm: AlarmTime?
  /// False before the first update, and after a deletion. The value is then the initial value.
  package private(set) var exists: Bool
  /// Whether the alarm is the value's `dueAt`. Otherwise updates set the alarm.
  package let followsValue: Bool
  /// Whether the next save must read `dueAt`, which may take as long as the value is large.
  private var isAlarmOutdated: Bool = false
  /// Whether an update has relied on the alarm since its ring began. The handler may have missed that update.
  private var isRenewed: Bool = false
  /// Whether the handler has, since its ring began, changed a value that the alarm follows, or else updated the alarm.
  private(set) var isHandled: Bool = false

  package init(
    _ stored: Value?, alarm: AlarmTime? = nil, initial: Value,
    followsValue: Bool = AlarmValues.includes(Value.self)
  ) {
    (value, self.alarm, exists, self.followsValue) = (stored ?? initial, alarm, stored != nil, followsValue)
  }

  /// The alarm that belongs to the value. `alarm` differs before a save, and after the save of a program with another rule.
  package var dueAt: AlarmTime? { followsValue && exists ? AlarmValues.dueAt(of: value) : alarm }

  package mutating func update<Output, Failure: Error>(
    _ change: (inout Value, inout AlarmTime?) throws(Failure) -> Output
  ) throws(Failure) -> Output {
    (exists, isAlarmOutdated) = (true, true)
    return try change(&value, &alarm)
  }

  package mutating func delete(leaving initial: Value) {
    (value, alarm, exists, isRenewed, isHandled) = (initial, nil, false, false, followsValue)
  }

  package mutating func correctAlarm() { (alarm, isAlarmOutdated) = (dueAt, false) }
  package mutating func prepareSave() { if isAlarmOutdated { correctAlarm() } }
  mutating func renewAlarm() { isRenewed = true }
  mutating func didHandle() { isHandled = true }

  /// Returns the alarm if its whole millisecond has passed.
  package func alarm(before now: AlarmTime) -> AlarmTime? { alarm.flatMap { $0 < now ? $0 : nil } }

  /// Returns the alarm if it is due.
  package mutating func beginRing(now: AlarmTime) -> AlarmTime? {
    (isRenewed, isHandled) = (false, false)
    return alarm(before: now)
  }

  /// Clears an alarm whose handler has returned, unless an update has renewed it or set another time.
  ///
  /// - Returns: Whether the handler's own update had left the time that is now cleared.
  @discardableResult
  package mutating func didRing(_ time: AlarmTime) -> Bool {
    guard alarm == time, !isRenewed else { return false }
    alarm = nil
    return isHandled
  }
}

extension StateContent where Value: Encodable {
  /// Compares two values by their encoding. Values that have none count as different.
  func hasValue(of other: StateContent) -> Bool {
    (try? fingerprint() == other.fingerprint()) == true
  }

  private func fingerprint() throws -> Int {
    try BinaryCoding.encode(value).withUnsafeBytes { CBORView(bytes: $0).unorderedHash(at: 0).hash }
  }

  /// Returns the request that saves this content.
  package func request(claim: Int64, for store: any RowStore) throws -> RowRequest {
    .save(
      StateRow(claim: claim, value: exists ? try store.encode(value) : nil, alarm: alarm), keepsAlarm: false)
  }
}

extension CBORView {
  /// Hashes an item without the order of its arrays: equal sets, and dictionaries with other keys than texts, are encoded in any order.
  fileprivate func unorderedHash(at start: Int) -> (hash: Int, end: Int) {
    var hasher = Hasher()
    guard let head = content(at: start), head.major == .map || head.major == .array else {
      hasher.combine(bytes: slice(at: start, count: end(of: start) - start))
      return (hasher.finalize(), end(of: start))
    }
    var (sum, offset): (Int, Int) = (0, head.next)
    for _ in 0..<head.count * (head.major == .map ? 2 : 1) {
      let item: (hash: Int, end: Int) = unorderedHash(at: offset)
      if head.major == .map { hasher.combine(item.hash) } else { sum &+= item.hash }
      offset = item.end
    }
    hasher.combine(sum)
    return (hasher.finalize(), offset)
  }
}
