// Discovers this node's address. When none was configured, the node asks each neighbour which address it
// sees, and announces the result to all members.
//
// The address with the widest scope wins: a loopback address is of no use to other machines. Among equals,
// the announced one stays for as long as one neighbour sees it, so that a machine with two network cards does
// not change its address with each new link.

/// This node's address as its neighbours see it.
struct SeenAddresses: ~Copyable {
  /// By slot; zero where nothing was reported.
  let seen: FixedTable<Endpoint>
  /// The neighbours that have not replied, when the request is retried, and the number of attempts.
  var silent: SlotSet = []
  var askAt = Instant.never
  var attempts = Retry()
  /// When an unsolicited reply may next trigger requests to all neighbours.
  var doubtAt = Instant()

  init(links: Int) { seen = FixedTable(count: links) }

  static func bytes(links: Int) -> Int { links * MemoryLayout<Endpoint>.stride }
}

extension Endpoint {
  /// Whether only this machine can reach it.
  public var isLoopback: Bool {
    if let ipv4 { return ipv4 >> 24 == 127 }
    return high == 0 && low == 1
  }

  /// Whether only its own network can reach it (RFC 3927, RFC 4291 §2.5.6).
  var isLinkLocal: Bool { ipv4.map { $0 >> 16 == 0xa9fe } ?? (high >> 54 == 0xfe80 >> 6) }

  /// Its scope: this machine, this network, or further.
  var reach: Int { isLoopback ? 0 : isLinkLocal ? 1 : 2 }

  /// Whether another endpoint can reach this one: a loopback address is of use on its own machine only.
  func isOfUse(to other: Endpoint) -> Bool { !isLoopback || other.isLoopback }

  /// Returns the same port at the host of another endpoint.
  fileprivate func moved(toHostOf other: Endpoint) -> Endpoint {
    Endpoint(high: other.high, low: other.low, scope: other.scope, port: port)
  }
}

extension Membership {
  /// The delay of the first request, and half of the least interval between two. Chosen here: a newcomer has
  /// claimed its name by then.
  private static var firstQuestion: Nanoseconds { 100_000_000 }
  private static var questionLimit: UInt64 { 6 }
  /// The minimum interval between two rounds of requests that unsolicited replies trigger. Chosen here.
  private static var doubtPause: Nanoseconds { 1_000_000_000 }

  /// Schedules a request for the address at which a neighbour sees this node, unless one was configured.
  mutating func wonder(_ slot: Int, now: Instant) {
    addresses.seen[slot] = .zero
    guard own.advertised == nil else { return }
    addresses.silent.insert(slot)
    // A newcomer claims its name at once, and the reply includes the address.
    (addresses.askAt, addresses.attempts) = (now + Self.firstQuestion, Retry())
  }

  /// Removes the address that a lost neighbour saw.
  mutating func forgetAddress(_ slot: Int) {
    addresses.seen[slot] = .zero
    addresses.silent.remove(slot)
  }

  /// Sends the request to neighbours that have not reported where they see this node.
  mutating func askAddress(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    let wait = addresses.attempts.next(timeout: max(2 * Self.firstQuestion, links.longestTimeout))
    let isLast = addresses.silent.isEmpty || addresses.attempts.count > Self.questionLimit
    addresses.askAt = isLast ? .never : now + wait
    guard !isLast else { return }
    for slot in addresses.silent & links.up {
      askAddress(slot, &links, now: now, counters: &counters, into: &effects)
    }
  }

  /// Sends CLAIM: asks a neighbour which member has this node's name, and which address it sees.
  func askAddress(
    _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let id = own.id
    links.send(on: slot, now: now, counters: &counters, into: &effects) { _, writer in
      writer.write(MessageKind.claim)
      writer.write(id)
    }
  }

  /// Handles a neighbour's report of this node's address. An unsolicited one may mean that this node has
  /// moved: then all neighbours are asked.
  mutating func didSee(_ endpoint: Endpoint, by slot: Int, now: Instant, counters: inout Counters) {
    guard addresses.silent.contains(slot) else {
      counters.droppedUnproven &+= 1
      guard endpoint != addresses.seen[slot], now >= addresses.doubtAt else { return }
      addresses.doubtAt = now + Self.doubtPause
      for other in table.ways.up { wonder(other, now: now) }
      addresses.askAt = now
      return
    }
    addresses.silent.remove(slot)
    addresses.seen[slot] = endpoint
    settleAddress(now: now)
  }

  /// Announces another address when the announced one is no longer the best.
  mutating func settleAddress(now: Instant) {
    guard own.advertised == nil, isAnnounced, !hasLeft, let address = own.address,
      let best = bestAddress(than: address)
    else {
      return
    }
    moveOwn(to: best, now: now)
  }

  /// Returns the address that most neighbours see, of those with the widest scope; nil when the present one
  /// is as good.
  private func bestAddress(than present: Endpoint) -> Endpoint? {
    let seen = table.ways.up.map { outside(addresses.seen[$0], at: $0) }.filter(\.isUsable)
    let furthest = seen.map(\.reach).max() ?? 0
    guard furthest > present.reach || furthest == present.reach && !seen.contains(present) else { return nil }
    func votes(_ endpoint: Endpoint) -> Int { seen.count { $0 == endpoint } }
    return seen.filter { $0.reach == furthest }.max { votes($0) < votes($1) }
  }

  /// Translates an address seen over loopback for other machines: it uses the host of the neighbour, which is
  /// on this machine.
  private func outside(_ seen: Endpoint, at slot: Int) -> Endpoint {
    guard seen.isLoopback, let place = table.place(ofRun: table.ways.run(slot)),
      table[place].endpoint.reach > 0
    else { return seen }
    return seen.moved(toHostOf: table[place].endpoint)
  }

  /// Translates a loopback address in an update from another machine: the member is at the host of the
  /// neighbour that sent the update.
  func fromHere(_ news: AliveNews, told slot: Int?) -> AliveNews {
    guard news.endpoint.isLoopback, let teller = slot.map({ table.ways.endpoint($0) }), teller.isUsable,
      !teller.isLoopback,
      own.address.map({ $0.high == teller.high && $0.low == teller.low }) != true
    else { return news }
    var news = news
    news.endpoint = news.endpoint.moved(toHostOf: teller)
    return news
  }

  /// Sets the address that the driver provides, and announces it.
  mutating func advertise(_ endpoint: Endpoint, now: Instant) {
    own.advertise(endpoint)
    if isAnnounced, !hasLeft { moveOwn(to: endpoint, now: now) }
  }

  /// Updates this node's address, and announces it.
  private mutating func moveOwn(to endpoint: Endpoint, now: Instant) {
    let former = table[MemberTable.own]
    own.address = endpoint
    guard rules.name.isEmpty else {
      table.note(MemberTable.own) { $0.endpoint = endpoint }
      return raise(above: former.incarnation, now: now)
    }
    // A member without a name is identified by its address, so the former identity leaves.
    setOwn(incarnation: former.incarnation &+ 1, endpoint, now: now)
    push(MemberTable.own, from: nil, now: now)
    var gone = former
    gone.status = MemberStatus.left.rawValue
    gone.since = now
    // The tags belong to this node's own entry.
    gone.tagsLength = 0
    if let (place, _) = table.add(gone) { push(place, from: nil, now: now) }
  }

  /// Notifies a neighbour that has replied from a new address. It then announces that address to all.
  mutating func didMove(
    _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard isEnabled, isOpen else { return }
    table.ways.move(slot, to: links[slot].endpoint)
    answerClaim(0, slot, &links, now: now, counters: &counters, into: &effects)
  }
}
