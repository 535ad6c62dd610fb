// The recent messages of all streams, in the order in which they arrived.
//
// One log serves two purposes. It is the outbox: each link walks it at its own pace and pushes the messages that it
// has not pushed yet. And repairs are served from it. Nothing is copied between the two.

/// A bounded log of messages: a ring of entries and a ring of payload bytes.
struct MessageLog: ~Copyable {
  struct Entry: BitwiseCopyable {
    /// Where the payload begins, counted over all bytes ever written.
    var position: UInt64
    var sequence: UInt64
    /// The lower half of the index of an older entry in the same bucket.
    var older: UInt32
    /// The index of its stream.
    var stream: UInt32
    var sentAt: CoarseTime
    var length: UInt32
    /// The links that it is to be pushed on.
    var targets: SlotSet
    /// The hop count to send it with.
    var hops: UInt8
    var isTagged: Bool
  }

  static var ownSource: UInt8 { .max }

  private let entries: FixedTable<Entry>
  /// By bucket, the lower half of the index of the newest entry.
  private let buckets: FixedTable<UInt32>
  private let bytes: FixedTable<UInt8>
  private let mask: UInt64
  private let bytesMask: UInt64
  /// Where the next payload begins at the earliest.
  private(set) var bytesHead: UInt64 = 0
  /// Where the payload of the oldest entry begins.
  private var bytesTail: UInt64 = 0

  /// The index of the oldest entry; entries are numbered from 1.
  private(set) var tail: UInt64 = 1
  /// The index of the first entry that may still be needed: all neighbours have those before it.
  private(set) var needed: UInt64 = 1
  /// The index of the next entry.
  private(set) var head: UInt64 = 1

  /// Both sizes are powers of two.
  init(messages: Int, bytes: Int) {
    entries = FixedTable(count: messages)
    buckets = FixedTable(count: messages)
    self.bytes = FixedTable(count: bytes)
    mask = UInt64(messages - 1)
    bytesMask = UInt64(bytes - 1)
  }

  static func bytes(messages: Int, bytes: Int) -> Int {
    bytes + messages * (MemoryLayout<Entry>.stride + MemoryLayout<UInt32>.stride)
  }

  var isEmpty: Bool { head == tail }
  var messageCount: Int { entries.count }
  var byteCount: Int { bytes.count }

  /// The number of entries, the bytes of their payloads, and the bytes that they count with in `Configuration.keptBytes`.
  var count: Int { Int(truncatingIfNeeded: head &- tail) }
  var payloadBytes: Int { isEmpty ? 0 : Int(truncatingIfNeeded: bytesHead &- bytesTail) }
  var usedBytes: Int { payloadBytes &+ count &* MessageArchive.overhead }

  /// The mean length of the present messages; at least 1.
  var meanSize: UInt64 { isEmpty ? 1 : max(1, (bytesHead &- bytesTail) / (head &- tail)) }

  /// The mask keeps every index within the ring, so the table need not check it.
  subscript(index: UInt64) -> Entry {
    @inline(__always) _read { yield entries.pointer(at: Int(truncatingIfNeeded: index & mask)).pointee }
    @inline(__always) _modify { yield &entries.pointer(at: Int(truncatingIfNeeded: index & mask)).pointee }
  }

  /// Neighbouring messages and streams share pages: a hash that scattered them would make every page of the
  /// table resident with the first few messages.
  @inline(__always)
  private func bucket(_ stream: UInt32, _ sequence: UInt64) -> Int {
    Int(truncatingIfNeeded: (sequence &+ UInt64(stream) &* 8) & mask)
  }

  /// Where a payload of `length` bytes would begin: payloads do not wrap around the end of the ring.
  @inline(__always)
  private func start(_ length: Int) -> UInt64 {
    let size = bytesMask &+ 1
    let used = bytesHead & bytesMask
    return used &+ UInt64(truncatingIfNeeded: length) > size ? bytesHead &+ (size &- used) : bytesHead
  }

  /// Whether a message fits without evicting another.
  @inline(__always)
  func hasRoom(for length: Int) -> Bool {
    guard head &- tail <= mask else { return false }
    guard !isEmpty else { return length <= bytes.count }
    return start(length) &+ UInt64(truncatingIfNeeded: length) &- bytesTail <= bytesMask &+ 1
  }

  /// The bytes up to the end of the ring, where the next payloads can lie side by side.
  var bytesToEnd: Int { bytes.count - Int(truncatingIfNeeded: bytesHead & bytesMask) }

  /// The room in the log, in messages and bytes. Messages that no neighbour needs count as free.
  @inline(__always)
  var free: (messages: UInt64, bytes: UInt64) {
    let used = needed == head ? 0 : bytesHead &- self[needed].position
    return (mask &+ 1 &- (head &- needed), bytesMask &+ 1 &- used)
  }

