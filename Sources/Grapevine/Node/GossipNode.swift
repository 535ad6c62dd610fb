// The node's public interface.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// A member of a cluster, embedded in your program.
///
/// Create a node, call ``join(_:)``, and then use the node to broadcast messages, follow ``members`` and
/// share ``tuples`` (key-value pairs). When you are done, call ``leave()``. A node also leaves when you
/// release it or your program exits, so queued messages are still sent. In a server, ``run()`` joins the cluster, and leaves it when its task is cancelled.
///
/// Before the node joins, you can subscribe, offer roles and write tuples. Sending throws an error, and loops
/// over messages wait for the join. If the node has not begun to join 5 s after you created it, it reports
/// the notice `notJoined`. After `leave`, sending and writing throw, and new sequences finish at once.
///
/// The node runs on its own thread, which is also this actor's executor. The thread and its file descriptors
/// are freed when the node has left.
///
/// If several tasks read the same kind of sequence, they either share its elements or each receive a copy:
///
/// | sequence | with several readers |
/// |---|---|
/// | ``messages``, ``directMessages``, ``questions`` | each element goes to one reader, as in a work queue |
/// | ``allMessages``, ``messages(of:)``, ``messages(topic:)``, ``events()``, ``notices`` | each call or access returns a sequence that receives every element |
public actor GossipNode {
  /// A node's counters, for monitoring.
  public struct Statistics: Sendable, Equatable {
    /// The protocol's counters.
    public var core: Counters
    /// The transport's counters.
    public var transport: TransportCounters
    /// The number of broadcasts and requests dropped because their queue was full and your program had no loop to read them.
    public var unread: UInt64
    /// The number of messages that your program missed because it had stopped reading. `events()` reports
    /// which messages were missed.
    public var missed: UInt64 = 0
    /// The number of typed messages that could not be decoded.
    public var undecodable: UInt64
    /// The number of events dropped because the logger, or a reader of `events()` or `members`, fell behind.
    public var eventsLost: UInt64
    /// How often the node saved the member list to the data directory.
    public var snapshotsWritten: UInt64
    /// How often saving the member list failed. The node retries after each failure.
    public var snapshotFailures: UInt64
    /// Why the last attempt to save the member list failed; nil if it succeeded.
    public var snapshotFailure: String?
    /// The tuple store's counters; nil if the node has no store.
    public var tupleStore: TupleStoreStatistics?
    /// Why the log of messages was not saved when the node left; nil when it was.
    package var logFailure: Notice?
  }

  /// A member to which this node has a direct link.
  public struct Neighbour: Sendable, Equatable {
    /// The id of the neighbour's current process instance.
    public var member: MemberID
    /// The neighbour's address, as `host:port`.
    public var address: String
    /// The smoothed round-trip time; zero before the first measurement.
    public var roundTrip: Duration
  }

  /// The id of this instance of the node. It changes with every restart, unlike ``id``.
  public nonisolated let identity: MemberID
  nonisolated let endedConnections: EndedConnections = EndedConnections()
  /// The address that the node is bound to. If you bound to port 0, it contains the port that was picked.
  public nonisolated let localEndpoint: Endpoint
  /// The maximum payload size, in bytes, of an unordered broadcast that fits into one datagram. Larger
  /// broadcasts are fragmented. For the default order, see ``orderedPayloadLimit``.
  public nonisolated let payloadLimit: Int
  /// The maximum payload size of any message, in bytes.
  public nonisolated let largeLimit: Int
  /// The maximum size, in bytes, of payload plus topic for a message with a topic or an order that fits into
  /// one datagram. Larger messages are fragmented.
  public nonisolated let orderedPayloadLimit: Int
  /// The maximum payload size, in bytes, of a direct message, a reply, or a request to specific members that
  /// fits into one datagram. Larger payloads are fragmented, up to `largeLimit`.
  public nonisolated let directLimit: Int
  /// The maximum payload size, in bytes, of a request to all members or to a tag that fits into one datagram.
  public nonisolated let questionLimit: Int
  /// The result of loading the saved member list from the data directory at startup.
  public nonisolated let snapshotRecovery: SnapshotRecovery
  /// The result of loading tuples from the store at startup.
  public nonisolated let tupleRecovery: TupleRecovery
  /// What the tuple store found when it was opened, such as damaged records.
  public nonisolated let tupleStoreFindings: TupleStoreFindings
  /// The closure that receives the node's log entries, from ``Configuration/logger``.
  public nonisolated let logger: Logger?
  package nonisolated let memoryBudget: Int?
  /// The bytes of the memory budget that nothing uses at present.
  package nonisolated var freeMemory: Int { client.freeMemory.load(ordering: .relaxed) }
  private nonisolated let layer: (any SealingLayer)?

  /// Whether the node seals what it sends, and whether it accepts plain datagrams.
  package nonisolated var sealing: (seals: Bool, acceptsPlain: Bool) { layer?.step ?? (false, true) }

  /// Whether the node listens beyond its own machine without a key.
  package nonisolated let isOpenToNetwork: Bool
  /// Whether the node has no key, and must therefore stay on its own machine.
  nonisolated let isConfined: Bool
  /// Whether the node has a data directory but no tuple store, so that its user may expect tuples to persist.
  nonisolated let lacksTupleStorage: Bool
  private nonisolated let departure: NodeDeparture
  /// The contacts of the configuration.
  nonisolated let contacts: [String]
  nonisolated let startedAt = MonotonicClock.now()
  nonisolated let loop: EventLoop
  nonisolated let client: NodeClient
  nonisolated let outbox: Outbox
  nonisolated let tupleWriter: TupleWriter?
  /// The node's slot among Unix sockets; nil for a node of a network.
  nonisolated let seat: UnixSeat?
  /// Senders whose announcements the node waits for.
  var introductions = Introductions()

  /// An executor that runs tasks on the node's thread, which saves a thread switch for each message.
  ///
  /// Tasks on this executor must not block or compute for long, because the node cannot do anything else
  /// meanwhile.
  public nonisolated var executor: any TaskExecutor { loop }

  /// The actor's executor, which is the node's thread.
  public nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// Creates a node and binds its address. Call ``join(_:)`` or ``run()`` next to join a cluster.
  ///
  /// - Throws: `TransportError` if the address cannot be bound, `AddressError` if other members could not
  ///   reach the advertised address, `ConfigurationError` if a setting is invalid, `SnapshotError` if the
  ///   data directory is unusable, `TupleStoreError` if the tuple store is unusable, or an error from
  ///   `layer`. Without a key, it also throws if an address is not on loopback; see ``Configuration/isInsecure``.
  public init(_ configuration: Configuration = .init()) async throws {
    let transport = try configuration.openTransport()
    let lossy = configuration.withFaults(transport)
    let carrier = try configuration.layer?.wrap(lossy) ?? lossy
    var configuration: Configuration = configuration
    if configuration.segmentOffload, let trains = carrier as? any TrainTransport { configuration.use(trains) }
    let advertised = try configuration.advertise.map {
      try Endpoint.advertised($0, bound: transport.localEndpoint)
    }
    try NetworkExposure.check(carrier, advertised: advertised, configuration.core)
    if configuration.network == nil { configuration.core.awaitFormerMembers(at: configuration.bind) }
    try self.init(
      configuration, transport: carrier, advertised: advertised,
      tupleKeeper: try await .open(configuration.tupleStorage), seat: (transport as? StreamTransport)?.seat)
    client.socket = transport as? UDPTransport
    client.socket?.onReopen = { [weak loop, descriptor = transport.fileDescriptor] in
      try? loop?.watch(descriptor)
    }
    client.usesStreamsAlone = transport is StreamTransport
    watchFiles(of: transport)
  }

  /// Creates a node on an in-memory network, for tests. You can add storage, a datagram layer and a signer.
  ///
  /// - Throws: `TransportError` if the network has no free port, `ConfigurationError` if a setting is
  ///   invalid, `SnapshotError` if the data directory is unusable, or `TupleStoreError` if the tuple store is
  ///   unusable.
  public init(
    on network: MemoryNetwork, port: UInt16 = 0, core: GrapevineCore.Configuration = .init(),
    dataDirectory: String? = nil, tupleStorage: (any TupleStorage)? = nil,
    layer: (any DatagramLayer)? = nil, signer: (any FactAuthority)? = nil
  ) async throws {
    var configuration = Configuration(
      bind: "0.0.0.0:\(port)", keys: layer, dataDirectory: dataDirectory, tupleStorage: tupleStorage,
      network: network, core: core)
    configuration.signer = signer
    try await self.init(configuration)
  }

  /// Creates a node with a name and tags on an in-memory network, for tests.
  ///
  /// To combine an in-memory network with other settings, use ``Configuration/network``.
  ///
  /// - Throws: The same errors as ``init(_:)``.
  public init(on network: MemoryNetwork, name: String, tags: [String: String] = [:]) async throws {
    try await self.init(Configuration(name: name, tags: tags, network: network))
  }

  private init(
    _ configuration: Configuration, transport: any DatagramTransport, advertised: Endpoint?,
    tupleKeeper: TupleKeeper?, seat: UnixSeat?
  ) throws {
    let core = configuration.core
    (self.seat, contacts, logger) = (seat, configuration.contacts, configuration.logger)
    (layer, memoryBudget) = (configuration.layer as? any SealingLayer, core.memoryBudget)
    loop = try EventLoop()
    let keeper = try SnapshotKeeper(directory: configuration.dataDirectory, for: core)
    snapshotRecovery = keeper?.recovery ?? .none
    isConfined = transport.isConfined(by: core)
    isOpenToNetwork = transport.counters.layer == nil && transport.localEndpoint.isOnNetwork
    lacksTupleStorage = keeper != nil && tupleKeeper == nil
    // On the default address, the node would silently start a second cluster.
    if isConfined, configuration.chosenBind == nil,
      let saved = keeper?.recalled.members.map(\.endpoint).mostLocal
    {
      try NetworkExposure.check(saved, as: .savedMember)
    }
    client = try NodeClient(
      configuration: core, transport: transport, advertised: advertised, keeper: keeper,
      tupleKeeper: tupleKeeper, signer: configuration.signer, log: configuration.logger.map(NodeLog.init))
    client.readiness.isEnabled = configuration.waitsUntilReady
    departure = NodeDeparture(of: client, on: loop, seat: seat)
    tupleWriter = tupleKeeper?.writer
    tupleRecovery = tupleKeeper?.recovery ?? .none
    tupleStoreFindings = tupleKeeper?.findings ?? .init()
    outbox = client.outbox
    identity = client.driver.node.identity
    localEndpoint = transport.localEndpoint
    payloadLimit = client.driver.node.configuration.payloadLimit
    largeLimit = core.transfers?.limit ?? payloadLimit
    directLimit = client.driver.node.configuration.directLimit
    questionLimit = client.driver.node.configuration.questionLimit
    orderedPayloadLimit = client.driver.node.configuration.orderedPayloadLimit(topicLength: 0)
    let loop = loop
    client.inbox.setOnRoom { [weak loop] in loop?.wake() }
    client.directInbox.messages.setOnRoom { [weak loop] in loop?.wake() }
    client.directInbox.questions.setOnRoom { [weak loop] in loop?.wake() }
    client.directInbox.inquiries.setOnRoom { [weak loop] in loop?.wake() }
    client.directInbox.node = WeakNode(node: self)
    watchDisk(keeper)
    logStart()
    try loop.watch(transport.fileDescriptor)
    loop.attach(client)
    departure.leaveAtExit()
  }

  /// Reports disk errors, and wakes the event loop to retry.
  private nonisolated func watchDisk(_ keeper: SnapshotKeeper?) {
    let watch = DiskWatch { [notices = client.notices] in notices.send($0) }
    keeper?.place.watch = watch
    guard let tupleWriter else { return }
    let writer = ObjectIdentifier(tupleWriter)
    tupleWriter.setOnTurn { [weak loop] error in
      watch.note(writer, error?.description)
      if error != nil { loop?.wake() }
    }
  }

  deinit { departure.didReleaseNode() }
}

