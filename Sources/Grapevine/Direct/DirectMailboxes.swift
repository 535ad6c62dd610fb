// The queues of direct messages or questions: one for each type that has a reader, and one for all others.

import Synchronization

/// Routes elements to their readers by type. The node's thread pushes; any thread reads.
final class DirectMailboxes<Element: DirectContent & Sendable>: Sendable {
  private struct Claim {
    let label: TypeLabel
    let mailbox: Mailbox<Element>
  }

  private struct State {
    var claims: [Claim] = []
    /// The queues for which an element waits outside. A later element must not overtake it when a reader makes room.
    var closed: Set<ObjectIdentifier> = []
    var onRoom: (@Sendable () -> Void)?
    var isFinished = false

    /// Closes the queue that takes over the elements of a closed queue.
    mutating func handOver(from old: Mailbox<Element>, to new: Mailbox<Element>) {
      if closed.contains(ObjectIdentifier(old)) { closed.insert(ObjectIdentifier(new)) }
    }
  }

  /// The elements that no typed sequence claims.
  let general = DirectMailboxes.makeMailbox()
  private let state = Mutex(State())
  private let dropped = Atomic<UInt64>(0)
  private let dropsOldest: Bool

  /// Creates the queues.
  ///
  /// - Parameter dropsOldest: Whether a full queue without a reader drops its oldest elements. That suits requests, whose
  ///   senders notice a missing reply. Otherwise the caller must stop adding elements unless `hasRoom` is true.
  init(dropsOldest: Bool = false) { self.dropsOldest = dropsOldest }

  /// The size of each queue. Chosen here: as many bytes as a queue of typed broadcasts.
  private static var limit: (count: Int, bytes: Int) { (1_024, 64 << 20) }

  /// The approximate bytes of a queued element without its payload: its slot, and the header of its array.
  private static var elementOverhead: Int { 96 }

  private static func makeMailbox() -> Mailbox<Element> {
    Mailbox(limit: limit.count, weightLimit: limit.bytes) { $0.payload.count }
  }

  /// The number of elements that were dropped because nothing read them.
  var unreadCount: UInt64 { dropped.load(ordering: .relaxed) }

  /// Sets a callback for when a full queue has room again.
  func setOnRoom(_ onRoom: @escaping @Sendable () -> Void) {
    state.withLock { $0.onRoom = onRoom }
    general.setOnRoom(onRoom)
  }

  /// Returns whether the node may confirm a payload. A queue without a reader grows to as many bytes as a late loop over
  /// broadcasts receives. A queue with a reader applies back pressure through `admits` instead.
  func hasRoom(for payload: UnsafeRawBufferPointer, isTagged: Bool) -> Bool {
    let queue: Mailbox<Element> = state.withLock { mailbox(for: payload, isTagged: isTagged, in: $0) }
    guard queue.isAtLimit, !queue.isRead else { return true }
    let load: (count: Int, weight: Int) = queue.load
    return load.weight + load.count * Self.elementOverhead < Inbox.defaultByteLimit
  }

  /// Returns whether the queue for a payload accepts it. A queue that has refused a payload refuses all until `reopen`.
  func admits(_ payload: UnsafeRawBufferPointer, isTagged: Bool) -> Bool {
    state.withLock { state in
      let queue: Mailbox<Element> = mailbox(for: payload, isTagged: isTagged, in: state)
      if queue.isFull { state.closed.insert(ObjectIdentifier(queue)) }
      return !state.closed.contains(ObjectIdentifier(queue))
    }
  }

  /// Opens the closed queues. The refused payloads must then be offered again, oldest first.
  func reopen() { state.withLock { $0.closed.removeAll(keepingCapacity: true) } }

  /// Returns whether a reader of a type asks for a payload, or has just ended while an earlier payload waited for it.
  func isClaimed(_ payload: UnsafeRawBufferPointer, isTagged: Bool) -> Bool {
    guard isTagged else { return false }
    return state.withLock { state in
      mailbox(for: payload, isTagged: true, in: state) !== general
        || state.closed.contains(ObjectIdentifier(general))
    }
  }

  func push(_ element: Element) { state.withLock { push(element, in: $0) } }

  private func push(_ element: Element, in state: State) {
    let mailbox = element.payload.withUnsafeBytes {
      self.mailbox(for: $0, isTagged: element.isTagged, in: state)
    }
    var count: Int = mailbox.push(element) == nil ? 0 : 1
    if dropsOldest {
      count += mailbox.dropOldest { $0.count > Self.limit.count || $0.weight > Self.limit.bytes }.count
    }
    if count > 0 { dropped.wrappingAdd(UInt64(count), ordering: .relaxed) }
  }

  private func mailbox(for payload: UnsafeRawBufferPointer, isTagged: Bool, in state: State) -> Mailbox<
    Element
  > {
    guard isTagged else { return general }
    return state.claims.first { $0.label.matches(payload) }?.mailbox ?? general
  }

  /// Adds a reader of a type, and returns its queue. Unread elements of the type move there.
  func claim(_ label: TypeLabel) -> Mailbox<Element> {
    state.withLock { state in
      let mailbox =
        state.claims.first { $0.label.header == label.header }?.mailbox ?? addClaim(label, to: &state)
      mailbox.addReader()
      return mailbox
    }
  }

  private func addClaim(_ label: TypeLabel, to state: inout State) -> Mailbox<Element> {
    let mailbox = Self.makeMailbox()
    if let onRoom = state.onRoom { mailbox.setOnRoom(onRoom) }
    state.claims.append(Claim(label: label, mailbox: mailbox))
    state.handOver(from: general, to: mailbox)
    if state.isFinished {
      mailbox.finish()
    } else if !general.isRead {
      reroute(general, in: state)
    }
    return mailbox
  }

  /// Removes a reader of a type. The elements that the last one leaves move to the general queue.
  func release(_ mailbox: Mailbox<Element>) {
    state.withLock { state in
      mailbox.removeReader()
      guard !mailbox.isRead else { return }
      state.claims.removeAll { $0.mailbox === mailbox }
      state.handOver(from: mailbox, to: general)
      reroute(mailbox, in: state)
    }
  }

  private func reroute(_ mailbox: Mailbox<Element>, in state: State) {
    for element in Array(AnyIterator(mailbox.take)) { push(element, in: state) }
  }

  /// Ends all queues; readers still receive the elements in them.
  func finish() {
    state.withLock { state in
      state.isFinished = true
      general.finish()
      for claim in state.claims { claim.mailbox.finish() }
    }
  }
}
