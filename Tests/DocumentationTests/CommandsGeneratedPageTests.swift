// Generates Docs/commands.md from the manual pages that `grapevine help --man` prints.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Documentation: GeneratedPage of commands")
  struct CommandsGeneratedPageTests {
    private static let introduction: String = """
      This page is generated from the help texts of `grapevine`. Do not edit it: change the help, and run `make reference`.

      # Command reference

      Every command with its options, defaults and exit codes. `grapevine help COMMAND` prints the same text in a terminal.
      For an introduction, see [the agent](agent.md).

      """

    @Test func `the command reference matches the help`() throws {
      var page: String = try Self.introduction + markdown(of: help("--man"))
      for name in try help("--commands").split(separator: "\n").map(String.init) {
        page += try "\n## grapevine \(name)\n" + markdown(of: help("--man", name))
        if Self.separatePrograms.contains(name) {
          page += try "\n```text\n\(output(of: [name, "--help"]))```\n"
        }
      }
      try GeneratedPage.check(page, isAt: "Docs/commands.md")
    }

    /// Commands whose options only their own programs know.
    private static let separatePrograms: Set<String> = ["zgossip", "simulate", "bench"]

    private func help(_ arguments: String...) throws -> String { try output(of: ["help"] + arguments) }

    private func output(of arguments: [String]) throws -> String {
      let (output, error, code) = try RunningProgram(arguments).finish()
      try #require(code == 0, "\(error)")
      return output
    }

    /// Converts the macros that `ManualPage` writes. Lists become tables, and verbatim text becomes code blocks.
    private func markdown(of manual: String) -> String {
      let plain: String = manual.replacing(#/\\(fB|fR|&)/#, with: "").replacing("\\-", with: "-")
        .replacing("\\e", with: "\\").replacing("\n.br\n", with: "\n")
      var text: String = ""
      for section in plain.split(separator: "\n.SH ").dropFirst() {
        let title: String = section.prefix { $0 != "\n" }.lowercased()
        var lines: ArraySlice<String> = section.components(separatedBy: "\n").dropFirst()
        switch title {
        case "name", "see also": continue
        case "synopsis": lines = [".nf"] + lines + [".fi"]
        case "description", "options", "exit status", "commands", "environment": break
        case "notes", "examples": text += "\n\(title.capitalized):\n"
        default: text += "\n### grapevine \(title)\n"
        }
        let column: String = Self.columns[title] ?? "option"
        var isInTable: Bool = false
        while let line = lines.popFirst() {
          if line == ".TP", let name = lines.popFirst(), let meaning = lines.popFirst() {
            if !isInTable { text += "\n| \(column) | meaning |\n|---|---|\n" }
            text += "| \(term(name)) | \(escaped(meaning)) |\n"
          } else if line == ".nf" {
            let block: ArraySlice<String> = lines.prefix { $0 != ".fi" }
            lines = lines.dropFirst(block.count + 1)
            text += "\n```text\n\(block.joined(separator: "\n"))\n```\n"
          } else if line.hasPrefix(".SS ") {
            text += "\n### \(line.dropFirst(4))\n"
          } else if line != ".PP", !line.isEmpty {
            text += "\n\(escaped(line))\n"
          }
          isInTable = line == ".TP"
        }
      }
      return text
    }

    /// The heading of a table's first column, by section.
    private static let columns: [String: String] = [
      "commands": "command", "environment": "environment variable", "exit status": "exit code",
    ]

    /// Formats the name in a row. A reference to a command's manual page becomes a link.
    private func term(_ name: String) -> String {
      guard let command = name.wholeMatch(of: #/grapevine-(\w+)\(1\)/#)?.1 else {
        return "`\(name.replacing("|", with: "\\|"))`"
      }
      return "[`\(command)`](#grapevine-\(command))"
    }

    private func escaped(_ text: String) -> String { text.replacing(#/[*|<$\\]/#) { "\\\($0.output)" } }
  }
#endif