// Membership.
extension GossipNode {
  /// The node's lifecycle state.
  public var lifecycle: Lifecycle { client.driver.node.lifecycle }

  /// Whether the node has joined, and has received the member list and the tuples that the cluster had at
  /// that time.
  ///
  /// Once `true`, it stays `true` until the node leaves.
  public var isReady: Bool { client.driver.node.isReady }

  /// How many tuples the node has received during its initial sync; nil if the node is ready or is not a
  /// member.
  public var tupleProgress: TupleProgress? { client.driver.node.tupleProgress }

  package var awaitsContacts: Bool { client.driver.node.awaitsContacts }

  /// Waits until the node has received the cluster's member list and tuples.
  ///
  /// `join` itself returns only when the node is ready. Use this method when another task calls `join` or
  /// `run()`, for example to start accepting requests once the node can answer them.
  ///
  /// - Returns: `false` if the node left before it was ready, or if the task was cancelled.
  @discardableResult
  public func waitUntilReady() async -> Bool {
    await waitForReadiness { !$0.driver.node.isReady }
    return isReady
  }

  /// Joins a cluster through the first seed that answers, and returns once the node is ready.
  ///
  /// A ready node has the cluster's member list and tuples. If the node meets only other new members, it waits
  /// for all its seeds, because a missing seed may hold the tuples.
  ///
  /// A seed is any running member of the cluster. If you pass no addresses, the node uses
  /// ``Configuration/contacts``. If that list is empty too, the node bootstraps a new cluster. On a fixed
  /// port it first waits up to 3 s, in case it has restarted and its former members reconnect.
  ///
  /// A node without seeds first tries any members saved in its data directory. If none answers within
  /// `joinTimeout`, the node bootstraps a new cluster and continues to look for the saved members.
  ///
  /// Host names are resolved repeatedly until `joinTimeout` expires, so a DNS record may appear late. They
  /// are also resolved periodically after joining, in case their addresses change.
  ///
  /// A seed can have these forms:
  ///
  /// - `host:port`, or a multiaddress.
  /// - `srv:NAME`, for the members in the DNS SRV records of NAME.
  /// - `lan`, for members with the same cluster name on the local network. If `lan` is the only seed and no
  ///   member answers, the node bootstraps a new cluster.
  /// - `unix:DIRECTORY/NUMBER`, for a node on Unix sockets, or `unix:NUMBER` within this node's directory.
  ///
  /// - Parameter addresses: The seeds. A seed that this node's transport cannot reach is skipped, as long as
  ///   there is another seed.
  /// - Throws: `AddressError` if no seed resolves to an address, `JoinError` if no seed answers within
  ///   `joinTimeout` or another member uses this node's name, or `TransportError` if the local network cannot
  ///   be searched. Without a key, it also throws if a seed is not on loopback.
  public nonisolated func join(_ addresses: [String] = []) async throws {
    let addresses = addresses.isEmpty ? contacts : addresses
    guard !addresses.isEmpty else { return try await join(endpoints: []) }
    try await join(named: addresses)
  }

