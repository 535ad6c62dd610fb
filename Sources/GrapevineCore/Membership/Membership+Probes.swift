// Probing, for this node and for others.

extension Membership {
  /// Handles timeouts of pending probes.
  mutating func expireCalls(now: Instant, counters: inout Counters, into effects: inout Effects) {
    while var call = calls.takeOverdue(now: now) {
      if call.reason == .rival { outbid(call, now: now, counters: &counters) }
      if call.reason == .witness { witnessDidTimeOut(call, now: now, counters: &counters, into: &effects) }
      if call.reason == .direct { directPingDidTimeOut(call, now: now, counters: &counters, into: &effects) }
      guard call.reason == .relay, !call.hasTimedOut else { continue }
      // The requester waits until its period ends, so a late ACK is still forwarded.
      call.hasTimedOut = true
      call.deadline = now + period
      _ = calls.add(call)
      counters.nacksSent &+= 1
      send(
        MessageKind.nack, number: call.requesterNumber, to: call.requester, run: call.requesterRun,
        counters: &counters, into: &effects)
    }
  }

  /// Fails an unanswered probe, and begins the next period.
  mutating func endPeriod(now: Instant, counters: inout Counters, into effects: inout Effects) {
    if prober.probe.isActive { probeFailed(now: now, counters: &counters, into: &effects) }
    beginPeriod(now: now, counters: &counters, into: &effects)
  }

  /// The factor by which poor local health stretches this node's timeouts and periods.
  var patience: UInt64 {
    ablations.contains(.localHealth) ? 1 : UInt64(doubt.multiplier + 1)
  }

  /// The timeout for an ACK: twice the 99th percentile of round trips, once enough were measured.
  private var timeout: Nanoseconds {
    let configured = rules.probeTimeout.asNanoseconds
    guard !ablations.contains(.measuredTimeouts), let late = prober.roundTrips.late else { return configured }
    return min(max(2 &* late, period / 50), max(configured, period / 2))
  }

  /// The longest time for an ACK. Chosen here: two hops by geostationary satellites, and their queues.
  private static var longestAnswer: Nanoseconds { 2_000_000_000 }

  private mutating func beginPeriod(now: Instant, counters: inout Counters, into effects: inout Effects) {
    let length = period &* patience
    // Count from the scheduled start of the period, so that the delays of late timers do not add up.
    prober.periodAt = now.since(prober.periodAt) < period / 4 ? prober.periodAt + length : now + length
    prober.probe = Probe()
    guard prober.takeTurn(mayBackOff: isWatched, now: now), let place = nextTarget() else { return }
    guard !isNeighbour(place, now: now) else { return doubt.change(by: -1) }
    let entry = table[place]
    prober.probe.isActive = true
    prober.probe.place = place
    prober.probe.id = entry.id
    prober.probe.run = entry.run
    prober.probe.incarnation = entry.incarnation
    prober.probe.number = nextNumber()
    prober.probe.sentAt = now
    // A period is longer than the round trip (SWIM §3.1).
    let answerTime: Nanoseconds = answerTime(of: place)
    prober.probe.askAt = now + max(timeout &* patience, answerTime)
    prober.periodAt = max(prober.periodAt, now + 2 &* answerTime)
    if prober.takeSilence(of: entry.run) {
      // Several probes on its link have failed. Request indirect probes at once, and leave time for their ACKs.
      prober.probe.askAt = now
      let known = prober.roundTrips.late == nil ? period / 2 : 3 &* timeout
      prober.periodAt = min(prober.periodAt, now + max(max(period / 4, known) &* patience, 2 &* answerTime))
    }
    counters.probes &+= 1
    ping(place, number: prober.probe.number, counters: &counters, into: &effects)
  }

