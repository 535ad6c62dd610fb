// Subscriptions: asked for, led to a contact, copied, forwarded and kept.

// The subscriber's side.
extension Scamp {
  /// Subscribes at a neighbour, which a newcomer also holds, until its contact shows itself.
  mutating func subscribe(
    at slot: Int, as purpose: Subscription.Purpose, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    if purpose == .newcomer {
      provisional = links[slot].endpoint
      adoptableUntil = now + Self.adoptionPatience
      seekBackoff.reset()
      hold(slot, lease: leaseSeconds, &links, now: now)
      // A CONNECT with `join` implies that its sender holds the receiver.
      if links[slot].handshake.need != .join {
        tell(.arc(isHeld: true), on: slot, &links, now: now, counters: &counters, into: &effects)
      }
    }
    tell(
      .subscribe(purpose, lease: leaseSeconds), on: slot, &links, now: now, counters: &counters,
      into: &effects
    )
    if lease > 0 {
      // Shortly before its end, and not all at once: between four fifths and 95 % of it.
      let spread = lease / 20 * 3
      renewAt = now + (lease / 5 * 4 + UInt64(links.generator.below(Int(truncatingIfNeeded: spread))))
    }
  }

  /// The length of our own subscription's lease.
  var leaseSeconds: UInt64 { min(lease / 1_000_000_000, Subscription.leaseLimit) }

  /// The contact has answered. Our view begins with it, and not with the member that led us there.
  mutating func settle(
    with slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let guide = provisional == links[slot].endpoint ? nil : links.slot(of: provisional)
    (adoptableUntil, provisional) = (Instant(), .zero)
    hold(slot, lease: leaseSeconds, &links, now: now)
    if let guide, links.arcs.outgoing.contains(guide) {
      release(guide, &links, now: now, counters: &counters, into: &effects)
    }
  }
}

// Arcs.
extension Scamp {
  /// Handshakes with subscribers at a time. This bounds the greetings that forged subscriptions can cause. Chosen
  /// here: a living subscriber needs two round trips.
  private static var pendingLimit: Int { 8 }

  /// Holds the other end of a link.
  mutating func hold(_ slot: Int, lease: UInt64, _ links: inout Links, now: Instant) {
    links.setOut(slot, true, until: lease == 0 ? Instant() : now + lease &* 1_000_000_000)
    watchLease(of: slot, links)
  }

  mutating func watchLease(of slot: Int, _ links: borrowing Links) {
    let until = links[slot].arc.leaseUntil
    if until != Instant() { expiryAt = min(expiryAt, until) }
  }

  /// Holds the other end of a link no longer. A link that carries no arc is drained and closed.
  mutating func release(
    _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    links.setOut(slot, false)
    if links[slot].arc.isIn {
      tell(.arc(isHeld: false), on: slot, &links, now: now, counters: &counters, into: &effects)
    } else {
      links.displace(slot, seeksDetour: false)
    }
  }

  /// REPLACE: a leaver asks to hold another instead. It can replace only itself.
  mutating func onReplace(
    _ replace: Replace, from slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard links[slot].arc.isOut else {
      counters.droppedUnproven &+= 1
      return
    }
    links.setOut(slot, false)
    // The sender is about to leave, so no copy is sent on to it.
    let subscription = Subscription(purpose: .renewal, lease: replace.lease, subscriber: replace.substitute)
    if !keep(subscription, &links, now: now, counters: &counters, into: &effects) {
      forward(subscription, hops: 0, &links, now: now, counters: &counters, into: &effects)
    }
  }
}

// Copies.
extension Scamp {
  /// SUBSCRIPTION: keeps a copy with probability 1/(1+v), or sends it on (§2.1).
  mutating func take(
    _ subscription: Subscription, hops: UInt8, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    let isDue = hops >= hopLimit || keepsAlways || links.generator.chance(1 / Double(1 + links.viewSize))
    if isDue, keep(subscription, &links, now: now, counters: &counters, into: &effects) { return }
    forward(subscription, hops: hops, &links, now: now, counters: &counters, into: &effects)
  }

  /// Sends a copy on to a random member of the partial view; keeps it when there is none.
  mutating func forward(
    _ subscription: Subscription, hops: UInt8, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    let own = slotMask(of: subscription.subscriber, links)
    if hops < hopLimit, let next = links.randomOut(except: own) {
      pass(subscription, hops: hops + 1, to: next, &links, now: now, counters: &counters, into: &effects)
    } else if !keep(subscription, &links, now: now, counters: &counters, into: &effects) {
      counters.subscriptionsDropped &+= 1
    }
  }

  private mutating func pass(
    _ subscription: Subscription, hops: UInt8, to slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    counters.subscriptionsForwarded &+= 1
    tell(
      .subscription(subscription, hops: hops), on: slot, &links, now: now, counters: &counters, into: &effects
    )
  }

  /// Adds a subscriber to the partial view: on the link that there is, or with a handshake.
  ///
  /// - Returns: False when it is ourselves, is held already, or no slot is free.
  private mutating func keep(
    _ subscription: Subscription, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    let record = subscription.subscriber
    guard record.id != links.identity, record.endpoint.isUsable else { return false }
    if let slot = links.slot(of: record.endpoint) ?? links.slot(ofMember: record.id) {
      guard !links[slot].arc.isOut || record.endpoint == provisional else { return false }
      if record.endpoint == provisional { provisional = .zero }
      let isNew = !links[slot].arc.isOut
      hold(slot, lease: subscription.lease, &links, now: now)
      if isNew, links[slot].phase == .up {
        tell(.arc(isHeld: true), on: slot, &links, now: now, counters: &counters, into: &effects)
      }
    } else {
      guard links.neighbourCount + links.pendingCount < capacity, links.pendingCount < Self.pendingLimit,
        let slot = links.greet(record.endpoint, peer: record.id, need: .arc, now: now)
      else {
        counters.subscriptionsTurnedAway &+= 1
        return false
      }
      hold(slot, lease: subscription.lease, &links, now: now)
    }
    counters.subscriptionsKept &+= 1
    return true
  }

