// Claiming a name: a newcomer asks its first neighbour whether another member has its name, and for its own
// address.

/// The state of a newcomer's claim.
struct Claim {
  enum Phase: UInt8 {
    case idle
    /// A neighbour was asked.
    case asking
    /// Another member has the name, and is being probed.
    case checking
  }

  var phase = Phase.idle
  var attempts = Retry()
  var deadline = Instant.never
  /// The incarnation to exceed.
  var incarnation: UInt32 = 0
  /// The member that has the name.
  var holder = Endpoint.zero
  var holderRun: UInt64 = 0
  var number: UInt32 = 0

  init() {}
}

extension Membership {
  /// The number of probes after which a name's holder counts as dead. Chosen here: at 30 % loss each way, one
  /// living holder in 30 does not answer.
  private static var attemptLimit: Int { 5 }

  /// The number of direct probes before neighbours probe the holder too. Chosen here: most holders answer
  /// within the 60 ms of two.
  private static var directAttempts: Int { 2 }

  /// The least timeout before the first retry; it doubles. Chosen here: a request that arrives before the
  /// ACCEPT on its link is soon retried.
  private static var firstWait: Nanoseconds { 20_000_000 }

  /// The incarnations by which a member is ahead of the one whose name it takes, so that it keeps the name if that one returns.
  /// Chosen here: a member that returns refutes one suspicion, and a few more if it was cut off with others.
  private static var successorLead: UInt32 { 16 }

  /// Whether the node is a member as far as its list is concerned; with no list it always is.
  var isReady: Bool { !isEnabled || isAnnounced }

  /// Handles a new link.
  mutating func linkUp(_ slot: Int, peer: UInt64, endpoint: Endpoint, now: Instant) {
    guard isOpen else { return }
    table.ways.open(slot, run: peer, endpoint: endpoint, now: now)
    wonder(slot, now: now)
    doubt.silence = prober.listeningTime(links: linkCount)
    // Those that knew of a new member may have left before they forwarded the update. And a member of another
    // cluster that merges with this one knows nothing of it.
    let isUnknownThere = newPause(now: now) < Self.syncDelay || table.place(ofRun: peer) == nil
    let isNew = isAnnounced && !signing.isPending && isUnknownThere
    linkNews.open(slot, introduces: isNew, now: now)
    signing.allowance.clear(slot: slot)
    if !isAnnounced, claim.phase != .checking {
      claim.phase = .asking
      claim.deadline = now
    }
    // The peer may be from another side of a partition.
    if isAnnounced { sync.at = min(sync.at, now + jittered(newPause(now: now))) }
  }

  /// Handles a lost link.
  mutating func linkDown(_ slot: Int, isSilent: Bool, now: Instant, up: SlotSet) {
    guard isEnabled else { return }
    let run = table.ways.close(slot)
    doubt.silence = prober.listeningTime(links: linkCount)
    if !isPlain {
      if let place = table.place(ofRun: run) { prober.order.hasten(place) }
      if isSilent { prober.didFallSilent(run: run) }
      prober.stir(now: now)
    }
    forgetAddress(slot)
    settleAddress(now: now)
    if sync.deadline != .never, sync.slot == slot { sync.stop() }
    if claim.phase == .asking, up.isEmpty { claim = Claim() }
  }

  /// Sends the claim of this node's name again, or announces the node when the former holder is silent.
  mutating func retryClaim(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if claim.phase == .checking, claim.attempts.count >= Self.attemptLimit {
      return announce(above: claim.incarnation, now: now)  // The former holder of the name is gone.
    }
    // All attempts together last about four timeouts of the slowest link.
    let timeout = max(Self.firstWait, links.longestTimeout / 8)
    claim.deadline = now + claim.attempts.next(timeout: timeout, limit: 16 * timeout)
    if claim.phase == .asking {
      // Ask all neighbours, and use the first reply: a link may be up on this side only.
      for slot in links.up {
        if claim.attempts.count > 2 { links[slot].suspect(now: now) }
        askAddress(slot, &links, now: now, counters: &counters, into: &effects)
      }
    } else {
      send(
        MessageKind.ping, number: claim.number, to: claim.holder, run: claim.holderRun, counters: &counters,
        into: &effects)
      if claim.attempts.count > Self.directAttempts {
        askNeighbours(links, counters: &counters, into: &effects)
      }
    }
  }

