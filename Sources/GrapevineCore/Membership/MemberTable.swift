// All known members: alive, suspect, failed and left.

/// The table's record of a member; all zero when the entry is free.
struct MemberEntry: BitwiseCopyable {
  var id: UInt64 = 0
  var run: UInt64 = 0
  var endpoint = Endpoint.zero
  /// When its status last changed.
  var since = Instant()
  /// When its run was first listed here; zero for this node's own, and for those of an earlier run.
  var listedAt: Instant = Instant()
  var incarnation: UInt32 = 0
  var status: UInt8 = 0
  var version: UInt8 = 0
  /// Whether the probe order contains this index.
  var isOrdered = false
  /// Whether this node has ever received a frame directly from it.
  var hasAnswered = false
  /// Whether it is known from an earlier run of this node only.
  var isRecalled = false
  /// Whether it was suspected moments after it had joined.
  var wasBrief = false
  /// Whether it was declared failed, and there is a hint that it is alive.
  var isHinted = false
  /// Whether somebody declared that it will not return. Once it has failed or left, it is hidden.
  var isForgotten = false
  /// The lengths of its name and its tags.
  var nameLength: UInt8 = 0
  var tagsLength: UInt16 = 0
  /// The number of accusers besides the first.
  var confirmations: UInt8 = 0
  /// Whether the list of suspects contains this index.
  var isListed = false
  /// Whether this node itself raised the suspicion.
  var isAccusedHere = false
  /// Whether this node has sent the member's ALIVE to anybody.
  var isTold = false
  /// The round trip of the last probe that it answered, in microseconds; 0 before the first.
  var roundTrip: UInt32 = 0
  /// The number of its latest update on links; earlier ones are not sent any more.
  var latestNews: UInt32 = 0
  /// The index of the last member that reached it when this node did not; 0 for none.
  var helper: UInt32 = 0
  /// Parts of the ids of its first accuser and of the first two that confirmed.
  var accusers: (UInt32, UInt32, UInt32) = (0, 0, 0)
  /// The last member that suspected it or declared it failed. Updates name that member as the accuser.
  var accuser: UInt64 = 0

  init() {}

  var isFree: Bool { status == 0 }
  var isAlive: Bool { status == MemberStatus.alive.rawValue }
  var isSuspect: Bool { status == MemberStatus.suspect.rawValue }
  /// Whether it counts as a member: alive or suspect.
  var isLiving: Bool { isAlive || isSuspect }
  var hasFailed: Bool { status == MemberStatus.failed.rawValue }
  var isGone: Bool { status >= MemberStatus.failed.rawValue }
  /// Whether it is hidden from the application.
  var isHidden: Bool { isForgotten && isGone }

  /// Whether `other` is a later incarnation than the entry's. Incarnations are serial numbers (RFC 1982), so
  /// there is no maximum that anybody could drive them to.
  func isOlder(than other: UInt32) -> Bool { Int32(bitPattern: other &- incarnation) > 0 }
}

/// The members of a cluster by id, at stable indexes. Index 0 is this node.
struct MemberTable: ~Copyable {
  static let own = 0

  private let entries: FixedTable<MemberEntry>
  /// The names and tags, a fixed span for each index. Pages of members without any are never touched.
  private let data: FixedTable<UInt8>
  private let index: PlaceIndex
  private var indexes: MemberIndexes
  private let key: SecretKey
  /// Keys and signatures that prove the members' statements about themselves.
  let proofs: MemberProofs
  /// The members with a link to this node.
  var ways: MemberWays
  /// The members by status, without those that are hidden.
  private(set) var counts = MemberCounts()
  private var hiddenCount = 0
  /// Indexes from this one on were never used.
  private(set) var placesUsed = 1
  /// The exclusive or of a hash of every living member: equal in equal tables.
  private(set) var fingerprint: UInt64 = 0
  /// Counts changes of members, also those of their tags.
  private(set) var changes: UInt64 = 0
  /// The free indexes below `placesUsed`; none of them is below `firstFree`.
  private var freeCount = 0
  private var firstFree = 1

  init(capacity: Int, links: Int = 1, signs: Bool = false, using generator: inout Generator) {
    ways = MemberWays(links: links)
    proofs = MemberProofs(capacity: capacity, isOn: signs)
    entries = FixedTable(count: capacity)
    data = FixedTable(count: capacity * MemberData.lengthLimit)
    index = PlaceIndex(growingTo: capacity)
    key = SecretKey(using: &generator)
    indexes = MemberIndexes(capacity: capacity, key: key)
  }

  /// Returns the bytes that a table of `capacity` entries uses.
  static func bytes(capacity: Int) -> Int {
    capacity * (MemoryLayout<MemberEntry>.stride + MemberData.lengthLimit)
      + PlaceIndex.bytes(capacity: capacity) + MemberIndexes.bytes(capacity: capacity)
  }

