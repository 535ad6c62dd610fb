// The links of a node, the members it knows by address, and how a link opens and closes.
//
// An overlay chooses the neighbours of a node; this part serves every overlay. Links are symmetric and
// authenticated. Other candidates are drawn from a table of known members, one of lost members, and the configured
// contacts. The choice among them is the overlay's: see `HyParView`, `Scamp` and `FullView`.

/// The links of a node and the members it knows.
struct Links: ~Copyable {
  private let inPlace = InPlace()
  let identity: UInt64
  let configuration: Configuration
  /// How much of our receive buffer each neighbour may use.
  var window: ReceiveWindow
  var links: LinkTable
  /// The slots without those for links between gateways.
  let viewSlots: Int
  /// Members known by address: HyParView's passive view.
  var passive: PeerTable
  /// Members that were lost, to be tried again in case it was the network.
  var lost: PeerTable
  var contacts: Contacts = Contacts()
  var search: SeedSearch = SeedSearch()
  var referrals = Referrals()
  var generator: Generator
  /// The key of cookies.
  let secret: SecretKey
  private var nonces: SecretNumbers
  let openKey: UInt64
  /// That of the cluster's second name, which is accepted too.
  let otherOpenKey: UInt64?
  /// The longest payload that this node accepts in slices; 0 when it accepts none.
  let slicedLimit: UInt32
  let keepalive: Nanoseconds
  let linkTimeout: Nanoseconds
  let acknowledgeDelay: Nanoseconds

  /// Living members on this node's list, itself among them; 0 without a list.
  var listedCount = 0
  /// When members of the list are next remembered as candidates.
  var nextCandidates = Instant()
  /// Whether the list was complete when candidates were last drawn. A member that is joining lists only a few members.
  var isListComplete: Bool = false
  /// Members with another version that were reported.
  var otherVersions = KnownStrangers()
  /// Datagrams from unknown addresses that may be looked at.
  var strays = LeakyBucket()
  /// When the next neighbour is asked whether it lives.
  var watchAt = Instant.never
  /// When all neighbours may be checked again.
  var nextCheck = Instant()
  var checkPace = Pace(usual: Links.checkPause)
  /// Which neighbours are near and which far away, where that matters.
  var surroundings = Surroundings()
  var reach = Reach()
  /// Whether handshakes are begun and answered with ACCEPT.
  var isOpen = false
  /// Whether the node is about to leave: it looks for neighbours that keep its messages, and is nobody's new neighbour.
  var isLeaving = false
  /// Whether the last CONNECT that was proven was sent by the other end of an existing link.
  var didReplace = false
  /// Slots of established links.
  private(set) var up: SlotSet = []
  /// Since when there has always been such a link.
  private(set) var linkedSince = Instant()
  /// Of these, the ones on which an answer may be missing.
  var awaiting: SlotSet = []
  /// Of these, the ones that the overlay has given up.
  var parting: PartingLinks = PartingLinks()
  /// Only SCAMP uses it.
  var arcs: Arcs
  /// Links that were established or closed since the last `takeChanges`.
  private var changes: (down: SlotSet, up: SlotSet) = ([], [])
  /// Links that were closed because the other end did not answer.
  private(set) var fellSilent: SlotSet = []

  init(
    identity: MemberID, configuration: Configuration, seed: UInt64, receiveWindow: Int
  ) {
    self.identity = identity.value
    self.configuration = configuration
    window = ReceiveWindow(datagrams: receiveWindow, links: configuration.viewCapacity)
    links = LinkTable(count: configuration.linkSlots)
    viewSlots = configuration.viewSlots
    passive = PeerTable(capacity: configuration.passiveCapacity)
    lost = PeerTable(capacity: configuration.passiveCapacity)
    arcs = Arcs(configuration)
    generator = Generator(seed: seed)
    secret = SecretKey(using: &generator)
    nonces = SecretNumbers(key: SecretKey(using: &generator))
    openKey = Self.openKey(clusterName: configuration.clusterName)
    otherOpenKey = configuration.otherClusterName.map(Self.openKey)
    slicedLimit = configuration.slicedLimit
    keepalive = configuration.keepaliveInterval.asNanoseconds
    linkTimeout = configuration.linkTimeout.asNanoseconds
    acknowledgeDelay = configuration.digestDelay.asNanoseconds
  }

  /// Returns the bytes that the tables use when all are full.
  static func bytes(_ configuration: Configuration) -> Int {
    configuration.linkSlots * MemoryLayout<Link>.stride
      + 2 * configuration.passiveCapacity * MemoryLayout<Peer>.stride
      + configuration.errandCapacity * MemoryLayout<Errand>.stride
  }

