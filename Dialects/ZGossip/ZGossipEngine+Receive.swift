// Messages from other nodes.

import GrapevineCore

extension ZGossipEngine {
  /// Takes a message.
  ///
  /// - Parameters:
  ///   - message: Its first part.
  ///   - parts: How many it has; one of zgossip has one.
  ///   - peer: The other end's identity, when the properties of its connection say that it is one of ours.
  ///   - slot: The number of the connection.
  ///   - now: The present.
  ///   - changes: Takes the changed tuples.
  package mutating func receive(
    _ message: UnsafeRawBufferPointer, parts: Int = 1, peer: MemberID?, from slot: Int, now: Instant,
    into changes: inout ChangeBuffer
  ) -> ZGossipVerdict {
    guard slot >= 0, slot < links.count, links[slot].peer != .none else { return .fine }
    guard links[slot].peer != .ignored else {
      counters.ignored &+= 1
      return .fine
    }
    if !links[slot].isClient { links[slot].nextAt = now + interval(links[slot]) }
    counters.messagesReceived &+= 1
    let before = changes.count
    do throws(DecodeError) {
      guard parts == 1 else { throw .outOfRange }
      let decoded = try ZGossipMessage(decoding: message)
      let told = peer ?? said(decoded.kind, message, slot)
      guard told != identity else { return .isSelf }
      if peer == nil, told != nil { links[slot].saysIdentity = true }
      meet(told, decoded.kind, slot, now: now)
      try take(decoded, from: slot, now: now, into: &changes)
    } catch {
      note(changes, from: before, now: now)
      return miscount(slot, now: now)
    }
    return .fine
  }

  private mutating func miscount(_ slot: Int, now: Instant) -> ZGossipVerdict {
    counters.malformed &+= 1
    links[slot].malformed &+= 1
    guard links[slot].malformed >= configuration.malformedLimit else { return .malformed }
    release(slot, now: now)
    let isClient = links[slot].isClient
    links[slot] = ZGossipLink()
    links[slot].peer = .ignored
    links[slot].isClient = isClient
    links[slot].nextAt = now + interval(links[slot])
    return .hostile
  }

  /// The other end's identity, as the message itself tells it: only inside of a process.
  private func said(_ kind: ZGossipKind, _ message: UnsafeRawBufferPointer, _ slot: Int) -> MemberID? {
    guard kind == .hello || kind == .pong && links[slot].saysIdentity,
      message.count == ZGossipMessage.headSize + MemoryLayout<UInt64>.size
    else { return nil }
    let value = message.loadUnaligned(fromByteOffset: ZGossipMessage.headSize, as: UInt64.self)
    return MemberID(UInt64(bigEndian: value))
  }

  /// Learns the kind of the other end from its first message.
  private mutating func meet(_ peer: MemberID?, _ kind: ZGossipKind, _ slot: Int, now: Instant) {
    guard links[slot].peer == .unknown else { return }
    guard let peer else {
      // It was known here once, or takes itself for known: its HELLO is owed.
      if !links[slot].isClient, kind == .publish { links[slot].owesInvalid = true }
      return meetOriginal(slot, now: now)
    }
    // It gets this node's identity before anything else.
    if !links[slot].isClient { links[slot].pongsOwed = max(1, links[slot].pongsOwed) }
    guard let replicaSlot = assignSlot(to: slot) else {
      links[slot].owesInvalid = true
      return demote(slot, now: now)
    }
    links[slot].peer = .replica
    replica.linkUp(replicaSlot, peer: peer, now: now)
  }

  private mutating func meetOriginal(_ slot: Int, now: Instant) {
    (links[slot].peer, links[slot].metAt) = (.original, now)
    links[slot].youngUntil = now + configuration.conflictTime.asNanoseconds
    if links[slot].isClient { startReading(slot) }
  }

  /// Speaks the original's protocol to a node of ours, since one end has no free slot. That end says so with INVALID.
  private mutating func demote(_ slot: Int, now: Instant) {
    release(slot, now: now)
    links[slot].isDemoted = true
    links[slot].nextAt = now + interval(links[slot])
    meetOriginal(slot, now: now)
    if !links[slot].isReading { startReading(slot) }
  }

  /// Sends the other end every tuple, and all that come later.
  private mutating func startReading(_ slot: Int) {
    rewind(slot)
    links[slot].isReading = true
    guard links[slot].isClient else { return }
    (links[slot].owesFence, links[slot].fence) = (true, 0)
    links[slot].saidHello = true
  }

  private mutating func take(
    _ message: ZGossipMessage, from slot: Int, now: Instant, into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    let isOriginal = links[slot].peer == .original
    switch message {
    case .publish(let key, let value, _):
      counters.tuplesReceived &+= 1
      take(value, at: key, from: slot, now: now, into: &changes)
    case .hello where !links[slot].isClient:
      // A second one asks for everything again.
      if isOriginal { startReading(slot) }
    case .ping where !links[slot].isClient:
      if links[slot].pongsOwed < .max { links[slot].pongsOwed += 1 }
    case .pong where links[slot].isClient:
      if links[slot].pongsReceived != links[slot].pingsSent { links[slot].pongsReceived &+= 1 }
      if isOriginal {
        let isSlow = now.since(links[slot].pingedAt) > configuration.timeout.asNanoseconds / 2
        if isSlow, links[slot].pongsReceived == links[slot].pingsSent { suspect(slot) }
        endPass(slot, now: now)
      }
    case .invalid where links[slot].peer == .replica: demote(slot, now: now)
    case .invalid where links[slot].isClient && isOriginal:
      onInvalid(slot, now: now)
    case .native where links[slot].isDemoted: counters.unexpected &+= 1
    case .native(let payload):
      guard links[slot].peer == .replica, let slot = links[slot].slot else { throw .unknownKind }
      let before = changes.count
      try replica.receive(payload, from: slot, now: now, into: &changes)
      note(changes, from: before, now: now)
    case .hello, .ping, .pong, .invalid:
      counters.unexpected &+= 1
    }
  }

