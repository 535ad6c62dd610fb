// The members of the cluster.
//
// SWIM: Das, Gupta, Motivala, "SWIM: scalable weakly-consistent infection-style process group membership protocol",
// DSN 2002. Once a period each member probes one other. When that does not answer, more members probe it. When none
// receives an answer, it is suspected, and has time to refute that before it is declared failed.
//
// Lifeguard: Dadgar, Phillips, Currey, arXiv 1707.00788. A member that doubts its own health uses longer
// timeouts. A suspicion with few confirmations lasts longer. Suspects are notified first.
//
// Differences from both:
// - Timeouts follow from measured round trips.
// - A node that was paused, or receives nothing from other members, discards the verdicts of that time.
// - An accuser retries its probe as long as the suspicion lasts.
// - While several members are suspected, each node probes more than one in a period.
// - A failure reported without a suspicion before it counts as a suspicion.
// - Updates are sent on the overlay's links at once, and piggybacked on probes for members that the links did
//   not reach. Neighbours compare their tables periodically.
// - Failed members are probed periodically, so that a partitioned cluster merges again.

/// The list of members and the engine that keeps it.
struct Membership: ~Copyable {
  private let inPlace = InPlace()
  let rules: MembershipRules
  let isEnabled: Bool
  /// The run of this node.
  let run: UInt64
  let openKey: UInt64
  let ablations: Ablations
  let period: Nanoseconds
  private var numbers: SecretNumbers
  var generator: Generator

  var own: OwnMember
  private var standing: MemberStanding = MemberStanding()
  /// The addresses at which neighbours see this node.
  var addresses: SeenAddresses
  var claim: Claim = Claim()
  var doubt: SelfDoubt
  var refutations: Refutations = Refutations()
  var signing: Signing

  var table: MemberTable
  var news: NewsQueue
  var linkNews: LinkNews
  var sync: SyncState
  var prober: Prober
  var calls: CallTable
  var suspects: SuspectList
  var reconnects: Reconnects = Reconnects()
  var leads: MemberLeads = MemberLeads()
  var replaced = ReplacedRuns()

  var isOpen: Bool { standing.isOpen }
  var isAnnounced: Bool { standing.isAnnounced }
  var hasLeft: Bool { standing.hasLeft }
  /// The number of links. Each of them also carries updates.
  var linkCount: Int { table.ways.up.count }

  init(identity: MemberID, configuration: Configuration, advertised: Endpoint?, seed: UInt64) {
    rules = configuration.membership ?? MembershipRules()
    isEnabled = configuration.membership != nil
    run = identity.value
    openKey = Links.openKey(clusterName: configuration.clusterName)
    ablations = configuration.ablations
    period = rules.probeInterval.asNanoseconds
    sync = SyncState(interval: rules.syncInterval.asNanoseconds)
    generator = Generator(seed: seed)
    let key: SecretKey = SecretKey(using: &generator)
    numbers = SecretNumbers(key: key)
    signing = Signing(key: key)
    let capacity = isEnabled ? rules.capacity : 1
    let links = isEnabled ? configuration.linkSlots : 1
    table = MemberTable(capacity: capacity, links: links, signs: rules.signs, using: &generator)
    addresses = SeenAddresses(links: links)
    news = NewsQueue(capacity: capacity)
    linkNews = LinkNews(links: links)
    prober = Prober(capacity: capacity, rules, keepalive: configuration.keepaliveInterval.asNanoseconds)
    suspects = SuspectList(capacity: capacity)
    calls = CallTable(capacity: isEnabled ? CallTable.usualCapacity : 1)
    doubt = SelfDoubt(timeout: rules.probeTimeout.asNanoseconds, period: period)
    own = OwnMember(rules: rules, advertised: advertised)
  }

  /// Returns the bytes that the tables use when all are full.
  static func bytes(_ configuration: Configuration) -> Int {
    guard let rules = configuration.membership else { return 0 }
    return MemberTable.bytes(capacity: rules.capacity) + MemberWays.bytes(links: configuration.linkSlots)
      + SeenAddresses.bytes(links: configuration.linkSlots) + NewsQueue.bytes(capacity: rules.capacity)
      + LinkNews.bytes(links: configuration.linkSlots)
      + rules.capacity * 2 * MemoryLayout<UInt32>.stride
      + CallTable.usualCapacity * MemoryLayout<Call>.stride
      + (rules.signs ? MemberProofs.bytes(capacity: rules.capacity) : 0) + FactAllowance.bytes
  }

  /// The number of living members other than this node.
  var others: Int { max(0, table.livingCount - (isAnnounced ? 1 : 0)) }

  /// Returns an unpredictable number, so that only the receiver of a probe can acknowledge it.
  mutating func nextNumber() -> UInt32 { UInt32(truncatingIfNeeded: numbers.next()) }

