// Suspicion: from the first failed probe to the verdict.

extension Membership {
  /// The maximum number of suspects probed again in one period. Chosen here: a few datagrams. There are more
  /// suspects only when the network is partitioned, and then the fault is not theirs.
  private static var askedAgain: Int { 8 }

  /// Members that probe somebody else's suspect out of turn, on average. Chosen here: twice those that must agree.
  static var witnesses: Double { 6 }

  /// Raises or confirms a suspicion, because a member did not answer somebody's probe.
  mutating func suspect(
    _ place: Int, incarnation: UInt32, by accuser: UInt64, from slot: Int?, now: Instant,
    into effects: inout Effects
  ) {
    let entry = table[place]
    let isOurs = accuser == own.id
    if entry.isSuspect, entry.incarnation == incarnation {
      confirm(place, by: accuser, from: slot, now: now)
      if isOurs {
        table.note(place) { $0.isAccusedHere = true }
        // Reports of others count from now on.
        if rules.signs { suspects.due = min(suspects.due, deadline(of: place)) }
      }
      suspects.isAnyOurs = suspects.isAnyOurs || isOurs
      return
    }
    let wasBrief = entry.isAlive && isBrief(entry, now: now)
    table.update(place) {
      if entry.isAlive { $0.wasBrief = wasBrief }
      $0.status = MemberStatus.suspect.rawValue
      $0.incarnation = incarnation
      $0.since = now
      $0.confirmations = 0
      $0.accusers = (UInt32(truncatingIfNeeded: accuser), 0, 0)
      $0.accuser = accuser
      $0.isAccusedHere = isOurs
    }
    if !table[place].isListed {
      if suspects.isFull { suspects.clear(of: table) }
      table.note(place) { $0.isListed = true }
      suspects.append(place)
    }
    suspects.due = min(suspects.due, deadline(of: place))
    suspects.isAnyOurs = suspects.isAnyOurs || isOurs
    push(place, from: slot, now: now)
    if !isPlain, let way = table.ways.slot(of: entry.run) { leads.doubted.insert(way) }
    if entry.isAlive { report(.suspected, place, into: &effects) }
    // A few members probe the suspect themselves, to reach the required confirmations. In a signed cluster
    // all do, since accusations can be forged.
    if !isOurs, rules.signs || !isPlain && generator.chance(Self.witnesses / Double(others + 1)) {
      prober.order.hasten(place)
      prober.stir(now: now)
    }
  }

  /// Confirms a suspicion (Lifeguard): each independent accuser shortens the timeout, up to K of them, and is
  /// announced to others.
  private mutating func confirm(_ place: Int, by accuser: UInt64, from slot: Int?, now: Instant) {
    let entry = table[place]
    let name = UInt32(truncatingIfNeeded: accuser)
    let count = Int(entry.confirmations)
    guard count < Suspicion.confirmationLimit, name != entry.accusers.0,
      count < 1 || name != entry.accusers.1, count < 2 || name != entry.accusers.2
    else { return }
    table.note(place) {
      $0.confirmations += 1
      if count == 0 { $0.accusers.1 = name }
      if count == 1 { $0.accusers.2 = name }
      $0.accuser = accuser
    }
    suspects.due = min(suspects.due, deadline(of: place))
    push(place, from: slot, now: now)
  }

  /// Returns when a suspicion times out. A node that doubts its own health waits up to five times longer, since it may
  /// have missed the refutation. The accusers of a fully confirmed one do not: after a partition, all doubt themselves.
  func deadline(of place: Int) -> Instant {
    let entry = table[place]
    let maximum = ablations.contains(.confirmations) ? 1 : rules.suspicionMaximum
    // Accusations are not signed: they shorten a suspicion only if this node received no answer either.
    let confirmations = rules.signs && !entry.isAccusedHere ? 0 : Int(entry.confirmations)
    // The timeout grows with the logarithm of the members, for updates piggybacked on probes. Updates sent on
    // links, and received from several neighbours, reach everybody at once.
    let isCertain = isWatched && confirmations >= Suspicion.confirmationLimit
    let timeout = Suspicion.timeout(
      period: period, factor: rules.suspicionFactor, maximum: maximum,
      members: isCertain ? min(table.livingCount, 10) : table.livingCount, confirmations: confirmations)
    let possible: Int = max(1, min(Suspicion.confirmationLimit, table.livingCount - 2))
    let isWitness = confirmations >= possible && entry.isAccusedHere
    guard !isWitness, !ablations.contains(.selfDoubt) else { return entry.since + timeout }
    return entry.since + timeout / 2 &* UInt64(2 + doubt.multiplier)
  }

