// `grapevine tuples`: its verbs, and how it ends.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Reads and writes the tuples of a running agent.
package enum TuplesCommand {
  /// Milliseconds for an agent to answer from memory. Chosen here: a running agent needs far less.
  private static let readPatience: Int32 = 10_000
  /// Milliseconds for an agent to write. Chosen here: neighbours and a slow disk may keep it waiting.
  private static let writePatience: Int32 = 60_000
  /// Milliseconds for an agent to write or read a backup. Chosen here: a million tuples on a slow disk.
  private static let backupPatience: Int32 = 600_000
  /// The longest line about a tuple: the longest value of all, each byte as `\u00XX`, and the rest.
  static let lineLimit = 6 << 24 + 64 << 10

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    switch list.first {
    case "--help", "-h", "help": return Standard.output(help)
    case let name?:
      guard let verb = TuplesVerb(rawValue: name) else {
        let verbs = TuplesVerb.allCases.map(\.rawValue)
        // Other stores call it `set`.
        let meant = name == "set" ? "put" : Suggestion.word(for: name, among: verbs)
        let way = meant.map { "did you mean \($0)?" } ?? "expected one of: \(TuplesVerb.names)"
        throw UsageError(command: "tuples", message: "unknown verb \(quoted(name)); \(way)")
      }
      guard let arguments = try verb.table.parse(Array(list.dropFirst())) else {
        return Standard.output(verb.table.help)
      }
      return run(try TuplesCall(verb, arguments))
    case nil:
      throw UsageError(command: "tuples", message: "a verb is missing; expected one of: \(TuplesVerb.names)")
    }
  }

  private static var help: String {
    let width = Terminal.width
    let verbs = TuplesVerb.allCases.map { ($0.rawValue, $0.meaning) }
    let codes = exitCodes.map { ("\($0.code)", $0.meaning) }
    return Paragraphs.wrapped(introduction, width: width) + "\nVerbs:\n"
      + CommandLineTable.list(verbs, width: width) + "\n" + Paragraphs.wrapped(notes, width: width)
      + "\nExit codes:\n" + CommandLineTable.list(codes, width: width) + "\n" + example
  }

  private static let introduction = """
    Reads and writes tuples through the local agent. A tuple is a key-value pair in the map that is
    replicated to all members.

    Usage: grapevine tuples VERB [OPTION]...

    """
  private static let notes = """
    'grapevine tuples VERB --help' explains a verb.

    Every agent stores the whole map and reads from its own copy. The map is eventually consistent: a
    write takes a moment to reach other agents. If two writes to a key conflict, the higher version wins
    everywhere.

    """
  private static let example = """
    Example:
      grapevine tuples put flags/checkout on
      grapevine tuples get flags/checkout
      grapevine tuples hold service/web/host4 10.0.0.4:80 -- ./server
      grapevine tuples watch service/
      grapevine tuples backup tuples.backup

    """

  static let exitCodes: [(code: Int32, meaning: String)] = [
    (ExitCode.success, "done"),
    (
      ExitCode.failure,
      "no agent responds, the agent is not ready or rejected the request, or it could not write to disk; see standard error"
    ),
    (ExitCode.nothing, "there is no such tuple (get, remove)"),
    (ExitCode.condition, "the condition was not met (--if-absent, --if-version); nothing was written"),
    (ExitCode.usage, "invalid command line"),
  ]

  private static func run(_ call: TuplesCall) -> Int32 {
    let command: String = "tuples " + call.verb.rawValue
    if call.verb == .hold { return HoldCall.run(call) }
    if !call.file.isEmpty { TemporaryFiles.run(command) { try BackupCall(call, $0).run() } }
    if call.verb == .watch {
      TemporaryFiles.run(command, interrupted: ExitCode.success) { _ in try ask(call, TuplesOutput(call)) }
    }
    do { return try ask(call, TuplesOutput(call)) } catch {
      Standard.error("grapevine \(command): \(error)\n")
      return ExitCode.failure
    }
  }

  private static func patience(of verb: TuplesVerb) -> Int32 {
    switch verb {
    case .get, .list, .watch, .count: readPatience
    case .put, .hold, .remove: writePatience
    case .backup, .restore, .import: backupPatience
    }
  }

  /// Asks the agent and prints its lines until the call is done.
  static func ask(_ call: TuplesCall, _ given: TuplesOutput) throws(ControlFailure) -> Int32 {
    var output: TuplesOutput = given
    let request = try call.request()
    try call.readiness.wait(for: call.agent, to: call.verb.use)
    let path = try AgentSearch().path(of: call.agent)
    let connection = try ControlConnection(
      path: path, request: request.line, value: request.value, lineLimit: lineLimit)
    let patience = patience(of: call.verb)
    defer { _ = output.flush() }
    output.isBuffered = call.verb == .list || call.verb == .watch
    while true {
      if output.isBuffered, connection.isDrained, !output.flush() { return ExitCode.success }
      guard let line = try connection.next(within: output.hasEnd ? nil : patience) else {
        if connection.isUnread { return ExitCode.success }
        throw ControlFailure("the agent at \(path) has disconnected")
      }
      if let code = try output.take(line) { return code }
    }
  }
}
