// The options of an agent: the node's configuration made from them, and the combinations that are refused.

import GrapevineControl
import Grapevine
import GrapevineCompression
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineSecurity
import GrapevineStore
import GrapevineTransport

/// The options of an agent, read and checked.
struct AgentOptions: Sendable {
  var node: GossipNode.Configuration
  var contacts: [String]
  var level: DeliveryLevel
  var order: MessageOrder
  /// The topics that the agent subscribes to.
  var topics: [String]
  var exitsAtEnd: Bool
  var isJSON: Bool
  var printsMembers: Bool
  /// Whether messages are printed.
  var printsDeliveries: Bool
  var control: Control
  /// The group whose users may use the control socket too; nil for none.
  var admittedGroup: AdmittedGroup?
  /// Where the web page is, and the file of its secret; nil without.
  var webAddress: PageAddress?
  var webTokenFile: String?
  /// Whether `webAddress` serves metrics and probes, but no page.
  var isMetricsOnly: Bool = false
  /// Where Redis clients connect; nil when none do.
  var redis: RedisOptions?
  /// The interface of `--bind`, whose address the agent follows; nil for a fixed address.
  var interface: String?
  /// The command that answers questions; nil when none does.
  var answerCommand: String?
  /// The longest answer of that command; nil for a datagram, which askers of all releases accept.
  var answerLimit: Int?
  /// The roles that the agent offers once it is ready.
  var roles: [String] = []
  /// The file of the keys that seal; nil when nothing is sealed.
  var keyFile: String?
  /// The file of the identity that signs the agent's statements about itself; nil without signatures.
  var identityFile: String?
  /// Whether large messages and tuples are compressed.
  var compresses: Bool
  /// Whether plain datagrams are sent and accepted beside encrypted ones.
  var policy = PlaintextPolicy.sealedOnly
  var logLevel: LogLevel
  /// The commands that are run for events.
  var handlers: [HandlerOption] = []
  var handlerLimits: HandlerLimits
  /// Whether some options are from a file. Then all permanent errors exit with 64, whichever file causes
  /// them.
  var isFromFile: Bool { given["--config"]?.isEmpty == false }
  /// The limit of the agent's memory; nil without one.
  let memory: AgentMemory?
  /// The raw values of all options, to detect changes on reload.
  private(set) var given: [String: [String]] = [:]

  /// The location of the control socket.
  enum Control: Equatable {
    /// No control socket.
    case none
    /// The default path, where `grapevine members` looks, if it is usable.
    case standard
    /// At this socket.
    case path(String)
  }

