// The tuples of this node, and how its map becomes the same as all others.
//
// Writes travel as broadcasts and are ordered by their versions, so that all members end with the same map, in any
// order of arrival. Neighbours compare their maps to find missing tuples (`Comparison/`). One with a nearly empty map is
// streamed the whole map.

/// The map of tuples of one node.
struct TupleMap: ~Copyable {
  private let inPlace = InPlace()
  let isEnabled: Bool
  let rules: TupleRules
  let identity: UInt64
  let ablations: Ablations
  /// The longest record that travels whole; the value of a longer one travels in pieces.
  let recordLimit: Int
  let horizon: UInt64

  /// When a step has something to do here; the beginning of time after every change.
  var dueAt = Instant()
  /// The time of day at the driver's origin when that was found.
  private var dueBy: Int64 = 0
  /// Links that may have something to send about tuples. The others have nothing until the next change or step.
  var talkers = SlotSet.all

  var table: TupleTable
  var timers: TupleTimers
  var renewals: TupleRenewals
  var removals: Removals
  var notices: TupleNotices = TupleNotices()
  /// Whether the map belongs to a `TupleReplica`. Replicas have no member list, and keep no removed keys.
  let isReplica: Bool
  /// The members, as far as ephemeral tuples and splits need them.
  var writers: TupleWriters
  var dates: SharedDates
  var release: TombstoneRelease = TombstoneRelease()
  var handover: TupleHandover = TupleHandover()
  /// Whether this node has the tuples of its cluster.
  var readiness = TupleReadiness()

  var clock: HybridClock
  var neighbourClocks: NeighbourClocks
  var watch: ClockWatch = ClockWatch()
  var clockNotices: ClockNotices = ClockNotices()

  let links: FixedTable<TupleLink>
  /// When the next comparison begins.
  var syncAt = Instant.never
  var sketch: MapSketch
  var comparison: TupleComparison
  var streams: TupleStreams
  var incoming: IncomingValues
  var outgoing: OutgoingValues
  var outbox: TupleOutbox
  var generator: Generator
  /// New versions, and the links that get them at once; empty on a node, which broadcasts its writes.
  var news: TupleNews

  /// The map of a node.
  init(identity: MemberID, configuration: Configuration, seed: UInt64) {
    self.init(
      identity: identity, rules: configuration.tuples, links: configuration.linkSlots,
      members: configuration.membership?.capacity ?? 0,
      recordLimit: configuration.payloadLimit - SystemMessage.header,
      payloadLimit: configuration.payloadLimit, isPaged: configuration.pagesRemovedKeys,
      ablations: configuration.ablations, seed: seed)
  }

  /// A map.
  ///
  /// - Parameters:
  ///   - rules: Nil for none.
  ///   - members: The capacity of the list of members; 0 when there is none.
  ///   - payloadLimit: The size of the longest broadcast; 0 when writes are not broadcast.
  ///   - news: News remembered for slow links; 0 when they travel otherwise.
  ///   - isPaged: Whether the driver takes the removed keys in pages.
  init(
    identity: MemberID, rules wanted: TupleRules?, links slots: Int, members: Int, recordLimit: Int,
    payloadLimit: Int, news: Int = 0, isPaged: Bool = true, ablations: Ablations = [], seed: UInt64
  ) {
    isEnabled = wanted != nil
    var rules = wanted ?? TupleRules()
    if !isEnabled { (rules.capacity, rules.bytes, rules.valueLimit, rules.symbolLimit) = (0, 0, 0, 64) }
    self.rules = rules
    isReplica = news > 0
    self.identity = identity.value
    self.ablations = ablations
    self.recordLimit = recordLimit
    horizon = rules.horizon.asNanoseconds / 1_000_000
    dates = SharedDates(horizon: horizon)
    generator = Generator(seed: seed)
    table = TupleTable(
      capacity: rules.capacity, bytes: rules.bytes, secret: SecretKey(using: &generator))
    clock = HybridClock(skew: rules.clockSkew)
    timers = TupleTimers(capacity: rules.capacity)
    renewals = TupleRenewals(capacity: rules.capacity)
    let used = isEnabled ? slots : 0
    removals = Removals(capacity: rules.capacity, links: isReplica ? 0 : used, isPaged: isPaged)
    let members = isEnabled ? members : 0
    writers = TupleWriters(capacity: members, seed: generator.next())
    neighbourClocks = NeighbourClocks(links: used)
    links = FixedTable(count: slots)
    for slot in 0..<slots { links[slot] = TupleLink() }
    sketch = MapSketch(limit: rules.symbolLimit, links: used)
    comparison = TupleComparison(symbolLimit: rules.symbolLimit)
    streams = TupleStreams(links: used)
    incoming = IncomingValues(valueLimit: rules.valueLimit, links: used)
    outgoing = OutgoingValues(links: used)
    outbox = TupleOutbox(rules, payloadLimit: isEnabled ? payloadLimit : 0)
    self.news = TupleNews(size: news, places: rules.capacity, links: slots)
  }

