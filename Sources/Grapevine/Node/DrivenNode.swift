// The node for programs that own their loop.

import GrapevineCore
import GrapevineTransport

/// A member of a gossip cluster without a thread: the caller receives, sends and ticks.
///
/// The loop of a caller: wait until `fileDescriptor` is readable or the time that `tick` returned has
/// passed; then `receive`, `tick`, `send`. Not for use by two threads at once. Nothing happens between calls.
///
/// Freeing it closes the socket without notifying neighbours. To leave gracefully, call `leave` and continue
/// the loop until `lifecycle` is `disconnected`.
///
/// ## Topics
///
/// ### Questions and outcomes
///
/// - ``AskedQuestion``
/// - ``DirectOutcome``
/// - ``DirectKind``
public final class DrivenNode {
  let driver: NodeDriver
  private var isReporting = false
  /// Called by `receive` for every delivered message; its bytes are valid during the call.
  public var onMessage: ((MemberID, UInt64, DeliveryLevel, UnsafeRawBufferPointer) -> Void)?
  /// Called by `receive` and `tick` for every delivered message that has a topic, which is the first
  /// argument. While this is nil, `onMessage` is called instead.
  public var onTopicMessage: ((String, MemberID, UInt64, UnsafeRawBufferPointer) -> Void)?
  /// Called by `receive` and `tick` for every event. By default, warnings such as lost messages go to standard error.
  public var onEvent: ((Event) -> Void)? = { $0.logEntry.printIfWarning() }
  /// Called by `receive` and `tick`, after `onEvent`, for every change of a member.
  public var onMember: ((MemberEvent) -> Void)?
  /// Called for every change of a tuple, by `receive`, `tick`, `publish` and `removeTuple`. When a callback writes a
  /// tuple, the next of these calls reports it.
  public var onTupleChange: ((TupleChange) -> Void)? {
    didSet { driver.wantChanges(onTupleChange != nil) }
  }

  /// Called by `receive` and `tick` for every message, question and answer that a member sends to this one;
  /// the bytes are valid during the call.
  public var onDirect: ((DirectBuffer.Record, UnsafeRawBufferPointer) -> Void)?
  /// Called by `receive` and `tick` with the outcomes of this node's direct messages and questions.
  public var onOutcome: ((DirectOutcome) -> Void)?
  /// Called by `receive`, `tick` and `broadcast` for every update of a message that exceeds a datagram; see
  /// `GossipNode.transfers`.
  public var onTransfer: ((TransferUpdate) -> Void)? {
    didSet { driver.effects.reportsLongMessages = onTransfer != nil }
  }
  /// Called by `receive` and `tick` with notices for people, such as a clock that is wrong. By default, they go to
  /// standard error.
  public var onNotice: ((Notice) -> Void)? = { $0.logEntry.printIfWarning() }

  /// Creates a node bound to a UDP address; it is not a member yet.
  ///
  /// - Parameters:
  ///   - bind: `host:port` or a multiaddress; port 0 picks a free port. An address that other machines can reach
  ///     requires keys in `layer`, or `configuration.isInsecure`.
  ///   - advertise: The address others reach this node at, where it differs from the bound one; port 0 stands for
  ///     the bound port.
  ///   - configuration: The limits and times of the protocol.
  ///   - dataDirectory: The directory that keeps the members over a restart; see `GossipNode.Configuration`.
  ///   - layer: A layer that changes every datagram on its way, such as encryption; see `GossipNode.Configuration`.
  ///   - signer: The signer of the node's statements about itself; see `GossipNode.Configuration`.
  /// - Throws: `TransportError` when the address cannot be used, `AddressError` when others cannot reach the node at
  ///   the one to advertise, `ConfigurationError` when a limit is invalid, `SnapshotError` when the data directory
  ///   cannot be used.
  public convenience init(
    bind: String, advertise: String? = nil, configuration: Configuration = .init(),
    dataDirectory: String? = nil, layer: (any DatagramLayer)? = nil, signer: (any FactAuthority)? = nil
  ) throws {
    let socket = try UDPTransport(bind: bind)
    let transport = try layer?.wrap(socket) ?? socket
    let advertised = try advertise.map { try Endpoint.advertised($0, bound: transport.localEndpoint) }
    var configuration: Configuration = configuration
    configuration.awaitFormerMembers(at: bind)
    try self.init(
      transport: transport, advertised: advertised, configuration: configuration,
      dataDirectory: dataDirectory, signer: signer)
  }

