// The option `--on EVENT=COMMAND`, read.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore

/// Events that an agent can run a command for.
enum HandledEvent: Equatable, Sendable {
  /// A message; with a topic, only those in it.
  case message(topic: String?)
  case member(MemberChange)
  /// A change of a tuple with a key that begins with this.
  case tuple(prefix: String)
  case question

  static let allowed =
    "message, message:TOPIC, joined, failed, left, updated, merged, suspected, recovered, tuple:PREFIX and question"

  /// Reads an event as it stands before the equals sign; nil for anything else.
  init?(_ text: String) {
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    switch (parts[0], parts.count > 1 ? parts[1] : nil) {
    case ("message", let topic):
      guard topic.map({ DirectWords.fault(ofTopic: $0) == nil }) ?? true else { return nil }
      self = .message(topic: topic)
    case ("tuple", let prefix): self = .tuple(prefix: prefix ?? "")
    case ("question", nil): self = .question
    case (let name, nil):
      guard let change = MemberChange.allCases.first(where: { "\($0)" == name }) else { return nil }
      self = .member(change)
    default: return nil
    }
  }
}

/// A command and the event that it is run for.
struct HandlerOption: Equatable, Sendable {
  let event: HandledEvent
  /// The event as the user wrote it.
  let name: String
  let command: String

  /// Reads `EVENT=COMMAND`.
  init(_ text: String) throws(UsageError) {
    let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 2, !parts[1].isEmpty else {
      throw AgentCommand.table.failure("--on is \(quoted(text)); it must be EVENT=COMMAND")
    }
    // A topic or a prefix may contain commas, so a list would pass for one event that never happens.
    let further: [Substring] = parts[0].split(separator: ",").dropFirst().map {
      $0.drop(while: \.isWhitespace)
    }
    guard !further.contains(where: { HandledEvent(String($0)) != nil }) else {
      throw AgentCommand.table.failure(
        "--on has several events, \(quoted(parts[0])): repeat --on EVENT=COMMAND for each event")
    }
    guard let event = HandledEvent(parts[0]) else {
      throw AgentCommand.table.failure(
        "--on has the event \(quoted(parts[0])); the events are \(HandledEvent.allowed)")
    }
    (self.event, name, command) = (event, parts[0], parts[1])
  }

  /// The topic that the agent must subscribe to for it.
  var topic: String? {
    guard case .message(let topic) = event else { return nil }
    return topic
  }

  /// The tuples that it follows.
  var scope: TupleScope? {
    guard case .tuple(let prefix) = event else { return nil }
    return .prefix(TupleKey(Array(prefix.utf8)))
  }
}

/// Limits of the commands that an agent runs.
struct HandlerLimits: Equatable, Sendable {
  /// Commands of one handler that run at once.
  var count: Int
  /// The timeout of each command.
  var time: Nanoseconds
  /// Whether messages that were sent before the agent joined are handled too.
  var hasHistory: Bool
  /// Whether those are that the member missed between two of its runs.
  var hasMissed: Bool

  init(_ arguments: Arguments) {
    count = arguments.integer("--on-limit")
    time = Duration.seconds(arguments.seconds("--on-timeout")).asNanoseconds
    hasHistory = arguments.text("--history") == "handle"
    hasMissed = hasHistory || arguments.text("--on-missed") == "run"
  }
}
