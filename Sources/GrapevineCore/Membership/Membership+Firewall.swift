// Finds members that only helpers can reach.
//
// One indirect ACK may follow a lost datagram. So the node pings the member several times, and then asks the helper again.

extension Notice.Kind {
  /// `member` responds to probes from other members, but not to probes from this member. Both members may
  /// often be suspected of having failed.
  ///
  /// Open the gossip port for UDP between the two members, in both directions.
  public static let onlyIndirect: Notice.Kind = Notice.Kind("onlyIndirect") { notice in
    """
    \(notice.label) is reachable only through other members, so it and this member may often be suspected: \
    check that the firewall allows UDP between their gossip ports, in both directions
    """
  }
}

extension Membership {
  /// The pings of a check, four in a period. Chosen here: a one-way loss of 70 % passes for a firewall once in 5,000 checks.
  private static var directPings: UInt32 { 24 }
  /// The pauses after the start of a check, and after a notice. Chosen here.
  private static var checkPauses: (start: Nanoseconds, notice: Nanoseconds) {
    (30_000_000_000, 600_000_000_000)
  }

  /// Begins a check of a member whose ACK a helper has relayed.
  mutating func checkDirectWay(to place: Int, helper: Sender, now: Instant) {
    guard !isPlain, prober.takeDirectCheck(pause: Self.checkPauses.start, now: now) else { return }
    var call = Call()
    (call.reason, call.number, call.run, call.deadline) = (
      .direct, nextNumber(), table[place].run, now + period / 4
    )
    (call.requester, call.requesterRun, call.requesterNumber) = (
      helper.endpoint, helper.run, Self.directPings
    )
    _ = calls.add(call)
  }

  mutating func directPingDidTimeOut(
    _ call: Call, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard !call.hasTimedOut, let place = table.place(ofRun: call.run) else { return }
    var next: Call = call
    if call.requesterNumber > 0 {
      (next.requesterNumber, next.deadline) = (call.requesterNumber - 1, now + period / 4)
    } else {
      (next.hasTimedOut, next.deadline) = (true, now + period)
      request(
        number: call.number, id: table[place].id, to: call.requester, run: call.requesterRun,
        counters: &counters, into: &effects)
    }
    if calls.add(next) { ping(place, number: call.number, counters: &counters, into: &effects) }
  }

  mutating func endDirectCheck(
    _ call: Call, answeredBy sender: Sender, now: Instant, into effects: inout Effects
  ) {
    guard call.hasTimedOut, sender.run == call.requesterRun, let place = table.place(ofRun: call.run) else {
      return
    }
    var notice = Notice(.onlyIndirect, member: MemberID(call.run))
    (notice.name, notice.endpoint) = (table.member(place)?.name, table[place].endpoint)
    effects.add(notice)
    prober.pauseDirectChecks(until: now + Self.checkPauses.notice)
  }
}
