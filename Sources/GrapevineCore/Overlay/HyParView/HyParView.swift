// HyParView: a small active view of symmetric links, a larger passive view of addresses.
//
// Leitão, Pereira, Rodrigues, "HyParView: a membership protocol for reliable gossip-based broadcast", DSN 2007. A
// newcomer's JOIN makes its contact send FORWARDJOIN on random walks through the active views. The member at the end
// of a walk becomes its neighbour, and some on the way remember it. A lost neighbour is replaced out of the passive
// view: NEIGHBOR, with high priority when no neighbour is left. SHUFFLE mixes the passive views.
//
// On the wire JOIN and NEIGHBOR are the `need` of a CONNECT, and their answers ACCEPT and REFUSE. Differences from
// the paper, mostly because datagrams get lost:
// - Links are watched by probes. A member without room checks its own neighbours before it refuses.
// - Several candidates are asked at once. When both views are dead, the contacts are asked again.
// - Lost members are tried again, so that a healed partition becomes one cluster again.
// - In a large cluster, a refusal names another member with a free slot: `Referrals.swift`.
// - Members now and then trade a neighbour.
// - A member that loses most neighbours at once asks a contact for a random walk to another member.
// - The records of a shuffle displace random ones, not those that were sent.
// - Where members are in several regions, near ones are preferred: `HyParView+Distance.swift`.
// - A view displaces its youngest neighbour, and only so often, so that newcomers in numbers displace each other. The
//   link is closed once it is drained and has a detour: `PartingLinks.swift`.

/// The rules and timers of HyParView.
struct HyParView: OverlayAlgorithm {
  // These four values are from the HyParView paper (Leitão et al., DSN 2007 §5.1).
  /// The hops of a new member's random walk (ARWL).
  let activeWalk: UInt8 = 6
  /// How many hops before the end of its walk a new member is added to a passive view (PRWL).
  let passiveWalk: UInt8 = 3
  /// The neighbours (k_a) and the members of the passive view (k_p) that a shuffle lists.
  let shuffleActive: Int = 3
  let shufflePassive: Int = 4
  let target: Int
  let handshakeTimeout: Nanoseconds
  let shuffleInterval: Nanoseconds
  var shufflePace: Pace
  let exploreInterval: Nanoseconds
  var explorePace: Pace
  let ablations: Ablations

  /// Whether a link has ever been established since the node opened: before that, CONNECT is a JOIN.
  var hasJoined = false
  var nextConnect = Instant()
  /// The time between two candidates, which grows with each that refuses; and the neighbours counted last.
  private(set) var searchPause = HyParView.connectPause
  private var searches = Retry()
  var refusals = 0
  var counted = 0
  var nextContact = Instant()
  var nextDisplacement = Instant()
  /// When to close the next link of a mesh that the cluster has outgrown.
  var nextShed: Instant = Instant()
  var nextShuffle = Instant.never
  var nextExplore = Instant.never
  var contactBackoff = Retry()
  /// When to ask a contact for a walk, because most known members are down; and how often that was done since.
  var rescue: (at: Instant, count: Int) = (.never, 0)
  var vacancy: Vacancy = Vacancy()
  /// When this node may next forward a walk of another member, drop a neighbour for a walk that ended here, and
  /// answer a shuffle.
  var nextWalk = Instant()
  var nextAdoption = Instant()
  var nextAnswer = Instant()
  /// When a far neighbour may next be traded for a near one.
  var nextTrade = Instant()
  var tradePace = Pace(usual: HyParView.tradePause)
  /// The nonce of our shuffle under way; 0 when there is none.
  var shuffleNonce: UInt64 = 0

  /// The time between two neighbours dropped for others: a peer with many addresses displaces few. Others are
  /// referred to members with room. Chosen here.
  static var displacementPause: Nanoseconds { 250_000_000 }

  /// The time between two walks for members that may be cut off. Chosen here: 100 a second.
  static var walkPause: Nanoseconds { 10_000_000 }

