// News about members on their way along links: each piece once over each link, as it comes.
//
// SWIM tells news on probes only, which takes log n periods. Here a node also tells its neighbours at once, so that
// the cluster knows within a few round trips. Probes reach the members that links did not.

/// The latest news in the order in which they came, and how far each link has told them.
struct LinkNews: ~Copyable {
  /// Of each piece the place of the member table, and the slot it came from, plus 1.
  private let places: FixedTable<UInt32>
  private let sources: FixedTable<UInt8>
  private let cursors: FixedTable<UInt64>
  private var head: UInt64 = 0
  /// Links on which this node is to say that it lives, whatever others have heard.
  private var introductions: SlotSet = []
  /// When links tell the next news: a little later, together with all that comes until then.
  private(set) var due = Instant.never
  /// The time up to which past rounds have used the allowance, and the earliest time for the next round.
  private var paidUntil = Instant()
  private var nextRound = Instant()
  /// The value of `head` at the last round.
  private var sentThrough: UInt64 = 0

  /// Pieces that a link may be behind; then its other end has to compare tables. A power of two. Chosen here: 20
  /// full datagrams.
  private static var length: Int { 1_024 }

  /// The time that news wait for others to share their datagram. Chosen here: well below a hop of the internet.
  private static var delay: Nanoseconds { 5_000_000 }

  /// Rounds that are sent without a pause. Chosen here: the news of a few members that join or fail.
  private static var burst: UInt64 { 8 }
  /// The pause between further rounds, for each member. Chosen here: small clusters hardly wait, and 100 members
  /// that start at once send each other tens of rounds, not one for each member.
  private static var pausePerMember: Nanoseconds { 400_000 }
  /// The longest pause: GossipInterval of memberlist's DefaultLANConfig.
  private static var longestPause: Nanoseconds { 200_000_000 }
  /// Pending pieces that are sent without a pause. Chosen here: they fill two datagrams.
  private static var fullRound: UInt64 { 48 }

  init(links: Int) {
    places = FixedTable(count: Self.length)
    sources = FixedTable(count: Self.length)
    cursors = FixedTable(count: links)
  }

  /// Bytes of the news on `links` links.
  static func bytes(links: Int) -> Int { length * 5 + links * 8 }

  /// Has every link tell of a place, but for the slot that told of it.
  mutating func push(_ place: Int, of table: borrowing MemberTable, from slot: Int?, now: Instant) {
    let position = Int(truncatingIfNeeded: head) & (Self.length - 1)
    places[position] = UInt32(truncatingIfNeeded: place)
    sources[position] = UInt8(truncatingIfNeeded: (slot ?? -1) + 1)
    head &+= 1
    table.note(place) { $0.latestNews = UInt32(truncatingIfNeeded: head) }
    let isUrgent = place == MemberTable.own || head &- sentThrough >= Self.fullRound
    due = min(due, max(now + Self.delay, isUrgent ? now : nextRound))
  }

  /// A link came up. Its ends compare their tables for earlier news, but that this node lives can be told at once.
  mutating func open(_ slot: Int, introduces: Bool = false, now: Instant = Instant()) {
    cursors[slot] = head
    introductions.remove(slot)
    guard introduces else { return }
    introductions.insert(slot)
    due = min(due, now + Self.delay)
  }

  /// Whether a link has something to tell now.
  func isDue(_ slot: Int, now: Instant) -> Bool { !hasTold(slot) && due <= now }

  /// Whether a link has told everything.
  func hasTold(_ slot: Int) -> Bool { cursors[slot] == head && !introductions.contains(slot) }

  /// Ends a round: every link has sent everything. Many rounds in a row delay the next, so that more news share a datagram.
  mutating func didSendAll(members: Int, now: Instant) {
    let pause = min(Self.longestPause, Self.pausePerMember &* UInt64(members))
    paidUntil = max(paidUntil, now) + pause
    let owed = paidUntil.since(now)
    nextRound = now + (owed - min(owed, pause &* Self.burst))
    (due, sentThrough) = (.never, head)
  }

  /// Writes the waiting pieces for a link, in order: up to `limit` bytes, and at least one piece if that fits.
  ///
  /// - Returns: Whether pieces were skipped, since the link was too far behind.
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
      let place = Int(places[position])
      let isLatest = table[place].latestNews == UInt32(truncatingIfNeeded: cursor &+ 1)
      if isLatest, Int(sources[position]) != slot + 1 {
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
