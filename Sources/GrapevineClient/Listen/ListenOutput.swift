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
    let value: JSONValue
    do { value = try JSONReader.read(line[...]) } catch {
      throw ControlFailure("the process at the socket is not an agent: its response is \(error)")
    }
    if let error = value["error"]?.text {
      throw ControlFailure(saidByAgent: error)
    }
    if value["end"] == .bool(true) {
      hasBegun = true
      // People see nothing else until the first message arrives, and scripts may wait for it.
      if !isJSON { Standard.error("listening\n") }
    }
    guard !skips(value) else { return true }
    guard !isJSON else { return Standard.write(line + [UInt8(ascii: "\n")], to: 1) }
    Self.reportLoss(value)
    if value["event"]?.text == "log", let text = value["text"]?.text {
      return Standard.write(Array("\(WallClock.text())  \(Terminal.printable(text))\n".utf8), to: 1)
    }
    guard let message = ListenedMessage(value) else { return true }
    guard let command else { return Standard.write(Array((message.text + "\n").utf8), to: 1) }
    return command.run(message)
  }

  /// Returns whether a line is a message from before the agent joined that is not wanted, and reports the first one.
  private mutating func skips(_ value: JSONValue) -> Bool {
    guard !hasHistory, value[isContinuing ? "history" : "old"] == .bool(true) else { return false }
    if mustReportSkipping { Self.warn("messages from before the agent joined are skipped: see --history") }
    mustReportSkipping = false
    return true
  }

  private static func reportLoss(_ value: JSONValue) {
    if value["event"]?.text == "missed", let count = value["count"]?.count {
      warn("\(count) messages were dropped because they were not read in time")
    }
    if value["event"]?.text == "gap", let text = value["text"]?.text {
      warn("gap: \(Terminal.printable(text))")
    }
  }
}

/// A message as an agent reports it.
struct ListenedMessage {
  let payload: [UInt8]
  private let value: JSONValue

  /// Parses a line; returns nil if it is not a message.
  init?(_ value: JSONValue) {
    guard let event = value["event"]?.text, event == "delivery" || event == "direct",
      let text = value["payload"]?.text
    else { return nil }
    payload = value["bytes"]?.text.flatMap { Hexadecimal.bytes($0) } ?? Array(text.utf8)
    self.value = value
  }

  private var isDirect: Bool { value["event"]?.text == "direct" }
  private var isRepeated: Bool { value["repeated"] == .bool(true) }
  private var isHistory: Bool { value["history"] == .bool(true) }

  /// The message in a line.
  var text: String {
    let sender = value["name"]?.text ?? value["address"]?.text ?? value["sender"]?.text ?? "?"
    let topic = value["topic"]?.text.map { " [\($0)]" } ?? (isDirect ? " (to this member)" : "")
    let marks: String = (isHistory ? " (history)" : "") + (isRepeated ? " (may be repeated)" : "")
    return Terminal.printable("\(sender)\(topic)\(marks): \(value["payload"]?.text ?? "")")
  }

  /// The environment of its command.
  var variables: [String: String] {
    var variables = EventVariables(event: "message")
    variables.sender = value["sender"]?.text
    variables.name = value["name"]?.text
    variables.address = value["address"]?.text
    variables.topic = value["topic"]?.text
    variables.isDirect = isDirect
    variables.time = value["sentAt"]?.count
    (variables.isRepeated, variables.isHistory) = (isRepeated, isHistory)
    return variables.all
  }
}
