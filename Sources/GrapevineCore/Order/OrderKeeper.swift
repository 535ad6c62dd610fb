// The engine for topics and order: decides which messages are delivered and which are held back.
//
// A message is held back until all its dependencies are received or abandoned, and none of them is held back
// itself. The table of streams records which messages were received, so nothing is stored per topic or
// sender. Every wait ends: messages that repair abandons count as received. When `LossRule` ends the wait or the buffer is full, a
// message is released with an event that names the missing ones.
//
// Ordered messages of topics without a subscription are held back too, without their bodies: they order the
// messages before and after them, and a later subscriber finds that order. So "received and not held back"
// implies that all earlier messages of subscribed topics were delivered. This follows by induction along the
// dependencies, which point to messages sent earlier.

/// The messages of a stream that gap events named: those from `first` to the highest abandoned one, some of which arrived.
struct StreamLosses: BitwiseCopyable {
  /// 0 for none.
  var first: UInt64 = 0
  /// Whether a causal message after them was released. Its successors follow no loss that is not reported.
  var isPassed = false
}

/// A node's subscriptions, its held-back messages, and the dependencies of the next messages that it sends.
struct OrderKeeper: ~Copyable {
  private let inPlace = InPlace()
  let identity: UInt64
  let payloadLimit: Int
  let deliversHistory: Bool
  let isIgnored: Bool
  var topics: TopicSet
  var held: HoldBack
  var past: CausalPast
  var tails = TopicTails()
  var ownRuns = OwnRuns()
  var passed: PassedMessages = PassedMessages()
  /// Nil unless an earlier run was a member.
  var missed: MissedTopics?
  /// By stream index: the origin that the other tables describe, the highest abandoned sequence number, and the messages
  /// that gap events named.
  private let origins: FixedTable<UInt64>
  let givenUp: FixedTable<UInt64>
  let losses: FixedTable<StreamLosses>
  /// Whether any stream has had a gap.
  var hasLost = false
  /// Messages that were discarded everywhere before this node joined.
  var history: OrderHistory
  /// The bodies of held messages that exceed a datagram.
  var contents: HeldContents = HeldContents()
  var limits: HoldLimits
  private(set) var patience: OrderPatience
  /// The buffer for encoding an outgoing message.
  let scratch: FixedTable<UInt8>
  /// When to retry after the application had no room for ready messages; else `never`.
  var retryAt = Instant.never
  /// The approximate number of dependency lookups, in total and before this step; see `stepLimit`.
  var looks: UInt64 = 0
  var looksBefore: UInt64 = 0

  /// The maximum number of lookups in one step; the remaining ready messages wait for the next step.
  ///
  /// Chosen here: a few milliseconds' worth, and all the dependencies of a hundred of the longest messages.
  static let stepLimit: UInt64 = 16_384

  init(identity: MemberID, configuration: Configuration, seed: UInt64) {
    self.identity = identity.value
    payloadLimit = configuration.payloadLimit
    deliversHistory = configuration.deliversHistory
    isIgnored = configuration.ablations.contains(.order)
    var generator = Generator(seed: seed)
    topics = TopicSet(limit: configuration.order.topics, key: SecretKey(using: &generator))
    limits = HoldLimits(configuration)
    held = HoldBack(limits.least, key: SecretKey(using: &generator))
    past = CausalPast(streams: configuration.streamCapacity)
    origins = FixedTable(count: configuration.streamCapacity)
    givenUp = FixedTable(count: configuration.streamCapacity)
    losses = FixedTable(count: configuration.streamCapacity)
    history = OrderHistory(streams: configuration.streamCapacity)
    patience = OrderPatience(configuration)
    scratch = FixedTable(rarelyWritten: configuration.payloadLimit)
  }

  /// Returns the size of the full tables in bytes.
  static func bytes(_ configuration: Configuration) -> Int {
    let (rules, streams) = (configuration.order, configuration.streamCapacity)
    return HoldLimits(configuration).bound + CausalPast.bytes(streams: streams)
      + (16 + MemoryLayout<StreamLosses>.stride) * streams
      + OrderHistory.bytes(streams: streams) + TopicTails.bytes + TopicSet.bytes(limit: rules.topics)
      + configuration.payloadLimit
  }

  /// The memory that held messages use beyond the buffer's size at the start.
  var growth: Int { limits.growth(held.size, longBytes: contents.longBytes) }

  /// Returns the index of an origin's reliable stream, nil when there is none. Resets the index's state if it
  /// belonged to another stream.
  mutating func place(of origin: UInt64, in streams: borrowing StreamTable) -> Int? {
    guard let place = streams.place(of: origin, .reliable) else { return nil }
    claim(place, for: origin)
    return place
  }

