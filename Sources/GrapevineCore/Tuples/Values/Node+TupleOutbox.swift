// Broadcasts the writes of tuples, and shares the system lane with its other senders.

/// Lets other broadcasts pass a backlog of tuples, which would otherwise take all room as soon as there is any.
struct LaneTurn {
  /// Whether tuples were sent since the last pause.
  private var hasSent: Bool = false
  /// Whether another sender waits for the next room in the lane.
  private(set) var isOwed: Bool = false
  /// The end of the pause in which that sender may retry; `never` without a pause.
  private(set) var pausedUntil: Instant = .never

  /// The time that a waiting task needs to retry.
  private static var pause: Nanoseconds { 5_000_000 }

  mutating func didSendTuple() { hasSent = true }

  mutating func didRefuseOther() { isOwed = hasSent }

  mutating func beginPause(now: Instant) { (hasSent, isOwed, pausedUntil) = (false, false, now + Self.pause) }

  /// Ends a pause that is over, and returns whether one continues.
  mutating func isPaused(now: Instant) -> Bool {
    if now >= pausedUntil { pausedUntil = .never }
    return pausedUntil != .never
  }
}

extension Node {
  /// Broadcasts a write at once if possible, and returns whether it did. Otherwise it must wait in the outbox.
  mutating func broadcastAtOnce(_ record: TupleRecord, now: Instant) -> Bool {
    tuples.outbox.message(bypassing: record, origin: identity.value).map { offerToLane($0, now: now) }
      ?? false
  }

  /// Broadcasts queued writes until the lane is full.
  @inline(never)
  mutating func flushTuples(now: Instant) {
    // After the next join, a comparison finds them.
    guard lifecycle == .connected || lifecycle == .leaving else { return tuples.outbox.removeAll() }
    if lane.turn.isOwed, lane.broadcasts.askForRoom(for: configuration.payloadLimit, links, now: now) {
      lane.turn.beginPause(now: now)
    }
    guard !lane.turn.isPaused(now: now), !lane.turn.isOwed else { return }
    while let message = tuples.nextBroadcast(), offerToLane(message, now: now) {
      tuples.outbox.didSend()
      lane.turn.didSendTuple()
    }
  }

  /// Whether the broadcasts that this node has written into a frame carry a piece of a long value.
  func hasLongValue(in messages: UnsafeRawBufferPointer) throws(DecodeError) -> Bool {
    var cursor = Cursor(RawSpan(_unsafeBytes: messages))
    var prefix = GossipPrefix()
    while cursor.remaining > 0 {
      let kind: UInt8 = try cursor.read(UInt8.self)
      if kind == MessageKind.oneHop { _ = try OneHopMark(from: &cursor) }
      let isAge: Bool = try prefix.read(kind, from: &cursor)
      guard !isAge, kind & MessageKind.gossip != 0 else { continue }
      for _ in 0..<(try GossipHeader(kind: kind, sender: identity.value, from: &cursor).count) {
        let payload: UnsafeRawBufferPointer = try cursor.readBytes(try cursor.readVariable())
        guard payload.count > SystemMessage.header, payload[1] == SystemMessage.tuple else { continue }
        var tuple = Cursor(
          RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: payload[SystemMessage.header...])))
        if try TupleRecord.read(from: &tuple, origin: identity.value).apart != nil { return true }
      }
    }
    return false
  }

  /// When `flushTuples` must be called at the latest, unless a neighbour's confirmation makes room before.
  var tupleFlushDeadline: Instant { tuples.outbox.isEmpty ? .never : lane.turn.pausedUntil }
}

extension TupleMap {
  fileprivate mutating func nextBroadcast() -> UnsafeRawBufferPointer? {
    outbox.next(in: table, origin: identity)
  }
}