  /// Creates a node on any transport.
  ///
  /// - Parameters:
  ///   - transport: The carrier of its datagrams.
  ///   - advertised: Where others reach this node, where that differs from `transport.localEndpoint`.
  ///   - configuration: The limits and times of the protocol.
  ///   - dataDirectory: The directory that keeps the members over a restart; see `GossipNode.Configuration`.
  ///   - signer: The signer of the node's statements about itself; see `GossipNode.Configuration`.
  /// - Throws: `ConfigurationError` when a limit is invalid, `SnapshotError` when the data directory cannot be used.
  public init(
    transport: any DatagramTransport, advertised: Endpoint? = nil, configuration: Configuration = .init(),
    dataDirectory: String? = nil, signer: (any FactAuthority)? = nil
  ) throws {
    try NetworkExposure.check(transport, advertised: advertised, configuration)
    let keeper = try SnapshotKeeper(directory: dataDirectory, for: configuration)
    driver = try NodeDriver(
      configuration: configuration, transport: transport, advertised: advertised, keeper: keeper,
      signer: signer)
  }

  /// The identity of this run of the node.
  public var identity: MemberID { driver.node.identity }
  /// Where the node is bound; the port is the real one.
  public var localEndpoint: Endpoint { driver.transport.localEndpoint }
  /// The descriptor to wait on for reading.
  public var fileDescriptor: Int32 { driver.transport.fileDescriptor }
  /// The node's lifecycle state.
  public var lifecycle: Lifecycle { driver.node.lifecycle }

  /// Whether the node is a member, and has the members and the tuples that its cluster had when it joined.
  public var isReady: Bool { driver.node.isReady }
  /// The core's counters since the start.
  public var counters: Counters { driver.node.counters }
  /// The transport's counters since the start.
  public var transportCounters: TransportCounters { driver.transport.counters }
  /// The number of neighbours.
  public var neighbourCount: Int { driver.node.neighbourCount }
  /// The longest payload of a message that travels in a datagram, in bytes; longer ones travel as fragments.
  public var payloadLimit: Int { driver.node.configuration.payloadLimit }
  /// The longest payload of a message, in bytes.
  public var largeLimit: Int { driver.node.configuration.transfers?.limit ?? payloadLimit }
  /// The longest payload of a message with a topic or an order, and the topic together, that travels in a datagram, in
  /// bytes.
  public var orderedPayloadLimit: Int {
    driver.node.configuration.orderedPayloadLimit(topicLength: 0)
  }

  /// How reading the members of an earlier run from the data directory ended.
  public var snapshotRecovery: SnapshotRecovery { driver.keeper?.recovery ?? .none }
  /// Times that the members could not be written to the data directory; each is retried.
  public var snapshotFailures: UInt64 { driver.keeper?.writer.record.failures ?? 0 }
  /// The reason of the latest such failure; nil when the last write did not fail.
  public var snapshotFailure: String? { driver.keeper?.writer.record.lastFailure }

  /// All known members, sorted by name or address text. This includes this node, and remembered members that
  /// have failed or left.
  public var members: [Member] { Member.sorted(driver.node.members) }
  /// The number of members in each status; cheaper than `members`.
  public var memberCounts: MemberCounts { driver.node.memberCounts }
  /// This node as a member; nil while it does not know its own address.
  public var ownMember: Member? { driver.ownMember }
  /// Lifeguard's local health multiplier, which measures how much this node doubts itself: from 0 (healthy)
  /// to 8.
  public var localHealth: Int { driver.node.localHealth }

  /// Returns the member with an id; nil when it is not known.
  public func member(_ id: StableID) -> Member? { driver.node.member(id) }

  /// Returns the member with a name, or at an address written as `host:port` with a numeric host; nil when
  /// none is known. Of several at one address, it returns the living one.
  public func member(named text: String) -> Member? { driver.member(named: text) }

  /// Replaces all tags of this node.
  ///
  /// - Throws: `MemberDataError` when they exceed `Member.tagLimit` bytes; then nothing changed.
  public func setTags(_ tags: [String: String]) throws(MemberDataError) {
    try driver.setTags(tags)
    report()
  }

