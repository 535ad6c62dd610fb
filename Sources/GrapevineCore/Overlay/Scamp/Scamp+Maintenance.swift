// Leases, isolation, and finding somebody to subscribe at.

extension Scamp {
  mutating func advance(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    repeatErrands(&links, now: now, counters: &counters, into: &effects)
    if now >= expiryAt { expire(&links, now: now, counters: &counters, into: &effects) }
    if now >= sweepAt { sweep(&links, now: now) }
    if now >= renewAt { renew(&links, now: now, counters: &counters, into: &effects) }
    if now >= isolatedAt { recover(&links, now: now, counters: &counters, into: &effects) }
    if wantsContact(links), now >= nextSeek { seek(&links, now: now, counters: &counters, into: &effects) }
    if links.lost.count > 0, now >= nextExplore { explore(&links, now: now) }
  }

  func nextDeadline(_ links: borrowing Links) -> Instant {
    var deadline = min(min(links.arcs.errands.firstDue, expiryAt), min(sweepAt, renewAt))
    deadline = min(deadline, isolatedAt)
    if wantsContact(links) { deadline = min(deadline, nextSeek) }
    if links.lost.count > 0 { deadline = min(deadline, nextExplore) }
    return deadline
  }

  /// Updates the timers after arcs have changed: whether we are isolated, and which links have become idle.
  mutating func review(_ links: borrowing Links, now: Instant) {
    if !links.arcs.incoming.isEmpty {
      isolatedAt = .never
    } else if isolatedAt == .never {
      isolatedAt = now + isolationTime
    }
    if sweepAt == .never, !(links.up - (links.arcs.outgoing | links.arcs.incoming)).isEmpty {
      sweepAt = now + Self.sweepDelay
    }
  }

  /// Drops the arcs whose subscriptions have expired.
  private mutating func expire(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    expiryAt = .never
    for slot in links.arcs.outgoing {
      let until = links[slot].arc.leaseUntil
      guard until != Instant() else { continue }
      if until <= now {
        release(slot, &links, now: now, counters: &counters, into: &effects)
      } else {
        expiryAt = min(expiryAt, until)
      }
    }
    review(links, now: now)
  }

  /// Gives up links that have been without an arc for too long, in spite of the other end's view of them.
  private mutating func sweep(_ links: inout Links, now: Instant) {
    sweepAt = .never
    for slot in links.up - (links.arcs.outgoing | links.arcs.incoming) {
      if now >= links[slot].upSince + Self.sweepDelay {
        links.displace(slot, seeksDetour: false)
      } else {
        sweepAt = now + Self.sweepDelay
      }
    }
  }

  /// Our lease is almost over: subscribes again through a random member of the partial view, and keeps that
  /// (§2.2).
  private mutating func renew(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    renewAt = now + links.jittered(lease / 20)
    guard let slot = links.randomOut() ?? links.randomNeighbour() else { return }
    subscribe(at: slot, as: .renewal, &links, now: now, counters: &counters, into: &effects)
  }

  /// Nobody has held us for too long: nothing would reach us. Subscribes again through a random member of the
  /// partial view (§2.2); with an empty one, `seek` finds somebody.
  private mutating func recover(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    isolatedAt = now + links.jittered(isolationTime)
    guard links.arcs.incoming.isEmpty, let slot = links.randomOut() else { return }
    subscribe(at: slot, as: .isolated, &links, now: now, counters: &counters, into: &effects)
  }

  /// Whether our view is empty and there is somebody to turn to.
  private func wantsContact(_ links: borrowing Links) -> Bool {
    guard links.arcs.outgoing.isEmpty, links.pendingCount < links.count - capacity else { return false }
    return !links.up.isEmpty || links.passive.count > 0 || links.lost.count > 0
      || links.contacts.all.contains { links.slot(of: $0) == nil }
  }

  /// Our view is empty: subscribes at a neighbour that holds us, or greets somebody to subscribe at.
  private mutating func seek(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    // At the end: the first contact may have the highest priority.
    defer { nextSeek = now + links.contactPause(&seekBackoff, limit: 5_000_000_000) }
    if let slot = links.randomNeighbour() {
      subscribe(at: slot, as: .newcomer, &links, now: now, counters: &counters, into: &effects)
      return
    }
    let isContactsTurn = links.generator.chance(0.5)
    if isContactsTurn, let contact = links.freeContact() {
      links.greet(contact, peer: 0, need: .join, now: now)
    } else if let peer = links.passive.pick(now: now, using: &links.generator) {
      links.greet(peer.endpoint, peer: peer.id, need: .join, now: now)
    } else if let contact = links.freeContact() {
      links.greet(contact, peer: 0, need: .join, now: now)
    } else if let peer = links.lost.pick(now: now, using: &links.generator) {
      links.greet(peer.endpoint, peer: peer.id, need: .join, now: now)
    }
  }

  /// Tries a lost member again: when it was the network, the arc is restored, and a healed partition is one
  /// cluster again.
  private mutating func explore(_ links: inout Links, now: Instant) {
    nextExplore = now + links.jittered(exploreInterval)
    guard !links.up.isEmpty, links.neighbourCount + links.pendingCount < capacity,
      let peer = links.lost.pick(now: now, using: &links.generator),
      let slot = links.greet(peer.endpoint, peer: peer.id, need: .arc, now: now)
    else { return }
    hold(slot, lease: leaseSeconds, &links, now: now)
  }
}
