// The options `--redis` and `--redis-password`.

import GrapevineConsole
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
  ]

  /// The tag by which the agents with `--redis` know each other.
  static let tag: String = "\(SubscriberCounts.tag.key)=\(SubscriberCounts.tag.value)"

  /// Returns nil without `--redis`.
  init?(_ arguments: Arguments) throws(UsageError) {
    let hasPassword: Bool = arguments.has("--redis-password")
    guard arguments.has("--redis") else {
      guard hasPassword else { return nil }
      throw AgentCommand.table.failure("--redis-password means nothing without --redis")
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
