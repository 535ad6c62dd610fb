// `grapevine help`: the help of all commands, or of one.

import GrapevineConsole

/// Prints help.
enum HelpCommand {
  static let table = CommandLineTable(
    name: "help",
    summary: "Prints what commands there are, or the help of one.",
    options: [
      Option(name: "--commands", value: .flag, help: "Print the names of all commands, one a line"),
      Option(name: "--man", value: .flag, help: "Print a manual page, for man(1), of the command or of all"),
      Option(
        name: "--completions", placeholder: "SHELL",
        value: .choice(Completions.allCases.map(\.rawValue), default: "bash"),
        help: "Print what the shell needs to complete commands and options: bash, zsh or fish",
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
      "failure, such as a port in use, no agent that answers, or output that cannot be written"
    ),
    (ExitCode.broken, "partial success: some messages did not arrive, or some members did not answer"),
    (ExitCode.nothing, "the requested item, such as a tuple or a member, does not exist"),
    (ExitCode.condition, "a condition does not hold, and nothing was written"),
    (ExitCode.usage, "the command line cannot be understood"),
    (ExitCode.interrupted, "ended at once by a second signal"),
  ]

  /// Returns the list of all commands.
  static func overview(width: Int) -> String {
    Paragraphs.wrapped(introduction, width: width)
      + CommandLineTable.list(Command.all.map { ($0.name, $0.summary) }, width: width)
      + Paragraphs.wrapped(notes, width: width)
      + CommandLineTable.list(exitCodes.map { ("\($0.code)", $0.meaning) }, width: width) + example
  }

  private static let introduction = """
    grapevine: reliable gossip between processes

    Usage: grapevine COMMAND [OPTION]...

    Commands:

    """
  private static let notes = """

    Options:
      --help     Print this help; 'grapevine help COMMAND' explains a command
      --version  Print the version

    Commands that ask an agent find the one of this user. Where several run, choose one with --agent or with the variable
    GRAPEVINE_AGENT.

    Exit codes:

    """
  private static let example = """

    Example:
      grapevine demo --nodes 8 --messages 100

    """
}
