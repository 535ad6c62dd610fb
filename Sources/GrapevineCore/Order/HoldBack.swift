// The hold-back buffer: received messages that wait for their dependencies.
//
// Each waits for one message at a time: its first missing dependency. When that one is delivered, the scan
// resumes from there, since earlier dependencies stay delivered. So a received message costs one index
// lookup, however many others wait. A held message costs one lookup for each dependency.

/// The dependencies of a message, and how many of them are known to be satisfied.
struct OrderScan: BitwiseCopyable {
  /// See `OrderedMessage`.
  var predecessor = OrderedMessage.Predecessor.none
  /// The offsets of the next dependency to check, and of the end of the dependencies.
  var position: UInt32 = 0
  var end: UInt32 = 0
  var isPastPredecessor = false
  var isCausal = false
  var followsRuns: Bool = false
  /// Whether some dependencies were lost, or discarded before this node joined, and will never arrive.
  var namesMissing = false
  /// The dependencies that the message does not wait for unless a neighbour has them, and whether it has skipped one of these.
  var optional: OptionalDependencies = .none
  var hasSkipped: Bool = false

  enum OptionalDependencies: UInt8, BitwiseCopyable { case none, beforeJoin, all }

  init() {}

  /// Creates a scan at the first dependency.
  init(_ message: OrderedMessage) {
    predecessor = message.predecessor
    (isCausal, followsRuns) = (message.order == .causal, message.followsRuns)
    position = UInt32(truncatingIfNeeded: message.headLength - message.dependencies.count)
    end = UInt32(truncatingIfNeeded: message.headLength)
  }
}

/// A held-back message.
struct HeldMessage: BitwiseCopyable {
  /// Its origin and sequence number; the origin is 0 when the slot is free.
  var origin: UInt64 = 0
  var sequence: UInt64 = 0
  /// The message it waits for; the origin is 0 when it is ready.
  var awaitedOrigin: UInt64 = 0
  var awaitedSequence: UInt64 = 0
  var heldAt = Instant()
  var scan = OrderScan()
  /// The position of its bytes.
  var offset: UInt32 = 0
  var length: UInt32 = 0
  /// List links, each a slot plus one, 0 for none: the messages held before and after it, and the next in its
  /// chain. A chain holds the waiters for one message, the ready messages, or the free slots.
  var older: UInt32 = 0
  var newer: UInt32 = 0
  var next: UInt32 = 0
  /// The one before it in a chain of waiters.
  var previous: UInt32 = 0
  /// The slot of its origin's share, and the links to that origin's held messages with the next lower and higher number.
  var share: UInt32 = 0
  var olderOfOrigin: UInt32 = 0
  var newerOfOrigin: UInt32 = 0
  var hops: UInt8 = 0
  var arrival = Arrival()
  /// Whether its topic has no subscription here. It is held without its body, to order later messages.
  var isGhost = false
  /// Whether its body is held apart: that of a long message, or the content of a large one, which it also waits for.
  var isLarge = false
  /// Whether it is released although dependencies are missing.
  var isForced = false

  init() {}

  init(_ source: MessageSource) {
    (origin, sequence) = source.name
    (hops, arrival) = (source.hops, source.arrival)
  }

  var name: MessageName { (origin, sequence) }
  var awaited: MessageName { (awaitedOrigin, awaitedSequence) }
  /// Its source; only reliable messages are held back.
  var source: MessageSource {
    MessageSource(name: name, level: .reliable, hops: hops, arrival: arrival)
  }
}

/// A bounded buffer of held-back messages.
struct HoldBack: ~Copyable {
  private let messages: FixedTable<HeldMessage>
  private let bytes: FixedTable<UInt8>
  private let byName: PlaceIndex
  /// The first waiter for each awaited message.
  private let byAwaited: PlaceIndex
  private let key: SecretKey
  private let byteLimit: Int
  private var shares: HoldShares
  private(set) var count = 0
  private(set) var bytesHeld = 0
  private var bytesEnd = 0
  private var placesUsed = 0
  private var free: UInt32 = 0
  /// The ends of the list in order of arrival.
  private var oldestLink: UInt32 = 0
  private var newestLink: UInt32 = 0
  /// The ends of the ready queue: messages that may be ready, in the order in which they were woken.
  private var readyFirst: UInt32 = 0
  private var readyLast: UInt32 = 0

