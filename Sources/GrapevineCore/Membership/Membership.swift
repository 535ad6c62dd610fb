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
  let keepalive: Nanoseconds
  let datagramLimit: Int
  private let numberKey: SecretKey
  private var numberCount: UInt64 = 0

  var generator: Generator
  var table: MemberTable
  var news: NewsQueue
  var linkNews: LinkNews
  var order: ProbeOrder
  var suspects: SuspectList
  var calls: CallTable
  var doubt: SelfDoubt
  var roundTrips = RoundTrips()
  var probe = Probe()
  var claim = Claim()
  var sync = SyncState()
  /// This node's configured address; and its effective one, which is configured or observed by others.
  var advertised: Endpoint?
  var address: Endpoint? {
    didSet { ownID = Self.id(at: address, named: rules.name) }
  }
  /// The id of this node; meaningful once it has a name or an address. Cached, since each update is compared with it.
  private(set) var ownID: UInt64
  /// The addresses at which neighbours see this node.
  var addresses: SeenAddresses
  var tags: [UInt8] = []

  /// Whether the node is a member or about to be.
  private(set) var isOpen = false
  /// Whether this node has announced itself.
  var isAnnounced = false
  /// Whether this node is a newcomer, which does not forward the table that it receives.
  var isNewcomer = true
  /// Whether the rest of the current datagram holds table contents.
  var isReadingContents = false
  /// Whether this node has left the cluster.
  private(set) var hasLeft = false
  /// The end of the current period.
  var periodAt = Instant.never
  /// When this node's suspects are probed again, and when failed members are.
  var againAt = Instant.never
  var reconnectAt = Instant.never
  /// No member that failed or left exceeds `rules.memory` before this time.
  var forgetAt = Instant()
  /// A contact address without a known member, to be greeted.
  var strangeContact: Endpoint?
  /// The address of a member of another cluster, which is not to be contacted.
  var foreigner: Endpoint?
  /// When the next failed member that seems alive is probed, and the index at which the search starts.
  var hintAt = Instant.never
  var hintPlace = 0
  var hintCount = 0
  /// When this node may refute again, and the incarnation of the pending accusation.
  var refuteAt = Instant()
  var refutedBy: UInt32?
  /// The address of another living member with this node's name.
  var conflict: Endpoint?
  var conflicts: IdentityConflicts = IdentityConflicts()
  /// The allowance for checks of signed facts.
  let allowance: FactAllowance
  /// When the reported holder of this node's name may be probed again. Independent of refutations, which two
  /// members with one name send in turn.
  var rivalAt = Instant()
  /// When an accusation may next lower this node's local health.
  var blameAt = Instant()
  /// When the next restarted member may be sent its last known state.
  var challengeAt = Instant()
  /// The number of links. Each of them also carries updates.
  var linkCount: Int { table.ways.up.count }
  /// The intervals of probes and of table comparisons, and the earliest time for the next probe.
  var probePace: Pace
  var syncPace: Pace
  var probeAt = Instant()
  /// A neighbour that answered no probes on its link. It is probed next.
  var silentRun: UInt64 = 0
  /// Links to members that somebody suspects, to be probed.
  var doubted: SlotSet = []
  /// The last acknowledged probe, until `takeAnswer` returns it.
  var answered: (run: UInt64, roundTrip: Nanoseconds)?
  /// Members that would be good neighbours.
  var introductions = Introductions()
  /// Whether this node's own statement awaits its signature, and the members that receive it then.
  var isAwaitingSignature = false
  var accusers: [Sender] = []
  /// Whether a notice has reported that others have an identity and this node has none, or the reverse.
  var hasToldIdentity = false

  init(identity: MemberID, configuration: Configuration, advertised: Endpoint?, seed: UInt64) {
    rules = configuration.membership ?? MembershipRules()
    isEnabled = configuration.membership != nil
    run = identity.value
    openKey = Links.openKey(clusterName: configuration.clusterName)
    ablations = configuration.ablations
    period = rules.probeInterval.asNanoseconds
    keepalive = configuration.keepaliveInterval.asNanoseconds
    probePace = Pace(usual: period)
    syncPace = Pace(usual: rules.syncInterval.asNanoseconds)
    datagramLimit = configuration.datagramLimit
    generator = Generator(seed: seed)
    numberKey = SecretKey(using: &generator)
    allowance = FactAllowance(key: numberKey)
    let capacity = isEnabled ? rules.capacity : 1
    let links = isEnabled ? configuration.linkSlots : 1
    table = MemberTable(capacity: capacity, links: links, signs: rules.signs, using: &generator)
    addresses = SeenAddresses(links: links)
    news = NewsQueue(capacity: capacity)
    linkNews = LinkNews(links: links)
    order = ProbeOrder(capacity: capacity)
    suspects = SuspectList(capacity: capacity)
    calls = CallTable(capacity: isEnabled ? CallTable.usualCapacity : 1)
    doubt = SelfDoubt(timeout: rules.probeTimeout.asNanoseconds, period: period)
    self.advertised = advertised
    address = advertised
    ownID = Self.id(at: advertised, named: rules.name)
    // Checked by `Configuration.validate`.
    tags = (try? MemberData.encode(rules.tags)) ?? []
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

  /// Returns and clears the run and the round trip of the last acknowledged probe.
  mutating func takeAnswer() -> (run: UInt64, roundTrip: Nanoseconds)? {
    guard answered != nil else { return nil }
    defer { answered = nil }
    return answered
  }

  /// The number of living members other than this node.
  var others: Int { max(0, table.livingCount - (isAnnounced ? 1 : 0)) }

  /// Returns an unpredictable number, so that only the receiver of a probe can acknowledge it.
  mutating func nextNumber() -> UInt32 {
    numberCount &+= 1
    var hash = SipHash(key: numberKey)
    hash.add(numberCount)
    return UInt32(truncatingIfNeeded: hash.finish())
  }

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
    isOpen = true
    hasLeft = false
    isAnnounced = false
    conflict = nil
    // The machine's address may have changed.
    address = advertised
    isNewcomer = !isFounder
    forgetAt = now
    doubt.reset(now: now)
    // Members recalled from an earlier run count as failed from now on.
    for place in 1..<max(1, table.placesUsed) where table[place].isRecalled && table[place].since == Instant()
    {
      table.note(place) { $0.since = now }
    }
    _ = spareSuspects(now: now)
    probe = Probe()
    calls.removeAll()
    claim = Claim()
    // A founder that knows its address announces itself. Another node learns it from its first neighbour.
    if isFounder, address != nil { announce(above: table[MemberTable.own].incarnation, now: now) }
  }

  /// Announces this node, as if its claim had found the name free.
  mutating func announce(above incarnation: UInt32, now: Instant) {
    guard let address, !isAnnounced else { return }
    isAnnounced = true
    claim = Claim()
    var latest = incarnation
    if let place = table.find(ownID), place != MemberTable.own {
      // An earlier run of this node, added before this node knew its address.
      if Int32(bitPattern: table[place].incarnation &- latest) > 0 { latest = table[place].incarnation }
      news.remove(place)
      unhint(place)
      table.remove(place)
    }
    setOwn(incarnation: latest &+ 1, address, now: now)
    startTimers(now: now)
    push(MemberTable.own, from: nil, now: now)
  }

  mutating func setOwn(incarnation: UInt32, _ address: Endpoint, now: Instant) {
    var entry = MemberEntry()
    entry.id = ownID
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
      tags.withUnsafeBytes { table.setData(MemberTable.own, name: UnsafeRawBufferPointer(name), tags: $0) }
    }
  }

  /// Returns the id of a node with a name or an address; 0 when it has neither.
  private static func id(at address: Endpoint?, named name: String) -> UInt64 {
    guard name.isEmpty else { return StableID(name: name).value }
    return address.map { StableID(address: $0).value } ?? 0
  }

  private mutating func startTimers(now: Instant) {
    if rules.startsInStep {
      periodAt = Instant(nanoseconds: (now.nanoseconds / period &+ 1) &* period)
    } else {
      periodAt = now + 1 + UInt64(generator.below(Int(truncatingIfNeeded: period)))
    }
    againAt = now + period
    reconnectAt = now + jittered(rules.reconnectInterval.asNanoseconds)
    (sync.at, sync.since) = (now + Self.firstPause, now)
    if hintCount > 0 { hintAt = now }
  }

  /// Replaces this node's tags.
  mutating func setTags(_ bytes: [UInt8], now: Instant) {
    tags = bytes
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
    hasLeft = true
    table.update(MemberTable.own) {
      $0.status = MemberStatus.left.rawValue
      $0.since = now
    }
    push(MemberTable.own, from: nil, now: now)
    probe = Probe()
    if !isAwaitingSignature { sayGoodbye(counters: &counters, into: &effects) }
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
  var knowsOthers: Bool { isEnabled && (isNewcomer || table.livingCount > 0) }

  /// Whether none of the links in `slots` has pending updates.
  func hasTold(_ slots: SlotSet) -> Bool {
    guard isEnabled else { return true }
    guard !isAwaitingSignature else { return false }
    for slot in slots {
      if !linkNews.hasTold(slot) { return false }
    }
    return true
  }

  /// The number of members that are sent LEFT directly, besides the neighbours. Chosen here: SWIM's k.
  private static var farewells: Int { 3 }

  /// Ends this node's membership, and cancels its timers and probes.
  mutating func shut() {
    isOpen = false
    isAnnounced = false
    probe = Probe()
    claim = Claim()
    calls.removeAll()
    sync = SyncState()
    (periodAt, againAt, reconnectAt, hintAt) = (.never, .never, .never, .never)
    table.proofs.unsign(MemberTable.own)
    isAwaitingSignature = false
    accusers.removeAll()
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
    probePace.stir()
    syncPace.stir()
    // A table comparison finds a neighbour that misses the update.
    sync.at = min(sync.at, now + syncPace.usual)
    probeAt = now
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
      guard member.endpoint.isUsable, table.find(member.id.value) == nil, member.id.value != ownID else {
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
