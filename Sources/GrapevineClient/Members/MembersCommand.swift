// `grapevine members`: its options, and the agent it asks.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Asks a running agent for the members of its cluster.
package enum MembersCommand {
  package static let table = CommandLineTable(
    name: "members",
    summary: "Lists the members of the cluster, as seen by the local agent.",
    options: [
      .agent, Readiness.option, Readiness.staleOption,
      Option(
        name: "--name", placeholder: "PATTERN", value: .text(default: ""),
        help:
          "Show only members whose name matches this pattern: * matches any text, and ? one character. "
          + "Unnamed members match by address",
        defaultText: "all"),
      Option(
        name: "--tag", placeholder: "KEY[=VALUE]", value: .list,
        help:
          "Show only members with this tag, and optionally a value or pattern. If repeated, all tags "
          + "must match"
      ),
      Option(
        name: "--status", placeholder: "LIST", value: .text(default: ""),
        help: "Show only members in these states, separated by commas: alive, suspect, failed, left",
        defaultText: "all"),
      Option(
        name: "--round-trips", value: .flag,
        help:
          "Show the measured round-trip times to neighbours and to members that the agent has probed"
      ),
      Option(
        name: "--near", placeholder: "[MEMBER]", value: .text(default: ""),
        help: "Sort by estimated latency from this member (a name, address or id), nearest first",
        defaultText: "the local agent, if you name no member", alone: ""),
      Option(name: "--watch", value: .flag, help: "After the list, print membership changes until Ctrl-C"),
      .agentJSON,
    ],
    notes: """
      The table has one row for each known member, and the totals include members that a filter hides. An
      asterisk marks the local agent. INCARNATION counts how often a member has announced itself, and
      SINCE is the time since its status changed. Control characters in names and tags are shown as \\xNN.
      Local health is 0 for a healthy agent, and rises to 8 while its own probes fail or other members
      wrongly suspect it.

      JSON: a line {"name": ..., "address": ..., "status": ..., ...} for each member, then {"end": true,
      "counts": ..., "localHealth": ...}, and with --watch a line {"event": "member", "change": ..., ...}
      for each change.
      """,
    exitCodes: [
      (ExitCode.success, "the list was printed; with --watch, SIGINT or SIGTERM was received"),
      (
        ExitCode.failure,
        "no agent or several agents are running, the agent did not respond or is not ready, or it disconnected during "
          + "--watch"
      ),
      (ExitCode.nothing, "no member matches (not an error with --watch)"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine members
      grapevine members --agent 7946 --tag role=web --status alive --json
      grapevine members --name 'web-*' --round-trips
      grapevine members --near db-1 --status alive
      grapevine members --watch
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let filter = try filter(arguments)
    let (isJSON, isWatching) = (arguments.has("--json"), arguments.has("--watch"))
    let (agent, showsTimes) = (arguments.text("--agent"), arguments.has("--round-trips"))
    do throws(ControlFailure) {
      try Readiness(arguments).wait(for: agent, to: isWatching ? .watch : .read)
    } catch {
      Standard.error("grapevine members: \(error)\n")
      return ExitCode.failure
    }
    guard isWatching else {
      let output = MembersOutput(
        filter, isJSON: isJSON, showsTimes: showsTimes, showsDistances: arguments.has("--near"))
      return run(agent, output, request: request(arguments))
    }
    guard !arguments.has("--near") else { throw table.failure("--near and --watch cannot be combined") }
    TemporaryFiles.run("members", interrupted: ExitCode.success) { _ in
      run(agent, MembersOutput(filter, isJSON: isJSON, showsTimes: showsTimes), request: "watch")
    }
  }

  /// The line that asks for the list.
  private static func request(_ arguments: Arguments) -> String {
    guard arguments.has("--near") else { return "members" }
    let member = arguments.text("--near")
    return ControlLine.line(["near"] + (member.isEmpty ? [] : [member]))
  }

  static func filter(_ arguments: Arguments) throws(UsageError) -> MemberFilter {
    var filter = MemberFilter()
    if arguments.has("--name") { filter.name = arguments.text("--name") }
    for tag in arguments.list("--tag") {
      let parts = tag.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
      guard !parts[0].isEmpty else {
        throw table.failure("--tag is \(quoted(tag)); it must be KEY or KEY=VALUE")
      }
      filter.tags.append((key: parts[0], value: parts.count > 1 ? parts[1] : nil))
    }
    guard arguments.has("--status") else { return filter }
    for status in arguments.text("--status").split(separator: ",", omittingEmptySubsequences: false) {
      guard MemberRecord.statuses.contains(String(status)) else {
        throw table.failure(
          "--status has \(quoted(String(status))); expected one of: \(MemberRecord.statuses.joined(separator: ", "))"
        )
      }
      filter.statuses.insert(String(status))
    }
    return filter
  }

  /// Milliseconds for the agent to continue its list. Chosen here: a running agent needs far less.
  private static let patience: Int32 = 10_000

  private static func run(_ agent: String, _ output: MembersOutput, request: String) -> Int32 {
    do throws(ControlFailure) {
      let path = try AgentSearch().path(of: agent)
      let connection = try ControlConnection(path: path, request: request)
      while true {
        guard let line = try connection.next(within: output.hasList ? nil : patience) else {
          if connection.isUnread { return ExitCode.success }
          throw ControlFailure("the agent at \(path) has disconnected")
        }
        guard try output.take(line) else { return ExitCode.success }
        if output.hasList, request != "watch" { return output.isEmpty ? ExitCode.nothing : ExitCode.success }
      }
    } catch {
      Standard.error("grapevine members: \(error)\n")
      return error.reason == "unknown" ? ExitCode.nothing : ExitCode.failure
    }
  }
}