  init(_ size: HoldSize, key: SecretKey) {
    self.key = key
    byteLimit = size.bytes
    messages = FixedTable(count: size.messages)
    // Twice the limit, so that compaction runs at most once per turnover of the buffer.
    bytes = FixedTable(count: 2 * size.bytes)
    byName = PlaceIndex(capacity: size.messages)
    byAwaited = PlaceIndex(capacity: size.messages)
    shares = HoldShares(messages: size.messages, key: key)
  }

  static func bytes(_ size: HoldSize) -> Int {
    size.messages * MemoryLayout<HeldMessage>.stride + 2 * size.bytes
      + 2 * PlaceIndex.bytes(capacity: size.messages) + HoldShares.bytes(messages: size.messages)
  }

  var size: HoldSize { HoldSize(messages: messages.count, bytes: byteLimit) }

  /// Moves the messages to new slots in tables of another size; call only when they fit, and none is ready.
  @inline(never)
  mutating func resize(to size: HoldSize) {
    precondition(ready == nil, "ready messages would lose their turn")
    var other: HoldBack = HoldBack(size, key: key)
    var next: Int? = oldest
    while let place: Int = next {
      let held: HeldMessage = messages[place]
      other.hold(held, payload(place), awaiting: (held.awaitedOrigin, held.awaitedSequence), now: held.heldAt)
      next = newer(than: place)
    }
    self = other
  }

  subscript(place: Int) -> HeldMessage { messages[place] }

  private func hash(_ origin: UInt64, _ sequence: UInt64) -> UInt64 {
    var hash = SipHash(key: key)
    hash.add(origin)
    hash.add(sequence)
    return hash.finish()
  }

  func contains(_ origin: UInt64, _ sequence: UInt64) -> Bool { place(of: (origin, sequence)) != nil }

  /// Returns the index of a message; nil when it is not held.
  func place(of name: MessageName) -> Int? {
    guard count > 0 else { return nil }
    return byName.find(hash(name.origin, name.sequence)) { place in
      messages[place].sequence == name.sequence && messages[place].origin == name.origin
    }
  }

  /// Returns the last held message that the same origin sent before another one; nil when there is none.
  ///
  /// - Parameter looks: Counts the lookups.
  func last(before name: MessageName, looks: inout UInt64) -> MessageName? {
    guard count > 0, let share: Int = shares.find(name.origin) else { return nil }
    let (link, steps): (UInt32, UInt64) = search(before: name, in: share)
    looks &+= 1 &+ 2 &* steps
    return link == 0 ? nil : messages[Int(link) - 1].name
  }

  /// Finds the link of a share's last message before `name`; 0 for none.
  ///
  /// It walks back from the end of the share, and at the same time looks up the numbers around `name`. New messages are
  /// near the end, and repaired ones near a held number.
  private func search(before name: MessageName, in share: Int) -> (link: UInt32, steps: UInt64) {
    let first: UInt32 = shares[share].oldest
    guard first != 0, messages[Int(first) - 1].sequence < name.sequence else { return (0, 0) }
    var (link, steps): (UInt32, UInt64) = (shares[share].newest, 0)
    while messages[Int(link) - 1].sequence >= name.sequence {
      if let later: Int = place(of: (name.origin, name.sequence &+ steps)) {
        return (messages[later].olderOfOrigin, steps)
      }
      steps += 1
      if let earlier: Int = place(of: (name.origin, name.sequence &- steps)) {
        return (UInt32(truncatingIfNeeded: earlier + 1), steps)
      }
      link = messages[Int(link) - 1].olderOfOrigin
    }
    return (link, steps)
  }

  func hasRoom(for length: Int) -> Bool { count < messages.count && bytesHeld + length <= byteLimit }

  /// Returns the weight of a message: its share of the slots and of the bytes, in slots.
  private func weight(_ length: Int) -> Int { 1 + length * messages.count / byteLimit }

  /// Returns the message to release when a new one does not fit: the oldest of the heaviest origin. The new
  /// message counts towards its own origin's weight.
  func victim(for origin: UInt64, length: Int) -> Int? {
    guard let heaviest = shares.heaviest else { return nil }
    if let own = shares.find(origin), Int(shares[own].weight) + weight(length) >= Int(shares[heaviest].weight)
    {
      return Int(shares[own].oldest) - 1
    }
    return Int(shares[heaviest].oldest) - 1
  }

