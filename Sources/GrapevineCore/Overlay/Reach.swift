// Links with all members of a small cluster.
//
// HyParView draws candidates at random, and ever more slowly. A cluster that fits into the view needs no draw: the list of members names
// the missing neighbours. The default view grows for that purpose, and shrinks again when the cluster has become large.

/// Whether every alive member is a neighbour, and when to greet the others.
struct Reach {
  /// Up to this many members link to each other. Beyond that, a sender's copies and the digests of all links cost too much.
  static var meshMembers: Int { 16 }
  /// The links stay up to this many members, so that a rolling deploy with extra members does not close them.
  fileprivate static var meshLimit: Int { 20 }

  /// Whether the default view has grown beyond `viewTarget`.
  fileprivate var isMesh: Bool = false
  /// Why some members cannot get their own copy of a message; nil if all can.
  fileprivate(set) var obstacle: TreeReason?
  /// Whether there are several other members, and all can get their own copy.
  fileprivate(set) var allowsOneHop: Bool = false
  fileprivate(set) var greetAt: Instant = .never
  fileprivate var greetings = Retry()
  fileprivate var returners = LeakyBucket()
  /// The list's count of changes at the last survey.
  fileprivate var changes: UInt64 = 0

  /// The wait before the first greeting. Chosen here: a newcomer's walks have made their links by then.
  fileprivate static var pause: Nanoseconds { 250_000_000 }
}

extension Links {
  /// The most neighbours that this node keeps now. Members in several regions form no mesh, since they always use the tree.
  var viewLimit: Int {
    configuration.formsMesh && (!reach.isMesh || surroundings.isDivided)
      ? configuration.viewTarget : configuration.viewCapacity
  }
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
    let (living, due): (Int, Instant) = (membership.table.livingCount, links.reach.greetAt)
    links.listedCount = living
    let isSmall: Bool = living > 1 && living <= (links.reach.isMesh ? Reach.meshLimit : Reach.meshMembers)
    links.reach = Reach(isMesh: isSmall && configuration.formsMesh, changes: membership.table.changes)
    // A suspect needs no copy. If it is still running, it requests what it has missed.
    let isLinked: Bool =
      living <= links.count + 1
      && membership.table.counts.alive - 1
        <= links.up.count { slot in
          membership.table.place(ofRun: links[slot].peer).map { membership.table[$0].isAlive } ?? false
        }
    links.reach.obstacle = isLinked ? obstacleAmongNeighbours : .unlinkedMembers
    links.reach.allowsOneHop = living > 2 && !links.up.isEmpty && links.reach.obstacle == nil
    let fitting: Int = links.reach.isMesh ? links.viewLimit : configuration.viewTarget
    if !isLinked, living > 2, living <= fitting + 1, configuration.overlay == .hyParView {
      links.reach.greetAt = min(due, now + Reach.pause)
    }
  }

  /// Why a node that has a link to every listed member uses the tree; nil if it need not.
  private var obstacleAmongNeighbours: TreeReason? {
    // A neighbour that keeps no list may have further such members behind it.
    if links.up.contains(where: { membership.table.place(ofAnyRun: links[$0].peer) == nil }) {
      return .unlistedNeighbour
    }
    return links.count > 1 && limits.isOn ? .rateLimit : nil
  }

  /// Greets a member that still uses a link which has timed out here. Its log waits for that link, and so would its other neighbours.
  @inline(never)
  mutating func greetReturner(at source: Endpoint, now: Instant) {
    guard lifecycle == .connected, links.neighbourCount < links.viewLimit,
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
    for place in 1..<membership.table.placesUsed where links.neighbourCount < links.viewLimit {
      let member: MemberEntry = membership.table[place]
      guard member.isAlive, links.slot(ofMember: member.run) == nil, member.endpoint.isOfUse(to: own),
        links.pendingCount < Configuration.handshakeSlots
      else { continue }
      links.greet(member.endpoint, peer: member.run, need: .low, now: now)
    }
  }
}
