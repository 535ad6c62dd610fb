// The queues of delivered messages on their way to the application.

import GrapevineCore
import Synchronization

/// The mailboxes of a node and the batches that circulate between its thread and its readers.
final class Inbox: Sendable {
  private struct State {
    var spare: [DeliveryBatch] = []
    /// Batches that were handed over and not read to their end.
    var open: [DeliveryBatch] = []
    var claims: ClaimIndex = ClaimIndex()
    /// The claims that include losses.
    var lossReaders: [ObjectIdentifier: ClaimQueue] = [:]
    /// Unread messages of readers that ended; the next reader of the same tag or topic receives them.
    var left: [ClaimQueue] = []
    /// Claims without a reader that still catch their topic until its subscription has ended. The next reader continues them.
    var retiring: [Claim: ClaimQueue] = [:]
    var isFinished = false
    /// Whether a message has gone to several readers.
    var hasShared: Bool = false
    /// The messages that were dropped before any reader had them, and that no loss has reported.
    var dropped: UInt64 = 0
    /// Whether a reader has ever claimed a tag or a topic.
    var hadClaims: Bool = false
    /// The reliable messages that were dropped since the last reader ended. A program ends its loops before its node leaves.
    var abandoned: [MessageID] = []
  }

  /// The queued batches from which the node waits for a reader. Chosen here: 8 x 8,192 messages or 8 MiB ride out a busy
  /// reader.
  private static var batchLimit: Int { 8 }
  /// The bytes that are queued for each late or stalled loop. Chosen here: as much as for a reader of an agent.
  static var defaultByteLimit: Int { 32 << 20 }
  /// Claims that ended and keep their unread messages. Chosen here: more kinds than a program restarts at once.
  private static var leftLimit: Int { 16 }

  /// Dropped messages that are remembered for the next run: 2 MiB, or seconds of heavy traffic during a shutdown.
  private static var abandonedLimit: Int { 131_072 }

  let mailbox = Mailbox<DeliveryBatch>(limit: Inbox.batchLimit) { $0.buffer.usedBytes }
  /// The size to which a full queue grows while the node does not wait for its reader. Beyond it, messages are dropped.
  private let byteLimit: Int
  /// The context in which the node's messages and tuples are decoded.
  let coding: CodingContext = CodingContext()
  private let state = Mutex(State())
  private let unreadMessages = Atomic<UInt64>(0)
  private let claimCount = Atomic<Int>(0)
  private let ownCount: Atomic<Int> = Atomic(0)
  private let confirms: Atomic<Bool> = Atomic(false)
  let totals: ClaimTotals = ClaimTotals()
  let types: MessageTypes

  init(notices: Feed<Notice>? = nil, byteLimit: Int = Inbox.defaultByteLimit) {
    (types, self.byteLimit) = (MessageTypes(notices: notices), byteLimit)
  }

  /// Messages dropped because the application has never read any.
  var unreadCount: UInt64 { unreadMessages.load(ordering: .relaxed) }

  /// Sets a callback for when a full mailbox has room again.
  func setOnRoom(_ onRoom: @escaping @Sendable () -> Void) {
    mailbox.setOnRoom(onRoom)
    totals.setOnRoom(onRoom)
  }

  /// Whether there is a reader.
  var isRead: Bool { hasClaims || mailbox.isRead }

  /// Whether there is a reader of a tag or a topic.
  var hasClaims: Bool { claimCount.load(ordering: .relaxed) > 0 }

  /// Whether the node must not deliver for now.
  var isFull: Bool { totals.isAnyFull || mailbox.isFull }

  /// Whether a stalled reader would miss the next message.
  var isOverflowing: Bool { totals.isAnyOverflowing || isMailboxOverflowing }

  private var isMailboxOverflowing: Bool { mailbox.isFull && mailbox.load.weight >= byteLimit }

  /// Whether readers have received all messages; they may still be handling the last one.
  var isEmpty: Bool {
    (mailbox.isEmpty || !mailbox.wasRead && !mailbox.waiting.contains(where: isAwaited)) && totals.count == 0
  }

  /// The number of queued messages.
  var waitingCount: Int {
    state.withLock { state in
      state.open.reduce(0) { $0 + (isAwaited($1) ? $1.unreadCount : 0) } + totals.count
    }
  }

  /// Whether the sequences of messages have ended, so that readers receive no further messages.
  var isFinished: Bool { state.withLock { $0.isFinished } }

