// An agent that has more lines to send than its log holds.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("An agent with a full log", .timeLimit(.minutes(5)))
struct BusyAgentTests {
  @Test("writes, questions and sent messages do not wait for the end of standard input")
  func turns() throws {
    let directory = try TemporaryDirectory()
    let founder = try WatchedAgent(["--answer", "cat"], control: directory.file("founder"))
    // At this rate they take two minutes, and `send` gives up after 20 s.
    let lines = String(repeating: String(repeating: ".", count: 999) + "\n", count: 12_000)
    let (file, socket) = (try directory.write(lines, to: "lines"), directory.file("a"))
    let command = #"exec "$0" agent --bind 127.0.0.1:0 --rate-limit 100KB/s --join "$1" --control "$2" <"$3""#
    let agent = try RunningProgram(
      ["-c", command, RunningProgram.grapevine.path, try founder.address(), socket, file],
      program: URL(filePath: "/bin/sh"))
    defer { agent.send(SIGKILL) }
    #expect(founder.wait { $0.count { $0["payload"] != nil } >= 30 })
    for words in [["tuples", "put", "key", "value"], ["ask", "anybody?"], ["send", "line"], ["health"]] {
      let end = try RunningProgram(words + ["--agent", socket]).finish()
      #expect(end.code == 0, "\(words): \(end)")
    }
    let read = ["tuples", "get", "key", "--agent", directory.file("founder")]
    #expect(try blockUntil { try RunningProgram(read).finish().output.hasPrefix("value") })
    agent.send(SIGKILL)
    founder.signal(SIGKILL)
  }
}
