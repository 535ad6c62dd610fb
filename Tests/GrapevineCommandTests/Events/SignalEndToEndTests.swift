// Signals, terminals and files that are read again, with real agents.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Signals and terminals of an agent, end to end", .timeLimit(.minutes(5)))
struct SignalEndToEndTests {
  @Test("SIGUSR1 writes the counters to the log, and SIGHUP reloads the files; the agent keeps running")
  func signals() throws {
    let directory = try TemporaryDirectory()
    try directory.write("# what web-1 is\nname web-1\ntag role=web\n--on message=echo one\n", to: "options")
    let agent = try WatchedAgent(["--config", directory.file("options")], control: directory.file("a"))
    #expect(agent.wait { $0.contains { $0["state"]?.text == "connected" } })
    agent.signal(SIGUSR1)
    #expect(agent.wait { $0.contains { $0["event"]?.text == "counters" } })
    try directory.write("name web-2\ntag role=db\non message=cat\nlog-level warning\n", to: "options")
    agent.signal(SIGHUP)
    #expect(agent.wait { $0.contains { $0["event"]?.text == "reloaded" } })
    let changed = agent.printed.last { $0["event"]?.text == "reloaded" }?["changed"]
    #expect(changed == .array([.string("--log-level"), .string("--on"), .string("--tag")]))
    let members = try RunningProgram(["members", "--agent", directory.file("a")]).finish()
    #expect(members.output.contains("role=db") && members.output.contains("web-1"))
    try directory.write("tag role\n", to: "options")
    agent.signal(SIGHUP)
    agent.signal(SIGTERM)
    let end = agent.finish()
    #expect(end.code == 0)
    #expect(end.error.contains("restart the agent to apply these changes: --name"), "\(end.error)")
  }

  @Test("an option that cannot change is named until the file has the agent's initial value again")
  func fixedOptions() throws {
    let directory = try TemporaryDirectory()
    try directory.write("name a\n", to: "options")
    let agent = try WatchedAgent(["--config", directory.file("options")], control: directory.file("a"))
    #expect(agent.wait { $0.contains { $0["state"]?.text == "connected" } })
    for (number, text) in ["name a\nregion eu\n", "name a\nregion eu\n", "name a\n"].enumerated() {
      try directory.write(text, to: "options")
      agent.signal(SIGHUP)
      #expect(agent.wait { $0.count { $0["event"]?.text == "reloaded" } == number + 1 })
    }
    agent.signal(SIGTERM)
    let end = agent.finish()
    let warnings = end.error.split(separator: "\n").count { $0.contains("to apply these changes: --region") }
    #expect(end.code == 0 && warnings == 2, "\(end.error)")
  }

  @Test(
    "a rate-limited agent sends the messages that it accepted before it leaves", arguments: [true, false])
  func limited(isSignalled: Bool) throws {
    let directory = try TemporaryDirectory()
    let founder = try WatchedAgent()
    let agent = try WatchedAgent(
      ["--rate-limit", "50KB/s"], join: try founder.address(), control: directory.file("a"))
    #expect(founder.wait { $0.contains { $0["change"]?.text == "joined" } })
    // Four seconds of them.
    for number in 0..<200 { agent.say("\(number) " + String(repeating: ".", count: 1_000) + "\n") }
    // Lines that are still in the pipe are not accepted.
    #expect(agent.wait { $0.count { $0["event"]?.text == "broadcast" } == 200 })
    #expect(founder.wait { $0.contains { $0["payload"]?.text?.hasPrefix("5 ") == true } })
    if isSignalled {
      agent.signal(SIGTERM)
    } else {
      #expect(try RunningProgram(["leave", "--agent", directory.file("a")]).finish().code == 0)
    }
    #expect(agent.finish().code == 0)
    #expect(founder.wait { $0.contains { $0["payload"]?.text?.hasPrefix("199 ") == true } })
    founder.signal(SIGTERM)
    #expect(founder.finish().code == 0)
  }

  @Test func `an agent says goodbye also where a signal comes twice, as from timeout`() throws {
    let agent = try RunningProgram(["agent", "--json", "--bind", "127.0.0.1:0", "--control", "none"])
    #expect(agent.line(with: "connected") != nil)
    // It finds both at once, however slow this thread is. Two of one kind would merge while they wait.
    for number in [SIGSTOP, SIGINT, SIGTERM, SIGCONT] { agent.send(number) }
    let end = agent.finish()
    #expect(end.code == 0 && end.output.contains("destroyed"), "\(end)")
  }

