// Links with all members of a small cluster.
//
// HyParView draws candidates at random, and ever more slowly. A cluster that fits into the view needs no draw: the list of members names
// the missing neighbours.

/// Whether every living member is a neighbour, and when to greet the others.
struct Reach {
  /// Whether each of several members has a link, understands ONE_HOP, and may get its own copy.
  fileprivate(set) var allowsOneHop: Bool = false
  /// Whether only this node's rate limit forbids one hop.
  fileprivate(set) var isLimited: Bool = false
  fileprivate(set) var greetAt: Instant = .never
  fileprivate var greetings = Retry()
  fileprivate var returners = LeakyBucket()
  /// The list's count of changes at the last survey.
  fileprivate var changes: UInt64 = 0

  /// The wait before the first greeting. Chosen here: a newcomer's walks have made their links by then.
  fileprivate static var pause: Nanoseconds { 250_000_000 }
}

extension Node {
  @inline(__always)
  mutating func advanceReach(now: Instant) {
    if links.reach.changes != membership.table.changes { surveyReach(now: now) }
    if now >= links.reach.greetAt { greetMissing(now: now) }
  }

  /// Compares the links with the list of members. Call it when either has changed.
  @inline(never)
  mutating func surveyReach(now: Instant) {
    let (others, due): (Int, Instant) = (membership.table.livingCount - 1, links.reach.greetAt)
    links.reach = Reach(changes: membership.table.changes)
    guard others > 1, others <= links.count else { return }
    if links.up.count(where: { membership.table.place(ofRun: links[$0].peer) != nil }) >= others {
      // A neighbour that keeps no list may have further such members behind it.
      let reachesAll: Bool = links.up.allSatisfy {
        links[$0].level >= .release8 && membership.table.place(ofAnyRun: links[$0].peer) != nil
      }
      links.reach.allowsOneHop = reachesAll && !limits.isOn
      links.reach.isLimited = reachesAll && limits.isOn
    } else if others <= configuration.viewTarget, configuration.overlay == .hyParView {
      links.reach.greetAt = min(due, now + Reach.pause)
    }
  }

  /// Greets a member that still uses a link which has timed out here. Its log waits for that link, and so would its other neighbours.
  @inline(never)
  mutating func greetReturner(at source: Endpoint, now: Instant) {
    guard lifecycle == .connected, links.neighbourCount < configuration.viewCapacity,
      let index = links.lost.index(of: source), case let run = links.lost[index].id,
      membership.table.place(ofRun: run) != nil,
      links.reach.returners.pay(interval: max(Reach.pause, links.longestRoundTrip), burst: 1, now: now)
    else { return }
    if let slot = links.slot(of: source), links[slot].phase == .greeting {
      links[slot].handshake.nextAttempt = now
    }
    links.greet(source, peer: run, need: .low, now: now)
  }

  @inline(never)
  private mutating func greetMissing(now: Instant) {
    links.reach.greetAt = .never
    guard links.isOpen, !links.isLeaving else { return }
    // Each handshake takes its time, and the overlay goes on asking a member that a firewall hides.
    links.reach.greetAt = now + links.reach.greetings.next(timeout: 4 * Reach.pause)
    guard lifecycle == .connected, !links.surroundings.isDivided, let own = membership.own.address else {
      return
    }
    for place in 1..<membership.table.placesUsed where links.neighbourCount < configuration.viewCapacity {
      let member: MemberEntry = membership.table[place]
      guard member.isAlive, links.slot(ofMember: member.run) == nil, member.endpoint.isOfUse(to: own),
        links.pendingCount < Configuration.handshakeSlots
      else { continue }
      links.greet(member.endpoint, peer: member.run, need: .low, now: now)
    }
  }
}