  var capacity: Int { entries.count }
  /// The number of alive and suspect members, this node included.
  var livingCount: Int { counts.alive + counts.suspect }
  /// The number of members that failed or left and are remembered, hidden ones included.
  var goneCount: Int { counts.failed + counts.left + hiddenCount }

  subscript(place: Int) -> MemberEntry {
    @inline(__always) _read { yield entries[place] }
  }

  /// Updates fields that affect neither the fingerprint nor the counts.
  func note(_ place: Int, _ change: (inout MemberEntry) -> Void) { change(&entries[place]) }

  private func hash(_ id: UInt64) -> UInt64 { key.position(of: id) }

  func find(_ id: UInt64) -> Int? {
    index.find(hash(id)) { entries[$0].id == id }
  }

  /// Returns an entry's share of the fingerprint, from its id, run and incarnation.
  static func print(of entry: MemberEntry) -> UInt64 {
    guard entry.isLiving else { return 0 }
    var mixed = entry.id ^ entry.run &* 0x9e37_79b9_7f4a_7c15 ^ UInt64(entry.incarnation) << 17
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }

  /// Returns the index of the living member of a run, other than this node.
  func place(ofRun run: UInt64) -> Int? {
    indexes.place(ofRun: run, in: entries, used: placesUsed) { $0 != Self.own && entries[$0].isLiving }
  }

  /// Returns the index of the member of a run, whatever its status.
  func place(ofAnyRun run: UInt64) -> Int? {
    indexes.place(ofRun: run, in: entries, used: placesUsed) { _ in true }
  }

  /// Returns the index of the member of a part that follows `previous`, or of the first one when that is nil.
  func place(in part: MemberPart, after previous: Int?) -> Int? {
    indexes.place(in: part, after: previous, of: entries, used: placesUsed)
  }

  /// Returns the hash of the living members of a part.
  func hash(of part: MemberPart) -> UInt32 {
    guard part.bits > 0 else { return MemberPart.hash(print: fingerprint) }
    if let stored = indexes.hash(of: part) { return stored }
    var (hash, previous): (UInt32, Int?) = (0, nil)
    while let place = place(in: part, after: previous) {
      (hash, previous) = (hash ^ MemberPart.hash(of: entries[place]), place)
    }
    return hash
  }

  /// Returns the number of other living members with matching tags.
  func livingOthers(_ isMeant: (UnsafeRawBufferPointer) -> Bool) -> Int {
    (1..<max(1, placesUsed)).count { entries[$0].isLiving && isMeant(tags($0)) }
  }

  /// Calls `body` with each other living member and its tags.
  func forEachLivingOther(_ body: (MemberEntry, UnsafeRawBufferPointer) -> Void) {
    for place in 1..<max(1, placesUsed) where entries[place].isLiving { body(entries[place], tags(place)) }
  }

  /// Updates an entry, except its id.
  mutating func update(_ place: Int, _ change: (inout MemberEntry) -> Void) {
    changes &+= 1
    let old = entries[place]
    change(&entries[place])
    fingerprint ^= Self.print(of: old) ^ Self.print(of: entries[place])
    indexes.replace(old, with: entries[place], at: place)
    count(old, by: -1)
    count(entries[place], by: 1)
  }

  private mutating func count(_ entry: MemberEntry, by step: Int) {
    switch MemberStatus(rawValue: entry.status) {
    case .failed where entry.isHidden, .left where entry.isHidden: hiddenCount += step
    case .alive: counts.alive += step
    case .suspect: counts.suspect += step
    case .failed: counts.failed += step
    case .left: counts.left += step
    case nil: break
    }
  }

  /// Sets this node's entry, which may change its id.
  mutating func setOwn(_ entry: MemberEntry) {
    if entries[Self.own].id != 0 { index.leave(Self.own) { hash(entries[$0].id) } }
    update(Self.own) { $0 = entry }
    index.enter(Self.own, count: placesUsed - freeCount) { hash(entries[$0].id) }
  }

