// `grapevine help`: the help of all commands, or of one.

import GrapevineConsole

/// Prints help.
enum HelpCommand {
  static let table = CommandLineTable(
    name: "help",
    summary: "Lists the commands, or prints the help of one command.",
    options: [
      Option(name: "--commands", value: .flag, help: "Print the names of all commands, one per line"),
      Option(
        name: "--man", value: .flag,
        help: "Print the command's manual page for man(1), or the overview page without a COMMAND"),
      Option(
        name: "--completions", placeholder: "SHELL",
        value: .choice(Completions.allCases.map(\.rawValue), default: "bash"),
        help: "Print a shell completion script for bash, zsh or fish",
        defaultText: "none"),
    ],
    operands: [
      Operand(name: "COMMAND", help: "The command, such as agent"),
      Operand(name: "VERB", help: "The command's verb, such as put for tuples"),
    ],
    exitCodes: [
      (ExitCode.success, "the help was printed"),
      (ExitCode.usage, "there is no such command"),
    ],
    example: """
      grapevine help agent
      grapevine help tuples put
      grapevine help --man agent | man -l -
      source <(grapevine help --completions bash)
      """)

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    if arguments.has("--commands") { return Standard.output(Command.all.map { $0.name + "\n" }.joined()) }
    if arguments.has("--completions") {
      return Standard.output(Completions(rawValue: arguments.text("--completions"))?.script ?? "")
    }
    if arguments.has("--man") {
      guard let name = arguments.operand else { return Standard.output(ManualPage(of: Command.all).text) }
      return Standard.output(ManualPage(of: try Command.named(name)).text)
    }
    guard let name = arguments.operand else { return Standard.output(overview(width: Terminal.width)) }
    let command = try Command.named(name)
    // Without starting it: a program of its own may be missing.
    if arguments.operands.count == 1, command.tables.count == 1 {
      return Standard.output(command.tables[0].help)
    }
    return try command.run(arguments.operands.dropFirst() + ["--help"])
  }

  /// The exit codes that all commands share.
  static let exitCodes: [(code: Int32, meaning: String)] = [
    (ExitCode.success, "success"),
    (
      ExitCode.failure,
      "failure: for example, a port is in use, no agent responds, or the output cannot be written"
    ),
    (ExitCode.broken, "partial success: some messages were not delivered, or some members did not reply"),
    (ExitCode.nothing, "the requested item, such as a tuple or a member, does not exist"),
    (ExitCode.condition, "nothing was done: the condition of a write was not met, or a request was refused"),
    (ExitCode.handlerFailed, "the handler of a request failed"),
    (ExitCode.usage, "invalid command line"),
    (ExitCode.interrupted, "interrupted by a second signal"),
  ]

  /// Returns the list of all commands.
  static func overview(width: Int) -> String {
    Paragraphs.wrapped(introduction, width: width)
      + CommandLineTable.list(Command.all.map { ($0.name, $0.summary) }, width: width)
      + Paragraphs.wrapped(notes, width: width)
      + CommandLineTable.list(exitCodes.map { ("\($0.code)", $0.meaning) }, width: width) + example
  }

  private static let introduction = """
    grapevine: cluster membership, pub/sub and a replicated key-value map

    Usage: grapevine COMMAND [OPTION]...

    Commands:

    """
  private static let notes = """

    Options:
      --help     Print this help; 'grapevine help COMMAND' explains a command
      --version  Print the version

    Most commands connect to an agent that runs on this machine as your user. If several are running,
    select one with --agent or the environment variable GRAPEVINE_AGENT.

    Exit codes:

    """
  private static let example = """

    Example:
      grapevine demo --nodes 8 --messages 100

    """
}
