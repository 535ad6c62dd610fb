// A running agent's information, and the places where the agent is looked for.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Asking an agent about itself, end to end", .timeLimit(.minutes(5)))
struct InfoEndToEndTests {
  /// Two agents; the first has a control socket.
  private struct Pair {
    let directory: TemporaryDirectory
    let agents: [WatchedAgent]
    let addresses: [String]
    var path: String { directory.file("a.sock") }

    init() throws {
      directory = try TemporaryDirectory()
      let line = ["--name", "a", "--tag", "role=web", "--cluster", "shop"]
      let first = try WatchedAgent(line, control: directory.file("a.sock"))
      let address = try first.address()
      let second = try WatchedAgent(["--name", "b", "--cluster", "shop"], join: address)
      (agents, addresses) = ([first, second], [address, try second.address()])
      try #require(first.wait { $0.last("joined", of: addresses[1]) != nil })
    }

    func run(_ line: String...) throws -> (output: String, error: String, code: Int32) {
      try RunningProgram(line + ["--agent", path]).finish()
    }

    func end() {
      for agent in agents { agent.signal(SIGTERM) }
      for agent in agents { #expect(agent.finish().code == 0) }
    }
  }

  @Test("info shows the agent's identity, state and neighbours")
  func info() throws {
    let pair = try Pair()
    let lines = try ControlEndToEndTests.lines(try pair.run("info", "--json").output)
    let end = try #require(lines.last)
    #expect(end["name"]?.text == "a" && end["address"]?.text == pair.addresses[0])
    #expect(end["cluster"]?.text == "shop" && end["tags"]?["role"]?.text == "web")
    #expect(end["lifecycle"]?.text == "connected" && end["counts"]?["alive"]?.count == 2)
    #expect(end["process"]?.count != nil && end["limits"]?["messageBytes"]?.count == 64 << 20)
    #expect(lines.first?["name"]?.text == "b" && lines.first?["address"]?.text == pair.addresses[1])
    #expect(end["path"]?.text == "oneHop" && end["treeReason"] == nil)
    let text = try pair.run("info")
    #expect(text.output.contains("one hop: messages go directly to every member"), "\(text.output)")
    #expect(text.code == 0 && text.output.contains("connected for ") && text.output.contains("2 alive"))
    #expect(text.output.contains(pair.addresses[1]), "\(text.output)")
    pair.end()
  }

  @Test("counters are reported while the agent runs, also as metrics")
  func counters() throws {
    let pair = try Pair()
    func sent() throws -> UInt64 {
      let line = try ControlEndToEndTests.lines(try pair.run("info", "--counters", "--json").output).last
      return try #require(line?["datagramsSent"]?.count)
    }
    let before = try sent()
    #expect(try pair.run("send", "--count", "5", "hello").code == 0)
    #expect(try sent() > before)
    let metrics = try pair.run("info", "--openmetrics")
    let lines = metrics.output.split(separator: "\n")
    #expect(
      lines.last == "# EOF" && lines.contains { $0.hasPrefix("grapevine_broadcasts_total ") },
      "\(metrics.output)")
    #expect(lines.contains("grapevine_members{status=\"alive\"} 2") && lines.contains("grapevine_up 1"))
    // A family is declared once, before its samples.
    let families = lines.filter { $0.hasPrefix("# TYPE ") }
    #expect(Set(families).count == families.count)
    // node_exporter finds the help of a counter by the name of its sample.
    let plain = try pair.run("info", "--prometheus").output
    #expect(
      plain.contains("\n# HELP grapevine_broadcasts_total ")
        && plain.contains("\ngrapevine_broadcasts_total "))
    for other in ["--json", "--counters", "--prometheus"] {
      #expect(try pair.run("info", "--openmetrics", other).code == 64)
    }
    pair.end()
  }

  @Test("health is seen from the exit code: a member, one that still joins, and none")
  func health() throws {
    let pair = try Pair()
    // One late answer to a probe raises the local health for a moment.
    var well: (output: String, error: String, code: Int32) = ("", "", 0)
    let isWell = try blockUntil {
      well = try pair.run("health")
      return well.code == 0 && well.output == "connected; local health 0\n"
    }
    #expect(isWell, "\(well)")
    let socket = pair.directory.file("c.sock")
    // Nobody listens where it looks for its contact.
    let joining = try WatchedAgent(join: "127.0.0.1:9", control: socket)
    _ = try joining.address()
    let ill = try RunningProgram(["health", "--agent", socket]).finish()
    // It may answer before it begins to join.
    #expect(ill.code == 1 && ["joining", "initialized"].contains { ill.output.hasPrefix($0) }, "\(ill)")
    joining.signal(SIGTERM)
    _ = joining.finish()
    #expect(try RunningProgram(["health", "--agent", socket]).finish().code == 1)
    pair.end()
  }

  @Test("an agent is found through GRAPEVINE_AGENT, and one that is named but missing is reported")
  func named() throws {
    let pair = try Pair()
    func health(_ agent: String) throws -> (output: String, error: String, code: Int32) {
      try RunningProgram(["health"], environment: ["GRAPEVINE_AGENT": agent]).finish()
    }
    #expect(try health(pair.path).code == 0)
    let gone = try health(pair.directory.file("no.sock"))
    #expect(gone.code == 1 && gone.error.contains("GRAPEVINE_AGENT is "), "\(gone)")
    pair.end()
  }

  @Test("help prints a command's help, and misspellings bring a suggestion")
  func help() throws {
    let agent = try RunningProgram(["help", "agent"]).finish()
    #expect(agent.code == 0 && agent.output.contains("--probe-interval"))
    let verb = try RunningProgram(["help", "tuples", "put"], environment: ["COLUMNS": "60"]).finish()
    #expect(verb.code == 0 && verb.output.contains("--if-absent"))
    #expect(verb.output.split(separator: "\n").prefix { $0 != "Example:" }.allSatisfy { $0.count <= 60 })
    let misspelt = try RunningProgram(["help", "agnet"]).finish()
    #expect(misspelt.code == 64 && misspelt.error.contains("did you mean agent?"))
  }
}
