// Keeping the active view full, alive and mixed.

extension HyParView {
  mutating func advance(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if wantsNeighbour(links), now >= nextConnect { connectOne(&links, now: now) }
    if hasExcess(links), now >= nextShed { shed(&links, now: now) }
    if now >= nextShuffle { shuffle(&links, now: now, counters: &counters, into: &effects) }
    if now >= nextExplore { explore(&links, now: now) }
    if now >= rescue.at { askForWalk(&links, now: now) }
    if links.surroundings.isDivided, now >= nextTrade { trade(&links, now: now) }
  }

  /// Whether the view has too many links, and another one can be drained. The cluster has outgrown its mesh, or a gateway has lost
  /// its role.
  private func hasExcess(_ links: borrowing Links) -> Bool {
    viewed(links).count > links.viewLimit && links.parting.slots.count < PartingLinks.limit
  }

  /// Gives up one link. If all members chose their youngest neighbour, the newest members would lose all their links.
  private mutating func shed(_ links: inout Links, now: Instant) {
    nextShed = now + links.jittered(Self.displacementPause)
    let far: SlotSet = surplus(links)
    let choices: SlotSet = far.isEmpty ? viewed(links) : far
    if let victim = links.generator.slot(of: choices) { links.displace(victim) }
  }

  /// Asks a contact for a link with the member at the end of a random walk.
  private mutating func askForWalk(_ links: inout Links, now: Instant) {
    rescue.count += 1
    rescue.at = rescue.count < Self.rescueLimit ? now + links.jittered(Self.rescueDelay) : .never
    guard !links.up.isEmpty, let contact = links.freeContact() else { return }
    links.greet(contact, peer: 0, need: .rescue, now: now)
  }

  func nextDeadline(_ links: borrowing Links) -> Instant {
    var deadline = min(min(nextShuffle, nextExplore), rescue.at)
    if links.surroundings.isDivided { deadline = min(deadline, nextTrade) }
    if hasExcess(links) { deadline = min(deadline, nextShed) }
    return wantsNeighbour(links) ? min(deadline, nextConnect) : deadline
  }

  /// Whether another candidate is to be asked: several at once as long as the view has room for several.
  private func wantsNeighbour(_ links: borrowing Links) -> Bool {
    guard viewed(links).count + links.pendingCount - links.adoptedCount < target,
      links.pendingCount < Configuration.handshakeSlots, !(hasJoined && ablations.contains(.replacement))
    else { return false }
    return links.passive.count > 0 || links.lost.count > 0 && links.up.isEmpty
      || links.contacts.all.contains { links.slot(of: $0) == nil }
  }

  /// Begins one handshake: with a remembered member, else with a contact, without any neighbour also with a
  /// lost member. Contacts are asked even by those with some neighbours: these may all be as lost as they
  /// are.
  private mutating func connectOne(_ links: inout Links, now: Instant) {
    let need: LinkNeed = links.up.isEmpty && !hasJoined ? .join : isStuck(links) ? .high : .low
    nextConnect = now + links.jittered(searchPause)
    // With few neighbours, a contact has its turn as often as remembered addresses, which may all be dead.
    // A node that leaves has no time for these.
    let isContactsTurn = links.neighbourCount * 2 < target && (links.isLeaving || links.generator.chance(0.5))
    if isContactsTurn, now >= nextContact, let contact = links.freeContact() {
      let limit = lonelyLimit(links) ?? (linksWithAll(links) ? 30 : 5) * 1_000_000_000
      nextContact = now + links.contactPause(&contactBackoff, limit: limit)
      links.greet(contact, peer: 0, need: need, now: now)
      return
    }
    if let peer = takeNear(&links) {
      links.greet(peer.endpoint, peer: peer.id, need: need, now: now)
      return
    }
    if links.neighbourCount + 1 >= target, let peer = links.takeReferral() {
      links.greet(peer.endpoint, peer: peer.id, need: need, now: now)
      return
    }
    if let peer = links.passive.pick(now: now, using: &links.generator) {
      links.greet(peer.endpoint, peer: peer.id, need: need, now: now)
      return
    }
    // Each shuffle restarts the search, but brings no contact back.
    let areDown: Bool = linksWithAll(links) && links.contacts.all.contains { links.slot(of: $0) == nil }
    guard now >= nextContact || !areDown else {
      nextConnect = nextContact
      return
    }
    // Before the turn passes to the next one: the first contact may have the highest priority.
    let contact = links.freeContact()
    nextConnect = now + links.contactPause(&contactBackoff, limit: lonelyLimit(links) ?? 30_000_000_000)
    if areDown { nextContact = nextConnect }
    if let contact,
      !links.up.isEmpty || links.lost.count == 0 || links.generator.chance(0.5)
    {
      links.greet(contact, peer: 0, need: need, now: now)
    } else if links.up.isEmpty, let peer = links.lost.pick(now: now, using: &links.generator) {
      links.greet(peer.endpoint, peer: peer.id, need: need, now: now)
    }
  }

