// The control socket of a running agent, and `grapevine members` that asks it.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("Control socket, end to end", .timeLimit(.minutes(5)))
struct ControlEndToEndTests {

  /// An agent with a control socket of its own, in a directory of its own unless said.
  struct Asked {
    let directory: TemporaryDirectory
    let agent: RunningProgram
    let listening: JSONValue
    var path: String { directory.file("agent.sock") }

    init(_ more: [String] = [], in place: TemporaryDirectory? = nil) throws {
      directory = try place ?? TemporaryDirectory()
      let line = ["agent", "--json", "--bind", "127.0.0.1:0", "--control", directory.file("agent.sock")]
      agent = try RunningProgram(line + more)
      let text = try #require(agent.line(with: "\"listening\""))
      listening = try JSONReader.read(Array(text.utf8)[...])
    }

    /// The lines that are answered to a request.
    func ask(_ request: String) throws -> [JSONValue] {
      let client = try TestClient(path)
      client.write(Array("\(request)\n".utf8))
      return try ControlEndToEndTests.lines(client.readToEnd())
    }

    func end() throws {
      let ended = agent.terminate()
      #expect(ended.code == 0, "\(ended.error)")
      #expect(!FileManager.default.fileExists(atPath: path), "the socket is still there")
    }
  }

  static func lines(_ text: String) throws -> [JSONValue] {
    try text.split(separator: "\n").map { try JSONReader.read(Array($0.utf8)[...]) }
  }

