// The meetings that a node has heard of, until it has both sides of each.

/// The addresses that a node was told to join, and the sides that have arrived.
struct Meetings {
  /// The oldest first.
  private var wanted: [Endpoint] = []
  /// Each side with the time at which the wait for its partner ends.
  private var sides: [(side: MeetingSide, until: Instant)] = []
  /// The parts of this node's sides that the lane had no room for.
  var unsent: ArraySlice<[UInt8]> = []
  /// The part that neighbours must confirm before they hear of unknown streams, and for how long.
  private(set) var herald: (name: MessageName, until: Instant)?
  /// When a wait ends, or parts are sent again.
  private(set) var deadline: Instant = .never

  /// The sides that are collected at a time. Chosen here: an operator joins few clusters at once.
  private static var limit: Int { 8 }
  /// The addresses that have not answered yet. Chosen here: far more than a node greets at a time.
  private static var wantedLimit: Int { 1_024 }
  /// How long a side is kept for its partner after the wait. Chosen here: a member that returns gets both within seconds.
  private static var grace: Nanoseconds { 10_000_000_000 }
  /// Chosen here: the lane's digests are due that often.
  private static var retry: Nanoseconds { 40_000_000 }

  var isActive: Bool { @inline(__always) get { deadline != .never } }

  mutating func want(_ contact: Endpoint) {
    if !take(contact), wanted.count == Self.wantedLimit { wanted.removeFirst() }
    wanted.append(contact)
  }

  /// Whether this node was told to join an address, and has not linked to it since.
  func isWanted(_ contact: Endpoint) -> Bool { wanted.contains(contact) }

  /// Returns whether this node was told to join an address, once.
  mutating func take(_ contact: Endpoint) -> Bool {
    wanted.firstIndex(of: contact).map { wanted.remove(at: $0) } != nil
  }

  /// Whether the numbers of a meeting may still arrive in time.
  func isAwaited(now: Instant) -> Bool { sides.contains { now < $0.until } }

  func hasSide(of end: UInt64, partner: UInt64) -> Bool { index(of: end, partner: partner) != nil }

  private func index(of end: UInt64, partner: UInt64) -> Int? {
    sides.firstIndex { $0.side.end == end && $0.side.partner == partner }
  }

  /// Adds a side or a part of one, which the lane has under a name.
  mutating func add(_ part: MeetingSide, named name: MessageName, until: Instant, now: Instant) {
    if let index = index(of: part.end, partner: part.partner) {
      sides[index].side.add(part)
    } else if sides.count < Self.limit {
      let isFirst: Bool = !hasSide(of: part.partner, partner: part.end)
      if isFirst, now < until { herald = (name, until) }
      sides.append((part, max(now, until)))
    }
    deadline = now
  }

  /// Removes and returns the two sides of a meeting, when all their parts are here.
  mutating func takeComplete() -> (MeetingSide, MeetingSide)? {
    for (first, entry) in sides.enumerated() where entry.side.missing == 0 {
      guard let second = index(of: entry.side.partner, partner: entry.side.end), second > first,
        sides[second].side.missing == 0
      else { continue }
      let other: MeetingSide = sides.remove(at: second).side
      return (sides.remove(at: first).side, other)
    }
    return nil
  }

  /// Ends the waits that are over, and finds the next deadline.
  mutating func expire(now: Instant) {
    sides.removeAll { now >= $0.until + Self.grace }
    if herald.map({ now >= $0.until }) == true { herald = nil }
    deadline = unsent.isEmpty ? herald?.until ?? .never : now + Self.retry
    for entry in sides {
      deadline = min(deadline, now < entry.until ? entry.until : entry.until + Self.grace)
    }
  }
}
