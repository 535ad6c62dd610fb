// SCAMP: partial views that grow with the logarithm of the cluster's size, although no member knows that size.
//
// Ganesh, Kermarrec, Massoulié, "Peer-to-peer membership management for gossip-based protocols", IEEE Transactions on
// Computers 52(2), 2003. A newcomer subscribes at a contact, which sends a copy to each member of its partial view
// and c more. A member with v members in its view keeps a copy with probability 1/(1+v), or sends it on to one of
// them. A leaver asks most members that hold it to hold one of its own neighbours instead.
//
// An arc is a link with a direction: keeping a subscription is a handshake, and a CONNECT with `arc` notifies the
// other end that it is held. So both ends know their arcs, the link's keepalives serve as heartbeats, and an isolated
// member notices it. Differences from the paper, mostly because datagrams get lost and memory is bounded:
// - Copies are confirmed and sent again hop by hop, and hops have a limit. Without a free slot a copy is forwarded.
// - The founder, with its empty view, keeps its first newcomer.
// - Renewals make no further copies, or views would grow by c with every lease.
// - Lost members are tried again, so that a healed partition becomes one cluster again.

/// The rules and timers of SCAMP.
struct Scamp: OverlayAlgorithm {
  let copies: Int
  let hopLimit: UInt8
  let walkLength: UInt8
  /// 0 for none.
  let lease: Nanoseconds
  let isolationTime: Nanoseconds
  let keepsAlways: Bool
  let capacity: Int
  let exploreInterval: Nanoseconds
  let handshakeTimeout: Nanoseconds

  /// Until when our subscription may bring a contact that offers itself; zero when it may not.
  var adoptableUntil = Instant()
  /// The member that we subscribed at; we hold it until our contact answers.
  var provisional = Endpoint.zero
  var nextSeek = Instant.never
  var nextExplore = Instant.never
  var renewAt = Instant.never
  /// When an empty in-view has been empty for too long.
  var isolatedAt = Instant.never
  /// When the first lease of the partial view runs out, at the earliest.
  var expiryAt = Instant.never
  /// When links without an arc are closed.
  var sweepAt = Instant.never
  var seekBackoff = Retry()
  /// Limits the subscriptions of all members together.
  var subscriptions = LeakyBucket()

  /// How long a newcomer waits for its contact to show itself. Chosen here: a walk and a handshake, with
  /// losses.
  static var adoptionPatience: Nanoseconds { 5_000_000_000 }

  /// The time that a link may be without an arc, since the message that makes it one may be under way. Chosen here.
  static var sweepDelay: Nanoseconds { 1_000_000_000 }

  init(_ rules: ScampRules, _ configuration: Configuration) {
    copies = rules.copies
    hopLimit = UInt8(clamping: rules.hopLimit)
    walkLength = UInt8(clamping: rules.walkLength)
    lease = rules.lease?.asNanoseconds ?? 0
    isolationTime = rules.isolationTime.asNanoseconds
    keepsAlways = rules.keepsAlways
    capacity = configuration.viewCapacity
    exploreInterval = configuration.exploreInterval.asNanoseconds
    handshakeTimeout = configuration.handshakeTimeout.asNanoseconds
    seekBackoff.reset()
  }

  /// Does nothing: subscriptions are sent to contacts by themselves.
  func meet(_ contact: Endpoint, _ links: inout Links, now: Instant) {}

  mutating func open(_ links: inout Links, now: Instant) {
    links.arcs.errands.removeAll()
    (adoptableUntil, provisional) = (Instant(), .zero)
    (renewAt, expiryAt, sweepAt) = (.never, .never, .never)
    seekBackoff.reset()
    nextSeek = now
    nextExplore = now + links.jittered(exploreInterval)
    isolatedAt = now + links.jittered(isolationTime)
  }

  mutating func contactsChanged(now: Instant) {
    seekBackoff.reset()
    nextSeek = min(nextSeek, now)
  }

