// A running agent: a node, its input and its output.
//
// Everything here runs on the console's thread, which may block in `write` while the output is not read. The
// agent then receives no more messages from the node, and the node applies backpressure to its neighbours.
// Standard input is read on another thread, which may block as well. The node's own thread never blocks.

import GrapevineControl
import Grapevine
import GrapevineCompression
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineRedis
import GrapevineSecurity
import GrapevineTransport
import Synchronization

/// One member of a cluster between standard input and standard output.
actor Agent {
  let options: AgentOptions
  /// Receives notifications of the agent's state.
  nonisolated let manager: ServiceManager
  /// The log for people.
  nonisolated let log: AgentLog
  let loop: EventLoop
  private(set) var node: GossipNode?
  /// Encrypts datagrams; nil for an agent that sends plain ones.
  private(set) var keys: ClusterKeys?
  /// The agent's own tags.
  private(set) var tags: AgentTags?
  /// The options as they were read last.
  var present: AgentOptions
  /// The node, for threads that must not wait for this one: a slow reader of the output may block it.
  nonisolated let reachable = Mutex<GossipNode?>(nil)
  var output: JSONWriter
  var isFlushPlanned = false
  private(set) var isEnding = false
  private(set) var hasJoined = false
  /// Whether the service manager was notified that the agent is ready.
  private(set) var isReady = false
  /// The latest reason why a contact refused this agent.
  var refusal: Notice?
  /// The member that was found to have this one's name.
  var nameHolder: Endpoint?
  /// Whether a write to standard output has failed for good.
  var isOutputClosed: Bool = false
  /// The state of a member for the service manager; nil before it has joined.
  private nonisolated let known = Mutex<String?>(nil)
  private nonisolated let parting = Mutex<Task<Farewell, Never>?>(nil)
  /// Whether a graceful shutdown has begun. The node leaves only after commands and queued messages.
  nonisolated var isStopping: Bool { parting.withLock { $0 != nil } }
  /// The URL that opens the web page, with its generated token; nil without a page.
  nonisolated let pageURL: Mutex<String?> = Mutex(nil)
  /// Whether the agent has a rate limit.
  nonisolated let isLimited: Mutex<Bool>
  nonisolated let reloads = ReloadCounts()
  /// Whether the node is leaving right now.
  nonisolated let isLeaving = Mutex<Bool>(false)
  /// Whether a signal or a command has asked the agent to end.
  private nonisolated let isStopWanted: Atomic<Bool> = Atomic(false)
  /// The control socket, which must be removed however the process exits.
  nonisolated let control = Mutex<ControlSocket?>(nil)
  /// The server for Redis clients; nil without `--redis`.
  nonisolated let redis: Mutex<AgentRedis?> = Mutex(nil)
  /// The clients that call or serve roles; nil without a control socket.
  nonisolated let roleRequests: Mutex<RoleRequests?> = Mutex(nil)
  private var readers: [Task<Void, Never>] = []
  /// The commands that run for events.
  nonisolated let handlers: Handlers
  /// The command that replies to requests; nil without `--answer`.
  private(set) var answerProgram: AnswerProgram?
  /// Readers of messages besides the output.
  private(set) var listeners: Listeners?

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  init(_ options: AgentOptions, _ manager: ServiceManager, on loop: EventLoop) {
    (self.options, present, self.manager) = (options, options, manager)
    log = AgentLog(options.logLevel)
    // An output that has failed fails again at the end of the line.
    output = JSONWriter { [log] in _ = Standard.tell($0) { log.complain($0) } }
    handlers = Handlers(data: options.node.dataDirectory) { [log] in log.complain($0) }
    isLimited = Mutex(options.node.core.sending != SendingRules())
    self.loop = loop
  }

  /// Creates the node, joins and starts reading and printing.
  func run() async {
    do {
      let setup: AgentSetup = try prepare()
      (keys, tags) = (setup.keys, setup.tags)
      let node: GossipNode = try await makeNode(setup.configuration)
      self.node = node
      reachable.withLock { $0 = node }
      let listeners = await Listeners(node, handlers, kept: keptTopics(of: node))
      self.listeners = listeners
      try await listeners.setTopics(options.topics)
      try await setHandlers(options)
      try await prepareRedis(node, password: setup.redisPassword)
      try await startControl(node, listeners, setup.tags)
      let path = control.withLock { $0?.path }
      write { [isJSON = options.isJSON] in Report.listening(node, control: path, isJSON, &$0) }
      try await startPage()
      printSnapshot(node.snapshotRecovery)
      printTuples(node, count: await node.tuples.count)
      let events: EventReader = node.eventReader(of: options.printsMembers ? .both : .events)
      let transfers = node.transferUpdates
      guard !isEnding else { return }
      // The preference keeps the tasks on this thread where they wait: no pool of threads is started for
      // them.
      readers = [
        Task(executorPreference: loop) { await self.printEvents(events) },
        readMessages(of: node),
        Task(executorPreference: loop) { await self.printDirect(node.directMessages) },
        Task(executorPreference: loop) { await self.printTransfers(transfers) },
        Task(executorPreference: loop) { await self.printNotices(node.notices) },
      ]
      try startAnswering(node)
      followInterface(node)
      watchKeyFile()
      try await shareMemory(of: node, with: listeners.backlog)
      let inquiries = InquiryAnswers(node: node, keys: keys, redis: redis.withLock { $0 }?.service)
      Task(executorPreference: node.executor) { await inquiries.answer() }
      let contacts = await contacts(of: node)
      let way = contacts.isEmpty ? "" : " through \(contacts.joined(separator: ", "))"
      manager.tell(.status("joining" + way))
      let doubts = Task { await tellObstacle(node) }
      defer { doubts.cancel() }
      let joined = BackPressure()
      let isChild: Bool = options.exitsAtEnd && AgentInput.isPipe
      if isChild { try startInput(node, sendingAfter: joined) }
      await listeners.resubscribe()
      try await node.join(contacts)
      hasJoined = true
      if let fault = DirectoryCluster(options)?.record() {
        log.complain("the cluster's name could not be saved: \(fault)")
      }
      await startRedis()
      Task { await tellReadiness(of: node) }
      listeners.didJoin()
      joined.finish()
      if !isChild { try startInput(node, sendingAfter: joined) }
    } catch JoinError.hasLeft {
      // A signal arrived before joining began.
      await end(ExitCode.success)
    } catch {
      guard !isEnding else { return }
      let reason = Terminal.printable(await reason(of: error))
      log.write(.error, reason)
      manager.tell(.status(reason))
      await end(exitCode(of: error))
    }
  }

  private func keptTopics(of node: GossipNode) -> KeptTopics? {
    options.node.dataDirectory.map {
      KeptTopics(directory: $0, executor: node.executor) { [log, loop] text in
        Task(executorPreference: loop) { log.complain(text) }
      }
    }
  }

  /// Keeps the backlog and the kept messages within the agent's memory.
  private func shareMemory(of node: GossipNode, with backlog: ReaderBacklog) async throws {
    let service: RedisService? = redis.withLock { $0 }?.service
    await node.lendMemory(to: BacklogMemory(backlog: backlog, limit: options.memory?.limit, redis: service))
    try MemoryWatch(groups: options.memory?.groups ?? []).start(for: node, backlog) { [log, loop] text in
      Task(executorPreference: loop) { log.complain(text) }
    }
  }

  /// Ends an agent whose input has ended while it joins.
  private func abandonJoin() async {
    let cause: String = await reason(of: JoinError.noContactAnswered(options.contacts))
    guard !isEnding else { return }
    log.write(.error, "standard input ended before the agent joined: " + Terminal.printable(cause))
    await end(ExitCode.failure)
  }

  /// Prepares the data directory, and meets the conditions of a start.
  private func prepare() throws -> AgentSetup {
    try options.prepareData()
    if let directory = options.node.dataDirectory {
      BlankFiles.remove(in: directory).forEach(log.complain)
    }
    if let own = options.memory?.limit, let group = AgentMemory.ofControlGroup()?.limit, group < own {
      log.complain(
        "--memory is \(own) bytes, but the cgroup allows only \(group): lower or omit it")
    }
    var setup = AgentSetup(options, isTrial: false)
    for condition in AgentSetup.Condition.allCases { try setup.meet(condition) }
    guard let policy = setup.keys?.policy else { return setup }
    try options.keptPolicy.write(policy)
    if policy.acceptsPlain {
      log.complain(
        "this agent accepts unencrypted datagrams (\(policy.name)), so hosts without a key can join: "
          + "continue with 'grapevine keys policy' up to require-sealed")
    }
    return setup
  }

  private func makeNode(_ configuration: GossipNode.Configuration) async throws -> GossipNode {
    await ReturningSockets(of: options).wait()
    let node = try await GossipNode(configuration)
    // The node has the directory's lock now.
    if let directory = configuration.dataDirectory {
      SharedFiles.removeLeftovers(in: directory, olderThan: 0)
    }
    return node
  }

  /// Returns the contacts without the agent itself. A silent name server does not block this: joining retries
  /// the lookup.
  private func contacts(of node: GossipNode) async -> [String] {
    let (contacts, own) = (options.contacts, node.localEndpoint)
    let others = await blocking("grapevine-names", atMost: .seconds(2)) {
      InterfaceAddress.others(among: contacts, than: own)
    }
    if others?.isEmpty == true, !contacts.isEmpty {
      log.write(
        .info, "the only seed is this agent itself, so it bootstraps a new cluster or rejoins its saved one")
    }
    return others ?? contacts
  }

  /// Reports why no contact answers, while the agent keeps retrying.
  private func tellObstacle(_ node: GossipNode) async {
    guard options.node.core.joinTimeout > JoinDiagnosis.delay else { return }
    try? await Task.sleep(for: JoinDiagnosis.delay)
    let contacts = await node.contactLabels
    guard !Task.isCancelled, !hasJoined, refusal == nil,
      let obstacle = await JoinObstacle.found(by: node, at: contacts)
    else { return }
    log.complain(JoinDiagnosis.text(obstacle, at: contacts) + wayToServeAlone)
  }

  /// Returns why the agent exits, including a cause that only this machine or a contact knows.
  private func reason(of error: any Error) async -> String {
    if let exposure = error as? NetworkExposure { return exposure.text(keyOption: "--keys") }
    guard case JoinError.noContactAnswered(let contacts, _) = error else {
      return InterfaceAddress.text(of: error)
    }
    if let refusal { return text(of: refusal) }
    guard let node, let obstacle = await JoinObstacle.found(by: node, at: contacts) else {
      return "\(error)" + wayToServeAlone
    }
    return "no seed responded (\(contacts.joined(separator: ", "))): \(obstacle)" + wayToServeAlone
  }

  /// The advice for an agent that has stored tuples, and would not serve them without its contacts.
  private var wayToServeAlone: String {
    guard options.node.core.servesAloneAfter == nil, case .loaded? = node?.tupleRecovery else { return "" }
    return
      ". If the other members are gone permanently, --serve-alone-after lets this agent serve its stored tuples"
  }

  /// Returns why a contact refused this agent, with the key's name for comparison.
  private func text(of refusal: Notice) -> String {
    guard refusal.kind == .otherKeys, let key = keys?.sealing else { return refusal.description }
    return "\(refusal.description); this agent's key is \(key)"
  }

  /// Returns the exit code for an error. A service is restarted unless it is `ExitCode.usage`.
  nonisolated func exitCode(of error: any Error) -> Int32 {
    error is NetworkExposure || options.isFromFile && Self.isLasting(error)
      ? ExitCode.usage : ExitCode.failure
  }

  /// Whether a restart would fail in the same way until somebody changes something, so that a service need
  /// not retry. A network, a contact or room on the disk may become available by itself. A contact's refusal may be fixed on
  /// the contact's side.
  private static func isLasting(_ error: any Error) -> Bool {
    switch error {
    case let error as SecurityError: error.reason != .memory
    // The other member has answered, so it is alive; each restart would disturb it.
    case JoinError.nameTaken, AddressError.loopback: true
    case let error as SnapshotError:
      if case .unusable(_, _, let number) = error {
        [EACCES, EPERM, EROFS].contains(number)
      } else {
        true
      }
    case let error as TupleStoreError:
      [.notPermitted, .foreign, .newerVersion, .inUse].contains(error.reason)
    case let error as TransportError:
      switch error {
      case .addressInUse, .notPermitted, .directoryUnusable: true
      default: false
      }
    case let error as ControlFailure: error.reason != ControlFailure.networkMissing
    case is SnapshotVersionError, is ConfigurationError, is CompressionError: true
    default: false
    }
  }

  /// Sends a heartbeat to the service manager from the node's thread, so that a hung thread sends none.
  nonisolated func showLife() {
    let known = known.withLock { $0 }
    let state = known == nil ? ServiceManager.State.starting : .alive
    guard let node = reachable.withLock({ $0 }) else { return manager.tell(state) }
    Task(executorPreference: node.executor) { [manager] in
      manager.tell(state)
      // An agent that is bound to all addresses learns from others which one they use.
      guard let known, case let text = await self.presence(of: node), text != known else { return }
      manager.tell(.status(text))
    }
  }

  /// Notifies the service manager once the node is ready. Until then, `showLife` extends the start timeout.
  private func tellReadiness(of node: GossipNode) async {
    guard await node.waitUntilReady() else { return }
    handlers.didBecomeReady()
    for name in options.roles {
      do { try await node.role(name).offerOrDefer(.ofAgent, store: nil) } catch {
        log.write(.error, "the role \(quoted(name)) is not offered: \(error)")
      }
    }
    isReady = true
    manager.tell(.ready, .status(await presence(of: node)))
  }

  /// Returns the status for the service manager, with the address that `grapevine members` lists.
  nonisolated private func presence(of node: GossipNode) async -> String {
    let endpoint = await node.members.own?.endpoint ?? node.localEndpoint
    let isEverywhere = endpoint.ipv4 == 0 || endpoint.high | endpoint.low == 0
    let text = "a member at " + (isEverywhere ? "port \(endpoint.port)" : endpoint.text)
    known.withLock { $0 = text }
    return text
  }

  /// The timeout for a rate-limited agent to hand over its messages before it leaves. Chosen here: service
  /// managers kill after 90 s (systemd-system.conf(5), DefaultTimeoutStopSec).
  nonisolated static var longestHandover: Duration { .seconds(60) }

  /// Starts leaving, even while the output is blocked.
  nonisolated func partNow() {
    isStopWanted.store(true, ordering: .relaxed)
    if let node = reachable.withLock({ $0 }) { _ = part(node) }
  }

  /// Returns when the node has left.
  func leave() async { if let node = reachable.withLock({ $0 }) { _ = await part(node).value } }

  /// Waits for running requests and commands, sends the messages queued by rate limits, and leaves. Later calls wait for
  /// the first.
  nonisolated func part(_ node: GossipNode) -> Task<Farewell, Never> {
    parting.withLock { task in
      if let task { return task }
      let new = Task(executorPreference: node.executor) { [log, handlers] in
        await self.roleRequests.withLock { $0 }?.drain()
        await self.redis.withLock { $0 }?.service.stop()
        await node.flushBroadcasts()
        await handlers.stop()
        var farewell = Farewell()
        farewell.isHandedOver = await AgentInput.waitForLimits(of: node, longest: Self.longestHandover)
        if !farewell.isHandedOver { farewell.warnings.append(LeaveWarning.lackOfMessages) }
        if let loss = await Self.loss(with: node) { farewell.warnings.append(loss) }
        farewell.warnings.forEach(log.complain)
        self.isLeaving.withLock { $0 = true }
        await farewell.leave(node)
        self.isLeaving.withLock { $0 = false }
        return farewell
      }
      task = new
      return new
    }
  }

  /// Returns a warning if tuples are lost with a node: it has no neighbour and no store.
  nonisolated private static func loss(with node: GossipNode) async -> String? {
    let count = await node.tuplesAtRisk
    guard count > 0 else { return nil }
    return
      "this agent has no neighbour and no store, so its \(counted(count, "tuple")) may be lost when "
      + "it exits: start it with --data to persist tuples"
  }

  /// Leaves the cluster, prints the remaining output and ends the process; only the first call counts.
  ///
  /// - Parameters:
  ///   - wanted: The exit code; nil starts the program again in this process, as a new run.
  ///   - lossCode: The exit code instead when messages may be lost.
  func end(_ wanted: Int32?, lossCode: Int32? = nil) async {
    guard !isEnding else { return }
    isEnding = true
    var code: Int32 = wanted ?? ExitCode.failure
    if let node {
      if await part(node).value.mayHaveLostMessages { code = lossCode ?? code }
      for reader in readers { await reader.value }
      await listeners?.drain()
      for report in await handlers.finish() { tell(report) }
      if code == ExitCode.success, let failure = nameFailure {
        // The conflict was detected only while leaving.
        log.write(.error, "\(failure)")
        code = exitCode(of: failure)
      }
      let statistics = await node.statistics
      statistics.diskFailures.forEach(log.complain)
      if options.isJSON { statistics.logFailure?.write(to: &output) }
      if options.isJSON { Report.counters(statistics, &output) }
    }
    flush()
    removeSockets()
    if wanted == nil, !isStopWanted.load(ordering: .relaxed) {
      log.write(.error, manager.restartProgram())
    }
    _exit(Standard.exitCode(code))
  }

  /// Removes the control socket, and the node's own if that is one, even while the output is blocked.
  nonisolated func removeSockets() {
    removeControl()
    redis.withLock { $0 }?.socket?.remove()
    reachable.withLock { $0 }?.releaseSeat()
  }

  /// Starts answering questions with the output of a command, if the user configured one.
  private func startAnswering(_ node: GossipNode) throws {
    guard let command = options.answerCommand else { return }
    let answering = try EventLoop(name: "answers")
    let program: AnswerProgram = AnswerProgram(
      command: command, limit: min(options.answerLimit ?? AnswerProgram.outputLimit, node.inputLimit),
      present.handlerLimits, log: log, on: answering)
    answerProgram = program
    Task(executorPreference: answering) { await program.answerQuestions(of: node) }
  }

  private func startInput(_ node: GossipNode, sendingAfter joined: BackPressure) throws {
    let input = try EventLoop(name: "input")
    let (agent, options) = (self, options)
    Task(executorPreference: input) {
      await AgentInput.broadcastLines(into: node, of: agent, options, after: joined)
      guard options.exitsAtEnd else { return }
      // Chosen here: a contact that runs answers within two seconds, so the exit code still reports the join.
      for _ in 0..<200 where !joined.isFinished { await Task.pause(for: .milliseconds(10)) }
      guard await node.lifecycle == .connected || joined.isFinished else { return await agent.abandonJoin() }
      await AgentInput.waitForLimits(of: node)
      await agent.end(ExitCode.success, lossCode: ExitCode.failure)
    }
  }
}
