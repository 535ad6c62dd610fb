// The queues of delivered messages on their way to the application.

import GrapevineCore
import Synchronization

/// The mailboxes of a node and the batches that circulate between its thread and its readers.
final class Inbox: Sendable {
  private typealias ClaimedMailbox = Mailbox<ClaimedMessage>

  private struct State {
    var spare: [DeliveryBatch] = []
    /// Batches that were handed over and not read to their end.
    var open: [DeliveryBatch] = []
    var claims: [(claim: Claim, mailbox: ClaimedMailbox)] = []
    /// Unread messages of readers that ended; the next reader of the same tag or topic receives them.
    var left: [(claim: Claim, mailbox: ClaimedMailbox)] = []
    var onRoom: (@Sendable () -> Void)?
    var isFinished = false
  }

  /// The most batches that are queued for readers. Chosen here: 8 x 8,192 messages or 8 MiB ride out a busy
  /// reader.
  private static var batchLimit: Int { 8 }
  /// The most messages that are queued for the reader of a tag or topic. Chosen here.
  private static var claimedLimit: Int { 4_096 }
  /// The most bytes of these; a single message may be larger. Chosen here: as much as is queued for readers
  /// of all messages.
  private static var claimedBytes: Int { 64 << 20 }
  /// Claims that ended and keep their unread messages. Chosen here: more kinds than a program restarts at once.
  private static var leftLimit: Int { 16 }

  let mailbox = Mailbox<DeliveryBatch>(limit: Inbox.batchLimit)
  private let state = Mutex(State())
  private let unreadMessages = Atomic<UInt64>(0)
  private let failures = Atomic<UInt64>(0)
  private let claimCount = Atomic<Int>(0)

  /// Messages dropped because the application has never read any.
  var unreadCount: UInt64 { unreadMessages.load(ordering: .relaxed) }
  /// Typed messages with a value that could not be decoded.
  var undecodableCount: UInt64 { failures.load(ordering: .relaxed) }

  func countUndecodable() { failures.wrappingAdd(1, ordering: .relaxed) }

  /// Sets a callback for when a full mailbox has room again.
  func setOnRoom(_ onRoom: @escaping @Sendable () -> Void) {
    mailbox.setOnRoom(onRoom)
    state.withLock { $0.onRoom = onRoom }
  }

  /// Whether there is a reader.
  var isRead: Bool { claimCount.load(ordering: .relaxed) > 0 || mailbox.isRead }

  /// Whether the node must not deliver for now.
  var isFull: Bool {
    if mailbox.isFull { return true }
    guard claimCount.load(ordering: .relaxed) > 0 else { return false }
    return state.withLock { state in state.claims.contains { $0.mailbox.isFull } }
  }

  /// Whether readers have received all messages; they may still be handling the last one.
  var isEmpty: Bool {
    (mailbox.isEmpty || !mailbox.wasRead && !mailbox.waiting.contains(where: isAwaited))
      && state.withLock { state in state.claims.allSatisfy { $0.mailbox.isEmpty } }
  }

  /// The number of queued messages.
  var waitingCount: Int {
    state.withLock { state in
      state.open.reduce(0) { $0 + (isAwaited($1) ? $1.unreadCount : 0) }
        + state.claims.reduce(0) { $0 + $1.mailbox.waiting.count }
    }
  }

  /// Ends every sequence of messages.
  func finish() {
    let claimed = state.withLock { state in
      state.isFinished = true
      state.onRoom = nil
      return state.claims + state.left
    }
    mailbox.finish()
    for entry in claimed { entry.mailbox.finish() }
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
    var displaced = state.withLock { state -> DeliveryBatch? in
      guard let batch = carried.take() else { return nil }
      if !state.claims.isEmpty { Self.give(batch, to: state.claims, missed: &missed) }
      if missed != nil, mailbox.isFull {
        batch.forEachUnread { missed?.note($0) }
        return batch
      }
      state.open.append(batch)
      guard let displaced = mailbox.push(batch) else { return nil }
      state.open.removeAll { $0 === displaced }
      if isAwaited(displaced) {
        unreadMessages.wrappingAdd(UInt64(displaced.unreadCount), ordering: .relaxed)
      }
      return displaced
    }
    recycle(&displaced)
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
      for entry in state.claims + state.left {
        names += entry.mailbox.waiting.lazy.filter { $0.level == .reliable }.map(\.id)
      }
      return names
    }
  }
}

