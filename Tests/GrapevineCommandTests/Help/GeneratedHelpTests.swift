// Manual pages and completions, which are made from the tables of the commands.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineCommand

@Suite("Manual pages and completions", .timeLimit(.minutes(5)))
struct GeneratedHelpTests {
  @Test("a manual page has every option of its command, and no line that is a macro by mistake")
  func manual() {
    let macros: Set<Substring> = [".TH", ".SH", ".SS", ".PP", ".TP", ".nf", ".fi", ".br"]
    for command in Command.all {
      let lines = ManualPage(of: command).text.split(separator: "\n")
      #expect(lines.first?.hasPrefix(".TH GRAPEVINE-\(command.name.uppercased()) 1 ") == true)
      for line in lines where line.hasPrefix(".") || line.hasPrefix("'") {
        #expect(macros.contains(line.prefix(3)), "\(line)")
      }
      for option in command.tables.flatMap(\.options) {
        let name = option.name.replacing("-", with: "\\-")
        #expect(lines.contains { $0.hasPrefix("\\fB\(name)") }, "\(command.name) \(option.name)")
      }
    }
    let overview = ManualPage(of: Command.all).text
    #expect(overview.contains("grapevine\\-agent(1)") && overview.contains("GRAPEVINE_AGENT"))
  }

  @Test func `every option of the agent is in one group, and the first group has a dozen`() throws {
    let table = try Command.named("agent").tables[0]
    #expect(table.groups.flatMap(\.names).sorted() == table.options.map(\.name).sorted())
    #expect(table.groups.first?.names.count == 12)
  }

  @Test func `the agent's help and manual page have an example, and then the same groups`() throws {
    let command = try Command.named("agent")
    let table = command.tables[0]
    let expected: [String] = table.groups.flatMap { [$0.title] + $0.names } + ["--help"]
    let help = table.help(width: 100).split(separator: "\n")
    #expect(help.prefix { $0 != "Common options:" }.contains { $0.hasPrefix("  grapevine agent --") })
    let inHelp: [String] = help.drop { $0 != "Common options:" }.compactMap { line in
      if line.hasPrefix("  --") { return String(line.dropFirst(2).prefix { $0 != " " }) }
      return line.hasPrefix(" ") ? nil : String(line.dropLast())
    }
    #expect(Array(inHelp.prefix(expected.count)) == expected)
    let page = ManualPage(of: command).text.replacing("\\-", with: "-").split(separator: "\n")
    #expect(page.prefix { $0 != ".SH OPTIONS" }.contains { $0.hasPrefix("grapevine agent --") })
    let inPage: [String] = page.compactMap { line in
      if line.hasPrefix("\\fB--") { return String(line.dropFirst(3).prefix { $0 != " " && $0 != "\\" }) }
      return line.hasPrefix(".SS ") ? String(line.dropFirst(4)) : nil
    }
    #expect(inPage == expected)
  }

  /// The completions that bash offers for the last word of a line.
  private func completions(_ words: String...) throws -> [String] {
    let script = """
      source <("$0" help --completions bash)
      COMP_WORDS=(grapevine "$@"); COMP_CWORD=$#
      _grapevine
      printf '%s\\n' "${COMPREPLY[@]}"
      """
    let bash = try RunningProgram(
      ["-c", script, RunningProgram.grapevine.path] + words, program: URL(filePath: "/bin/bash"))
    let result = bash.finish()
    #expect(result.code == 0 && result.error.isEmpty, "\(result)")
    return result.output.split(separator: "\n").map(String.init)
  }

  @Test("bash completes commands, verbs, options and their values")
  func bash() throws {
    #expect(try completions("me") == ["members"])
    #expect(try completions("help", "forg") == ["forget"])
    #expect(try completions("tuples", "re") == ["remove", "restore"])
    #expect(try completions("tuples", "put", "--ex") == ["--expires"])
    #expect(try completions("agent", "--overlay", "s") == ["scamp"])
    #expect(try completions("agent", "--probe") == ["--probe-interval"])
  }

  @Test("bash completes a directory with a slash, and a name with spaces as one word")
  func files() throws {
    let directory = try TemporaryDirectory()
    mkdir(directory.file("sub one"), 0o700)
    // A terminal, since readline completes names of files itself: script(1). The command prints its words instead.
    let shell = try RunningProgram(
      ["-qec", "env PS1= bash --norc --noprofile -i", "/dev/null"],
      environment: ["HOME": directory.path, "TERM": "dumb"], program: URL(filePath: "/usr/bin/script"))
    shell.say(
      """
      source <('\(RunningProgram.grapevine.path)' help --completions bash); cd; grapevine() { printf '<%s>' "$@"; }
      grapevine agent --data su\t
      exit

      """)
    #expect(shell.finish().output.contains("<agent><--data><sub one/>"))
  }

  @Test("every shell gets every command", arguments: Completions.allCases)
  func shells(shell: Completions) {
    for command in Command.all { #expect(shell.script.contains(command.name), "\(command.name)") }
    #expect(shell.script.contains("probe-interval"))
  }

  @Test func `help explains the web page also where its program is missing`() throws {
    let folder = RunningProgram.grapevine.deletingLastPathComponent().appending(
      path: "alone-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let alone = folder.appending(path: "grapevine")
    try FileManager.default.linkItem(at: RunningProgram.grapevine, to: alone)
    let help = try RunningProgram(["help", "web"], program: alone).finish()
    #expect(help.code == 0 && help.output.contains("--http-token") && help.error.isEmpty, "\(help)")
    let demo = try RunningProgram(["help", "demo"], program: alone).finish()
    let words = demo.output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    #expect(words.contains("--nodes, up to 64"), "\(demo)")
  }
}
