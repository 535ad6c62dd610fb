// The queue from a node's deliveries to a server on another thread.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The new messages of the server's topics, each once and in order, and the losses among them. While the queue is full, the node
/// waits as for any reader.
///
/// It leaves out history. Possible repetitions pass, since no subscriber outlasts a run.
package final class TopicTap: @unchecked Sendable {
  /// What the reader receives; the bytes are valid during the call. `sentBy` is the latest time at which the messages can have
  /// been sent.
  package enum Item {
    case message(payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, sentBy: Instant)
    /// The topic is nil when it is not known.
    case loss(topic: UnsafeRawBufferPointer?, sentBy: Instant)
  }

  /// An item without its bytes.
  private struct Entry {
    enum Kind { case copied, large, loss }

    var kind: Kind
    var sentBy: Instant
    var topicLength: Int
    var length: Int = 0
  }

  private struct Items {
    var entries: [Entry] = []
    /// The topic of each, and the payload of each that is not large.
    var bytes: [UInt8] = []
    var larges: FrontQueue<Payload> = FrontQueue()
    var isFull: Bool = false
  }

  /// The most that is queued, besides one batch or large message. Chosen here: some milliseconds of a flood.
  private static let limit: (entries: Int, bytes: Int) = (8_192, 512 << 10)

  private let queued: Mutex<Items> = Mutex(Items())
  private let added = Atomic<Int>(0)
  private let totals: ClaimTotals
  private let filter: TopicFilter
  private let wake: @Sendable (Int) -> Void
  /// The reader's items, and its position in them.
  @exclusivity(unchecked) private var taken: Items = Items()
  @exclusivity(unchecked) private var position: (entry: Int, byte: Int) = (0, 0)
  /// The number of items that were read, and of all so far.
  @exclusivity(unchecked) package private(set) var readCount: Int = 0
  package var count: Int { added.load(ordering: .acquiring) }

  init(totals: ClaimTotals, filter: TopicFilter, wake: @escaping @Sendable (Int) -> Void) {
    (self.totals, self.filter, self.wake) = (totals, filter, wake)
  }

  /// Passes items to `body` until it returns false, which leaves that item in the queue. Returns whether more may be left.
  package func read(_ body: (Item) -> Bool) -> Bool {
    if position.entry == taken.entries.count { refill() }
    let first: Int = position.entry
    while position.entry < taken.entries.count, readNext(body) {}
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

  private func readNext(_ body: (Item) -> Bool) -> Bool {
    let entry: Entry = taken.entries[position.entry]
    let start: Int = position.byte + entry.topicLength
    let large: Payload? = entry.kind == .large ? taken.larges.popFirst() : nil
    let isRead: Bool = taken.bytes.withUnsafeBytes { bytes in
      let topic = UnsafeRawBufferPointer(rebasing: bytes[position.byte..<start])
      guard entry.kind != .loss else {
        return body(.loss(topic: topic.isEmpty ? nil : topic, sentBy: entry.sentBy))
      }
      func pass(_ payload: UnsafeRawBufferPointer) -> Bool {
        body(.message(payload: payload, topic: topic, sentBy: entry.sentBy))
      }
      return large?.withUnsafeBytes(pass)
        ?? pass(UnsafeRawBufferPointer(rebasing: bytes[start..<start + entry.length]))
    }
    if isRead {
      (position, readCount) = ((position.entry + 1, start + entry.length), readCount + 1)
    } else if let large {
      taken.larges.putBack(large)
    }
    return isRead
  }

  private func change(_ body: (inout Items) -> Void) {
    let first: Int = queued.withLock { items in
      let (count, wasFull): (Int, Bool) = (items.entries.count, items.isFull)
      body(&items)
      items.isFull =
        items.isFull || items.entries.count >= Self.limit.entries || items.bytes.count >= Self.limit.bytes
      totals.countTapped(items.entries.count - count)
      added.wrappingAdd(items.entries.count - count, ordering: .releasing)
      if items.isFull, !wasFull { totals.countFull(1) }
      return count == 0 ? items.entries.count : 0
    }
    if first > 0 { wake(first) }
  }
}

// The node's thread.
extension TopicTap: DeliveryObserver {
  package func take(_ messages: DeliveredMessages) {
    guard messages.source != .served else { return }
    let (batch, now): (DeliveryBatch, Instant) = (messages.batch, MonotonicClock.now())
    let records: UnsafePointer<DeliveryBuffer.Record> = batch.buffer.contents.records
    change { items in
      let hasRoom: Bool = messages.mayWait || !items.isFull
      filter.forEachWanted(in: batch.buffer) { index in
        let record: DeliveryBuffer.Record = records[index]
        guard !record.traits.contains(.history) else { return }
        guard hasRoom else { return Self.addLoss(sentBy: now, to: &items) }
        let kind: Entry.Kind = record.isLarge ? .large : .copied
        items.entries.append(
          Entry(
            kind: kind, sentBy: messages.source == .own ? now : record.sentAt.latest(at: now),
            topicLength: Int(record.topicLength), length: kind == .copied ? Int(record.length) : 0))
        items.bytes.append(contentsOf: batch.buffer.topic(index))
        if kind == .copied { items.bytes.append(contentsOf: batch.buffer.payload(index)) }
        guard kind == .large else { return }
        items.larges.append(messages[index].payload)
        items.isFull = true
      }
    }
  }

  /// A message without a topic is not for the server, and neither is one that its sender has withdrawn.
  package func take(_ loss: GossipNode.MessageLoss) {
    guard loss.reason != .cancelled, loss.topic?.isEmpty != true else { return }
    change { items in
      guard let topic = loss.topic else { return Self.addLoss(sentBy: loss.sentBy, to: &items) }
      items.entries.append(Entry(kind: .loss, sentBy: loss.sentBy, topicLength: topic.count))
      items.bytes += topic
    }
  }

  /// Adds a loss in any topic. Those in a row become one.
  private static func addLoss(sentBy: Instant, to items: inout Items) {
    guard let last = items.entries.last, last.topicLength == 0 else {
      return items.entries.append(Entry(kind: .loss, sentBy: sentBy, topicLength: 0))
    }
    items.entries[items.entries.count - 1].sentBy = max(last.sentBy, sentBy)
  }
}

extension GossipNode {
  /// Subscribes to every topic, and returns the queue of the messages that pass a filter. A node has one at most.
  ///
  /// - Parameter wake: Called with the number of items when the queue is no longer empty; it must not block.
  package func tapTopics(_ filter: TopicFilter, wake: @escaping @Sendable (Int) -> Void) throws(TopicError)
    -> TopicTap
  {
    for first in UInt8.min...UInt8.max {
      try [first].withRawBytes { prefix throws(TopicError) in
        try client.driver.node.retainTopic(prefix, isPrefix: true)
      }
    }
    let tap: TopicTap = TopicTap(totals: client.inbox.totals, filter: filter, wake: wake)
    client.feed.add(tap: tap)
    client.hasTap = true
    return tap
  }

  /// Whether others than the server may have staged an ordered message that the tap lacks.
  package nonisolated var isTapBehind: Bool { outbox.hasOrdered.load(ordering: .relaxed) }

  /// Waits until the tap has the messages that are staged now.
  package nonisolated(nonsending) func fillTap() async throws {
    guard outbox.hasOrdered.exchange(false, ordering: .relaxed) else { return }
    try await flushStage()
  }
}
