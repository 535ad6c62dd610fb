// The program's errors and exit codes when its standard output takes nothing.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Output that cannot be written is an error", .serialized, .timeLimit(.minutes(5)))
struct LostOutputTests {
  /// Runs a command by a shell that does something with its output.
  private func run(_ command: [String], _ output: String) throws -> (error: [Substring], code: Int32) {
    let shell = try RunningProgram(
      ["-c", "exec \"$0\" \"$@\" \(output)", RunningProgram.grapevine.path] + command,
      program: URL(filePath: "/bin/sh"))
    shell.sayNoMore()
    let end = shell.finish()
    return (end.error.split(separator: "\n"), end.code)
  }

  /// A full disk, and an output that was closed.
  private func expectFailure(_ command: [String]) throws {
    for output in [">/dev/full", ">&-"] {
      let result = try run(command, output)
      #expect(result.code == 1, "\(command) \(output)")
      #expect(result.error.count == 1, "\(command) \(output): \(result.error)")
      #expect(result.error.first?.contains("standard output cannot be written: ") == true)
    }
  }

  private static let simulation = ["simulate", "--nodes", "8", "--messages", "4", "--runs", "1"]

  @Test(
    "commands that need no agent",
    .enabled(if: access("/dev/full", W_OK) == 0, "this system has no /dev/full"),
    arguments: [
      ["--help"], ["--version"], ["members", "--help"], ["tuples", "get", "--help"], simulation,
      simulation + ["--json"], ["simulate", "--papers", "--list"], ["zgossip", "--version"],
    ])
  func alone(command: [String]) throws { try expectFailure(command) }

  @Test(
    "commands that ask an agent", .enabled(if: access("/dev/full", W_OK) == 0, "this system has no /dev/full")
  )
  func asking() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("agent.sock")
    let agent = try WatchedAgent(["--answer", "echo yes"], control: path)
    try #require(agent.connects())
    let at = ["--agent", path]
    #expect(try run(["tuples", "put", "k", "v"] + at, ">/dev/null").code == 0)
    for command in [
      ["tuples", "get", "k"], ["tuples", "get", "k", "--json"], ["tuples", "list"], ["tuples", "count"],
      ["tuples", "put", "k", "v"], ["members"], ["members", "--json"],
    ] {
      try expectFailure(command + at)
    }
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }

  @Test("a reader that exits after some of the output is no error, and one that got nothing is")
  func readers() throws {
    let help = try run(["--help"], "| head -n 1 >/dev/null")
    #expect(help.error.isEmpty)
    let pipe = Pipe()
    try pipe.fileHandleForReading.close()
    let process = try SpawnedProcess(
      RunningProgram.grapevine, ["--version"], input: nil, output: pipe.fileHandleForWriting, error: nil)
    #expect(process.terminationStatus == 1)
  }

  /// Skips the lines of the log, and returns the next message of the test below.
  private func nextMessage(of agent: RunningProgram) -> String? {
    while let line = agent.nextLine() {
      if let text = ["printed", "too late"].first(where: line.contains) { return text }
    }
    return nil
  }

  @Test("a message that finds the reader of an agent gone is printed by its next run")
  func readerGone() throws {
    let directory = try TemporaryDirectory()
    let sender = try WatchedAgent(control: directory.file("sender"))
    let words = [
      "agent", "--control", "none", "--bind", "127.0.0.1:0", "--name", "reader", "--join",
      try sender.address(),
      "--data", directory.file("data"),
    ]
    let send = { (text: String) in
      try RunningProgram(["send", "--agent", directory.file("sender"), text]).finish().code
    }
    try #require(sender.connects())
    let first = try RunningProgram(words)
    #expect(try send("printed") == 0)
    #expect(nextMessage(of: first) == "printed")
    try first.output.fileHandleForReading.close()
    #expect(try send("too late") == 0)
    first.process.waitUntilExit()
    let second = try RunningProgram(words)
    #expect(nextMessage(of: second) == "too late")
    kill(second.process.processIdentifier, SIGTERM)
    #expect(!second.finish().output.contains("printed"))
    sender.signal(SIGTERM)
    #expect(sender.finish().code == 0)
  }

  @Test("an agent runs without standard output, and with --exit-at-end fails when its disk is full")
  func agents() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("agent.sock")
    let agent = try WatchedAgent(control: path)
    let address = try agent.address()
    let join = [
      "agent", "--json", "--control", "none", "--bind", "127.0.0.1:0", "--join", address, "--exit-at-end",
    ]
    #expect(try run(join, ">&-").code == 0)
    if access("/dev/full", W_OK) == 0 {
      let full = try run(join, ">/dev/full")
      #expect(full.code == 1 && full.error.contains { $0.contains("No space left") }, "\(full)")
    }
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }

  @Test("an agent whose output finds no room stays a member, counts what is missing, and prints again later")
  func fullFile() throws {
    let directory = try TemporaryDirectory()
    let (output, socket) = (directory.file("output"), directory.file("agent.sock"))
    let first = try WatchedAgent(["--name", "a"])
    // A limit for files stands in for a full disk. Bash counts in units of 1 KiB, other shells in 512 bytes.
    let second = try RunningProgram(
      [
        "-c", "ulimit -f 8; exec \"$@\" >>\"$0\"", output, RunningProgram.grapevine.path, "agent", "--json",
        "--bind", "127.0.0.1:0", "--join", try first.address(), "--control", socket,
      ], program: URL(filePath: "/bin/sh"))
    func lines() -> [JSONValue] {
      let text = (try? Data(contentsOf: URL(filePath: output))) ?? Data()
      return text.split(separator: 0x0a).compactMap { try? JSONReader.read(Array($0)[...]) }
    }
    try #require(first.wait { $0.contains { $0["change"]?.text == "joined" } })
    // Its own lines about joining must not be dropped too.
    try #require(blockUntil { lines().contains { $0["state"]?.text == "connected" } })
    try #require(blockUntil { lines().contains { $0["change"]?.text == "joined" } })
    // One line, so that nothing fills the file again.
    first.say(String(repeating: "x", count: 10_000) + "\n")
    #expect(second.line(with: "File too large; lines are dropped until it can", of: second.error) != nil)
    truncate(output, 0)
    first.say("after\n")
    #expect(second.line(with: "standard output is written again", of: second.error) != nil)
    #expect(blockUntil { lines().contains { $0["kind"]?.text == "linesDropped" } })
    #expect(lines().contains { $0["payload"]?.text == "after" })
    let counters = try RunningProgram(["info", "--counters", "--json", "--agent", socket]).finish()
    #expect(try JSONReader.read(Array(counters.output.utf8)[...])["linesDropped"] == .integer(1))
    #expect(second.terminate().code == 0)
    #expect(!first.printed.contains { $0["change"]?.text == "failed" })
    first.signal(SIGTERM)
    #expect(first.finish().code == 0)
  }
}