  /// Ends every sequence of messages.
  func finish() {
    let claimed = state.withLock { state in
      state.isFinished = true
      return state.claims.all + state.left
    }
    totals.setOnRoom(nil)
    mailbox.finish()
    for queue in claimed { queue.finish() }
  }
}

// Batches.
extension Inbox {
  /// Returns an empty batch, reusing a spare one if possible.
  func emptyBatch() -> DeliveryBatch {
    state.withLock { $0.spare.popLast() } ?? DeliveryBatch()
  }

  /// Releases a batch. It returns to the pool unless a program has kept one of its messages, which are views of it.
  func recycle(_ released: inout DeliveryBatch?) {
    let isUnique = isKnownUniquelyReferenced(&released)
    guard let batch = released.take(), isUnique, !batch.isSmall else { return }
    batch.removeAll()
    state.withLock { if $0.spare.count < Self.batchLimit { $0.spare.append(batch) } }
  }

  /// Releases a batch that no reader has received.
  func recycle(_ batch: consuming DeliveryBatch) {
    var released: DeliveryBatch? = consume batch
    recycle(&released)
  }

  /// Notes that a batch was read to its end.
  func didRead(_ batch: DeliveryBatch) {
    state.withLock { state in state.open.removeAll { $0 === batch } }
  }

  /// Hands a batch to the readers, and keeps no message longer than they do.
  ///
  /// - Parameter missed: Records the messages for which a mailbox has no room. With nil, mailboxes grow
  ///   beyond their limits.
  func deliver(_ batch: consuming DeliveryBatch, missed: inout MissedMessages?) {
    var carried: DeliveryBatch? = consume batch
    var calls: [HandlerCall] = []
    var released: [DeliveryBatch] = []
    state.withLock { state in
      guard let batch = carried else { return }
      if !state.abandoned.isEmpty, isRead { state.abandoned = [] }
      if state.claims.count > 0 {
        let isShared: Bool = Self.give(
          batch, to: state.claims, besidesMailbox: mailbox.wasRead, missed: &missed, calls: &calls)
        state.hasShared = state.hasShared || isShared
        guard batch.claimed.count < batch.buffer.count else { return }
      }
      if missed != nil, isMailboxOverflowing { return batch.forEachUnread { missed?.note($0) } }
      let isRead: Bool = mailbox.isRead
      if !isRead || missed != nil && mailbox.isFull, batch.isSparse {
        released = collect(batch, &state)
      } else if let queued = carried.take() {
        released = push(queued, &state)
      }
      if !isRead {
        released += mailbox.dropOldest { $0.count > Self.batchLimit && $0.weight >= byteLimit }
      }
      for dropped in released { didDrop(dropped, &state) }
    }
    // Outside of the lock: a handler may begin or end a claim.
    for call in consume calls { call.run() }
    while let dropped = released.popLast() { recycle(consume dropped) }
    recycle(&carried)
  }

  /// Queues a batch, or returns it if the mailbox has ended.
  private func push(_ batch: consuming DeliveryBatch, _ state: inout State) -> [DeliveryBatch] {
    state.open.append(copy batch)
    return mailbox.push(batch).map { [$0] } ?? []
  }

  /// Queues copies of messages in shared batches, so that a trickle needs no more memory than a flood; see `push`.
  private func collect(_ batch: DeliveryBatch, _ state: inout State) -> [DeliveryBatch] {
    let isCollected: Bool = mailbox.extendNewest { newest in
      guard newest.canCollect(batch) else { return false }
      newest.collect(batch)
      return true
    }
    guard !isCollected else { return [] }
    let collection: DeliveryBatch = state.spare.popLast() ?? DeliveryBatch()
    collection.collect(batch)
    return push(collection, &state)
  }

  /// Counts the messages of a batch that no reader of the mailbox will receive.
  private func didDrop(_ batch: DeliveryBatch, _ state: inout State) {
    state.open.removeAll { $0 === batch }
    guard isAwaited(batch) else { return }
    let count = UInt64(batch.unclaimedCount)
    unreadMessages.wrappingAdd(count, ordering: .relaxed)
    if !batch.isCopied { state.dropped += count }
    if state.claims.count == 0, state.hadClaims || mailbox.wasRead,
      state.abandoned.count < Self.abandonedLimit
    {
      batch.forEachUnread { if $0.level == .reliable { state.abandoned.append($0.id) } }
    }
  }