  /// Joins a cluster through the first of one or more seeds that answers; see ``join(_:)``.
  public nonisolated func join(_ address: String, _ others: String...) async throws {
    try await join([address] + others)
  }

  private func join(named addresses: [String]) async throws {
    try await join([], through: try contactSearch(addresses))
  }

  /// Joins a cluster through the first endpoint that answers.
  ///
  /// If the list is empty, the node rejoins the members saved in its data directory, or bootstraps a new
  /// cluster.
  ///
  /// - Throws: `JoinError` if no seed answers within `joinTimeout` or another member uses this node's name;
  ///   `CancellationError` if the task is cancelled before the node is ready.
  public func join(endpoints contacts: [Endpoint]) async throws {
    for contact in contacts where isConfined { try NetworkExposure.check(contact, as: .seed) }
    try await join(contacts, through: nil)
  }

  /// Joins through contacts, or through those that a search finds.
  func join(_ contacts: [Endpoint], through search: ContactSearch?) async throws {
    guard !client.hasLeft else { throw JoinError.hasLeft }
    guard lifecycle == .initialized || lifecycle == .disconnected else { throw JoinError.alreadyJoined }
    let diagnosis = client.log.map { _ in Task { await logObstacle(through: contacts) } }
    defer { diagnosis?.cancel() }
    let outcome = await withTaskCancellationHandler {
      await withCheckedContinuation { client.join(contacts, through: search, $0) }
    } onCancel: {
      Task { await self.runIsolated { $0.giveUpJoining() } }
    }
    guard !outcome.isConnected else { return }
    if let holder = outcome.nameHolder { throw nameTaken(by: holder) }
    try Task.checkCancellation()
    // `leave` was called while it joined.
    guard !client.hasLeft else { throw JoinError.hasLeft }
    if let exposure = search?.exposure { throw exposure }
    if let failure = search?.failure { throw failure }
    throw JoinError(unanswered: search?.labels ?? contacts.map(\.text), refusals: client.refusals)
  }