  /// - Parameter group: The limit of the control group in which the agent will run; nil for that of this process.
  init(_ arguments: Arguments, within group: AgentMemory? = nil) throws(UsageError) {
    try Self.checkDialect(arguments)
    var core = Configuration()
    Self.setJoining(of: &core, arguments)
    try Self.setOverlay(of: &core, arguments)
    core.broadcast = Self.broadcast(arguments)
    core.deliversHistory = arguments.text("--history") != "skip"
    core.savesLog = !arguments.has("--no-saved-log")
    core.fanout = arguments.integer("--fanout")
    core.prefersNear = try Self.hasRegion(arguments)
    core.membership = try Self.membership(arguments)
    core.tuples = try Self.tuples(arguments)
    memory = Self.limitMemory(of: &core, arguments, group)
    if arguments.has("--leave-slow-after") { core.slowMemberLimit = arguments.time("--leave-slow-after") }
    core.datagramLimit = arguments.integer("--datagram-size")
    (core.sending.rate, core.sending.linkRate) = (
      arguments.rate("--rate-limit"), arguments.rate("--link-rate-limit")
    )
    if arguments.text("--coordinates") == "off" { core.coordinates = nil }
    if arguments.text("--coordinates") == "fast" { core.coordinates = .fast }
    topics = arguments.list("--topic")
    for topic in topics {
      if let fault = DirectWords.fault(ofTopic: topic) {
        throw AgentCommand.table.failure("--topic \(fault)")
      }
    }
    for handler in arguments.list("--on") { handlers.append(try HandlerOption(handler)) }
    handlerLimits = HandlerLimits(arguments)
    logLevel = LogLevel(name: arguments.text("--log-level")) ?? .info
    // The highest valid limit. After a restart, the topics of earlier listeners must leave room for new listeners.
    core.order.topics = 65_536
    node = Self.configuration(core, arguments)
    interface = InterfaceAddress.interface(in: arguments.text("--bind"))
    node.injectedLoss = arguments.real("--loss")
    // A demo sets this for its own agents, which then accept requests to simulate a partition.
    if ControlPlace.variable(PlaygroundMode.variable) != nil { node.cut = NetworkCut() }
    Self.setTransport(of: &node, arguments)
    contacts = arguments.list("--join")
    level = arguments.text("--level") == "reliable" ? .reliable : .bestEffort
    order = level == .reliable ? DirectWords.order(named: arguments.text("--order")) ?? .fifo : .unordered
    exitsAtEnd = arguments.has("--exit-at-end")
    isJSON = arguments.has("--json")
    compresses = arguments.has("--compress")
    (printsMembers, printsDeliveries) = (
      !arguments.has("--no-member-events"), !arguments.has("--no-deliveries")
    )
    answerCommand = arguments.has("--answer") ? arguments.text("--answer") : nil
    answerLimit = arguments.has("--answer-limit") ? arguments.integer("--answer-limit") : nil
    roles = arguments.list("--offer")
    switch arguments.text("--control") {
    case "": control = .standard
    case "none": control = .none
    case let path: control = .path(path)
    }
    try readWeb(arguments)
    redis = try RedisOptions(arguments)
    try keepData(arguments)
    try readSealing(arguments)
    try Self.check("--bind", node.bind)
    try checkKind(arguments)
    if arguments.has("--advertise") {
      node.advertise = arguments.text("--advertise")
      try Self.check("--advertise", arguments.text("--advertise"))
    }
    try checkControl()
    try admitGroup(arguments)
    try checkAddresses(arguments)
    for option in AgentCommand.table.options { given[option.name] = arguments.list(option.name) }
  }

  private static func configuration(_ core: Configuration, _ arguments: Arguments) -> GossipNode.Configuration
  {
    var node = GossipNode.Configuration(core: core)
    // The agent has its own log, and tells each client whether it is ready.
    (node.logger, node.waitsUntilReady, node.isInsecure) = (nil, false, arguments.isInsecure)
    if arguments.has("--bind") || arguments.has("--keys") {
      node.bind = InterfaceAddress.supported(InterfaceAddress.replaced(in: arguments.text("--bind")))
    }
    return node
  }

  /// Refuses invalid seeds, and network addresses without a key. A starting agent checks host names when it resolves them.
  private func checkAddresses(_ arguments: Arguments) throws(UsageError) {
    for contact in contacts { try Self.check("--join", contact) }
    guard keyFile == nil else { return }
    do {
      try node.checkKeyless(seeds: contacts, resolvesNames: arguments.has("--check"))
    } catch {
      throw AgentCommand.table.failure(error.text(keyOption: "--keys"))
    }
  }

  private func checkControl() throws(UsageError) {
    guard case .path(let path) = control else { return }
    do throws(ControlFailure) {
      try UnixSocket.check(path: path)
    } catch {
      throw AgentCommand.table.failure("--control: \(error)")
    }
  }

  private mutating func admitGroup(_ arguments: Arguments) throws(UsageError) {
    guard arguments.has("--admit-group") else { return }
    // Only the service can know its own directory, so a check of its settings assumes it.
    let isService: Bool = ControlPlace.standard == .system || arguments.has("--check")
    guard control != .none, control != .standard || isService || ControlPlace.among(node.bind) != nil else {
      throw AgentCommand.table.failure(
        "--admit-group needs a socket that the group can reach: add --control PATH, in a directory that the group can access"
      )
    }
    do throws(ControlFailure) {
      admittedGroup = try AdmittedGroup(arguments.text("--admit-group"))
    } catch {
      throw AgentCommand.table.failure("--admit-group: \(error)")
    }
  }

