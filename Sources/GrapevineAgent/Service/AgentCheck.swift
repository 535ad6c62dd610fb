// `grapevine agent --check`: the options and the files that they name, looked at without any change.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineSecurity
import GrapevineTransport

/// Reports what an agent would do with its options, or everything that prevents its start.
struct AgentCheck {
  private let options: AgentOptions
  /// The limits of the service that has these settings; nil when none has.
  private let sandbox: ServiceSandbox?
  private var setup: AgentSetup
  /// The conditions whose secrets only the service can read.
  private var credentials: Set<AgentSetup.Condition> = []
  private var rows: [(name: String, help: String)] = []
  private(set) var faults: [String] = []
  /// The conditions for a start that can be met without a change of its settings.
  private var condition = ""

  init(_ options: AgentOptions, in sandbox: ServiceSandbox?) {
    (self.options, self.sandbox, setup) = (options, sandbox, AgentSetup(options, isTrial: true))
    sandbox?.imitate()
    meetConditions()
    let rules = options.node.core.membership
    add("name", rules?.name ?? "", orElse: "none: the address is used")
    add("cluster", options.node.core.clusterName, orElse: "none")
    if let other = options.node.core.otherClusterName {
      add("other cluster", other, orElse: "an unnamed cluster")
    }
    let tags = (rules?.tags ?? [:]).sorted { $0.key < $1.key }.map { quoted("\($0.key)=\($0.value)") }
    add("tags", tags.joined(separator: ", "), orElse: "none")
    add("topics", options.topics.map { quoted($0) }.joined(separator: ", "), orElse: "none")
    roles()
    address()
    advertise()
    if let obstacle = JoinObstacle.foreseen(options) { faults.append(obstacle) }
    add(
      "join", options.contacts.joined(separator: ", "),
      orElse: "none: the agent bootstraps a new cluster, or rejoins its saved one")
    if let wait = options.node.core.servesAloneAfter {
      add(
        "alone",
        "\(options.node.dataDirectory == nil ? "starts" : "serves its store") when no seed has responded for \(wait.components.seconds) s"
      )
    }
    add("region", options.node.core.region ?? "", orElse: "none: messages cross between regions at random")
    add("limits", limits, orElse: "none: the agent sends as fast as others can receive")
    let memory: String? = options.memory.map {
      "\($0.limit) bytes, \($0.profile.budget) for tuples and large messages"
        + ($0.profile.redisBytes > 0 ? ", \($0.profile.redisBytes) for Redis clients" : "")
    }
    if let memory { add("memory", memory, orElse: "") }
    if let limit = options.node.core.transfers?.limit { add("messages", "up to \(limit) bytes") }
    if let bytes = options.node.core.keptBytes.map({ min($0, options.memory?.profile.budget ?? .max) }) {
      let isSaved: Bool = options.node.dataDirectory != nil && options.node.core.savesLog
      add(
        "keep",
        "\(bytes) bytes of messages retained for offline members" + (isSaved ? ", saved at shutdown" : ""))
    }
    seal()
    if options.compresses { add("compression", "large messages and tuples") }
    data()
    control()
    webPage()
    redis()
    add("commands", options.handlers.map(\.name).joined(separator: ", "), orElse: "none")
  }

  /// Prints the findings; returns the exit code.
  func run() -> Int32 {
    for fault in faults { Standard.fault("grapevine agent: \(fault)\n") }
    guard faults.isEmpty else { return ExitCode.usage }
    let list = CommandLineTable.list(rows, width: Terminal.width)
    return Standard.output("The agent can start\(condition).\n" + list)
  }

  private var limits: String {
    let sending = options.node.core.sending
    return [(sending.rate, "in total"), (sending.linkRate, "to each neighbour")].compactMap { rate, what in
      rate.map { "\(ByteText.text($0))/s \(what)" }
    }.joined(separator: ", ")
  }

  private mutating func add(_ name: String, _ text: String, orElse other: String = "") {
    rows.append((name, text.isEmpty ? other : Terminal.printable(text)))
  }

  private mutating func roles() {
    for role in options.roles {
      do throws(ConfigurationError) {
        try GossipNode.check(role: role)
      } catch {
        faults.append("--offer: \(error)")
      }
    }
    add("roles", options.roles.map { quoted($0) }.joined(separator: ", "), orElse: "none")
  }

  private static let held = ", which is in use; that is expected if this agent is already running"

  /// Binds and closes the socket at once. A port in use is no error, since an agent with these options may be
  /// running.
  private mutating func address() {
    let bind = options.node.bind
    guard !UnixAddress.isWritten(bind) else { return add("address", bind) }
    do throws(TransportError) {
      if options.node.transport == .tcp {
        _ = try StreamTransport(bind: bind)
      } else {
        _ = try UDPTransport(bind: bind)
      }
      add("address", bind)
    } catch {
      guard case .addressInUse = error else { return faults.append(InterfaceAddress.text(of: error)) }
      add("address", bind + Self.held)
    }
  }