  /// Whether every listed member is a neighbour. Contacts are then probably down, and the list of members looks for them too.
  private func linksWithAll(_ links: borrowing Links) -> Bool {
    links.listedCount > 1 && links.neighbourCount + 1 >= links.listedCount
  }

  /// The longest time between two contacts for a node without neighbours. Chosen here: members that started before their
  /// network meet within seconds, and other contacts are few.
  private func lonelyLimit(_ links: borrowing Links) -> Nanoseconds? {
    guard links.up.isEmpty else { return nil }
    return links.contacts.areRemembered ? 1_500_000_000 : 5_000_000_000
  }

  /// Whether a full member should make room: there is no neighbour, or two slots of the view stay free although many
  /// were asked. Then another member has one free slot afterwards, and the two find each other. A node that leaves and
  /// still looks for a neighbour has messages that no other member may have.
  private func isStuck(_ links: borrowing Links) -> Bool {
    guard !links.up.isEmpty, !links.isLeaving else { return true }
    // With so few neighbours, one member may have been the only way to the rest, and those left may be full.
    if target < 4, vacancy.isOfFailure, !isWhole(links),
      refusals >= refusalLimit(links, isLastPlace: true, isSmall: true)
    {
      return true
    }
    // In a small cluster, two members that are half full would displace each other for ever.
    let hasEnough = isWhole(links) && links.neighbourCount * 2 > target
    // The list supplies a few candidates a second. Asking the same full members again would leave a cut-off group alone for long.
    let limit: Int = links.isListComplete ? min(Self.lastRefusals, links.listedCount) : Self.lastRefusals
    return links.neighbourCount + 2 <= target && refusals >= limit && !hasEnough
  }

  /// Whether the cluster is too small for two full groups without a link between them.
  private func isWhole(_ links: borrowing Links) -> Bool {
    links.listedCount > 1 && links.listedCount < 2 * target
  }

  mutating func introduce(_ record: PeerRecord, _ links: inout Links, now: Instant) {
    links.lost.remove(record.endpoint)
    links.learn(record, now: now)
    // A few links join two halves.
    guard now >= nextAdoption else { return }
    nextAdoption = now + Self.adoptionPause
    links.greet(record.endpoint, peer: record.id, need: .high, now: now)
  }

  /// Tries a lost member again, and now and then trades a neighbour: members that are full of each other
  /// would else never meet others, and neither would three whose last slot all others refuse. A full view drops one when the
  /// trade succeeds.
  private mutating func explore(_ links: inout Links, now: Instant) {
    if links.lost.count > 0 { explorePace.stir() }
    let pause = explorePace.next()
    nextExplore = now + links.jittered(pause)
    guard !links.up.isEmpty else { return }
    if links.generator.chance(0.5), let peer = links.lost.pick(now: now, using: &links.generator) {
      links.greet(peer.endpoint, peer: peer.id, need: .high, now: now)
    } else if links.generator.chance(1.0 / 12), links.lost.count > 0, !linksWithAll(links),
      let contact = links.freeContact()
    {
      links.greet(contact, peer: 0, need: .low, now: now)
    } else if links.generator.chance(tradeChance(links, pause: pause)),
      links.neighbourCount + (target < 4 ? 1 : 0) >= target,
      links.parting.slots.isEmpty, let peer = links.passive.pick(now: now, using: &links.generator)
    {
      links.greet(peer.endpoint, peer: peer.id, need: .high, now: now)
    }
  }

  /// Cliques happen where few know each other; many that trade would only shake the tree that messages
  /// travel on. Where nothing has happened for a while, members have mixed. Chosen here.
  private func tradeChance(_ links: borrowing Links, pause: Nanoseconds) -> Double {
    // With two neighbours each, members easily stand in several rings. With three, any change can close a group of three or
    // four, also the last one before a quiet time.
    if target < 4, !isWhole(links) { return 1.0 / 6 }
    let usual = links.passive.count < 3 * target && !isWhole(links) ? 1.0 / 6 : 1.0 / 2_400
    return usual * Double(exploreInterval) / Double(pause)
  }
}
