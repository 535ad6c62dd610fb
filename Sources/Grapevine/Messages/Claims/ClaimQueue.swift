// From the node's thread to the reader of a type or a topic.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The queues that have a reader and messages, so that the node's thread visits no idle one.
final class ClaimTotals: Sendable {
  private let full: Atomic<Int> = Atomic(0)
  fileprivate let overflowing: Atomic<Int> = Atomic(0)
  fileprivate let busy: Mutex<[ObjectIdentifier: ClaimQueue]> = Mutex([:])
  /// The items of a `TopicTap` that are not read.
  private let tapped: Atomic<Int> = Atomic(0)
  private let onRoom: Mutex<Callback?> = Mutex(nil)

  /// A bare closure in a `Mutex` would be wrapped in another thunk at each access, until the stack overflows (Swift 6.3).
  private struct Callback {
    let run: @Sendable () -> Void
  }

  var isAnyFull: Bool { full.load(ordering: .acquiring) > 0 }
  var isAnyOverflowing: Bool { overflowing.load(ordering: .acquiring) > 0 }
  var queues: [ClaimQueue] { busy.withLock { Array($0.values) } }
  var count: Int { queues.reduce(tapped.load(ordering: .relaxed)) { $0 + $1.count } }

  func countTapped(_ change: Int) { tapped.wrappingAdd(change, ordering: .relaxed) }

  /// Records that a queue has become full, or with -1 that it has room again.
  func countFull(_ change: Int) { full.wrappingAdd(change, ordering: .releasing) }

  func setOnRoom(_ body: (@Sendable () -> Void)?) { onRoom.withLock { $0 = body.map(Callback.init) } }

  /// Lets the node look at the queues again.
  func wakeNode() { onRoom.withLock { $0 }?.run() }
}

/// The messages of one claim. While it is full and has a reader, the node waits. Once the node has stopped waiting for
/// a stalled reader, the queue grows until it overflows.
@usableFromInline
final class ClaimQueue: Sendable {
  /// The lock guards it, and it keeps nothing of the buffers that it copies from.
  private struct State: ~Copyable, WaitedFor, @unchecked Sendable {
    var messages: PackedMessages = PackedMessages()
    var losses: QueuedLosses = QueuedLosses()
    /// They receive whether to look again.
    var waiters: Waiters<Bool> = Waiters()
    var isRead: Bool = false
    var isFinished: Bool = false
    /// Its share of the totals.
    var counted: (isBusy: Bool, isFull: Bool, isOverflowing: Bool) = (false, false, false)

    var isEmpty: Bool { messages.count == 0 && losses.isEmpty }
    var isFull: Bool { messages.count >= ClaimQueue.limit || messages.weight >= ClaimQueue.weightLimit }
  }

  /// The messages from which the queue is full. Chosen here.
  private static var limit: Int { 4_096 }
  /// The most bytes of these; a single message may be larger. Chosen here: as much as is queued for readers of all messages.
  private static var weightLimit: Int { 64 << 20 }

  let claim: Claim
  /// Receives the messages on the node's thread, in place of the queue.
  let handler: (@Sendable (Message) -> Void)?
  /// Where `ClaimIndex` has it. The lock of the inbox guards this.
  nonisolated(unsafe) var listIndex: Int = 0
  /// The `ClaimedReading`s that use it, guarded by the same lock.
  nonisolated(unsafe) var holders: Int = 0
  private let totals: ClaimTotals
  /// See `Inbox.byteLimit`.
  private let byteLimit: Int
  private let state: Mutex<State> = Mutex(State())

  init(
    _ claim: Claim, totals: ClaimTotals, byteLimit: Int = Inbox.defaultByteLimit,
    handler: (@Sendable (Message) -> Void)? = nil
  ) {
    (self.claim, self.totals, self.byteLimit, self.handler) = (claim, totals, byteLimit, handler)
  }

  var count: Int { state.withLock { $0.messages.count } }

  /// The ids of the reliable messages.
  var reliable: [MessageID] { state.withLock { $0.messages.reliable } }

  @inline(__always)
  private func isOverflowing(_ state: borrowing State) -> Bool {
    state.isFull && state.messages.usedBytes >= byteLimit
  }

  /// Updates the totals after a change, and returns whether that made room.
  @inline(__always)
  private func recount(_ state: inout State) -> Bool {
    let (before, now) = (
      state.counted,
      state.isRead ? (state.messages.count > 0, state.isFull, isOverflowing(state)) : (false, false, false)
    )
    state.counted = now
    if now.0 != before.isBusy { totals.busy.withLock { $0[ObjectIdentifier(self)] = now.0 ? self : nil } }
    if now.2 != before.isOverflowing { totals.overflowing.wrappingAdd(now.2 ? 1 : -1, ordering: .releasing) }
    guard now.1 != before.isFull else { return false }
    totals.countFull(now.1 ? 1 : -1)
    return before.isFull
  }