  /// Whether a step has something to do here.
  @inline(__always)
  func isDue(_ members: borrowing MemberTable, now: Instant) -> Bool {
    // Times of day are whole milliseconds, so they seem to jitter by one.
    now >= dueAt || (clock.told &- dueBy).magnitude > 1 || !writers.knows(members)
  }

  /// Records a change: the next step looks at everything.
  mutating func touch() {
    dueAt = Instant()
    talkers = .all
  }

  /// Records that a step has done the due work.
  mutating func didAdvance(up: SlotSet) {
    talkers = .all
    dueAt = nextStep(up: up)
    dueBy = clock.told
  }

  /// Returns when a step has work here, unless something changes before.
  @inline(__always)
  func deadline(up: SlotSet) -> Instant { dueAt == Instant() ? nextStep(up: up) : dueAt }

  /// Returns the kinds of messages to send on a link. An idle link is not checked again until the next change or step.
  @inline(__always)
  mutating func pending(on slot: Int, now: Instant) -> Agenda {
    guard talkers.contains(slot) else { return .none }
    var agenda = owesControl(slot, now: now) ? Agenda.control : .none
    if hasTuples(slot) { agenda |= .tuples }
    if agenda.isEmpty { talkers.remove(slot) }
    return agenda
  }

  private func nextStep(up: SlotSet) -> Instant {
    min(nextDeadline(up: up), clockNotices.deadline, notices.deadline)
  }

  /// Bytes of the tables of a full map.
  static func bytes(_ configuration: Configuration) -> Int {
    guard let rules = configuration.tuples else { return 0 }
    let (links, members) = (configuration.linkSlots, configuration.membership?.capacity ?? 0)
    let tuples =
      TupleTable.bytes(capacity: rules.capacity, bytes: rules.bytes)
      + TupleTimers.bytes(capacity: rules.capacity)
      + TupleRenewals.bytes(capacity: rules.capacity) + Removals.bytes(capacity: rules.capacity, links: links)
    let comparisons =
      MapSketch.bytes(limit: rules.symbolLimit, links: links)
      + TupleComparison.bytes(symbolLimit: rules.symbolLimit)
      + TupleStreams.bytes(links: links) + NeighbourClocks.bytes(links: links) + links
      * MemoryLayout<TupleLink>.stride
    let values =
      IncomingValues.bytes(valueLimit: rules.valueLimit, links: links) + OutgoingValues.bytes(links: links)
    return tuples + comparisons + values + TupleWriters.bytes(capacity: members)
      + TupleOutbox.bytes(rules, payloadLimit: configuration.payloadLimit)
  }
}

// Receiving versions.
extension TupleMap {
  /// The result of receiving a version.
  enum Reception { case taken, stale, refused, deferred }

