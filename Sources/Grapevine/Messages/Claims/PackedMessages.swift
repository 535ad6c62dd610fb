// Copies of messages, back to back in one block: queueing one allocates nothing, and keeps no batch alive.

import GrapevineCore
import GrapevineTransport

/// The topic and the payload of one message, in a single allocation. The header is the capacity in bytes.
private final class MessageCopy: ManagedBuffer<Int, UInt8> {
  static func make(capacity: Int) -> MessageCopy {
    unsafeDowncast(create(minimumCapacity: capacity) { _ in capacity }, to: MessageCopy.self)
  }

  var start: UnsafeMutableRawPointer { withUnsafeMutablePointerToElements { UnsafeMutableRawPointer($0) } }
}

/// A queue of messages. The block holds the topic and the payload of each, as a `DeliveryBuffer` does.
struct PackedMessages {
  private var records: [DeliveryBuffer.Record] = []
  private var block: [UInt8] = []
  /// Where the oldest message is in these two.
  private var head: (record: Int, byte: Int) = (0, 0)
  /// Long messages, which are copied only once.
  private var longs: FrontQueue<MessageCopy> = FrontQueue()
  /// The last short message. Its memory holds the next one, unless the reader has kept it.
  private var spare: MessageCopy?
  /// The bytes of all topics and payloads.
  private(set) var weight: Int = 0

  /// The longest payload in the block. Chosen here: copying more costs more than an allocation.
  private static var longest: Int { 4 << 10 }
  /// The capacity that an empty queue keeps. Chosen here: a few datagrams, since a server may have very many queues.
  private static var keptCapacity: Int { 16 << 10 }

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
        let (topic, payload) = (buffer.topic(index), buffer.payload(index))
        let copy: MessageCopy = MessageCopy.make(capacity: topic.count + payload.count)
        UnsafeMutableRawBufferPointer(start: copy.start, count: topic.count).copyMemory(from: topic)
        UnsafeMutableRawBufferPointer(start: copy.start + topic.count, count: payload.count).copyMemory(
          from: payload)
        longs.append(copy)
        row = (0, 0)
      } else {
        if row.count == 0 { row.start = Int(record.offset) - Int(record.topicLength) }
        row.count += Int(record.topicLength) + Int(record.length)
      }
    }
    block.append(contentsOf: UnsafeBufferPointer(start: payloads + row.start, count: row.count))
  }

  @inline(__always)
  mutating func popFirst() -> Message? {
    guard count > 0 else { return nil }
    let record: DeliveryBuffer.Record = records[head.record]
    let length: Int = Int(record.topicLength) &+ Int(record.length)
    guard let copy = Self.isApart(record) ? longs.popFirst() : popShort(length) else { return nil }
    (head.record, weight) = (head.record &+ 1, weight &- length)
    if count == 0 { shrink() }
    let bytes = UnsafeRawBufferPointer(start: copy.start + Int(record.topicLength), count: Int(record.length))
    return Message(record, payload: Payload(owner: copy, bytes: bytes))
  }

  /// Moves the next bytes of the block into a copy.
  @inline(__always)
  private mutating func popShort(_ length: Int) -> MessageCopy? {
    if !isKnownUniquelyReferenced(&spare) || spare?.header ?? 0 < length {
      spare = MessageCopy.make(capacity: length)
    }
    block.withUnsafeBytes { [spare, start = head.byte] in
      UnsafeMutableRawBufferPointer(start: spare?.start, count: length)
        .copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[start..<start &+ length]))
    }
    head.byte &+= length
    return spare
  }

  private mutating func shrink() {
    let capacity: Int = block.capacity + records.capacity * MemoryLayout<DeliveryBuffer.Record>.stride
    records.removeAll(keepingCapacity: capacity <= Self.keptCapacity)
    block.removeAll(keepingCapacity: capacity <= Self.keptCapacity)
    (head, spare) = ((0, 0), nil)
  }

  /// The ids of the reliable messages.
  var reliable: [MessageID] { records[head.record...].filter { $0.level == .reliable }.map { $0.id } }

  mutating func removeAll() { self = PackedMessages() }
}
