// When this node probes, and whom.

/// The probe of the current period.
struct Probe {
  var isActive: Bool = false
  var place: Int = 0
  var id: UInt64 = 0
  var run: UInt64 = 0
  var incarnation: UInt32 = 0
  var number: UInt32 = 0
  var sentAt: Instant = Instant()
  /// When indirect probes are requested.
  var askAt: Instant = .never
  var hasAsked: Bool = false
  /// The number of indirect probes requested, and of NACKs received.
  var nacksExpected: Int = 0
  var nacks: Int = 0
}

/// The schedule of probes. While keepalives watch the links and nothing changes, probes back off.
struct Prober: ~Copyable {
  var order: ProbeOrder
  var roundTrips: RoundTrips = RoundTrips()
  var probe: Probe = Probe()
  var roll: RollCall
  /// The end of the current period.
  var periodAt: Instant = .never

  private let keepalive: Nanoseconds
  private var pace: Pace
  /// The earliest time for the next probe.
  private var dueAt: Instant = Instant()
  /// The earliest time for the next check whether only helpers reach a member.
  private var directCheckAt = Instant()
  /// A neighbour that answered no probes on its link.
  private var silentRun: UInt64 = 0
  /// The last acknowledged probe, until `takeAnswer` returns it.
  private var answered: (run: UInt64, roundTrip: Nanoseconds)?

  init(capacity: Int, _ rules: MembershipRules, keepalive: Nanoseconds) {
    order = ProbeOrder(capacity: capacity)
    roll = RollCall(rules)
    pace = Pace(usual: rules.probeInterval.asNanoseconds)
    self.keepalive = keepalive
  }

  /// Whether keepalives are at least as frequent as probes.
  var hasFrequentKeepalives: Bool { keepalive <= pace.usual }

  /// Returns the time within which some datagram must be received: 1.5 times a period or a neighbour's keepalive turn.
  func listeningTime(links: Int) -> Nanoseconds {
    let turn: Nanoseconds = hasFrequentKeepalives ? Links.turn(keepalive: keepalive, links: links) : 0
    return max(pace.usual, turn) / 2 &* 3
  }

  /// Returns whether the period that begins has a probe, and counts it.
  mutating func takeTurn(mayBackOff: Bool, now: Instant) -> Bool {
    guard now >= dueAt || !mayBackOff else { return false }
    dueAt = now + (pace.next() - pace.usual / 2)
    return true
  }

  /// Resets the backoff: the next period has a probe, and others follow at the usual interval.
  mutating func resetBackoff(now: Instant) {
    pace.stir()
    dueAt = now
  }

  /// Resets the backoff, and ends a period that has no probe.
  mutating func stir(now: Instant) {
    resetBackoff(now: now)
    if !probe.isActive, periodAt != .never { periodAt = min(periodAt, now) }
  }

  mutating func takeDirectCheck(pause: Nanoseconds, now: Instant) -> Bool {
    guard now >= directCheckAt else { return false }
    directCheckAt = now + pause
    return true
  }

  mutating func pauseDirectChecks(until end: Instant) { directCheckAt = end }

  mutating func didFallSilent(run: UInt64) { silentRun = run }

  /// Returns whether the target of a new probe is the neighbour that fell silent last, and forgets that one.
  mutating func takeSilence(of run: UInt64) -> Bool {
    defer { silentRun = 0 }
    return run == silentRun
  }

  mutating func didMeasure(_ roundTrip: Nanoseconds, toRun run: UInt64) {
    roundTrips.add(roundTrip)
    answered = (run, roundTrip)
  }

  /// Returns and clears the run and the round trip of the last acknowledged probe.
  mutating func takeAnswer() -> (run: UInt64, roundTrip: Nanoseconds)? { answered.take() }
}
