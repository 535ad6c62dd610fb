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
        "Let Redis clients publish and subscribe there, at unix:PATH, or alone at 127.0.0.1:6379. A channel is a topic; "
        + "there are no keys",
      defaultText: "none", alone: "127.0.0.1:6379"),
    Option(
      name: "--redis-password", placeholder: "FILE", value: .text(default: ""),
      help:
        "A file, readable only by its owner, with the password that Redis clients must send: 16 or more ASCII characters without spaces. "
        + "It is read at the start, and required when other machines "
        + "can reach --redis",
      defaultText: "none"),
    Option(
      name: "--redis-min-members", placeholder: "N", value: .integer(2...1_000_000, default: 2),
      help:
        "While the agent sees fewer members, itself included, it closes Redis subscribers and refuses PUBLISH and PING. That begins "
        + "after --redis-cut-off-after",
      defaultText: "none: an agent that is cut off keeps serving"),
    // Chosen here: longer than a restart of a pod's agent or of its network.
    Option(
      name: "--redis-cut-off-after", placeholder: "TIME", value: .time(0...86_400, default: 15),
      help: "Time for which the agent keeps serving with fewer than --redis-min-members"),
  ]

  /// The tag by which the agents with `--redis` know each other.
  static let tag: String = "\(SubscriberCounts.tag.key)=\(SubscriberCounts.tag.value)"

  /// Returns nil without `--redis`.
  init?(_ arguments: Arguments) throws(UsageError) {
    let hasPassword: Bool = arguments.has("--redis-password")
    guard arguments.has("--redis") else {
      guard let given = Self.options.first(where: { arguments.has($0.name) }) else { return nil }
      throw AgentCommand.table.failure("\(given.name) means nothing without --redis")
    }
    if arguments.has("--redis-min-members") {
      leastMembers = (
        arguments.integer("--redis-min-members"),
        Duration.seconds(arguments.seconds("--redis-cut-off-after")).asNanoseconds
      )
    } else if arguments.has("--redis-cut-off-after") {
      throw AgentCommand.table.failure("--redis-cut-off-after means nothing without --redis-min-members")
    }
    passwordFile = hasPassword ? try AgentOptions.secret("--redis-password", arguments) : nil
    do throws(ControlFailure) {
      place = try Self.place(arguments.text("--redis"), hasPassword: hasPassword)
    } catch {
      throw AgentCommand.table.failure("\(error)")
    }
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
    throw ControlFailure("the tag \(key) follows --redis: start the agent with or without that option")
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
