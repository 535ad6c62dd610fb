// Since when certain members have not heard from this node.
//
// Probes find out whether others live. A roll call finds out whether this node still does, for them: it sends PING to members that
// somebody has named, and PING-REQ to a neighbour where that stays unanswered. Members of all releases answer both.

/// The members whose answers are wanted, and the last answer of each.
struct RollCall {
  private struct Entry {
    var wantedUntil: Instant
    var pingAt: Instant
    var relayAt: Instant = Instant()
    /// When the member last heard from this node.
    var heardAt: Instant = Instant()
    /// How long the last answer took.
    var roundTrip: Nanoseconds = 0
    var isUnanswered: Bool = false
    /// Whether the last answer came through a neighbour.
    var isIndirect: Bool = false
  }

  private struct Ping {
    let run: UInt64
    /// The member that is to answer: the same, or a neighbour.
    let answerer: UInt64
    let sentAt: Instant
  }

  private var entries: [UInt64: Entry] = [:]
  private var pings: [UInt32: Ping] = [:]
  /// Limits PING-REQ for silent members: each occupies an entry of the neighbour's `CallTable`.
  private var relays: LeakyBucket = LeakyBucket()
  private(set) var deadline: Instant = .never
  private let limit: Nanoseconds
  private let period: Nanoseconds

  init(_ rules: MembershipRules) { (limit, period) = (rules.absenceLimit, rules.probeInterval.asNanoseconds) }

  /// The time between two pings, and between two retries. Chosen here: at 5 % loss and a round trip of 600 ms, all attempts
  /// within the limit fail once in 10^8 rounds.
  private var interval: Nanoseconds { limit / 4 }
  private var retryPause: Nanoseconds { limit / 24 }

  func heardAt(_ run: UInt64) -> Instant { entries[run]?.heardAt ?? Instant() }

  /// Pings a member periodically, for twice the limit.
  mutating func call(_ run: UInt64, now: Instant) {
    let until: Instant = now + 2 &* limit
    if entries[run] == nil { (entries[run], deadline) = (Entry(wantedUntil: until, pingAt: now), now) }
    entries[run]?.wantedUntil = until
  }

  /// Schedules the next pings, and returns the members to ping now.
  mutating func takeDue(now: Instant) -> [(run: UInt64, alsoIndirectly: Bool)] {
    entries = entries.filter { now < $0.value.wantedUntil }
    pings = pings.filter { now.since($0.value.sentAt) < limit &+ period }
    // Those first that have waited longest for a neighbour's help.
    let runs: [UInt64] = entries.filter { now >= $0.value.pingAt }
      .sorted { ($0.value.relayAt, $0.key) < ($1.value.relayAt, $1.key) }.map(\.key)
    let due: [(run: UInt64, alsoIndirectly: Bool)] = runs.map { ($0, schedule($0, now: now)) }
    deadline = entries.values.lazy.map(\.pingAt).min() ?? .never
    return due
  }

  /// Schedules the retry of a ping, and returns whether a neighbour is asked too.
  private mutating func schedule(_ run: UInt64, now: Instant) -> Bool {
    guard var entry = entries[run] else { return false }
    defer { entries[run] = entry }
    let isRetry: Bool = exchange(&entry.isUnanswered, with: true)
    entry.pingAt = now + max(retryPause, isRetry ? 0 : min(interval, entry.roundTrip / 4 &* 5))
    guard now >= entry.relayAt,
      entry.isIndirect || isRetry && relays.pay(interval: retryPause, burst: 4, now: now)
    else { return false }
    entry.relayAt = now + 2 &* retryPause
    return true
  }

  mutating func didSend(_ number: UInt32, for run: UInt64, to answerer: UInt64, now: Instant) {
    pings[number] = Ping(run: run, answerer: answerer, sentAt: now)
  }

  /// Handles ACK, and returns whether it answers a ping of the roll call.
  mutating func onAnswer(_ number: UInt32, from answerer: UInt64, now: Instant) -> Bool {
    guard let ping = pings[number], ping.answerer == answerer else { return false }
    pings[number] = nil
    guard var entry = entries[ping.run] else { return true }
    let (elapsed, isIndirect): (Nanoseconds, Bool) = (now.since(ping.sentAt), answerer != ping.run)
    // A neighbour answers at once for a member that it has heard within half a period.
    let heardAt: Instant =
      isIndirect
      ? Instant(nanoseconds: ping.sentAt.since(Instant(nanoseconds: period / 2)))
      : ping.sentAt + min(elapsed, period) / 2
    guard heardAt > entry.heardAt else { return true }
    (entry.heardAt, entry.roundTrip, entry.isIndirect) = (heardAt, elapsed, isIndirect)
    (entry.isUnanswered, entry.pingAt) = (false, max(now, ping.sentAt + interval))
    entries[ping.run] = entry
    deadline = entries.values.lazy.map(\.pingAt).min() ?? .never
    return true
  }
}

extension MembershipRules {
  /// The time for which a member can be unheard before others may declare it failed: the shortest suspicion, less a period
  /// by which that may have begun earlier.
  package var absenceLimit: Nanoseconds {
    probeInterval.asNanoseconds &* UInt64(max(1, suspicionFactor - 1))
  }
}

extension Membership {
  /// Sends the pings of the roll call that are due.
  mutating func callRoll(now: Instant, counters: inout Counters, into effects: inout Effects) {
    for (run, alsoIndirectly) in prober.roll.takeDue(now: now) {
      guard let place = table.place(ofRun: run), place != MemberTable.own else { continue }
      let number: UInt32 = nextNumber()
      prober.roll.didSend(number, for: run, to: run, now: now)
      send(
        MessageKind.ping, number: number, to: table.endpoint(of: place), run: run, counters: &counters,
        into: &effects)
      guard alsoIndirectly, let helper = helper(for: place) else { continue }
      let relayed: UInt32 = nextNumber()
      prober.roll.didSend(relayed, for: run, to: helper.run, now: now)
      request(
        number: relayed, id: table[place].id, to: helper.endpoint, run: helper.run, withNews: false,
        counters: &counters, into: &effects)
    }
  }

  /// Returns a random neighbour other than a member.
  mutating func helper(for place: Int) -> (run: UInt64, endpoint: Endpoint)? {
    let own: SlotSet = table.ways.slot(of: table[place].run).map { SlotSet($0) } ?? []
    return generator.slot(of: table.ways.up - own).map { (table.ways.run($0), table.ways.endpoint($0)) }
  }
}

extension Node {
  /// Keeps asking members whether they hear this node, for twice `MembershipRules.absenceLimit`.
  package mutating func callRoll(of runs: [MemberID], now: Instant) {
    for run in runs { membership.prober.roll.call(run.value, now: now) }
  }

  /// Returns the time since which a number of some members have heard from this node, by their answers to `callRoll`.
  package func lastHeard(by count: Int, of runs: [MemberID], now: Instant) -> Instant {
    guard count > 0 else { return now }
    let times: [Instant] = runs.map { membership.prober.roll.heardAt($0.value) }.sorted(by: >)
    return count <= times.count ? times[count - 1] : Instant()
  }
}
