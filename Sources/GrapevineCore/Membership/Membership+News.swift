// Membership updates ("news"): receiving and forwarding them.

extension Membership {
  /// The most incarnations by which an update may be ahead of the known one. Chosen here: no member refutes
  /// so often between two updates, and the comparison of such numbers is still correct.
  static var leapLimit: UInt32 { 1 << 16 }

  /// Handles an update.
  ///
  /// - Parameters:
  ///   - slot: The link it was received on; nil in a member frame.
  ///   - isContents: Whether it is no fresh update, but from a neighbour's table or from a failed member.
  ///   - sender: The sender of the member frame; nil on a link.
  /// - Returns: Whether it accuses this node, or has an older incarnation of it.
  mutating func onNews(
    _ kind: UInt8, from slot: Int?, isContents: Bool = false, sender: Sender? = nil, _ cursor: inout Cursor,
    now: Instant, counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    counters.newsReceived &+= 1
    if kind == MessageKind.signedAlive || kind == MessageKind.signedLeft {
      guard rules.signs else {
        tellIdentity(.identityNeeded, from: slot, sender: sender, now: now, into: &effects)
        throw .unknownKind
      }
      return try onFact(
        kind, from: slot, isContents: isContents, sender: sender, &cursor, now: now, counters: &counters,
        into: &effects)
    }
    guard kind != MessageKind.alive else {
      let alive = try AliveNews(from: &cursor)
      guard !rules.signs else {
        counters.factsRefused &+= 1
        tellIdentity(.identityMissing, from: slot, sender: sender, now: now, into: &effects)
        return false
      }
      let isOwnWord = sender.map { $0.run == alive.run && $0.endpoint == alive.endpoint } ?? false
      // An unknown sender may only announce itself.
      guard isOpen, isOwnWord || sender?.isKnown ?? true else { return false }
      if isOwnWord { catchUp(with: alive) }
      onAlive(
        fromHere(alive, told: slot), from: slot, isContents: isContents, now: now, counters: &counters,
        into: &effects)
      // A member with an outdated incarnation of this node gets a reply, like an accuser.
      return alive.run == run && alive.incarnation != table[MemberTable.own].incarnation
    }
    let verdict = try Verdict(kind, from: &cursor)
    let found: Int? = table.find(verdict.id)
    // A full table would refuse the suspect anyway.
    if isContents, verdict.status == .suspect, counters.membersRefused == 0,
      found.map({ table[$0].isLiving }) != true
    {
      sync.readiness.missedSuspectAt = now
    }
    guard isOpen, isAnnounced, let place = found else { return false }
    let entry = table[place]
    if place == MemberTable.own { return onOwn(verdict, now: now, counters: &counters, into: &effects) }
    guard sender?.isKnown ?? true else { return false }
    if rules.signs {
      guard verdict.status != .left else {
        counters.factsRefused &+= 1
        return false
      }
      guard isClaimInTime(verdict.incarnation, place) else { return false }
    }
    guard isCredible(verdict.incarnation, place, now: now, &counters) else { return false }
    // Ignore updates for an earlier incarnation.
    guard entry.incarnation == verdict.incarnation || entry.isOlder(than: verdict.incarnation) else {
      return false
    }
    if isContents, entry.isAlive || sender != nil && entry.isSuspect {
      // Do not trust the verdict, but probe the member next.
      prober.order.hasten(place)
      return false
    }
    on(verdict, at: place, from: slot, now: now, into: &effects)
    return false
  }

  /// Handles a verdict about this node, and returns whether the verdict needs a reply.
  private mutating func onOwn(
    _ verdict: Verdict, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    let entry: MemberEntry = table[MemberTable.own]
    if verdict.status == .failed, verdict.accuser != Verdict.nobody, !hasLeft, !sync.isNewcomer,
      doubt.learnOfFailure(of: verdict.incarnation, present: entry.incarnation)
    {
      effects.add(Notice(.declaredFailed))
    }
    guard !rules.signs else { return onClaim(ofOwn: verdict.incarnation, now: now, counters: &counters) }
    guard !hasLeft else { return false }
    if !entry.isOlder(than: verdict.incarnation), entry.incarnation != verdict.incarnation { return true }
    refute(above: verdict.incarnation, now: now, counters: &counters)
    return true
  }