  /// Sends PING-REQ: neighbours may reach a holder that this node does not, such as one that is bound to
  /// 127.0.0.1.
  private mutating func askNeighbours(
    _ links: borrowing Links, counters: inout Counters, into effects: inout Effects
  ) {
    for slot in links.up {
      request(
        number: claim.number, id: own.id, to: links[slot].endpoint, run: links[slot].peer,
        withNews: false, counters: &counters, into: &effects)
    }
  }

  /// Handles CLAIM: replies which member has a name, and at which address the neighbour is seen.
  mutating func onClaim(
    _ cursor: inout Cursor, from slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    let asked = try cursor.read(UInt64.self)
    guard isOpen else { return }
    answerClaim(asked, slot, &links, now: now, counters: &counters, into: &effects)
  }

  /// Sends a neighbour which member has a name, and at which address the neighbour is seen. Id 0 stands for
  /// the id of that address.
  mutating func answerClaim(
    _ asked: UInt64, _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let link = links[slot]
    let id = asked == 0 ? StableID(address: link.endpoint).value : asked
    var answer = Claimed(id: id, observed: link.endpoint)
    if let place = table.find(id) {
      let entry = table[place]
      answer.incarnation = entry.incarnation
      answer.status = MemberStatus(rawValue: entry.status)
      answer.run = entry.run
      answer.endpoint = entry.endpoint
      // The neighbour's own earlier announcement, under the same run, is no conflict.
      if entry.run == link.peer { answer.status = .left }
      answer.namesEndedRun = entry.isGone && entry.run != link.peer
    }
    links.send(on: slot, now: now, counters: &counters, into: &effects) { _, writer in
      answer.write(to: &writer)
    }
  }

  /// Handles CLAIMED, a neighbour's reply.
  mutating func onClaimed(
    _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    let answer = try Claimed(from: &cursor)
    guard !isAnnounced || !answer.observed.isUsable else {
      return didSee(answer.observed, by: slot, now: now, counters: &counters)
    }
    guard claim.phase == .asking, answer.observed.isUsable else {
      counters.droppedUnproven &+= 1
      return
    }
    let seen = own.address ?? answer.observed
    guard answer.id == own.id || own.id == 0 && answer.id == StableID(address: seen).value else {
      counters.droppedUnproven &+= 1
      return
    }
    own.address = seen
    if answer.run != 0, answer.run != run { leads.formerRun = answer.run }
    addresses.seen[slot] = answer.observed
    addresses.silent.remove(slot)
    let present = table[MemberTable.own].incarnation
    let isLater =
      present == 0 || answer.status != nil && table[MemberTable.own].isOlder(than: answer.incarnation)
    claim.incarnation = isLater ? answer.incarnation : present
    let mayReturn: Bool = answer.status != nil && answer.status != .left && answer.endpoint != seen
    if mayReturn { claim.incarnation &+= Self.successorLead }
    // Nobody else can have a name that is an address.
    guard answer.isHeld, !rules.name.isEmpty, answer.endpoint != seen, answer.run != run,
      answer.endpoint.isUsable
    else {
      announce(above: claim.incarnation, now: now)
      return
    }
    claim.phase = .checking
    claim.holder = answer.endpoint
    claim.holderRun = answer.run
    claim.number = nextNumber()
    claim.attempts.reset()
    claim.deadline = now
  }

  /// Handles a probe's acknowledgement from the member that has this node's name, or from a neighbour that
  /// received one.
  ///
  /// - Returns: Whether it acknowledged the claim's probe.
  mutating func onClaimAnswer(_ number: UInt32, from sender: Sender) -> Bool {
    guard claim.phase == .checking, number == claim.number else { return false }
    guard sender.run == claim.holderRun && sender.id == own.id || isLinked(sender) else { return false }
    leads.conflict = claim.holder
    claim = Claim()
    return true
  }
}