  /// Stores a version if it is newer than the present one.
  ///
  /// - Parameters:
  ///   - isOwn: Whether it was written here, and so is neither counted nor checked for its date.
  ///   - isRecalled: Whether it was here in an earlier run.
  ///   - isProof: Whether it is a tombstone that was made anew here.
  mutating func take(
    _ incoming: TupleRecord, isOwn: Bool = false, isRecalled: Bool = false, isProof: Bool = false,
    now: Instant,
    counters: inout Counters,
    into changes: inout ChangeBuffer
  ) -> Reception {
    touch()
    var record = incoming
    guard record.value.count <= rules.valueLimit, record.key.count <= Self.keyLimit else {
      counters.tuplesRefusedSize &+= 1
      notices.didRefuse(record.key, length: record.value.count, limit: rules.valueLimit, now: now)
      if !isOwn { readiness.completeness = .behind }
      return .refused
    }
    let isOfFuture = !clock.accepts(record.clock, now)
    guard isOwn || isRecalled || !isOfFuture else {
      refuseClock(of: record, now: now, counters: &counters)
      return .refused
    }
    if record.traits.contains(.timed), record.expiresAt <= clock.milliseconds(now) { record.end() }
    let keyHash = table.keyHash(record.key)
    let place = table.find(record.key, keyHash)
    let hash = record.hash
    guard isProof && place == nil || isNews(record, hash, at: place) else {
      counters.tuplesStale &+= 1
      return .stale
    }
    let isForeignRemoval = !isOwn && !isRecalled && place == nil && record.traits.contains(.tombstone)
    // Full maps would otherwise evict each other's tombstones in every comparison.
    if isForeignRemoval, !isProof, mayEvict, !table.hasRoom(for: record, at: nil) {
      removals.insert(RemovedKey(key: record.key, weight: 1, date: record.clock))
      readiness.evictedTombstones += 1
      return .stale
    }
    let obstacle: Reception? = isRecalled ? nil : evictTombstones(for: record, at: place, into: &changes)
    guard obstacle != .deferred, changes.hasRoom(for: record.key.count + record.value.count) else {
      news.hasLost = true
      return .deferred
    }
    // Replicas cannot evict tombstones, so removals of unknown keys may fill only half of their table.
    let exceedsShare = isReplica && isForeignRemoval && table.tombstoneCount >= rules.capacity / 2
    guard table.hasRoom(for: record, at: place), !exceedsShare else {
      counters.tuplesRefusedFull &+= 1
      notices.didLackRoom(for: record)
      if !isOwn { readiness.completeness = .behind }
      return .refused
    }
    if !isOwn, let place, isPremature(record, at: place, now: now) {
      if record.writer == identity { renewals.add(place) }
      return .stale
    }
    if !isOwn, let place, keepResumed(at: place, against: record) { return .stale }
    if let place, record.isRemade, !reportDropped(place, before: 1, now: now, into: &changes) {
      return .deferred
    }
    if !record.traits.contains(.tombstone) { removals.dismissFutureRemoval(of: record, clock, now: now) }
    if isOwn { handover.didWrite() } else { counters.tuplesAccepted &+= 1 }
    if record.traits.contains(.ephemeral), !writers.isLiving(record.writer, own: identity) {
      record.traits.insert(.hidden)
    }
    // First: the record's bytes may be the table's own, which move.
    if changes.isWanted { append(record, kind(of: record, at: place), at: place, now: now, to: &changes) }
    // The next write must not get a date in the future, too.
    if isRecalled, isOfFuture { resumeClock(at: record.clock.milliseconds, now: now) }
    if !isRecalled || clock.accepts(record.clock, now) { clock.observe(record.clock) }
    put(record, hash, keyHash, at: place)
    if record.traits.contains(.hidden) { writers.noteGone(record.writer, now: now) }
    return .taken
  }

  /// Reports a version that replaces another; `kind` is nil when nobody sees it.
  func append(
    _ record: TupleRecord, _ kind: TupleChangeKind?, at place: Int?, now: Instant,
    to changes: inout ChangeBuffer
  ) {
    let unseen: TupleChangeKind = record.traits.contains(.tombstone) ? .removed : .departed
    var change = ChangeBuffer.Record(record, kind: kind ?? unseen, isTold: kind != nil, isStored: true)
    change.lead = lead(of: record, at: place, now: now)
    if let place, table.isVisible(place) { change.replaced = changes.hash(of: table.value(place)) }
    changes.append(change, key: record.key, value: record.value)
  }

