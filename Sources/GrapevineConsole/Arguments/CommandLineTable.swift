// A command's table of options, its help and its parser.

/// The name, purpose and options of a command.
package struct CommandLineTable: Sendable {
  package var name: String
  /// Its purpose, in a line or a few.
  package var summary: String
  package var options: [Option]
  /// The operands, which have no option's name: each once, in this order.
  package var operands: [Operand] = []
  /// Paragraphs after the options.
  package var notes = ""
  /// One line for each exit code.
  package var exitCodes: [(code: Int32, meaning: String)]
  package var example: String
  /// An example that precedes the options, for a command with a long help.
  package var firstExample: String?
  /// The groups of a command with many options.
  package var groups: [OptionGroup]

  package init(
    name: String, summary: String, options: [Option], operands: [Operand] = [], notes: String = "",
    exitCodes: [(code: Int32, meaning: String)], example: String, firstExample: String? = nil,
    groups: [OptionGroup] = []
  ) {
    self.name = name
    self.summary = summary
    self.options = options
    self.operands = operands
    self.notes = notes
    self.exitCodes = exitCodes
    self.example = example
    self.firstExample = firstExample
    self.groups = groups
  }

  /// The help of the command, as wide as the terminal.
  package var help: String { help(width: Terminal.width) }

  /// How the command is called.
  package var usage: String {
    operands.reduce("grapevine \(name) [OPTION]...") {
      "\($0) \($1.usage)"
    }
  }

  /// A name in the help, and its explanation.
  package typealias Row = (name: String, help: String)

  /// Operands and options by group. The last section also has `--help` and all that no group names.
  package var sections: [(title: String, rows: [Row])] {
    var sections: [(title: String, rows: [Row])] = groups.map { group in
      (group.title, group.names.compactMap { name in options.first { $0.name == name } }.map(Self.row))
    }
    let grouped: Set<String> = Set(groups.flatMap(\.names))
    var last: (title: String, rows: [Row]) = sections.popLast() ?? ("Options", [])
    last.rows += operands.map { ($0.name, $0.help) }
    last.rows += options.filter { !grouped.contains($0.name) }.map(Self.row)
    last.rows.append(("--help", "Print this help"))
    return sections + [last]
  }

  private static func row(_ option: Option) -> Row {
    let left = option.placeholder.isEmpty ? option.name : "\(option.name) \(option.placeholder)"
    return (left, option.help + (option.shownDefault.map { " (default: \($0))" } ?? ""))
  }

  /// Returns the help of the command in lines of at most `width` characters, as far as words allow.
  package func help(width: Int) -> String {
    var text = Paragraphs.wrapped(summary, width: width) + "\n\nUsage: \(usage)\n"
    if let firstExample { text += "\nExample:\n" + Self.indented(firstExample) }
    for (title, rows) in sections { text += "\n\(title):\n" + Self.list(rows, width: width) }
    if !notes.isEmpty { text += "\n" + Paragraphs.wrapped(notes, width: width) + "\n" }
    text += "\nExit codes:\n" + Self.list(exitCodes.map { ("\($0.code)", $0.meaning) }, width: width)
    text += firstExample == nil ? "\nExample:\n" : "\nMore examples:\n"
    return text + Self.indented(example)
  }

  private static func indented(_ text: String) -> String {
    text.split(separator: "\n").map { "  \($0)\n" }.joined()
  }

  /// Formats names and meanings in two columns; on narrow screens, meanings are below the names.
  package static func list(_ rows: [(name: String, help: String)], width: Int) -> String {
    let column = (rows.map(\.name.count).max() ?? 0) + 4
    let isNarrow = width - column < 30
    let margin = String(repeating: " ", count: isNarrow ? 6 : column)
    return rows.map { name, help in
      let lines = Paragraphs.lines(of: help.split(separator: " "), width: width - margin.count)
      let first = isNarrow ? "  \(name)\n\(margin)" : padded("  \(name)", column)
      return first + lines.joined(separator: "\n\(margin)") + "\n"
    }.joined()
  }

  /// Parses a command line; returns nil when it asks for help.
  ///
  /// - Throws: `UsageError` naming the first option that cannot be understood.
  package func parse(_ arguments: [String]) throws(UsageError) -> Arguments? {
    var parsed = Arguments(options: options)
    var rest = arguments[...]
    var hasOptions = true
    while let argument = rest.popFirst() {
      if !hasOptions || (argument == "-" && !operands.isEmpty) {
        try add(argument, to: &parsed)
        continue
      }
      if argument == "--", !operands.isEmpty {
        hasOptions = false
        continue
      }
      if argument == "--help" || argument == "-h" { return nil }
      let (written, attached) = split(argument)
      guard let option = options.first(where: { $0.name == written }) else {
        // No option begins with a digit, so a negative number is an operand.
        let isOption: Bool = argument.hasPrefix("-") && argument.dropFirst().first?.isNumber != true
        guard !operands.isEmpty, !isOption else {
          throw unknown(argument, for: operands.dropFirst(parsed.operands.count).first)
        }
        try add(argument, to: &parsed)
        continue
      }
      if case .flag = option.value {
        guard attached == nil else {
          throw failure("\(option.name) takes no value, but got \(quoted(argument))")
        }
        parsed.add("", to: option.name)
        continue
      }
      if let alone = option.alone, attached == nil, rest.first?.hasPrefix("-") != false {
        parsed.add(alone, to: option.name)
        continue
      }
      guard let value = attached ?? rest.popFirst() else {
        throw failure("\(option.name) needs a value; write \(option.name) \(option.placeholder)")
      }
      // A missing value, as from an empty shell variable, would consume the next option.
      guard attached != nil || !options.contains(where: { $0.name == split(value).name }) else {
        throw failure("\(option.name) needs a value, before \(quoted(value))")
      }
      guard option.accepts(value) else {
        throw failure("\(option.name) is \(quoted(value)); it must be \(option.allowed ?? "UTF-8")")
      }
      parsed.add(value, to: option.name)
    }
    if parsed.operands.count < operands.count, operands[parsed.operands.count].isRequired {
      throw failure("\(operands[parsed.operands.count].name) is missing")
    }
    return parsed
  }

  private func add(_ operand: String, to parsed: inout Arguments) throws(UsageError) {
    guard parsed.operands.count < operands.count || operands.last?.isRepeated == true else {
      throw failure(
        "expected one \(operands.map(\.name).joined(separator: " and one ")), but got the extra "
          + "argument \(quoted(operand)): put text that contains spaces in quotes")
    }
    let place = operands[min(parsed.operands.count, operands.count - 1)]
    guard place.takesBytes || !RawText.isRaw(operand) else {
      throw failure("\(place.name) is \(quoted(operand)); it must be UTF-8")
    }
    parsed.operands.append(operand)
  }

  /// Returns a usage error of this command.
  package func failure(_ message: String) -> UsageError { UsageError(command: name, message: message) }

  /// The most names that an error lists. Chosen here: they fit into a line or two.
  private static let namesAtOnce = 12

  private func unknown(_ argument: String, for operand: Operand?) -> UsageError {
    let names = options.map(\.name) + ["--help"]
    let kind = argument.hasPrefix("-") ? "unknown option" : "unexpected argument"
    if argument.hasPrefix("-"), let meant = Suggestion.word(for: split(argument).name, among: names) {
      return failure("\(kind) \(quoted(argument)); did you mean \(meant)?")
    }
    if let operand, operand.isRequired || operand.takesBytes, !argument.hasPrefix("--") {
      return failure("\(kind) \(quoted(argument)); if it is the \(operand.name), write -- before it")
    }
    guard names.count <= Self.namesAtOnce else {
      return failure("\(kind) \(quoted(argument)); 'grapevine \(name) --help' lists all options")
    }
    return failure("\(kind) \(quoted(argument)); expected one of: \(names.joined(separator: ", "))")
  }

  /// Splits `--name=value` into its two parts.
  private func split(_ argument: String) -> (name: String, value: String?) {
    guard argument.hasPrefix("--"), let sign = argument.firstIndex(of: "=") else { return (argument, nil) }
    return (String(argument[..<sign]), String(argument[argument.index(after: sign)...]))
  }
}
