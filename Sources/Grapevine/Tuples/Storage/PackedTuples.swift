// The records of a store on their way into a node.

import GrapevineCore

/// Records in consecutive bytes. They take less memory than in a node's map; as `StoredTuple`s, short ones take twice as much.
package struct PackedTuples: Sendable, Equatable {
  /// What precedes the key and the value of a record.
  private struct Head: BitwiseCopyable {
    var clock: UInt64
    var writer: UInt64
    var expiresAt: UInt64
    var valueLength: UInt32
    var keyLength: UInt32
    var traits: (isTombstone: Bool, isEphemeral: Bool, isTimed: Bool)
  }

  private var chunks: [[UInt8]] = []

  /// The bytes of a chunk. Chosen here: the C library gives so long blocks back to the system (mallopt(3)).
  private static var chunkBytes: Int { 1 << 20 }

  package init() {}

  package mutating func append(_ stored: StoredTuple) {
    let tuple: Tuple = stored.tuple
    let length: Int = MemoryLayout<Head>.size + tuple.key.count + tuple.value.count
    if chunks.last.map({ $0.count + length > $0.capacity }) ?? true {
      chunks.append([])
      chunks[chunks.count - 1].reserveCapacity(max(Self.chunkBytes, length))
    }
    let head: Head = Head(
      clock: tuple.version.clock.bits, writer: tuple.version.writer.value, expiresAt: tuple.expiresAt ?? 0,
      valueLength: UInt32(tuple.value.count), keyLength: UInt32(tuple.key.count),
      traits: (stored.isTombstone, tuple.isEphemeral, tuple.expiresAt != nil))
    withUnsafeBytes(of: head) { chunks[chunks.count - 1] += $0 }
    chunks[chunks.count - 1] += tuple.key
    chunks[chunks.count - 1] += tuple.value
  }

  /// Removes and returns the first records, and frees their memory; nil when none is left.
  package mutating func take() -> [StoredTuple]? {
    guard !chunks.isEmpty else { return nil }
    return chunks.removeFirst().withUnsafeBytes { bytes in
      var (records, offset): ([StoredTuple], Int) = ([], 0)
      while offset < bytes.count { records.append(Self.read(bytes, at: &offset)) }
      return records
    }
  }

  private static func read(_ bytes: UnsafeRawBufferPointer, at offset: inout Int) -> StoredTuple {
    let head: Head = bytes.loadUnaligned(fromByteOffset: offset, as: Head.self)
    let key: Int = offset + MemoryLayout<Head>.size
    let value: Int = key + Int(head.keyLength)
    offset = value + Int(head.valueLength)
    let tuple: Tuple = Tuple(
      key: Array(bytes[key..<value]), value: Array(bytes[value..<offset]),
      version: TupleVersion(clock: TupleClock(bits: head.clock), writer: MemberID(head.writer)),
      expiresAt: head.traits.isTimed ? head.expiresAt : nil, isEphemeral: head.traits.isEphemeral)
    return StoredTuple(tuple, isTombstone: head.traits.isTombstone)
  }
}