  func nameTaken(by holder: Endpoint) -> JoinError {
    .nameTaken(name: client.driver.name ?? localEndpoint.text, by: holder.text)
  }

  /// Leaves the cluster gracefully.
  ///
  /// The node first hands over the keys of its roles, and lets running requests and calls finish. It then
  /// waits up to `leaveTimeout` to send its queued broadcasts, and as long again for neighbours to receive
  /// the messages that they are missing. Both waits last longer while neighbours make progress. Tuples that
  /// no neighbour has received are replicated within `TupleRules.handoverTimeout`.
  ///
  /// All of the node's sequences finish. When this method returns, another node can use the port, the data
  /// directory and the tuple store. You can also call it from a cancelled task.
  public func leave() async {
    await drain()
    await departure.leave()
  }

  /// The members to which this node currently has a direct link.
  public var neighbours: [Neighbour] {
    client.driver.node.neighbours.map { neighbour in
      Neighbour(
        member: neighbour.member, address: neighbour.endpoint.text,
        roundTrip: .nanoseconds(Int64(clamping: neighbour.roundTrip)))
    }
  }

  /// The node's counters since it was created.
  public var statistics: Statistics { client.statistics }

  /// Returns a stream of future events: lifecycle changes, changes of neighbours and members, and gaps (lost
  /// messages).
  ///
  /// The lifecycle is `initialized` until the first lifecycle event. When the node has left, the stream
  /// finishes with `.lifecycle(.destroyed)`.
  ///
  /// If you fall 1,024 events behind, the oldest events are dropped and counted in `Statistics.eventsLost`.
  /// Gaps are never dropped: gaps from the same sender are merged instead.
  public func events() -> AsyncStream<Event> {
    guard lifecycle == .destroyed else { return client.events.subscribe() }
    return AsyncStream { continuation in
      continuation.yield(.lifecycle(.destroyed))
      continuation.finish()
    }
  }
}

// Messages.
extension GossipNode {
  /// The messages that other members broadcast. The sequence finishes when the node leaves.
  ///
  /// It works like a work queue: if several loops read it, each message goes to one loop. Use
  /// ``allMessages`` if a loop must see every message. A message is considered handled when
  /// your loop requests the next message.
  public nonisolated var messages: Messages { Messages(inbox: client.inbox) }

  /// Returns the messages of one type that other members broadcast, decoded.
  public nonisolated func messages<Value: GossipMessage>(of _: Value.Type) -> TypedMessages<Value> {
    TypedMessages(inbox: client.inbox)
  }
}
