// Messages that have left the log, in the order in which they left it.
//
// The archive is a queue of segments. Each segment has its own index, so the memory of old messages goes back to the system as a whole.

/// A queue of messages that are found by origin and number.
struct MessageArchive {
  /// The fields of a message, which precede its payload in a segment.
  struct Record: BitwiseCopyable {
    var origin: UInt64
    var sequence: UInt64
    var sentAt: CoarseTime
    var length: UInt32
    /// The offset of the previous record in the same bucket, plus one; 0 for none.
    fileprivate var older: UInt32 = 0
    var hops: UInt8
    var isTagged: Bool

    init(_ entry: MessageLog.Entry, origin: UInt64) {
      (self.origin, sequence, sentAt) = (origin, entry.sequence, entry.sentAt)
      (length, hops, isTagged) = (entry.length, entry.hops, entry.isTagged)
    }
  }

  /// A record, its payload, and the index of its segment. The payload is valid until the archive changes.
  typealias Found = (record: Record, payload: UnsafeRawBufferPointer, segment: Int)

  /// The bytes that a message needs besides its payload.
  static var overhead: Int { MemoryLayout<Record>.stride }
  /// The bytes of a segment. Chosen here: four of the longest messages of a log, with their topics and dependencies.
  static var segmentBytes: Int { (1 << 20) + (16 << 10) }

  private var segments: [Segment] = []
  /// An empty segment. A steady flow reuses it, and maps no memory.
  private var spare: Segment?
  /// The segment in which a search begins.
  private var hint: Int = 0
  private(set) var count: Int = 0
  private(set) var payloadBytes: Int = 0
  /// The bytes of all records and payloads, and the unused ends of full segments.
  private(set) var bytes: Int = 0

  var isEmpty: Bool { count == 0 }
  var hasSpare: Bool { spare != nil }

  var oldest: Record? { segments.first.map { $0.record(at: $0.start) } }

  var oldestMessage: (record: Record, payload: UnsafeRawBufferPointer)? {
    segments.first.map { ($0.record(at: $0.start), $0.payload(at: $0.start)) }
  }

  /// Appends a message that is shorter than a segment, and returns whether the system had memory for it.
  mutating func append(_ record: Record, _ payload: UnsafeRawBufferPointer) -> Bool {
    let size: Int = Self.overhead &+ payload.count
    if segments.last.map({ $0.end &+ size > Self.segmentBytes }) ?? true {
      guard let segment = spare.take() ?? Segment() else { return false }
      if let last = segments.last { bytes += Self.segmentBytes - last.end }
      segments.append(segment)
    }
    segments[segments.count - 1].append(record, payload)
    (count, payloadBytes, bytes) = (count &+ 1, payloadBytes &+ payload.count, bytes &+ size)
    return true
  }

  mutating func removeOldest() {
    guard let segment = segments.first else { return }
    let length: Int = Int(segment.record(at: segment.start).length)
    segment.start &+= Self.overhead &+ length
    (count, payloadBytes, bytes) = (count &- 1, payloadBytes &- length, bytes &- Self.overhead &- length)
    guard segment.start == segment.end else { return }
    segments.removeFirst()
    if !segments.isEmpty { bytes -= Self.segmentBytes - segment.end }
    segment.removeAll()
    (spare, hint) = (segment, max(0, hint - 1))
  }

  /// Returns the memory of the empty segment to the system.
  mutating func releaseSpare() { spare = nil }

  /// Searches the segments in turn.
  ///
  /// - Parameter first: The segment to begin with; nil for that of `didFind`.
  func find(_ name: MessageName, from first: Int? = nil) -> Found? {
    for step in segments.indices {
      let index: Int = ((first ?? hint) + step) % segments.count
      guard let offset = segments[index].find(name) else { continue }
      return (segments[index].record(at: offset), segments[index].payload(at: offset), index)
    }
    return nil
  }

  /// Begins the next search where a message was found: neighbours request consecutive numbers.
  mutating func didFind(in segment: Int) { hint = segment }

  /// Calls `body` with each message until it returns false, and returns whether it never did.
  func forEach(newestFirst: Bool, _ body: (Record, UnsafeRawBufferPointer) -> Bool) -> Bool {
    for segment in newestFirst ? segments.reversed() : segments {
      var offsets: [Int] = segment.offsets
      if newestFirst { offsets.reverse() }
      guard offsets.allSatisfy({ body(segment.record(at: $0), segment.payload(at: $0)) }) else {
        return false
      }
    }
    return true
  }
}

/// Consecutive records with their payloads, and a hash table of their offsets.
private final class Segment {
  private let memory: LargeContent
  /// By bucket, the offset of the newest record plus one.
  private let buckets: FixedTable<UInt32> = FixedTable(count: Segment.bucketCount)
  /// The offsets of the oldest record and of the next one.
  @exclusivity(unchecked) var start: Int = 0
  @exclusivity(unchecked) private(set) var end: Int = 0

  /// Chosen here: a bucket has eight of the shortest messages, and the table adds a sixty-fourth to a segment.
  private static var bucketCount: Int { 4_096 }

  init?() {
    guard let memory = LargeContent(count: MessageArchive.segmentBytes) else { return nil }
    self.memory = memory
  }

  var offsets: [Int] {
    var (offsets, offset): ([Int], Int) = ([], start)
    while offset < end {
      offsets.append(offset)
      offset += MessageArchive.overhead + Int(record(at: offset).length)
    }
    return offsets
  }

  private func bucket(_ origin: UInt64, _ sequence: UInt64) -> Int {
    Int(truncatingIfNeeded: origin &+ sequence) & (Self.bucketCount &- 1)
  }

  func record(at offset: Int) -> MessageArchive.Record {
    memory.base.loadUnaligned(fromByteOffset: offset, as: MessageArchive.Record.self)
  }

  func payload(at offset: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: memory.base + offset + MessageArchive.overhead, count: Int(record(at: offset).length))
  }

  func append(_ new: MessageArchive.Record, _ payload: UnsafeRawBufferPointer) {
    var record: MessageArchive.Record = new
    let bucket: Int = bucket(record.origin, record.sequence)
    record.older = buckets[bucket]
    buckets[bucket] = UInt32(truncatingIfNeeded: end &+ 1)
    memory.base.storeBytes(of: record, toByteOffset: end, as: MessageArchive.Record.self)
    end &+= MessageArchive.overhead
    if let source = payload.baseAddress {
      (memory.base + end).copyMemory(from: source, byteCount: payload.count)
    }
    end &+= payload.count
  }

  func find(_ name: MessageName) -> Int? {
    var offset: Int = Int(buckets[bucket(name.origin, name.sequence)]) &- 1
    while offset >= start {
      let record: MessageArchive.Record = record(at: offset)
      if record.sequence == name.sequence, record.origin == name.origin { return offset }
      offset = Int(record.older) &- 1
    }
    return nil
  }

  func removeAll() {
    buckets.clear(0..<buckets.count)
    (start, end) = (0, 0)
  }
}
