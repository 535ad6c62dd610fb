// Members: greetings, lists, and dropping silent ones.

import GrapevineCore
import GrapevineDialect

extension GossipPythonEngine {
  func place(of endpoint: Endpoint) -> Int? { peers.firstIndex { $0.endpoint == endpoint } }

  /// The place of a peer, which becomes known when there is room. For one that comes itself, one makes room of which
  /// nothing shows that it is there: the one that had most time to.
  mutating func place(of endpoint: Endpoint, displacing: Bool, now: Instant) -> Int? {
    if let index = place(of: endpoint) { return index }
    guard endpoint.ipv4 != nil, endpoint.isUsable, endpoint != address else { return nil }
    if peers.count >= configuration.memberLimit {
      let unproven = peers.indices.filter { !peers[$0].isProven && !contacts.contains(peers[$0].endpoint) }
      guard displacing, let index = unproven.min(by: { peers[$0].metAt < peers[$1].metAt }) else {
        return nil
      }
      drop(index)
    }
    peers.append(PythonPeer(endpoint, position: recent.end, now: now))
    return peers.count - 1
  }

  mutating func drop(_ index: Int) {
    let peer = peers.remove(at: index)
    outbound.removeAll(of: peer.endpoint)
    if peer.isMember { counters.membersLost &+= 1 }
  }

  /// Greets peers that are due, and drops silent ones.
  mutating func tendPeers(now: Instant) {
    var index = 0
    while index < peers.count {
      let peer = peers[index]
      let isSilent = now.since(peer.heardAt) >= configuration.silenceLimit.asNanoseconds
      let isDue = peer.helloAt <= now
      let isVain = !peer.isMember && isDue && peer.vainHellos >= attempts(for: peer.endpoint)
      if isSilent || isVain {
        drop(index)
        continue
      }
      if isDue { greet(index, now: now) }
      index += 1
    }
    guard peers.isEmpty else {
      seekAt = .never
      return
    }
    if lifecycle == .joining { return failToJoin() }
    // All members are gone. The contacts may come back.
    if seekAt <= now { seek(now: now) }
    if seekAt == .never, !contacts.isEmpty { seekAt = now + configuration.helloInterval.asNanoseconds }
  }

  /// Greets the contacts.
  mutating func seek(now: Instant) {
    seekAt = .never
    for contact in contacts {
      guard let index = place(of: contact, displacing: true, now: now) else { continue }
      peers[index].helloAt = now
    }
  }

  /// Hellos to a peer that does not answer. One that others only named gets fewer, so that false lists cause no
  /// flood.
  private func attempts(for endpoint: Endpoint) -> Int {
    contacts.contains(endpoint) ? configuration.attempts.hello : min(3, configuration.attempts.hello)
  }

  /// Sends a Hello, unless the peer may be joining itself: a Hello would end an original that is.
  private mutating func greet(_ index: Int, now: Instant) {
    let interval = configuration.helloInterval.asNanoseconds
    if !peers[index].isConnected, let greetedAt = peers[index].greetedAt, now.since(greetedAt) < interval {
      peers[index].helloAt = greetedAt + interval
      return
    }
    if let deadline = orphanDeadline(index), now < deadline {
      peers[index].helloAt = deadline
      return
    }
    let isQuiet = now.since(peers[index].heardAt) >= interval
    if peers[index].kind == .sound, peers[index].isReady, !isQuiet {
      peers[index].helloAt = peers[index].heardAt + interval
      return
    }
    peers[index].helloSequence = enqueue(
      .hello, PythonMessage.hello(introduction(to: index)).body, to: peers[index].endpoint,
      sequence: drawNumber(),
      attempts: 1, now: now)
    peers[index].wrongNumbers = 0
    peers[index].vainHellos += 1
    let isIntroduced = peers[index].isMember && peers[index].kind != .unknown
    peers[index].helloAt =
      now + (isIntroduced ? usualInterval(of: index) : configuration.retryInterval.asNanoseconds)
    if peers[index].isMember, peers[index].vainHellos > configuration.attempts.hello {
      // It sends, and does not answer: asked now and then.
      peers[index].helloAt = now + interval
    }
  }

  /// The time until the next Hello to a member.
  private func usualInterval(of index: Int) -> Nanoseconds {
    peers[index].kind == .original && (1..<3).contains(peers[index].vainHellos)
      ? configuration.originalHelloInterval.asNanoseconds : configuration.helloInterval.asNanoseconds
  }

