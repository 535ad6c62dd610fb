// Network coordinates: estimated round trips between members, also those that never exchanged a message.
//
// Every member has a position in a space (`Position`), which is updated with each round trip that links and
// probes measure anyway. Members piggyback all positions on other frames. So every member can estimate the
// round trip between any two members.
//
// Difference from Vivaldi: each measurement moves the member several times, also by round trips of the last
// minutes. So a cluster that starts at once converges with fewer measurements.

/// The coordinates of all members, by index in the member table, and the state of their dissemination.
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
  /// The number of the last announced position, and the earliest time for the next one.
  private var number: UInt8 = 0
  private var nextAt = Instant()
  /// The backoff: consecutive announcements after only a small move, up to `longestRest`.
  private var rest: UInt64 = 0
  /// Limits the new positions of this node, and the positions of all members that it sends.
  private var announcements = LeakyBucket()
  var budget = LeakyBucket()
  /// The time that `budget` needs for one position.
  let cost: Nanoseconds

  let entries: FixedTable<ToldCoordinate>
  /// The bitmaps of pending positions: one word for 64 members and a link. The words of one member are adjacent.
  let untold: FixedTable<UInt64>
  /// Indexes from this one on were never used.
  var placesUsed = 0
  /// The number of positions stored so far.
  var moves: UInt64 = 0
  /// Links whose peer supports coordinates, and those of them with pending positions.
  var hearers: SlotSet = []
  var talkers: SlotSet = []
  let links: FixedTable<CoordinateLink>
  /// Whether the routing of messages depends on positions.
  var isPressing = false

  /// How often the pause between announcements doubles while a member hardly moves, and the move that resets
  /// it: a share of the usual round trip, and a minimum in milliseconds. Chosen here: distant members
  /// converge within minutes, and are then idle; in one room there is little to adjust.
  private static var longestRest: UInt64 { 4 }
  private static var longShare: Double { 0.2 }
  private static var leastLongWay: Double { 2 }
  /// The number of earlier round trips that are replayed with each new one, and for how long after `nextAt`,
  /// which each announcement renews. Chosen here: a new cluster then needs fewer measurements, and a settled
  /// one little processor time.
  private static var repetitions: Int { 8 }
  private static var repetitionTime: Nanoseconds { 300_000_000_000 }
  /// New positions that a node announces at the pace of `interval`. Chosen here: a newcomer has settled by then.
  private static var announcementBurst: UInt64 { 8 }
  /// Further announcements wait for as long as this many positions of each member cost. Chosen here: a member sends each
  /// position 2.5 times on average, so half of the budget remains for newcomers.
  private static var announcementCost: UInt64 { 5 }
  /// The longest round trip that is accepted. Chosen here: positions reach a second from the origin, and
  /// hardly any network is slower; serf has 10 s.
  private static var longest: Nanoseconds { 2_000_000_000 }
  /// The move that triggers an announcement: a share of the usual round trip, and a minimum in milliseconds.
  /// Chosen here: well below the expected error, and above the noise of a network in one room.
  private static var shareThatMatters: Double { 0.1 }
  private static var leastThatMatters: Double { 0.25 }
  /// The change of the expected error that triggers an announcement. Chosen here: it fluctuates by less.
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

  /// Returns the bytes that the tables use when all are full.
  static func bytes(_ configuration: Configuration) -> Int {
    guard configuration.tellsCoordinates, let members = configuration.membership else { return 0 }
    let words = (members.capacity + 63) / 64 * MemoryLayout<UInt64>.stride
    return members.capacity * MemoryLayout<ToldCoordinate>.stride
      + configuration.linkSlots * (MemoryLayout<CoordinateLink>.stride + words) + Measurements.bytes
  }

  /// A member's index in the member table, with the id and run that detect reuse of the index.
  struct Subject {
    var place: Int
    var id: UInt64
    var run: UInt64
  }

  /// Returns a member's position; nil while none is known of its current run.
  func position(of member: Subject) -> Position? {
    guard isOn, member.place < entries.count else { return nil }
    guard member.place != MemberTable.own else { return number == 0 ? nil : own }
    let entry = entries[member.place]
    return entry.isOf(member.id, run: member.run) ? entry.position.position : nil
  }

  /// Returns the estimated round trip between two members, and its relative error.
  func roundTrip(from one: Subject, to other: Subject) -> (estimate: Nanoseconds, error: Double)? {
    guard let from = position(of: one), let to = position(of: other) else { return nil }
    guard one.place != other.place else { return (0, 0) }
    return (Nanoseconds(from.roundTrip(to: to) * 1e6), (from.error + to.error) / 2)
  }
}

// Measuring.
extension Coordinates {
  /// Updates the position with a round trip to another member, and announces it if this node has moved.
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

  /// Replays a random round trip of the last minutes.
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

  /// The distance from this node's last announced position, in milliseconds.
  private var way: Double {
    guard number != 0, entries[MemberTable.own].number == number else { return .infinity }
    return own.change(since: entries[MemberTable.own].position.position)
  }

  /// Whether the position or the error differs significantly from the announced one.
  private var hasMoved: Bool {
    way > max(Self.leastThatMatters, Self.shareThatMatters * usualRoundTrip)
      || abs(own.error - entries[MemberTable.own].position.position.error) > Self.errorThatMatters
  }

  /// Makes the next announcement supersede a position that another member sent for this node.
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
