// Membership updates on links: each is sent once over each link, as it arrives.
//
// SWIM only piggybacks updates on probes, which needs log n periods. Here a node also sends them to its neighbours at
// once, so that they reach the cluster within a few round trips. Probes reach the members that links did not.

/// An update: the index of its member, and the links whose peers have it.
struct LinkUpdate: BitwiseCopyable {
  var holders: SlotSet
  var place: UInt32
}

/// A ring buffer of the latest updates in order of arrival, with a cursor for each link.
struct LinkNews: ~Copyable {
  private let updates: FixedTable<LinkUpdate>
  private let cursors: FixedTable<UInt64>
  private var head: UInt64 = 0
  /// Links on which this node has yet to announce itself, whatever others have received.
  private var introductions: SlotSet = []
  /// When the next round of updates is sent. A short delay batches all that arrive until then.
  private(set) var due = Instant.never
  /// Limits the rounds; and the earliest time for the next one.
  private var rounds = LeakyBucket()
  private var nextRound = Instant()
  /// The value of `head` at the last round.
  private var sentThrough: UInt64 = 0

  /// The updates by which a link may lag; beyond that its peer has to compare tables. A power of two.
  /// Chosen here: 20 full datagrams.
  private static var length: Int { 1_024 }

  /// The delay for batching updates into one datagram. Chosen here: well below a hop of the internet.
  private static var delay: Nanoseconds { 5_000_000 }

  /// Rounds that are sent without a pause. Chosen here: the updates of a few members that join or fail.
  private static var burst: UInt64 { 8 }
  /// The pause between further rounds, for each member. Chosen here: small clusters hardly wait, and 100 members
  /// that start at once send each other tens of rounds, not one for each member.
  private static var pausePerMember: Nanoseconds { 400_000 }
  /// The longest pause: GossipInterval of memberlist's DefaultLANConfig.
  private static var longestPause: Nanoseconds { 200_000_000 }
  /// The number of pending updates that are sent without a pause. Chosen here: they fill two datagrams.
  private static var fullRound: UInt64 { 48 }

  init(links: Int) {
    updates = FixedTable(count: Self.length)
    cursors = FixedTable(count: links)
  }

  /// Returns the bytes that the buffer uses with `links` links.
  static func bytes(links: Int) -> Int { length * MemoryLayout<LinkUpdate>.stride + links * 8 }

  /// Queues a member's update on every link, except the one it was received on.
  mutating func push(_ place: Int, of table: borrowing MemberTable, from slot: Int?, now: Instant) {
    let position = Int(truncatingIfNeeded: head) & (Self.length - 1)
    updates[position] = LinkUpdate(
      holders: slot.map { SlotSet($0) } ?? [], place: UInt32(truncatingIfNeeded: place))
    head &+= 1
    table.note(place) { $0.latestNews = UInt32(truncatingIfNeeded: head) }
    let isUrgent = place == MemberTable.own || head &- sentThrough >= Self.fullRound
    due = min(due, max(now + Self.delay, isUrgent ? now : nextRound))
  }

  /// Skips a member's pending update on a link that has delivered the same one.
  func noteDuplicate(_ place: Int, of table: borrowing MemberTable, from slot: Int) {
    let position = Int(table[place].latestNews &- 1) & (Self.length - 1)
    if Int(updates[position].place) == place { updates[position].holders.insert(slot) }
  }

  /// Handles a new link. Its ends compare tables for earlier updates, but this node can announce itself at once.
  mutating func open(_ slot: Int, introduces: Bool = false, now: Instant = Instant()) {
    cursors[slot] = head
    introductions.remove(slot)
    guard introduces else { return }
    introductions.insert(slot)
    due = min(due, now + Self.delay)
  }

  /// Whether a link has updates to send now.
  func isDue(_ slot: Int, now: Instant) -> Bool { !hasTold(slot) && due <= now }

  /// Whether a link has no pending updates.
  func hasTold(_ slot: Int) -> Bool { cursors[slot] == head && !introductions.contains(slot) }

  /// Ends a round: every link has sent everything. Many rounds in a row delay the next, so that more updates
  /// share a datagram.
  mutating func didSendAll(members: Int, now: Instant) {
    let pause = min(Self.longestPause, Self.pausePerMember &* UInt64(members))
    rounds.charge(pause, now: now)
    nextRound = rounds.opensAt(depth: pause &* Self.burst)
    (due, sentThrough) = (.never, head)
  }

  /// Writes a link's pending updates in order: up to `limit` bytes, and at least one update if that fits.
  ///
  /// - Returns: Whether updates were skipped because the link lagged too far.
  mutating func tell(
    _ slot: Int, limit: Int, of table: borrowing MemberTable, to writer: inout Writer,
    counters: inout Counters
  ) -> Bool {
    var cursor = cursors[slot]
    let isBehind = head &- cursor > UInt64(Self.length)
    if isBehind { cursor = head &- UInt64(Self.length) }
    let start = writer.count
    if introductions.contains(slot) {
      guard table.writeNews(MemberTable.own, to: &writer, counters: &counters) else { return false }
      introductions.remove(slot)
    }
    while cursor != head {
      let position = Int(truncatingIfNeeded: cursor) & (Self.length - 1)
      let place = Int(updates[position].place)
      let isLatest = table[place].latestNews == UInt32(truncatingIfNeeded: cursor &+ 1)
      if isLatest, !updates[position].holders.contains(slot) {
        guard writer.count == start || writer.count - start < limit,
          table.writeNews(place, to: &writer, counters: &counters)
        else { break }
      }
      cursor &+= 1
    }
    cursors[slot] = cursor
    return isBehind
  }
}