  /// Reports that some members have an identity, and others have none.
  private mutating func tellIdentity(
    _ kind: Notice.Kind, from slot: Int?, sender: Sender?, now: Instant, into effects: inout Effects
  ) {
    let neighbour = slot.flatMap { table.ways.way(to: table.ways.run($0)) }
    guard let endpoint = neighbour?.endpoint ?? sender?.endpoint, signing.didSeeMismatch(now: now) else {
      return
    }
    effects.add(Notice(kind, endpoint: endpoint))
  }

  private mutating func on(
    _ verdict: Verdict, at place: Int, from slot: Int?, now: Instant, into effects: inout Effects
  ) {
    let entry = table[place]
    guard !entry.isHidden else { return }
    switch verdict.status {
    case .suspect:
      guard entry.isLiving else { return }
      suspect(
        place, incarnation: verdict.incarnation, by: verdict.accuser, from: slot, now: now, into: &effects)
    case .failed where entry.isLiving && rules.signs:
      // A member that reports a failure has no more evidence than one that suspects it.
      suspect(
        place, incarnation: verdict.incarnation, by: verdict.accuser, from: slot, now: now, into: &effects)
    case .failed where entry.isLiving && ablations.contains(.surprise):
      fail(place, by: verdict.accuser, from: slot, now: now, into: &effects)
    case .failed where entry.isLiving:
      // A failure without a prior suspicion gets the timeout of a fully confirmed suspicion.
      if entry.isAlive || entry.incarnation != verdict.incarnation {
        suspect(
          place, incarnation: verdict.incarnation, by: verdict.accuser, from: slot, now: now, into: &effects)
      }
      table.note(place) { $0.confirmations = UInt8(Suspicion.confirmationLimit) }
      if deadline(of: place) <= now {
        fail(place, by: verdict.accuser, from: slot, now: now, into: &effects)
      } else {
        suspects.due = min(suspects.due, deadline(of: place))
      }
    case .left where entry.status != MemberStatus.left.rawValue:
      leave(place, incarnation: verdict.incarnation, from: slot, now: now, into: &effects)
    case .failed, .left, .alive: return
    }
  }

  /// Marks a member as left, and forwards and reports that.
  mutating func leave(
    _ place: Int, incarnation: UInt32, from slot: Int?, now: Instant, into effects: inout Effects
  ) {
    table.update(place) {
      $0.status = MemberStatus.left.rawValue
      $0.incarnation = incarnation
      $0.since = now
    }
    push(place, from: slot, now: now)
    report(.left, place, into: &effects)
  }

  /// Returns whether an incarnation is plausible for a member. If not, schedules a probe of that member.
  private mutating func isCredible(
    _ incarnation: UInt32, _ place: Int, now: Instant, _ counters: inout Counters
  ) -> Bool {
    let entry = table[place]
    guard entry.isOlder(than: incarnation), incarnation &- entry.incarnation > Self.leapLimit else {
      return true
    }
    counters.newsIncredible &+= 1
    reconnects.hint(place, in: table, now: now)
    return false
  }

  /// Accepts a distant incarnation that a member announces from its own address. That overrides all earlier updates.
  private mutating func catchUp(with alive: AliveNews) {
    guard let place = table.find(alive.id), place != MemberTable.own, table[place].run == alive.run,
      alive.incarnation != table[place].incarnation,
      alive.incarnation &- table[place].incarnation > Self.leapLimit,
      table[place].incarnation &- alive.incarnation > Self.leapLimit
    else { return }
    table.update(place) { $0.incarnation = alive.incarnation &- 1 }
  }
}

