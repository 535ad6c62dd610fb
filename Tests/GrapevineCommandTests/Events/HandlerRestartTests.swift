// Commands of `--on` that wait while their agent stops.
//
// These tests keep their thread. After an `await`, other tests may hold all threads for longer than a command waits.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

/// An agent with a command that waits for the file `gate`, and writes its input into the file `ran` first.
private struct GatedAgent {
  let directory: TemporaryDirectory
  let agent: WatchedAgent

  init(in directory: TemporaryDirectory, _ more: [String] = []) throws {
    self.directory = directory
    let command =
      "echo \"$(cat)$GRAPEVINE_REPEATED\" >> \(directory.file("ran")); "
      + "for i in $(seq 3000); do [ -e \(directory.file("gate")) ] && break; sleep 0.02; done"
    agent = try WatchedAgent(["--on", "message=" + command] + more, control: directory.file("socket"))
    try #require(agent.wait { $0.contains { $0["state"]?.text == "connected" } })
  }

  /// The inputs of the commands that were started, with a 1 behind repeated ones.
  var ran: [String] {
    ((try? String(contentsOfFile: directory.file("ran"), encoding: .utf8)) ?? "")
      .split(separator: "\n").map(String.init)
  }

  func send(_ texts: [String]) throws {
    for text in texts {
      #expect(try RunningProgram(["send", text, "--agent", directory.file("socket")]).finish().code == 0)
    }
  }

  func openGate() { #expect(FileManager.default.createFile(atPath: directory.file("gate"), contents: nil)) }

  /// Ends the agent while a command runs. Returns how many more it started.
  func stop() throws -> Int {
    // This ends it as a signal does. Once a later request is answered by the node, it starts no more commands.
    let leaver = try TestClient(directory.file("socket"))
    leaver.write(Array("leave\n".utf8))
    let later = try TestClient(directory.file("socket"))
    later.write(Array("health\n".utf8))
    #expect(later.readToEnd().contains("lifecycle"))
    // An agent that does not wait ends meanwhile.
    Thread.sleep(forTimeInterval: 0.1)
    #expect(!agent.isEnded, "it waits for the command")
    openGate()
    _ = leaver.readToEnd()
    #expect(agent.finish().code == 0)
    return ran.count - 1
  }

  /// The fields of the reports that have `name`.
  func reports(_ name: String) -> [JSONValue] {
    agent.printed.compactMap { $0["event"]?.text == "handler" ? $0[name] : nil }
  }
}

@Suite("Queued commands of --on outlast their agent", .timeLimit(.minutes(5)))
struct HandlerRestartTests {
  @Test("queued commands run after a restart, marked as repeated")
  func restart() throws {
    let directory = try TemporaryDirectory()
    let data = ["--data", directory.file("data")]
    let first = try GatedAgent(in: directory, data)
    try first.send(["one", "two", "three"])
    #expect(blockUntil { first.ran == ["one"] })
    let late = try first.stop()
    #expect(first.reports("kept") == [.integer(2 - Int64(late))])
    let second = try GatedAgent(in: directory, data)
    let expected = ["one", late > 0 ? "two" : "two1", "three1"]
    #expect(blockUntil { second.ran == expected }, "\(second.ran)")
    try second.send(["four"])
    #expect(blockUntil { second.ran.last == "four" })
    second.agent.signal(SIGTERM)
    #expect(second.agent.finish().code == 0)
    let files = try FileManager.default.contentsOfDirectory(atPath: directory.file("data/commands"))
    #expect(files == [])
  }

  @Test("a killed agent runs its commands again, and drops one that is running each time that it ends")
  func kill() throws {
    let directory = try TemporaryDirectory()
    let data = ["--data", directory.file("data")]
    for start in 0..<3 {
      let agent = try GatedAgent(in: directory, data)
      if start == 0 { try agent.send(["one", "two"]) }
      #expect(blockUntil { agent.ran.count == start + 1 })
      // Its start must be on the disk, and so must the queued command.
      #expect(
        blockUntil {
          let files =
            (try? FileManager.default.contentsOfDirectory(atPath: directory.file("data/commands"))) ?? []
          return files.contains("1.\(start + 1)") && files.contains("2.0")
        })
      agent.agent.signal(SIGKILL)
      _ = agent.agent.finish()
    }
    let last = try GatedAgent(in: directory, data)
    last.openGate()
    #expect(blockUntil { last.ran == ["one", "one1", "one1", "two1"] }, "\(last.ran)")
    #expect(last.reports("missed") == [.integer(1)])
    last.agent.signal(SIGTERM)
    #expect(last.agent.finish().code == 0)
  }

  @Test("without a data directory, the agent reports how many events it left out")
  func noData() throws {
    let agent = try GatedAgent(in: try TemporaryDirectory())
    try agent.send(["one", "two", "three"])
    #expect(blockUntil { agent.ran == ["one"] })
    let late = try agent.stop()
    #expect(agent.reports("missed") == [.integer(2 - Int64(late))])
    #expect(agent.reports("reason") == [.string("stopped")])
  }

  @Test("events whose command has gone stay until an agent has one for them")
  func otherOptions() throws {
    let directory = try TemporaryDirectory()
    let first = try GatedAgent(in: directory, ["--data", directory.file("data")])
    try first.send(["one", "two", "three"])
    #expect(blockUntil { first.ran == ["one"] })
    let left = try Int64(2 - first.stop())
    let without = try WatchedAgent(["--data", directory.file("data")])
    #expect(without.wait { $0.contains { $0["event"]?.text == "handler" && $0["missed"] == .integer(left) } })
    without.signal(SIGTERM)
    _ = without.finish()
    let changed = try WatchedAgent(["--data", directory.file("data"), "--on", "message=cat"])
    #expect(changed.wait { $0.contains { $0["output"]?.text == "three" } })
    changed.signal(SIGTERM)
    _ = changed.finish()
  }
}

@Suite("Files of queued commands")
struct QueuedCommandTests {
  private func command(_ input: [UInt8]) throws -> QueuedCommand {
    var variables = EventVariables(event: "message")
    (variables.name, variables.topic, variables.time) = ("a \"b\"\n", "deploy", 1_234)
    (variables.isDirect, variables.isRepeated) = (true, true)
    return QueuedCommand(
      try HandlerOption("message:deploy=echo \"$(cat)\"\ntrue"),
      HandlerEvent(variables: variables, input: .copied(input)))
  }

  @Test("a file has the event, its variables, its command and any bytes of input")
  func roundTrip() throws {
    for input in [[], Array("line\nline\n".utf8), Array(0...255)] {
      let original = try command(input)
      let read = try #require(QueuedCommand(original.encoded))
      #expect((read.on, read.command) == (original.on, original.command))
      #expect(read.event.variables.all == original.event.variables.all)
      #expect(read.event.input.withUnsafeBytes { Array($0) } == input)
    }
  }

  @Test("a file that was cut short or changed is none")
  func damage() throws {
    let bytes = try command([1, 2, 3]).encoded
    for place in bytes.indices {
      var changed = bytes
      changed[place] ^= 1
      #expect(QueuedCommand(changed) == nil && QueuedCommand(Array(bytes[..<place])) == nil, "\(place)")
    }
  }
}