  /// Hello: welcomes.
  mutating func onHello(_ newcomer: PythonMember, _ sequence: Int, from source: Endpoint, now: Instant) {
    hosts[source] = nil
    let kind: PythonPeer.Kind = if case .fraction = newcomer.uid { .original } else { .sound }
    if lifecycle == .joining, kind == .sound, contacts.contains(source) {
      // Two that join through each other: either may take in the other.
      connect(now: now)
    }
    guard lifecycle == .connected else {
      counters.droppedUnexpected &+= 1
      return
    }
    guard let index = place(of: source, displacing: true, now: now) else {
      counters.droppedExcess &+= 1
      return
    }
    if peers[index].uid != newcomer.uid {
      if peers[index].uid != nil { peers[index].restart(position: recent.end) }
      peers[index].isNewcomer = true
      if kind == .original { peers[index].tally.begin() }
    }
    (peers[index].kind, peers[index].uid) = (kind, newcomer.uid)
    (peers[index].isMember, peers[index].heardAt, peers[index].greetedAt) = (true, now, now)
    if peers[index].helloAt == .never || peers[index].vainHellos > 0 {
      peers[index].helloAt = now + configuration.helloInterval.asNanoseconds
    }
    if kind == .original { peers[index].isMarked = true }
    // An original that is a member already takes a Welcome for a failure, and ends.
    guard kind == .sound || !peers[index].isConnected else { return }
    // The number in the header is that of its envelope with the Hello, which it drops then: it numbers envelopes
    // from 1, and the first seed of its list is its first.
    enqueue(
      .welcome, PythonMessage.welcome(echo: sequence, introduction(to: index)).body, to: source, sequence: 1,
      attempts: 1,
      now: now)
  }

  /// Welcome: it is a member, and so are we.
  mutating func onWelcome(_ echo: Int, _ host: PythonMember, from source: Endpoint, now: Instant) {
    guard let index = place(of: source), peers[index].knows(echo, told: peers[index].helloSequence),
      lifecycle == .connected || lifecycle == .joining
    else {
      counters.droppedUnexpected &+= 1
      return
    }
    let isRestarted = peers[index].uid != host.uid
    if peers[index].uid != nil, isRestarted {
      // A new run is met anew: an original has joined through another peer, which is its host.
      peers[index].restart(position: recent.end)
      peers[index].metAt = now
    }
    let isFirst = !peers[index].isReady
    peers[index].kind = if case .fraction = host.uid { .original } else { .sound }
    // This is its first datagram, unless it had other members before; then it repeats unacknowledged ones.
    if isRestarted, peers[index].kind == .original { beginTally(of: index, run: host.uid.run, now: now) }
    (peers[index].uid, peers[index].vainHellos) = (host.uid, 0)
    (peers[index].isMember, peers[index].isConnected, peers[index].heardAt) = (true, true, now)
    // The next Hello to an original is answered with its host, which it leaves out of a first list.
    let isAsking = isFirst && peers[index].kind == .original && !peers[index].isMarked
    peers[index].helloAt = isAsking ? now : now + usualInterval(of: index)
    if lifecycle == .joining { connect(now: now) }
    // A Status tells the other end that we are connected, and which messages we lack.
    noteProven(index, now: now)
    if isFirst { sendStatus(to: index, now: now) }
    if isFirst, peers[index].inherited != nil { reportOriginals(now: now) }
  }

  /// Notes that a peer knows a number that was sent to its address alone, which proves that it receives there. It
  /// gets its waiting datagrams now.
  mutating func noteProven(_ index: Int, now: Instant) {
    peers[index].isProven = true
    guard peers[index].isReady else { return }
    bringUpToDate(index, now: now)
    if peers[index].isNewcomer { introduce(index, now: now) }
    guard let clock = peers[index].owed else { return }
    peers[index].owed = nil
    onStatus(clock, from: index, now: now)
  }

  /// Notes that a peer sent something that only members send.
  ///
  /// - Returns: Its place; nil when there is no room for it.
  @discardableResult
  mutating func noteConnected(_ source: Endpoint, now: Instant) -> Int? {
    guard hosts[source] == nil, let index = place(of: source, displacing: true, now: now) else { return nil }
    peers[index].heardAt = now
    if !peers[index].isMember { peers[index].isMember = true }
    if peers[index].kind == .unknown, peers[index].helloAt == .never { peers[index].helloAt = now }
    guard peers[index].isProven else {
      peers[index].isConnected = true
      probe(index, now: now)
      return index
    }
    guard !peers[index].isConnected else { return index }
    peers[index].isConnected = true
    bringUpToDate(index, now: now)
    if peers[index].isNewcomer { introduce(index, now: now) }
    return index
  }

  /// Sends a member what came from originals before it was met.
  private mutating func bringUpToDate(_ index: Int, now: Instant) {
    guard peers[index].kind == .sound, !peers[index].isUpToDate else { return }
    peers[index].isUpToDate = true
    for body in firstHand.messages(now: now) {
      enqueue(.data, body, to: peers[index].endpoint, attempts: configuration.attempts.data, now: now)
    }
  }