  /// Forgets the oldest entry.
  @inline(__always)
  mutating func evict() {
    tail &+= 1
    needed = max(needed, tail)
    bytesTail = self[tail].position
  }

  /// Records that nobody needs the first of the needed entries.
  mutating func release() { needed &+= 1 }

  /// Records that all neighbours have the next entries: those of one stream that follow each other, up to a sequence number.
  ///
  /// - Parameter end: The index behind the last entry to look at, `head` at most.
  /// - Returns: How many these were, and the bytes of their payloads.
  mutating func release(of stream: Int, through sequence: UInt64, before end: UInt64)
    -> (messages: UInt32, bytes: UInt32)
  {
    let first = needed
    var bytes: UInt32 = 0
    while needed < end, Int(self[needed].stream) == stream, self[needed].sequence <= sequence {
      bytes &+= self[needed].length
      needed &+= 1
    }
    return (UInt32(truncatingIfNeeded: needed &- first), bytes)
  }

  /// Records that all entries may be needed again.
  mutating func needAll() { needed = tail }

  /// Makes the oldest entry the newest, to be pushed on `targets`. There is always room for it: no payload wraps around
  /// the end of the ring, so none begins between the end of the newest one and the start of this one.
  mutating func moveOldestToEnd(targets: SlotSet = []) {
    let entry = self[tail]
    evict()
    append(again: entry, targets: targets)
  }

  /// Appends a copy of the first needed entry; call only when there is room for it. The entry itself is released, and becomes
  /// number 0 of another stream.
  mutating func copyNeededToEnd(targets: SlotSet, leaving stream: UInt32) {
    let entry: Entry = self[needed]
    (self[needed].stream, self[needed].sequence, self[needed].targets) = (stream, 0, [])
    release()
    append(again: entry, targets: targets)
  }

  private mutating func append(again entry: Entry, targets: SlotSet) {
    append(
      stream: Int(entry.stream), sequence: entry.sequence, targets: targets, hops: entry.hops,
      isTagged: entry.isTagged, isFindable: true, sentAt: entry.sentAt, payload: payload(of: entry))
  }

  /// Appends a message; call only when `hasRoom(for:)` its payload.
  ///
  /// - Parameters:
  ///   - isFindable: Whether `find` is to find it. Best-effort messages are not looked for, and their
  ///     numbers, which may be any, could all fall into one bucket.
  ///   - rest: Further bytes of the payload.
  @inline(__always)
  mutating func append(
    stream: Int, sequence: UInt64, targets: SlotSet, hops: UInt8, isTagged: Bool,
    isFindable: Bool, sentAt: CoarseTime = CoarseTime(), payload: UnsafeRawBufferPointer,
    rest: UnsafeRawBufferPointer? = nil
  ) {
    let length = payload.count &+ (rest?.count ?? 0)
    let place = UInt32(truncatingIfNeeded: stream)
    let bucket = bucket(place, sequence)
    let position = start(length)
    self[head] = Entry(
      position: position, sequence: sequence, older: buckets[bucket], stream: place, sentAt: sentAt,
      length: UInt32(truncatingIfNeeded: length), targets: targets, hops: hops, isTagged: isTagged)
    if isFindable { buckets[bucket] = UInt32(truncatingIfNeeded: head) }
    if isEmpty { bytesTail = position }
    let to = UnsafeMutableRawPointer(bytes.pointer(at: Int(truncatingIfNeeded: position & bytesMask)))
    if let from = payload.baseAddress { to.copyMemory(from: from, byteCount: payload.count) }
    if let rest, let from = rest.baseAddress {
      (to + payload.count).copyMemory(from: from, byteCount: rest.count)
    }
    bytesHead = position &+ UInt64(truncatingIfNeeded: length)
    head &+= 1
  }

  /// The payload of an entry; valid until the log changes.
  @inline(__always)
  func payload(of entry: Entry) -> UnsafeRawBufferPointer {
    let start = bytes.pointer(at: Int(truncatingIfNeeded: entry.position & bytesMask))
    return UnsafeRawBufferPointer(start: start, count: Int(entry.length))
  }

  /// The index of a message, or nil when it is not in the log.
  func find(stream: Int, sequence: UInt64) -> UInt64? {
    let place = UInt32(truncatingIfNeeded: stream)
    var index = self.index(buckets[bucket(place, sequence)], before: head)
    // A bucket's chain runs from newer to older: all entries behind an evicted one were evicted before it.
    while index >= tail && index < head {
      let entry = self[index]
      if entry.stream == place && entry.sequence == sequence { return index }
      index = self.index(entry.older, before: index)
    }
    return nil
  }

  /// The last index before another one that has this lower half; 0 for none.
  private func index(_ half: UInt32, before later: UInt64) -> UInt64 {
    let distance = UInt64(UInt32(truncatingIfNeeded: later) &- half)
    return distance > 0 && distance < later ? later &- distance : 0
  }
}
