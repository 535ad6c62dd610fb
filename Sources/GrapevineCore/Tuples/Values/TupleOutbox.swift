// Writes that wait for room in the system lane.
//
// The queue holds keys, not versions. A key that is rewritten while it waits is therefore broadcast once, with its latest
// value. A long value is copied when its turn comes, so that it is completed even if its key is rewritten meanwhile.
//
//   TUPLE   0x01  tuple  [offset(v)  bytes]        one broadcast for each piece of a long value

/// The writes that this node has applied but not broadcast yet.
struct TupleOutbox: ~Copyable {
  struct Entry: BitwiseCopyable {
    var place: UInt32
    /// The size of the tuple when it was queued.
    var bytes: UInt32
  }

  /// The record that is being broadcast, and how much of its value was sent.
  private struct Progress {
    var record: TupleRecord
    /// The hash of a version whose value needs several broadcasts.
    var apart: UInt64?
    var sent: Int = 0
  }

  /// The limits beyond which writers wait. They bound the time that a write spends here.
  private static var keyLimit: Int { 4_096 }
  private static var byteLimit: Int { 256 << 10 }

  private let queue: RequestRing<Entry>
  private var queued: BitTable
  private var bytes: Int = 0
  private var progress: Progress?
  /// The key and the value of `progress`.
  private let copy: FixedTable<UInt8>
  /// The encoded broadcast.
  private let scratch: FixedTable<UInt8>

  /// - Parameter payloadLimit: The size of the longest broadcast; 0 for a map that does not broadcast.
  init(_ rules: TupleRules, payloadLimit: Int) {
    let isUsed: Bool = payloadLimit > 0
    queue = RequestRing(links: 1, capacity: isUsed ? Self.keyLimit : 0)
    queued = BitTable(limit: rules.capacity)
    copy = FixedTable(rarelyWritten: isUsed ? TupleMap.keyLimit + rules.valueLimit : 0)
    scratch = FixedTable(count: payloadLimit)
  }

  static func bytes(_ rules: TupleRules, payloadLimit: Int) -> Int {
    RequestRing<Entry>.bytes(links: 1, capacity: keyLimit) + BitTable.bytes(limit: rules.capacity)
      + TupleMap.keyLimit + rules.valueLimit + payloadLimit
  }

  var isEmpty: Bool { queued.isEmpty && progress == nil }

  /// Whether the tuple at an index of the table waits here.
  func contains(_ place: Int) -> Bool { queued.contains(place) }

  /// Whether a write can be queued. `place` is nil for a new key.
  func hasRoom(for place: Int?) -> Bool {
    queued.count < Self.keyLimit && bytes < Self.byteLimit || place.map { contains($0) } ?? false
  }

  /// Queues a tuple, unless it waits already.
  mutating func add(_ place: Int, of table: borrowing TupleTable) {
    guard !contains(place) else { return }
    let size: Int = table[place].keyLength + table[place].valueLength
    queue.append(Entry(place: UInt32(place), bytes: UInt32(size)), on: 0)
    queued.insert(place)
    bytes += size
  }

  mutating func removeAll() {
    queue.removeAll(on: 0)
    queued.removeAll()
    (bytes, progress) = (0, nil)
  }
}

// Broadcasts.
extension TupleOutbox {
  /// Whether the value of a record does not fit into one broadcast.
  private func isLong(_ record: TupleRecord) -> Bool {
    SystemMessage.header + record.length(isApart: false) > scratch.count
  }

  /// Returns the broadcast of a write that need not be queued, because it is short and nothing waits before it.
  func message(bypassing record: TupleRecord, origin: UInt64) -> UnsafeRawBufferPointer? {
    isEmpty && !isLong(record) ? encode(Progress(record: record), origin: origin) : nil
  }

  /// Returns the next broadcast, which is valid until the next call; `didSend` passes it.
  mutating func next(in table: borrowing TupleTable, origin: UInt64) -> UnsafeRawBufferPointer? {
    while progress == nil, !queue.isEmpty(0) {
      let entry: Entry = queue[first: 0]
      let place: Int = Int(entry.place)
      queue.removeFirst(on: 0)
      queued.remove(place)
      bytes -= Int(entry.bytes)
      guard !table[place].isFree else { continue }
      var record: TupleRecord = table.record(place)
      (record.key, record.value) = (keep(record.key, at: 0), keep(record.value, at: TupleMap.keyLimit))
      progress = Progress(record: record, apart: isLong(record) ? table[place].hash : nil)
    }
    return progress.map { encode($0, origin: origin) }
  }

  mutating func didSend() {
    guard var next = progress else { return }
    let length: Int = pieceLength(of: next)
    next.sent += length
    progress = length > 0 && next.sent < next.record.value.count ? next : nil
  }

  private func keep(_ source: UnsafeRawBufferPointer, at offset: Int) -> UnsafeRawBufferPointer {
    let target = UnsafeMutableRawBufferPointer(start: copy.pointer(at: offset), count: source.count)
    target.copyMemory(from: source)
    return UnsafeRawBufferPointer(target)
  }

  /// Returns how much of a long value the next broadcast carries. With tiny datagrams and a long key this is 0, and
  /// receivers request the value.
  private func pieceLength(of progress: Progress) -> Int {
    guard progress.apart != nil else { return 0 }
    let room: Int = scratch.count - SystemMessage.header - progress.record.length(isApart: true) - 4
    let rest: Int = progress.record.value.count - progress.sent
    return rest <= room ? rest : max(0, room) / IncomingValues.unit * IncomingValues.unit
  }

  private func encode(_ progress: Progress, origin: UInt64) -> UnsafeRawBufferPointer {
    var writer = Writer(UnsafeMutableRawBufferPointer(start: scratch.pointer(at: 0), count: scratch.count))
    writer.write(UInt8(0))
    writer.write(SystemMessage.tuple)
    progress.record.write(to: &writer, origin: origin, apart: progress.apart)
    let length: Int = pieceLength(of: progress)
    if length > 0 {
      writer.writeVariable(UInt64(progress.sent))
      writer.write(
        UnsafeRawBufferPointer(rebasing: progress.record.value[progress.sent..<progress.sent + length]))
    }
    return writer.written(from: 0)
  }
}
