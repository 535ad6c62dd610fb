// `grapevine listen`, with real agents.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

/// Two agents that know each other, `a` and `b`, each with a control socket of its name.
struct AgentPair {
  let directory: TemporaryDirectory
  let first: WatchedAgent
  let second: WatchedAgent

  /// - Parameter more: Options of `b`.
  init(_ more: [String] = []) throws {
    directory = try TemporaryDirectory()
    first = try WatchedAgent(["--name", "a"], control: directory.file("a"))
    second = try WatchedAgent(
      ["--name", "b"] + more, join: try first.address(), control: directory.file("b"))
    for agent in [first, second] {
      try #require(agent.wait { $0.contains { $0["change"]?.text == "joined" } })
      try #require(agent.connects())
    }
  }

  /// Listens to `b`, from now on.
  func listen(_ options: [String] = []) throws -> RunningProgram {
    let listener = try RunningProgram(["listen", "--agent", directory.file("b")] + options)
    if options.contains("--json") {
      #expect(listener.nextLine()?.contains("\"end\":true") == true)
    } else {
      #expect(listener.nextLine(of: listener.error) == "listening")
    }
    return listener
  }

  /// Sends through `a`, or through another agent.
  func send(_ words: String..., through agent: String = "a") throws {
    let sent = try RunningProgram(["send", "--agent", directory.file(agent)] + words).finish()
    #expect(sent.code == 0, "\(sent.error)")
  }

  func end() {
    for agent in [second, first] {
      agent.signal(SIGTERM)
      #expect(agent.finish().code == 0)
    }
  }
}

@Suite("Listening to an agent, end to end", .timeLimit(.minutes(5)))
struct ListenEndToEndTests {
  private func read(_ line: String?) throws -> JSONValue {
    try JSONReader.read(Array(try #require(line).utf8)[...])
  }

  @Test("every listener gets every message with the sender's name, also what is sent through its agent")
  func listeners() throws {
    let pair = try AgentPair()
    let people = try pair.listen()
    let program = try pair.listen(["--json"])
    try pair.send("hello")
    #expect(people.nextLine() == "a: hello")
    let message = try read(program.nextLine())
    #expect(message["event"]?.text == "delivery" && message["payload"]?.text == "hello")
    #expect(message["name"]?.text == "a" && message["sender"]?.text?.count == 16)
    try pair.send("--to", "b", "for you")
    #expect(people.nextLine() == "a (to this member): for you")
    #expect(try read(program.nextLine())["event"]?.text == "direct")
    try pair.send("mine", through: "b")
    #expect(people.nextLine() == "b: mine")
    #expect(try read(program.nextLine())["self"] == .bool(true))
    for listener in [people, program] { #expect(listener.terminate().code == 0) }
    pair.end()
  }

  @Test(
    "a topic is received for as long as somebody listens to it, and does not appear in the agent's output")
  func topics() throws {
    let pair = try AgentPair()
    let all = try pair.listen()
    let deploy = try pair.listen(["--topic", "deploy"])
    try pair.send("--topic", "deploy", "v42")
    #expect(deploy.nextLine() == "a [deploy]: v42")
    #expect(deploy.terminate().code == 0)
    try pair.send("to all")
    #expect(all.nextLine() == "a: to all")
    #expect(all.terminate().code == 0)
    pair.end()
    let delivered = pair.second.printed.filter { $0["event"]?.text == "delivery" }
    #expect(delivered.map { $0["payload"]?.text } == ["to all"])
  }

  @Test("a command gets each message on its standard input and the rest in its environment")
  func commands() throws {
    let pair = try AgentPair()
    let command = "echo \"$GRAPEVINE_EVENT $GRAPEVINE_NAME $GRAPEVINE_TOPIC $(cat | wc -c)\""
    let listener = try pair.listen([
      "--topic", "news", "--exec", command + "; test -n \"$GRAPEVINE_TIME\"",
    ])
    try pair.send("--topic", "news", "12345")
    #expect(listener.nextLine()?.split(separator: " ") == ["message", "a", "news", "5"])
    let large = pair.directory.file("large")
    try Data(repeating: 0xff, count: 300_000).write(to: URL(filePath: large))
    try pair.send("--topic", "news", "--file", large)
    #expect(listener.nextLine()?.hasSuffix(" 300000") == true)
    #expect(listener.terminate().error.isEmpty)
    pair.end()
  }

  @Test("events can be followed at any level")
  func events() throws {
    let pair = try AgentPair()
    let all = try pair.listen(["--events", "info"])
    let warnings = try pair.listen(["--events", "warning", "--json"])
    pair.first.signal(SIGKILL)
    #expect(all.line(with: "member suspected: a at 127.0.0.1") != nil)
    let failed = try read(warnings.nextLine())
    #expect(
      failed["level"]?.text == "warning" && failed["text"]?.text?.hasPrefix("member failed: a at") == true)
    for listener in [all, warnings] { #expect(listener.terminate().code == 0) }
    pair.second.signal(SIGTERM)
    #expect(pair.second.finish().code == 0)
  }

  @Test("a listener ends with the reader of its output, and fails when its agent ends")
  func ends() throws {
    let pair = try AgentPair()
    let unread = try pair.listen()
    try unread.output.fileHandleForReading.close()
    unread.process.waitUntilExit()
    #expect(unread.process.terminationStatus == 0)
    let left = try pair.listen()
    pair.end()
    let end = left.finish()
    #expect(end.code == 1 && end.error.contains("has disconnected"), "\(end)")
  }
}