  /// Tells a newcomer of the members, and these of the newcomer.
  private mutating func introduce(_ newcomer: Int, now: Instant) {
    peers[newcomer].isNewcomer = false
    if takesLists(newcomer) { sendLists(to: newcomer, now: now) }
    guard let record = record(of: peers[newcomer]) else { return }
    let body = PythonMessage.memberList([record]).body
    for index in peers.indices where index != newcomer && peers[index].isReady && takesLists(index) {
      enqueue(
        .memberList, body, to: peers[index].endpoint, attempts: configuration.attempts.memberList, now: now)
    }
  }

  private func takesLists(_ index: Int) -> Bool {
    peers[index].kind == .sound || peers[index].kind == .original && configuration.listsForOriginals
  }

  /// A peer as lists name it. The uid of an original does not fit: its last four whole digits stand for it.
  func record(of peer: PythonPeer) -> PythonMember? {
    guard let address = PythonMultiaddress(peer.endpoint), let uid = peer.uid else { return nil }
    switch uid {
    case .number: return PythonMember(uid: uid, address: address)
    case .fraction(let text):
      let whole = text.prefix { $0 != UInt8(ascii: ".") }.suffix(4)
      return PythonMember(
        version: PythonMember.hostedVersion, uid: .number(whole.reduce(0) { $0 * 10 + Int($1 &- 0x30) }),
        address: address)
    }
  }

  private mutating func sendLists(to newcomer: Int, now: Instant) {
    // The longest entry has 8 bytes of numbers, 4 of a length and 30 of an address.
    let perList = max(1, (min(max(256, configuration.datagramLimit), 512) - 12) / 42)
    var entries = peers.indices.filter { $0 != newcomer && peers[$0].isReady }.compactMap {
      record(of: peers[$0])
    }
    while !entries.isEmpty {
      let body = PythonMessage.memberList(Array(entries.prefix(perList))).body
      entries.removeFirst(min(perList, entries.count))
      enqueue(
        .memberList, body, to: peers[newcomer].endpoint, attempts: configuration.attempts.memberList, now: now
      )
    }
  }

  /// MemberList: peers in it are greeted after a while, and become members once they answer. So a wrong address costs
  /// a few Hellos; the lists of originals often have some.
  mutating func onMemberList(_ members: [PythonMember], from source: Endpoint, now: Instant) {
    if let host = PythonMark.endpoint(in: members, of: source), host != address {
      meet(host, of: source, now: now)
    }
    for (index, member) in members.enumerated() {
      guard let endpoint = member.address.endpoint, endpoint != address else { continue }
      if member.version == PythonMember.hostedVersion {
        noteHost(
          source, of: endpoint, members.dropFirst(index + 1).first.flatMap(PythonProgress.init), now: now)
      } else if member.version == PythonMember.strayVersion {
        countStrays(of: endpoint, member.uid, at: source)
      } else {
        hearOf(endpoint, now: now)
      }
    }
  }

  /// The place of a message's originator, which becomes known when there is room. Its name contains its address. So
  /// peers find each other even when their only common contact is an original, which lists wrong addresses.
  mutating func originator(_ id: [UInt8], from source: Endpoint, now: Instant) -> Int? {
    if let place = origins.place(of: id) { return place }
    let place = origins.place(ofOther: id, now: now)
    if place != nil { hearOf(originator: id, from: source, now: now) }
    return place
  }

  /// Somebody names an originator. One that an original names is greeted at once: it has four digits in its name, so
  /// that it is none that a Hello would end, and it may hear nothing of that original any more.
  mutating func hearOf(originator id: [UInt8], from source: Endpoint, now: Instant) {
    guard let endpoint = PythonMultiaddress(originator: id)?.endpoint else { return }
    let isNew = place(of: endpoint) == nil
    hearOf(endpoint, now: now)
    guard isNew, let index = place(of: endpoint), let host = place(of: source), peers[host].kind == .original
    else { return }
    peers[index].helloAt = now
  }

  /// Somebody says that there is a peer: it is greeted after a while.
  mutating func hearOf(_ endpoint: Endpoint, now: Instant) {
    guard endpoint != address, place(of: endpoint) == nil, hosts[endpoint] == nil else { return }
    // Peers that were only named leave room for those that greet us.
    let candidates = peers.count { !$0.isMember }
    guard candidates < max(1, configuration.memberLimit / 4),
      let index = place(of: endpoint, displacing: false, now: now)
    else {
      counters.droppedExcess &+= 1
      return
    }
    let delay = configuration.introductionDelay.asNanoseconds
    // Not all at once: a newcomer is named to everybody at the same time.
    peers[index].helloAt = now + (delay + UInt64(generator.below(500)) * 1_000_000)
  }
}
