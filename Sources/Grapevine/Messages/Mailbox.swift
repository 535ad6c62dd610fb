// From the node's thread to the application's tasks.
//
// The node's thread appends whole batches. A task removes one when it has read the previous one, and is woken
// only when it waits. The queue is bounded: when it is full, the node stops receiving and its neighbours
// wait, so nothing is dropped silently. A queue without a reader never makes the node wait, so that
// the node still serves the cluster. Its producer must drop or refuse elements instead.

import GrapevineTransport
import Synchronization

/// A bounded queue between one producer and any number of consumers. Each element is delivered to one
/// consumer.
final class Mailbox<Element: Sendable>: Sendable {
  private struct State: ~Copyable, WaitedFor {
    var queue = FrontQueue<Element>()
    var waiters = Waiters<Element?>()
    var isFinished = false
    var readers = 0
    var wasRead = false
    /// The weight of all elements in the queue.
    var weight = 0
    /// Called when a full queue has room again.
    var onRoom: (@Sendable () -> Void)?
  }

  private let state = Mutex(State())
  private let limit: Int
  private let weightLimit: Int
  private let weigh: @Sendable (borrowing Element) -> Int

  /// Creates a mailbox.
  ///
  /// - Parameters:
  ///   - limit: The most elements that are queued.
  ///   - weightLimit: The most they weigh together; a single element may weigh more.
  ///   - weigh: The weight of an element.
  init(
    limit: Int, weightLimit: Int = .max, weigh: @escaping @Sendable (borrowing Element) -> Int = { _ in 0 }
  ) {
    self.limit = limit
    self.weightLimit = weightLimit
    self.weigh = weigh
  }

  /// Whether the producer must wait. A mailbox without a reader is never full.
  var isFull: Bool {
    state.withLock { isFull($0) && $0.readers > 0 }
  }

  /// Whether the queue has reached a limit, whether or not it has a reader.
  var isAtLimit: Bool { state.withLock { isFull($0) } }

  /// The number of queued elements, and their total weight.
  var load: (count: Int, weight: Int) { state.withLock { ($0.queue.count, $0.weight) } }

  private func isFull(_ state: borrowing State) -> Bool {
    state.queue.count >= limit || state.weight >= weightLimit
  }

  /// Sets a callback for when a full queue has room again; it runs on the consumer's thread.
  func setOnRoom(_ onRoom: @escaping @Sendable () -> Void) {
    state.withLock { $0.onRoom = onRoom }
  }

  /// Appends an element, and keeps no reference to it: its reader may be its only holder at once.
  ///
  /// - Returns: The element if the queue has ended.
  func push(_ element: consuming Element) -> Element? {
    var continuation: UnsafeContinuation<Element?, Never>?
    var refused: Element?
    var carried: Element? = consume element
    state.withLock { state in
      guard !state.isFinished else {
        refused = carried.take()
        return
      }
      continuation = state.waiters.takeFirst()
      guard continuation == nil else { return }
      guard let element = carried.take() else { return }
      state.weight += weigh(element)
      state.queue.append(element)
    }
    continuation?.resume(returning: carried.take())
    return refused
  }

  /// Removes and returns the oldest elements while there is no reader and the load is excessive; the newest stays.
  func dropOldest(while isExcessive: ((count: Int, weight: Int)) -> Bool) -> [Element] {
    state.withLock { state in
      var dropped: [Element] = []
      while state.readers == 0, state.queue.count > 1, isExcessive((state.queue.count, state.weight)),
        let element = pop(&state)
      {
        dropped.append(element)
      }
      return dropped
    }
  }

  /// Lets `extend` add to the newest queued element, and returns its result. No reader receives the element meanwhile.
  func extendNewest(_ extend: (Element) -> Bool) -> Bool {
    state.withLock { state in
      guard !state.isFinished, let newest = state.queue.waiting.last else { return false }
      let before: Int = weigh(newest)
      defer { state.weight += weigh(newest) - before }
      return extend(newest)
    }
  }

  /// Returns an unused element to the front of the queue.
  func putBack(_ element: Element) {
    let continuation = state.withLock { state -> UnsafeContinuation<Element?, Never>? in
      if let waiter = state.waiters.takeFirst() { return waiter }
      state.weight += weigh(element)
      state.queue.putBack(element)
      return nil
    }
    continuation?.resume(returning: element)
  }

  /// Ends the queue. Readers still receive the elements that are in it, then nil.
  func finish() {
    let waiting = state.withLock { state in
      state.isFinished = true
      state.onRoom = nil
      return state.waiters.takeAll()
    }
    for waiter in waiting { waiter.resume(returning: nil) }
  }

  /// Whether the queue is empty.
  var isEmpty: Bool { state.withLock { $0.queue.count == 0 } }

  /// The queued elements, oldest first.
  var waiting: [Element] { state.withLock { $0.queue.waiting } }

  /// Keeps only the queued elements for which `body` returns true. It does nothing while there is a reader, which may remove
  /// an element at any time.
  func filterUnread(_ body: (Element) -> Bool) {
    state.withLock { state in
      guard state.readers == 0 else { return }
      for _ in 0..<state.queue.count {
        guard let element = pop(&state), body(element) else { continue }
        state.weight += weigh(element)
        state.queue.append(element)
      }
    }
  }

  /// Whether there is a reader.
  var isRead: Bool { state.withLock { $0.readers > 0 } }

  /// Whether there has ever been a reader.
  var wasRead: Bool { state.withLock { $0.wasRead } }

  func addReader() {
    let onRoom = state.withLock { state in
      state.readers += 1
      state.wasRead = true
      return state.onRoom
    }
    onRoom?()
  }

  func removeReader() {
    let onRoom = state.withLock { state in
      state.readers -= 1
      return state.onRoom
    }
    onRoom?()
  }

  private func pop(_ state: inout State) -> Element? {
    guard let element = state.queue.popFirst() else { return nil }
    state.weight -= weigh(element)
    return element
  }

  /// Removes and returns the oldest element without waiting.
  func take() -> Element? {
    let (element, onRoom) = state.withLock { state -> (Element?, (@Sendable () -> Void)?) in
      let wasFull = isFull(state)
      return (pop(&state), wasFull ? state.onRoom : nil)
    }
    onRoom?()
    return element
  }

  /// Removes and returns the oldest element, waiting for one if necessary. Returns nil at the end. A
  /// cancelled task receives nil and removes nothing.
  nonisolated(nonsending) func next() async -> Element? {
    if !Task.isCancelled, let element = take() { return element }
    var onRoom: (@Sendable () -> Void)?
    let element = await state.wait(cancelled: nil) { state in
      // One may have arrived since.
      if isFull(state) { onRoom = state.onRoom }
      if let element = pop(&state) { return .some(element) }
      return state.isFinished ? .some(nil) : nil
    }
    onRoom?()
    // The task may have been cancelled after the element was handed to it.
    guard let element, Task.isCancelled else { return element }
    putBack(element)
    return nil
  }
}
