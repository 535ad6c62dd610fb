// The work of operators with a running cluster, each with one command.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Operating a cluster, end to end", .timeLimit(.minutes(5)))
struct OperateEndToEndTests {
  typealias Result = (output: String, error: String, code: Int32)

  /// A directory with the control sockets of agents.
  private struct Place {
    let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    func agent(_ name: String, join: String? = nil, _ more: [String] = []) throws -> (WatchedAgent, String) {
      let agent = try WatchedAgent(["--name", name] + more, join: join, control: socket(name))
      if join == nil { try #require(agent.connects()) }
      return (agent, try agent.address())
    }

    func socket(_ name: String) -> String { directory.file(name + ".sock") }

    func run(_ line: String..., at name: String) throws -> Result {
      try RunningProgram(line + ["--agent", socket(name)]).finish()
    }

    /// The names of the members that an agent lists.
    func members(at name: String, _ more: String...) throws -> [String] {
      let result = try RunningProgram(["members", "--json", "--agent", socket(name)] + more).finish()
      return try ControlEndToEndTests.lines(result.output).compactMap { $0["name"]?.text }
    }

    /// Waits until an agent lists these members.
    func lists(_ names: [String], at name: String, _ more: String...) throws -> Bool {
      let limit = Date(timeIntervalSinceNow: 60)
      while Date() < limit {
        let result = try RunningProgram(["members", "--json", "--agent", socket(name)] + more).finish()
        if try ControlEndToEndTests.lines(result.output).compactMap({ $0["name"]?.text }) == names {
          return true
        }
        Thread.sleep(forTimeInterval: 0.1)
      }
      return false
    }
  }

  private func end(_ agents: WatchedAgent...) {
    for agent in agents { agent.signal(SIGTERM) }
    for agent in agents { _ = agent.finish() }
  }

