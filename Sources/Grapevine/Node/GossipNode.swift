// The node's public interface.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// A member of a gossip cluster.
///
/// The node runs on a thread of its own, which is also the executor of this actor. It ends with `leave`,
/// which first sends neighbours the messages they lack, or when the last reference is released. Both free its
/// thread and its descriptors. In a server, ``run()`` joins, serves and leaves.
///
/// | sequence | with two loops over it |
/// |---|---|
/// | ``messages``, ``directMessages``, ``questions`` | each element is delivered to one loop, as in a work queue |
/// | ``allMessages-swift.property``, ``messages(of:)``, ``messages(topic:)``, ``events()``, ``notices`` | each loop receives every element |
///
/// ## Topics
///
/// ### Begin and end
///
/// - ``init(_:)``
/// - ``init(on:port:core:dataDirectory:tupleStorage:layer:signer:)``
/// - ``init(on:name:tags:)``
/// - ``Configuration``
/// - ``run()``
/// - ``run(until:)``
/// - ``join(_:)``
/// - ``join(_:_:)``
/// - ``join(endpoints:)``
/// - ``leave()``
/// - ``shutdown()``
/// - ``lifecycle``
/// - ``isReady``
/// - ``waitUntilReady()``
/// - ``tupleProgress``
///
/// ### Messages to all
///
/// - ``broadcast(_:topic:order:level:)``
/// - ``messages``
/// - ``allMessages-swift.property``
/// - ``AllMessages-swift.struct``
/// - ``deliveries(includesOwn:)``
/// - ``deliveries(topic:includesOwn:)``
/// - ``Deliveries``
/// - ``Delivery``
/// - ``MessageLoss``
/// - ``messages(of:)``
/// - ``broadcastCounting(_:within:)``
/// - ``tryBroadcast(_:level:)``
///
/// ### Topics
///
/// - ``topic(_:order:)``
/// - ``subscription(_:includesOwn:)``
/// - ``subscription(prefix:includesOwn:)``
/// - ``subscribe(_:)``
/// - ``unsubscribe(_:)``
/// - ``messages(topic:)``
/// - ``messages(of:topic:)``
///
/// ### Messages to one member, and questions
///
/// - ``send(_:to:)-(_,MemberID)``
/// - ``send(_:to:)-(_,StableID)``
/// - ``send(_:to:onProgress:)``
/// - ``directMessages``
/// - ``directMessages(of:)``
/// - ``ask(_:of:within:)``
/// - ``answerQuestions(atOnce:_:)``
/// - ``answerQuestions(of:atOnce:_:)``
/// - ``questions``
/// - ``questions(of:)``
///
/// ### Large messages
///
/// - ``transfer(_:topic:order:)``
/// - ``transfers``
/// - ``cancelTransfer(_:)``
///
/// ### The cluster
///
/// - ``members``
/// - ``tuples``
/// - ``role(_:)``
/// - ``runAsOwner(of:rules:_:)``
/// - ``neighbours``
/// - ``Neighbour``
///
/// ### How the node is
///
/// - ``events()``
/// - ``notices``
/// - ``logger-swift.property``
/// - ``Logger-swift.typealias``
/// - ``LogEntry``
/// - ``metrics-swift.property``
/// - ``Metrics-swift.struct``
/// - ``statistics-swift.property``
/// - ``Statistics-swift.struct``
/// - ``identity``
/// - ``localEndpoint``
/// - ``snapshotRecovery``
/// - ``tupleRecovery``
/// - ``tupleStoreFindings``
///
/// ### Longest payloads
///
/// - ``payloadLimit``
/// - ``largeLimit``
/// - ``orderedPayloadLimit``
/// - ``directLimit``
/// - ``questionLimit``
///
/// ### The node's thread
///
/// - ``handleMessagesInline(topic:_:)``
/// - ``answerQuestionsInline(_:)``
/// - ``executor``
/// - ``unownedExecutor``
public actor GossipNode {
  /// Counters of a node.
  public struct Statistics: Sendable, Equatable {
    /// The counts of the protocol.
    public var core: Counters
    /// The counts of the transport.
    public var transport: TransportCounters
    /// Messages dropped because the application has never read any.
    public var unread: UInt64
    /// Messages that the application missed because it had stopped reading; `events()` reports which.
    public var missed: UInt64 = 0
    /// Typed messages with a value that could not be decoded.
    public var undecodable: UInt64
    /// Events that a reader of `events()` or `members`, or the logger, lost by falling behind.
    public var eventsLost: UInt64
    /// Times the members were written to the data directory.
    public var snapshotsWritten: UInt64
    /// Times the members could not be written; each is retried.
    public var snapshotFailures: UInt64
    /// Why it failed the last time; nil when it did not.
    public var snapshotFailure: String?
    /// Counters of the store of tuples; nil without one.
    public var tupleStore: TupleStoreStatistics?
    /// Why the log of messages was not saved when the node left; nil when it was.
    package var logFailure: Notice?
  }

  /// A neighbour: a member with which the node has a link.
  public struct Neighbour: Sendable, Equatable {
    /// The identity of this run.
    public var member: MemberID
    /// Where it is, as `host:port`.
    public var address: String
    /// The smoothed round-trip time; zero before the first measurement.
    public var roundTrip: Duration
  }

  /// The identity of this run of the node.
  public nonisolated let identity: MemberID
  /// Where the node is bound; the port is the real one.
  public nonisolated let localEndpoint: Endpoint
  /// The longest payload of a message that travels in a datagram, in bytes; longer ones travel as fragments.
  public nonisolated let payloadLimit: Int
  /// The longest payload of a message, in bytes.
  public nonisolated let largeLimit: Int
  /// The longest payload of a message with a topic or an order, and the topic together, that travels in a datagram, in
  /// bytes; longer ones travel as fragments.
  public nonisolated let orderedPayloadLimit: Int
  /// The longest payload of a message to one member, of an answer, and of a question to members that are named, that
  /// travels in a datagram, in bytes; longer ones travel in pieces, up to `largeLimit`.
  public nonisolated let directLimit: Int
  /// The longest payload of a question to all members, or to those with a tag, that travels in a datagram, in bytes.
  public nonisolated let questionLimit: Int
  /// How reading the members of an earlier run from the data directory ended.
  public nonisolated let snapshotRecovery: SnapshotRecovery
  /// How reading the tuples of an earlier run from the store ended.
  public nonisolated let tupleRecovery: TupleRecovery
  /// Findings of the store of tuples when it was opened, such as damaged records.
  public nonisolated let tupleStoreFindings: TupleStoreFindings
  /// The closure that receives the node's log; nil without one. It is ``Configuration/logger``.
  public nonisolated let logger: Logger?
  package nonisolated let memoryBudget: Int?
  /// The bytes of the memory budget that nothing uses at present.
  package nonisolated var freeMemory: Int { client.freeMemory.load(ordering: .relaxed) }
  private nonisolated let layer: (any SealingLayer)?

  /// Whether the node seals what it sends, and whether it accepts plain datagrams.
  package nonisolated var sealing: (seals: Bool, acceptsPlain: Bool) { layer?.step ?? (false, true) }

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

  /// The node's thread as executor: tasks that prefer it run there, without a change of thread for each
  /// message.
  ///
  /// Do not block or compute for long there: the node does nothing else meanwhile.
  public nonisolated var executor: any TaskExecutor { loop }

  /// The node's thread.
  public nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// Creates a node bound to an address; it is not a member yet.
  ///
  /// - Throws: `TransportError` when the address cannot be used, `AddressError` when others cannot reach the node at
  ///   the one to advertise, `ConfigurationError` when a limit is invalid, `SnapshotError` when the data directory
  ///   cannot be used, `TupleStoreError` when the store of tuples cannot, or an error of `layer`.
  public init(_ configuration: Configuration = .init()) async throws {
    let transport = try configuration.openTransport()
    let lossy = configuration.withFaults(transport)
    let carrier = try configuration.layer?.wrap(lossy) ?? lossy
    var configuration: Configuration = configuration
    if configuration.segmentOffload, let trains = carrier as? any TrainTransport { configuration.use(trains) }
    let advertised = try configuration.advertise.map {
      try Endpoint.advertised($0, bound: transport.localEndpoint)
    }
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

  /// Creates a node on an in-memory network, optionally with a layer around its datagrams and a signer.
  ///
  /// - Throws: `TransportError` when the network has no free port, `ConfigurationError` when a limit is
  ///   invalid, `SnapshotError` when the data directory cannot be used, `TupleStoreError` when the store of tuples
  ///   cannot.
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

  /// Creates a node with a name and tags on an in-memory network. ``Configuration/network`` has all other options.
  ///
  /// - Throws: As ``init(_:)``.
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
    client = try NodeClient(
      configuration: core, transport: transport, advertised: advertised, keeper: keeper,
      tupleKeeper: tupleKeeper, signer: configuration.signer, log: configuration.logger.map(NodeLog.init))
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

  deinit {
    loop.stop()
    client.finish()
  }
}

// Membership.
extension GossipNode {
  /// The node's lifecycle state.
  public var lifecycle: Lifecycle { client.driver.node.lifecycle }

  /// Whether the node is a member, and has the members and the tuples that its cluster had when it joined.
  ///
  /// It stays true until the node leaves.
  public var isReady: Bool { client.driver.node.isReady }

  /// How many tuples have been received; nil while the node is ready or not a member.
  public var tupleProgress: TupleProgress? { client.driver.node.tupleProgress }

  package var awaitsContacts: Bool { client.driver.node.awaitsContacts }

  /// Waits until the node is ready: it has the members and the tuples of its cluster. Call it after `join`.
  ///
  /// ```swift
  /// try await node.join(["10.0.0.1:7946"])
  /// guard await node.waitUntilReady() else { return }
  /// let limit = await node.tuples.text("limits/upload")
  /// ```
  ///
  /// - Returns: False when the node left before, or the task was cancelled.
  @discardableResult
  public func waitUntilReady() async -> Bool {
    while !isReady {
      guard !Task.isCancelled, !client.hasLeft else { return false }
      await withTaskCancellationHandler {
        await withCheckedContinuation { client.waitForReadiness($0) }
      } onCancel: {
        Task { await self.wakeReadinessWaiters() }
      }
    }
    return true
  }

  private func wakeReadinessWaiters() { client.wakeReadinessWaiters() }

  /// Joins a cluster through the first member that answers. Returns when the node knows the other members.
  ///
  /// Without an address, it uses ``Configuration/contacts``; without those, it founds a cluster.
  ///
  /// With no address and members in the data directory, it joins through those of them that answer. If none
  /// does within `joinTimeout`, it founds the cluster anew and keeps looking for them.
  ///
  /// Names are resolved repeatedly until `joinTimeout` expires, since a name may receive its address late.
  /// They are also resolved periodically afterwards, since an address may change.
  ///
  /// - Parameter addresses: `host:port`; multiaddresses; `srv:NAME`, whose SRV records name members; or
  ///   `lan`, members with the same cluster name on the local network, where the node founds a cluster when
  ///   `lan` is the only contact and no member answers. For a node on Unix sockets `unix:DIRECTORY/NUMBER`
  ///   or, in its own directory, `unix:NUMBER`. One that this node's transport cannot reach is skipped as
  ///   long as there is another.
  /// - Throws: `AddressError` when no contact has an address, `JoinError` when none answers within `joinTimeout` or
  ///   another member has the node's name, or `TransportError` when the local network cannot be asked.
  public nonisolated func join(_ addresses: [String] = []) async throws {
    let addresses = addresses.isEmpty ? contacts : addresses
    guard !addresses.isEmpty else { return try await join(endpoints: []) }
    try await join(named: addresses)
  }

  /// Joins a cluster through one contact, or the first of several that answers; see ``join(_:)``.
  public nonisolated func join(_ address: String, _ others: String...) async throws {
    try await join([address] + others)
  }

  private func join(named addresses: [String]) async throws {
    try await join([], through: try contactSearch(addresses))
  }

  /// Joins a cluster through whichever member answers first; with no endpoint, founds a cluster or returns to the
  /// members in the data directory.
  ///
  /// - Throws: `JoinError` when no contact answers within `joinTimeout` or another member has the node's name;
  ///   `CancellationError` when the task is cancelled before a contact answers.
  public func join(endpoints contacts: [Endpoint]) async throws {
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
      Task { await self.giveUpJoining() }
    }
    guard !outcome.isConnected else { return }
    if let holder = outcome.nameHolder { throw nameTaken(by: holder) }
    try Task.checkCancellation()
    // `leave` was called while it joined.
    guard !client.hasLeft else { throw JoinError.hasLeft }
    if let failure = search?.failure { throw failure }
    throw JoinError(unanswered: search?.labels ?? contacts.map(\.text), refusals: client.refusals)
  }

  func nameTaken(by holder: Endpoint) -> JoinError {
    .nameTaken(name: client.name ?? localEndpoint.text, by: holder.text)
  }

  private func giveUpJoining() { client.giveUpJoining() }

  /// Leaves the cluster. First sends the messages that were broadcast and those that neighbours lack, each within
  /// `leaveTimeout`, or longer while neighbours keep receiving. Tuples that no neighbour has are handed over within
  /// `TupleRules.handoverTimeout`.
  ///
  /// Before that, it hands over the keys of its roles, and lets running calls of its actors finish.
  ///
  /// Ends all sequences of the node. When it returns, the port, the data directory and the store of tuples are free for
  /// another node. It also works in a task that is cancelled.
  public func leave() async {
    await drain()
    client.warnOfLastTuples()
    await withCheckedContinuation { client.leave($0) }
    if let keeper = client.driver.keeper {
      await client.waitForReaders()
      if let messages = client.driver.lastMessages() {
        await keeper.finish(client.driver.lastSnapshot(), messages)
      }
    }
    await tupleWriter?.finish()
    client.driver.saveLog()
    client.driver.keeper?.place.close()
    await loop.stopAndWait()
    client.closeTransport()
    seat?.release()
    await finishLog()
  }

  /// The present neighbours.
  public var neighbours: [Neighbour] {
    client.driver.node.neighbours.map { neighbour in
      Neighbour(
        member: neighbour.member, address: neighbour.endpoint.text,
        roundTrip: .nanoseconds(Int64(clamping: neighbour.roundTrip)))
    }
  }

  /// The node's counters since the start.
  public var statistics: Statistics {
    let snapshots = client.driver.keeper?.writer.record ?? .init()
    return Statistics(
      core: client.driver.node.counters, transport: client.driver.transport.counters,
      unread: client.inbox.unreadCount &+ client.directInbox.unread, missed: client.missedCount,
      undecodable: client.inbox.types.failureCount,
      eventsLost: client.events.lostCount &+ client.transfers.lostCount
        &+ (client.log?.lostCount ?? 0),
      snapshotsWritten: snapshots.written,
      snapshotFailures: snapshots.failures, snapshotFailure: snapshots.lastFailure,
      tupleStore: client.driver.tupleKeeper?.record, logFailure: client.driver.keeper?.taken.logFailure)
  }

  /// Returns all later events: the lifecycle (which is `initialized` until the first of them), neighbours,
  /// members, gaps. Ends when the node has left, with `.lifecycle(.destroyed)`.
  ///
  /// A reader that falls 1,024 behind loses the oldest, which `Statistics.eventsLost` counts. It loses no gap: those
  /// of one origin merge.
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
  /// The messages that other members broadcast. Several loops share them: each message is delivered to one.
  /// Ends when the node leaves.
  ///
  /// Use ``allMessages-swift.property`` for a loop that must see every message. A message counts as handled when its reader asks for
  /// the next one.
  public nonisolated var messages: Messages { Messages(inbox: client.inbox) }

  /// Returns the typed messages of one kind that other members broadcast.
  public nonisolated func messages<Value: GossipMessage>(of _: Value.Type) -> TypedMessages<Value> {
    TypedMessages(inbox: client.inbox)
  }
}