  /// Resolves the advertised address as a node does. A name without an address is only a warning, since a service retries.
  private mutating func advertise() {
    guard let text = options.node.advertise else { return }
    let isLocal = (try? Endpoint.resolve(options.node.bind))?.first?.isLoopback == true
    do {
      var core = Configuration()
      // This node never joins, and the options have already been checked for a missing key.
      core.isInsecure = true
      _ = try DrivenNode(bind: isLocal ? "127.0.0.1:0" : "0.0.0.0:0", advertise: text, configuration: core)
      add("advertise", text)
    } catch let error as AddressError {
      guard case .unresolved(_, let host, _) = error else { return faults.append("--advertise: \(error)") }
      condition = " only when \(Terminal.printable(host)) has an address"
      add("advertise", "\(error)")
    } catch {
      add("advertise", text)
    }
  }

  /// Goes through the conditions of a start, and notes each that fails.
  private mutating func meetConditions() {
    let dataFault: String? = options.node.dataDirectory.flatMap(paths.fault(ofData:))
    if let dataFault { faults.append(dataFault) }
    for condition in AgentSetup.Condition.allCases where dataFault == nil || !condition.readsData {
      if let fault = fault(of: condition) { faults.append(fault) }
    }
  }

  /// Meets a condition, unless only the service can read its secret, and returns why that is impossible.
  private mutating func fault(of condition: AgentSetup.Condition) -> String? {
    let file: String? = setup.secretFile(of: condition)
    guard file?.hasPrefix("$") != true, !isHidden(file) else {
      credentials.insert(condition)
      return nil
    }
    if let file, let fault = sandbox?.fault(of: file, isWritten: false) { return fault }
    do {
      try setup.meet(condition)
      return nil
    } catch {
      let advice = file.flatMap(Self.otherUser).map {
        "\(file ?? "") belongs to \($0): check as that user, with 'runuser -u \($0) --'"
      }
      return advice ?? "\(error)"
    }
  }

  /// Adds the row of a secret that the options name.
  private mutating func add(_ name: String, _ condition: AgentSetup.Condition, _ text: String) {
    guard setup.secretFile(of: condition) != nil else { return }
    add(name, credentials.contains(condition) ? "a credential, which only the service itself can read" : text)
  }

  private mutating func seal() {
    if options.keyFile == nil {
      let who: String =
        options.node.isInsecure ? "anyone who can reach the address" : "any user of this machine"
      add("keys", "none: \(who) can join and read the traffic")
    }
    add("keys", .keys, setup.keys?.sealing.map { "\($0) encrypts traffic" } ?? "")
    add("identity", .identity, "signs the agent's announcements")
  }

  /// Returns a secret's owner if root runs the check and another user owns it. The agent runs as that user.
  private static func otherUser(of file: String) -> String? {
    var status = stat()
    guard geteuid() == 0, stat(file, &status) == 0, status.st_uid != 0 else { return nil }
    return getpwuid(status.st_uid).map { String(cString: $0.pointee.pw_name) } ?? "\(status.st_uid)"
  }

  /// Whether a file cannot be opened because systemd shows credentials to the main process of a service alone, and not
  /// to the commands of ExecReload=. Seen with systemd 252.
  private func isHidden(_ file: String?) -> Bool {
    guard let file, let directory = ControlPlace.variable("CREDENTIALS_DIRECTORY"),
      file.hasPrefix(directory + "/")
    else { return false }
    return access(file, R_OK) != 0 && errno != ENOENT
  }

  private mutating func webPage() {
    guard let address = options.webAddress else { return }
    let name: String = options.isMetricsOnly ? "metrics" : "web page"
    add("web token", .webToken, "required to read the \(name)")
    tryListening(name, at: address)
  }

  private mutating func tryListening(_ name: String, at address: PageAddress) {
    do throws(ControlFailure) {
      try ListeningPlace(address).stop()
      add(name, address.text)
    } catch {
      guard error.reason == ListeningPlace.inUse else { return faults.append("\(error)") }
      add(name, address.text + Self.held)
    }
  }

  private mutating func redis() {
    guard let redis = options.redis else { return }
    add("redis password", .redisPassword, "must be sent by clients")
    if let least = redis.leastMembers {
      add(
        "redis members",
        "clients are refused after \(least.timeout / 1_000_000_000) s with fewer than \(least.count)")
    }
    switch redis.place {
    case .path(let path):
      if let fault = paths.fault(ofControl: path, for: .redis) { return faults.append(fault) }
      add("redis", "unix:\(path)")
    case .port(let address): tryListening("redis", at: address)
    }
  }

  private mutating func data() {
    guard let directory = options.node.dataDirectory else {
      return add("data", "none: members and tuples are lost at exit")
    }
    let exists: Bool = access(directory, F_OK) == 0
    add("data", directory + (exists ? "" : ", which will be created"))
    // No fault: a service retries, and a reload needs no room.
    guard SharedFiles.room(in: exists ? directory : PathCheck.parent(of: directory)) == 0 else { return }
    condition += (condition.isEmpty ? " only when" : " and") + " the volume of its data has room"
  }

  /// Checks the control socket. An agent starts without its default socket, unless it serves a web page.
  private mutating func control() {
    switch options.control {
    case .none: break
    case .path(let path):
      if let fault = paths.fault(ofControl: path) { return faults.append(fault) }
      add("control", path)
    case .standard:
      guard let fault = paths.faultOfDefaultControl() else { return }
      guard options.webAddress == nil else {
        return faults.append("--http needs the control socket: \(fault)")
      }
      add("control", "none: \(fault)")
    }
  }

  private var paths: PathCheck { PathCheck(options: options, sandbox: sandbox) }
}