  /// Adds a member that is not in the table.
  ///
  /// - Returns: Its index, and the member that was evicted for it; nil when the table is full of living members.
  mutating func add(_ entry: MemberEntry) -> (place: Int, forgotten: MemberEntry?)? {
    var place = placesUsed
    var forgotten: MemberEntry?
    if freeCount > 0, let free = (firstFree..<placesUsed).first(where: { entries[$0].isFree }) {
      (place, firstFree) = (free, free)
      freeCount -= 1
    } else if place < entries.count {
      placesUsed += 1
      indexes.grow(with: entries, used: placesUsed)
    } else if let oldest = longestGone() {
      forgotten = entries[oldest]
      remove(oldest)
      freeCount -= 1
      place = oldest
    } else {
      return nil
    }
    let (isOrdered, isListed) = (entries[place].isOrdered, entries[place].isListed)
    update(place) {
      $0 = entry
      // The probe order and the list of suspects may still contain the index, from an earlier entry.
      $0.isOrdered = isOrdered
      $0.isListed = isListed
    }
    proofs.clear(place)
    index.enter(place, count: placesUsed - freeCount) { hash(entries[$0].id) }
    return (place, forgotten)
  }

  /// Whether a member that failed or left within `time` may return, because nobody has asked to forget it.
  func isAnyMissed(within time: Nanoseconds, now: Instant) -> Bool {
    guard counts.failed + counts.left > 0 else { return false }
    return (1..<placesUsed).contains { place in
      entries[place].isGone && !entries[place].isForgotten && now.since(entries[place].since) <= time
    }
  }

  /// The largest number of members that failed at about the same time, as in a partition. Members that failed one by
  /// one do not add up. Those that had just joined do not count, such as short-lived members that are killed.
  var failedAtOnce: Int {
    let times = (1..<placesUsed).filter { place in
      entries[place].hasFailed && !entries[place].isForgotten && !entries[place].wasBrief
    }.map { entries[$0].since }.filter { $0 > Membership.longAgo }.sorted()
    // In a large cluster, the failures are detected one after the other.
    let window = 60_000_000_000 + UInt64(times.count) * 1_000_000_000
    var (most, first) = (0, 0)
    for (index, time) in times.enumerated() {
      while time.since(times[first]) > window { first += 1 }
      most = max(most, index - first + 1)
    }
    return most
  }

  /// Returns the index of the member that failed or left longest ago.
  private func longestGone() -> Int? {
    guard goneCount > 0 else { return nil }
    var oldest: Int?
    for place in 1..<placesUsed where entries[place].isGone {
      if let best = oldest, entries[best].since <= entries[place].since { continue }
      oldest = place
    }
    return oldest
  }

  /// Removes a member.
  mutating func remove(_ place: Int) {
    index.leave(place) { hash(entries[$0].id) }
    update(place) {
      let (isOrdered, isListed) = ($0.isOrdered, $0.isListed)
      $0 = MemberEntry()
      $0.isOrdered = isOrdered
      $0.isListed = isListed
    }
    freeCount += 1
    firstFree = min(firstFree, place)
  }

  /// Returns a random living member other than this node and those in `except`; nil when there is none.
  func random(
    using generator: inout Generator, alive: Bool = false, except: PlaceSet = PlaceSet()
  ) -> Int? {
    guard placesUsed > 1 else { return nil }
    // A few random draws nearly always find one. After them, scan the table.
    var place = 0
    for step in 0..<placesUsed + 15 {
      place = step < 16 ? 1 + generator.below(placesUsed - 1) : 1 + place % (placesUsed - 1)
      if alive ? entries[place].isAlive : entries[place].isLiving, !except.contains(place) { return place }
    }
    return nil
  }
}

/// A small set of member indexes.
struct PlaceSet {
  private var places: SIMD16<UInt32> = SIMD16(repeating: .max)
  private var count = 0

  init() {}

  func contains(_ place: Int) -> Bool {
    for index in 0..<count where Int(places[index]) == place { return true }
    return false
  }

  mutating func insert(_ place: Int) {
    guard count < 9 else { return }
    places[count] = UInt32(truncatingIfNeeded: place)
    count += 1
  }
}