// ALIVE.
extension Membership {
  /// Handles ALIVE, a member's statement about itself.
  ///
  /// - Returns: Whether it is now the known state of another member.
  @discardableResult
  mutating func onAlive(
    _ alive: AliveNews, from slot: Int?, isContents: Bool, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    guard alive.endpoint.isUsable else { return false }
    let id = alive.id
    guard id != own.id else {
      onOwn(alive, now: now, counters: &counters, into: &effects)
      return false
    }
    guard let place = table.find(id) else {
      return add(alive, id, from: slot, isContents: isContents, now: now, counters: &counters, into: &effects)
    }
    let entry = table[place]
    guard rules.signs || isCredible(alive.incarnation, place, now: now, &counters) else { return false }
    // For a member that is only recalled from an earlier run of this node, the same incarnation counts as new.
    let isTie = entry.incarnation == alive.incarnation && (entry.run < alive.run || entry.isRecalled)
    guard entry.isOlder(than: alive.incarnation) || isTie else {
      let isDuplicate = entry.isAlive && entry.run == alive.run && entry.incarnation == alive.incarnation
      if isDuplicate, let slot { linkNews.noteDuplicate(place, of: table, from: slot) }
      // The neighbour considers it alive. It may be, on the other side of a former partition.
      if entry.hasFailed, isContents, entry.incarnation == alive.incarnation { hint(place, now: now) }
      // Or it restarted where nobody remembered it, and its incarnations start over.
      if entry.isGone, entry.run != alive.run {
        challenge(alive, place, now: now, counters: &counters, into: &effects)
      }
      return false
    }
    let change = change(of: entry, by: alive, place, &counters)
    // A missing NACK may be a dead helper's. A refutation proves that this node alone has not heard a living member.
    if entry.isSuspect, entry.isAccusedHere, entry.confirmations == 0, entry.run == alive.run, !isPlain {
      doubt.change(by: 1)
    }
    if entry.run != alive.run {
      replaced.add(
        (entry.run, id, RunStatus(kind: entry.isGone && !entry.hasFailed ? .left : .replaced, since: now)))
    }
    table.update(place) {
      if !entry.isAlive || change != nil { $0.since = now }
      if entry.run != alive.run { $0.listedAt = now }
      $0.run = alive.run
      $0.endpoint = alive.endpoint
      $0.incarnation = alive.incarnation
      $0.version = alive.version
      $0.status = MemberStatus.alive.rawValue
      $0.wasBrief = false
      $0.confirmations = 0
      $0.isAccusedHere = false
      $0.isRecalled = false
      $0.isForgotten = false
    }
    reconnects.unhint(place, in: table)
    table.setData(place, name: alive.name, tags: alive.tags)
    enterOrder(place)
    // A neighbour on this machine may know by now at which address others reach it.
    if own.address?.isLoopback == true { settleAddress(now: now) }
    if !(isContents && sync.isNewcomer) { push(place, from: slot, now: now) }
    if let change { report(change, place, into: &effects) }
    return true
  }

  /// Returns the change that a later incarnation of a known member represents.
  private func change(
    of entry: MemberEntry, by alive: AliveNews, _ place: Int, _ counters: inout Counters
  ) -> MemberChange? {
    if entry.run != alive.run {
      if entry.isLiving, entry.endpoint != alive.endpoint { counters.nameConflicts &+= 1 }
      return .joined
    }
    switch MemberStatus(rawValue: entry.status) {
    case .failed: return entry.isRecalled || entry.isForgotten ? .joined : .merged
    case .left: return .joined
    case .suspect: return .recovered
    case .alive, nil:
      let isSame = entry.endpoint == alive.endpoint && table.tags(place).elementsEqual(alive.tags)
      return isSame ? nil : .updated
    }
  }

  /// Sends a new run of a failed or left member its last known incarnation, so that it announces a higher one.
  private mutating func challenge(
    _ alive: AliveNews, _ place: Int, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard effects.datagrams.hasRoom, reconnects.takeChallenge(now: now) else { return }
    var writer = beginFrame(&effects)
    _ = writeNews(place, to: &writer, counters: &counters)
    finishFrame(
      &writer, to: alive.endpoint, run: alive.run, withNews: false, counters: &counters, into: &effects)
  }

  private mutating func add(
    _ alive: AliveNews, _ id: UInt64, from slot: Int?, isContents: Bool, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    var entry = MemberEntry()
    entry.id = id
    entry.run = alive.run
    entry.endpoint = alive.endpoint
    entry.incarnation = alive.incarnation
    (entry.since, entry.listedAt) = (now, now)
    entry.version = alive.version
    entry.status = MemberStatus.alive.rawValue
    guard let (place, forgotten) = table.add(entry) else {
      counters.membersRefused &+= 1
      return false
    }
    if let forgotten {
      counters.membersForgotten &+= 1
      reconnects.didReplace(forgotten)
      news.remove(place)
    }
    table.setData(place, name: alive.name, tags: alive.tags)
    enterOrder(place)
    if !(isContents && sync.isNewcomer) { push(place, from: slot, now: now) }
    report(.joined, place, into: &effects)
    return true
  }

