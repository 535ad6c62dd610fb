// Network coordinates: how far members are from each other, also those that never spoke with each other.
//
// Every member has a position in a space (`Position`), which moves with each round trip that links and probes measure
// anyway. Members tell each other all positions in frames that are sent anyway. So every member can say how long the
// way between any two of them is.
//
// Difference from Vivaldi: each measurement moves the member several times, by round trips of the last minutes too. A
// cluster that starts at once so finds its shape with fewer of them.

/// The coordinates of all members, by their places in the table of members, and how they are told.
struct Coordinates: ~Copyable {
  private let inPlace = InPlace()
  let isOn: Bool
  private let interval: Nanoseconds
  private var generator: Generator
  /// The position of this node.
  private(set) var own = Position()
  private var adjustment = Adjustment()
  private var measurements: Measurements
  /// The average of the measured round trips, in milliseconds.
  private var usualRoundTrip = 0.0
  /// The number of the position that was told last, and when the next one may be told.
  private var number: UInt8 = 0
  private var nextAt = Instant()
  /// Positions in a row that were told after a short way, up to `longestRest`.
  private var rest: UInt64 = 0
  /// Limits the new positions of this node, and the positions of all members that it sends.
  private var announcements = Allowance()
  var budget = Allowance()
  /// The time that `budget` needs for one position.
  let cost: Nanoseconds

  let entries: FixedTable<ToldCoordinate>
  /// The places that each link has yet to tell: a word for 64 places and a link, the words of one place together.
  let untold: FixedTable<UInt64>
  /// Places from here on were never used.
  var placesUsed = 0
  /// The positions that were kept so far.
  var moves: UInt64 = 0
  /// Links whose other end understands coordinates, and those of them with something to tell.
  var hearers: SlotSet = []
  var talkers: SlotSet = []
  let links: FixedTable<CoordinateLink>
  /// Whether the ways of messages depend on positions.
  var isPressing = false

  /// The pause between two positions is doubled so often while a member hardly moves, and the way after which it begins
  /// anew: a share of the usual round trip, and at least so many milliseconds. Chosen here: members far from each other
  /// find their places within minutes, and then rest; in one room there is little to find.
  private static var longestRest: UInt64 { 4 }
  private static var longShare: Double { 0.2 }
  private static var leastLongWay: Double { 2 }
  /// Earlier round trips that move the node with each new one, and the time after its last announcement for which they do.
  /// Chosen here: a new cluster then needs fewer measurements, and a settled one little processor time.
  private static var repetitions: Int { 8 }
  private static var repetitionTime: Nanoseconds { 300_000_000_000 }
  /// New positions that a node announces at the pace of `interval`. Chosen here: a newcomer has settled by then.
  private static var announcementBurst: UInt64 { 8 }
  /// Further announcements wait for as long as this many positions of each member cost. Chosen here: a member sends each
  /// position 2.5 times on average, so half of the budget remains for newcomers.
  private static var announcementCost: UInt64 { 5 }
  /// The longest round trip that counts. Chosen here: positions reach a second from the origin, and hardly any network
  /// takes longer; serf has 10 s.
  private static var longest: Nanoseconds { 2_000_000_000 }
  /// The way that a node moves before it tells so: a share of its usual round trip, and at least so many milliseconds.
  /// Chosen here: well below the expected error, and above the noise of a network in one room.
  private static var shareThatMatters: Double { 0.1 }
  private static var leastThatMatters: Double { 0.25 }
  /// The change of the expected error that is told. Chosen here: it wavers by less.
  private static var errorThatMatters: Double { 0.25 }

  init(configuration: Configuration, seed: UInt64) {
    isOn = configuration.tellsCoordinates
    interval = configuration.coordinates?.interval.asNanoseconds ?? .max
    let rate = UInt64(max(1, configuration.coordinates?.bytesPerSecond ?? 1))
    cost = UInt64(ToldCoordinate.length) * 1_000_000_000 / rate
    generator = Generator(seed: seed)
    measurements = Measurements(isOn: isOn)
    let capacity = isOn ? configuration.membership?.capacity ?? 1 : 1
    entries = FixedTable(count: capacity)
    links = FixedTable(count: isOn ? configuration.linkSlots : 1)
    untold = FixedTable(count: (capacity + 63) / 64 * links.count)
  }

