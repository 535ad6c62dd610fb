// One request of `grapevine send` or `grapevine ask` to an agent, and its output.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore

/// Sends a request to the agent, and passes each line of the response to a function that prints it.
struct DirectCall {
  /// `send` or `ask`, for error messages.
  let command: String
  let agent: String
  let isJSON: Bool
  /// Returns the next line of the response within a timeout.
  var nextLine: (ControlConnection, Int32) throws(ControlFailure) -> [UInt8]? = {
    connection, timeout throws(ControlFailure) in
    try connection.next(within: timeout)
  }

  init(_ command: String, _ arguments: Arguments) {
    self.command = command
    agent = arguments.text("--agent")
    isJSON = arguments.has("--json")
  }

  /// Returns the content of the file, or else the operand's text. Without either, or with `-`, returns all of
  /// standard input.
  static func payload(_ operand: String?, file: String? = nil) throws(ControlFailure) -> [UInt8] {
    if let operand, operand != "-", file == nil { return RawText.bytes(of: operand) }
    let isTyped = operand == nil && file == nil
    if isTyped, Standard.readsTerminal { Standard.error("Type the message, and end it with Ctrl-D.\n") }
    let value: [UInt8]
    do throws(FileFailure) {
      if let file {
        value = try readFile(file, limit: DirectWords.readLimit)
      } else {
        value = try readAll(0, limit: DirectWords.readLimit)
      }
    } catch {
      throw ControlFailure("\(file.map(quoted) ?? "standard input") cannot be read, \(error.reason)")
    }
    guard !isTyped || !value.isEmpty else {
      throw ControlFailure("standard input is empty: to send an empty message, pass \"\"")
    }
    return value
  }

  /// Sends a request and handles its response.
  ///
  /// - Parameters:
  ///   - patience: The timeout for each line, in milliseconds.
  ///   - isSilent: Whether nothing is printed, in spite of the options.
  ///   - take: Handles a line; the last one has `end`. Returns the text to print and the exit code.
  /// - Returns: The exit code; 1 when something fails.
  func run(
    _ request: @autoclosure () throws(ControlFailure) -> (line: String, value: [UInt8]), patience: Int32,
    isSilent: Bool = false,
    take: (_ line: JSONValue, _ isEnd: Bool) -> (output: String?, code: Int32)
  ) -> Int32 {
    do throws(ControlFailure) {
      let request = try request()
      let path = try AgentSearch().path(of: agent)
      let connection = try ControlConnection(
        path: path, request: request.line, value: request.value, lineLimit: ListenClient.lineLimit,
        patience: min(patience, 10_000))
      while true {
        guard let line = try nextLine(connection, patience) else {
          throw ControlFailure("the agent at \(path) has disconnected")
        }
        let value: JSONValue = try JSONValue(response: line).unlessError()
        let isEnd = value["end"] == .bool(true)
        let (text, code) = take(value, isEnd)
        if isSilent {
          guard !isEnd else { return code }
          continue
        }
        let bytes = isJSON ? line + [UInt8(ascii: "\n")] : Array((text ?? "").utf8)
        // The output's reader has closed it.
        guard Standard.write(bytes, to: 1) else { return ExitCode.success }
        if isEnd { return code }
      }
    } catch {
      Standard.error("grapevine \(command): \(error)\n")
      return error.reason == "unknown" ? ExitCode.nothing : ExitCode.failure
    }
  }
}
