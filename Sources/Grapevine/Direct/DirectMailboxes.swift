// The queues of direct messages or questions: one for each type that has a reader, and one for all others.

import Synchronization

/// Routes elements to their readers by tag. The node's thread pushes; any thread reads.
final class DirectMailboxes<Element: DirectContent & Sendable>: Sendable {
  private struct Claim {
    let tag: [UInt8]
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

  /// Creates a queue. Chosen here: 1,024 elements, and as many bytes as a queue of typed broadcasts.
  private static func makeMailbox() -> Mailbox<Element> {
    Mailbox(limit: 1_024, weightLimit: 64 << 20) { $0.payload.count }
  }

  /// The number of elements that were dropped because nothing read them.
  var unreadCount: UInt64 { dropped.load(ordering: .relaxed) }

  /// Sets a callback for when a full queue has room again.
  func setOnRoom(_ onRoom: @escaping @Sendable () -> Void) {
    state.withLock { $0.onRoom = onRoom }
    general.setOnRoom(onRoom)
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
    let count = (mailbox.push(element) == nil ? 0 : 1) + mailbox.dropExcessWeight()
    if count > 0 { dropped.wrappingAdd(UInt64(count), ordering: .relaxed) }
  }

  private func mailbox(for payload: UnsafeRawBufferPointer, isTagged: Bool, in state: State) -> Mailbox<
    Element
  > {
    guard isTagged, let length = payload.first else { return general }
    let tag = payload.dropFirst().prefix(Int(length))
    return state.claims.first { $0.tag.elementsEqual(tag) }?.mailbox ?? general
  }

  /// Adds a reader of a tag, and returns its queue. Unread elements of the tag move there.
  func claim(_ tag: String) -> Mailbox<Element> {
    state.withLock { state in
      let mailbox =
        state.claims.first { $0.tag.elementsEqual(tag.utf8) }?.mailbox ?? addClaim(tag, to: &state)
      mailbox.addReader()
      return mailbox
    }
  }

  private func addClaim(_ tag: String, to state: inout State) -> Mailbox<Element> {
    let mailbox = Self.makeMailbox()
    if let onRoom = state.onRoom { mailbox.setOnRoom(onRoom) }
    state.claims.append(Claim(tag: Array(tag.utf8), mailbox: mailbox))
    state.handOver(from: general, to: mailbox)
    if state.isFinished {
      mailbox.finish()
    } else if !general.isRead {
      reroute(general, in: state)
    }
    return mailbox
  }

  /// Removes a reader of a tag. The elements that the last one leaves move to the general queue.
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
