// The verbs of `grapevine tuples`: name, purpose and options of each.

import GrapevineConsole

/// The verbs for tuples.
package enum TuplesVerb: String, CaseIterable, Sendable {
  case get, put, hold, remove, list, watch, count, backup, restore, `import`

  static var names: String { allCases.map(\.rawValue).joined(separator: ", ") }

  package var meaning: String {
    switch self {
    case .get: "Print the value of a key"
    case .put: "Set the value of a key"
    case .hold: "Hold a tuple while a command runs, or a health check passes"
    case .remove: "Remove a key"
    case .list: "List keys and values"
    case .watch: "List keys and values, then print changes"
    case .count: "Count tuples"
    case .backup: "Save all tuples to a file"
    case .restore: "Restore tuples from a backup"
    case .import: "Write the tuples that list --json has printed"
    }
  }

  var use: Readiness.Use {
    switch self {
    case .get, .list, .count: .read
    case .watch: .watch
    case .put, .hold, .remove, .backup, .restore, .import: .write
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
    case .import: Self.importTable
    }
  }

  private static let hex = Option(
    name: "--hex", value: .flag,
    help: "Read and print keys in hexadecimal, so that they can contain any bytes")
  private static let ifVersion = Option(
    name: "--if-version", placeholder: "VERSION", value: .text(default: ""),
    help: "Proceed only if the tuple has this version at the local agent", defaultText: "none")
  private static let noWait = Option(
    name: "--no-wait", value: .flag,
    help: "Do not wait for the write to reach the agent's disk. Has no effect if the agent runs without "
      + "--data")
  private static let dryRun = Option(
    name: "--dry-run", value: .flag, help: "Count the tuples that would be written, without writing them")
  private static let prefix = Operand(
    name: "PREFIX", help: "Include only keys with this prefix. Without it, all keys", takesBytes: true)
  private static let key = Operand(
    name: "KEY", help: "The key, at most 255 bytes", isRequired: true, takesBytes: true)

  /// The codes that the verb can end with.
  private static func codes(_ more: Int32...) -> [(code: Int32, meaning: String)] {
    TuplesCommand.exitCodes.filter {
      ([ExitCode.success, ExitCode.failure, ExitCode.usage] + more).contains(
        $0.code)
    }
  }

  private static let conditionNote = """
    A condition is checked against the local agent's copy only, so it is not a lock. If another agent
    writes the same key concurrently, both writes succeed and the higher version wins. Use conditions to
    avoid unnecessary writes.
    """
  private static let textNote = """
    Each line of text output contains a key, a tab and the value, with control characters shown as
    \\xNN. A value that is not UTF-8, or is longer than 256 bytes, is truncated or shown as its length.
    Use get or --json for the whole value.
    """

  private static let getTable = CommandLineTable(
    name: "tuples get",
    summary:
      "Prints the value of a key from the local agent's copy, as raw bytes.",
    options: [
      .agent, Readiness.option, Readiness.staleOption, hex,
      Option(
        name: "--json", value: .flag,
        help:
          "Print a JSON object with the version and other metadata. A value that is not UTF-8 is in "
          + "\"valueBase64\""
      ),
    ],
    operands: [key], notes: "On a terminal, a newline is added if the value does not end with one.",
    exitCodes: codes(ExitCode.nothing),
    example: """
      grapevine tuples get flags/sale
      grapevine tuples get motd > motd.txt
      """)

  private static let putTable = CommandLineTable(
    name: "tuples put",
    summary: "Sets the value of a key, and prints the new version once the write is on the agent's disk.",
    options: [
      .agent, Readiness.option, hex,
      Option(
        name: "--file", placeholder: "FILE", value: .text(default: ""),
        help: "Read the value from this file",
        defaultText: "none", takesBytes: true),
      Option(
        name: "--expires", placeholder: "TIME", value: .text(default: ""),
        help:
          "Set a TTL, such as 500ms, 30s, 5m, 12h or 7d. The tuple expires unless it is written again",
        defaultText: "no TTL"),
      Option(
        name: "--renewed", placeholder: "TIME", value: .text(default: ""),
        help: "Set a TTL that the agent renews for as long as it runs",
        defaultText: "no TTL"),
      Option(
        name: "--ephemeral", value: .flag,
        help: "Remove the tuple when this agent leaves, fails or restarts"),
      Option(
        name: "--if-absent", value: .flag, help: "Write only if the key does not exist at the local agent"),
      ifVersion, noWait, .agentJSON,
    ],
    operands: [
      key,
      Operand(name: "VALUE", help: "The value, or - to read it from standard input", takesBytes: true),
    ],
    notes: """
      Values are limited to 64 KiB, unless the agents set another --value-limit. Put -- before a key or
      value that begins with a dash.

      \(conditionNote)
      """,
    exitCodes: codes(ExitCode.condition),
    example: """
      grapevine tuples put flags/sale on --expires 2h
      grapevine tuples put motd --file motd.txt
      date | grapevine tuples put now -
      grapevine tuples put host/$HOSTNAME up --ephemeral
      """)

  private static let holdTable: CommandLineTable = CommandLineTable(
    name: "tuples hold",
    summary:
      "Holds a tuple while a command runs, or while a health check passes. Use it to register a service.",
    options: [.agent, Readiness.option, hex] + HealthCheck.options,
    operands: [
      key,
      Operand(
        name: "VALUE", help: "The value, or - to read it from standard input", isRequired: true,
        takesBytes: true),
      Operand(
        name: "COMMAND", help: "The program and its arguments, after --", isRepeated: true, takesBytes: true),
    ],
    notes: """
      COMMAND replaces this process, so it receives all signals and determines the exit code. It must stay
      in the foreground. A helper process holds the tuple until the command exits or is killed. As in a
      shell, the exit code is 127 if the command is not found, and 126 if it cannot be executed.

      With --check, this process runs next to your service, and waits for the agent if none is running.
      Each change of state is logged to standard error with the check's output. If a check times out and
      cannot be killed, no other check starts until it exits, and each interval counts as a failure.

      The tuple is written again after the agent restarts, unless another writer has removed or replaced
      it. In that case a COMMAND keeps running, and --check exits. Use a separate key for each instance.
      """,
    exitCodes: [
      (
        ExitCode.success,
        "with --check: stopped by a signal, or another writer removed or replaced the tuple"
      ),
      (
        ExitCode.failure,
        "the agent rejected the write, or (without --check) no agent responds; the command was not run"
      ),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine tuples hold service/web/$HOSTNAME 10.0.0.4:8000 -- python3 -m http.server 8000
      grapevine tuples hold service/web/$HOSTNAME 10.0.0.4:80 --check 'curl -fsS localhost/health'
      """)

  private static let removeTable = CommandLineTable(
    name: "tuples remove",
    summary: "Removes a key from the whole cluster, and prints the version of the removal.",
    options: [.agent, Readiness.option, hex, ifVersion, noWait, .agentJSON], operands: [key],
    notes: conditionNote,
    exitCodes: codes(ExitCode.nothing, ExitCode.condition),
    example: "grapevine tuples remove flags/sale")

  private static let listTable = CommandLineTable(
    name: "tuples list", summary: "Lists the tuples in the local agent's copy, sorted by key.",
    options: [
      .agent, Readiness.option, Readiness.staleOption, hex,
      Option(name: "--keys", value: .flag, help: "Show keys without values"),
      .agentJSON,
    ],
    operands: [prefix],
    notes: textNote + """


      A long list is not a snapshot: each line shows the tuple's value when that line is printed.
      For a snapshot, use backup.

      JSON: a line {"key": ..., "value": ..., "version": ..., ...} for each tuple, then {"end": true,
      "count": ...}.
      """,
    exitCodes: codes(),
    example: """
      grapevine tuples list service/
      grapevine tuples list --keys | wc -l
      """)

  private static let watchTable = CommandLineTable(
    name: "tuples watch",
    summary: "Lists the current tuples and a separator line, then prints changes until Ctrl-C.",
    options: [
      .agent, Readiness.option, Readiness.staleOption, hex,
      Option(
        name: "--key", placeholder: "KEY", value: .text(default: ""), help: "Watch only this key",
        defaultText: "all keys that begin with PREFIX", takesBytes: true),
      Option(
        name: "--renewals", value: .flag, help: "Also report writes that do not change the value"),
      .agentJSON,
    ],
    operands: [prefix],
    notes: textNote + """


      A change is published, renewed, removed, expired or departed (the writer is no longer a member). If
      you read the output too slowly, the watch skips to the latest change of each key.

      JSON: the same lines as list, then {"event": "tuple", "change": ..., "key": ..., ...} for each
      change.
      """,
    exitCodes: codes().map {
      $0.code == ExitCode.success
        ? ($0.code, "SIGINT or SIGTERM was received, or the output was closed") : $0
    },
    example: """
      grapevine tuples watch service/
      grapevine tuples watch --key leader --json
      """)

  private static let countTable = CommandLineTable(
    name: "tuples count", summary: "Prints the number of tuples in the local agent's copy.",
    options: [
      .agent, Readiness.option, Readiness.staleOption,
      Option(
        name: "--json", value: .flag, help: "Print one JSON object, with the counters of the agent's store"),
    ],
    exitCodes: codes(), example: "grapevine tuples count")

  private static let backupTable = CommandLineTable(
    name: "tuples backup",
    summary: "Saves a consistent snapshot of a running agent's tuples to a file.",
    options: [
      .agent, Readiness.option, Option(name: "--force", value: .flag, help: "Replace FILE if it exists"),
      .agentJSON,
    ],
    operands: [
      Operand(
        name: "FILE", help: "The file to create, or - for standard output", isRequired: true)
    ],
    notes: """
      The file appears only once it is complete and on disk, with mode 0600. You can also back up an agent
      that runs without --data. Do not copy the data directory of a running agent instead, because the
      copy may be corrupt.

      'grapevine tuples restore --help' explains how to restore the file.
      """,
    exitCodes: codes(),
    example: """
      grapevine tuples backup tuples-$(date +%F).backup
      kubectl exec grapevine-0 -- grapevine tuples backup - > tuples.backup
      """)

  private static let restoreTable = CommandLineTable(
    name: "tuples restore",
    summary: "Restores a backup into the running cluster, overwriting the same keys on all members.",
    options: [
      .agent, Readiness.option,
      dryRun,
      .agentJSON,
    ],
    operands: [
      Operand(
        name: "FILE",
        help: "A file from 'grapevine tuples backup', or - for standard input",
        isRequired: true)
    ],
    notes: """
      Tuples that were changed or removed since the backup return to their saved values. Other keys are
      not affected. Expired and ephemeral tuples are skipped, and damaged tuples are reported and skipped.
      If the backup does not fit in the map, nothing is written.

      If the whole cluster is lost, bootstrap a new one from the backup: copy the file into an empty
      directory as tuples.sqlite, and start the first agent with that directory as --data.
      """,
    exitCodes: codes().map {
      $0.code == ExitCode.failure
        ? ($0.code, "failed, or some tuples of the backup are damaged; see standard error") : $0
    },
    example: """
      grapevine tuples restore tuples.backup --dry-run
      grapevine tuples restore tuples.backup
      kubectl exec -i grapevine-0 -- grapevine tuples restore - < tuples.backup
      mkdir -m 700 data && cp tuples.backup data/tuples.sqlite && grapevine agent --data data
      """)

  private static let importTable = CommandLineTable(
    name: "tuples import",
    summary: "Writes tuples from JSON lines, overwriting the same keys on all members.",
    options: [.agent, Readiness.option, dryRun, .agentJSON],
    operands: [
      Operand(
        name: "FILE", help: "The output of 'grapevine tuples list --json', or - for standard input",
        isRequired: true)
    ],
    notes: """
      Each line is a JSON object with "key" or "keyHex", and "value" or "valueBase64". A tuple with
      "expiresAt" expires at that time, in milliseconds since 1970. Expired and ephemeral tuples are
      skipped, and other keys are not affected.

      If a line is invalid, a key occurs twice, or the tuples do not fit in the map, nothing is written.
      """,
    exitCodes: codes(),
    example: """
      grapevine tuples list flags/ --json > flags.jsonl
      grapevine tuples import flags.jsonl --dry-run
      grapevine tuples import - < flags.jsonl
      """)
}
