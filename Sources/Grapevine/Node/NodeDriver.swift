// The core on a transport: the part that both forms of the API share.
//
// Each step receives datagrams, advances the core to the present, or sends until nothing is left. The driver reads
// the clock once a step.

import GrapevineCore
import GrapevineTransport

/// Steps a core over a transport.
///
/// One thread at a time uses it, and nothing reenters it. So runtime exclusivity checks would find nothing,
/// and they cost a tenth of a lone message's path.
final class NodeDriver {
  @exclusivity(unchecked) private(set) var transport: any DatagramTransport
  @exclusivity(unchecked) private var trains: (any TrainTransport)?
  private var replays: (any ReplayGuard)?
  @exclusivity(unchecked) var node: Node
  @exclusivity(unchecked) var effects: Effects
  /// Datagrams at the head of `effects` that were already sent.
  @exclusivity(unchecked) private var sentCount = 0
  /// The number of datagrams in the transport's last batch, and how many of them the core has received.
  @exclusivity(unchecked) private var arrived = (count: 0, taken: 0)
  /// Where others reach the node, when that is known.
  private(set) var advertised: Endpoint?
  /// Keeps the members over a restart; nil without a data directory.
  let keeper: SnapshotKeeper?
  /// Keeps the tuples over a restart; nil without a store.
  let tupleKeeper: TupleKeeper?
  /// Signs and checks the members' statements, in a cluster that uses signatures.
  let signer: (any FactAuthority)?
  /// Returns the messages and gaps that are queued for readers.
  var unhandled: () -> Unhandled = { Unhandled() }
  /// Withdraws the queued messages, so that readers do not receive them any more.
  var withdrawHandedOver: () -> (unread: [MessageID], seen: [MessageID]) = { ([], []) }
  /// The router of calls, for the tables of its actor system.
  weak var router: CallRouter?
  private var fills = FillWatch()
  /// When the tables are next looked at. That needs no timer, since probes and keepalives cause steps.
  @exclusivity(unchecked) private var fillsAt = Instant()

  /// Creates a node that others reach at `advertised`, or else where the transport is bound if that is a
  /// single address.
  init(
    configuration: Configuration, transport: any DatagramTransport, advertised: Endpoint? = nil,
    keeper: SnapshotKeeper? = nil, tupleKeeper: TupleKeeper? = nil, signer: (any FactAuthority)? = nil
  ) throws(ConfigurationError) {
    self.transport = transport
    trains = transport as? any TrainTransport
    self.advertised = advertised ?? transport.localEndpoint.ifConcrete
    self.keeper = keeper
    self.tupleKeeper = tupleKeeper
    self.signer = signer
    try configuration.validate()
    var configuration = configuration
    configuration.membership?.identityKey = signer?.publicKey ?? []
    configuration.keptBytes = configuration.keptBytes ?? Configuration.usualKeptBytes
    configuration.hasStore = tupleKeeper != nil
    configuration.pagesRemovedKeys = tupleKeeper?.writer.keepsRemains ?? true
    configuration.leaveRoom(transport.overhead)
    var entropy = SystemRandomNumberGenerator()
    node = try Node(
      configuration: configuration, identity: MemberID(entropy.next()), seed: entropy.next(),
      receiveWindow: transport.receiveWindow, advertised: self.advertised)
    effects = Effects(
      for: configuration,
      datagrams: DatagramBuffer(datagrams: Self.sendBatch, datagramLimit: configuration.datagramLimit))
    if let keeper {
      node.recall(keeper.recalled)
      keeper.taken.recall(into: &node, now: MonotonicClock.now())
    }
    replays = transport as? any ReplayGuard
    replays?.attach(FreshExchange(configuration)) { [weak self] run in self?.node.isLiving(run) ?? false }
    recallTuples()
    // Last, since it gets the memory that the tuples leave.
    if let notice = keeper?.taken.restoreLog(into: &node, now: MonotonicClock.now()) { effects.add(notice) }
  }