// Names and tags.
extension MemberTable {
  func name(_ place: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: data.pointer(at: place * MemberData.lengthLimit), count: Int(entries[place].nameLength))
  }

  func tags(_ place: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: data.pointer(at: place * MemberData.lengthLimit + Member.nameLimit),
      count: Int(entries[place].tagsLength))
  }

  /// Stores a member's name and tags, truncated to their limits.
  func setData(_ place: Int, name: UnsafeRawBufferPointer, tags: UnsafeRawBufferPointer) {
    let nameLength = min(name.count, Member.nameLimit)
    let tagsLength = min(tags.count, Member.tagLimit)
    entries[place].nameLength = UInt8(nameLength)
    entries[place].tagsLength = UInt16(tagsLength)
    let start = place * MemberData.lengthLimit
    if let source = name.baseAddress, nameLength > 0 {
      UnsafeMutableRawPointer(data.pointer(at: start)).copyMemory(from: source, byteCount: nameLength)
    }
    if let source = tags.baseAddress, tagsLength > 0 {
      UnsafeMutableRawPointer(data.pointer(at: start + Member.nameLimit))
        .copyMemory(from: source, byteCount: tagsLength)
    }
  }

  /// Writes a member's ALIVE.
  ///
  /// - Returns: False when there is no room; nothing was written.
  func writeAlive(_ place: Int, to writer: inout Writer) -> Bool {
    let entry = entries[place]
    let proof = proofs.isOn ? SignedFact.keyLength + SignedFact.signatureLength : 0
    guard
      writer.remaining >= AliveNews.lengthLimit - MemberData.lengthLimit + proof
        + Int(entry.nameLength) + Int(entry.tagsLength)
    else { return false }
    writer.write(proofs.isOn ? MessageKind.signedAlive : MessageKind.alive)
    writeFields(place, to: &writer)
    guard proofs.isOn else { return true }
    writer.write(proofs.key(place))
    writer.write(proofs.signature(place))
    return true
  }

  /// Writes the fields of a member's ALIVE. The caller ensures that they fit.
  func writeFields(_ place: Int, to writer: inout Writer) {
    let entry = entries[place]
    writer.writeVariable(UInt64(entry.incarnation))
    writer.write(entry.run)
    writer.write(endpoint: entry.endpoint)
    writer.write(entry.version)
    writer.writeVariable(UInt64(entry.nameLength))
    writer.write(name(place))
    writer.writeVariable(UInt64(entry.tagsLength))
    writer.write(tags(place))
  }

  /// Writes a member's signed LEFT.
  private func writeSignedLeft(_ place: Int, to writer: inout Writer) -> Bool {
    guard writer.remaining >= SignedLeft.lengthLimit else { return false }
    writer.write(MessageKind.signedLeft)
    writer.write(entries[place].id)
    SignedLeft(incarnation: entries[place].incarnation, run: entries[place].run).write(to: &writer)
    writer.write(proofs.signature(place))
    return true
  }

  /// Writes the update for a member's current state.
  ///
  /// - Returns: False when there is no room; nothing was written.
  func writeNews(_ place: Int, to writer: inout Writer, counters: inout Counters) -> Bool {
    let entry = entries[place]
    guard let status = MemberStatus(rawValue: entry.status) else { return true }
    let start = writer.count
    let isOwnWord = status == .alive || status == .left
    // Statements of a member about itself need its signature.
    guard !proofs.isOn || !isOwnWord || proofs.isSigned(place) else { return true }
    // LEFT names no run. Before anybody knows this run, it would apply to another member with the same name.
    guard status != .left || place != Self.own || entry.isTold else { return true }
    if status == .alive {
      guard writeAlive(place, to: &writer) else { return false }
      entries[place].isTold = true
    } else if status == .left, proofs.isOn {
      guard writeSignedLeft(place, to: &writer) else { return false }
    } else {
      guard writeVerdicts(entry, status, to: &writer) else { return false }
    }
    counters.newsSent &+= 1
    counters.newsBytesSent &+= UInt64(writer.count - start)
    return true
  }

  /// The most members among which an update names every accuser. Chosen here: larger clusters have accusers to spare.
  private static var fewMembers: Int { 12 }

  /// Writes the verdict on a member. In a small cluster every confirmation counts, and several may arrive between two updates, so
  /// a suspicion is written once for each accuser. Receivers tell accusers apart by the lower half of their ids.
  private func writeVerdicts(_ entry: MemberEntry, _ status: MemberStatus, to writer: inout Writer) -> Bool {
    let earlier: Int = status == .suspect && livingCount <= Self.fewMembers ? Int(entry.confirmations) : 0
    guard writer.remaining >= (earlier + 1) * Verdict.lengthLimit else { return false }
    var verdict: Verdict = Verdict(
      status: status, id: entry.id, incarnation: entry.incarnation,
      accuser: max(Verdict.nobody, entry.accuser))
    verdict.write(to: &writer)
    let names: SIMD3<UInt32> = SIMD3(entry.accusers.0, entry.accusers.1, entry.accusers.2)
    for index in 0..<min(earlier, names.scalarCount) where names[index] != 0 {
      verdict.accuser = UInt64(names[index])
      verdict.write(to: &writer)
    }
    return true
  }

  /// Returns the member at an index, for applications.
  func member(_ place: Int) -> Member? {
    let entry = entries[place]
    guard let status = MemberStatus(rawValue: entry.status) else { return nil }
    return Member(
      id: StableID(entry.id), run: MemberID(entry.run),
      name: entry.nameLength == 0 ? nil : String(decoding: name(place), as: UTF8.self),
      endpoint: entry.endpoint, incarnation: entry.incarnation, protocolVersion: entry.version,
      tags: MemberData.decode(tags: tags(place)), status: status, since: entry.since)
  }
}