  private static func checkDialect(_ arguments: Arguments) throws(UsageError) {
    for (dialect, option) in DialectTuning.options where arguments.has(option.name) {
      let isOfScamp: Bool = DialectTuning.scampOptions.contains(option.name)
      if isOfScamp, arguments.text("--overlay") == "scamp" { continue }
      throw AgentCommand.table.failure(
        "\(option.name) requires --dialect \(dialect)" + (isOfScamp ? " or --overlay scamp" : ""))
    }
  }

  private static func setTransport(of node: inout GossipNode.Configuration, _ arguments: Arguments) {
    switch arguments.text("--transport") {
    case "tcp": node.transport = .tcp
    case "auto": node.transport = .udpOrTCP
    case "unix": node.transport = .unix
    default: break
    }
  }

  /// Sets which cluster the agent joins, and how long it waits. For `--other-cluster`, `-` stands for no name.
  private static func setJoining(of core: inout Configuration, _ arguments: Arguments) {
    core.clusterName = arguments.text("--cluster")
    let other: String = arguments.text("--other-cluster")
    if arguments.has("--other-cluster") { core.otherClusterName = other == "-" ? "" : other }
    core.joinTimeout = arguments.time("--join-timeout") ?? .seconds(Int64.max)
    if arguments.has("--serve-alone-after") {
      core.servesAloneAfter = .seconds(arguments.seconds("--serve-alone-after"))
    }
  }

  /// Sets the limits of large messages and of memory, and returns the latter.
  private static func limitMemory(of core: inout Configuration, _ arguments: Arguments, _ group: AgentMemory?)
    -> AgentMemory?
  {
    let length: Int = arguments.integer("--message-limit")
    core.transfers?.limit = length
    core.transfers?.memory = max(length, TransferRules().memory)
    var memory: AgentMemory? =
      arguments.has("--memory")
      ? AgentMemory(limit: arguments.integer("--memory")) : group ?? .ofControlGroup()
    memory?.hasRedis = arguments.has("--redis")
    AgentProfile(memory: memory?.limit, hasRedis: arguments.has("--redis")).apply(to: &core)
    if arguments.has("--keep") { core.keptBytes = arguments.integer("--keep") }
    return memory
  }

  /// Sets which members are neighbours, and how many.
  private static func setOverlay(of core: inout Configuration, _ arguments: Arguments) throws(UsageError) {
    switch arguments.text("--overlay") {
    case "scamp": core.overlay = .scamp(try DialectTuning.scampRules(arguments))
    case "full": core.overlay = .full
    default: break
    }
    if arguments.has("--view") {
      core.viewTarget = arguments.integer("--view")
      core.viewCapacity = core.viewTarget
    }
  }

  /// The maximum length of a region's name, in bytes. Chosen here: it counts towards a member's tags, and all
  /// members store it.
  private static let regionLimit = 64

  private static func hasRegion(_ arguments: Arguments) throws(UsageError) -> Bool {
    guard arguments.has("--region") else { return false }
    let region = arguments.text("--region")
    guard (1...regionLimit).contains(region.utf8.count) else {
      throw AgentCommand.table.failure(
        "--region has \(region.utf8.count) bytes; it must be a name of 1 to \(regionLimit)")
    }
    guard region == "auto" || region.lowercased() != "auto" else {
      throw AgentCommand.table.failure(
        "--region is \(quoted(region)); write auto to have it measured, or another name")
    }
    let isIgnored = arguments.text("--overlay") == "scamp" || broadcast(arguments) != .plumtree
    guard !isIgnored else {
      throw AgentCommand.table.failure(
        "--region needs --overlay hyparview or full, and --broadcast plumtree: remove --region, or use these settings"
      )
    }
    guard region != "auto" || arguments.text("--coordinates") != "off" else {
      throw AgentCommand.table.failure(
        "--region auto measures with coordinates: remove --coordinates off, or name the region")
    }
    return true
  }

  private mutating func readWeb(_ arguments: Arguments) throws(UsageError) {
    guard arguments.has("--http") else {
      guard let name = ["--http-token", "--metrics-only"].first(where: arguments.has) else { return }
      throw AgentCommand.table.failure("\(name) requires --http")
    }
    guard control != .none else {
      throw AgentCommand.table.failure("--http needs the control socket: remove --control none")
    }
    if arguments.has("--http-token") { webTokenFile = try Self.secret("--http-token", arguments) }
    webAddress = try AgentCommand.table.pageAddress(in: arguments)
    isMetricsOnly = arguments.has("--metrics-only")
  }