// Unread messages for the next run of a member.
extension Inbox {
  /// Withdraws the unread messages, so that readers cannot receive them any more.
  ///
  /// - Returns: The reliable ones.
  func withdraw() -> [MessageID] {
    state.withLock { state in
      var names: [MessageID] = []
      for batch in state.open where isAwaited(batch) {
        batch.withdraw { if $0.level == .reliable { names.append($0.id) } }
      }
      for entry in state.claims + state.left {
        while let message = entry.mailbox.take() {
          if message.level == .reliable { names.append(message.id) }
        }
      }
      return names
    }
  }
}

// Readers of a tag or a topic.
extension Inbox {
  /// Copies messages to the readers that claim them.
  private static func give(
    _ batch: DeliveryBatch, to claims: [(claim: Claim, mailbox: ClaimedMailbox)],
    missed: inout MissedMessages?
  ) {
    let wantsPlain = claims.contains { $0.claim.tag == nil }
    batch.isCopied = claims.contains { $0.claim.isForAll }
    for index in 0..<batch.buffer.count {
      let record = batch.buffer.record(index)
      guard batch.isCopied || record.isTagged || wantsPlain && record.topicLength > 0,
        let message = ClaimedMessage(
          index, of: batch, if: { one in claims.contains { $0.claim.covers(one) } })
      else { continue }
      for entry in claims where entry.claim.covers(message) {
        if !entry.claim.isForAll, batch.claimed.last != index { batch.claimed.append(index) }
        if missed != nil, entry.mailbox.isFull {
          missed?.note(record)
        } else {
          _ = entry.mailbox.push(message)
        }
      }
    }
  }

  /// Begins a claim. Its reader first receives what the previous reader of the same claim left unread, then
  /// the matching messages that are queued while nobody reads `messages`.
  func subscribe(_ claim: Claim) -> Mailbox<ClaimedMessage> {
    let (mailbox, onRoom) = state.withLock { state in
      let left = state.left.firstIndex { $0.claim == claim && !claim.isForAll }
      let mailbox =
        left.map { state.left.remove(at: $0).mailbox }
        ?? ClaimedMailbox(limit: Self.claimedLimit, weightLimit: Self.claimedBytes) { $0.bytes.count }
      self.mailbox.withUnreadElements { $0.move(to: mailbox, claim) }
      state.claims.append((claim, mailbox))
      if state.isFinished { mailbox.finish() }
      return (mailbox, state.onRoom)
    }
    mailbox.addReader()
    if let onRoom { mailbox.setOnRoom(onRoom) }
    claimCount.wrappingAdd(1, ordering: .relaxed)
    onRoom?()
    return mailbox
  }

  /// Ends a claim. Its unread messages wait for the next reader of the same tag or topic.
  func unsubscribe(_ mailbox: Mailbox<ClaimedMessage>) {
    mailbox.removeReader()
    let onRoom = state.withLock { state in
      if let index = state.claims.firstIndex(where: { $0.mailbox === mailbox }) {
        let entry = state.claims.remove(at: index)
        // Copies are unhandled only where nobody reads the originals.
        if !mailbox.isEmpty, !entry.claim.isForAll || !self.mailbox.wasRead { state.left.append(entry) }
      }
      if state.left.count > Self.leftLimit {
        let forgotten = state.left.removeFirst().mailbox.waiting.count
        unreadMessages.wrappingAdd(UInt64(forgotten), ordering: .relaxed)
      }
      return state.onRoom
    }
    claimCount.wrappingSubtract(1, ordering: .relaxed)
    onRoom?()
  }
}

extension DeliveryBatch {
  /// Copies the unread messages that a claim covers to its mailbox.
  fileprivate func move(to mailbox: Mailbox<ClaimedMessage>, _ claim: Claim) {
    guard !claim.isForAll else { return copy(to: mailbox) }
    let taken = Set(claimed)
    let first = buffer.count - unreadCount
    for index in first..<buffer.count where !taken.contains(index) {
      guard let message = ClaimedMessage(index, of: self, if: claim.covers) else { continue }
      _ = mailbox.push(message)
      claimed.append(index)
    }
    claimed.sort()
  }

  /// Copies the unread messages to a mailbox of `allMessages`, unless another one has received them.
  private func copy(to mailbox: Mailbox<ClaimedMessage>) {
    guard !isCopied else { return }
    isCopied = true
    for index in (buffer.count - unreadCount)..<buffer.count {
      if let message = ClaimedMessage(index, of: self, if: { _ in true }) { _ = mailbox.push(message) }
    }
  }
}

/// A reader's claim on the messages of a tag or a topic, for as long as it lives.
final class ClaimedReading: Sendable {
  let mailbox: Mailbox<ClaimedMessage>
  private let inbox: Inbox

  init(_ inbox: Inbox, _ claim: Claim) {
    self.inbox = inbox
    mailbox = inbox.subscribe(claim)
  }

  deinit {
    inbox.unsubscribe(mailbox)
  }
}