  mutating func claim(_ place: Int, for origin: UInt64) {
    guard origins[place] != origin else { return }
    past.forget(place)
    givenUp[place] = 0
    if hasLost { losses[place] = StreamLosses() }
    history.forget(place)
    origins[place] = origin
  }

  /// Removes dependencies on evicted streams: newcomers do not know these, and would wait for them.
  mutating func forgetGone(_ streams: borrowing StreamTable) {
    for position in (0..<past.count).reversed() {
      let place = past.dependency(position).place
      if streams[place].origin != origins[place] { claim(place, for: streams[place].origin) }
    }
  }

  /// Returns the origin and number of a dependency of our next causal message.
  func dependency(_ position: Int) -> MessageName {
    let (place, sequence) = past.dependency(position)
    return (origins[place], sequence)
  }

  /// Whether a message is held back.
  func holds(_ name: MessageName) -> Bool { held.count > 0 && held.contains(name.origin, name.sequence) }

  /// Whether recovery or a transfer looks for a missing message, and will end the wait for it.
  static func isKnown(_ name: MessageName, _ streams: borrowing StreamTable) -> Bool {
    guard name != content(of: name) else { return true }
    return streams.place(of: name.origin, .reliable).map { name.sequence <= streams[$0].knownHigh } ?? false
  }

  /// Messages that were received and wait for others.
  var undelivered: [MessageID] {
    var messages: [MessageID] = []
    var next = held.oldest
    while let place = next {
      let name = held[place].name
      messages.append(MessageID(origin: MemberID(name.origin), sequence: name.sequence))
      next = held.newer(than: place)
    }
    return messages
  }
}

// Time.
extension OrderKeeper {
  /// The delay before delivery is retried, when the application had no room and has not reported any since.
  /// Chosen here.
  private static var retryDelay: Nanoseconds { 100_000_000 }

  /// Whether a step has work: messages are held back, the buffer may shrink, or the newcomer period has ended.
  @inline(__always)
  func isAwake(now: Instant) -> Bool {
    held.count > 0 || history.isCatchingUp || looks != looksBefore || now >= limits.shrinkAt
      || history.isNewcomer && now >= history.newcomerUntil
  }

  /// When held-back messages next need work.
  var nextDeadline: Instant {
    guard let oldest = held.oldest else { return limits.shrinkAt }
    // Ready messages are delivered first: while the application has no room, no message times out. Work that
    // exceeded one step continues at once.
    if retryAt == .never, held.ready != nil { return Instant() }
    if retryAt != .never { return retryAt }
    let deadline: Instant = min(patience.deadline(heldAt: held[oldest].heldAt), limits.shrinkAt)
    return history.isNewcomer ? min(deadline, history.newcomerUntil) : deadline
  }

  /// Handles the retries and timeouts of held-back messages.
  mutating func advance(
    _ streams: borrowing StreamTable, incomplete: StreamPlaces, now: Instant, counters: inout Counters,
    into effects: inout Effects, isAlone: Bool, heardAt: (UInt64) -> Instant,
    isDenied: (MessageName) -> Bool
  ) {
    looksBefore = looks
    if now >= limits.shrinkAt, held.ready == nil { shrink(now: now) }
    advanceHistory(streams, incomplete: incomplete, now: now, counters: &counters, into: &effects)
    guard held.count > 0 else { return }
    if held.ready != nil || retryAt != .never {
      guard retryAt == .never || now >= retryAt || effects.deliveries.count == 0 else { return }
      releaseReady(streams, counters: &counters, into: &effects)
    }
    while retryAt == .never, held.ready == nil, let oldest = held.oldest,
      now >= patience.deadline(heldAt: held[oldest].heldAt)
    {
      patience.endWaits(
        in: &held, streams, isAlone: isAlone, now: now, heardAt: heardAt, isDenied: isDenied)
      releaseReady(streams, counters: &counters, into: &effects)
    }
    if retryAt != .never { retryAt = now + Self.retryDelay }
  }

  /// Frees the part of a grown buffer that its messages do not need.
  private mutating func shrink(now: Instant) {
    let size: HoldSize = limits.shrink(toFit: HoldSize(messages: held.count, bytes: held.bytesHeld), now: now)
    if size != held.size { held.resize(to: size) }
  }

  /// Schedules an immediate retry, because the application has room again.
  mutating func resume(now: Instant) {
    if retryAt != .never { retryAt = now }
  }
}
