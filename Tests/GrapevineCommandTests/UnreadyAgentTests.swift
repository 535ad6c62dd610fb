// An agent whose tuples are still on their way, and the agent that sends them.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Agents that are not ready", .timeLimit(.minutes(5)))
struct UnreadyAgentTests {
  @Test func `a joining child ends with an empty input, and keeps joining to send a line`() throws {
    let contact = try WatchedAgent()
    let line = [
      "agent", "--exit-at-end", "--bind", "127.0.0.1:0", "--join-timeout", "forever", "--join",
      try contact.address(),
    ]
    contact.freeze()
    let (sender, idle) = (try RunningProgram(line), try RunningProgram(line))
    sender.say("last words\n")
    for child in [sender, idle] { child.sayNoMore() }
    let end = idle.finish()
    #expect(end.code == 1 && end.error.contains("standard input ended"), "\(end)")
    contact.signal(SIGCONT)
    #expect(sender.finish().code == 0)
    #expect(contact.wait { $0.contains { $0["payload"]?.text == "last words" } })
  }

  @Test func `a joining agent refuses decisions and reads, and lets commands wait`() throws {
    let folder = try TemporaryDirectory()
    let (first, second, backup) = (folder.file("first"), folder.file("second"), folder.file("backup"))
    let contact = try WatchedAgent(control: first)
    for line in [["put", "flag", "on", "--wait-ready", "60s"], ["backup", backup]] {
      try #require(RunningProgram.tuples(line, at: first).code == 0)
    }
    let (saved, address) = (try folder.read("backup"), try contact.address())
    contact.freeze()
    let newcomer = try WatchedAgent(["--join-timeout", "forever"], join: address, control: second)
    _ = try newcomer.address()
    func start(_ line: [String]) throws -> RunningProgram { try RunningProgram(line + ["--agent", second]) }
    let (waiting, watch) = (
      try start(["tuples", "get", "flag", "--wait-ready", "4m"]),
      try start(["tuples", "watch", "--json", "--stale"])
    )
    #expect(watch.nextLine()?.contains(#""ready":false"#) == true)
    let lines = [
      (1, ["tuples", "put", "flag", "off", "--if-absent"]), (1, ["tuples", "remove", "flag"]),
      (1, ["tuples", "backup", "--force", backup]),
      (1, ["tuples", "restore", backup]), (1, ["members", "--wait-ready", "0.1"]),
      (1, ["tuples", "get", "flag"]), (1, ["tuples", "list"]), (1, ["tuples", "count"]), (1, ["members"]),
    ]
    for (code, program) in try lines.map({ ($0, try start($1)) }) {
      let end = program.finish()
      #expect(end.code == code && end.error.contains("is not ready"), "\(end)")
    }
    #expect(try folder.read("backup") == saved)
    #expect(try start(["tuples", "count", "--stale"]).finish() == ("0\n", "", 0))
    let patient = try start(["tuples", "watch"])
    #expect(patient.line(with: "waiting until the agent is ready", of: patient.error) != nil)
    contact.signal(SIGCONT)
    #expect(waiting.finish() == ("on", "", 0))
    #expect(patient.nextLine() == "flag\ton")
    #expect(watch.nextLine()?.contains(#""value":"on""#) == true)
    #expect(watch.nextLine()?.contains(#""event":"ready""#) == true)
    withExtendedLifetime((contact, newcomer)) {}
  }

  @Test func `a part of the map is no backup, decides no condition, and is reported by leave`() throws {
    let folder = try TemporaryDirectory()
    let (first, second) = (folder.file("first"), folder.file("second"))
    let data = ["--data", folder.file("data")]
    let loader = try WatchedAgent(data, control: first)
    try #require(loader.connects())
    for number in 0..<90 {
      let put = try RunningProgram.tuples(
        ["put", "key/\(number)", "-"], at: first, input: Data(count: 64_000))
      try #require(put.code == 0)
    }
    // After a restart, no broadcast of these writes is left for which a leaving agent would wait.
    loader.signal(SIGTERM)
    try #require(loader.finish().code == 0)
    // The map needs six minutes at this rate.
    let giver = try WatchedAgent(
      data + ["--rate-limit", "16KB/s", "--tuple-handover", "0.5"], control: first)
    let newcomer = try WatchedAgent(join: try giver.address(), control: second)
    _ = try newcomer.address()
    try #require(
      blockUntil {
        try RunningProgram(["health", "--agent", second, "--json"]).finish().output.contains(
          "\"expected\":90")
      })
    for line in [["backup", folder.file("backup")], ["put", "key/89", "default", "--if-absent"]] {
      let refused = try RunningProgram.tuples(line, at: second)
      #expect(refused.code == 1 && refused.error.contains("of 90 tuples, too few to"), "\(refused.error)")
    }
    let left = try RunningProgram(["leave", "--agent", first]).finish()
    #expect(left.code == 2 && left.error.contains("tuples may be lost"), "\(left.error)")
    withExtendedLifetime((giver, newcomer)) {}
  }
}