  @Test("requests are answered with lines of JSON, mistakes with an error")
  func requests() throws {
    let asked = try Asked()
    #expect(asked.listening["control"]?.text == asked.path)
    _ = asked.agent.line(with: "\"connected\"")
    for request in ["members", "health"] {
      let end = try #require(try asked.ask(request).last)
      #expect(end["end"] == .bool(true) && end["localHealth"]?.count == 0, "\(end)")
    }
    #expect(try asked.ask("health").last?["lifecycle"]?.text == "connected")
    #expect(try asked.ask("tags role=web note=a%20b").last?["tags"]?["note"]?.text == "a b")
    #expect(try asked.ask("tags role").last?["error"]?.text == "invalid tag \"role\": expected KEY=VALUE")
    #expect(
      try asked.ask("tuples").last?["error"]?.text?.hasPrefix(
        "unknown request \"tuples\"; allowed are members, watch, tags KEY=VALUE..., health, tuple-get KEY")
        == true)
    #expect(
      try asked.ask("members all").last?["error"]?.text?.hasPrefix("members accepts no arguments") == true)
    try asked.end()
  }

  @Test("whatever clients do, the agent keeps running and answers the next one")
  func hostile() throws {
    let asked = try Asked()
    for junk in ["\n", "\u{0}\u{1}\u{2}\n", "members\n\n\n\n", "{\"members\": 1}\n", "tags =\n"] {
      let client = try TestClient(asked.path)
      client.write(Array(junk.utf8))
      #expect(try !Self.lines(client.readToEnd()).isEmpty)
    }
    let endless = try TestClient(asked.path)
    endless.write([UInt8](repeating: 0x61, count: 1 << 20))
    #expect(endless.readToEnd().contains("at most 1024 bytes"))
    for _ in 0..<100 {
      let gone = try TestClient(asked.path)
      gone.write(Array("watch\n".utf8))
      gone.close()
    }
    var error: String? = "none asked"
    for _ in 0..<1_000 where error != nil { error = try asked.ask("members").last?["error"]?.text }
    #expect(error == nil)
    try asked.end()
  }

  @Test(
    "a killed agent's socket is replaced, a living agent's is an error, and none is made where none can be")
  func sockets() throws {
    let first = try Asked()
    let second = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--control", first.path]).finish()
    #expect(second.code == 1)
    #expect(
      second.error.hasSuffix(
        "Z error another process listens at \(first.path): choose another path with --control\n"))
    kill(first.agent.process.processIdentifier, SIGKILL)
    _ = first.agent.finish()
    let dead = try RunningProgram(["members", "--agent", first.path]).finish()
    #expect(dead.code == 1 && dead.error.contains("it has exited"))
    try Asked(in: first.directory).end()
    let missing = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--control", "/no/such/agent.sock"])
      .finish()
    #expect(missing.code == 1 && missing.error.contains("No such file"))
  }

  @Test(
    "the usual socket is that of the port, for its user alone; if it cannot be created, the agent reports that and runs"
  )
  func standardPlace() throws {
    let directory = try TemporaryDirectory()
    let environment = ["XDG_RUNTIME_DIR": directory.path]
    let agent = try RunningProgram(["agent", "--json", "--bind", "127.0.0.1:0"], environment: environment)
    let listening = try #require(try Self.lines(agent.line(with: "\"listening\"") ?? "").first)
    let port = try #require(listening["address"]?.text?.split(separator: ":").last.flatMap { UInt16($0) })
    let path = directory.file("grapevine/\(port).sock")
    #expect(listening["control"]?.text == path)
    #expect(try directory.mode(of: "grapevine/\(port).sock") == 0o600)
    #expect(try directory.mode(of: "grapevine") == 0o700)
    #expect(agent.line(with: "\"connected\"") != nil)
    for line in [["members"], ["members", "--agent", "\(port)", "--json"], ["members", "--agent", path]] {
      let result = try RunningProgram(line, environment: environment).finish()
      #expect(result.code == 0 && result.output.contains("alive"), "\(result)")
    }
    agent.process.interrupt()
    #expect(agent.finish().code == 0)
    #expect(!FileManager.default.fileExists(atPath: path))
    let none = try RunningProgram(["members"], environment: environment).finish()
    #expect(none.code == 1 && none.error.contains("start one with 'grapevine agent'"))
    let nowhere = try RunningProgram(
      ["agent", "--json", "--bind", "127.0.0.1:0"],
      environment: ["XDG_RUNTIME_DIR": directory.file("no/such")])
    #expect(nowhere.line(with: "\"listening\"")?.contains("\"control\"") == false)
    let ended = nowhere.terminate()
    #expect(
      ended.code == 0
        && ended.error.contains("running without a control socket, so commands cannot reach this agent"))
  }

  @Test("a watch ends cleanly on a signal, and with an error when the agent exits")
  func watching() throws {
    let asked = try Asked()
    let watch = { try RunningProgram(["members", "--watch", "--json", "--agent", asked.path]) }
    let (interrupted, left) = (try watch(), try watch())
    for watcher in [interrupted, left] { #expect(watcher.line(with: "\"end\":true") != nil) }
    interrupted.process.interrupt()
    #expect(interrupted.finish().code == 0)
    try asked.end()
    let result = left.finish()
    #expect(result.code == 1)
    #expect(result.error == "grapevine members: the agent at \(asked.path) has disconnected\n")
  }

  @Test("an invalid reply on an agent's socket is an error with a message")
  func badAnswers() throws {
    signal(SIGPIPE, SIG_IGN)
    let directory = try TemporaryDirectory()
    let path = directory.file("x.sock")
    let socket = try ControlSocket.create(at: path)
    for (answer, reason) in [
      ("hello\n", "the process at the socket is not an agent"),
      ("{\"error\":\"no\\u001b\"}\n", "the agent says: no\\x1b"),
      ("", "has disconnected"), (String(repeating: "x", count: 200_000), "an unterminated line"),
    ] {
      let command = try RunningProgram(["members", "--agent", path])
      var wait = pollfd(fd: socket.descriptor, events: Int16(POLLIN), revents: 0)
      #expect(poll(&wait, 1, 20_000) == 1)
      let client = UnixSocket.accept(socket.descriptor)
      // Its request comes first: one that cannot be written is another error.
      var request = pollfd(fd: client, events: Int16(POLLIN), revents: 0)
      #expect(poll(&request, 1, 20_000) == 1)
      _ = Standard.write(Array(answer.utf8), to: client)
      close(client)
      let result = command.finish()
      #expect(result.code == 1 && result.error.contains(reason), "\(answer.prefix(20)): \(result.error)")
    }
    close(socket.descriptor)
  }

  @Test("the contents of the data directory are reported at the start")
  func snapshot() throws {
    let directory = try TemporaryDirectory()
    let more = ["--data", directory.file("data"), "--name", "one"]
    let first = try Asked(more, in: directory)
    #expect(first.agent.line(with: "\"snapshot\"")?.contains("\"outcome\":\"none\"") == true)
    #expect(first.agent.terminate().code == 0)
    try directory.write("nonsense", to: "data/members")
    let second = try Asked(more, in: directory)
    #expect(second.agent.line(with: "\"snapshot\"")?.contains("\"outcome\":\"damaged\"") == true)
    let ended = second.agent.terminate()
    #expect(
      ended.code == 0 && ended.error.contains("the file of the members of the last run is damaged"),
      "\(ended.error)")
  }
}
