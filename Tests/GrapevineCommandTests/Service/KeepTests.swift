// The agent's budget of messages for absent members, and the commands for what it has missed.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("What an agent keeps for absent members", .timeLimit(.minutes(5)))
struct KeepTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func run(_ words: String..., at name: String) throws -> String {
    let result = try RunningProgram(words + ["--agent", directory.file(name)]).finish()
    #expect(result.code == 0, "\(result)")
    return result.output
  }

  private func stop(_ agent: WatchedAgent) {
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }

  @Test(arguments: [
    (["--memory", "128MiB"], 64 << 20), (["--memory", "4GiB"], 256 << 20),
    (["--memory", "128MiB", "--keep", "5MiB"], 5 << 20),
    (["--memory", "128MiB", "--keep", "1GiB"], 112 << 20),
  ])
  func `the check shows the budget`(options: [String], bytes: Int) throws {
    let line = ["agent", "--check", "--bind", "127.0.0.1:0", "--control", "none"]
    let result = try RunningProgram(line + options).finish()
    #expect(
      result.code == 0 && result.output.contains("\(bytes) bytes of messages retained for offline"),
      "\(result)")
  }

  @Test func `the newest messages are saved when the disk does not take all`() throws {
    try directory.write(
      String(repeating: String(repeating: "x", count: 999) + "\n", count: 3_000), to: "lines")
    // The unit is 512 bytes, or 1,024 in some shells.
    let script =
      "ulimit -f 2000; exec \"$0\" agent --control none --bind 127.0.0.1:0 --exit-at-end --data \"$1\" <\"$2\""
    let result = try RunningProgram(
      ["-c", script, RunningProgram.grapevine.path, directory.file("data"), directory.file("lines")],
      program: URL(filePath: "/bin/sh")
    ).finish()
    #expect(result.code == 0 && result.error.contains("only the newest"), "\(result)")
    #expect((150_000...600_000).contains(try directory.read("data/kept").count))
  }

  @Test func `a reload changes the budget, which info and the metrics show with the time that it covers`()
    throws
  {
    try directory.write("keep 8MiB\n", to: "options")
    let agent = try WatchedAgent(["--config", directory.file("options")], control: directory.file("a"))
    try #require(agent.connects())
    #expect(try run("info", at: "a").contains("of \(ByteText.text(8 << 20)) (--keep)"))
    try directory.write("keep 32MiB\n", to: "options")
    agent.signal(SIGHUP)
    #expect(agent.wait { $0.contains { $0["changed"] == .array([.string("--keep")]) } })
    let info = try run("info", at: "a")
    #expect(info.contains(" s of messages, ") && info.contains("of \(ByteText.text(32 << 20)) (--keep)"))
    #expect(try run("info", "--prometheus", at: "a").contains("\ngrapevine_kept_seconds"))
    stop(agent)
  }

  @Test func `the whole backlog of a pause is queued for a command`() throws {
    let founder = try WatchedAgent()
    try #require(founder.connects())
    let agent = try WatchedAgent(["--on", "message=sleep 1"], join: try founder.address())
    try #require(agent.connects())
    agent.freeze()
    // The sender holds the backlog once it has given up the link.
    try #require(founder.wait { $0.contains { $0["event"]?.text == "neighbourDown" } })
    founder.say(String(repeating: "a line\n", count: 1_500))
    agent.signal(SIGCONT)
    try #require(agent.wait { $0.count { $0["payload"] != nil } == 1_500 })
    for program in [agent, founder] { stop(program) }
    try #require(agent.wait { $0.contains { $0["reason"]?.text == "stopped" } })
    let reports = agent.printed.filter { $0["event"]?.text == "handler" && $0["missed"] != nil }
    #expect(reports.map { $0["reason"]?.text } == ["stopped"])
  }

  @Test(arguments: [false, true])
  func `commands run for missed messages unless that is turned off, and never for history`(isRequested: Bool)
    throws
  {
    let founder = try WatchedAgent(control: directory.file("a"))
    try #require(founder.connects())
    _ = try run("send", "history", at: "a")
    let command = "message=echo \"$(cat)\" >> \(directory.file("ran"))"
    let options =
      ["--data", directory.file("data"), "--on", command] + (isRequested ? [] : ["--on-missed", "skip"])
    func start(until payload: String) throws -> WatchedAgent {
      let agent = try WatchedAgent(options, join: try founder.address())
      try #require(agent.wait { $0.contains { $0["payload"]?.text == payload } })
      return agent
    }
    stop(try start(until: "history"))
    _ = try run("send", "missed", at: "a")
    // The age of a message is rounded down.
    Thread.sleep(forTimeInterval: 0.3)
    let agent = try start(until: "missed")
    try #require(agent.connects())
    _ = try run("send", "new", at: "a")
    let expected = isRequested ? "missed\nnew\n" : "new\n"
    #expect(blockUntil { (try? directory.text("ran")) == expected })
    stop(agent)
    let skipped = agent.printed.filter { $0["kind"]?.text == "commandsSkipped" }.map { $0["count"] }
    #expect(skipped == (isRequested ? [] : [.integer(1)]))
    stop(founder)
  }
}