  private mutating func keepData(_ arguments: Arguments) throws(UsageError) {
    guard arguments.has("--data") else { return }
    let directory: String = arguments.text("--data")
    guard !directory.isEmpty else {
      throw AgentCommand.table.failure("--data is empty; it must be a directory")
    }
    node.dataDirectory = directory
    node.tupleStorage = SQLiteTupleStorage(path: directory + "/tuples.sqlite", fit: memory?.fit(node.core))
  }

  /// Returns the broadcast strategy.
  private static func broadcast(_ arguments: Arguments) -> BroadcastStrategy {
    let usual = arguments.has("--fanout") && !arguments.has("--broadcast") ? "eager" : "plumtree"
    return switch arguments.has("--broadcast") ? arguments.text("--broadcast") : usual {
    case "eager": .eager
    case "rumour": .rumour(RumourRules())
    default: .plumtree
    }
  }

  /// Reads the file of keys, and whether plain datagrams are sent and accepted.
  private mutating func readSealing(_ arguments: Arguments) throws(UsageError) {
    if arguments.has("--identity") {
      guard !arguments.text("--identity").isEmpty else {
        throw AgentCommand.table.failure(
          "--identity is empty; it must be a file that 'grapevine keygen --identity' created")
      }
      identityFile = try Self.secret("--identity", arguments)
      // The longest signed statement needs the least datagram for itself.
      let least = 512 + SealedFrame.overhead
      guard !arguments.has("--keys") || node.core.datagramLimit >= least else {
        throw AgentCommand.table.failure(
          "--datagram-size must be at least \(least) with --keys and --identity")
      }
    }
    guard arguments.has("--keys") else {
      guard !arguments.has("--plaintext") else {
        throw AgentCommand.table.failure(
          "--plaintext requires --keys: without keys, all traffic is unencrypted")
      }
      return
    }
    guard !arguments.text("--keys").isEmpty else {
      throw AgentCommand.table.failure("--keys is empty; it must be a file that 'grapevine keygen' created")
    }
    keyFile = try Self.secret("--keys", arguments)
    policy = PlaintextPolicy(name: arguments.text("--plaintext")) ?? .sealedOnly
  }

  /// Returns a file name, expanding the directory of systemd's credentials (systemd.exec(5),
  /// LoadCredential=). No shell expands variables in a settings file.
  static func secret(_ name: String, _ arguments: Arguments) throws(UsageError) -> String {
    let (text, variable) = (arguments.text(name), "CREDENTIALS_DIRECTORY")
    guard text.hasPrefix("$\(variable)/") else { return text }
    guard let directory = ControlPlace.variable(variable) else {
      // `AgentCheck` reports that only the service can read it.
      guard !arguments.has("--check") else { return text }
      throw AgentCommand.table.failure(
        "\(name) is \(quoted(text)), which only a service with LoadCredential= has: add that to its unit, or name a file"
      )
    }
    return directory + text.dropFirst(variable.count + 1)
  }

  /// Reads the keys of `--keys`; returns nil without that option.
  func readKeys() throws(SecurityError) -> ClusterKeys? {
    guard let keyFile else { return nil }
    return try ClusterKeys(file: keyFile, policy: policy)
  }

  var keptPolicy: KeptPolicy { KeptPolicy(given: policy, directory: node.dataDirectory) }

  /// Reads the identity of `--identity`; returns nil without that option.
  func readIdentity() throws(SecurityError) -> MemberSigner? {
    guard let identityFile else { return nil }
    return try MemberSigner(file: identityFile)
  }

  /// Returns the compression of `--compress`; nil without that option.
  func readCompression() throws(CompressionError) -> FrameCompression? {
    compresses ? try .zstd() : nil
  }

