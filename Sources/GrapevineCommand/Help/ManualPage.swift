// Manual pages, made from the commands' tables.
//
// Source: groff_man(7), of which only macros are used that mandoc has too.

import GrapevineConsole

/// A page of section 1.
struct ManualPage {
  private var lines: [String] = []

  var text: String { lines.joined(separator: "\n") + "\n" }

  /// Creates the page of a command.
  init(of command: Command) {
    begin("grapevine-\(command.name)", command.summary)
    guard !command.tables.isEmpty else {
      heading("Synopsis")
      add(bold("grapevine \(command.name)") + " [OPTION]...")
      heading("Description")
      add(
        escaped(
          "Runs the separate program grapevine-\(command.name), which is built from source. --help lists its options."
        ))
      return
    }
    heading("Synopsis")
    for (index, table) in command.tables.enumerated() {
      if index > 0 { lines.append(".br") }
      add(escaped(table.usage))
    }
    let hasVerbs = command.tables.count > 1
    for table in command.tables {
      heading(hasVerbs ? table.name : "Description")
      paragraphs(table.summary)
      describe(table)
    }
    heading("See also")
    add(bold("grapevine") + "(1)")
  }

  /// Creates the page of all commands.
  init(of commands: [Command]) {
    begin("grapevine", "cluster membership, pub/sub and a replicated key-value map")
    heading("Synopsis")
    add(bold("grapevine") + " COMMAND [OPTION]...")
    heading("Commands")
    list(commands.map { ("grapevine-\($0.name)(1)", $0.summary) })
    heading("Environment")
    list([
      (
        AgentSearch.variable, "The agent to connect to: its port, its control socket or unix:DIRECTORY/NUMBER"
      ),
      (
        "XDG_RUNTIME_DIR",
        "The directory in which your agents create their control sockets, as grapevine/PORT.sock"
      ),
    ])
    heading("Exit status")
    list(HelpCommand.exitCodes.map { ("\($0.code)", $0.meaning) })
  }

  private mutating func begin(_ name: String, _ summary: String) {
    lines.append(".TH \(name.uppercased()) 1 \"\" \"Grapevine \(Release.version)\" \"Grapevine\"")
    heading("Name")
    add("\(escaped(name)) \\- \(escaped(summary))")
  }

  /// Adds the options, notes, exit codes and examples of a table.
  private mutating func describe(_ table: CommandLineTable) {
    if let example = table.firstExample {
      lines.append(".PP")
      verbatim(example)
    }
    heading("Options")
    for (title, rows) in table.sections {
      if !table.groups.isEmpty { lines.append(".SS \(title)") }
      list(rows)
    }
    if !table.notes.isEmpty {
      heading("Notes")
      verbatim(table.notes)
    }
    heading("Exit status")
    list(table.exitCodes.map { ("\($0.code)", $0.meaning) })
    heading("Examples")
    verbatim(table.example)
  }

  private mutating func heading(_ name: String) { lines.append(".SH \(name.uppercased())") }

  private mutating func paragraphs(_ text: String) {
    add(escaped(text.split(separator: "\n").joined(separator: " ")))
  }

  private mutating func list(_ rows: [(name: String, help: String)]) {
    for (name, help) in rows {
      lines.append(".TP")
      add(bold(name))
      add(escaped(help))
    }
  }

  /// Adds text that keeps its lines and columns.
  private mutating func verbatim(_ text: String) {
    lines.append(".nf")
    for line in text.split(separator: "\n", omittingEmptySubsequences: false) { add(escaped(String(line))) }
    lines.append(".fi")
  }

  /// Adds a line of text. A leading dot or apostrophe is escaped, since it would start a macro.
  private mutating func add(_ line: String) {
    lines.append(line.hasPrefix(".") || line.hasPrefix("'") ? "\\&" + line : line)
  }

  private func bold(_ text: String) -> String { "\\fB\(escaped(text))\\fR" }

  private func escaped(_ text: String) -> String {
    text.reduce(into: "") { escaped, letter in
      switch letter {
      case "\\": escaped += "\\e"
      case "-": escaped += "\\-"
      default: escaped.append(letter)
      }
    }
  }
}