  /// The longest key, in bytes.
  static var keyLimit: Int { 255 }

  /// Whether a version is greater than the one at an index, or worth keeping where there is none.
  func isNews(_ record: TupleRecord, _ hash: UInt64, at place: Int?) -> Bool {
    guard let place else {
      // A removal that all have seen, or that is older than anybody remembers, has nothing left to remove.
      return !record.traits.contains(.tombstone) || !isForgotten(record.clock)
    }
    let present = table[place]
    if present.version != record.version {
      return present.version < record.version || ablations.contains(.versionOrder)
    }
    let (had, has) = (table.traits(place).contains(.tombstone), record.traits.contains(.tombstone))
    return had != has ? has : hash > present.hash
  }

  /// Enters a version into the table, the sketch and the timers.
  mutating func put(_ record: TupleRecord, _ hash: UInt64, _ keyHash: UInt64, at old: Int?) {
    let told = news.isKept ? readersTold(record, at: old) : []
    let weight = removals.weight(of: record, replacing: old, in: table, isReady: readiness.isReached)
    if let old {
      sketch.remove(table[old].hash, at: old)
      if !isReplica { streams.didReplace(table[old].hash, at: old) }
      if table.traits(old).contains(.timed) { timers.remove(old, of: table) }
    }
    let place = table.put(record, hash: hash, keyHash: keyHash, at: old)
    sketch.insert(hash, at: place)
    removals.setWeight(weight, at: place)
    if record.lifetime > 0 { renewals[lifetime: place] = record.lifetime }
    if record.traits.contains(.timed) { timers.add(place, due: due(place), to: table) }
    if news.isKept { news.note(hash, at: place, unneeded: told) }
    if record.traits.contains(.tombstone) { release.note(record.clock, isChecked: writers.isListed) }
  }

  /// When something is to be done about a timed tuple: it is written again a third into its time, or expires.
  private func due(_ place: Int) -> UInt64 {
    let lifetime = table.traits(place).contains(.renewed) ? renewals[lifetime: place] : 0
    return table.expiresAt(place) - min(table.expiresAt(place), lifetime - lifetime / 3)
  }

  /// Removes an entry from the table, the sketch and the timers, without a tombstone.
  mutating func forget(_ place: Int, into changes: inout ChangeBuffer) {
    let record = table.record(place)
    var change: ChangeBuffer.Record = .init(record, kind: .forgotten, isTold: false, isStored: true)
    change.place = UInt32(truncatingIfNeeded: place)
    changes.append(change, key: record.key, value: UnsafeRawBufferPointer(start: nil, count: 0))
    sketch.remove(table[place].hash, at: place)
    if record.traits.contains(.timed) { timers.remove(place, of: table) }
    watch.forgetReplaced(place)
    table.remove(place)
  }

  /// Returns the visible change from the version at an index to a record; nil when there is none.
  private func kind(of record: TupleRecord, at place: Int?) -> TupleChangeKind? {
    let wasVisible = place.map { table.isVisible($0) } ?? false
    if record.traits.isDisjoint(with: [.tombstone, .hidden]) {
      guard wasVisible, let place else { return .published }
      return table.value(place).elementsEqual(record.value) ? .renewed : .published
    }
    guard wasVisible, let place else { return nil }
    let before = table.traits(place)
    if record.traits.contains(.hidden) || before.contains(.ephemeral), record.version == table[place].version
    {
      return .departed
    }
    if before.contains(.timed), record.version == table[place].version { return .expired }
    return record.traits.contains(.hidden) ? .departed : .removed
  }
}

extension ChangeBuffer.Record {
  init(_ record: TupleRecord, kind: TupleChangeKind, isTold: Bool, isStored: Bool) {
    self.init(
      kind: kind, isTombstone: record.traits.contains(.tombstone),
      isEphemeral: record.traits.contains(.ephemeral), isTold: isTold, isStored: isStored,
      version: record.version, expiresAt: record.expiresAt, offset: 0, keyLength: 0, valueLength: 0)
  }
}