  /// Returns a random time between 3/4 and 5/4 of `interval`.
  mutating func jittered(_ interval: Nanoseconds) -> Nanoseconds {
    interval - interval / 4 + UInt64(generator.below(Int(truncatingIfNeeded: interval / 2 + 1)))
  }

  /// Reports a change of a member.
  func report(_ change: MemberChange, _ place: Int, into effects: inout Effects) {
    let entry = table[place]
    effects.events.append(.member(change, StableID(entry.id), MemberID(entry.run), entry.endpoint))
  }
}

// Commands.
extension Membership {
  /// Starts joining. A founder need not check whether its name is free.
  mutating func open(isFounder: Bool, now: Instant) {
    guard isEnabled else { return }
    standing.open()
    leads.conflict = nil
    // The machine's address may have changed.
    own.address = own.advertised
    (sync.isNewcomer, sync.readiness) = (!isFounder, ListReadiness())
    reconnects.forgetAt = now
    doubt.reset(now: now)
    // Members recalled from an earlier run count as failed from now on.
    for place in 1..<max(1, table.placesUsed) where table[place].isRecalled && table[place].since == Instant()
    {
      table.note(place) { $0.since = now }
    }
    _ = spareSuspects(now: now)
    prober.probe = Probe()
    calls.removeAll()
    claim = Claim()
    // A founder that knows its address announces itself. Another node learns it from its first neighbour.
    if isFounder, own.address != nil { announce(above: table[MemberTable.own].incarnation, now: now) }
  }

  /// Announces this node, as if its claim had found the name free.
  mutating func announce(above incarnation: UInt32, now: Instant) {
    guard let address = own.address, !isAnnounced else { return }
    standing.announce()
    claim = Claim()
    var latest = incarnation
    if let place = table.find(own.id), place != MemberTable.own {
      // An earlier run of this node, added before this node knew its address.
      if Int32(bitPattern: table[place].incarnation &- latest) > 0 { latest = table[place].incarnation }
      news.remove(place)
      reconnects.unhint(place, in: table)
      table.remove(place)
    }
    setOwn(incarnation: latest &+ 1, address, now: now)
    doubt.begin(incarnation: latest &+ 1)
    startTimers(now: now)
    push(MemberTable.own, from: nil, now: now)
  }

  mutating func setOwn(incarnation: UInt32, _ address: Endpoint, now: Instant) {
    var entry = MemberEntry()
    entry.id = own.id
    entry.run = run
    entry.endpoint = address
    entry.incarnation = incarnation
    entry.since = now
    entry.version = Frame.version
    entry.status = MemberStatus.alive.rawValue
    table.setOwn(entry)
    setOwnData()
  }

  private func setOwnData() {
    var name = rules.name
    name.withUTF8 { name in
      own.tags.withUnsafeBytes {
        table.setData(MemberTable.own, name: UnsafeRawBufferPointer(name), tags: $0)
      }
    }
  }

  private mutating func startTimers(now: Instant) {
    if rules.startsInStep {
      prober.periodAt = Instant(nanoseconds: (now.nanoseconds / period &+ 1) &* period)
    } else {
      prober.periodAt = now + 1 + UInt64(generator.below(Int(truncatingIfNeeded: period)))
    }
    suspects.againAt = now + period
    reconnects.start(first: now + jittered(rules.reconnectInterval.asNanoseconds), now: now)
    (sync.at, sync.since) = (now + Self.firstPause, now)
  }

  /// Replaces this node's tags.
  mutating func setTags(_ bytes: [UInt8], now: Instant) {
    own.tags = bytes
    guard isAnnounced else { return }
    raise(above: table[MemberTable.own].incarnation, now: now)
    setOwnData()
  }

  /// Announces this node with a later incarnation.
  mutating func raise(above incarnation: UInt32, now: Instant) {
    let own = table[MemberTable.own].incarnation
    let highest = Int32(bitPattern: incarnation &- own) > 0 ? incarnation : own
    table.update(MemberTable.own) { $0.incarnation = highest &+ 1 }
    push(MemberTable.own, from: nil, now: now)
  }

  /// Marks this node as left, and announces that.
  mutating func leave(now: Instant, counters: inout Counters, into effects: inout Effects) {
    guard isOpen, isAnnounced, !hasLeft else { return }
    standing.leave()
    table.update(MemberTable.own) {
      $0.status = MemberStatus.left.rawValue
      $0.since = now
    }
    push(MemberTable.own, from: nil, now: now)
    prober.probe = Probe()
    if !signing.isPending { sayGoodbye(counters: &counters, into: &effects) }
  }

  /// Sends this node's LEFT directly to a few random members.
  mutating func sayGoodbye(counters: inout Counters, into effects: inout Effects) {
    for _ in 0..<Self.farewells {
      guard let place = table.random(using: &generator) else { break }
      tell(place, counters: &counters, into: &effects)
    }
  }