  /// Declares members failed whose suspicion has timed out, unless this node hears nobody.
  mutating func expireSuspicions(now: Instant, counters: inout Counters, into effects: inout Effects) {
    if doubt.isDeaf {
      suspects.due = now + period / 4
    } else {
      judge(now: now, counters: &counters, into: &effects)
    }
  }

  /// Probes this node's own suspects again. Where no third member can help, repeated probes make up for lost ones. Chosen here:
  /// twenty in a period, which let a refutation through in half a second although every second datagram is lost.
  mutating func probeSuspects(now: Instant, counters: inout Counters, into effects: inout Effects) {
    suspects.againAt = now + (others > 1 ? period : period / 20)
    var asked = 0
    for position in 0..<suspects.count where asked < Self.askedAgain {
      let place = suspects[position]
      guard table[place].isSuspect, table[place].isAccusedHere else { continue }
      asked += 1
      again(place, now: now, counters: &counters, into: &effects)
    }
  }

  private mutating func judge(now: Instant, counters: inout Counters, into effects: inout Effects) {
    var next = Instant.never
    var isAnyOurs = false
    for position in 0..<suspects.count {
      let place = suspects[position]
      guard table[place].isSuspect else { continue }
      let deadline = deadline(of: place)
      if deadline <= now {
        counters.failuresDeclared &+= 1
        fail(place, by: own.id, from: nil, now: now, into: &effects)
      } else {
        next = min(next, deadline)
        isAnyOurs = isAnyOurs || table[place].isAccusedHere
      }
    }
    suspects.clear(of: table)
    suspects.due = next
    suspects.isAnyOurs = isAnyOurs
  }

  /// The longest uptime of a member whose failure is no evidence of a network problem. Chosen here: most jobs
  /// end sooner.
  private static var briefLife: Nanoseconds { 60_000_000_000 }

  /// Whether a member ran only briefly, as short-lived senders do. A node that is new itself cannot know.
  private func isBrief(_ entry: MemberEntry, now: Instant) -> Bool {
    now.since(entry.since) < Self.briefLife && now.since(table[MemberTable.own].since) > 2 * Self.briefLife
  }

  /// Marks a member as failed, and announces that.
  mutating func fail(
    _ place: Int, by accuser: UInt64, from slot: Int?, now: Instant, into effects: inout Effects
  ) {
    table.update(place) {
      $0.status = MemberStatus.failed.rawValue
      $0.since = now
      $0.accuser = accuser
      $0.isAccusedHere = false
    }
    push(place, from: slot, now: now)
    report(.failed, place, into: &effects)
  }

  /// Declares all other members failed, because nothing is received any more: nobody could confirm or refute
  /// a suspicion.
  mutating func failOthers(now: Instant, counters: inout Counters, into effects: inout Effects) {
    guard !ablations.contains(.selfDoubt) else { return }
    for place in 1..<max(1, table.placesUsed) where table[place].isLiving {
      counters.failuresDeclared &+= 1
      fail(place, by: own.id, from: nil, now: now, into: &effects)
    }
  }

  /// Extends suspicions after this node was paused or deaf. Suspects that reached their deadline meanwhile
  /// get two more periods to refute.
  ///
  /// - Returns: The number of those suspects.
  mutating func spareSuspects(now: Instant) -> Int {
    var spared = 0
    let grace = now + 2 &* period
    for position in 0..<suspects.count {
      let place = suspects[position]
      guard table[place].isSuspect, deadline(of: place) < grace else { continue }
      let missing = grace.since(deadline(of: place))
      if deadline(of: place) <= now { spared += 1 }
      table.note(place) { $0.since = $0.since + missing }
    }
    suspects.due = min(suspects.due, grace)
    return spared
  }

  /// Probes a member out of turn, and includes its record, so that its answer can correct that.
  mutating func again(_ place: Int, now: Instant, counters: inout Counters, into effects: inout Effects) {
    var call = Call()
    call.reason = .again
    call.number = nextNumber()
    call.run = table[place].run
    call.deadline = now + period
    guard calls.add(call) else { return }
    // Send its known state, right or wrong.
    ping(place, number: call.number, tellsRecord: true, counters: &counters, into: &effects)
  }
}