  /// Returns the time for a member's ACK. For a member that was never measured, the others are the measure.
  func answerTime(of place: Int) -> Nanoseconds {
    let measured: Nanoseconds = Nanoseconds(table[place].roundTrip) * 1_000
    let roundTrip: Nanoseconds = measured > 0 ? measured : prober.roundTrips.greatest
    return ablations.contains(.measuredTimeouts) ? 0 : min(roundTrip &+ roundTrip / 4, Self.longestAnswer)
  }

  /// Whether a member needs no probe, because it has a link that keepalives monitor.
  func isNeighbour(_ place: Int, now: Instant) -> Bool {
    isHeard(place, within: prober.hasFrequentKeepalives ? .max : period / 2 &* 3, now: now)
  }

  /// Whether a datagram on a member's link replaces a probe.
  private func isHeard(_ place: Int, within time: Nanoseconds, now: Instant) -> Bool {
    !isPlain && table.isHeard(place, within: time, now: now)
  }

  /// Whether links have no influence on verdicts, as in the papers.
  var isPlain: Bool { ablations.contains(.shortcuts) }

  /// Whether keepalives are so frequent that probes may back off while nothing changes.
  var isWatched: Bool { prober.hasFrequentKeepalives && linkCount >= Self.leastWatchers && !isPlain }
  /// The minimum number of links for neighbours to detect failures. Chosen here: a single one may be the one
  /// that fails.
  private static var leastWatchers: Int { 2 }

  private mutating func nextTarget() -> Int? {
    ablations.contains(.roundRobin)
      ? table.random(using: &generator) : prober.order.take(from: table, using: &generator)
  }

  /// Sends PING-REQ: other members may reach one that this node does not.
  mutating func askOthers(counters: inout Counters, into effects: inout Effects) {
    prober.probe.hasAsked = true
    var asked = PlaceSet()
    asked.insert(prober.probe.place)
    // Start with the member that reached it last time.
    var last: Int? = Int(table[prober.probe.place].helper)
    for _ in 0..<rules.indirectProbes {
      let known = last.flatMap { $0 != 0 && table[$0].isAlive && $0 != prober.probe.place ? $0 : nil }
      last = nil
      guard let helper = known ?? table.random(using: &generator, alive: true, except: asked) else { break }
      asked.insert(helper)
      counters.indirectProbes &+= 1
      prober.probe.nacksExpected += 1
      request(
        number: prober.probe.number, id: prober.probe.id, to: table.endpoint(of: helper),
        run: table[helper].run,
        counters: &counters, into: &effects)
    }
  }

  /// Handles a probe that got no ACK in its period, neither directly nor indirectly.
  private mutating func probeFailed(now: Instant, counters: inout Counters, into effects: inout Effects) {
    prober.probe.isActive = false
    let heardNobody =
      doubt.lastHeard <= prober.probe.sentAt && others >= SelfDoubt.leastMembers
      && now.since(doubt.lastHeard) < SelfDoubt.deafLimit
    if heardNobody, !ablations.contains(.selfDoubt) {
      // Nothing was received, not even from the helpers, so the fault is this node's.
      counters.verdictsDiscarded &+= 1
      doubt.change(by: 1)
      return
    }
    counters.probesFailed &+= 1
    // Lifeguard: this node may have missed the helpers' replies. Without a helper, nothing speaks against it. Neither does a
    // member that never answered, and may never have existed. A node has asked dead helpers if it hears another helper or
    // its neighbours, or anybody while several members are suspected.
    let entry = table[prober.probe.place]
    let hearsOthers: Bool = prober.probe.nacks > 0 || isWatched || !heardNobody && table.counts.suspect > 1
    if isPlain || entry.hasAnswered && !hearsOthers {
      doubt.change(by: prober.probe.nacksExpected - prober.probe.nacks)
    }
    // A member that has announced itself since the probe is alive.
    guard entry.id == prober.probe.id, entry.run == prober.probe.run,
      entry.incarnation == prober.probe.incarnation,
      entry.isLiving
    else { return }
    counters.suspicions &+= 1
    suspect(
      prober.probe.place, incarnation: entry.incarnation, by: own.id, from: nil, now: now, into: &effects)
  }