  /// The time between two neighbours dropped for walks that end here. Chosen here: any member with one link can send
  /// walks.
  static var adoptionPause: Nanoseconds { 2_000_000_000 }

  /// The time between two answers to shuffles: their origins have not proven their addresses. Chosen here.
  static var answerPause: Nanoseconds { 10_000_000 }

  /// The walks that a neighbour may send: one in each interval, and a burst at once. Chosen here: a newcomer's walks
  /// bring a few to each link.
  static var walkInterval: Nanoseconds { 20_000_000 }
  static var walkBurst: UInt64 { 32 }

  /// The time until such a walk is asked for, and between two. Chosen here: a dead link is found in less.
  static var rescueDelay: Nanoseconds { 2_000_000_000 }

  /// Walks asked for after one disaster. Chosen here: each leads out of the few with a good chance.
  static var rescueLimit: Int { 3 }

  /// Refusals in a row until the search slows down, and the longest time between two candidates then: where one
  /// slot is free or all of a small cluster are full, and elsewhere. Chosen here.
  static var fewCandidates: Int { 10 }
  static var lastRefusals: Int { 20 }
  static var refusalsAtOnce: Int { 400 }
  static var lastPause: Nanoseconds { 30_000_000_000 }
  static var handicapPause: Nanoseconds { 200_000_000 }

  /// Handshakes under way with newcomers, after walks that ended here. Chosen here: half of the slots beside the
  /// view.
  static var adoptedLimit: Int { 2 }

  /// The time between two handshakes begun to fill the view. Chosen here: a few round trips of a local
  /// network, so that an answer can make the next one needless.
  static var connectPause: Nanoseconds { 5_000_000 }

  init(_ configuration: Configuration) {
    target = configuration.viewTarget
    handshakeTimeout = configuration.handshakeTimeout.asNanoseconds
    shuffleInterval = configuration.shuffleInterval.asNanoseconds
    shufflePace = Pace(usual: shuffleInterval)
    exploreInterval = configuration.exploreInterval.asNanoseconds
    explorePace = Pace(usual: exploreInterval)
    ablations = configuration.ablations
    contactBackoff.reset()
  }

  mutating func open(_ links: inout Links, now: Instant) {
    hasJoined = false
    contactBackoff.reset()
    nextConnect = now
    nextShuffle = now + links.jittered(shuffleInterval / 4)
    nextExplore = now + links.jittered(exploreInterval)
    (rescue.count, rescue.at) = (0, .never)
  }

  mutating func contactsChanged(now: Instant) {
    contactBackoff.reset()
    (nextConnect, nextContact) = (min(nextConnect, now), now)
  }

  /// JOIN or NEIGHBOR.
  mutating func onConnect(
    _ connect: Connect, from source: Endpoint, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    if connect.need == .rescue {
      sendWalk(for: connect, at: source, &links, now: now, counters: &counters, into: &effects)
      links.refuse(connect, .full, to: source, counters: &counters, into: &effects)
      return
    }
    if viewed(links).count >= links.viewLimit, !links.surroundings.isPartner(connect.sender) {
      let hasPlace = connect.need != .low || hasPlaceForNear(links)
      guard hasPlace, let victim = displaceable(links, now: now) else {
        let reason: RefusalReason = links.checkNeighbours(now: now) ? .checking : .full
        links.refuse(connect, reason, to: source, counters: &counters, into: &effects)
        return
      }
      links.displace(victim)
    }
    let slot = links.establish(connect, from: source, now: now, counters: &counters, into: &effects)
    guard let slot, connect.need == .join, !links.didReplace, !ablations.contains(.walks) else { return }
    let newcomer = PeerRecord(id: connect.sender, endpoint: source)
    announce(newcomer, except: slot, links: &links, now: now, counters: &counters, into: &effects)
  }

  /// Sends one walk for a member that fears to be cut off.
  private mutating func sendWalk(
    for connect: Connect, at source: Endpoint, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    guard now >= nextWalk, let slot = links.randomNeighbour() else { return }
    nextWalk = now + Self.walkPause
    let walk = ForwardJoin(
      ttl: activeWalk, newcomer: PeerRecord(id: connect.sender, endpoint: source), isRescue: true)
    links.send(on: slot, now: now, counters: &counters, into: &effects) { walk.write(to: &$1) }
  }