  /// Says whether the queue has a reader. Only then does the node wait for it.
  func setRead(_ isRead: Bool) {
    state.withLock { state in
      state.isRead = isRead
      _ = recount(&state)
    }
  }

  /// Appends the messages at some indices of a buffer.
  ///
  /// - Parameter missed: Records the messages for which there is no room. With nil, the queue grows beyond its limits.
  func append(_ indices: Range<Int>, of buffer: borrowing DeliveryBuffer, missed: inout MissedMessages?) {
    let waiter: UnsafeContinuation<Bool, Never>? = state.withLock { state in
      guard !state.isFinished else { return nil }
      if missed == nil {
        state.messages.append(indices, of: buffer)
      } else {
        for index in indices {
          if isOverflowing(state) {
            missed?.note(buffer.record(index))
            guard claim.includesLosses else { continue }
            state.losses.append(
              GossipNode.MessageLoss(reason: .unread, count: 1), behind: state.messages.count)
          } else {
            state.messages.append(index..<index + 1, of: buffer)
          }
        }
      }
      _ = recount(&state)
      return state.waiters.takeFirst()
    }
    waiter?.resume(returning: true)
  }

  /// Appends a loss, unless it is known to be in another topic.
  func append(_ loss: GossipNode.MessageLoss) {
    guard claim.topic == nil || loss.topic == nil || loss.topic == claim.topic else { return }
    state.withLock { state -> UnsafeContinuation<Bool, Never>? in
      guard !state.isFinished else { return nil }
      state.losses.append(loss, behind: state.messages.count)
      return state.waiters.takeFirst()
    }?.resume(returning: true)
  }

  /// The gap events that the reader has not handled.
  var unhandledGaps: [Event] { state.withLock { $0.losses.unhandledGaps } }

  /// Removes and returns the oldest message without waiting. A cancelled task receives nil.
  @usableFromInline
  func take() -> Message? { take { $0.messages.popFirst() } }

  @inline(__always)
  private func take<Element: Sendable>(_ pop: (inout State) -> Element?) -> Element? {
    guard !Task.isCancelled else { return nil }
    var (hasRoom, waiter): (Bool, UnsafeContinuation<Bool, Never>?) = (false, nil)
    let element: Element? = state.withLock { state in
      let element: Element? = pop(&state)
      hasRoom = recount(&state)
      // Several loops may share the queue.
      if !state.waiters.isEmpty, !state.isEmpty { waiter = state.waiters.takeFirst() }
      return element
    }
    waiter?.resume(returning: true)
    if hasRoom { totals.wakeNode() }
    return element
  }

  /// Waits for the oldest message, and removes it. Returns nil at the end. A cancelled task receives nil and removes nothing.
  @usableFromInline
  nonisolated(nonsending) func next() async -> Message? {
    while await waitForElement() { if let message = take() { return message } }
    return nil
  }

  /// The same for the oldest message or loss.
  nonisolated(nonsending) func nextDelivery() async -> GossipNode.Delivery? {
    repeat {
      let delivery: GossipNode.Delivery? = take { state in
        if let loss = state.losses.popFirst(hasMessages: state.messages.count > 0) { return .loss(loss) }
        return state.messages.popFirst().map { .message($0) }
      }
      if let delivery { return delivery }
    } while await waitForElement()
    return nil
  }

  /// Returns whether the queue may have an element; false at its end, and when the task is cancelled.
  private nonisolated(nonsending) func waitForElement() async -> Bool {
    if await state.wait(cancelled: false, unless: { !$0.isEmpty ? true : $0.isFinished ? false : nil }) {
      return true
    }
    // This task may have been cancelled after it was woken.
    state.withLock { $0.isEmpty ? nil : $0.waiters.takeFirst() }?.resume(returning: true)
    return false
  }

  /// Removes all messages, and returns the ids of the reliable ones.
  func withdraw() -> [MessageID] {
    state.withLock { state in
      let names: [MessageID] = state.messages.reliable
      state.messages.removeAll()
      _ = recount(&state)
      return names
    }
  }

  /// Ends the queue. Readers still receive the messages that are in it, then nil.
  func finish() {
    let waiters: [UnsafeContinuation<Bool, Never>] = state.withLock { state in
      state.isFinished = true
      return state.waiters.takeAll()
    }
    for waiter in waiters { waiter.resume(returning: true) }
  }
}