  /// Joins through whichever of `contacts` answers first; with none, founds a cluster, or returns to the members in
  /// the data directory as `GossipNode.join` does. The outcome is an event.
  public func join(_ contacts: [Endpoint]) {
    driver.join(contacts)
    report()
  }

  /// Leaves after handing over what neighbours lack; `lifecycle` becomes `disconnected` within
  /// `leaveTimeout`, or later while they keep receiving. With a data directory, the call that reports this waits
  /// until the members are on the disk.
  public func leave() {
    driver.leave()
    report()
  }

  /// Ends the node without notifying others. Nothing is sent or delivered afterwards. To leave gracefully,
  /// call `leave` first and wait until the node is disconnected.
  public func destroy() {
    driver.destroy()
    report()
  }

  /// Receives one batch of datagrams and delivers their messages. Does nothing when called from a callback.
  ///
  /// - Returns: The number of datagrams received; 0 when none was available.
  @discardableResult
  public func receive() -> Int {
    guard !isReporting else { return 0 }
    let count = driver.receive()
    report()
    return count
  }

  /// Queues a message for all members or for a topic; the next `send` sends it. A message that exceeds a
  /// datagram is sent by that and later calls of `send`, always at the reliable level. `onTransfer` follows it, and
  /// `cancelTransfer` cancels it.
  ///
  /// - Parameters:
  ///   - payload: Up to `largeLimit` bytes.
  ///   - topic: Up to 255 bytes of UTF-8; none for a message to all members.
  ///   - order: Its order relative to other ordered messages; per-sender order by default. Only the reliable
  ///     level supports orders other than `.unordered`.
  ///   - level: The delivery guarantee: `.reliable` messages are repaired when they are lost.
  /// - Returns: Its sequence number.
  /// - Throws: `BroadcastError`; with `wouldBlock`, receive and send before retrying.
  @discardableResult
  public func broadcast(
    _ payload: UnsafeRawBufferPointer, topic: String = "", order: MessageOrder = .fifo,
    level: DeliveryLevel = .reliable
  ) throws(BroadcastError) -> UInt64 {
    try Array(topic.utf8).withRawBytes { topic throws(BroadcastError) in
      try driver.broadcast(
        payload, Outbox.Handling(level: level, order: order, topic: topic), now: MonotonicClock.now())
    }
  }

  /// Queues a message at a delivery level, in per-sender order if the level is `.reliable`. Best-effort messages
  /// are unordered. See ``broadcast(_:topic:order:level:)``.
  @discardableResult
  public func broadcast(_ payload: UnsafeRawBufferPointer, topic: String = "", level: DeliveryLevel)
    throws(BroadcastError) -> UInt64
  {
    try broadcast(payload, topic: topic, order: level.defaultOrder, level: level)
  }

  /// Cancels a large message. This node's own is cancelled wherever it is incomplete; another member's only
  /// here. Members that receive all of it before the withdrawal deliver it.
  ///
  /// - Returns: False when it is complete or not known, or when it is in the log and that has no room for its withdrawal.
  @discardableResult
  public func cancelTransfer(_ id: TransferID) -> Bool {
    defer { report() }
    return driver.cancelTransfer(id)
  }

  /// Sends all datagrams that are due.
  ///
  /// - Returns: False when the socket's buffer is full: wait until it is writable and send again.
  @discardableResult
  public func send() -> Bool { driver.send(now: MonotonicClock.now()) }

  /// Does the work that is due, such as retries, keepalives and repair.
  ///
  /// - Returns: The time until the next call is due; nil when the node only waits for input.
  @discardableResult
  public func tick() -> Duration? {
    _ = driver.advance()
    report()
    let deadline = driver.nextDeadline
    guard deadline != .never else { return nil }
    return .nanoseconds(Int64(clamping: deadline.since(MonotonicClock.now())))
  }

