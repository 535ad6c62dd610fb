// Becoming known: a newcomer asks its first neighbour whether another member has its name, and for its own address.

/// How far a newcomer is.
struct Claim {
  enum Phase: UInt8 {
    case idle
    /// A neighbour was asked.
    case asking
    /// Somebody has the name: whether it lives is being found out.
    case checking
  }

  var phase = Phase.idle
  var attempts = 0
  var deadline = Instant.never
  /// The incarnation to go above.
  var incarnation: UInt32 = 0
  /// The member that has the name.
  var holder = Endpoint.zero
  var holderRun: UInt64 = 0
  var number: UInt32 = 0

  init() {}
}

extension Membership {
  /// Times that a name's holder is asked until it counts as dead. Chosen here: at 30 % loss each way, one in 30
  /// that lives does not answer.
  private static var attemptLimit: Int { 5 }

  /// Times that the holder is asked before neighbours are to ask it too. Chosen here: most holders answer within the
  /// 60 ms of two.
  private static var directAttempts: Int { 2 }

  /// Half of the time to the first repetition; it doubles. Chosen here: a question that comes before the ACCEPT
  /// on its link is soon asked again.
  private static var firstWait: Nanoseconds { 10_000_000 }

  /// Whether the node is a member as far as its list is concerned; with no list it always is.
  var isReady: Bool { !isEnabled || isAnnounced }

  /// A link came up.
  mutating func linkUp(_ slot: Int, peer: UInt64, endpoint: Endpoint, now: Instant) {
    guard isOpen else { return }
    table.ways.open(slot, run: peer, endpoint: endpoint, now: now)
    wonder(slot, now: now)
    doubt.silence = listeningTime
    // Those that heard of a new member may have gone before they told others. And a member of another cluster that is to
    // become one with this has heard nothing.
    let isUnknownThere = newPause(now: now) < Self.syncDelay || table.place(ofRun: peer) == nil
    let isNew = isAnnounced && !isAwaitingSignature && isUnknownThere
    linkNews.open(slot, introduces: isNew, now: now)
    allowance.clear(slot: slot)
    if !isAnnounced, claim.phase != .checking {
      claim.phase = .asking
      claim.deadline = now
    }
    // Its other end may come out of another part of a cluster that was split.
    if isAnnounced { sync.at = min(sync.at, now + jittered(newPause(now: now))) }
  }

  /// A link went down.
  mutating func linkDown(_ slot: Int, isSilent: Bool, now: Instant, up: SlotSet) {
    guard isEnabled else { return }
    let run = table.ways.close(slot)
    doubt.silence = listeningTime
    if let place = table.place(ofRun: run) { order.hasten(place) }
    if isSilent { silentRun = run }
    stir(now: now)
    forgetAddress(slot)
    settleAddress(now: now)
    if sync.deadline != .never, sync.slot == slot { sync.stop() }
    if claim.phase == .asking, up.isEmpty { claim = Claim() }
  }

  mutating func advanceClaim(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard claim.phase != .idle, now >= claim.deadline else { return }
    if claim.phase == .checking, claim.attempts == Self.attemptLimit {
      return announce(above: claim.incarnation, now: now)  // The former holder of the name is gone.
    }
    claim.attempts = min(claim.attempts + 1, Self.attemptLimit)
    claim.deadline = now + Self.firstWait << UInt64(claim.attempts)
    if claim.phase == .asking {
      // All neighbours, and the first answer counts: a link may be up on this side only.
      for slot in links.up {
        if claim.attempts > 2 { links[slot].suspect(now: now) }
        askAddress(slot, &links, now: now, counters: &counters, into: &effects)
      }
    } else {
      send(
        MessageKind.ping, number: claim.number, to: claim.holder, run: claim.holderRun, counters: &counters,
        into: &effects)
      if claim.attempts > Self.directAttempts { askNeighbours(links, counters: &counters, into: &effects) }
    }
  }

  /// PING-REQ: neighbours may reach a holder that this node does not, such as one that is bound to 127.0.0.1.
  private mutating func askNeighbours(
    _ links: borrowing Links, counters: inout Counters, into effects: inout Effects
  ) {
    for slot in links.up {
      request(
        number: claim.number, id: ownID, to: links[slot].endpoint, run: links[slot].peer,
        withNews: false, counters: &counters, into: &effects)
    }
  }

  /// CLAIM: tells a neighbour which member has a name, and the address it is seen at.
  mutating func onClaim(
    _ cursor: inout Cursor, from slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    let asked = try cursor.read(UInt64.self)
    guard isOpen else { return }
    answerClaim(asked, slot, &links, now: now, counters: &counters, into: &effects)
  }

  /// Tells a neighbour which member has a name, or with 0 its address, and the address it is seen at.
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
      // Its own earlier announcement, under this very run, is nobody else.
      if entry.run == link.peer { answer.status = .left }
    }
    links.send(on: slot, now: now, counters: &counters, into: &effects) { _, writer in
      answer.write(to: &writer)
    }
  }

  /// CLAIMED: the answer of a neighbour.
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
    let seen = address ?? answer.observed
    guard answer.id == ownID || ownID == 0 && answer.id == StableID(address: seen).value else {
      counters.droppedUnproven &+= 1
      return
    }
    address = seen
    addresses.seen[slot] = answer.observed
    addresses.silent.remove(slot)
    let own = table[MemberTable.own].incarnation
    let isLater = own == 0 || answer.status != nil && table[MemberTable.own].isOlder(than: answer.incarnation)
    claim.incarnation = isLater ? answer.incarnation : own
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
    claim.attempts = 0
    claim.deadline = now
  }

  /// An answer of the member that has this node's name, or of a neighbour that got one.
  ///
  /// - Returns: Whether it was that.
  mutating func onClaimAnswer(_ number: UInt32, from sender: Sender) -> Bool {
    guard claim.phase == .checking, number == claim.number else { return false }
    guard sender.run == claim.holderRun && sender.id == ownID || isLinked(sender) else { return false }
    conflict = claim.holder
    claim = Claim()
    return true
  }
}
