// Buffers changes of tuples for watchers and stores.

/// A caller-owned buffer of changes: records, and the bytes of their keys and values.
package struct ChangeBuffer: ~Copyable {
  /// One change.
  package struct Record: BitwiseCopyable, Sendable {
    /// The kind of change.
    package var kind: TupleChangeKind
    /// Whether the entry is a tombstone, without a value.
    package var isTombstone: Bool
    /// Whether it is bound to its writer's membership.
    package var isEphemeral: Bool
    /// Whether watchers of the key are notified, because the tuple that they see has changed.
    package var isTold: Bool
    /// Whether the store is updated. The record replaces an older one of the key. When `kind` is `forgotten`,
    /// the store removes the key, unless it has received a later change of it.
    package var isStored: Bool
    /// The version of the tuple, or of its removal.
    package var version: TupleVersion
    /// When the tuple expires, in milliseconds since 1970 (UTC); 0 when it does not.
    package var expiresAt: UInt64
    /// Milliseconds by which `version` and `expiresAt` are ahead of the neighbours' clocks, because this
    /// node's clock is fast. 0 for times that others accept unchanged.
    package var lead: UInt64 = 0
    /// A hash of the value that watchers saw before; 0 when they saw none, or `valueKey` is nil.
    package var replaced: UInt64 = 0
    /// Whether it is a tuple to set aside, with its value: the next change drops it for a removal of long ago.
    package var isDropped: Bool = false
    /// Whether it stands for a removed key, and changes nothing in the map.
    package var isRemovedKey: Bool = false
    /// The index in the table that a forgotten entry had.
    var place: UInt32 = 0
    var offset: Int
    var keyLength: Int
    var valueLength: Int
  }

  private let storage: FixedTable<UInt8>
  private let records: FixedTable<Record>
  private var bytesUsed = 0

  /// The number of changes in the buffer.
  package private(set) var count = 0
  /// Whether changes have a consumer. Without one, none are written.
  package internal(set) var isWanted = true
  /// The key for hashes of replaced values, for callers that must recognise these values; nil when no hashes are
  /// needed.
  package var valueKey: SecretKey?

  /// Creates a buffer; memory becomes resident as it is used.
  ///
  /// - Parameters:
  ///   - changes: The maximum number of changes.
  ///   - bytes: The maximum bytes of keys and values; no less than the longest key and value together.
  package init(changes: Int = 8_192, bytes: Int = 1 << 20) {
    records = FixedTable(count: changes)
    storage = FixedTable(count: bytes)
  }

  /// Whether changes with so many bytes of keys and values fit.
  @inline(__always)
  func hasRoom(for length: Int, changes: Int = 1) -> Bool {
    !isWanted || count &+ changes <= records.count && storage.count &- bytesUsed >= length
  }

  /// Returns the hash of a value, as records report it; 0 when no hashes are needed.
  package func hash(of value: UnsafeRawBufferPointer) -> UInt64 {
    guard let valueKey else { return 0 }
    var hash = SipHash(key: valueKey)
    hash.add(value)
    return max(1, hash.finish())
  }

  /// How full the buffer is: the greater share of its two limits, from 0 to 1.
  package var fill: Double {
    max(Double(count) / Double(records.count), Double(bytesUsed) / Double(storage.count))
  }

  /// Returns the change at `index`, which must be below `count`.
  package func record(_ index: Int) -> Record {
    precondition(index < count, "change index out of range")
    return records[index]
  }

  /// Returns the key of the change at `index`; valid until the buffer changes.
  package func key(_ index: Int) -> UnsafeRawBufferPointer {
    let record = record(index)
    return UnsafeRawBufferPointer(start: storage.pointer(at: record.offset), count: record.keyLength)
  }

  /// Returns the new value of the change at `index`, empty when there is none; valid until the buffer
  /// changes.
  package func value(_ index: Int) -> UnsafeRawBufferPointer {
    let record = record(index)
    return UnsafeRawBufferPointer(
      start: storage.pointer(at: record.offset + record.keyLength), count: record.valueLength)
  }

  /// Removes all changes. Call it after handling them.
  package mutating func removeAll() {
    count = 0
    bytesUsed = 0
  }

  /// Appends a change; call only when `hasRoom(for:)` its key and value.
  mutating func append(_ record: Record, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
    guard isWanted else { return }
    precondition(hasRoom(for: key.count + value.count), "no room in the buffer of changes")
    var record = record
    record.offset = bytesUsed
    record.keyLength = key.count
    record.valueLength = value.count
    records[count] = record
    count += 1
    for part in [key, value] {
      guard let source = part.baseAddress else { continue }
      UnsafeMutableRawPointer(storage.pointer(at: bytesUsed)).copyMemory(from: source, byteCount: part.count)
      bytesUsed += part.count
    }
  }
}

extension ChangeBuffer.Record {
  /// The version that a store keeps. Others accept it after a restart with a correct clock.
  package var storedVersion: TupleVersion {
    TupleVersion(clock: TupleClock(bits: version.clock.bits - lead << 16), writer: version.writer)
  }

  /// When the tuple expires for a store, in milliseconds since 1970 (UTC); nil when it does not.
  package var storedExpiresAt: UInt64? { expiresAt == 0 ? nil : expiresAt - min(lead, expiresAt - 1) }
}
