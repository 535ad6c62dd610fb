// New members that only meet each other. They may be the first of their cluster, or the members that have its tuples are silent.

/// What a node that joins has found out about its contacts.
struct ContactRoll {
  /// When joining fails.
  var giveUpAt: Instant = .never
  /// Whether the node has begun without contacts that had not answered.
  fileprivate var hasBegunAlone: Bool = false
  /// The addresses of each contact that has a name.
  fileprivate var names: [[Endpoint]] = []
  /// Whether a contact was silent at the last check.
  fileprivate var isIncomplete: Bool = false

  /// Whether the name of a contact has no address.
  var hasUnknown: Bool { names.contains(where: \.isEmpty) }

  /// Returns those of the missing addresses that are worth waiting for.
  ///
  /// A machine may have an IPv4 and an IPv6 address, so either family of a name stands for the other, unless it has fewer
  /// addresses. Within a family, the addresses may be different members, as those of a service are.
  fileprivate func awaited(of missing: some Collection<Endpoint>) -> [Endpoint] {
    var awaited: [Endpoint] = Array(missing)
    for name in names {
      let families: [[Endpoint]] = [name.filter { $0.ipv4 != nil }, name.filter { $0.ipv4 == nil }]
      guard families.contains(where: { 2 * $0.count >= name.count && !$0.contains(where: missing.contains) })
      else {
        continue
      }
      awaited.removeAll(where: name.contains)
    }
    return awaited
  }
}

extension Node {
  /// Tells the node the addresses of each contact that has a name; none for a name that is not resolved.
  package mutating func setContactNames(_ names: [[Endpoint]]) { roll.names = names }

  /// Whether the node is not ready, and a contact may have tuples of which it knows nothing.
  package var awaitsContacts: Bool {
    tuples.readiness.isNew && !tuples.hasReadyNeighbour && !(lifecycle == .connected && hasTuples)
  }

  /// Whether every contact is this node itself, so that no cluster exists.
  var isOnlyContact: Bool {
    let contacts = links.contacts
    guard !contacts.areAwaited, !roll.hasUnknown else { return false }
    return contacts.areRemembered ? contacts.all.isEmpty : roll.awaited(of: contacts.named).isEmpty
  }

  /// Whether a contact that led to this node is its own address. Otherwise a translator may lead to another member next time.
  func isOwn(_ contact: Endpoint, seenAs source: Endpoint) -> Bool {
    contact == source || contact.isLoopback || contact == membership.own.advertised
  }

  /// The seeds that are no members yet, and are worth waiting for.
  var silentContacts: [Endpoint] { roll.awaited(of: links.contacts.named.filter { !isMember(at: $0) }) }

  /// Before a new member becomes ready for lack of a ready neighbour: reports silent contacts, and waits for them.
  mutating func checkContacts(now: Instant, into effects: inout Effects) {
    guard tuples.readiness.isNew, !tuples.hasReadyNeighbour, membership.isEnabled else { return }
    let silent: [Endpoint] = silentContacts
    let wasIncomplete: Bool = roll.isIncomplete
    roll.isIncomplete = !silent.isEmpty || roll.hasUnknown
    if roll.isIncomplete, !wasIncomplete {
      var notice = Notice(.contactsAwaited)
      (notice.endpoint, notice.count) = (silent.first, max(1, silent.count))
      effects.add(notice)
    }
    let isWaiting: Bool = roll.isIncomplete || now < tuples.readiness.seedWait.until
    if isWaiting, now >= tuples.readiness.aloneAt, !links.contacts.areRefusing {
      return beginAlone(Notice(.beginsAlone), into: &effects)
    }
    // The last one to answer may have the tuples, and gets its time too.
    guard roll.isIncomplete || wasIncomplete else { return }
    tuples.readiness.decideAt = now + TupleReadiness.patience / (roll.isIncomplete ? 5 : 1)
    guard !silent.isEmpty, links.pendingCount < Configuration.handshakeSlots / 2 else { return }
    overlay.algorithm.meet(silent[links.generator.below(silent.count)], &links, now: now)
  }

  /// Reports that this node no longer waits for its contacts.
  mutating func beginAlone(_ notice: Notice, into effects: inout Effects) {
    roll.hasBegunAlone = true
    effects.add(notice)
  }

  /// Whether this node has begun without a contact that is still no member.
  var hasSilentContacts: Bool {
    guard roll.hasBegunAlone else { return false }
    let silent: [Endpoint] = links.contacts.named.filter {
      !membership.hasMember(at: $0) && !isMember(at: $0)
    }
    return !roll.awaited(of: silent).isEmpty || roll.hasUnknown && !broadcasts.past.hasHadNeighbours
  }

  /// Whether a seed is alive. A suspected seed may have crashed before it had the tuples, so it counts as silent.
  private func isMember(at contact: Endpoint) -> Bool {
    let run: UInt64? = links.contacts.run(at: contact)
    return (0..<membership.table.placesUsed).contains { place in
      let entry: MemberEntry = membership.table[place]
      return entry.isAlive && (entry.endpoint == contact || entry.run == run)
    }
  }
}

extension Notice {
  /// The silent contacts, as the subject of a sentence.
  fileprivate var silentContacts: String {
    let others = (count ?? 1) - 1
    return (name.map { "the seed \($0)" } ?? "a seed without an address")
      + (others > 0 ? " and \(others) more" : "")
  }
}

extension Notice.Kind {
  /// This member is not ready, because it has met only other new members, and is waiting for `count` seeds
  /// that may hold the cluster's tuples. They are its own seeds, or those of another new member.
  ///
  /// Start those seeds with the same cluster name and keys, or remove them from the list of seeds.
  public static let contactsAwaited: Notice.Kind = Notice.Kind("contactsAwaited") { notice in
    """
    this member is not ready without \(notice.silentContacts), which may hold the cluster's tuples: start \
    that seed with the same cluster name and keys, or remove it from the list of seeds
    """
  }
}
