// Which members are near to each other, and which of them carry messages to others.
//
// Each member knows all members, and the regions that they name in a tag or, where that is `auto`, their positions. So
// all compute the same gateways without a vote: in a pass over the living members by rank, which is their id, a member
// is a gateway unless one was found near to it. Gateways have links with each other and push messages on them. All
// other far links only announce messages, so each message crosses to a region once. When members disagree for a while,
// a message crosses more often, or it is asked for on a far link.

/// Where a member is.
struct MemberSpot: BitwiseCopyable {
  /// A hash of the name of its region; 0 when it names none.
  var region: UInt64 = 0
  /// Whether it may become a gateway.
  var isCandidate = false
  /// Where round trips put it; nil while that is unknown, and for members that name their region.
  var position: ToldPosition?
}

/// The members' locations in the world, as far as a node knows them.
struct Regions: ~Copyable {
  private let inPlace = InPlace()
  let isOn: Bool
  private let spots: FixedTable<MemberSpot>
  /// The indices of the gateways, by rank.
  private var gateways: [Int] = []
  private var generator: Generator
  /// The changes of the table of members, and of positions, that were handled.
  private var changesSeen: UInt64 = 0
  private var movesSeen: UInt64 = 0
  /// When the next survey is due, and when the last one was made. No timer: it is made in the first step after that.
  private(set) var dueAt = Instant.never
  private var surveyedAt = Instant()

  /// The tag that names a member's region, and the name that has it found out by measuring.
  static var tag: StaticString { "region" }
  private static let measured = "auto".utf8.withContiguousStorageIfAvailable { hash(.init($0)) } ?? 0
  /// Members with shorter round trips are near, in milliseconds. Chosen here: light in fibre travels 4,000 km and back
  /// meanwhile. Members of one region seem up to 20 ms apart.
  private static var nearRoundTrip: Double { 40 }
  /// A member with a greater error does not know yet where it is. Chosen here: a new one has 1.5. The error is a share, and
  /// most round trips of a member with near neighbours are short, so one that has found its position may have 0.45.
  private static var errorLimit: Double { 0.5 }
  /// The time between two surveys for new positions. Chosen here: members send theirs every ten seconds at most.
  private static var restlessPause: Nanoseconds { 5_000_000_000 }
  /// The time between two surveys for news of members. Chosen here: many arrive at once.
  private static var pause: Nanoseconds { 100_000_000 }
  /// Gateways that are distinguished; with more, all members count as near. Chosen here.
  static var gatewayLimit: Int { 64 }
  /// Links between gateways that one has. Chosen here: a full mesh of nine regions.
  static var bridgeLimit: Int { 8 }

  init(_ configuration: Configuration, seed: UInt64) {
    isOn = configuration.usesRegions
    spots = FixedTable(count: isOn ? configuration.membership?.capacity ?? 1 : 1)
    generator = Generator(seed: seed)
  }

  static func bytes(_ configuration: Configuration) -> Int {
    configuration.usesRegions
      ? (configuration.membership?.capacity ?? 1) * MemoryLayout<MemberSpot>.stride : 0
  }

  /// Whether this node's region is found out by measuring.
  var isMeasured: Bool { isOn && spots[MemberTable.own].region == Self.measured }

  /// Whether two members are near to each other. Members that name no region are near to none, and those that
  /// are still measured near to all others that are.
  private func isNear(_ one: Int, _ other: Int) -> Bool {
    guard spots[one].region != 0, spots[one].region == spots[other].region else { return false }
    guard let from = spots[one].position, let to = spots[other].position else { return true }
    return from.position.roundTrip(to: to.position) < Self.nearRoundTrip
  }

  /// Whether the member of a run is near to this node.
  func isNear(run: UInt64, _ table: borrowing MemberTable) -> Bool {
    guard let place = table.place(ofRun: run) else { return false }
    return isNear(MemberTable.own, place)
  }

  /// Records that the table of members may have changed.
  mutating func note(_ table: borrowing MemberTable, moves: UInt64) {
    if table.changes != changesSeen { dueAt = min(dueAt, surveyedAt + Self.pause) }
    guard moves != movesSeen, isMeasured else { return }
    dueAt = min(dueAt, surveyedAt + Self.restlessPause)
  }

  /// Schedules the next survey soon: the candidates of the last one are used up.
  mutating func hasten() { dueAt = min(dueAt, surveyedAt + 5 * Self.pause) }

