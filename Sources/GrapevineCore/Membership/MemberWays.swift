// Members with a link to this node. A member heard on a link is alive, and the link reaches it whatever its
// listed address is: machines have several addresses, change them, or are behind a NAT.

/// A linked member.
struct MemberWay: BitwiseCopyable {
  var run: UInt64 = 0
  var endpoint = Endpoint.zero
  var heardAt = Instant()

  init() {}
}

/// The linked members by slot.
struct MemberWays: ~Copyable {
  private let ways: FixedTable<MemberWay>
  private(set) var up: SlotSet = []

  init(links: Int) { ways = FixedTable(count: links) }

  static func bytes(links: Int) -> Int { links * MemoryLayout<MemberWay>.stride }

  mutating func open(_ slot: Int, run: UInt64, endpoint: Endpoint, now: Instant) {
    up.insert(slot)
    ways[slot].run = run
    ways[slot].endpoint = endpoint
    ways[slot].heardAt = now
  }

  /// Removes a link.
  ///
  /// - Returns: The run of its peer.
  mutating func close(_ slot: Int) -> UInt64 {
    up.remove(slot)
    return ways[slot].run
  }

  @inline(__always)
  func didHear(_ slot: Int, now: Instant) { ways[slot].heardAt = now }

  /// Updates the address of a link's peer.
  func move(_ slot: Int, to endpoint: Endpoint) { ways[slot].endpoint = endpoint }

  func run(_ slot: Int) -> UInt64 { ways[slot].run }
  func endpoint(_ slot: Int) -> Endpoint { ways[slot].endpoint }

  /// Returns the link to a run of a member; nil when there is none.
  func way(to run: UInt64) -> MemberWay? { slot(of: run).map { ways[$0] } }

  /// Returns the slot of the link to a run of a member.
  func slot(of run: UInt64) -> Int? {
    for slot in up where ways[slot].run == run { return slot }
    return nil
  }
}

extension MemberTable {
  /// Returns the address to send to: that of the member's link, or else its listed one.
  func endpoint(of place: Int) -> Endpoint { ways.way(to: self[place].run)?.endpoint ?? self[place].endpoint }

  /// Whether a source address is the member's listed address or that of its link.
  func isAt(_ place: Int, _ source: Endpoint) -> Bool {
    self[place].endpoint == source || ways.way(to: self[place].run)?.endpoint == source
  }

  /// Whether a datagram was received on the member's link within `time`.
  func isHeard(_ place: Int, within time: Nanoseconds, now: Instant) -> Bool {
    ways.way(to: self[place].run).map { now.since($0.heardAt) <= time } ?? false
  }
}