  /// Returns the neighbour to drop for another: the youngest; one that is no newcomer itself only so often.
  private mutating func displaceable(_ links: borrowing Links, now: Instant) -> Int? {
    guard let victim = leastWanted(links) else { return nil }
    if now >= links[victim].upSince + Self.displacementPause {
      guard now >= nextDisplacement else { return nil }
      nextDisplacement = now + Self.displacementPause
    }
    return victim
  }

  /// Sends a newcomer's FORWARDJOIN to every other neighbour (DSN 2007 §4.2.1, Algorithm 1).
  ///
  /// A member that is still shedding the links of a mesh sends it to only as many neighbours as it will keep.
  private func announce(
    _ newcomer: PeerRecord, except slot: Int, links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    let limit: Int = links.viewLimit - 1 + links.surroundings.bridges.count
    for other in (links.up - links.parting.slots - SlotSet(slot)).prefix(limit) {
      let walk = ForwardJoin(ttl: activeWalk, newcomer: newcomer)
      links.send(on: other, now: now, counters: &counters, into: &effects) {
        walk.write(to: &$1)
      }
    }
  }

  mutating func linkUp(
    _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    hasJoined = true
    counted = links.neighbourCount
    shufflePace.stir()
    tradePace.stir()
    (searchPause, searches, refusals) = (Self.connectPause, Retry(), 0)
    contactBackoff.reset()
    vacancy.didLink(isFull: counted >= target, lost: links.lost.count)
    nextConnect = min(nextConnect, now + Self.connectPause)
    guard viewed(links).count > links.viewLimit, let victim = leastWanted(links, except: SlotSet(slot))
    else { return }
    if links[slot].handshake.isAdopted { nextAdoption = now + Self.adoptionPause }
    links.displace(victim)
  }

  mutating func linkLost(_ links: inout Links, now: Instant) {
    // A link that is still open is the best replacement.
    for slot in links.parting.slots where viewed(links).count < target { links.parting.remove(slot) }
    let isLoss = links.neighbourCount < counted
    counted = links.neighbourCount
    vacancy.didLoseLink(wasNeighbour: isLoss, lost: links.lost.count)
    guard isLoss || counted == 0 else {
      // Refused. Where all are full, one slot may stay free for long: it is looked for ever more slowly.
      refusals += 1
      let isLastPlace = counted + 1 >= target
      let isSmall = links.passive.count < Self.fewCandidates
      guard refusals > refusalLimit(links, isLastPlace: isLastPlace, isSmall: isSmall) else { return }
      searchPause =
        isLastPlace || isSmall
        ? searches.next(timeout: Self.handicapPause, limit: Self.lastPause)
        : searches.next(timeout: 2 * Self.connectPause, limit: Self.handicapPause)
      nextConnect = max(nextConnect, now + searchPause)
      return
    }
    (searchPause, searches, refusals) = (Self.connectPause, Retry(), 0)
    nextConnect = min(nextConnect, now + Self.connectPause)
    if links.isLeaving { nextContact = now }
    // Most neighbours are down: perhaps most of the cluster is. Those left can be full of each other and yet few.
    guard links.neighbourCount * 2 < target, links.lost.count > 0, rescue.at == .never,
      !links.contacts.all.isEmpty
    else { return }
    rescue.count = 0
    rescue.at = now + links.jittered(Self.rescueDelay)
  }

  /// Returns the refusals after which the search slows down. For the last slot, each member that is known is asked once.
  func refusalLimit(_ links: borrowing Links, isLastPlace: Bool, isSmall: Bool) -> Int {
    guard !isLastPlace else { return min(Self.lastRefusals, max(2, links.passive.count)) }
    return isSmall ? Self.lastRefusals : Self.refusalsAtOnce
  }

  mutating func shut(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {}
}
