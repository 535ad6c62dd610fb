// A queued command of `--on` as bytes: a file of `DIR/commands`.
//
//   line 1   the checksum of all that follows: FNV-1a in hexadecimal
//   line 2   a JSON object: "on" is the event as the user wrote it, "command" the shell command, and "environment" its
//            variables
//   rest     the standard input of the command

import GrapevineControl
import GrapevineConsole
import GrapevineCore

/// An event and the command that is to run for it.
struct QueuedCommand: Sendable {
  /// The event as the user wrote it.
  let on: String
  let command: String
  var event: HandlerEvent

  init(_ option: HandlerOption, _ event: HandlerEvent) {
    (on, command, self.event) = (option.name, option.command, event)
  }

  /// Reads the output of `encoded`; nil for anything else.
  init?(_ bytes: [UInt8]) {
    let lines = bytes.split(separator: Self.newline, maxSplits: 2, omittingEmptySubsequences: false)
    guard lines.count == 3, Array(lines[0]) == Self.checksum(bytes[lines[1].startIndex...]),
      let head = try? JSONReader.read(lines[1]), let on = head["on"]?.text,
      let command = head["command"]?.text,
      case .object(let environment)? = head["environment"]
    else { return nil }
    (self.on, self.command) = (on, command)
    event = HandlerEvent(
      variables: EventVariables(environment.compactMapValues(\.text)), input: .copied(Array(lines[2])))
  }

  /// The content of its file.
  var encoded: [UInt8] {
    var head = JSONWriter()
    head.object { object in
      object.field("on", on)
      object.field("command", command)
      object.field("environment", event.variables.all)
    }
    let content = head.bytes + event.input.withUnsafeBytes { Array($0) }
    return Self.checksum(content[...]) + [Self.newline] + content
  }

  private static let newline = UInt8(ascii: "\n")

  private static func checksum(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
    let sum: UInt64 = bytes.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01b3 }
    return Array(String(sum, radix: 16).utf8)
  }
}