  /// The most datagrams that the core receives in one batch. Chosen here: as many as most transports do.
  /// There is room for the messages of some batches before they are handed over.
  private static var batch: Int { 64 }

  /// The bytes after which a batch of long datagrams ends: those of the longest others.
  private static var batchBytes: UInt64 { UInt64(batch * TransportLimits.datagramBytes) }

  /// The most datagrams that are sent together. Chosen here: four trains of 54 full ones. With 64, every second train would
  /// have ten.
  private static var sendBatch: Int { 216 }

  /// Whether datagrams were read from the socket that the core has not received.
  var hasArrived: Bool { isInBatch || trains?.hasMore == true }

  /// Whether some of the last batch are left.
  private var isInBatch: Bool { arrived.taken < arrived.count }

  /// Receives one batch of datagrams from the transport.
  ///
  /// - Returns: The number of datagrams received; 0 when none was available.
  func receive() -> Int {
    let transport = transport
    if !isInBatch { arrived = (transport.receive(), 0) }
    guard isInBatch else { return 0 }
    let now = MonotonicClock.now()
    let (first, end) = (arrived.taken, min(arrived.count, arrived.taken + Self.batch))
    let lastByte: UInt64 = node.counters.bytesReceived &+ Self.batchBytes
    while arrived.taken < end, node.counters.bytesReceived < lastByte {
      // A long datagram may have thousands of messages.
      if arrived.taken > first, transport.datagram(arrived.taken).count > TransportLimits.datagramBytes,
        effects.deliveries.fill > 0.5
      {
        break
      }
      let index: Int = arrived.taken
      arrived.taken += 1
      if transport.isTruncated(index) {
        node.receiveTruncated()
      } else {
        node.receive(
          transport.datagram(index).bytes, from: transport.source(index), now: now, into: &effects)
        settleFacts(now: now)
      }
      // Answers to strangers cannot be written again later, so they are sent before they fill the buffer.
      if effects.datagrams.count >= Self.batch / 2, sentCount == 0 { _ = send(now: now) }
    }
    return arrived.taken - first
  }

  /// Does the work that is due and sends all datagrams.
  ///
  /// - Returns: False when the transport cannot send more for now.
  func advance() -> Bool {
    let now = MonotonicClock.now()
    node.setTimeOfDay(milliseconds: WallClock.milliseconds(), now: now)
    node.advance(now: now, into: &effects)
    if let keeper {
      keeper.advance(now: now) { node.memberSnapshot }
      keeper.taken.advance(&node, now: now) { effects.adding(to: unhandled()) }
      if keeper.place.takeRenewal() { tupleKeeper?.checkStore() }
    }
    if now >= fillsAt { checkFills(now: now) }
    return send(now: now)
  }

  /// Calls `body` for each table that refuses when it is full.
  func forEachFill(_ body: (TableFill) -> Void) {
    node.forEachFill(body)
    router?.forEachFill(body)
  }

  /// Warns of nearly full tables. Chosen here: once a second.
  private func checkFills(now: Instant) {
    fillsAt = now + 1_000_000_000
    forEachFill { if let notice = fills.check($0) { effects.add(notice) } }
  }

  /// Signs this node's pending statements, and verifies those of others.
  private func settleFacts(now: Instant) {
    guard let signer else { return }
    node.settleFacts(with: signer, now: now, into: &effects)
  }

  /// Sends all there is to send.
  ///
  /// - Returns: False when the transport cannot send more for now.
  func send(now: Instant) -> Bool {
    settleFacts(now: now)
    while true {
      let more = node.flush(now: now, into: &effects)
      guard effects.datagrams.count > 0 else { return true }
      sentCount += transport.send(effects.datagrams, from: sentCount)
      guard sentCount >= effects.datagrams.count else { return false }
      effects.removeDatagrams()
      sentCount = 0
      if !more { return true }
    }
  }

