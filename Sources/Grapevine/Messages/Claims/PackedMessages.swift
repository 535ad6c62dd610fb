// Copies of messages, back to back in one block: queueing one allocates nothing, and keeps no batch alive.

import GrapevineCore
import GrapevineTransport

/// A message for a reader that asked for its tag or topic.
struct ClaimedMessage: Sendable {
  var record: DeliveryBuffer.Record
  var topic: String?
  var bytes: [UInt8]
}

/// A queue of messages. The block holds the topic and the payload of each, as a `DeliveryBuffer` does.
struct PackedMessages {
  private var records: [DeliveryBuffer.Record] = []
  private var block: [UInt8] = []
  /// Where the oldest message is in these two.
  private var head: (record: Int, byte: Int) = (0, 0)
  /// Long payloads, which are copied only once.
  private var longs: FrontQueue<[UInt8]> = FrontQueue()
  /// The last payload. Its memory holds the next one, unless the reader has kept it.
  private var spare: [UInt8] = []
  /// The topic of all messages, if they have the same.
  private let sharedTopic: String?
  /// The bytes of all topics and payloads.
  private(set) var weight: Int = 0

  /// The longest payload in the block. Chosen here: copying more costs more than an allocation.
  private static var longest: Int { 4 << 10 }
  /// The capacity that an empty queue keeps. Chosen here: a few datagrams, since a server may have very many queues.
  private static var keptCapacity: Int { 16 << 10 }

  init(sharedTopic: String?) { self.sharedTopic = sharedTopic }

  var count: Int { records.count &- head.record }

  /// The memory that the messages occupy, including their records.
  var usedBytes: Int { weight &+ count &* MemoryLayout<DeliveryBuffer.Record>.stride }

  @inline(__always)
  private static func isApart(_ record: DeliveryBuffer.Record) -> Bool {
    record.length > longest || record.isLarge
  }

  /// Appends the messages at some indices of a buffer. Those in a row are copied together.
  mutating func append(_ indices: Range<Int>, of buffer: borrowing DeliveryBuffer) {
    if head.record > records.count / 2 {
      records.removeFirst(head.record)
      block.removeFirst(head.byte)
      head = (0, 0)
    }
    let (all, payloads) = buffer.contents
    records.append(contentsOf: UnsafeBufferPointer(start: all + indices.lowerBound, count: indices.count))
    var row: (start: Int, count: Int) = (0, 0)
    for index in indices {
      let record: DeliveryBuffer.Record = all[index]
      weight += Int(record.topicLength) + Int(record.length)
      if Self.isApart(record) {
        block.append(contentsOf: UnsafeBufferPointer(start: payloads + row.start, count: row.count))
        block.append(contentsOf: buffer.topic(index))
        longs.append(Array(buffer.payload(index)))
        row = (0, 0)
      } else {
        if row.count == 0 { row.start = Int(record.offset) - Int(record.topicLength) }
        row.count += Int(record.topicLength) + Int(record.length)
      }
    }
    block.append(contentsOf: UnsafeBufferPointer(start: payloads + row.start, count: row.count))
  }

  @inline(__always)
  mutating func popFirst() -> ClaimedMessage? {
    guard count > 0 else { return nil }
    let record: DeliveryBuffer.Record = records[head.record]
    let start: Int = head.byte &+ Int(record.topicLength)
    let topic: String? = sharedTopic != nil || start == head.byte ? sharedTopic : text(at: head.byte..<start)
    let end: Int = Self.isApart(record) ? start : start &+ Int(record.length)
    let bytes: [UInt8] = Self.isApart(record) ? longs.popFirst() ?? [] : copy(start..<end)
    (head, weight) = ((head.record &+ 1, end), weight &- Int(record.topicLength) &- bytes.count)
    if count == 0 { shrink() }
    return ClaimedMessage(record: record, topic: topic, bytes: bytes)
  }

  private func text(at range: Range<Int>) -> String { String(decoding: block[range], as: UTF8.self) }

  @inline(__always)
  private mutating func copy(_ range: Range<Int>) -> [UInt8] {
    if spare.count != range.count { spare = [UInt8](repeating: 0, count: range.count) }
    spare.withUnsafeMutableBytes { spare in
      block.withUnsafeBytes { spare.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[range])) }
    }
    return spare
  }

  private mutating func shrink() {
    let capacity: Int = block.capacity + records.capacity * MemoryLayout<DeliveryBuffer.Record>.stride
    records.removeAll(keepingCapacity: capacity <= Self.keptCapacity)
    block.removeAll(keepingCapacity: capacity <= Self.keptCapacity)
    (head, spare) = ((0, 0), [])
  }

  /// The ids of the reliable messages.
  var reliable: [MessageID] { records[head.record...].filter { $0.level == .reliable }.map { $0.id } }

  mutating func removeAll() { self = PackedMessages(sharedTopic: sharedTopic) }
}
