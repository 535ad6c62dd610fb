// A batch of delivered messages, shared by reference and never copied.

import GrapevineCore
import Synchronization

/// The readers' progress in a batch. One reader at a time updates it; any thread may read it.
@usableFromInline
struct ReadingProgress: ~Copyable {
  /// The index of the first unread message.
  @usableFromInline let next = Atomic<Int>(0)
  /// The index of the first message that was not handled yet: its reader has not asked for the one after it.
  @usableFromInline let handled = Atomic<Int>(0)
}

/// Messages that were delivered together; immutable once it left the node's thread.
///
/// Without runtime exclusivity checks, which cost as much as reading a message: the node's thread writes
/// while it is the only holder, readers only read.
@usableFromInline
final class DeliveryBatch: @unchecked Sendable {
  @exclusivity(unchecked) var buffer: DeliveryBuffer
  /// Whether the buffer holds fewer messages than usual, for slow readers.
  @exclusivity(unchecked) var isSmall = false
  /// Indices of messages that a reader of their tag or topic has claimed, ascending.
  @exclusivity(unchecked) var claimed: [Int] = []
  /// Whether a reader of `allMessages` has copies of the messages.
  @exclusivity(unchecked) var isCopied = false
  /// Whether it has copies of messages that wait for a reader. No observer shares it, so it may grow until it is read.
  @exclusivity(unchecked) private var isCollection: Bool = false
  /// How far readers are. It has an address of its own, so that a reader reaches it without counting references to the batch.
  let progress = UnsafeMutablePointer<ReadingProgress>.allocate(capacity: 1)

  init(messages: Int? = nil) {
    buffer = messages.map { DeliveryBuffer(messages: $0) } ?? DeliveryBuffer()
    isSmall = messages != nil
    progress.initialize(to: ReadingProgress())
  }

  deinit { progress.deallocate() }

  /// Returns the bytes of a large message.
  @usableFromInline
  func largePayload(_ record: DeliveryBuffer.Record) -> UnsafeRawBufferPointer {
    buffer.larges[Int(record.offset)].bytes
  }

  /// Whether each message has a topic.
  var hasOnlyTopics: Bool {
    let records: UnsafePointer<DeliveryBuffer.Record> = buffer.contents.records
    return (0..<buffer.count).allSatisfy { records[$0].topicLength > 0 }
  }

  /// The number of unread messages, including claimed ones.
  var unreadCount: Int { max(0, buffer.count - progress.pointee.next.load(ordering: .relaxed)) }

  /// Calls `body` with each unread message that no reader of a tag or topic has claimed.
  ///
  /// - Parameter atWork: Whether to include messages that a reader has received and not handled yet.
  func forEachUnread(atWork: Bool = false, _ body: (DeliveryBuffer.Record) -> Void) {
    let next = progress.pointee.next.load(ordering: .relaxed)
    let first: Int = atWork ? progress.pointee.handled.load(ordering: .relaxed) : next
    forEachUnclaimed(from: first) { body(buffer.record($0)) }
  }

  /// Withdraws the unread messages, and calls `body` with each.
  ///
  /// - Parameter atWork: Whether to include messages that a reader has received and not handled yet.
  func withdraw(atWork: Bool, _ body: (DeliveryBuffer.Record, _ wasRead: Bool) -> Void) {
    // The load must precede the exchange: after it, `ReadingPlace.confirm` marks the withdrawn messages as handled.
    let handled: Int = progress.pointee.handled.load(ordering: .acquiring)
    let next: Int = progress.pointee.next.exchange(buffer.count, ordering: .relaxed)
    forEachUnclaimed(from: atWork ? handled : next) { body(buffer.record($0), $0 < next) }
  }

  private func forEachUnclaimed(from first: Int, _ body: (Int) -> Void) {
    var claims = claimed[...]
    for index in min(first, buffer.count)..<buffer.count {
      claims = claims.drop { $0 < index }
      if claims.first != index { body(index) }
    }
  }

  func removeAll() {
    buffer.removeAll()
    progress.pointee.next.store(0, ordering: .relaxed)
    progress.pointee.handled.store(0, ordering: .relaxed)
    claimed.removeAll(keepingCapacity: true)
    (isCopied, isCollection) = (false, false)
  }
}

// Collecting messages for a reader that is late or stalled.
extension DeliveryBatch {
  /// The number of unread messages that no reader of a tag or topic has claimed.
  var unclaimedCount: Int {
    let first: Int = buffer.count - unreadCount
    return buffer.count - first - claimed.count { $0 >= first }
  }

  /// Whether a new batch is worth copying, because its unclaimed messages fill less than half of it. Large messages that a
  /// reader has had stay in their own batches, which are dropped sooner.
  var isSparse: Bool {
    let unclaimed: Int = buffer.count - claimed.count
    return unclaimed > 0 && 2 * buffer.fill * Double(unclaimed) < Double(buffer.count)
      && (!isCopied || buffer.larges.isEmpty)
  }

  func canCollect(_ later: DeliveryBatch) -> Bool {
    isCollection && isCopied == later.isCopied && unreadCount == buffer.count
      && buffer.hasRoom(forAllOf: later.buffer)
  }

  /// Appends the unclaimed messages of a later batch; call it only for an empty batch, or when it `canCollect` them.
  func collect(_ later: DeliveryBatch) {
    (isCollection, isCopied) = (true, later.isCopied)
    later.forEachUnclaimed(from: 0) { buffer.append($0, of: later.buffer) }
  }
}
