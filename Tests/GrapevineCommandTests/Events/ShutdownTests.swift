// What probes and commands see while an agent or a listener shuts down.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Shutdown: probes and running commands", .timeLimit(.minutes(5)))
struct ShutdownTests {
  @Test(arguments: [true, false])
  func `readiness fails from the start of a shutdown, and liveness still passes`(bySignal: Bool) throws {
    let peer = try WatchedAgent()
    let web = try WebAgent(["--rate-limit", "16KB/s"], join: try peer.address())
    func run(_ words: String...) throws -> (output: String, error: String, code: Int32) {
      try RunningProgram(words + ["--agent", web.control]).finish()
    }
    #expect(try web.passes("/ready") && run("health").code == 0)
    // The agent needs about half a minute to send these, and its node stays connected meanwhile.
    for _ in 0..<5 { #expect(try run("send", String(repeating: "x", count: 100_000)).code == 0) }
    let leave = bySignal ? nil : try RunningProgram(["leave", "--agent", web.control])
    if bySignal { web.agent.signal(SIGTERM) }
    #expect(try blockUntil { try web.get("/ready").body == "leaving\n" })
    #expect(try web.get("/ready").status == 503 && web.passes("/health"))
    #expect(try web.get("/metrics").body.contains("\ngrapevine_ready 0\n"))
    for health in [try run("health"), try run("health", "--members", "2")] {
      #expect(health.code == 1 && health.output.hasPrefix("leaving"), "\(health)")
    }
    #expect(try run("info").code == 0)
    #expect(!web.agent.printed.contains { $0["state"]?.text == "leaving" }, "the node has left too early")
    web.agent.signal(SIGKILL)
    _ = leave?.finish()
  }

  @Test func `a stopped listener lets its command finish, and starts no other`() throws {
    let pair = try AgentPair()
    let gate = pair.directory.file("gate")
    let listener = try pair.listen(["--exec", "echo started; until [ -e \(gate) ]; do sleep 0.05; done; cat"])
    for text in ["first", "second"] { try pair.send(text) }
    #expect(listener.nextLine() == "started")
    listener.send(SIGTERM)
    Thread.sleep(forTimeInterval: 1)
    try pair.directory.write("", to: "gate")
    let end = listener.finish()
    #expect(end.code == 0 && end.output == "first" && end.error.isEmpty, "\(end)")
    pair.end()
  }

  @Test func `a stopped listener kills a command that does not finish, with its children`() throws {
    let pair = try AgentPair()
    let listener = try pair.listen(["--exec", "sleep 600 & echo started; wait"])
    try pair.send("x")
    #expect(listener.nextLine() == "started")
    let start = ContinuousClock.now
    // The command shares the listener's standard error, so this also waits for the command and its child.
    let end = listener.terminate()
    #expect(end.code == 0 && end.error.contains("the command of --exec was killed"), "\(end)")
    #expect((Duration.seconds(4) ..< .seconds(60)).contains(.now - start))
    pair.end()
  }
}