  mutating func enterOrder(_ place: Int) {
    guard !table[place].isOrdered else { return }
    table.note(place) { $0.isOrdered = true }
    prober.order.add(place, using: &generator)
  }

  /// Handles an ALIVE with this node's id, and refutes it if it conflicts with this node's state.
  private mutating func onOwn(
    _ alive: AliveNews, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard isAnnounced, !hasLeft else { return }
    let own = table[MemberTable.own]
    let isLater = own.isOlder(than: alive.incarnation)
    if alive.run == run {
      if isLater { refute(above: alive.incarnation, now: now, counters: &counters) }
      return
    }
    guard isLater || own.incarnation == alive.incarnation else { return }
    // An earlier run of this node, or another member with its name. Of two living ones, the later incarnation keeps the name, so
    // a member that was replaced gives way when it returns. Of equal ones, the greater run keeps it.
    if alive.endpoint != own.endpoint {
      counters.nameConflicts &+= 1
      if isLater || alive.run > run {
        if refutations.takeRivalProbe(now: now) {
          askRival(alive, now: now, counters: &counters, into: &effects)
        }
        return
      }
    }
    refute(above: alive.incarnation, now: now, counters: &counters)
  }

  /// Probes a member that is reported to have this node's name. Only an answer under that name proves the conflict; without
  /// one, the report is refuted.
  private mutating func askRival(
    _ alive: AliveNews, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    var call = Call()
    call.reason = .rival
    call.number = nextNumber()
    call.run = alive.run
    call.deadline = now + period
    (call.requester, call.requesterNumber) = (alive.endpoint, alive.incarnation)
    guard calls.add(call) else { return refute(above: alive.incarnation, now: now, counters: &counters) }
    send(
      MessageKind.ping, number: call.number, to: alive.endpoint, run: alive.run, counters: &counters,
      into: &effects)
  }

  /// Refutes the report of a rival that has not answered under this node's name, unless another refutation has.
  mutating func outbid(_ call: Call, now: Instant, counters: inout Counters) {
    let own = table[MemberTable.own]
    guard !hasLeft, own.isOlder(than: call.requesterNumber &+ 1) else { return }
    refute(above: call.requesterNumber, now: now, counters: &counters)
  }

  /// Announces that this node is alive, with a higher incarnation. Defers that shortly after another refutation.
  mutating func refute(above incarnation: UInt32, now: Instant, counters: inout Counters) {
    guard !ablations.contains(.refutation), let highest = refutations.accuse(incarnation, now: now) else {
      return
    }
    counters.refutations &+= 1
    // Lifeguard: having to refute an accusation suggests that this node's own health is poor.
    if refutations.takeBlame(period: period, now: now) { doubt.change(by: 1) }
    raise(above: highest, now: now)
  }
}

// Sending updates.
extension Membership {
  /// How many times an update is transmitted. SWIM's λ is 4, as in memberlist (Lifeguard, arXiv 1707.00788 §V).
  var transmissions: Int { Suspicion.transmissions(4, members: table.livingCount) }

  /// Fills a member frame with pending updates.
  mutating func tellNews(in writer: inout Writer, counters: inout Counters) {
    guard news.count > 0 else { return }
    news.tell(limit: transmissions, of: table, to: &writer, counters: &counters)
  }

  /// Writes the update for a member's current state.
  func writeNews(_ place: Int, to writer: inout Writer, counters: inout Counters) -> Bool {
    table.writeNews(place, to: &writer, counters: &counters)
  }

  /// Writes a neighbour's pending updates: up to `limit` bytes, and at least one if that fits.
  mutating func writeLinkNews(_ slot: Int, limit: Int, to writer: inout Writer, counters: inout Counters) {
    let isBehind = linkNews.tell(slot, limit: limit, of: table, to: &writer, counters: &counters)
    // The peer recovers skipped updates by comparing tables.
    if isBehind { counters.newsSkipped &+= 1 }
  }
}
