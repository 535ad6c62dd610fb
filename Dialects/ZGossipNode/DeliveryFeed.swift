// Changes of tuples, from the node's thread to their readers.
//
// Readers share the batches. Each has a queue of bounded bytes: when one is full the node waits, but not for ever;
// then the oldest batches of that reader make room, and it is told how much it lost.
//
// The queue of the first reader exists from the start, like the pipe of CZMQ's actor. That reader takes the
// queue over, so no change is missed or repeated. Until then the node never waits for this queue.

import GrapevineTransport
import Synchronization

/// The readers: the node's thread tells, any thread subscribes.
final class DeliveryFeed: Sendable {
  private let readers = ReaderRegistry<DeliveryQueue>()
  /// The subscription of the first reader; nil once that reader has come.
  private let first: Mutex<Subscription<DeliveryQueue>?> = Mutex(nil)
  private let limit: Int
  /// Told, on a reader's thread, when a full queue has room again.
  private let onRoom: @Sendable () -> Void

  init(limit: Int, onRoom: @escaping @Sendable () -> Void) {
    self.limit = limit
    self.onRoom = onRoom
    first.withLock { $0 = register(hasReader: false) }
  }

  /// Whether anybody reads, or the first reader is still to come.
  var isRead: Bool { !readers.isEmpty }

  /// Whether a reader has not read as much as may wait for it.
  var isFull: Bool { isRead && readers.all.contains { $0.isFull } }

  /// Tells every reader.
  ///
  /// - Parameter mayDrop: Whether those that do not read may lose something: they were waited for.
  func tell(_ batch: ZGossipBatch, mayDrop: Bool) {
    for queue in readers.all { queue.put(batch, mayDrop: mayDrop) }
  }

  /// A new reader's subscription. The first begins at the start of the node, and later ones begin now.
  func subscribe() -> Subscription<DeliveryQueue> {
    guard let subscription = first.withLock({ $0.take() }) else { return subscribeFromNow() }
    subscription.queue.attachReader()
    return subscription
  }

  /// A subscription that begins now, and leaves the earlier changes to the first caller of `subscribe`.
  func subscribeFromNow() -> Subscription<DeliveryQueue> { register(hasReader: true) }

  /// Adds a queue, which ends at once when the feed has ended.
  private func register(hasReader: Bool) -> Subscription<DeliveryQueue> {
    let queue = DeliveryQueue(limit: limit, onRoom: onRoom)
    if hasReader { queue.attachReader() }
    let id = readers.add(queue)
    if id == nil { queue.finish() }
    return Subscription(queue) { [readers, onRoom] in
      if let id { readers.remove(id) }
      onRoom()
    }
  }

  /// Ends all sequences, after the waiting batches; from any thread.
  func finish() { for queue in readers.finish() { queue.finish() } }
}

/// The batches that wait for one reader.
final class DeliveryQueue: Sendable {
  private struct State: ~Copyable, WaitedFor {
    var batches = FrontQueue<ZGossipBatch>()
    var bytes = 0
    /// Changes dropped before the first batch.
    var lost: UInt64 = 0
    var waiters = Waiters<ZGossipBatch?>()
    var isFinished = false
    var hasReader: Bool = false

    /// Takes the oldest batch, with the number of changes lost before it; also tells whether the queue is no longer
    /// full.
    mutating func take(limit: Int) -> (batch: ZGossipBatch?, hasRoom: Bool) {
      let wasFull = bytes >= limit
      guard let batch = popFirst()?.after(losing: lost) else { return (nil, false) }
      lost = 0
      return (batch, wasFull && bytes < limit)
    }

    mutating func popFirst() -> ZGossipBatch? {
      let batch = batches.popFirst()
      bytes -= batch?.size ?? 0
      return batch
    }
  }

  private let state = Mutex(State())
  private let limit: Int
  private let onRoom: @Sendable () -> Void

  init(limit: Int, onRoom: @escaping @Sendable () -> Void) {
    self.limit = max(1, limit)
    self.onRoom = onRoom
  }

  /// Whether the node should wait for the reader.
  var isFull: Bool { state.withLock { $0.hasReader && $0.bytes >= limit } }

  /// Notes that the queue has a reader, for which the node waits from now on.
  func attachReader() { state.withLock { $0.hasReader = true } }

  /// Appends a batch. Beyond twice the limit, the oldest batches are dropped if `mayDrop` is set or there is
  /// no reader.
  func put(_ batch: ZGossipBatch, mayDrop: Bool) {
    let waiter = state.withLock { state -> UnsafeContinuation<ZGossipBatch?, Never>? in
      guard !state.isFinished else { return nil }
      if let waiter = state.waiters.takeFirst() { return waiter }
      state.batches.append(batch)
      state.bytes += batch.size
      while mayDrop || !state.hasReader, state.bytes > 2 * limit, state.batches.count > 1,
        let oldest = state.popFirst()
      {
        state.lost += oldest.lost + UInt64(oldest.count)
      }
      return nil
    }
    waiter?.resume(returning: batch)
  }

  /// Ends the queue. Readers still get the waiting batches, then nil.
  func finish() {
    let waiting = state.withLock { state in
      state.isFinished = true
      return state.waiters.takeAll()
    }
    for waiter in waiting { waiter.resume(returning: nil) }
  }

  /// Takes the oldest batch without waiting.
  private func take() -> ZGossipBatch? {
    let (batch, hasRoom) = state.withLock { $0.take(limit: limit) }
    if hasRoom { onRoom() }
    return batch
  }

  /// Gives back a batch that was taken and not used: it is the first to be taken again.
  private func putBack(_ batch: ZGossipBatch) {
    let waiter = state.withLock { state in
      let waiter = state.waiters.takeFirst()
      if waiter == nil {
        state.batches.putBack(batch)
        state.bytes += batch.size
      }
      return waiter
    }
    waiter?.resume(returning: batch)
  }

  /// Takes the oldest batch, or waits for one; nil at the end. A cancelled task gets nil and takes nothing.
  nonisolated(nonsending) func next() async -> ZGossipBatch? {
    if !Task.isCancelled, let batch = take() { return batch }
    var hasRoom = false
    let batch = await state.wait(cancelled: nil) { state in
      // One may have come since.
      let taken = state.take(limit: limit)
      hasRoom = taken.hasRoom
      if let batch = taken.batch { return .some(batch) }
      return state.isFinished ? .some(nil) : nil
    }
    if hasRoom { onRoom() }
    // The task may have been cancelled after the batch was handed to it.
    guard let batch, Task.isCancelled else { return batch }
    putBack(batch)
    return nil
  }
}

/// Changes of tuples, in batches. Each sequence is a reader of its own: see `ZGossipNode.deliveries`.
public struct ZGossipDeliveries: AsyncSequence, Sendable {
  /// Its element.
  public typealias Element = ZGossipBatch
  let subscription: Subscription<DeliveryQueue>

  /// Reads one after the other.
  public struct AsyncIterator: AsyncIteratorProtocol {
    let subscription: Subscription<DeliveryQueue>

    /// The next batch; nil when the node was closed or the task cancelled.
    public mutating func next() async -> ZGossipBatch? { await subscription.queue.next() }
  }

  /// Iterators of one sequence share it: each batch goes to one of them.
  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(subscription: subscription) }
}
