// The commands of the quickstart must print what it shows.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Documentation: quickstart", .timeLimit(.minutes(5)))
  struct TutorialTests {
    /// The lines that begin with a prompt, each with the output below it.
    private func steps(of text: String) -> [(command: String, output: [String])] {
      var steps: [(command: String, output: [String])] = []
      var isOutput = false
      for line in text.split(separator: "\n") {
        if line.hasPrefix("$ ") {
          steps.append((String(line.dropFirst(2)), []))
          isOutput = true
        } else if line.hasPrefix("```") {
          isOutput = false
        } else if isOutput {
          steps[steps.count - 1].output.append(masked(line))
        }
      }
      return steps
    }

    /// Hides ids, times and the widths of columns.
    private func masked(_ line: Substring) -> String {
      String(
        line.replacing(#/\d{4}-\S+Z|[0-9a-f]{8,}|\d+ s$|alive +\d+|-{2,}/#, with: "#").replacing(
          #/ +/#, with: " "))
    }

    private func run(_ command: String, in shell: RunningProgram) -> [String] {
      shell.say("\(command)\necho; echo DONE\n")
      var lines: [String] = []
      while let line = shell.nextLine(), line != "DONE" { lines.append(masked(line[...])) }
      return lines.filter { !$0.isEmpty }
    }

    @Test func `three members share a message and a setting, and one returns after a kill`() async throws {
      var text = try #require(Page.all.first { $0.path == "Docs/quickstart.md" }).text
      for port in ["7946", "7947", "7948"] { text = text.replacing(port, with: "PORT\(port)") }
      for port in ["7946", "7947", "7948"] { text = text.replacing("PORT\(port)", with: "\(reservedPort())") }
      let (folder, steps) = (try TemporaryDirectory(), steps(of: text))
      let shell = try RunningProgram([], program: URL(filePath: "/bin/bash"))
      let programs = RunningProgram.grapevine.deletingLastPathComponent().path
      _ = run("cd '\(folder.path)'; PATH='\(programs)':$PATH; exec 2>errors", in: shell)
      defer { _ = run("kill $(jobs -p); wait", in: shell) }
      #expect(steps.count > 12)
      for step in steps {
        var output = run(step.command, in: shell)
        // A reader waits for the cluster, and repeats a command that only looks.
        for _ in 0..<600 where !step.output.isEmpty && output != step.output {
          try await Task.sleep(for: .milliseconds(100))
          output = run(step.command, in: shell)
        }
        try #require(step.output.isEmpty || output == step.output, "\(step.command) prints \(output)")
      }
      #expect(run("wait; grep -l 'Z info ended$' *.log", in: shell) == ["ann.log", "bob.log", "cy.log"])
      withExtendedLifetime(folder) {}
    }
  }
#endif
