// The output of `grapevine listen`, made from the lines of an agent.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Prints messages, or runs a command for each.
struct ListenOutput {
  private let isJSON: Bool
  private let command: String?
  private let hasHistory: Bool
  /// Whether the agent has confirmed that it sends all further messages.
  private(set) var hasBegun = false

  init(_ arguments: Arguments) {
    isJSON = arguments.has("--json")
    command = arguments.has("--exec") ? arguments.text("--exec") : nil
    hasHistory = arguments.has("--history") ? arguments.text("--history") == "deliver" : command == nil
  }

  /// Handles a line.
  ///
  /// - Returns: False when the output's reader has closed it.
  /// - Throws: `ControlFailure` when the line is an error or no line of an agent.
  mutating func take(_ line: [UInt8]) throws(ControlFailure) -> Bool {
    // Programs parse the line themselves; only messages and gaps follow.
    if isJSON, hasBegun, hasHistory { return Standard.write(line + [UInt8(ascii: "\n")], to: 1) }
    let value: JSONValue
    do { value = try JSONReader.read(line[...]) } catch {
      throw ControlFailure("the process at the socket is not an agent: it sent what is \(error)")
    }
    if let error = value["error"]?.text {
      throw ControlFailure(saidByAgent: error)
    }
    if value["end"] == .bool(true) {
      hasBegun = true
      // People see nothing else until the first message arrives, and scripts may wait for it.
      if !isJSON { Standard.error("listening\n") }
    }
    guard hasHistory || value["old"] != .bool(true) else { return true }
    guard !isJSON else { return Standard.write(line + [UInt8(ascii: "\n")], to: 1) }
    if value["event"]?.text == "missed", let count = value["count"]?.count {
      Standard.error("grapevine listen: \(count) messages were missed: they were not read in time\n")
    }
    if value["event"]?.text == "log", let text = value["text"]?.text {
      return Standard.write(Array("\(WallClock.text())  \(Terminal.printable(text))\n".utf8), to: 1)
    }
    guard let message = ListenedMessage(value) else { return true }
    guard let command else { return Standard.write(Array((message.text + "\n").utf8), to: 1) }
    return run(command, message)
  }

  private func run(_ command: String, _ message: ListenedMessage) -> Bool {
    var isRead = true
    let end = ShellRun(command: command, environment: message.variables).run(message.payload) {
      isRead = isRead && Standard.write($0, to: 1)
    }
    if let fault = end.fault { Standard.error("grapevine listen: the command of --exec failed: \(fault)\n") }
    return isRead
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

  /// The message in a line.
  var text: String {
    let sender = value["name"]?.text ?? value["address"]?.text ?? value["sender"]?.text ?? "?"
    let topic = value["topic"]?.text.map { " [\($0)]" } ?? (isDirect ? " (to this member)" : "")
    return Terminal.printable("\(sender)\(topic): \(value["payload"]?.text ?? "")")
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
    variables.isRepeated = value["repeated"] == .bool(true)
    return variables.all
  }
}
