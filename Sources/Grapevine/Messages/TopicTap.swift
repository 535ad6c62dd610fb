// A copy of all messages that have a topic, and of the losses among them, for a server on another thread.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// A queue from the node's thread to one reader. While it is full, the node waits as for any reader.
///
/// It leaves out history and possible repetitions.
package final class TopicTap: @unchecked Sendable {
  /// What the reader receives. `sentBy` is the latest time at which the messages can have been sent.
  package enum Item {
    /// The bytes are valid during the call. A late message follows one that belongs behind it.
    case message(
      payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, sentBy: Instant, isLate: Bool)
    case loss(sentBy: Instant)
  }

  /// The bytes of a large message, which are not copied.
  private enum Large {
    case delivered(Payload)
    case own([UInt8])
  }

  /// An item without its bytes. A loss has no topic.
  private struct Entry {
    var sentBy: Instant
    var topicLength: Int = 0
    /// Nil for a large message.
    var length: Int?
    var isLate: Bool = false
  }

  private struct Items {
    var entries: [Entry] = []
    /// The topic of each, and the payload of each that is not large.
    var bytes: [UInt8] = []
    var larges: FrontQueue<Large> = FrontQueue()
    var isFull: Bool = false
  }

  /// The most that is queued, besides one batch or large message. Chosen here: some milliseconds of a flood.
  private static let limit: (entries: Int, bytes: Int) = (8_192, 512 << 10)

  private let queued: Mutex<Items> = Mutex(Items())
  private let totals: ClaimTotals
  private let wake: @Sendable () -> Void
  /// The reader's items, and its position in them.
  @exclusivity(unchecked) private var taken: Items = Items()
  @exclusivity(unchecked) private var position: (entry: Int, byte: Int) = (0, 0)
  /// For the node's thread.
  @exclusivity(unchecked) private var order: PassedNumbers = PassedNumbers()
  private var notedEvents: Int = 0

  init(totals: ClaimTotals, wake: @escaping @Sendable () -> Void) {
    (self.totals, self.wake) = (totals, wake)
  }

  /// Passes items to `body` while a condition holds, and returns whether more may be left.
  package func read(while condition: () -> Bool, _ body: (Item) -> Void) -> Bool {
    if position.entry == taken.entries.count { refill() }
    let first: Int = position.entry
    while position.entry < taken.entries.count, condition() { readNext(body) }
    totals.countTapped(first - position.entry)
    return position.entry < taken.entries.count || queued.withLock { !$0.entries.isEmpty }
  }

  private func refill() {
    taken.entries.removeAll(keepingCapacity: true)
    taken.bytes.removeAll(keepingCapacity: true)
    position = (0, 0)
    queued.withLock { swap(&$0, &taken) }
    guard exchange(&taken.isFull, with: false) else { return }
    totals.countFull(-1)
    totals.wakeNode()
  }

  private func readNext(_ body: (Item) -> Void) {
    let entry: Entry = taken.entries[position.entry]
    let start: Int = position.byte + entry.topicLength
    position = (position.entry + 1, start + (entry.length ?? 0))
    guard entry.topicLength > 0 else { return body(.loss(sentBy: entry.sentBy)) }
    let large: Large? = entry.length == nil ? taken.larges.popFirst() : nil
    taken.bytes.withUnsafeBytes { bytes in
      func pass(_ payload: UnsafeRawBufferPointer) {
        let topic: UnsafeRawBufferPointer = UnsafeRawBufferPointer(
          rebasing: bytes[start - entry.topicLength..<start])
        body(.message(payload: payload, topic: topic, sentBy: entry.sentBy, isLate: entry.isLate))
      }
      switch large {
      case .delivered(let payload): payload.withUnsafeBytes(pass)
      case .own(let payload): payload.withUnsafeBytes(pass)
      case nil: pass(UnsafeRawBufferPointer(rebasing: bytes[start..<position.byte]))
      }
    }
  }

  /// Adds a message that this node has broadcast. Any thread may call it.
  package func append(own payload: [UInt8], topic: [UInt8]) {
    change { items in
      items.entries.append(Entry(sentBy: MonotonicClock.now(), topicLength: topic.count))
      items.bytes += topic
      items.larges.append(.own(payload))
    }
  }

  private func change(_ body: (inout Items) -> Void) {
    let isFirst: Bool = queued.withLock { items in
      let (count, wasFull): (Int, Bool) = (items.entries.count, items.isFull)
      body(&items)
      items.isFull =
        items.isFull || items.entries.count >= Self.limit.entries || items.bytes.count >= Self.limit.bytes
      totals.countTapped(items.entries.count - count)
      if items.isFull, !wasFull { totals.countFull(1) }
      return count == 0 && !items.entries.isEmpty
    }
    if isFirst { wake() }
  }
}

