// The options that begin with `--redis`.

import GrapevineConsole
import GrapevineCore
import GrapevineRedis

/// Where Redis clients connect, and how they prove that they may.
struct RedisOptions: Sendable {
  enum Place: Sendable {
    case port(PageAddress)
    case path(String)
  }

  let place: Place
  /// Nil when clients need no password.
  let passwordFile: String?
  /// See `RedisRules.leastMembers`.
  private(set) var leastMembers: (count: Int, timeout: Nanoseconds)?

  static let options: [Option] = [
    Option(
      name: "--redis", placeholder: "[HOST:PORT]", value: .text(default: ""),
      help:
        "Serve Redis pub/sub clients at HOST:PORT or unix:PATH. Without a value, listens at "
        + "127.0.0.1:6379. Each channel is a topic. Redis keys are not supported",
      defaultText: "none", alone: "127.0.0.1:6379"),
    Option(
      name: "--redis-password", placeholder: "FILE", value: .text(default: ""),
      help:
        "Require the password in FILE from Redis clients: 16 or more ASCII characters without spaces. "
        + "Mandatory if other machines can reach --redis, and for a TCP port with --on message or --answer. "
        + "The file is read at startup, and must be readable only by its owner",
      defaultText: "none"),
    Option(
      name: "--redis-min-members", placeholder: "N", value: .integer(2...1_000_000, default: 2),
      help:
        "Stop serving Redis clients when fewer members are reachable, counting this agent. After "
        + "--redis-cut-off-after, the agent disconnects subscribers and rejects PUBLISH and PING",
      defaultText: "none; an isolated agent keeps serving"),
    // Chosen here: longer than a restart of a pod's agent or of its network.
    Option(
      name: "--redis-cut-off-after", placeholder: "TIME", value: .time(0...86_400, default: 15),
      help: "How long to keep serving with fewer than --redis-min-members"),
  ]

  /// The tag by which the agents with `--redis` know each other.
  static let tag: String = "\(SubscriberCounts.tag.key)=\(SubscriberCounts.tag.value)"

  /// Returns nil without `--redis`.
  init?(_ arguments: Arguments) throws(UsageError) {
    let hasPassword: Bool = arguments.has("--redis-password")
    guard arguments.has("--redis") else {
      guard let given = Self.options.first(where: { arguments.has($0.name) }) else { return nil }
      throw AgentCommand.table.failure("\(given.name) requires --redis")
    }
    if arguments.has("--redis-min-members") {
      leastMembers = (
        arguments.integer("--redis-min-members"),
        Duration.seconds(arguments.seconds("--redis-cut-off-after")).asNanoseconds
      )
    } else if arguments.has("--redis-cut-off-after") {
      throw AgentCommand.table.failure("--redis-cut-off-after requires --redis-min-members")
    }
    passwordFile = hasPassword ? try AgentOptions.secret("--redis-password", arguments) : nil
    do throws(ControlFailure) {
      place = try Self.place(arguments.text("--redis"), hasPassword: hasPassword)
    } catch {
      throw AgentCommand.table.failure("\(error)")
    }
    try checkAccess(
      handlers: arguments.list("--on").map(HandlerOption.init), answers: arguments.has("--answer"))
  }

  /// Refuses a port without a password on an agent that runs commands for what it receives. Every user of this machine
  /// can connect to a loopback port, and the commands run with the agent's privileges.
  func checkAccess(handlers: [HandlerOption], answers: Bool) throws(UsageError) {
    guard case .port(let address) = place, passwordFile == nil else { return }
    let handlesMessages: Bool = handlers.contains { if case .message = $0.event { true } else { false } }
    guard handlesMessages || answers else { return }
    throw AgentCommand.table.failure(
      "--redis \(address.text) admits every user of this machine, and this agent runs commands for "
        + "\(handlesMessages ? "--on message" : "--answer"): add --redis-password FILE, or use --redis unix:PATH"
    )
  }

  private static func place(_ text: String, hasPassword: Bool) throws(ControlFailure) -> Place {
    guard text.hasPrefix("unix:") || !text.contains("/") else {
      throw ControlFailure("--redis is a URL or a path; it must be HOST:PORT or unix:PATH")
    }
    guard text.hasPrefix("unix:") else {
      return .port(try PageAddress(text, hasPassword ? .token : .none, of: .redis))
    }
    let path: String = String(text.dropFirst("unix:".count))
    do throws(ControlFailure) { try UnixSocket.check(path: path) } catch {
      throw ControlFailure("--redis: \(error)")
    }
    return .path(path)
  }

  /// Refuses a change of the tag, which would make the counts of subscribers wrong.
  static func check(tags: [String: String], given: [String: String]) throws(ControlFailure) {
    let key: String = SubscriberCounts.tag.key
    guard tags[key] != given[key] else { return }
    throw ControlFailure("the tag \(key) is set by --redis: start the agent with or without that option")
  }

  /// Reads the password; returns nil without `--redis-password`.
  func readPassword() throws(ControlFailure) -> String? {
    guard let passwordFile else { return nil }
    let password: String = try PageToken.read(passwordFile, for: .redis)
    guard password.utf8.count <= RedisRules.passwordLimit else {
      throw ControlFailure(
        "--redis-password holds more than \(RedisRules.passwordLimit) characters: shorten it")
    }
    return password
  }
}
