// Removed keys in stores that know only records.
//
// Each entry of the table is the tombstone of a key that names its index, such as `grapevine.removed.0a41f`. The version has
// the entry's date, and its word in place of the writer. So every store keeps them without knowing of them, and never
// has more of them than the table has entries.

extension RemovedKeys {
  private static var recordPrefix: StaticString { "grapevine.removed." }
  private static var recordDigits: Int { 5 }
  private static var recordKeyLength: Int { recordPrefix.utf8CodeUnitCount + recordDigits }

  /// Returns the entry that a store's record stands for, and its index; nil for the record of a tuple.
  static func entry(in stored: StoredTuple) -> (index: Int, entry: RemovedKey)? {
    let (key, version): ([UInt8], TupleVersion) = (stored.tuple.key, stored.tuple.version)
    guard stored.isTombstone, key.count == recordKeyLength,
      recordPrefix.withUTF8Buffer({ key.starts(with: $0) }),
      let index = Int(String(decoding: key.suffix(recordDigits), as: UTF8.self), radix: 16)
    else { return nil }
    let entry: RemovedKey = RemovedKey(word: version.writer.value, date: version.clock)
    return belongs(entry, at: index) ? (index, entry) : nil
  }

  /// The records of all entries.
  var records: [StoredTuple] {
    usedIndexes.map { (index: Int) -> StoredTuple in
      let key: [UInt8] = Self.withRecordKey(of: index) { Array($0) }
      return StoredTuple(Tuple(key: key, value: [], version: self[index].version), isTombstone: true)
    }
  }

  /// Appends the records of the entries that have changed, and returns whether all had room.
  mutating func reportChanged(into changes: inout ChangeBuffer) -> Bool {
    while hasChanged {
      guard changes.hasRoom(for: Self.recordKeyLength), let index = takeFirstChanged() else { return false }
      let change: ChangeBuffer.Record = ChangeBuffer.Record(
        kind: self[index].isFree ? .forgotten : .removed, isTombstone: true, isEphemeral: false,
        isTold: false,
        isStored: true, version: self[index].version, expiresAt: 0, isRemovedKey: true, offset: 0,
        keyLength: 0,
        valueLength: 0)
      Self.withRecordKey(of: index) {
        changes.append(change, key: $0, value: UnsafeRawBufferPointer(start: nil, count: 0))
      }
    }
    return true
  }

  private static func withRecordKey<Result>(of index: Int, _ body: (UnsafeRawBufferPointer) -> Result)
    -> Result
  {
    withUnsafeTemporaryAllocation(byteCount: recordKeyLength, alignment: 1) { key in
      recordPrefix.withUTF8Buffer { key.copyMemory(from: UnsafeRawBufferPointer($0)) }
      for position in 0..<recordDigits {
        let digit: UInt8 = UInt8(index >> (4 * position) & 15)
        key[recordKeyLength - 1 - position] =
          digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
      }
      return body(UnsafeRawBufferPointer(key))
    }
  }
}

extension RemovedKey {
  fileprivate var version: TupleVersion { TupleVersion(clock: date, writer: MemberID(word)) }
}