// The node's thread.
extension TopicTap {
  /// Adds the messages of a batch.
  ///
  /// - Parameter mayWait: Whether the node still waits for readers. If not, a full queue loses the messages.
  /// - Returns: Whether it has added all.
  func append(_ batch: DeliveryBatch, mayWait: Bool) -> Bool {
    let now: Instant = MonotonicClock.now()
    let (records, payloads) = batch.buffer.contents
    let skipped: DeliveryTraits = [.history, .repeated]
    var added: Int = 0
    change { items in
      guard mayWait || !items.isFull else { return Self.addLoss(sentBy: now, to: &items) }
      for index in 0..<batch.buffer.count {
        let record: DeliveryBuffer.Record = records[index]
        guard record.topicLength > 0, record.traits.isDisjoint(with: skipped) else { continue }
        added += 1
        items.entries.append(
          Entry(
            sentBy: record.sentAt.latest(at: now), topicLength: Int(record.topicLength),
            length: record.isLarge ? nil : Int(record.length),
            isLate: record.level == .reliable && order.isLate(record.id)))
        items.bytes.append(contentsOf: batch.buffer.topic(index))
        guard record.isLarge else {
          items.bytes.append(contentsOf: batch.buffer.payload(index))
          continue
        }
        items.larges.append(.delivered(Message(record, payloads: payloads, in: batch).payload))
        items.isFull = true
      }
    }
    return added == batch.buffer.count
  }

  /// Notes the events that are not reported yet. Call it before the messages of the same step are added.
  ///
  /// - Parameter areReported: Whether the events are removed after this call.
  func note(_ events: [Event], of node: inout Node, areReported: Bool) {
    defer { notedEvents = areReported ? 0 : events.count }
    for event in events.dropFirst(notedEvents) {
      if case .gap(let origin, _, let last, _) = event {
        didLose(sentBy: node.latestSending(of: last, by: origin, now: MonotonicClock.now()))
      } else if !order.note(event) {
        didLose(sentBy: MonotonicClock.now())
      }
    }
  }

  /// Reports that messages are lost.
  func didLose(sentBy: Instant) { change { Self.addLoss(sentBy: sentBy, to: &$0) } }

  private static func addLoss(sentBy: Instant, to items: inout Items) {
    guard let last = items.entries.last, last.topicLength == 0 else {
      return items.entries.append(Entry(sentBy: sentBy))
    }
    items.entries[items.entries.count - 1].sentBy = max(last.sentBy, sentBy)
  }
}

/// The messages that others have overtaken. Most never arrive, so an `orderGap` alone proves no disorder.
private struct PassedNumbers {
  /// The highest such number of each sender.
  private var numbers: [MemberID: UInt64] = [:]

  /// The most senders. Chosen here: as many as a node remembers by default.
  private static let limit: Int = 4_096

  /// Notes an `orderGap`, and returns false when that makes it forget the others.
  mutating func note(_ event: Event) -> Bool {
    guard case .orderGap(let origin, let sequence, let other, let missing) = event else { return true }
    let hasRoom: Bool = numbers.count < Self.limit
    if !hasRoom { numbers = [:] }
    // Of the passing message's own sender, the event may name only the first one that is missing. It names that message
    // itself when its content has not arrived.
    numbers[other] = max(numbers[other] ?? 0, other == origin ? max(missing, max(1, sequence) - 1) : missing)
    return hasRoom
  }

  func isLate(_ message: MessageID) -> Bool {
    !numbers.isEmpty && message.sequence <= numbers[message.origin] ?? 0
  }
}

extension GossipNode {
  /// Subscribes to every topic, and returns the queue of their messages. A node has one at most.
  ///
  /// - Parameter wake: Called when the queue is no longer empty; it must not block.
  package func tapTopics(wake: @escaping @Sendable () -> Void) throws(TopicError) -> TopicTap {
    for first in UInt8.min...UInt8.max {
      try [first].withRawBytes { prefix throws(TopicError) in
        try client.driver.node.retainTopic(prefix, isPrefix: true)
      }
    }
    let tap: TopicTap = TopicTap(totals: client.inbox.totals, wake: wake)
    client.tap = tap
    return tap
  }
}