  /// Refuses a transport that does not fit the address to bind to.
  private func checkKind(_ arguments: Arguments) throws(UsageError) {
    let chosen = arguments.has("--transport") ? arguments.text("--transport") : nil
    guard UnixAddress.isWritten(node.bind) else {
      guard chosen != "unix" else {
        throw AgentCommand.table.failure("--transport unix needs a directory: --bind unix:DIRECTORY")
      }
      return
    }
    guard chosen == nil || chosen == "unix" else {
      throw AgentCommand.table.failure(
        "--bind \(node.bind) works only with --transport unix: remove one of the two options")
    }
    guard !arguments.has("--advertise") else {
      throw AgentCommand.table.failure(
        "--advertise does not apply to Unix sockets, where the agent's number is its address")
    }
  }

  /// Refuses texts that cannot be an address. Host names are looked up later.
  static func check(_ name: String, _ text: String) throws(UsageError) {
    do throws(AddressError) { try Endpoint.refuseOctal(text) } catch {
      throw AgentCommand.table.failure("\(name): \(error)")
    }
    do throws(AddressError) {
      // Members of the local network, and those that SRV records name.
      let isLocal = text == "lan"
      if name == "--join", try Endpoint.isService(text) || isLocal { return }
      guard UnixAddress.isWritten(text) else {
        _ = try Endpoint(text)
        return
      }
      let address = try UnixAddress(text)
      guard address.directory != nil || name != "--bind" else { throw .unixInvalid(text: text) }
    } catch .hostInvalid {
      return
    } catch {
      guard !text.hasPrefix("/dns") else { return }
      throw AgentCommand.table.failure("\(name): \(error)")
    }
  }

  /// Returns the membership rules: name, tags and timeouts.
  private static func membership(_ arguments: Arguments) throws(UsageError) -> MembershipRules {
    var rules = MembershipRules()
    rules.name = arguments.text("--name")
    // So that all machines can have the same settings, in which no shell puts the name in its place.
    if rules.name == "$HOSTNAME" { rules.name = OwnName.host }
    if arguments.has("--name") {
      guard (1...Member.nameLimit).contains(rules.name.utf8.count) else {
        throw AgentCommand.table.failure(
          "--name has \(rules.name.utf8.count) bytes; it must have 1 to \(Member.nameLimit)")
      }
    }
    do throws(ControlFailure) {
      let region = arguments.has("--region") ? ["region=\(arguments.text("--region"))"] : []
      let redis: [String] = arguments.has("--redis") ? [RedisOptions.tag] : []
      rules.tags = try Tags.parse(arguments.list("--tag") + region + redis)
    } catch {
      throw AgentCommand.table.failure("--tag: \(error)")
    }
    let interval = Duration.seconds(arguments.seconds("--probe-interval"))
    rules.probeInterval = interval
    rules.memory = .seconds(arguments.seconds("--forget-after"))
    rules.probeTimeout = min(rules.probeTimeout, interval / 2)
    return rules
  }

  /// Returns the limits of tuples.
  private static func tuples(_ arguments: Arguments) throws(UsageError) -> TupleRules {
    var rules = TupleRules()
    rules.capacity = arguments.integer("--tuple-limit")
    rules.bytes = arguments.integer("--tuple-bytes")
    rules.valueLimit = arguments.integer("--value-limit")
    rules.clockSkew = .seconds(arguments.seconds("--clock-skew"))
    rules.horizon = .seconds(arguments.seconds("--tuple-horizon"))
    rules.handoverTimeout = .seconds(arguments.seconds("--tuple-handover"))
    var core = Configuration()
    core.tuples = rules
    do throws(ConfigurationError) {
      try core.validate()
    } catch {
      throw AgentCommand.table.failure("invalid tuple limits: \(error)")
    }
    return rules
  }

  /// Creates the directory of `--data` with access for its owner only, since the tuple store is opened before
  /// the member snapshot.
  ///
  /// - Throws: `SnapshotError` when the directory does not exist afterwards.
  func prepareData() throws(SnapshotError) {
    guard let directory = node.dataDirectory else { return }
    let error = mkdir(directory, 0o700) == 0 ? 0 : errno
    var status = stat()
    guard stat(directory, &status) == 0 else { throw .notCreated(directory: directory, error: error) }
    guard status.st_mode & S_IFMT == S_IFDIR else { throw .notADirectory(directory) }
  }
}