  mutating func onConnect(
    _ connect: Connect, from source: Endpoint, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    let yielded = links.arcs.yielded
    guard links.neighbourCount < capacity, isWelcome(connect.need, now: now) else {
      links.refuse(connect, .full, to: source, counters: &counters, into: &effects)
      return
    }
    let slot = links.establish(connect, from: source, now: now, counters: &counters, into: &effects)
    guard let slot else { return }
    if yielded.isOut { links.setOut(slot, true, until: yielded.leaseUntil) }
    if connect.need == .contact {
      settle(with: slot, &links, now: now, counters: &counters, into: &effects)
    } else {
      links.setIn(slot, true)
    }
    if yielded.need == .contact {
      tell(.adopt, on: slot, &links, now: now, counters: &counters, into: &effects)
      links.setIn(slot, true)
    }
  }

  /// Links are made for arcs only, and only a member that we looked for may be our contact.
  private func isWelcome(_ need: LinkNeed, now: Instant) -> Bool {
    switch need {
    case .join, .arc: true
    case .contact: now < adoptableUntil
    case .low, .high, .rescue: false
    }
  }

  mutating func linkUp(
    _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    switch links[slot].handshake.need {
    case .join where (links.arcs.outgoing - SlotSet(slot)).isEmpty:
      subscribe(at: slot, as: .newcomer, &links, now: now, counters: &counters, into: &effects)
    case .arc:
      break  // The CONNECT said so.
    case .join, .contact, .low, .high, .rescue:
      // The other end does not know from the handshake that it is held.
      if links[slot].arc.isOut {
        tell(.arc(isHeld: true), on: slot, &links, now: now, counters: &counters, into: &effects)
      }
    }
    if links[slot].arc.isOut { watchLease(of: slot, links) }
    // A new neighbour will probably subscribe in a moment.
    if links.arcs.outgoing.isEmpty { nextSeek = max(nextSeek, now + links.jittered(Self.sweepDelay)) }
    review(links, now: now)
  }

  mutating func linkLost(_ links: inout Links, now: Instant) {
    if links.arcs.incoming.isEmpty, isolatedAt == .never { isolatedAt = now + links.jittered(isolationTime) }
    if links.arcs.outgoing.isEmpty { nextSeek = min(nextSeek, now + links.jittered(handshakeTimeout / 4)) }
  }

  /// Unsubscribes: of those that hold us, all but c+1 are to hold members of our partial view instead, in
  /// turn (§2.3). The goodbye of the others is that the link is closed.
  mutating func shut(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    var holders = links.arcs.incoming
    var substitutes = substitutes(links, now: now)
    while holders.count > copies + 1, let holder = links.generator.slot(of: holders) {
      holders.remove(holder)
      // No member may hold itself; the next substitute is used then.
      let endpoint = links[holder].endpoint
      guard let turn = substitutes.firstIndex(where: { $0.substitute.endpoint != endpoint }) else { continue }
      let replace = substitutes.remove(at: turn)
      substitutes.append(replace)
      links.close(holder, now: now, counters: &counters, into: &effects) { replace.write(to: &$0) }
    }
    links.arcs.errands.removeAll()
  }

  private func substitutes(_ links: borrowing Links, now: Instant) -> [Replace] {
    var list: [Replace] = []
    for slot in links.arcs.outgoing {
      let link = links[slot]
      let record = PeerRecord(id: link.peer, endpoint: link.endpoint)
      list.append(Replace(lease: Self.secondsLeft(until: link.arc.leaseUntil, now: now), substitute: record))
    }
    return list
  }

  /// Whole seconds of a lease that are left; 0 when it does not end.
  static func secondsLeft(until: Instant, now: Instant) -> UInt64 {
    until == Instant() ? 0 : max(1, min(until.since(now) / 1_000_000_000, Subscription.leaseLimit))
  }
}
