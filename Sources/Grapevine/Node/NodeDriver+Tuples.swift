// Tuples, written to and read from the core on the thread that steps it.

import GrapevineCore
import GrapevineTransport

extension NodeDriver {
  /// Loads the tuples of the store into the node.
  func recallTuples() {
    let now = MonotonicClock.now()
    node.setTimeOfDay(milliseconds: WallClock.milliseconds(), now: now)
    effects.wantChanges(false)
    tupleKeeper?.recall(into: &node, effects: &effects, now: now)
  }

  /// Sets whether the application wants changes of tuples; the store may want them as well.
  func wantChanges(_ isWanted: Bool) { effects.wantChanges(isWanted || tupleKeeper != nil) }

  /// Passes new tuples to the store. Call it after each step, once the changes were handled.
  func keepTuples() {
    tupleKeeper?.note(node.takeRemovedKeys())
    tupleKeeper?.follow(effects.events, isReady: node.isReady)
    tupleKeeper?.advance(now: MonotonicClock.now(), history: node.tupleHistory)
  }

  /// Returns records with all else that a backup has.
  func backup(of records: [StoredTuple]) -> LoadedTuples {
    var backup: LoadedTuples = LoadedTuples(tuples: records)
    (backup.history, backup.removedKeys) = (node.tupleHistory, node.removedKeys)
    return backup
  }

  /// Returns the tuple of a key.
  func tuple(at key: TupleKey) -> Tuple? {
    key.bytes.withUnsafeBytes { node.tuple(at: $0) }
  }

  /// Writes a tuple.
  ///
  /// When the outbox is full, it is sent first.
  func publish(
    _ value: [UInt8], at key: TupleKey, lifetime: TupleLifetime, if condition: TupleCondition?
  ) throws(TupleError) -> TupleVersion {
    try write(at: key) { (key, now) throws(TupleError) -> TupleVersion in
      try value.withUnsafeBufferPointer { value throws(TupleError) -> TupleVersion in
        try node.publish(
          UnsafeRawBufferPointer(value), at: key, lifetime: lifetime, if: condition, now: now, into: &effects)
      }
    }
  }

  /// Removes a tuple; returns nil when there is none.
  ///
  /// When the outbox is full, it is sent first.
  func removeTuple(_ key: TupleKey, if condition: TupleCondition?) throws(TupleError) -> TupleVersion? {
    try write(at: key) { (key, now) throws(TupleError) -> TupleVersion? in
      try node.removeTuple(at: key, if: condition, now: now, into: &effects)
    }
  }

  /// Merges a version from outside of the cluster.
  ///
  /// When the outbox is full, it is sent first.
  func merge(_ stored: StoredTuple) throws(TupleError) -> Bool {
    try write(at: TupleKey(stored.tuple.key)) { _, now throws(TupleError) in
      try node.merge(stored, now: now, into: &effects)
    }
  }

  /// Performs a write. If there is no room, sends and retries once.
  func write<Version>(
    at key: TupleKey, _ write: (UnsafeRawBufferPointer, Instant) throws(TupleError) -> Version
  ) throws(TupleError) -> Version {
    let now = MonotonicClock.now()
    return try key.bytes.withUnsafeBufferPointer { bytes throws(TupleError) -> Version in
      do throws(TupleError) {
        return try write(UnsafeRawBufferPointer(bytes), now)
      } catch .wouldBlock where send(now: now) {
        return try write(UnsafeRawBufferPointer(bytes), now)
      }
    }
  }

  /// Handles the changes since the last call: records them for the store, and passes each to `tell`. That
  /// receives the key in the buffer, and a function that creates the change.
  func takeChanges(_ tell: (_ key: UnsafeRawBufferPointer, _ make: () -> TupleChange) -> Void) {
    let count = effects.changes.count
    guard count > 0 else { return }
    for index in 0..<count {
      let record = effects.changes.record(index)
      let key = effects.changes.key(index)
      // Made once at most, for the store and for all readers.
      var made: Tuple?
      let make = { () -> Tuple in
        if let made { return made }
        let tuple = Tuple(
          key: Array(key), value: Array(self.effects.changes.value(index)), version: record.version,
          expiresAt: record.expiresAt == 0 ? nil : record.expiresAt, isEphemeral: record.isEphemeral)
        made = tuple
        return tuple
      }
      if record.isDropped { tupleKeeper?.setAside(make()) }
      tupleKeeper?.note(
        record.kind, isStored: record.isStored, isTombstone: record.isTombstone,
        tuple: { make().stored(record) }, key: key)
      if record.isTold { tell(key) { TupleChange(kind: record.kind, tuple: make()) } }
    }
    effects.removeChanges()
  }
}

extension Tuple {
  /// Returns the tuple as a store keeps it.
  fileprivate func stored(_ change: ChangeBuffer.Record) -> Tuple {
    var tuple = self
    (tuple.version, tuple.expiresAt) = (change.storedVersion, change.storedExpiresAt)
    return tuple
  }
}
