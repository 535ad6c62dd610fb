// `grapevine request`: sends a request to one of the hosts that serve a role.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform

/// Sends a request to a role, and prints the reply.
package enum RequestCommand {
  package static let table: CommandLineTable = CommandLineTable(
    name: "request",
    summary: "Sends a request to one host that serves a role, and prints its reply.",
    options: [
      Option(
        name: "--key", placeholder: "KEY", value: .text(default: ""),
        help: "Send the request to the owner of this key among the serving hosts",
        defaultText: "the hosts take turns"),
      Option(
        name: "--within", placeholder: "TIME", value: .time(0.001...86_400, default: 30),
        help: "How long to wait for the reply"),
      .agent,
    ],
    operands: [
      Operand(name: "ROLE", help: "The role, as named by 'grapevine serve' or a program", isRequired: true),
      Operand(
        name: "TEXT", help: "The request. If it is - or omitted, it is read from standard input",
        takesBytes: true),
    ],
    notes: """
      The request runs at most once. It is sent to another host only if it cannot have run, for example
      because the first host was shutting down. The reply is printed byte for byte. On a terminal, control
      characters are shown as \\xNN, and the last line is ended.
      """,
    exitCodes: [
      (ExitCode.success, "the reply was printed"),
      (ExitCode.failure, "no agent is running or ready, or the agent did not respond"),
      (ExitCode.broken, "the timeout expired or the host failed; the request may have run"),
      (ExitCode.nothing, "nobody serves the role"),
      (ExitCode.condition, "the request was refused and has not run, for example because it is too large"),
      (ExitCode.handlerFailed, "the handler failed"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine request shout hello
      grapevine request thumbnails --key photo-7 --within 2m < photo.jpg > small.jpg
      """)

  /// Milliseconds that the agent may take beyond the request's own timeout.
  private static let patience: Int32 = 10_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    var words: RequestWords = RequestWords(role: try table.role(in: arguments))
    words.key = arguments.has("--key") ? arguments.text("--key") : nil
    words.time = .milliseconds(max(1, Int(arguments.seconds("--within") * 1_000)))
    guard words.line(id: 1, length: DirectWords.readLimit).utf8.count <= ControlLine.lineLimit else {
      throw table.failure("--key is too long: a request's line has at most \(ControlLine.lineLimit) bytes")
    }
    do throws(ControlFailure) {
      let payload: [UInt8] = try DirectCall.payload(arguments.operands.dropFirst().first)
      print(try send(payload, words, to: AgentSearch().path(of: arguments.text("--agent"))))
      return ExitCode.success
    } catch {
      Standard.error("grapevine request: \(error)\n")
      return exitCode(of: error.reason)
    }
  }

  private static func send(_ payload: [UInt8], _ words: RequestWords, to path: String) throws(ControlFailure)
    -> [UInt8]
  {
    let connection: ControlConnection = try ControlConnection(
      path: path, request: "requests\n" + words.line(id: 1, length: payload.count), value: payload)
    let timeout: Int32 = patience + Int32(clamping: words.time.asNanoseconds / 1_000_000)
    while let (line, reply) = try connection.nextFrame(within: timeout) {
      if line["event"]?.text == "closed" {
        throw ControlFailure("the agent is shutting down, and the request has not run: try again later")
      }
      guard line["id"] != nil else {
        _ = try line.unlessError()
        continue
      }
      guard let error = line["error"]?.text else { return reply }
      throw ControlFailure(Terminal.printable(error), reason: line["reason"]?.text)
    }
    throw ControlFailure(
      "the agent at \(path) has disconnected, but the request may have run", reason: "hostLost")
  }

  private static func print(_ reply: [UInt8]) {
    var output: [UInt8] = reply
    if isatty(1) == 1, !reply.isEmpty {
      let text: ArraySlice<UInt8> = reply.dropLast(reply.last == UInt8(ascii: "\n") ? 1 : 0)
      output = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).flatMap {
        Array((Terminal.printable(String(decoding: $0, as: UTF8.self)) + "\n").utf8)
      }
    }
    _ = Standard.write(output, to: 1)
  }

  private static func exitCode(of reason: String?) -> Int32 {
    switch reason {
    case "timedOut", "hostLost": ExitCode.broken
    case "nobodyServes": ExitCode.nothing
    case "refused": ExitCode.condition
    case "handlerFailed": ExitCode.handlerFailed
    default: ExitCode.failure
    }
  }
}

extension CommandLineTable {
  /// Returns the first operand, which must be the name of a role.
  func role(in arguments: Arguments) throws(UsageError) -> String {
    let name: String = arguments.operands.first ?? ""
    do { try GossipNode.check(role: name) } catch { throw failure("\(error)") }
    return name
  }
}

extension ControlConnection {
  /// Returns the next line of `requests` or `serve`, and the payload that follows it; nil at the end of the connection.
  func nextFrame(within milliseconds: Int32) throws(ControlFailure) -> (line: JSONValue, payload: [UInt8])? {
    guard let text = try next(within: milliseconds) else { return nil }
    let line: JSONValue = try JSONValue(response: text)
    return try next(count: Int(clamping: line["length"]?.count ?? 0), within: milliseconds).map { (line, $0) }
  }
}