  /// Whether a neighbour is listed as a living member. Those that are leaving are not, nor are most that just joined.
  func isListed(run: UInt64) -> Bool { !isEnabled || table.place(ofRun: run) != nil }

  /// Whether a leaving node has to assume that there are other members. A newcomer may not know them yet.
  var knowsOthers: Bool { isEnabled && (sync.isNewcomer || table.livingCount > 0) }

  /// Whether none of the links in `slots` has pending updates.
  func hasTold(_ slots: SlotSet) -> Bool {
    guard isEnabled else { return true }
    guard !signing.isPending else { return false }
    for slot in slots {
      if !linkNews.hasTold(slot) { return false }
    }
    return true
  }

  /// The number of members that are sent LEFT directly, besides the neighbours. Chosen here: SWIM's k.
  private static var farewells: Int { 3 }

  /// Ends this node's membership, and cancels its timers and probes.
  mutating func shut() {
    standing.shut()
    prober.probe = Probe()
    claim = Claim()
    calls.removeAll()
    sync.shut()
    (prober.periodAt, suspects.againAt) = (.never, .never)
    reconnects.stop()
    table.proofs.unsign(MemberTable.own)
    signing.end()
    if !hasLeft, table[MemberTable.own].id != 0 {
      table.update(MemberTable.own) { $0.status = MemberStatus.left.rawValue }
    }
  }

  /// Queues a member's update for dissemination. In a signed cluster, this node's own first awaits its signature.
  mutating func push(_ place: Int, from slot: Int?, now: Instant) {
    guard place != MemberTable.own || !rules.signs else { return awaitSignature() }
    spread(place, from: slot, now: now)
  }

  /// Queues a member's update for probes and links. It is already signed, if it must be.
  mutating func spread(_ place: Int, from slot: Int?, now: Instant) {
    prober.resetBackoff(now: now)
    sync.pace.stir()
    // A table comparison finds a neighbour that misses the update.
    sync.at = min(sync.at, now + sync.pace.usual)
    // Each link counts as one of SWIM's transmissions, up to half of them.
    news.push(place, times: min(linkCount, transmissions / 2))
    linkNews.push(place, of: table, from: slot, now: now)
  }
}

// Restarts.
extension Membership {
  /// Adds the members of an earlier run as failed, so that they are contacted again.
  mutating func recall(_ snapshot: MemberSnapshot) {
    guard isEnabled, !isOpen else { return }
    table.note(MemberTable.own) { $0.incarnation = max($0.incarnation, snapshot.incarnation) }
    for member in snapshot.members {
      guard member.endpoint.isUsable, table.find(member.id.value) == nil, member.id.value != own.id else {
        continue
      }
      var entry = MemberEntry()
      entry.id = member.id.value
      entry.run = member.run.value
      entry.endpoint = member.endpoint
      entry.incarnation = member.incarnation
      entry.status = MemberStatus.failed.rawValue
      entry.isRecalled = true
      // Living members are first in the snapshot, so those that do not fit have failed longest ago.
      guard table.placesUsed < table.capacity, let (place, _) = table.add(entry) else { return }
      var name = member.name ?? ""
      let none = UnsafeRawBufferPointer(start: nil, count: 0)
      name.withUTF8 { table.setData(place, name: UnsafeRawBufferPointer($0), tags: none) }
    }
  }

  /// Restores when the members of an earlier run failed or left. Otherwise nodes that restart often would
  /// remember a member that never returns for ever.
  mutating func recall(_ gone: [GoneMember], timeOfDay: UInt64, now: Instant) {
    guard isEnabled, !isOpen else { return }
    for member in gone {
      guard let place = table.find(member.id), table[place].isRecalled else { continue }
      let age = (timeOfDay - min(member.since, timeOfDay)) &* 1_000_000
      if age > rules.memory.asNanoseconds {
        table.remove(place)
      } else {
        // The driver's clock may have started later.
        let since = max(now.nanoseconds - min(age, now.nanoseconds), Self.longAgo.nanoseconds)
        table.note(place) { $0.since = Instant(nanoseconds: since) }
      }
    }
  }

  /// The time recorded for a member that failed or left before the driver's clock started.
  static var longAgo: Instant { Instant(nanoseconds: 1) }

  /// The other members, the living first, and this node's incarnation.
  var snapshot: MemberSnapshot {
    var living: [RememberedMember] = []
    var failed: [RememberedMember] = []
    for place in 1..<max(1, table.placesUsed) {
      guard !table[place].isHidden, let member = table.member(place), member.status != .left else { continue }
      let memory = RememberedMember(
        run: member.run, name: member.name, endpoint: member.endpoint, incarnation: member.incarnation)
      if member.status == .failed { failed.append(memory) } else { living.append(memory) }
    }
    return MemberSnapshot(incarnation: table[MemberTable.own].incarnation, members: living + failed)
  }
}
