// A full view: every member is every other's neighbour.
//
// For clusters of a few dozen members. The member that accepts a newcomer notifies all others, and these greet it. Now
// and then neighbours exchange their lists of members, for those that missed a newcomer.

/// The rules and timers of a full view.
struct FullView: OverlayAlgorithm {
  let interval: Nanoseconds
  let handshakeTimeout: Nanoseconds
  var nextConnect = Instant.never
  var nextExchange = Instant.never
  var contactBackoff = Retry()

  init(_ configuration: Configuration) {
    interval = configuration.shuffleInterval.asNanoseconds / 4
    handshakeTimeout = configuration.handshakeTimeout.asNanoseconds
    contactBackoff.reset()
  }

  func meet(_ contact: Endpoint, _ links: inout Links, now: Instant) {
    links.greet(contact, peer: 0, need: .arc, now: now)
  }

  mutating func open(_ links: inout Links, now: Instant) {
    contactBackoff.reset()
    nextConnect = now
    nextExchange = now + links.jittered(interval)
  }

  mutating func contactsChanged(now: Instant) {
    contactBackoff.reset()
    nextConnect = min(nextConnect, now)
  }

  mutating func onConnect(
    _ connect: Connect, from source: Endpoint, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    guard links.neighbourCount < links.configuration.viewCapacity else {
      links.refuse(connect, .full, to: source, counters: &counters, into: &effects)
      return
    }
    let slot = links.establish(connect, from: source, now: now, counters: &counters, into: &effects)
    guard let slot, connect.need == .join else { return }
    let walk = ForwardJoin(ttl: 0, newcomer: PeerRecord(id: connect.sender, endpoint: source))
    for other in links.up - SlotSet(slot) {
      links.send(on: other, now: now, counters: &counters, into: &effects) {
        walk.write(to: &$1)
      }
    }
  }

  mutating func linkUp(
    _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    contactBackoff.reset()
    nextConnect = min(nextConnect, now)
  }

  mutating func linkLost(_ links: inout Links, now: Instant) { nextConnect = min(nextConnect, now) }

  mutating func shut(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {}

  mutating func onMessage(
    _ kind: UInt8, from slot: Int, _ cursor: inout Cursor, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    switch kind {
    case MessageKind.forwardJoin:
      links.learn(try ForwardJoin(from: &cursor).newcomer, now: now)
    case MessageKind.shuffle:
      // The end of a link asks: no walk, and the answer is a shuffle that asks for none.
      let sender = PeerRecord(id: links[slot].peer, endpoint: links[slot].endpoint)
      let shuffle = try Shuffle(sender: sender, from: &cursor)
      try links.readSample(from: &cursor, now: now)
      if shuffle.ttl > 0 { tell(slot, ttl: 0, &links, now: now, counters: &counters, into: &effects) }
    default:
      throw .unknownKind
    }
    nextConnect = min(nextConnect, now)
  }

  mutating func advance(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if now >= nextExchange {
      nextExchange = now + links.jittered(interval)
      if let slot = links.randomNeighbour() {
        tell(slot, ttl: 1, &links, now: now, counters: &counters, into: &effects)
      }
      // Lost members may be back.
      if let peer = links.lost.pick(now: now, using: &links.generator) {
        links.greet(peer.endpoint, peer: peer.id, need: .arc, now: now)
      }
    }
    if now >= nextConnect { connect(&links, now: now) }
  }

  func nextDeadline(_ links: borrowing Links) -> Instant { min(nextConnect, nextExchange) }

  private func tell(
    _ slot: Int, ttl: UInt8, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let head = Shuffle(
      hops: 0, ttl: ttl, nonce: 0, origin: PeerRecord(id: links.identity, endpoint: .zero))
    let endpoint = links[slot].endpoint
    links.send(on: slot, now: now, counters: &counters, into: &effects) { links, writer in
      head.write(to: &writer)
      links.writeSample(neighbours: PeerRecord.countLimit - 2, excluding: endpoint, to: &writer)
    }
  }

  /// Greets everybody known, a few at a time; without a neighbour, a contact.
  private mutating func connect(_ links: inout Links, now: Instant) {
    nextConnect = .never
    if links.up.isEmpty, !links.contacts.all.isEmpty {
      if let contact = links.freeContact() { links.greet(contact, peer: 0, need: .join, now: now) }
      nextConnect = now + links.contactPause(&contactBackoff, limit: 5_000_000_000)
    }
    while links.neighbourCount + links.pendingCount < links.configuration.viewCapacity,
      links.pendingCount < links.count - links.configuration.viewCapacity
    {
      guard let peer = links.passive.pick(now: now, using: &links.generator) else { break }
      let slot = links.greet(peer.endpoint, peer: peer.id, need: .arc, now: now)
      // Greeted already, or no slot: not asked for again in this loop.
      if slot == nil { links.passive.delay(peer.endpoint, until: now + 1_000_000_000) }
    }
    guard links.passive.count > 0 else { return }
    nextConnect = min(nextConnect, max(links.passive.firstEligible, now + links.jittered(handshakeTimeout)))
  }
}
