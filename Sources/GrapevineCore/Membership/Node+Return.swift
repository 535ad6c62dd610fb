// Returning to the members of an earlier run.
//
// All members may start at the same time, or before the network is up. A node without contacts that reaches none of them founds a
// cluster and keeps their addresses as contacts, so the founders merge as soon as they reach each other.

extension Node {
  /// Joins through contacts, or through members that this node remembers. Without contacts, it founds a cluster when it
  /// remembers none, or none answers within `joinTimeout`.
  package mutating func rejoin(
    _ contacts: [Endpoint] = [], areFollowed: Bool = false, now: Instant, into effects: inout Effects
  ) {
    let remembered = membership.contacts(using: &links.generator)
    join(contacts, areFollowed: areFollowed, remembered: remembered, now: now, into: &effects)
  }

  /// The time after which this node begins without its named contacts; nil when it does not.
  ///
  /// A new store would make the node a second source of the cluster's tuples, without any of them.
  var waitBeforeServingAlone: Nanoseconds? {
    tuples.readiness.isNew && configuration.hasStore || links.contacts.areRemembered
      ? nil : configuration.servesAloneAfter?.asNanoseconds
  }

  /// Founds a cluster, waits longer or fails, when no contact has let the node join in time.
  mutating func endWaitForContacts(now: Instant, into effects: inout Effects) {
    let (wait, mayFound): (Nanoseconds?, Bool) = (waitBeforeServingAlone, !links.contacts.areRefusing)
    if wait != nil, mayFound, links.up.isEmpty {
      beginAlone(Notice(tuples.readiness.isNew ? .beginsAlone : .servesAlone), into: &effects)
      foundWithoutOthers(now: now, into: &effects)
    } else if now < roll.giveUpAt {
      phaseDeadline = min(roll.giveUpAt, wait.map { now + $0 } ?? .never)
    } else if links.contacts.areRemembered, mayFound {
      foundWithoutOthers(now: now, into: &effects)
    } else {
      effects.events.append(.joinFailed)
      disconnect(now: now, into: &effects)
    }
  }

  /// Founds a cluster because no member answered. Their addresses remain contacts.
  private mutating func foundWithoutOthers(now: Instant, into effects: inout Effects) {
    if configuration.ablations.contains(.returning) { links.contacts.forgetRemembered() }
    membership.open(isFounder: true, now: now)
    becomeConnected(now: now, into: &effects)
  }

  /// Removes remembered contacts when the node has a neighbour, and has asked them for long enough. A node without named ones keeps
  /// them for as long as departed members are remembered, and others for as long as messages are kept.
  ///
  /// A member that stopped while this one was restarting remembers it as gone, and may know nobody else who still runs.
  mutating func forgetContacts(now: Instant) {
    guard links.contacts.hasRemembered, lifecycle == .connected, !links.up.isEmpty,
      now.since(broadcasts.past.joinedAt)
        > (links.contacts.areRemembered ? membership.rules.memory.asNanoseconds : KeptMessages.lifetime)
    else { return }
    links.contacts.forgetRemembered()
  }
}

extension Membership {
  /// The maximum number of remembered members that a returning node contacts. Chosen here: most may be gone,
  /// and each costs a datagram now and then.
  private static var contactLimit: Int { 32 }

  /// Returns addresses of remembered members, in random order.
  ///
  /// The first half are those that were alive when the node stopped; `recall` adds them first. The rest are drawn from
  /// all others.
  fileprivate func contacts(using generator: inout Generator) -> [Endpoint] {
    var candidates = (1..<max(1, table.placesUsed)).compactMap { place -> Endpoint? in
      let entry = table[place]
      let isWorthAsking = entry.isLiving || entry.hasFailed && !entry.isForgotten
      return isWorthAsking && entry.endpoint.isUsable && entry.endpoint != own.advertised
        ? entry.endpoint : nil
    }
    let first = min(candidates.count, Self.contactLimit / 2)
    shuffle(&candidates[first...], using: &generator)
    candidates = Array(candidates.prefix(Self.contactLimit))
    shuffle(&candidates[...], using: &generator)
    return candidates
  }

  private func shuffle(_ endpoints: inout ArraySlice<Endpoint>, using generator: inout Generator) {
    for index in endpoints.indices {
      endpoints.swapAt(index, index + generator.below(endpoints.endIndex - index))
    }
  }
}

extension Notice.Kind {
  /// Seeds did not respond within the time set by `--serve-alone-after`, so this member starts without them.
  ///
  /// Check the seeds and the network. This member joins the seeds as soon as one responds.
  package static let beginsAlone: Notice.Kind = Notice.Kind("beginsAlone") { _ in
    """
    seeds did not respond within --serve-alone-after, so this member starts without them: it joins them as \
    soon as one responds
    """
  }

  /// No seed responded, so this member serves the tuples saved on its own disk. Those tuples may be stale.
  ///
  /// Check the seeds and the network. This member joins the cluster as soon as a seed responds.
  package static let servesAlone: Notice.Kind = Notice.Kind("servesAlone") { _ in
    """
    no seed responded, so this member serves its saved tuples alone: they may be stale. It joins the cluster \
    as soon as a seed responds
    """
  }
}
