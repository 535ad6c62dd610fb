// Probes beside the one of the period, while several members are suspected.
//
// When many members fail at once, the witnesses of a suspicion are dead too or busy with other suspects, and some of the dead have no
// living neighbour that misses them. One probe in each period would need minutes for all verdicts.

extension Membership {
  /// The most suspects, and the most other members, that a node probes in one period. Chosen here: they fit into half of `CallTable`.
  private static var witnessLimits: (suspects: Int, others: Int) { (20, 6) }
  /// The share of suspects for which one more member is probed, as its reciprocal. Chosen here: the limit applies from a fifth on.
  private static var sweepShare: Int { 32 }

  /// Replaces the witnesses of unconfirmed suspicions, and looks for failures that nobody has noticed.
  mutating func drawWitnesses(now: Instant, counters: inout Counters, into effects: inout Effects) {
    suspects.witnessAt = now + period &* patience
    guard !doubt.isDeaf else { return }
    // In a signed cluster, only a node's own probe shortens a suspicion.
    let chance: Double = rules.signs ? 1 : Self.witnesses / Double(max(1, table.counts.alive))
    let first: Int = generator.below(max(1, suspects.count))
    var count: Int = 0
    for offset in 0..<suspects.count where count < Self.witnessLimits.suspects {
      let place: Int = suspects[(first + offset) % suspects.count]
      guard lacksWitness(table[place], now: now), generator.chance(chance) else { continue }
      count += 1
      witness(place, now: now, counters: &counters, into: &effects)
    }
    for _
      in 0..<min(
        Self.witnessLimits.others,
        Self.sweepShare * table.counts.suspect / max(Self.sweepShare, table.livingCount))
    {
      guard let place = table.random(using: &generator, alive: true), !isNeighbour(place, now: now) else {
        continue
      }
      witness(place, now: now, counters: &counters, into: &effects)
    }
  }

  private func lacksWitness(_ entry: MemberEntry, now: Instant) -> Bool {
    entry.isSuspect && !entry.isAccusedHere && now.since(entry.since) >= period
      && (rules.signs || entry.confirmations < Suspicion.confirmationLimit)
  }

  private mutating func witness(
    _ place: Int, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    var call = Call()
    (call.reason, call.number, call.run) = (.witness, nextNumber(), table[place].run)
    (call.requesterNumber, call.deadline) = (table[place].incarnation, now + stepTime(for: place))
    guard calls.add(call) else { return }
    counters.probes &+= 1
    ping(place, number: call.number, counters: &counters, into: &effects)
  }

  /// Returns the timeout of the direct probe, and of the indirect probes after it.
  private func stepTime(for place: Int) -> Nanoseconds {
    max(period / 2 &* patience, 2 &* answerTime(of: place))
  }

  /// Repeats an unanswered probe through neighbours, which are known to live. Suspects the target when that has failed too.
  mutating func witnessDidTimeOut(
    _ call: Call, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard !doubt.isDeaf, let place = table.place(ofRun: call.run),
      table[place].incarnation == call.requesterNumber
    else { return }
    guard !call.hasTimedOut else {
      counters.probesFailed &+= 1
      counters.suspicions &+= 1
      return suspect(
        place, incarnation: call.requesterNumber, by: own.id, from: nil, now: now, into: &effects)
    }
    var call: Call = call
    (call.hasTimedOut, call.deadline) = (true, now + stepTime(for: place))
    guard calls.add(call) else { return }
    ping(place, number: call.number, counters: &counters, into: &effects)
    guard rules.indirectProbes > 0, let helper = helper(for: place) else { return }
    counters.indirectProbes &+= 1
    request(
      number: call.number, id: table[place].id, to: helper.endpoint, run: helper.run, counters: &counters,
      into: &effects)
  }
}