  /// Whether a batch's unread messages count as unread. They do not in a program that reads `allMessages` alone.
  private func isAwaited(_ batch: DeliveryBatch) -> Bool { !batch.isCopied || mailbox.wasRead }

  /// Returns the reliable messages that are queued and that no reader has received.
  ///
  /// - Parameter atWork: Whether to include messages that readers have received and not handled yet.
  func unread(atWork: Bool) -> [MessageID] {
    state.withLock { state in
      var names: [MessageID] = []
      for batch in state.open where isAwaited(batch) {
        batch.forEachUnread(atWork: atWork) { if $0.level == .reliable { names.append($0.id) } }
      }
      for queue in totals.queues + state.left { names += queue.reliable }
      return names
    }
  }
}

// Unread messages for the next run of a member.
extension Inbox {
  /// Withdraws the unread messages, so that readers cannot receive them any more.
  ///
  /// - Returns: The reliable ones, and those of them that a reader may have had: a faster one, or one that has not confirmed them.
  func withdraw() -> (unread: [MessageID], seen: [MessageID]) {
    state.withLock { state in
      var (names, seen): ([MessageID], [MessageID]) = (exchange(&state.abandoned, with: []), [])
      for batch in state.open where isAwaited(batch) {
        batch.withdraw(atWork: isConfirming) { record, wasRead in
          guard record.level == .reliable else { return }
          names.append(record.id)
          if wasRead { seen.append(record.id) }
        }
      }
      for queue in state.claims.all + state.left { names += queue.withdraw() }
      return (names, state.hasShared ? names : seen)
    }
  }

  /// Whether the reader of `messages` confirms them. Otherwise its last one counts as handled when the node leaves.
  var isConfirming: Bool {
    get { confirms.load(ordering: .relaxed) }
    set { confirms.store(newValue, ordering: .relaxed) }
  }
}

// Readers of a tag or a topic.
extension Inbox {
  /// Copies messages to the readers that claim them. Those in a row with the same topic and tag are looked up once.
  ///
  /// - Parameter besidesMailbox: Whether unclaimed messages have a reader too.
  /// - Returns: Whether a message has several readers.
  private static func give(
    _ batch: DeliveryBatch, to claims: borrowing ClaimIndex, besidesMailbox: Bool,
    missed: inout MissedMessages?,
    calls: inout [HandlerCall]
  ) -> Bool {
    batch.isCopied = claims.hasClaimForAll
    var (first, isShared): (Int, Bool) = (0, false)
    while first < batch.buffer.count {
      let label: MessageLabel = MessageLabel(first, of: batch.buffer)
      var (end, isClaimed, readers): (Int, Bool, Int) = (first + 1, false, 0)
      while end < batch.buffer.count, MessageLabel(end, of: batch.buffer).isSame(as: label) { end += 1 }
      claims.forEach(covering: label) { queue in
        if let handler = queue.handler {
          calls.append(HandlerCall(handler: handler, batch: batch, indices: first..<end))
        } else {
          queue.append(first..<end, of: batch.buffer, missed: &missed)
        }
        if !queue.claim.isForAll { isClaimed = true }
        readers += 1
      }
      if isClaimed { batch.claimed += first..<end }
      isShared = isShared || readers + (besidesMailbox && !isClaimed ? 1 : 0) > 1
      first = end
    }
    return isShared
  }

  /// Whether a reader asks for this node's own messages.
  var wantsOwn: Bool { ownCount.load(ordering: .relaxed) > 0 }

  /// Copies this node's own messages to the readers that ask for them.
  func deliver(own messages: borrowing DeliveryBuffer, missed: inout MissedMessages?) {
    state.withLock { state in
      for index in 0..<messages.count {
        state.claims.forEach(covering: MessageLabel(index, of: messages)) { queue in
          if queue.claim.includesOwn { queue.append(index..<index + 1, of: messages, missed: &missed) }
        }
      }
    }
  }

  /// Passes a loss to the readers that ask for losses.
  func deliver(_ loss: GossipNode.MessageLoss) {
    state.withLock { state in for queue in state.lossReaders.values { queue.append(loss) } }
  }

  /// The gap events that those readers have not handled.
  var unhandledGaps: [Event] { state.withLock { $0.lossReaders.values.flatMap(\.unhandledGaps) } }