  /// The checksum key of open frames. All nodes with the same cluster name compute the same key, in every version, so
  /// that they can notify each other of different versions.
  static func openKey(clusterName: String) -> UInt64 {
    var hash = SipHash(key: SecretKey(first: 0x6772_6170_6576_696e, second: 1))
    for byte in clusterName.utf8 { hash.add(UInt64(byte)) }
    return hash.finish()
  }

  /// Returns whether a frame outside a link is intact, with a key that is derived from one of the cluster's names.
  func isOfCluster(_ datagram: RawSpan, key: (UInt64) -> UInt64 = { $0 }) -> Bool {
    if Frame.isIntact(datagram, key: key(openKey)) { return true }
    guard let otherOpenKey else { return false }
    return Frame.isIntact(datagram, key: key(otherOpenKey))
  }

  /// Returns a number that nobody can foresee, and that reveals nothing of the others.
  mutating func nextNonce() -> UInt64 { nonces.next() }

  /// The link in a slot. By its address: a third accessor around two others allocates memory for each call in Swift 6.3.
  subscript(slot: Int) -> Link {
    @inline(__always) _read { yield links.pointer(to: slot).pointee }
    @inline(__always) nonmutating _modify { yield &links.pointer(to: slot).pointee }
  }

  /// The number of slots, and those that are occupied.
  var count: Int { links.count }
  var occupied: SlotSet { links.occupied }

  /// Frees a slot.
  mutating func free(_ slot: Int) { links.free(slot) }

  /// How many members are known in which way. While this stays the same, so does the work of the overlay.
  struct Outline: Equatable {
    var occupied: SlotSet = []
    var up: SlotSet = []
    var passive = 0
    var lost = 0
    var listed = 0
  }

  var outline: Outline {
    @inline(__always) get {
      Outline(
        occupied: links.occupied, up: up, passive: passive.count, lost: lost.count, listed: listedCount)
    }
  }

  /// Whether `takeChanges` would return any.
  var hasChanges: Bool { @inline(__always) get { !(changes.down | changes.up).isEmpty } }

  /// Returns the slots closed and established since the last call; a replaced link is in both.
  mutating func takeChanges() -> (down: SlotSet, up: SlotSet) {
    exchange(&changes, with: ([], []))
  }

  mutating func didComeUp(_ slot: Int, counters: inout Counters, into effects: inout Effects) {
    if up.isEmpty { linkedSince = links[slot].upSince }
    up.insert(slot)
    changes.up.insert(slot)
    watchAt = min(watchAt, links[slot].upSince + jittered(keepalive))
    arcs.update(slot, links[slot].arc, up: up)
    counters.linksUp &+= 1
    let link = links[slot]
    passive.remove(link.endpoint)
    lost.remove(link.endpoint)
    effects.events.append(.neighbourUp(MemberID(link.peer), link.endpoint))
  }

  /// Frees the slot of an established link and remembers the member where it fits.
  mutating func drop(
    _ slot: Int, because loss: LinkLoss, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    let link = links[slot]
    guard link.phase == .up else { return }
    up.remove(slot)
    parting.remove(slot)
    arcs.update(slot, Arc(), up: up)
    if changes.up.contains(slot) {
      changes.up.remove(slot)
    } else {
      changes.down.insert(slot)
    }
    if loss == .timedOut { checkPace.stir() }
    fellSilent = loss == .timedOut ? fellSilent | SlotSet(slot) : fellSilent - SlotSet(slot)
    links.free(slot)
    counters.linksDown &+= 1
    let record = PeerRecord(id: link.peer, endpoint: link.endpoint)
    switch loss {
    case .timedOut where link.arc.isIn && !link.arc.isOut: break  // It is for the other end to find us again.
    case .timedOut: lost.insert(record, notBefore: now, using: &generator)
    case .closedByPeer, .closedHere:
      passive.insert(record, notBefore: now + 2_000_000_000, using: &generator)
    case .replaced: break
    }
    effects.events.append(.neighbourDown(MemberID(link.peer), link.endpoint, loss))
  }
}

// Known peers.
extension Links {
  /// The number of established links.
  var neighbourCount: Int { up.count }

  /// The slots of handshakes of our own under way.
  var pending: SlotSet { links.occupied - up }

  /// The number of handshakes of our own under way.
  var pendingCount: Int { pending.count }

  /// The number of these that a walk caused.
  var adoptedCount: Int {
    var count = 0
    for slot in pending {
      if links[slot].handshake.isAdopted { count += 1 }
    }
    return count
  }

  /// A slot for another link or handshake.
  var freeSlot: Int? {
    links.freeSlot(below: surroundings.partners.isEmpty ? viewSlots : links.count)
  }