  private func slotMask(of record: PeerRecord, _ links: borrowing Links) -> SlotSet {
    (links.slot(of: record.endpoint) ?? links.slot(ofMember: record.id)).map { SlotSet($0) } ?? []
  }
}

// The contact's side, and the way to it.
extension Scamp {
  /// SUBSCRIBE: leads the subscriber to its contact, which may be this node.
  mutating func onSubscribe(
    _ purpose: Subscription.Purpose, _ lease: UInt64, from slot: Int, _ links: inout Links,
    now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    let link = links[slot]
    let subscription = Subscription(
      purpose: purpose, lease: lease, subscriber: PeerRecord(id: link.peer, endpoint: link.endpoint))
    links[slot].arc.subscribableAt = now + Self.resubscribeInterval
    if walkLength > 0 { _ = paySubscription(now: now) }
    let walk = IndirectWalk(subscription: subscription, steps: walkLength, degree: 1, isBack: false)
    hold(walk, &links, now: now, counters: &counters, into: &effects)
  }

  /// INDIRECT: a walk asks to be admitted.
  ///
  /// The paper makes the walk uniform by weights on the arcs, which all members adjust until those in and
  /// those out sum to one at each. A Metropolis-Hastings walk needs no weights and no convergence: a step
  /// along a random arc, either way, from a member of d arcs to one of d' is admitted with probability
  /// min(1, d/d'), which makes every member equally likely in the end (Metropolis et al., J. Chem. Phys. 21,
  /// 1953). The receiver decides, for it knows its own arcs and receives the sender's. The subscriber itself
  /// and its arcs count as absent.
  mutating func onIndirect(
    _ walk: IndirectWalk, from slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    let isOwn = walk.subscription.subscriber.id == links.identity
    let own = slotMask(of: walk.subscription.subscriber, links)
    let chance = Double(walk.degree) / Double(max(1, links.degree(except: own)))
    if walk.isBack {
      guard !isOwn else { return }
    } else if isOwn || !links.generator.chance(chance) {
      var back = walk
      back.isBack = true
      tell(.indirect(back), on: slot, &links, now: now, counters: &counters, into: &effects)
      return
    }
    hold(walk, &links, now: now, counters: &counters, into: &effects)
  }

  /// Forwards a walk that is here, or ends it.
  mutating func hold(
    _ walk: IndirectWalk, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let own = slotMask(of: walk.subscription.subscriber, links)
    let steps = min(walk.steps, walkLength)
    guard steps > 0, let next = links.randomArc(except: own) else {
      treat(walk.subscription, &links, now: now, counters: &counters, into: &effects)
      return
    }
    let onward = IndirectWalk(
      subscription: walk.subscription, steps: steps - 1, degree: UInt8(clamping: links.degree(except: own)),
      isBack: false)
    counters.indirectSteps &+= 1
    tell(.indirect(onward), on: next, &links, now: now, counters: &counters, into: &effects)
  }

  /// Treats a subscription as its contact: one copy to each member of the partial view and, of a member that
  /// nobody holds, c more (§2.1). A newcomer is offered an arc to us.
  private mutating func treat(
    _ subscription: Subscription, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard paySubscription(now: now) else {
      counters.droppedExcess &+= 1
      return
    }
    if subscription.purpose == .newcomer {
      offer(subscription.subscriber, &links, now: now, counters: &counters, into: &effects)
    }
    let own = slotMask(of: subscription.subscriber, links)
    var rest = lasting(links, now: now) - own
    if rest.isEmpty { rest = links.arcs.outgoing - own }
    guard !rest.isEmpty else {
      _ = keep(subscription, &links, now: now, counters: &counters, into: &effects)
      return
    }
    for slot in rest {
      pass(subscription, hops: 1, to: slot, &links, now: now, counters: &counters, into: &effects)
    }
    guard subscription.purpose != .renewal else { return }
    for _ in 0..<copies {
      guard let slot = links.randomOut(except: own) else { return }
      pass(subscription, hops: 1, to: slot, &links, now: now, counters: &counters, into: &effects)
    }
  }

  /// The part of the partial view that gets copies, without arcs of members that have subscribed again since. For the
  /// last eighth of a lease, on average, a member is held by old and new arcs; if both counted, each round of leases
  /// would make more arcs than it ends.
  private func lasting(_ links: borrowing Links, now: Instant) -> SlotSet {
    guard lease > 0 else { return links.arcs.outgoing }
    var mask = links.arcs.outgoing
    for slot in mask {
      let until = links[slot].arc.leaseUntil
      if until != Instant(), until <= now + lease / 8 { mask.remove(slot) }
    }
    return mask
  }

  /// Shows ourselves to a newcomer as its contact.
  private mutating func offer(
    _ newcomer: PeerRecord, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard newcomer.id != links.identity else { return }
    if let slot = links.slot(of: newcomer.endpoint) {
      guard links[slot].phase == .up else { return }
      tell(.adopt, on: slot, &links, now: now, counters: &counters, into: &effects)
      links.setIn(slot, true)
    } else if links.neighbourCount + links.pendingCount < capacity, links.pendingCount < Self.pendingLimit,
      let slot = links.greet(newcomer.endpoint, peer: newcomer.id, need: .contact, now: now)
    {
      links[slot].arc.isIn = true
    }
  }
}
