// The output of `grapevine listen`, made from the lines of an agent.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Prints messages and losses, or runs a command for each message.
struct ListenOutput {
  private let isJSON: Bool
  private let command: ExecCommand?
  private let hasHistory: Bool
  /// Whether it skips messages although the user has not asked for that, and has not reported it yet.
  private var mustReportSkipping: Bool
  /// Whether it continues from a position, so that it wants what a restarted agent has fetched.
  private var isContinuing: Bool
  /// Whether the agent has confirmed that it sends all further messages.
  private(set) var hasBegun = false

  init(_ arguments: Arguments, command: ExecCommand?) {
    isJSON = arguments.has("--json")
    self.command = command
    hasHistory = arguments.has("--history") ? arguments.text("--history") == "deliver" : command == nil
    mustReportSkipping = !arguments.has("--history")
    isContinuing = arguments.text("--from") != "now"
  }

  /// Notes that the connection has ended, and that another one follows.
  mutating func disconnect() { (hasBegun, isContinuing) = (false, true) }

  static func warn(_ text: String) { Standard.error("grapevine listen: \(text)\n") }

  /// Handles a line.
  ///
  /// - Returns: False when the output's reader has closed it, or the listener is stopping.
  /// - Throws: `ControlFailure` when the line is an error or no line of an agent.
  mutating func take(_ line: [UInt8]) throws(ControlFailure) -> Bool {
    // Programs parse the line themselves; only messages and gaps follow.
    if isJSON, hasBegun, hasHistory { return Standard.write(line + [UInt8(ascii: "\n")], to: 1) }
    let value: ListenLine
    do { value = try JSONReader.read(line[...], as: ListenLine.self) } catch {
      throw ControlFailure("the process at the socket is not an agent: its response is \(error)")
    }
    if let error = value.error {
      throw ControlFailure(saidByAgent: error)
    }
    if value.end == true {
      hasBegun = true
      // People see nothing else until the first message arrives, and scripts may wait for it.
      if !isJSON { Standard.error("listening\n") }
    }
    guard !skips(value) else { return true }
    guard !isJSON else { return Standard.write(line + [UInt8(ascii: "\n")], to: 1) }
    Self.reportLoss(value)
    if value.event == "log", let text = value.text {
      return Standard.write(Array("\(WallClock.text())  \(Terminal.printable(text))\n".utf8), to: 1)
    }
    guard let message = ListenedMessage(value) else { return true }
    guard let command else { return Standard.write(Array((message.text + "\n").utf8), to: 1) }
    return command.run(message)
  }

  /// Returns whether a line is a message from before the agent joined that is not wanted, and reports the first one.
  private mutating func skips(_ value: ListenLine) -> Bool {
    guard !hasHistory, (isContinuing ? value.history : value.old) == true else { return false }
    if mustReportSkipping { Self.warn("messages from before the agent joined are skipped: see --history") }
    mustReportSkipping = false
    return true
  }

  private static func reportLoss(_ value: ListenLine) {
    if value.event == "missed", let count = value.count {
      warn("\(count) messages were dropped because they were not read in time")
    }
    if value.event == "gap", let text = value.text {
      warn("gap: \(Terminal.printable(text))")
    }
  }
}

/// The fields of a line that a listener uses. A `JSONValue` would take too long for every message.
struct ListenLine: Decodable {
  let event, level, error, text, payload, bytes, name, address, sender, topic: String?
  let end, history, old, repeated: Bool?
  let count, sentAt: UInt64?
}

/// A message as an agent reports it.
struct ListenedMessage {
  let payload: [UInt8]
  private let value: ListenLine

  /// Parses a line; returns nil if it is not a message.
  init?(_ value: ListenLine) {
    guard let event = value.event, event == "delivery" || event == "direct",
      let text = value.payload
    else { return nil }
    payload = value.bytes.flatMap { Hexadecimal.bytes($0) } ?? Array(text.utf8)
    self.value = value
  }

  private var isDirect: Bool { value.event == "direct" }
  private var isRepeated: Bool { value.repeated == true }
  private var isHistory: Bool { value.history == true }

  /// The message in a line.
  var text: String {
    let sender = value.name ?? value.address ?? value.sender ?? "?"
    let topic = value.topic.map { " [\($0)]" } ?? (isDirect ? " (to this member)" : "")
    let marks: String = (isHistory ? " (history)" : "") + (isRepeated ? " (may be repeated)" : "")
    return Terminal.printable("\(sender)\(topic)\(marks): \(value.payload ?? "")")
  }

  /// The environment of its command.
  var variables: [String: String] {
    var variables = EventVariables(event: "message")
    variables.sender = value.sender
    variables.name = value.name
    variables.address = value.address
    variables.topic = value.topic
    variables.isDirect = isDirect
    variables.time = value.sentAt
    (variables.isRepeated, variables.isHistory) = (isRepeated, isHistory)
    return variables.all
  }
}
