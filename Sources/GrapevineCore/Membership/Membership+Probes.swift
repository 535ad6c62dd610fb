// Probing, for this node and for others.

/// The probe of the current period.
struct Probe {
  var isActive = false
  var place = 0
  var id: UInt64 = 0
  var run: UInt64 = 0
  var incarnation: UInt32 = 0
  var number: UInt32 = 0
  var sentAt = Instant()
  /// When indirect probes are requested.
  var askAt = Instant.never
  var hasAsked = false
  /// The number of indirect probes requested, and of NACKs received.
  var nacksExpected = 0
  var nacks = 0

  init() {}
}

extension Membership {
  /// Handles timeouts of pending probes.
  mutating func expireCalls(now: Instant, counters: inout Counters, into effects: inout Effects) {
    while var call = calls.takeOverdue(now: now) {
      if call.reason == .rival { outbid(call, now: now, counters: &counters) }
      guard call.reason == .relay, !call.hasNacked else { continue }
      // The requester waits until its period ends, so a late ACK is still forwarded.
      call.hasNacked = true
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
    if probe.isActive { probeFailed(now: now, counters: &counters, into: &effects) }
    beginPeriod(now: now, counters: &counters, into: &effects)
  }

  /// The factor by which poor local health stretches this node's timeouts and periods.
  private var patience: UInt64 {
    ablations.contains(.localHealth) ? 1 : UInt64(doubt.multiplier + 1)
  }

  /// The timeout for an ACK: twice the 99th percentile of round trips, once enough were measured.
  private var timeout: Nanoseconds {
    let configured = rules.probeTimeout.asNanoseconds
    guard !ablations.contains(.measuredTimeouts), let late = roundTrips.late else { return configured }
    return min(max(2 &* late, period / 50), max(configured, period / 2))
  }

  /// The longest time for an ACK. Chosen here: two hops by geostationary satellites, and their queues.
  private static var longestAnswer: Nanoseconds { 2_000_000_000 }

  private mutating func beginPeriod(now: Instant, counters: inout Counters, into effects: inout Effects) {
    let length = period &* patience
    // Count from the scheduled start of the period, so that the delays of late timers do not add up.
    periodAt = now.since(periodAt) < period / 4 ? periodAt + length : now + length
    probe = Probe()
    guard now >= probeAt || !isWatched else { return }
    probeAt = now + (probePace.next() - period / 2)
    guard let place = nextTarget() else { return }
    guard !isNeighbour(place, now: now) else { return doubt.change(by: -1) }
    let entry = table[place]
    probe.isActive = true
    probe.place = place
    probe.id = entry.id
    probe.run = entry.run
    probe.incarnation = entry.incarnation
    probe.number = nextNumber()
    probe.sentAt = now
    // A period is longer than the round trip (SWIM §3.1). For a member that was never measured, the others are the measure.
    let roundTrip = entry.roundTrip > 0 ? Nanoseconds(entry.roundTrip) * 1_000 : roundTrips.greatest
    let answerTime =
      ablations.contains(.measuredTimeouts) ? 0 : min(roundTrip &+ roundTrip / 4, Self.longestAnswer)
    probe.askAt = now + max(timeout &* patience, answerTime)
    periodAt = max(periodAt, now + 2 &* answerTime)
    if entry.run == silentRun, !isPlain {
      // Several probes on its link have failed. Request indirect probes at once, and leave time for their ACKs.
      probe.askAt = now
      let known = roundTrips.late == nil ? period / 2 : 3 &* timeout
      periodAt = min(periodAt, now + max(max(period / 4, known) &* patience, 2 &* answerTime))
    }
    silentRun = 0
    counters.probes &+= 1
    ping(place, number: probe.number, counters: &counters, into: &effects)
  }

  /// Whether a member needs no probe, because it has a link that keepalives monitor.
  private func isNeighbour(_ place: Int, now: Instant) -> Bool {
    table.isHeard(place, within: keepalive <= period ? .max : period / 2 &* 3, now: now)
  }

  /// Whether links have no influence on verdicts, as in plain SWIM.
  var isPlain: Bool { ablations.contains(.confirmations) }

  /// Whether keepalives are so frequent that probes may back off while nothing changes.
  var isWatched: Bool { keepalive <= period && linkCount >= Self.leastWatchers }
  /// The minimum number of links for neighbours to detect failures. Chosen here: a single one may be the one
  /// that fails.
  private static var leastWatchers: Int { 2 }

  /// The time within which some datagram must be received: 1.5 times a probe's period or a neighbour's keepalive turn.
  var listeningTime: Nanoseconds {
    let turn = keepalive <= period ? Links.turn(keepalive: keepalive, links: linkCount) : 0
    return max(period, turn) / 2 &* 3
  }

  /// Resets the backoff after an event: the next probe is due at once, and others follow at the usual interval.
  mutating func stir(now: Instant) {
    probePace.stir()
    probeAt = now
    if !probe.isActive, periodAt != .never { periodAt = min(periodAt, now) }
  }

  private mutating func nextTarget() -> Int? {
    ablations.contains(.roundRobin)
      ? table.random(using: &generator) : order.take(from: table, using: &generator)
  }

  /// Sends PING-REQ: other members may reach one that this node does not.
  mutating func askOthers(counters: inout Counters, into effects: inout Effects) {
    probe.hasAsked = true
    var asked = PlaceSet()
    asked.insert(probe.place)
    // Start with the member that reached it last time.
    var last: Int? = Int(table[probe.place].helper)
    for _ in 0..<rules.indirectProbes {
      let known = last.flatMap { $0 != 0 && table[$0].isAlive && $0 != probe.place ? $0 : nil }
      last = nil
      guard let helper = known ?? table.random(using: &generator, alive: true, except: asked) else { break }
      asked.insert(helper)
      counters.indirectProbes &+= 1
      probe.nacksExpected += 1
      request(
        number: probe.number, id: probe.id, to: table.endpoint(of: helper), run: table[helper].run,
        counters: &counters, into: &effects)
    }
  }

  /// Handles a probe that got no ACK in its period, neither directly nor indirectly.
  private mutating func probeFailed(now: Instant, counters: inout Counters, into effects: inout Effects) {
    probe.isActive = false
    let heardNobody =
      doubt.lastHeard <= probe.sentAt && others >= SelfDoubt.leastMembers
      && now.since(doubt.lastHeard) < SelfDoubt.deafLimit
    if heardNobody, !ablations.contains(.selfDoubt) {
      // Nothing was received, not even from the helpers, so the fault is this node's.
      counters.verdictsDiscarded &+= 1
      doubt.change(by: 1)
      return
    }
    counters.probesFailed &+= 1
    // Lifeguard: this node may have missed the helpers' replies. A member that never answered may never have
    // existed, which is no fault of this node.
    let entry = table[probe.place]
    if entry.hasAnswered { doubt.change(by: probe.nacksExpected > 0 ? probe.nacksExpected - probe.nacks : 1) }
    // A member that has announced itself since the probe is alive.
    guard entry.id == probe.id, entry.run == probe.run, entry.incarnation == probe.incarnation,
      entry.isLiving
    else { return }
    counters.suspicions &+= 1
    suspect(
      probe.place, incarnation: entry.incarnation, by: ownID, from: nil, now: now, into: &effects)
  }

  /// Records the round trip to a run, as its link has measured it.
  mutating func didMeasure(_ roundTrip: Nanoseconds, toRun run: UInt64) {
    roundTrips.add(roundTrip)
    guard isEnabled, let place = table.place(ofRun: run) else { return }
    table.note(place) { $0.roundTrip = UInt32(clamping: max(1, roundTrip / 1_000)) }
  }

  /// Handles ACK, which shows that a member is alive.
  mutating func onAnswer(
    _ number: UInt32, from sender: Sender, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if probe.isActive, probe.number == number {
      // An ACK that was queued here while this node was paused is no measure of the network.
      let roundTrip = now.since(probe.sentAt)
      if sender.run == probe.run, roundTrip < max(period, periodAt.since(probe.sentAt) / 2) {
        roundTrips.add(roundTrip)
        answered = (sender.run, roundTrip)
        table.note(probe.place) { $0.roundTrip = UInt32(clamping: max(1, roundTrip / 1_000)) }
      }
      probe.isActive = false
      let helper = sender.run == probe.run ? 0 : table.find(sender.id) ?? 0
      table.note(probe.place) { $0.helper = UInt32(truncatingIfNeeded: helper) }
      doubt.change(by: -1)
      return
    }
    if onClaimAnswer(number, from: sender) { return }
    guard let call = calls.take(number, run: sender.run) else {
      counters.droppedUnproven &+= 1
      return
    }
    if call.reason == .stranger { return judgeStranger(sender) }
    if call.reason == .rival {
      if sender.id == ownID { conflict = call.requester } else { outbid(call, now: now, counters: &counters) }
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
    guard place != MemberTable.own, isNewcomer || !table.isHeard(place, within: period / 2, now: now) else {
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