  /// Reports to the callbacks. A call from within a callback reports nothing itself: the outer one continues.
  private func report() {
    guard !isReporting else { return }
    isReporting = true
    defer { isReporting = false }
    // A callback that calls `tick` or `cancelTransfer` can release further messages.
    var (index, marked): (Int, Int) = (0, 0)
    while index < driver.effects.deliveries.count {
      defer { index += 1 }
      if index == marked {
        driver.willHandOver()
        marked = driver.effects.deliveries.count
      }
      let record = driver.effects.deliveries.record(index)
      if record.topicLength > 0, let onTopicMessage {
        let topic = String(decoding: driver.effects.deliveries.topic(index), as: UTF8.self)
        onTopicMessage(topic, record.origin, record.sequence, driver.effects.deliveries.payload(index))
      } else {
        onMessage?(record.origin, record.sequence, record.level, driver.effects.deliveries.payload(index))
      }
    }
    if index > 0 { driver.effects.removeDeliveries() }
    let events = driver.takeEvents()
    if driver.node.lifecycle == .disconnected, events.contains(.lifecycle(.disconnected)),
      let last = driver.lastSnapshot()
    {
      driver.keeper?.writer.writeNow(last)
      if let messages = driver.lastMessages() { driver.keeper?.taken.writer.writeNow(messages) }
      driver.saveLog()
      if let notice = driver.keeper?.taken.logFailure { driver.effects.add(notice) }
    }
    for event in events {
      let memberEvent = onMember == nil ? nil : driver.memberEvent(of: event)
      onEvent?(event)
      if let memberEvent { onMember?(memberEvent) }
    }
    for update in driver.takeTransferUpdates() { onTransfer?(update) }
    for notice in driver.takeNotices() { onNotice?(notice) }
    reportTuples()
    reportDirect()
  }

  private func reportDirect() {
    for index in 0..<driver.effects.direct.count {
      onDirect?(driver.effects.direct.record(index), driver.effects.direct.payload(index))
    }
    driver.effects.removeDirect()
    let outcomes = driver.effects.outcomes
    driver.effects.removeOutcomes()
    for outcome in outcomes { onOutcome?(outcome) }
  }

  /// Carries out a command, and reports its effects.
  func command<Result>(
    _ body: (inout Node, Instant) throws(DirectError) -> Result
  ) throws(DirectError) -> Result {
    let result = try body(&driver.node, MonotonicClock.now())
    report()
    return result
  }

  private func reportTuples() {
    guard driver.effects.changes.count > 0 else { return }
    // Collected first: a callback may write, which changes the buffer.
    var changes: [TupleChange] = []
    driver.takeChanges { _, make in changes.append(make()) }
    guard let onTupleChange else { return }
    for change in changes { onTupleChange(change) }
  }
}

// Tuples.
extension DrivenNode {
  /// Writes a tuple. It applies locally at once, and the next `send` sends it; see `Tuples.publish`.
  ///
  /// - Returns: The version written.
  /// - Throws: `TupleError`, and nothing changed. With `wouldBlock`, receive and send before retrying. A condition
  ///   throws `notReady` until `isReady` is true.
  @discardableResult
  public func publish(
    _ key: TupleKey, _ value: [UInt8], lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil
  ) throws(TupleError) -> TupleVersion {
    if condition != nil { try requireWholeMap() }
    let version = try driver.publish(value, at: key, lifetime: lifetime, if: condition)
    report()
    return version
  }

  /// Removes a tuple.
  ///
  /// - Returns: The version of the removal; nil when this node knows no such tuple, and nothing was removed.
  /// - Throws: `TupleError`, and nothing changed; with `wouldBlock`, receive and send before retrying.
  @discardableResult
  public func removeTuple(
    _ key: TupleKey, if condition: TupleCondition? = nil
  ) throws(TupleError) -> TupleVersion? {
    if condition != nil || tuple(key) == nil { try requireWholeMap() }
    let version = try driver.removeTuple(key, if: condition)
    report()
    return version
  }

  private func requireWholeMap() throws(TupleError) {
    guard isReady || lifecycle == .leaving || lifecycle == .destroyed else { throw .notReady }
  }

  /// Returns the tuple of a key, as far as this node knows; nil when there is none. Until `isReady` is true, the
  /// cluster's tuples may still be missing.
  public func tuple(_ key: TupleKey) -> Tuple? { driver.tuple(at: key) }

  /// Returns the tuples with keys that begin with `prefix`, in order of their keys; all of them by default.
  public func tuples(prefix: TupleKey = "") -> [Tuple] { driver.node.tuples(prefix: prefix.bytes) }

  /// The number of tuples that this node knows.
  public var tupleCount: Int { driver.node.tupleCount }
}