  /// Bytes that the tables take when all are full.
  static func bytes(_ configuration: Configuration) -> Int {
    guard configuration.tellsCoordinates, let members = configuration.membership else { return 0 }
    let words = (members.capacity + 63) / 64 * MemoryLayout<UInt64>.stride
    return members.capacity * MemoryLayout<ToldCoordinate>.stride
      + configuration.linkSlots * (MemoryLayout<CoordinateLink>.stride + words) + Measurements.bytes
  }

  /// A member of the table of members: its place, and what tells whether the place is still its own.
  struct Subject {
    var place: Int
    var id: UInt64
    var run: UInt64
  }

  /// The position of a member; nil while none is known of its present run.
  func position(of member: Subject) -> Position? {
    guard isOn, member.place < entries.count else { return nil }
    guard member.place != MemberTable.own else { return number == 0 ? nil : own }
    let entry = entries[member.place]
    return entry.isOf(member.id, run: member.run) ? entry.position.position : nil
  }

  /// The expected round trip between two members, and how wrong it may be.
  func roundTrip(from one: Subject, to other: Subject) -> (estimate: Nanoseconds, error: Double)? {
    guard let from = position(of: one), let to = position(of: other) else { return nil }
    guard one.place != other.place else { return (0, 0) }
    return (Nanoseconds(from.roundTrip(to: to) * 1e6), (from.error + to.error) / 2)
  }
}

// Measuring.
extension Coordinates {
  /// Takes a round trip to another member, and tells the others if this node has moved.
  mutating func measured(
    _ roundTrip: Nanoseconds, to member: Subject, own: Subject, now: Instant, counters: inout Counters
  ) {
    guard isOn, own.id != 0 else { return }
    guard roundTrip > 0, roundTrip <= Self.longest else {
      counters.coordinatesRefused &+= 1
      return
    }
    let usual = measurements.add(Double(roundTrip) / 1e6, to: member.id, at: member.place)
    usualRoundTrip += (usual - usualRoundTrip) / (usualRoundTrip == 0 ? 1 : 16)
    if let position = position(of: member) {
      move(by: usual, from: position)
      if now < nextAt + Self.repetitionTime { for _ in 0..<Self.repetitions { repeatAny() } }
    }
    if now >= nextAt, hasMoved, mayAnnounce(now: now) { tellOwn(own, now: now) }
  }

  /// Charges an announcement. Every member receives it, so the pause between two grows with the number of members.
  private mutating func mayAnnounce(now: Instant) -> Bool {
    let pause = cost &* Self.announcementCost &* UInt64(placesUsed)
    return isPressing || announcements.pay(interval: pause, burst: Self.announcementBurst, now: now)
  }

  /// Moves by a round trip of the last minutes.
  private mutating func repeatAny() {
    guard let earlier = measurements.draw(using: &generator), earlier.place != 0 else { return }
    let entry = entries[Int(earlier.place)]
    guard entry.id == earlier.id else { return }
    move(by: Double(earlier.usual), from: entry.position.position)
  }

  private mutating func move(by roundTrip: Double, from position: Position) {
    own.move(by: roundTrip, from: position, using: &generator)
    own.adjustment = adjustment.add(roundTrip - own.distance(to: position))
    guard !own.isSensible else { return }
    (own, adjustment) = (Position(), Adjustment())
  }

  /// How far this node is from where the others know it, in milliseconds.
  private var way: Double {
    guard number != 0, entries[MemberTable.own].number == number else { return .infinity }
    return own.change(since: entries[MemberTable.own].position.position)
  }

  /// Whether the others know another position or error than this one, by a share that matters.
  private var hasMoved: Bool {
    way > max(Self.leastThatMatters, Self.shareThatMatters * usualRoundTrip)
      || abs(own.error - entries[MemberTable.own].position.position.error) > Self.errorThatMatters
  }

  /// Has the next position count for more than one that another member told of this node.
  mutating func outdo(_ number: UInt8) {
    self.number = number
    nextAt = Instant()
  }

  private mutating func tellOwn(_ member: Subject, now: Instant) {
    rest = way > max(Self.leastLongWay, Self.longShare * usualRoundTrip) ? 0 : min(rest + 1, Self.longestRest)
    nextAt = now + interval << rest
    number = number == .max ? 1 : number + 1
    keep(
      ToldCoordinate(
        id: member.id, run: UInt8(truncatingIfNeeded: member.run), number: number, position: ToldPosition(own)
      ),
      at: MemberTable.own, from: [])
  }
}
