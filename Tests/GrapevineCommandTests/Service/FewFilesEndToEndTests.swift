// Agents that may open few files.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("An agent that may open no more files", .timeLimit(.minutes(3)))
struct FewFilesEndToEndTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  /// An agent over TCP that may open 36 files, of which it needs about 26 for itself.
  private func contact() throws -> (agent: RunningProgram, address: String) {
    let line = [
      "-c", "ulimit -n 36 && exec \"$0\" \"$@\"", RunningProgram.grapevine.path, "agent",
      "--transport", "tcp", "--bind", "127.0.0.1:0", "--data", directory.file("data"),
      "--control", directory.file("a.sock"),
    ]
    let agent = try RunningProgram(line, program: URL(filePath: "/bin/sh"))
    let words = try #require(agent.line(with: "listening on")).split(separator: " ")
    return (agent, String(try #require(words.dropFirst(2).first)))
  }

  @Test func `it lets all members in over TCP, answers people, and says what it lacks`() throws {
    let (contact, address) = try contact()
    let members = try (0..<10).map { _ in try WatchedAgent(["--transport", "tcp"], join: address) }
    for member in members { #expect(member.wait { $0.contains { $0["state"]?.text == "connected" } }) }
    let watchers = try (0..<8).map { _ in
      try RunningProgram(["listen", "--agent", directory.file("a.sock")])
    }
    for watcher in watchers { watcher.send(SIGTERM) }
    let hasAll = try blockUntil {
      let listed = try RunningProgram(["members", "--agent", directory.file("a.sock")]).finish()
      return listed.output.split(separator: "\n").count { $0.contains("alive") } >= members.count
    }
    #expect(hasAll)
    #expect(contact.terminate().error.contains("raise the limit (ulimit -n"))
  }
}