  /// Returns the bytes of a held message; valid until the next one is held.
  func payload(_ place: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: bytes.pointer(at: Int(messages[place].offset)), count: Int(messages[place].length))
  }

  /// Holds a message that is not held yet; call only when `hasRoom(for:)` its bytes.
  ///
  /// - Parameter message: Its name, its scan, its hops and whether it is a ghost; the rest is filled in.
  mutating func hold(
    _ message: HeldMessage, _ payload: UnsafeRawBufferPointer,
    awaiting awaited: MessageName, now: Instant
  ) {
    precondition(hasRoom(for: payload.count), "no room in the hold-back buffer")
    var place = placesUsed
    if free != 0 {
      place = Int(free) - 1
      free = messages[place].next
    } else {
      placesUsed += 1
    }
    if bytesEnd + payload.count > bytes.count { compact() }
    var held = message
    held.heldAt = now
    held.offset = UInt32(truncatingIfNeeded: bytesEnd)
    held.length = UInt32(truncatingIfNeeded: payload.count)
    (held.older, held.newer) = (newestLink, 0)
    messages[place] = held
    if let source = payload.baseAddress {
      UnsafeMutableRawPointer(bytes.pointer(at: bytesEnd)).copyMemory(from: source, byteCount: payload.count)
    }
    bytesEnd += payload.count
    bytesHeld += payload.count
    let link = UInt32(truncatingIfNeeded: place + 1)
    if newestLink != 0 { messages[Int(newestLink) - 1].newer = link } else { oldestLink = link }
    newestLink = link
    count += 1
    enterShare(place, link)
    byName.enter(place, hash(held.origin, held.sequence))
    wait(for: awaited, place)
  }

  private mutating func enterShare(_ place: Int, _ link: UInt32) {
    let share = shares.add(messages[place].origin, weight: weight(Int(messages[place].length)))
    messages[place].share = UInt32(truncatingIfNeeded: share)
    let before: UInt32 = search(before: messages[place].name, in: share).link
    let after: UInt32 = before != 0 ? messages[Int(before) - 1].newerOfOrigin : shares[share].oldest
    (messages[place].olderOfOrigin, messages[place].newerOfOrigin) = (before, after)
    if before != 0 { messages[Int(before) - 1].newerOfOrigin = link } else { shares[share].oldest = link }
    if after != 0 { messages[Int(after) - 1].olderOfOrigin = link } else { shares[share].newest = link }
  }

  private mutating func leaveShare(_ held: HeldMessage) {
    let share = Int(held.share)
    if held.olderOfOrigin != 0 {
      messages[Int(held.olderOfOrigin) - 1].newerOfOrigin = held.newerOfOrigin
    } else {
      shares[share].oldest = held.newerOfOrigin
    }
    if held.newerOfOrigin != 0 {
      messages[Int(held.newerOfOrigin) - 1].olderOfOrigin = held.olderOfOrigin
    } else {
      shares[share].newest = held.olderOfOrigin
    }
    shares.remove(share, weight: weight(Int(held.length)))
  }

  /// Closes the gaps between the payloads, which are stored in order of arrival.
  private mutating func compact() {
    var end = 0
    var link = oldestLink
    while link != 0 {
      let place = Int(link) - 1
      let held = messages[place]
      UnsafeMutableRawPointer(bytes.pointer(at: end)).copyMemory(
        from: UnsafeRawPointer(bytes.pointer(at: Int(held.offset))), byteCount: Int(held.length))
      messages[place].offset = UInt32(truncatingIfNeeded: end)
      end += Int(held.length)
      link = held.newer
    }
    bytesEnd = end
  }

  /// Updates the scan of a message's dependencies.
  mutating func note(_ scan: OrderScan, _ place: Int) { messages[place].scan = scan }

  private func firstWaiting(for awaited: MessageName) -> Int? {
    byAwaited.find(hash(awaited.origin, awaited.sequence)) { place in
      messages[place].awaitedSequence == awaited.sequence && messages[place].awaitedOrigin == awaited.origin
    }
  }

  private func leaveAwaited(_ place: Int) {
    byAwaited.leave(place) { hash(messages[$0].awaitedOrigin, messages[$0].awaitedSequence) }
  }

  /// Registers a message that is not in the ready queue as a waiter for another one.
  mutating func wait(for awaited: MessageName, _ place: Int) {
    let first = firstWaiting(for: awaited)
    (messages[place].awaitedOrigin, messages[place].awaitedSequence) = awaited
    if let first {
      let (link, next): (UInt32, UInt32) = (UInt32(truncatingIfNeeded: place + 1), messages[first].next)
      (messages[place].previous, messages[place].next) = (UInt32(truncatingIfNeeded: first + 1), next)
      if next != 0 { messages[Int(next) - 1].previous = link }
      messages[first].next = link
    } else {
      (messages[place].previous, messages[place].next) = (0, 0)
      byAwaited.enter(place, hash(awaited.origin, awaited.sequence))
    }
  }

  /// Moves the waiters for a message to the ready queue. That message was received, and is not held back.
  mutating func wake(_ awaited: MessageName) {
    guard let first = firstWaiting(for: awaited) else { return }
    leaveAwaited(first)
    var link = UInt32(truncatingIfNeeded: first + 1)
    while link != 0 {
      let place = Int(link) - 1
      link = messages[place].next
      becomeReady(place)
    }
  }

  /// Wakes the waiters for messages of `origin` from `first` to `floor`, which were abandoned or received.
  mutating func wake(origin: UInt64, from first: UInt64, through floor: UInt64) {
    guard first <= floor else { return }
    // Whichever are fewer are visited: the numbers, or the held messages.
    guard floor - first >= UInt64(count) else {
      for sequence in first...floor { wake((origin, sequence)) }
      return
    }
    var link = oldestLink
    while link != 0 {
      let held = messages[Int(link) - 1]
      link = held.newer
      if held.awaitedOrigin == origin, first...floor ~= held.awaitedSequence {
        // This wakes the rest of its chain too.
        wake((origin, held.awaitedSequence))
      }
    }
  }

  private mutating func becomeReady(_ place: Int) {
    messages[place].awaitedOrigin = 0
    messages[place].next = 0
    let link = UInt32(truncatingIfNeeded: place + 1)
    if readyLast != 0 { messages[Int(readyLast) - 1].next = link } else { readyFirst = link }
    readyLast = link
  }

  /// The head of the ready queue; it stays there until `unready` removes it.
  var ready: Int? { readyFirst == 0 ? nil : Int(readyFirst) - 1 }

  /// Removes the head of the ready queue.
  mutating func unready() {
    guard let place = ready else { return }
    readyFirst = messages[place].next
    if readyFirst == 0 { readyLast = 0 }
    messages[place].next = 0
  }

  /// The message held longest.
  var oldest: Int? { oldestLink == 0 ? nil : Int(oldestLink) - 1 }

  /// Returns the message received after another one; nil for the last.
  func newer(than place: Int) -> Int? { messages[place].newer == 0 ? nil : Int(messages[place].newer) - 1 }

  /// Moves a message to the ready queue although its dependencies are missing.
  mutating func force(_ place: Int) {
    guard messages[place].awaitedOrigin != 0 else { return }
    let awaited = (messages[place].awaitedOrigin, messages[place].awaitedSequence)
    let (previous, next): (UInt32, UInt32) = (messages[place].previous, messages[place].next)
    if next != 0 { messages[Int(next) - 1].previous = previous }
    if previous != 0 {
      messages[Int(previous) - 1].next = next
    } else {
      leaveAwaited(place)
      if next != 0 { byAwaited.enter(Int(next) - 1, hash(awaited.0, awaited.1)) }
    }
    messages[place].isForced = true
    becomeReady(place)
  }

  /// Frees the slot of a message that was removed from the ready queue.
  mutating func remove(_ place: Int) {
    byName.leave(place) { hash(messages[$0].origin, messages[$0].sequence) }
    let held = messages[place]
    if held.older != 0 { messages[Int(held.older) - 1].newer = held.newer } else { oldestLink = held.newer }
    if held.newer != 0 { messages[Int(held.newer) - 1].older = held.older } else { newestLink = held.older }
    leaveShare(held)
    bytesHeld -= Int(held.length)
    count -= 1
    if count == 0 { bytesEnd = 0 }
    messages[place] = HeldMessage()
    messages[place].next = free
    free = UInt32(truncatingIfNeeded: place + 1)
  }
}
