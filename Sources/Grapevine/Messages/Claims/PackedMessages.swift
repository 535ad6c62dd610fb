// Copies of messages, back to back in one block: queueing one allocates nothing, and keeps no batch alive.

import GrapevineCore
import GrapevineTransport

/// A message for a reader that asked for its tag or topic.
struct ClaimedMessage: Sendable {
  var record: DeliveryBuffer.Record
  var topic: String?
  var bytes: [UInt8]
}

/// A queue of messages. Each is its record, its topic and its payload.
struct PackedMessages {
  private var block: [UInt8] = []
  private var head: Int = 0
  /// Long payloads, which are copied only once.
  private var longs: FrontQueue<[UInt8]> = FrontQueue()
  /// The topic of all messages, if they have the same; it is not stored with them.
  private let sharedTopic: String?
  private(set) var count: Int = 0
  /// The bytes of all payloads.
  private(set) var weight: Int = 0

  /// The longest payload in the block. Chosen here: copying more costs more than an allocation.
  private static var longest: Int { 4 << 10 }
  /// The capacity that an empty queue keeps. Chosen here: a few datagrams, since a server may have very many queues.
  private static var keptCapacity: Int { 16 << 10 }
  private static var recordLength: Int { MemoryLayout<DeliveryBuffer.Record>.size }

  init(sharedTopic: String?) { self.sharedTopic = sharedTopic }

  /// Appends the messages at some indices of a buffer.
  mutating func append(_ indices: Range<Int>, of buffer: borrowing DeliveryBuffer) {
    if head > block.count / 2 {
      block.removeFirst(head)
      head = 0
    }
    for index in indices {
      append(buffer.record(index), topic: buffer.topic(index), payload: buffer.payload(index))
    }
  }

  @inline(__always)
  private mutating func append(
    _ record: DeliveryBuffer.Record, topic: UnsafeRawBufferPointer, payload: UnsafeRawBufferPointer
  ) {
    withUnsafeBytes(of: record) { block.append(contentsOf: $0.assumingMemoryBound(to: UInt8.self)) }
    if sharedTopic == nil { block.append(contentsOf: topic.assumingMemoryBound(to: UInt8.self)) }
    if payload.count > Self.longest {
      longs.append(Array(payload))
    } else {
      block.append(contentsOf: payload.assumingMemoryBound(to: UInt8.self))
    }
    count += 1
    weight += payload.count
  }

  /// Returns the record at an offset, and the ranges of its topic and payload.
  @inline(__always)
  private func entry(at offset: Int) -> (
    record: DeliveryBuffer.Record, topic: Range<Int>, payload: Range<Int>
  ) {
    let record: DeliveryBuffer.Record = block.withUnsafeBytes {
      $0.loadUnaligned(fromByteOffset: offset, as: DeliveryBuffer.Record.self)
    }
    let topic: Int = offset + Self.recordLength
    let payload: Int = topic + (sharedTopic == nil ? Int(record.topicLength) : 0)
    return (
      record, topic..<payload,
      payload..<payload + (Int(record.length) > Self.longest ? 0 : Int(record.length))
    )
  }

  mutating func popFirst() -> ClaimedMessage? {
    guard count > 0 else { return nil }
    let (record, topic, payload) = entry(at: head)
    let long: [UInt8]? = Int(record.length) > Self.longest ? longs.popFirst() : nil
    let message: ClaimedMessage = block.withUnsafeBufferPointer { bytes in
      ClaimedMessage(
        record: record,
        topic: topic.isEmpty
          ? sharedTopic : String(decoding: UnsafeBufferPointer(rebasing: bytes[topic]), as: UTF8.self),
        bytes: long ?? Array(UnsafeBufferPointer(rebasing: bytes[payload])))
    }
    (head, count, weight) = (payload.upperBound, count - 1, weight - message.bytes.count)
    if count == 0 {
      block.removeAll(keepingCapacity: block.capacity <= Self.keptCapacity)
      head = 0
    }
    return message
  }

  /// The ids of the reliable messages.
  var reliable: [MessageID] {
    var (names, offset): ([MessageID], Int) = ([], head)
    for _ in 0..<count {
      let (record, _, payload) = entry(at: offset)
      if record.level == .reliable { names.append(record.id) }
      offset = payload.upperBound
    }
    return names
  }

  mutating func removeAll() { self = PackedMessages(sharedTopic: sharedTopic) }
}
