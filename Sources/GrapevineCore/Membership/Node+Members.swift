// The members that a node knows.

extension Node {
  /// Whether this node has received the list of members of its cluster. Without a list, it knows nobody and
  /// never will.
  package var knowsMembers: Bool { !membership.isEnabled || !membership.sync.isNewcomer }

  /// Every member that is known, this node among them, in no particular order.
  package var members: [Member] {
    (0..<membership.table.placesUsed).compactMap {
      membership.table[$0].isHidden ? nil : membership.table.member($0)
    }
  }

  /// Returns the member with this id; nil when it is not known.
  package func member(_ id: StableID) -> Member? {
    membership.table.find(id.value).flatMap {
      membership.table[$0].isHidden ? nil : membership.table.member($0)
    }
  }

  /// Returns the living member with this run, such as the sender of a broadcast; nil when there is none any
  /// more.
  package func member(ofRun run: MemberID) -> Member? {
    if run == identity { return ownMember }
    return membership.table.place(ofRun: run.value).flatMap { membership.table.member($0) }
  }

  /// Returns the member with this id, even when it was forgotten since: then its status is left.
  package func formerMember(_ id: StableID) -> Member? {
    guard let place = membership.table.find(id.value), var member = membership.table.member(place) else {
      return nil
    }
    if membership.table[place].isHidden { member.status = .left }
    return member
  }

  /// The round trips to members that were measured: those of links, and of members that answered a probe.
  package var roundTrips: [StableID: Nanoseconds] {
    var times: [StableID: Nanoseconds] = [:]
    for place in 1..<max(1, membership.table.placesUsed) where membership.table[place].isLiving {
      let entry = membership.table[place]
      let linked = links.slot(ofMember: entry.run).map { links[$0].path.measuredMean } ?? 0
      let time = linked > 0 ? linked : UInt64(entry.roundTrip) * 1_000
      if time > 0 { times[StableID(entry.id)] = time }
    }
    return times
  }

  /// This node as others see it; nil until it has joined.
  package var ownMember: Member? {
    membership.isAnnounced ? membership.table.member(MemberTable.own) : nil
  }

  /// How many members there are, without making a list of them.
  package var memberCounts: MemberCounts { membership.table.counts }

  /// A hash of the ids, runs and incarnations of the living members.
  package var memberFingerprint: UInt64 { membership.table.fingerprint }

  /// Lifeguard's local health multiplier, which is how much this node doubts itself: 0, healthy, to 8.
  package var localHealth: Int { membership.doubt.multiplier }

  /// The members to keep for the next start.
  package var memberSnapshot: MemberSnapshot { membership.snapshot }

  /// Replaces this node's tags.
  ///
  /// - Throws: `MemberDataError` when the tags are longer than `Member.tagLimit`; nothing changed.
  package mutating func setTags(_ tags: [String: String], now: Instant) throws(MemberDataError) {
    membership.setTags(try MemberData.encode(tags), now: now)
  }

  /// Announces a new address of this node to all members.
  package mutating func advertise(_ endpoint: Endpoint, now: Instant) {
    membership.advertise(endpoint, now: now)
  }

  /// The tags of this node, which it has also while it is no member.
  package var ownTags: [String: String] {
    membership.own.tags.withUnsafeBytes { MemberData.decode(tags: $0) }
  }

  /// Restores the members of an earlier run, before joining. They are probed from time to time, and the
  /// node's incarnation continues from the snapshot.
  package mutating func recall(_ snapshot: MemberSnapshot) { membership.recall(snapshot) }

  /// Fills the list of members of a node that has founded a cluster, as if all had joined; for simulations
  /// too large to run every join.
  package mutating func assumeMembers(_ members: [(run: MemberID, endpoint: Endpoint)], now: Instant) {
    membership.assume(members, now: now)
  }
}

// Time.
extension Node {
  @inline(__always)
  mutating func advanceMembership(now: Instant, into effects: inout Effects) {
    // An isolated node keeps its list. If it forgot the others, it would consider its stale map current.
    if now >= membership.reconnects.at, membership.table.livingCount > 1 || !isCutOff {
      membership.forgetDeparted(now: now)
    }
    membership.advance(&links, now: now, counters: &counters, into: &effects)
    broadcasts.streams.reserve(members: membership.table.livingCount)
    if !membership.leads.doubted.isEmpty {
      for slot in membership.leads.doubted { links[slot].suspect(now: now) }
      membership.leads.doubted = []
    }
    while let record = membership.leads.introductions.take() {
      expect(record)
      overlay.algorithm.introduce(record, &links, now: now)
    }
    avoidForeigner(now: now, into: &effects)
    if let (run, place) = membership.signing.conflicts.take() {
      reportConflict(run, at: place, now: now, into: &effects)
    }
    forgetContacts(now: now)
    if let contact = membership.leads.strangeContact {
      membership.leads.strangeContact = nil
      overlay.algorithm.meet(contact, &links, now: now)
    }
    if let holder = membership.leads.conflict {
      membership.leads.conflict = nil
      effects.events.append(.nameConflict(holder))
      disconnect(now: now, into: &effects)
    }
  }
}

extension Membership {
  fileprivate mutating func assume(_ members: [(run: MemberID, endpoint: Endpoint)], now: Instant) {
    for member in members where member.run.value != run {
      var entry = MemberEntry()
      entry.id = StableID(address: member.endpoint).value
      entry.run = member.run.value
      entry.endpoint = member.endpoint
      entry.incarnation = 1
      entry.since = now
      entry.version = Frame.version
      entry.status = MemberStatus.alive.rawValue
      guard let (place, _) = table.add(entry) else { return }
      enterOrder(place)
    }
  }
}
