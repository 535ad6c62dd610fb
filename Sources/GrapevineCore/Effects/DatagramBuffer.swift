// Buffers outgoing datagrams for the driver.

/// A caller-owned buffer of encoded datagrams: one block of bytes, and each datagram's position and
/// destination.
///
/// The core fills it, and a driver sends the datagrams and empties it; neither allocates. Datagrams are
/// contiguous, so one system call can send a batch of equal-sized ones to one destination.
public struct DatagramBuffer: ~Copyable {
  /// One datagram of the buffer.
  public struct Record: BitwiseCopyable, Sendable {
    /// The offset of its first byte in the buffer.
    public var offset: Int
    /// Its length in bytes.
    public var length: Int
    /// The address to send it to.
    public var destination: Endpoint
  }

  private let storage: FixedTable<UInt8>
  private let records: FixedTable<Record>
  private var bytesUsed = 0

  /// The number of datagrams in the buffer.
  public private(set) var count = 0

  /// The maximum length of a datagram in this buffer, in bytes.
  public let datagramLimit: Int

  /// Creates a buffer for up to `datagrams` datagrams of up to `datagramLimit` bytes each.
  public init(datagrams: Int = 64, datagramLimit: Int = 1_200) {
    self.datagramLimit = datagramLimit
    storage = FixedTable(count: datagrams * datagramLimit)
    records = FixedTable(count: datagrams)
  }

  /// Whether one more datagram of any allowed length fits.
  public var hasRoom: Bool { count < records.count && storage.count - bytesUsed >= datagramLimit }

  /// Returns the datagram at `index`, which must be below `count`.
  public func record(_ index: Int) -> Record {
    precondition(index < count, "datagram index out of range")
    return records[index]
  }

  /// Returns the bytes of the datagram at `index`; valid until the buffer changes.
  public func bytes(_ index: Int) -> UnsafeRawBufferPointer {
    let record = record(index)
    return UnsafeRawBufferPointer(start: storage.pointer(at: record.offset), count: record.length)
  }

  /// Removes all datagrams.
  public mutating func removeAll() {
    count = 0
    bytesUsed = 0
  }

  /// The bytes that no datagram uses.
  package var freeBytes: Int { storage.count - bytesUsed }

  /// Returns the free bytes for the next datagram: `datagramLimit`, or up to a greater length. Call only when `hasRoom`.
  @inline(__always)
  package func nextDatagram(upTo length: Int = 0) -> UnsafeMutableRawBufferPointer {
    precondition(hasRoom, "no room in the datagram buffer")
    return UnsafeMutableRawBufferPointer(
      start: storage.pointer(at: bytesUsed), count: min(max(length, datagramLimit), freeBytes))
  }

  /// Appends the first `length` bytes of `nextDatagram()` as a datagram.
  package mutating func commit(length: Int, to destination: Endpoint) {
    precondition(hasRoom && length <= freeBytes, "no room in the datagram buffer")
    records[count] = Record(offset: bytesUsed, length: length, destination: destination)
    bytesUsed += length
    count += 1
  }
}

extension DatagramBuffer {
  /// Appends a datagram by copying it: for tests and for transports that carry foreign bytes.
  ///
  /// - Returns: False when there is no room or the datagram is longer than `datagramLimit`; nothing changed.
  @discardableResult
  public mutating func append(_ bytes: UnsafeRawBufferPointer, to destination: Endpoint) -> Bool {
    guard hasRoom, bytes.count <= datagramLimit else { return false }
    nextDatagram().copyMemory(from: bytes)
    commit(length: bytes.count, to: destination)
    return true
  }
}