  /// Joins through whichever of `contacts` answers first, or through the members that a data directory remembers. With
  /// neither, the node founds a cluster. Contacts that are followed may be added later.
  func join(_ contacts: [Endpoint], areFollowed: Bool = false) {
    let now = MonotonicClock.now()
    if node.lifecycle == .initialized || node.lifecycle == .disconnected { keeper?.rejoin() }
    if keeper != nil {
      node.rejoin(contacts, areFollowed: areFollowed, now: now, into: &effects)
    } else {
      node.join(contacts, areFollowed: areFollowed, now: now, into: &effects)
    }
    settleFacts(now: now)
  }

  /// Founds a cluster while joining, as no contact was found.
  func foundCluster(now: Instant) {
    node.foundCluster(now: now, into: &effects)
    settleFacts(now: now)
  }

  func leave() {
    if node.lifecycle == .connected { keeper?.part(node.memberSnapshot) }
    node.leave(now: MonotonicClock.now(), into: &effects)
    settleFacts(now: MonotonicClock.now())
  }

  /// Announces the node's new address to all members.
  func advertise(_ endpoint: Endpoint) {
    advertised = endpoint
    node.advertise(endpoint, now: MonotonicClock.now())
    settleFacts(now: MonotonicClock.now())
    keeper?.noteChange()
  }

  func setTags(_ tags: [String: String]) throws(MemberDataError) {
    try node.setTags(tags, now: MonotonicClock.now())
    settleFacts(now: MonotonicClock.now())
    keeper?.noteChange()
  }

  /// Ends the node: nothing is sent or delivered any more.
  func destroy() {
    tupleKeeper?.note(node.takeRemovedKeys())
    if node.lifecycle != .destroyed { tupleKeeper?.part(history: node.tupleHistory) }
    node.destroy(into: &effects)
  }

  /// Releases the transport, which closes its descriptors. Its address and its counters stay readable.
  func closeTransport() {
    (transport, trains, replays, arrived) = (ClosedTransport(after: transport), nil, nil, (0, 0))
  }

  func resumeDelivery() {
    node.resumeDelivery(now: MonotonicClock.now())
  }

  func broadcast(
    _ payload: UnsafeRawBufferPointer, _ handling: Outbox.Handling, now: Instant
  ) throws(BroadcastError) -> UInt64 {
    try node.broadcast(
      anyLength: payload, topic: handling.topic, order: handling.order, level: handling.level,
      isTagged: handling.isTagged, now: now, into: &effects)
  }

  /// When to advance at the latest.
  var nextDeadline: Instant {
    min(
      min(node.nextDeadline, tupleKeeper?.deadline ?? .never),
      min(keeper?.deadline ?? .never, keeper?.taken.deadline ?? .never))
  }

  /// Removes and returns the events since the last call.
  func takeEvents() -> [Event] {
    guard !effects.events.isEmpty else { return [] }
    let events = effects.events
    effects.removeEvents()
    keeper?.note(events)
    if let replays {
      for case .member(_, _, let run, let endpoint) in events where node.isLiving(run) {
        replays.expect(run, at: endpoint)
      }
    }
    return events
  }

  /// Returns the members to write after the node has left; nil when nothing changed.
  func lastSnapshot() -> StoredSnapshot? { keeper?.last(node.memberSnapshot) }

  /// Returns the record of handled messages, to write after the node has left.
  func lastMessages() -> StoredMessages? {
    guard let keeper else { return nil }
    let (unread, seen): ([MessageID], [MessageID]) = withdrawHandedOver()
    let left: Unhandled = Unhandled(
      messages: unread + effects.deliveries.reliable, events: unhandled().events)
    return keeper.taken.last(&node, unhandled: left, seen: seen)
  }

  /// Writes the kept messages to the data directory, after the record of `lastMessages`.
  func saveLog() { keeper?.taken.saveLog(of: node) }

  /// Records the numbers of the delivered messages. Call it before the application sees them.
  func willHandOver() { keeper?.taken.willHandOver(effects.deliveries) }

  /// Takes the delivered messages for the application, and leaves an empty buffer.
  func exchangeDeliveries(_ other: inout DeliveryBuffer) {
    willHandOver()
    effects.exchangeDeliveries(&other)
  }
}