  /// The slot of the link or handshake with `endpoint`.
  @inline(__always)
  func slot(of endpoint: Endpoint) -> Int? { links.slot(of: endpoint) }

  /// The established link with a member, found by its id.
  func slot(ofMember id: UInt64) -> Int? {
    for slot in up {
      if links[slot].peer == id { return slot }
    }
    return nil
  }

  /// Whether there is a link with a member, at whatever address, and nothing speaks against it.
  func isNeighbour(_ id: UInt64) -> Bool { slot(ofMember: id).map { links[$0].probes.count == 0 } ?? false }

  /// The newest neighbour. It is displaced first, so that newcomers in numbers displace each other, and not the older
  /// neighbours.
  func youngestNeighbour(except kept: SlotSet = []) -> Int? {
    var youngest: Int?
    for slot in up - kept {
      if let best = youngest, links[best].upSince >= links[slot].upSince { continue }
      youngest = slot
    }
    return youngest
  }

  /// A random neighbour, of those not in `excluded`.
  mutating func randomNeighbour(except excluded: SlotSet = []) -> Int? {
    generator.slot(of: up - excluded)
  }

  /// Returns a random contact without a link or a handshake; or the next one, when contacts rotate.
  mutating func freeContact() -> Endpoint? {
    guard !contacts.all.isEmpty else { return nil }
    let start = contacts.next(using: &generator)
    for step in 0..<contacts.all.count {
      let contact = contacts.all[(start + step) % contacts.all.count]
      if slot(of: contact) == nil { return contact }
    }
    return nil
  }

  /// Returns the pause after a contact was asked. It doubles up to `limit`; where contacts rotate, each has its turn before,
  /// for most may be dead, and the one that lives must be found all the same.
  mutating func contactPause(_ retry: inout Retry, limit: Nanoseconds) -> Nanoseconds {
    let pause = jittered(retry.wait(timeout: configuration.handshakeTimeout.asNanoseconds, limit: limit))
    if contacts.didAsk() { retry.fail() }
    return pause
  }

  /// Remembers members that a peer named, except ourselves, neighbours and unusable addresses.
  mutating func learn(_ record: PeerRecord, now: Instant) {
    if isCandidate(record) { passive.insert(record, notBefore: now, using: &generator) }
  }

  /// Whether a record names another member without a link or a handshake.
  func isCandidate(_ record: PeerRecord) -> Bool {
    record.id != identity && record.endpoint.isUsable && slot(of: record.endpoint) == nil
      && !isNeighbour(record.id)
  }

  /// A time around `interval`: 3/4 to 5/4 of it, so that nodes started together do not stay in step.
  mutating func jittered(_ interval: Nanoseconds) -> Nanoseconds {
    interval - interval / 4 + UInt64(generator.below(Int(truncatingIfNeeded: interval / 2 + 1)))
  }
}

// Samples of known members.
extension Links {
  /// Writes up to `neighbours` neighbours and then known members up to `limit` in all, not `excluded`, as a
  /// count and records. A `referral` goes before them.
  mutating func writeSample(
    referral: PeerRecord? = nil, neighbours: Int = PeerRecord.countLimit / 2,
    limit: Int = PeerRecord.countLimit,
    excluding excluded: Endpoint, to writer: inout Writer
  ) {
    let countAt = writer.count
    writer.write(UInt8(0))
    var written: UInt8 = 0
    if let referral, writer.remaining >= referral.length {
      referral.write(to: &writer)
      written += 1
    }
    let first = generator.below(viewSlots)
    for step in 0..<links.count where Int(written) < neighbours {
      let link = links[(first + step) % links.count]
      guard link.phase == .up, link.endpoint != excluded, link.endpoint.isOfUse(to: excluded) else {
        continue
      }
      let record = PeerRecord(id: link.peer, endpoint: link.endpoint)
      guard writer.remaining >= record.length else { break }
      record.write(to: &writer)
      written += 1
    }
    let others = generator.below(passive.count)
    for step in 0..<passive.count where Int(written) < limit {
      let peer = passive[(others + step) % passive.count]
      guard peer.endpoint != excluded, peer.id != 0, peer.endpoint.isOfUse(to: excluded) else { continue }
      let record = PeerRecord(id: peer.id, endpoint: peer.endpoint)
      guard writer.remaining >= record.length else { break }
      record.write(to: &writer)
      written += 1
    }
    writer.overwrite(at: countAt, with: written)
  }

  /// Reads a sample and remembers its members.
  mutating func readSample(from cursor: inout Cursor, now: Instant) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    guard count <= PeerRecord.countLimit else { throw .outOfRange }
    for _ in 0..<count {
      learn(try PeerRecord(from: &cursor), now: now)
    }
  }
}