  @Test("a dead member is forgotten by all with one command, and listed again when it is back")
  func forget() throws {
    let place = try Place()
    let (first, address) = try place.agent("a")
    let (second, _) = try place.agent("b", join: address)
    let (dead, _) = try place.agent("c", join: address)
    for name in ["a", "b"] { #expect(try place.lists(["a", "b", "c"], at: name)) }
    let alive = try place.run("forget", "c", at: "a")
    #expect(alive.code == 1 && alive.error.contains("c is alive"), "\(alive)")
    dead.signal(SIGKILL)
    for name in ["a", "b"] { #expect(try place.lists(["c"], at: name, "--status", "failed")) }
    #expect(try place.run("forget", "nobody", at: "a").code == 3)
    let forgotten = try place.run("forget", "c", at: "a")
    #expect(forgotten.code == 0 && forgotten.output == "forgot c\n", "\(forgotten)")
    for name in ["a", "b"] { #expect(try place.lists(["a", "b"], at: name)) }
    #expect(try place.run("forget", "--failed", at: "a").code == 3)
    let (again, _) = try place.agent("c", join: address)
    #expect(try place.lists(["a", "b", "c"], at: "b"))
    end(first, second, again)
  }

  @Test("one of the agents that offer a role owns a key, and another when it has left")
  func owner() throws {
    let place = try Place()
    let (watcher, address) = try place.agent("a")
    let none = try place.run("owner", "--role", "cron", "backup", at: "a")
    #expect(none.code == 1 && none.error.contains("--offer"), "\(none)")
    var agents = try Dictionary(
      uniqueKeysWithValues: ["b", "c"].map {
        ($0, try place.agent($0, join: address, ["--offer", "cron"]).0)
      })
    while !agents.isEmpty {
      var results: [String: Result] = [:]
      #expect(
        try blockUntil {
          for name in agents.keys { results[name] = try place.run("owner", "backup", at: name) }
          return results.values.map(\.code).sorted() == Array([0, 3].prefix(agents.count))
            && Set(results.values.map(\.output)).count == 1
        })
      let owner = try #require(results.first { $0.value.code == 0 })
      #expect(owner.value.output == owner.key + "\n")
      let leaver = agents.removeValue(forKey: owner.key)
      end(try #require(leaver))
    }
    end(watcher)
  }

  @Test("the manual's crontab line runs on one agent, and on none that is cut off or was paused")
  func cron() throws {
    let place = try Place()
    let (first, address) = try place.agent("a", ["--offer", "db"])
    var agents = ["a": first]
    let page = try String(
      contentsOf: Repository.root.appending(path: "Docs/entities-and-jobs.md"), encoding: .utf8)
    let words = try #require(page.firstMatch(of: #/0 3 \* \* \* grapevine (.*) &&/#)).1.split(separator: " ")
    try #require(words == ["owner", "--role", "db", "backup"])
    func cron(at name: String) throws -> Result {
      try place.run("owner", "--role", "db", "--least", "3", "backup", at: name)
    }
    #expect(try blockUntil { try cron(at: "a").error.contains("knows only 1 member of") })
    for name in ["b", "c"] { agents[name] = try place.agent(name, join: address, ["--offer", "db"]).0 }
    var owner = ""
    func runsOnce() throws -> Bool {
      let codes = try agents.keys.map { (name: $0, code: try cron(at: $0).code) }
      owner = codes.first { $0.code == 0 }?.name ?? ""
      return codes.map(\.code).sorted() == [0, 3, 3]
    }
    #expect(try blockUntil(runsOnce))
    let (paused, other) = (owner, try #require(agents.keys.first { $0 != owner }))
    agents[paused]?.signal(SIGSTOP)
    #expect(try blockUntil { try cron(at: other).error.contains("knows only 2 members") })
    agents[paused]?.signal(SIGCONT)
    let late = try place.run("owner", "backup", at: paused)
    #expect(late.code == 1 && late.error.contains("was paused"), "\(late)")
    #expect(try blockUntil(runsOnce))
    for agent in agents.values { end(agent) }
  }

  @Test("the first member lists itself, wherever it is bound")
  func founder() throws {
    let place = try Place()
    let agent = try WatchedAgent(
      ["--name", "a", "--insecure"], bind: "0.0.0.0:0", control: place.socket("a"))
    #expect(agent.wait { $0.contains { $0["state"]?.text == "connected" } })
    #expect(try place.lists(["a"], at: "a"))
    #expect(try place.run("info", at: "a").output.contains("1 alive"))
    end(agent)
  }

  @Test("a question is sent to members whose tag matches a pattern")
  func askedByPattern() throws {
    let place = try Place()
    let (first, address) = try place.agent("a")
    let (web, _) = try place.agent("b", join: address, ["--tag", "role=web", "--answer", "echo web"])
    let (other, _) = try place.agent("c", join: address, ["--tag", "role=db", "--answer", "echo db"])
    #expect(try place.lists(["a", "b", "c"], at: "a"))
    #expect(try place.run("ask", "--tag", "role=w*", "who?", at: "a").output == "b\tweb\n")
    end(first, web, other)
  }

  @Test("the last line of a refused agent is the reason")
  func refused() throws {
    let place = try Place()
    let (first, address) = try place.agent("a")
    let other = try WatchedAgent(["--cluster", "another", "--join-timeout", "5s"], join: address)
    let end = other.finish()
    let last = end.error.split(separator: "\n").last ?? ""
    #expect(end.code == 1 && last.contains("belongs to a cluster with another name"), "\(end)")
    self.end(first)
  }

  @Test func `the data directory of another cluster is refused until it is adopted`() throws {
    let place = try Place()
    let data = ["--data", place.directory.file("data")]
    let file = place.directory.file("data/cluster")
    end(try place.agent("a", data).0)
    let (named, _) = try place.agent("a", data + ["--cluster", "te\"st"])
    #expect(blockUntil { FileManager.default.fileExists(atPath: file) })
    end(named)
    for more in [[], ["--cluster", "prod"]] {
      let refused = try WatchedAgent(data + more).finish()
      #expect(refused.code == 1 && refused.error.contains("belongs to the cluster"), "\(refused)")
      #expect(refused.error.contains("delete the file \(file)"))
    }
    end(try place.agent("a", data + ["--cluster", "te\"st"]).0)
    try FileManager.default.removeItem(atPath: file)
    end(try place.agent("a", data + ["--cluster", "prod"]).0)
  }

  @Test("tags are kept though somebody has deleted the data directory")
  func deletedDirectory() throws {
    let place = try Place()
    let data = place.directory.file("data")
    let (agent, _) = try place.agent("a", ["--data", data])
    // Otherwise it may write a file while the directory is emptied.
    agent.freeze()
    try FileManager.default.removeItem(atPath: data)
    agent.signal(SIGCONT)
    #expect(try place.run("tags", "set", "role=db", at: "a").code == 0)
    end(agent)
    let (again, _) = try place.agent("a", ["--data", data])
    #expect(try place.run("tags", at: "a").output == "role=db\n")
    end(again)
  }

  @Test("two clusters become one with join; leave ends an agent as a signal does")
  func joinAndLeave() throws {
    let place = try Place()
    let (first, address) = try place.agent("a")
    let (second, _) = try place.agent("b")
    let joined = try place.run("join", address, at: "b")
    #expect(joined.code == 0 && joined.output == "joined a\n", "\(joined)")
    #expect(try place.lists(["a", "b"], at: "a"))
    #expect(try place.run("join", "nosuch.invalid:1", at: "b").code == 1)
    #expect(try place.run("leave", at: "b").code == 0)
    #expect(second.finish().code == 0)
    #expect(try place.lists(["b"], at: "a", "--status", "left"))
    #expect(!FileManager.default.fileExists(atPath: place.socket("b")))
    end(first)
  }

  @Test("tags that were set and removed while an agent ran count at its next start")
  func tags() throws {
    let place = try Place()
    let line = ["--tag", "role=web", "--tag", "zone=eu", "--data", place.directory.file("data")]
    let (first, _) = try place.agent("a", line)
    #expect(try place.run("tags", "set", "role=db", "new=1", at: "a").output == "new=1\nrole=db\nzone=eu\n")
    #expect(try place.run("tags", "remove", "zone", at: "a").code == 0)
    #expect(try place.run("tags", "remove", "zone", at: "a").code == 3)
    #expect(try place.run("tags", "set", "role", at: "a").code == 64)
    #expect(
      try place.run("tags", "set", "region=eu", at: "a").error.contains("restart the agent with --region"))
    end(first)
    let (second, _) = try place.agent("a", line)
    #expect(try place.run("tags", at: "a").output == "new=1\nrole=db\n")
    end(second)
    // Somebody has thought again since, and said so on the command line.
    let (third, _) = try place.agent("a", ["--tag", "role=cache", "--data", place.directory.file("data")])
    #expect(try place.run("tags", at: "a").output == "new=1\nrole=cache\n")
    end(third)
  }

  @Test("an agent is bound to an interface by its name")
  func interface() throws {
    #if os(Linux)
      let agent = try WatchedAgent(bind: "lo:0")
      #expect(try agent.address().hasPrefix("127.0.0.1:"))
      end(agent)
    #endif
    for text in ["10.0.0.4:7946", "[::1]:0", "unix:/run/web", "nosuch0:1"] {
      #expect(InterfaceAddress.replaced(in: text) == text)
    }
  }

  @Test("members are found by patterns, with the round trips to them")
  func patterns() throws {
    let place = try Place()
    let (first, address) = try place.agent("web-1", ["--tag", "role=frontend"])
    let (second, _) = try place.agent("web-2", join: address)
    #expect(try place.lists(["web-1", "web-2"], at: "web-1"))
    #expect(try place.members(at: "web-1", "--name", "*-2") == ["web-2"])
    #expect(try place.members(at: "web-1", "--tag", "role=front*") == ["web-1"])
    #expect(try place.run("members", "--name", "db-*", at: "web-1").code == 3)
    let limit = Date(timeIntervalSinceNow: 30)
    var table = ""
    while !table.contains(" ms\n"), Date() < limit {
      table = try place.run("members", "--round-trips", at: "web-1").output
    }
    #expect(table.contains("ROUND TRIP") && table.contains(" ms\n"), "\(table)")
    end(first, second)
  }

  @Test("nothing is sent without a message")
  func noMessage() throws {
    let place = try Place()
    let (agent, _) = try place.agent("a")
    let send = try RunningProgram(["send", "--agent", place.socket("a")])
    send.sayNoMore()
    let result = send.finish()
    #expect(
      result.code == 1 && result.error.contains("standard input is empty"), "\(result)")
    end(agent)
  }

  @Test("members that do not have a message are named")
  func missing() throws {
    let place = try Place()
    // Slow probes: the one that stands still is not given up meanwhile.
    let slow = ["--probe-interval", "30"]
    let (first, address) = try place.agent("a", slow)
    let (second, _) = try place.agent("b", join: address, slow)
    let (deaf, _) = try place.agent("c", join: address, slow)
    #expect(try place.lists(["a", "b", "c"], at: "a"))
    #expect(try place.run("send", "--count", "5s", "hello", at: "a").code == 0)
    deaf.freeze()
    let result = try place.run("send", "--count", "500ms", "anybody?", at: "a")
    #expect(result.code == 2 && result.error.contains("not confirmed by: c\n"), "\(result)")
    deaf.signal(SIGCONT)
    end(first, second, deaf)
  }
}
