// Lost members are probed at their old addresses. A member of another cluster may have such an address by
// then, and the two clusters must not merge. So an unexpected member must identify itself before a link is
// opened.

extension Notice.Kind {
  /// The address `name` belonged to a member that became unreachable, and a member of a different cluster now
  /// uses it. This member does not connect to it.
  ///
  /// No action is needed if addresses are reused on your network, as with containers. If the address is a seed,
  /// replace it in the list of seeds. To merge the two clusters, run `grapevine join` with that address.
  public static let addressReused: Notice.Kind = Notice.Kind("addressReused") { notice in
    """
    \(notice.label) was the address of an unreachable member, and now belongs to a member of another \
    cluster: this member does not connect to it. To merge the clusters, run 'grapevine join \(notice.label)'
    """
  }
}

extension Node {
  /// Whether the member that answers a greeting was expected at its address, or belongs to this cluster.
  /// Otherwise this ends the greeting.
  mutating func isExpected(
    _ challenge: Challenge, at source: Endpoint, now: Instant, into effects: inout Effects
  ) -> Bool {
    guard let slot = links.slot(of: source), links[slot].phase == .greeting,
      links[slot].handshake.nonce == challenge.nonce
    else { return true }
    guard membership.isOpen, links[slot].peer != challenge.sender,
      membership.table.place(ofAnyRun: challenge.sender) == nil,
      links.contacts.run(at: source) != challenge.sender,
      !links.contacts.fresh.contains(source), !meetings.isWanted(source)
    else { return true }
    if let affiliation = challenge.affiliation {
      if membership.isOwnCluster(affiliation, at: source, links.contacts) { return true }
      links.free(slot)
      links.passive.remove(source)
      links.lost.fail(source, now: now)
      // A process without seeds may still turn out to be alone, so it is tried again.
      if affiliation.hasSeeds { avoid(source) }
      membership.noteUnlisted(challenge.sender, at: source, now: now)
      return false
    }
    // Without an affiliation, the member can only be asked for its name.
    guard
      links.contacts.isRemembered(source)
        || membership.isAnnounced && !links[slot].handshake.isContact && links[slot].peer != 0
    else { return true }
    let roundTrip = now.since(links[slot].handshake.sentAt)
    links.free(slot)
    links.passive.remove(source)
    links.lost.fail(source, now: now)
    membership.identify(
      challenge.sender, at: source, roundTrip: roundTrip, now: now, counters: &counters, into: &effects)
    return false
  }

  /// Records the contacts at which a member is listed. A later process at such an address must belong to this cluster.
  mutating func noteMembersAtContacts() {
    for contact in links.contacts.fresh
    where membership.hasLivingMember(at: contact)
      || links.contacts.run(at: contact).map({ membership.isListed(run: $0) }) ?? false
    {
      links.contacts.didFindMember(at: contact)
    }
  }

  /// Lets a greeting that is under way accept a member that has identified itself. On a long path, there always is one.
  mutating func expect(_ record: PeerRecord) {
    guard let slot = links.slot(of: record.endpoint), links[slot].phase == .greeting,
      links[slot].handshake.isContact
    else { return }
    links[slot].peer = record.id
  }

  /// Stops contacting an unlisted member, and reports it if the list still lacks it after the next comparison.
  ///
  /// In a deploy, a member of this cluster often answers before the news of its start has arrived.
  @inline(__always)
  mutating func avoidForeigner(now: Instant, into effects: inout Effects) {
    if let endpoint = membership.leads.foreigner.take() { avoid(endpoint) }
    guard let unlisted = membership.leads.unlisted.first, now >= unlisted.reportAt else { return }
    membership.leads.unlisted.removeFirst()
    if membership.table.place(ofAnyRun: unlisted.run) == nil {
      reportReuse(of: unlisted.endpoint, now: now, into: &effects)
    }
  }

  mutating func avoid(_ endpoint: Endpoint) {
    links.lost.remove(endpoint)
    links.passive.remove(endpoint)
    if links.contacts.isRemembered(endpoint) { links.contacts.remove(endpoint) }
  }

  mutating func reportReuse(of endpoint: Endpoint, now: Instant, into effects: inout Effects) {
    if strangers.add(endpoint, now: now) { effects.add(Notice(.addressReused, endpoint: endpoint)) }
  }
}

extension Membership {
  /// Requests the name of an unknown run.
  ///
  /// - Parameter roundTrip: The time that its greeting took.
  fileprivate mutating func identify(
    _ run: UInt64, at endpoint: Endpoint, roundTrip: Nanoseconds, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    var call = Call()
    call.reason = .stranger
    call.number = nextNumber()
    call.run = run
    call.deadline = now + period + roundTrip
    guard calls.add(call) else { return }
    send(
      MessageKind.ping, number: call.number, to: endpoint, run: run, counters: &counters, into: &effects)
  }

  /// Handles the identity of an unknown run. It is accepted if it was a member before, or has no name yet.
  mutating func judgeStranger(_ sender: Sender, now: Instant) {
    if sender.id == 0 || table.find(sender.id) != nil {
      leads.introductions.add(PeerRecord(id: sender.run, endpoint: sender.endpoint))
    } else {
      leads.foreigner = sender.endpoint
      noteUnlisted(sender.run, at: sender.endpoint, now: now)
    }
  }

  /// Schedules the report of a process that does not seem to belong to this cluster.
  fileprivate mutating func noteUnlisted(_ run: UInt64, at endpoint: Endpoint, now: Instant) {
    guard leads.unlisted.count < CallTable.usualCapacity else { return }
    leads.unlisted.append((run, endpoint, now + rules.syncInterval.asNanoseconds))
  }
}
