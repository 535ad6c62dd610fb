// The verbs of `grapevine tuples`: name, purpose and options of each.

import GrapevineConsole

/// The verbs for tuples.
package enum TuplesVerb: String, CaseIterable, Sendable {
  case get, put, hold, remove, list, watch, count, backup, restore

  static var names: String { allCases.map(\.rawValue).joined(separator: ", ") }

  package var meaning: String {
    switch self {
    case .get: "Write the value of a key to standard output"
    case .put: "Write a value to a key"
    case .hold: "Hold a tuple while a command runs, or a check succeeds"
    case .remove: "Remove the tuple of a key"
    case .list: "Show keys and values"
    case .watch: "Show keys and values, then their changes"
    case .count: "Count tuples"
    case .backup: "Write all tuples into a file"
    case .restore: "Write the tuples of a backup back"
    }
  }

  package var table: CommandLineTable {
    switch self {
    case .get: Self.getTable
    case .put: Self.putTable
    case .hold: Self.holdTable
    case .remove: Self.removeTable
    case .list: Self.listTable
    case .watch: Self.watchTable
    case .count: Self.countTable
    case .backup: Self.backupTable
    case .restore: Self.restoreTable
    }
  }

  private static let hex = Option(
    name: "--hex", value: .flag,
    help: "Keys are read, and in text shown, as hexadecimal digits: they may be any bytes")
  private static let ifVersion = Option(
    name: "--if-version", placeholder: "VERSION", value: .text(default: ""),
    help: "Only if that is the tuple's present version, as far as the agent knows", defaultText: "none")
  private static let noWait = Option(
    name: "--no-wait", value: .flag,
    help: "Do not wait until it is on the agent's disk; an agent without --data has none to wait for")
  private static let prefix = Operand(
    name: "PREFIX", help: "The prefix of the keys; all keys without it", takesBytes: true)
  private static let key = Operand(
    name: "KEY", help: "The key, at most 255 bytes", isRequired: true, takesBytes: true)

  /// The codes that the verb can end with.
  private static func codes(_ more: Int32...) -> [(code: Int32, meaning: String)] {
    TuplesCommand.exitCodes.filter {
      ([TuplesCommand.Code.done, TuplesCommand.Code.failed, TuplesCommand.Code.usage] + more).contains(
        $0.code)
    }
  }

  private static let conditionNote = """
    A condition is checked against what this agent knows at that moment. Another agent may write the same key at
    the same time: both succeed then, and the greater version counts. A condition saves useless writes; it is no lock.
    """
  private static let textNote = """
    Text has the key, a tab and the value in each line, with control characters shown as \\xNN. A value that is not
    UTF-8 or longer than 256 bytes is shown in part or by its length; get and --json have all of it.
    """

  private static let getTable = CommandLineTable(
    name: "tuples get",
    summary:
      "Writes the value of a key, as the agent knows it, to standard output: its bytes and nothing else.",
    options: [
      .agent, Readiness.option, hex,
      Option(
        name: "--json", value: .flag,
        help:
          "Print one JSON object instead, with the version and the rest; \"valueBase64\" where it is not UTF-8"
      ),
    ],
    operands: [key], notes: "On a terminal, a line break is added where the value ends without one.",
    exitCodes: codes(TuplesCommand.Code.noSuchTuple),
    example: """
      grapevine tuples get flags/sale
      grapevine tuples get motd > motd.txt
      """)

  private static let putTable = CommandLineTable(
    name: "tuples put",
    summary: "Writes a value to a key and prints the version, when the agent has it on its disk.",
    options: [
      .agent, Readiness.option, hex,
      Option(
        name: "--file", placeholder: "FILE", value: .text(default: ""),
        help: "A file whose bytes are the value",
        defaultText: "none", takesBytes: true),
      Option(
        name: "--expires", placeholder: "TIME", value: .text(default: ""),
        help:
          "The tuple vanishes when that time is over, unless it is written again: 500ms, 30s, 5m, 12h or 7d",
        defaultText: "it stays"),
      Option(
        name: "--renewed", placeholder: "TIME", value: .text(default: ""),
        help: "As --expires, and the agent writes it again in time, for as long as it runs",
        defaultText: "it stays"),
      Option(
        name: "--ephemeral", value: .flag,
        help: "The tuple vanishes when this agent leaves, fails or is started again"),
      Option(name: "--if-absent", value: .flag, help: "Only if the agent knows no such tuple"),
      ifVersion, noWait, .agentJSON,
    ],
    operands: [
      key,
      Operand(name: "VALUE", help: "The value as text; - for the bytes of standard input", takesBytes: true),
    ],
    notes: """
      A value has at most as many bytes as the cluster's agents allow, 64 KiB unless --value-limit changes that.
      -- stands before a key or value that begins with a dash.

      \(conditionNote)
      """,
    exitCodes: codes(TuplesCommand.Code.conditionNotMet),
    example: """
      grapevine tuples put flags/sale on --expires 2h
      grapevine tuples put motd --file motd.txt
      date | grapevine tuples put now -
      grapevine tuples put host/$HOSTNAME up --ephemeral
      """)

  private static let holdTable: CommandLineTable = CommandLineTable(
    name: "tuples hold",
    summary: "Holds a tuple while a command runs, or while a health check succeeds.",
    options: [.agent, Readiness.option, hex] + HealthCheck.options,
    operands: [
      key,
      Operand(
        name: "VALUE", help: "The value as text; - for the bytes of standard input", isRequired: true,
        takesBytes: true),
      Operand(
        name: "COMMAND", help: "The program and its arguments, after --", isRepeated: true, takesBytes: true),
    ],
    notes: """
      The command replaces this process, so it gets all signals, and the exit code is the command's. It must stay in the
      foreground. A second process holds the tuple until the command ends, even when that is killed. As in a shell, the exit
      code is 127 when the command was not found, and 126 when it cannot be run.

      With --check, this process runs beside the program, and waits for an absent agent. One success writes the tuple.
      Standard error gets each change, with the check's output.

      The tuple returns after a restart of the agent, unless another writer has removed or replaced it. A COMMAND then
      runs on, and --check exits. Give each instance a key of its own.
      """,
    exitCodes: [
      (TuplesCommand.Code.done, "with --check: it was stopped, or another writer has ended the tuple"),
      (
        TuplesCommand.Code.failed,
        "the agent refused, or without --check none answers; the command was not run"
      ),
      (TuplesCommand.Code.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine tuples hold service/web/$HOSTNAME 10.0.0.4:8000 -- python3 -m http.server 8000
      grapevine tuples hold service/web/$HOSTNAME 10.0.0.4:80 --check 'curl -fsS localhost/health'
      """)

  private static let removeTable = CommandLineTable(
    name: "tuples remove",
    summary: "Removes the tuple of a key in the whole cluster and prints the removal's version.",
    options: [.agent, Readiness.option, hex, ifVersion, noWait, .agentJSON], operands: [key],
    notes: conditionNote,
    exitCodes: codes(TuplesCommand.Code.noSuchTuple, TuplesCommand.Code.conditionNotMet),
    example: "grapevine tuples remove flags/sale")

  private static let listTable = CommandLineTable(
    name: "tuples list", summary: "Shows the tuples that the agent knows, in order of their keys.",
    options: [
      .agent, Readiness.option, hex, Option(name: "--keys", value: .flag, help: "Show keys without values"),
      .agentJSON,
    ],
    operands: [prefix],
    notes: textNote + """


      A long list has each tuple as it was when its line was written; a backup has those of one moment.

      JSON: a line {"key": ..., "value": ..., "version": ..., ...} for each tuple, then {"end": true, "count": ...}.
      """,
    exitCodes: codes(),
    example: """
      grapevine tuples list service/
      grapevine tuples list --keys | wc -l
      """)

  private static let watchTable = CommandLineTable(
    name: "tuples watch",
    summary: "Shows the tuples that the agent knows, then a mark, then their changes until Ctrl-C.",
    options: [
      .agent, Readiness.option, hex,
      Option(
        name: "--key", placeholder: "KEY", value: .text(default: ""), help: "Watch this key alone",
        defaultText: "all that begin with PREFIX", takesBytes: true),
      Option(
        name: "--renewals", value: .flag, help: "Also when a tuple was written again with the same value"),
      .agentJSON,
    ],
    operands: [prefix],
    notes: textNote + """


      Changes are published, renewed, removed, expired and departed (its writer is no longer a member). While the
      output is not read, the watch waits, and keeps only the latest change of each key.

      JSON: as of list, then a line {"event": "tuple", "change": ..., "key": ..., ...} for each change.
      """,
    exitCodes: codes().map {
      $0.code == TuplesCommand.Code.done
        ? ($0.code, "SIGINT or SIGTERM was received, or the output was closed") : $0
    },
    example: """
      grapevine tuples watch service/
      grapevine tuples watch --key leader --json
      """)

  private static let countTable = CommandLineTable(
    name: "tuples count", summary: "Prints how many tuples the agent knows.",
    options: [
      .agent, Readiness.option,
      Option(
        name: "--json", value: .flag, help: "Print one JSON object, with the counters of the agent's store"),
    ],
    exitCodes: codes(), example: "grapevine tuples count")

  private static let backupTable = CommandLineTable(
    name: "tuples backup",
    summary: "Writes all tuples that the agent knows into a file, as they are at one moment, while it runs.",
    options: [
      .agent, Readiness.option, Option(name: "--force", value: .flag, help: "Replace FILE if it exists"),
      .agentJSON,
    ],
    operands: [
      Operand(
        name: "FILE", help: "The new file; - for standard output", isRequired: true)
    ],
    notes: """
      The file appears when it is whole and on the disk, for its owner only (mode 0600). An agent without --data
      can be backed up, too. Do not copy the data directory of a running agent instead: such a copy may be damaged.

      'grapevine tuples restore --help' explains how to use the file.
      """,
    exitCodes: codes(),
    example: """
      grapevine tuples backup tuples-$(date +%F).backup
      kubectl exec grapevine-0 -- grapevine tuples backup - > tuples.backup
      """)

  private static let restoreTable = CommandLineTable(
    name: "tuples restore",
    summary: "Writes the tuples of a backup over those of the running cluster, at all of its agents.",
    options: [
      .agent, Readiness.option,
      Option(name: "--dry-run", value: .flag, help: "Only count what would be written"), .agentJSON,
    ],
    operands: [
      Operand(
        name: "FILE",
        help: "A file from 'grapevine tuples backup'; - for standard input",
        isRequired: true)
    ],
    notes: """
      Removed and changed tuples are as in the backup again. Tuples with other keys stay. Left out are tuples whose time
      is over, and those that were bound to an agent (--ephemeral). Damaged tuples are named and left out. A backup for
      which the map has no room is refused before anything is written.

      When the whole cluster is gone, start a new one from the backup: put the file into an empty directory as
      tuples.sqlite, and start the first agent with --data and that directory.
      """,
    exitCodes: codes().map {
      $0.code == TuplesCommand.Code.failed
        ? ($0.code, "failed, or some tuples of the backup are damaged; see standard error") : $0
    },
    example: """
      grapevine tuples restore tuples.backup --dry-run
      grapevine tuples restore tuples.backup
      kubectl exec -i grapevine-0 -- grapevine tuples restore - < tuples.backup
      mkdir -m 700 data && cp tuples.backup data/tuples.sqlite && grapevine agent --data data
      """)
}