  /// Records the round trip to a run, as its link has measured it.
  mutating func didMeasure(_ roundTrip: Nanoseconds, toRun run: UInt64) {
    prober.roundTrips.add(roundTrip)
    guard isEnabled, let place = table.place(ofRun: run) else { return }
    table.note(place) { $0.roundTrip = UInt32(clamping: max(1, roundTrip / 1_000)) }
  }

  /// Handles ACK, which shows that a member is alive.
  mutating func onAnswer(
    _ number: UInt32, from sender: Sender, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if prober.probe.isActive, prober.probe.number == number {
      // An ACK that was queued here while this node was paused is no measure of the network.
      let roundTrip = now.since(prober.probe.sentAt)
      if sender.run == prober.probe.run,
        roundTrip < max(period, prober.periodAt.since(prober.probe.sentAt) / 2)
      {
        prober.didMeasure(roundTrip, toRun: sender.run)
        table.note(prober.probe.place) { $0.roundTrip = UInt32(clamping: max(1, roundTrip / 1_000)) }
      }
      prober.probe.isActive = false
      let helper = sender.run == prober.probe.run ? 0 : table.find(sender.id) ?? 0
      table.note(prober.probe.place) { $0.helper = UInt32(truncatingIfNeeded: helper) }
      if helper != 0 { checkDirectWay(to: prober.probe.place, helper: sender, now: now) }
      // With three helpers, three of four probes succeed even at a loss of 70 %. Only a direct ACK shows health.
      if helper == 0 || isPlain { doubt.change(by: -1) }
      return
    }
    if onClaimAnswer(number, from: sender) || prober.roll.onAnswer(number, from: sender.run, now: now) {
      return
    }
    guard let call = calls.take(number, run: sender.run) else {
      counters.droppedUnproven &+= 1
      return
    }
    if call.reason == .direct { return endDirectCheck(call, answeredBy: sender, now: now, into: &effects) }
    if call.reason == .stranger { return judgeStranger(sender, now: now) }
    if call.reason == .rival {
      if sender.id == own.id {
        leads.conflict = call.requester
      } else {
        outbid(call, now: now, counters: &counters)
      }
    }
    guard call.reason == .relay else { return }
    send(
      MessageKind.pingAnswer, number: call.requesterNumber, to: call.requester, run: call.requesterRun,
      counters: &counters, into: &effects)
  }

  /// Handles PING-REQ: probes a member that both know, for the sender. A newcomer requests this for the
  /// holder of its name.
  mutating func relay(
    _ number: UInt32, _ id: UInt64, for sender: Sender, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let isNewcomer = !sender.isKnown && sender.id == id && isLinked(sender)
    guard sender.isKnown || isNewcomer, let place = table.find(id), isNewcomer || place != MemberTable.own,
      table[place].isLiving
    else {
      counters.droppedExcess &+= 1
      return
    }
    // Reply at once if the target was heard since the requester's probe began. Not so for the holder of a
    // name, which may have been replaced since.
    guard place != MemberTable.own, isNewcomer || !isHeard(place, within: period / 2, now: now) else {
      return send(
        MessageKind.pingAnswer, number: number, to: sender.endpoint, run: sender.run, counters: &counters,
        into: &effects)
    }
    var call = Call()
    call.reason = .relay
    call.number = nextNumber()
    call.run = table[place].run
    // Lifeguard: the NACK must arrive before the requester's period ends.
    call.deadline = now + timeout &* 4 / 5
    call.requester = sender.endpoint
    call.requesterRun = sender.run
    call.requesterNumber = number
    guard calls.hasRoomForOthers, calls.add(call) else {
      counters.droppedExcess &+= 1
      return
    }
    ping(place, number: call.number, counters: &counters, into: &effects)
  }
}