  /// Looks at all members.
  mutating func survey(
    _ table: borrowing MemberTable, _ links: borrowing Links,
    positions: borrowing FixedTable<ToldCoordinate>, moves: UInt64, now: Instant
  ) -> Surroundings {
    (surveyedAt, dueAt, changesSeen, movesSeen) = (now, .never, table.changes, moves)
    locate(table, positions)
    findGateways(table)
    var result = Surroundings()
    guard spots[MemberTable.own].region != 0, (2...Self.gatewayLimit).contains(gateways.count) else {
      return result
    }
    result.partners = partners(table)
    var strangers = 0
    for place in 1..<table.placesUsed where spots[place].region != 0 {
      let slot = links.slot(ofMember: table[place].run)
      if isNear(MemberTable.own, place) {
        if let slot { result.near.insert(slot) }
        guard table[place].isLiving else { continue }
        result.nearMembers += 1
        result.isDivided = true
        guard slot == nil, table[place].isAlive else { continue }
        strangers += 1
        keep(PeerRecord(id: table[place].run, endpoint: table[place].endpoint), strangers, in: &result)
      } else if let slot {
        result.far.insert(slot)
        if result.isPartner(table[place].run) { result.bridges.insert(slot) }
      }
    }
    return result
  }

  /// Keeps a random choice of all near members without a link (reservoir sampling).
  private mutating func keep(_ record: PeerRecord, _ count: Int, in result: inout Surroundings) {
    guard result.candidates.count == Surroundings.candidateLimit else {
      return result.candidates.append(record)
    }
    let place = generator.below(count)
    if place < Surroundings.candidateLimit { result.candidates[place] = record }
  }
}

// Gateways.
extension Regions {
  private func locate(_ table: borrowing MemberTable, _ positions: borrowing FixedTable<ToldCoordinate>) {
    for place in 0..<table.placesUsed {
      let region = MemberData.value(of: Self.tag, in: table.tags(place)).map(Self.hash) ?? 0
      // A suspect is passed over at once, long before it counts as failed.
      spots[place] = MemberSpot(region: region, isCandidate: table[place].isAlive)
      guard region == Self.measured else { continue }
      if place < positions.count, positions[place].isOf(table[place].id, run: table[place].run),
        positions[place].position.position.error < Self.errorLimit
      {
        spots[place].position = positions[place].position
      }
      if spots[place].position == nil { spots[place].isCandidate = false }
    }
  }

  /// FNV-1a (Fowler, Noll, Vo); never 0.
  private static func hash(_ name: UnsafeRawBufferPointer) -> UInt64 {
    guard !name.isEmpty else { return 0 }
    return name.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01b3 } | 1
  }

  private mutating func findGateways(_ table: borrowing MemberTable) {
    gateways.removeAll(keepingCapacity: true)
    while gateways.count <= Self.gatewayLimit, let next = lowest(table) {
      gateways.append(next)
      for place in 0..<table.placesUsed where isNear(next, place) { spots[place].isCandidate = false }
    }
  }

  /// The member of the lowest rank that has no gateway near to it.
  private func lowest(_ table: borrowing MemberTable) -> Int? {
    var best: Int?
    for place in 0..<table.placesUsed where spots[place].isCandidate && spots[place].region != 0 {
      if let best, table[best].id <= table[place].id { continue }
      best = place
    }
    return best
  }

  /// The gateway near to this node, which may be itself; nil in a cluster of one region.
  var gateway: Int? {
    guard (2...Self.gatewayLimit).contains(gateways.count) else { return nil }
    return gateways.first { $0 == MemberTable.own || isNear(MemberTable.own, $0) }
  }

  /// The gateways that this node has links with, if it is one.
  private func partners(_ table: borrowing MemberTable) -> [PeerRecord] {
    guard let own = gateways.firstIndex(of: MemberTable.own) else { return [] }
    var partners: [PeerRecord] = []
    for (rank, place) in gateways.enumerated() where Self.areLinked(rank, own, of: gateways.count) {
      partners.append(PeerRecord(id: table[place].run, endpoint: table[place].endpoint))
    }
    return partners
  }

  /// Whether two gateways have a link, by their ranks: all have links with each other, or if there are many, they are a
  /// heap, in which each has a parent and up to seven children.
  static func areLinked(_ one: Int, _ other: Int, of count: Int) -> Bool {
    let (high, low) = (min(one, other), max(one, other))
    return high != low && (count <= bridgeLimit + 1 || (low - 1) / (bridgeLimit - 1) == high)
  }
}