  /// Begins a claim. Its reader first receives what the previous reader of the same claim left unread, then
  /// the matching messages that are queued while nobody reads `messages`.
  func subscribe(_ claim: Claim, handler: (@Sendable (Message) -> Void)? = nil) -> ClaimQueue {
    defer { totals.wakeNode() }
    return state.withLock { state in
      if let queue = state.retiring.removeValue(forKey: claim) {
        queue.holders += 1
        queue.setRead(true)
        return queue
      }
      let left: Int? = state.left.firstIndex { $0.claim == claim && !claim.isForAll }
      let queue: ClaimQueue =
        left.map { state.left.remove(at: $0) }
        ?? ClaimQueue(claim, totals: totals, byteLimit: byteLimit, handler: handler)
      if claim.isForAll, claim.includesLosses, case let count = exchange(&state.dropped, with: 0), count > 0 {
        queue.append(GossipNode.MessageLoss(reason: .unread, count: count))
      }
      moveUnread(to: queue, &state)
      state.claims.insert(queue)
      queue.holders = 1
      state.hadClaims = true
      if claim.includesLosses { state.lossReaders[ObjectIdentifier(queue)] = queue }
      publishCounts(of: state.claims)
      queue.setRead(true)
      if state.isFinished { queue.finish() }
      return queue
    }
  }

  /// Gives a new claim its messages from the mailbox, and frees the batches that have no others.
  private func moveUnread(to queue: ClaimQueue, _ state: inout State) {
    // The subscription of a scoped claim is new.
    guard queue.claim.isForAll || !queue.claim.isScoped else { return }
    mailbox.filterUnread { batch in
      batch.move(to: queue)
      if batch.unclaimedCount > 0 { return true }
      state.open.removeAll { $0 === batch }
      return false
    }
  }

  /// Stops waiting for the reader of a claim that is about to end.
  func retire(_ queue: ClaimQueue) {
    state.withLock { state in
      queue.setRead(false)
      if !queue.claim.isScoped { state.retiring[queue.claim] = queue }
    }
  }

  /// Ends a claim. Its unread messages wait for the next reader of the same tag or topic, unless it is scoped.
  func unsubscribe(_ queue: ClaimQueue) {
    defer { totals.wakeNode() }
    state.withLock { state in
      queue.holders -= 1
      guard queue.holders == 0 else { return }
      if state.retiring[queue.claim] === queue { state.retiring[queue.claim] = nil }
      state.claims.remove(queue)
      state.lossReaders[ObjectIdentifier(queue)] = nil
      publishCounts(of: state.claims)
      queue.setRead(false)
      // Copies are unhandled only where nobody reads the originals.
      guard queue.count > 0, !queue.claim.isScoped, !queue.claim.isForAll || !mailbox.wasRead else { return }
      state.left.append(queue)
      guard state.left.count > Self.leftLimit else { return }
      unreadMessages.wrappingAdd(UInt64(state.left.removeFirst().count), ordering: .relaxed)
    }
  }

  private func publishCounts(of claims: borrowing ClaimIndex) {
    claimCount.store(claims.count, ordering: .relaxed)
    ownCount.store(claims.ownCount, ordering: .relaxed)
  }
}

extension DeliveryBatch {
  /// Copies the unread messages that a claim covers to its queue. Those of `allMessages` go to its first reader only.
  fileprivate func move(to queue: ClaimQueue) {
    var missed: MissedMessages?
    let unread: Range<Int> = (buffer.count - unreadCount)..<buffer.count
    guard !queue.claim.isForAll else {
      if !isCopied { queue.append(unread, of: buffer, missed: &missed) }
      isCopied = true
      return
    }
    let taken: Set<Int> = Set(claimed)
    for index in unread where !taken.contains(index) && queue.claim.covers(MessageLabel(index, of: buffer)) {
      queue.append(index..<index + 1, of: buffer, missed: &missed)
      claimed.append(index)
    }
    claimed.sort()
  }
}

/// A reader's claim on the messages of a tag or a topic, for as long as it lives.
final class ClaimedReading: Sendable {
  let queue: ClaimQueue
  let inbox: Inbox

  init(_ inbox: Inbox, _ claim: Claim, handler: (@Sendable (Message) -> Void)? = nil) {
    self.inbox = inbox
    queue = inbox.subscribe(claim, handler: handler)
  }

  deinit {
    inbox.unsubscribe(queue)
  }
}