  @Test("a file that cannot be understood is refused with its line")
  func badFile() throws {
    let directory = try TemporaryDirectory()
    let file = try directory.write("name web-1\ncolour red\n", to: "options")
    let result = try RunningProgram(["agent", "--config", file]).finish()
    #expect(result.code == 64 && result.error.contains("\(file):2: unknown option \"--colour\""), "\(result)")
    let missing = try RunningProgram(["agent", "--config", file + "x"]).finish()
    #expect(missing.code == 64 && missing.error.contains("which does not exist"))
  }

  /// Runs a line of a shell at a terminal of its own, which closes when this is killed.
  private func terminal(_ line: String) throws -> RunningProgram {
    try RunningProgram(["-qec", line, "/dev/null"], program: URL(filePath: "/usr/bin/script"))
  }

  private static let hasScript = access("/usr/bin/script", X_OK) == 0

  @Test("an agent leaves when its terminal is closed", .enabled(if: hasScript, "script(1) is missing"))
  func closedTerminal() throws {
    let founder = try WatchedAgent()
    let address = try founder.address()
    let terminal = try terminal(
      "\(RunningProgram.grapevine.path) agent --bind 127.0.0.1:0 --control none --name t --join \(address)")
    func saw(_ change: String) -> Bool {
      founder.wait { $0.contains { $0["change"]?.text == change && $0["name"]?.text == "t" } }
    }
    #expect(saw("joined"))
    terminal.send(SIGKILL)
    #expect(saw("left"))
    founder.signal(SIGTERM)
    #expect(founder.finish().code == 0)
  }

  @Test(
    "an agent in the background neither stops nor consumes input that is typed for others",
    .enabled(if: hasScript, "script(1) is missing"))
  func background() throws {
    let directory = try TemporaryDirectory()
    let founder = try WatchedAgent()
    let agent = "\(RunningProgram.grapevine.path) agent --bind 127.0.0.1:0 --control \(directory.file("b"))"
    let terminal = try terminal(
      "stty tostop; sh -c 'set -m; \(agent) --name b --join \(try founder.address()) & read line; echo got $line; wait'"
    )
    #expect(founder.wait { $0.contains { $0["change"]?.text == "joined" } })
    terminal.say("typed\n")
    #expect(terminal.line(with: "got typed") != nil)
    let members = try RunningProgram(["members", "--agent", directory.file("b")]).finish()
    #expect(members.code == 0 && members.output.hasPrefix("     NAME"), "\(members)")
    #expect(try RunningProgram(["leave", "--agent", directory.file("b")]).finish().code == 0)
    terminal.send(SIGKILL)
    founder.signal(SIGTERM)
    #expect(founder.finish().code == 0)
  }

  /// The state and the parent of each process.
  private func processes() throws -> [(state: Substring, parent: Substring, id: String)] {
    try FileManager.default.contentsOfDirectory(atPath: "/proc").compactMap { id in
      guard Int(id) != nil, let text = try? String(contentsOfFile: "/proc/\(id)/stat", encoding: .utf8),
        let end = text.lastIndex(of: ")")
      else { return nil }
      let fields = text[end...].split(separator: " ")
      return (fields[1], fields[2], id)
    }
  }

  @Test(
    "as the first process of a container it leaves no zombies of others' children",
    .enabled(if: mayUnshare(), "it needs root, and the right to create namespaces"))
  func orphans() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("a")
    let container = try RunningProgram(
      [
        "--pid", "--fork", "--kill-child", RunningProgram.grapevine.path, "agent", "--json", "--bind",
        "127.0.0.1:0",
        "--control", path, "--on", "message=(sleep 0.2 &); (sleep 0.3 &); echo started",
      ], program: URL(filePath: "/usr/bin/unshare"))
    #expect(container.line(with: "\"connected\"") != nil)
    for _ in 0..<3 {
      #expect(try RunningProgram(["send", "--agent", path, "x"]).finish().code == 0)
      #expect(container.line(with: "\"started\"") != nil)
    }
    let agent = try #require(
      try processes().first { $0.parent == "\(container.process.processIdentifier)" }?.id)
    #expect(try blockUntil { try !processes().contains { $0.parent == agent } })
    kill(try #require(pid_t(agent)), SIGTERM)
    #expect(container.finish().code == 0)
  }
}