  /// Takes a tuple of an original.
  private mutating func take(
    _ value: UnsafeRawBufferPointer, at key: UnsafeRawBufferPointer, from slot: Int, now: Instant,
    into changes: inout ChangeBuffer
  ) {
    let source = UInt32(truncatingIfNeeded: slot)
    let (keyHash, valueHash) = (hash(key), hash(value))
    if let present = replica.find(key) {
      guard !present.value.hasBytes(of: value) else {
        counters.echoes &+= 1
        formerValues.confirm(keyHash, from: source)
        ownValues.confirm(keyHash, on: slot, now: now)
        return
      }
      guard !formerValues.isStale(keyHash, valueHash, from: source, now: now),
        !predatesOwn(keyHash, from: slot, now: now)
      else {
        counters.staleValues &+= 1
        if links[slot].isReading, formerValues.mayTell(keyHash, links: linksUsed) { resend(key, on: slot) }
        return
      }
    } else if isRevenant(keyHash, valueHash, at: key, from: slot, now: now) {
      counters.revenants &+= 1
      return
    }
    let before = changes.count
    do throws(TupleError) {
      _ = try replica.publish(value, at: key, from: links[slot].slot, lag: Self.lag, now: now, into: &changes)
    } catch {
      counters.refused &+= 1
      return
    }
    note(changes, from: before, source: source, now: now)
  }
}

// Removed tuples, and the order of first writes.
extension ZGossipEngine {
  /// How much earlier than now a tuple of an original is dated, though always later than the version it replaces. It
  /// may be an old tuple, or one of ours that an original brings before it comes itself; then the version with its
  /// lifetime wins. Chosen here: more than synchronised clocks differ by.
  private static var lag: Duration { .seconds(10) }

  /// Whether another value of a key comes on a new link that has not shown the value which was published here.
  private func predatesOwn(_ keyHash: UInt64, from slot: Int, now: Instant) -> Bool {
    let link = links[slot]
    let isNew = link.isClient ? !link.hasPassed : now < link.youngUntil
    guard link.peer == .original, isNew else { return false }
    return ownValues.isUnconfirmed(keyHash, on: slot, since: link.metAt)
  }

  /// Whether a tuple that is not here was removed or has expired.
  ///
  /// A node that was away at the removal knows the key, but not the removed value. It takes the value that the other
  /// end sends on a new link for the removed one.
  private func isRevenant(
    _ keyHash: UInt64, _ valueHash: UInt64, at key: UnsafeRawBufferPointer, from slot: Int, now: Instant
  ) -> Bool {
    if removedValues.has(keyHash, valueHash) { return true }
    guard links[slot].isPassing || now < links[slot].youngUntil, !removedValues.knows(keyHash) else {
      return false
    }
    return replica.remembersRemoval(key)
  }
}

// Telling a server of the original all tuples.
//
// A server that has heard nothing for a while forgets this node without a message, answers the next ones with INVALID
// and drops them. So everything is sent again, with HELLO before and a PING behind. Answers keep their order: when
// that PING is answered, all INVALIDs of the pass are here. If there were any, another pass follows: at first without
// HELLO, since a second one would be invalid, and with it if that pass fails, too.
extension ZGossipEngine {
  /// Time from which passes that come to nothing are put off, twice as long each time. Chosen here.
  private static var passInterval: Nanoseconds { 50_000_000 }

  mutating func onInvalid(_ slot: Int, now: Instant) {
    guard !links[slot].isPassing else {
      // Before it gets HELLO, its answers are about earlier messages.
      if !links[slot].owesHello { links[slot].sawInvalid = true }
      return
    }
    guard links[slot].passAt == .never else { return }
    // The pass will say HELLO.
    links[slot].saidHello = false
    putOffPass(slot, now: now)
  }

  private mutating func putOffPass(_ slot: Int, now: Instant) {
    let passes = links[slot].passes
    links[slot].passAt = passes == 0 ? now : now + Self.passInterval << UInt64(min(passes, 10))
    if passes < .max { links[slot].passes += 1 }
    if passes == 0 { beginPass(slot, now: now) }
  }

  /// Begins to tell everything again: with HELLO when the pass before had none.
  mutating func beginPass(_ slot: Int, now: Instant) {
    links[slot].passAt = .never
    guard links[slot].peer == .original, links[slot].isReading else { return }
    counters.resyncs &+= 1
    links[slot].sawInvalid = false
    links[slot].saidHello.toggle()
    links[slot].owesHello = links[slot].saidHello
    (links[slot].owesFence, links[slot].fence) = (true, 0)
    rewind(slot)
  }

  /// Ends the pass when its fence was answered.
  private mutating func endPass(_ slot: Int, now: Instant) {
    let link = links[slot]
    guard link.fence != 0, Int32(truncatingIfNeeded: link.pongsReceived &- link.fence) >= 0 else { return }
    (links[slot].fence, links[slot].hasPassed) = (0, true)
    guard link.sawInvalid else {
      links[slot].passes = 0
      return
    }
    putOffPass(slot, now: now)
  }
}
