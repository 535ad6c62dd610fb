// Starts and checks of agents whose files or company are not as they should be.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Agents on a bad day", .timeLimit(.minutes(5)))
struct BadDayTests {
  private let directory: TemporaryDirectory
  private var socket: String { directory.file("agent.sock") }
  private var data: String { directory.file("data") }

  init() throws { directory = try TemporaryDirectory() }

  private func start(_ options: String...) throws -> WatchedAgent {
    let agent = try WatchedAgent(options, control: socket)
    try #require(agent.connects())
    return agent
  }

  /// Stops an agent, and returns its log.
  @discardableResult
  private func stop(_ agent: WatchedAgent) -> String {
    agent.signal(SIGTERM)
    return agent.finish().error
  }

  private func run(_ words: String...) throws -> (output: String, error: String, code: Int32) {
    try RunningProgram(words + ["--agent", socket]).finish()
  }

  @Test func `a store that does not fit the memory is named, with the memory that lets it start`() throws {
    let first = try start("--data", data, "--value-limit", "1MiB")
    for key in ["a", "b", "c"] {
      try #require(
        RunningProgram.tuples(["put", key, "-"], at: socket, input: Data(count: 1 << 20)).code == 0)
    }
    stop(first)
    let refused = try WatchedAgent(["--data", data, "--value-limit", "1MiB", "--memory", "20MiB"]).finish()
    #expect(refused.code == 1 && refused.error.contains("has 20 MiB, and needs 23"), "\(refused)")
    let second = try start("--data", data, "--value-limit", "1MiB", "--memory", "23MiB")
    #expect(try run("tuples", "count").output == "3\n")
    stop(second)
  }

  @Test(arguments: ["cluster", "tags"])
  func `an agent starts with a file that a power failure has zeroed, and says so`(name: String) throws {
    stop(try start("--data", data, "--cluster", "shop"))
    try Data(count: 20).write(to: URL(filePath: "\(data)/\(name)"))
    #expect(stop(try start("--data", data, "--cluster", "shop")).contains("\(name) is blank"))
  }

  @Test
  func `a backup replaces none of the agent's own files, and a start removes what a killed command has left`()
    throws
  {
    let keys = directory.file("keys")
    try #require(RunningProgram(["keygen", keys]).finish().code == 0 && mkdir(data, 0o700) == 0)
    try Data(count: 1).write(to: URL(filePath: "\(data)/standard-input-7"))
    let agent = try start("--data", data, "--keys", keys)
    #expect(access("\(data)/standard-input-7", F_OK) != 0)
    for file in [keys, "\(data)/lock", "\(data)/../data/tuples.sqlite-wal"] {
      #expect(try run("tuples", "backup", "--force", file).error.contains("own files"))
    }
    #expect(try run("tuples", "backup", "\(data)/applied/file").error.contains("own files"))
    for verb in ["backup", "restore"] {
      #expect(try run("tuples", verb, "\(data)/tuples.sqlite").error.contains("a running node"))
    }
    for _ in 0..<2 { #expect(try run("tuples", "backup", "--force", "\(data)/backup").code == 0) }
    stop(agent)
  }

  @Test func `a backup with a value above the limit is refused before anything is written`() throws {
    let (first, file) = (try start(), directory.file("backup"))
    for (key, value) in [("a", "1"), ("b", "123")] {
      try #require(run("tuples", "put", key, value).code == 0)
    }
    try #require(run("tuples", "backup", file).code == 0)
    stop(first)
    let second = try start("--value-limit", "2")
    #expect(try run("tuples", "restore", file).error.contains("nothing was written"))
    #expect(try run("tuples", "count").output == "0\n")
    stop(second)
  }

  @Test(arguments: [
    (["--redis-min-members", "2"], "requires --redis"),
    (["--redis", "--redis-cut-off-after", "5s"], "requires --redis-min-members"),
    (["--join", "[::1]:7946"], "--bind [::]:PORT"),
  ])
  func `the check refuses options that cannot work`(options: [String], advice: String) throws {
    let check = try RunningProgram(["agent", "--control", "none", "--check"] + options).finish()
    #expect(check.code != 0 && (check.output + check.error).contains(advice), "\(check)")
  }

  @Test func `health fails while fewer members are alive than it demands`() throws {
    let first = try start()
    #expect(try run("health", "--members", "2").code == 1 && run("health").code == 0)
    let second = try WatchedAgent(join: try first.address())
    #expect(try blockUntil { try run("health", "--members", "2").code == 0 })
    #expect(try run("health", "--members", "3").output.contains("2 members alive of at least 3"))
    stop(second)
    stop(first)
  }

  @Test func `an agent reports a file that differs from its keys, and the remedy rewrites it`() throws {
    let (keys, other) = (directory.file("keys"), directory.file("other"))
    for file in [keys, other] { try #require(RunningProgram(["keygen", file]).finish().code == 0) }
    let agent = try start("--keys", keys)
    try #require(rename(other, keys) == 0)
    let name = try #require(run("keys", "list").error.firstMatch(of: #/'grapevine keys use (\w+)'/#)).1
    #expect(try run("keys", "use", String(name)).code == 0 && run("keys", "list").error.isEmpty)
    stop(agent)
  }

  @Test func `the warning about a secret that the agent cannot rewrite advises a reload`() throws {
    let (keys, link) = (directory.file("keys"), directory.file("link"))
    for name in ["old", "new"] {
      try #require(RunningProgram(["keygen", directory.file(name)]).finish().code == 0)
    }
    // As Kubernetes provides a secret.
    try #require(symlink("old", keys) == 0 && symlink("new", link) == 0)
    let agent = try start("--keys", keys)
    try #require(rename(link, keys) == 0)
    let warning = try run("keys", "list").error
    #expect(warning.contains("a restart or a reload") && !warning.contains("keys use"), "\(warning)")
    stop(agent)
  }

  @Test(.enabled(if: mayUnshare(), "it needs root, and the right to create mount namespaces"))
  func `a backup passes through the standard streams when the volume of the data is full`() throws {
    let script = """
      set -e; cd \(directory.path); mkdir data; mount -t tmpfs -o size=4m,mode=700 none data
      export GRAPEVINE_AGENT=\(socket)
      "$0" agent --bind 127.0.0.1:0 --data data --control \(socket) >/dev/null & trap "kill -9 $!" EXIT
      for attempt in $(seq 600); do "$0" tuples put schema 42 >/dev/null 2>&1 && break; sleep 0.1; done
      cat /dev/zero >data/other || true
      "$0" tuples backup - >backup; "$0" tuples restore --dry-run --json - <backup
      "$0" agent --bind 127.0.0.1:0 --data data --check
      """
    let end = try RunningProgram(
      ["-m", "sh", "-c", script, RunningProgram.grapevine.path], program: URL(filePath: "/usr/bin/unshare")
    ).finish()
    #expect(end.code == 0 && end.output.contains(#""unchanged":1"#), "\(end)")
    #expect(end.output.contains("can start only when the volume of its data has room"), "\(end)")
  }

  @Test(.enabled(if: mayUnshare(), "it needs root, and the right to create mount namespaces"))
  func `queued commands leave room for the next start`() throws {
    let script = """
      set -e; cd \(directory.path); mkdir data; mount -t tmpfs -o size=1m,mode=700 none data
      "$0" agent --bind 127.0.0.1:0 --data data --control none --join "$1" --history handle --on 'message=sleep 1' \\
        >/dev/null 2>log & agent=$!
      for attempt in $(seq 600); do grep -q 'could not be saved' log && break; sleep 0.1; done
      kill $agent; wait $agent || true
      grep -c 'could not be saved' log
      "$0" agent --bind 127.0.0.1:0 --data data --control none --join "$1" --exit-at-end </dev/null >/dev/null
      """
    let sender = try WatchedAgent()
    try #require(sender.connects())
    sender.say(String(repeating: "a line\n", count: 600))
    let end = try RunningProgram(
      ["-m", "sh", "-c", script, RunningProgram.grapevine.path, try sender.address()],
      program: URL(filePath: "/usr/bin/unshare")
    ).finish()
    #expect(end.code == 0 && end.output == "1\n", "\(end)")
    stop(sender)
  }

  @Test func `without deliveries an agent prints no message, and its listeners still get them`() throws {
    let quiet = try start("--no-deliveries")
    let listener = try WatchedAgent(running: ["listen", "--json", "--from", "start", "--agent", socket])
    let sender = try WatchedAgent(join: try quiet.address())
    try #require(sender.connects())
    sender.say("secret\n")
    #expect(listener.wait { $0.contains { $0["payload"]?.text == "secret" } })
    for program in [listener, sender] { stop(program) }
    quiet.signal(SIGTERM)
    try #require(quiet.wait { $0.contains { $0["event"]?.text == "counters" } })
    #expect(quiet.wait { !$0.contains { $0["event"]?.text == "delivery" } })
    _ = quiet.finish()
  }

  @Test func `all addresses of both families are those of IPv4 on a system without IPv6`() {
    #expect(InterfaceAddress.supported("[::]:7946", hasIPv6: false) == "0.0.0.0:7946")
    #expect(InterfaceAddress.supported("[::]:7946", hasIPv6: true) == "[::]:7946")
    #expect(InterfaceAddress.supported("[::1]:7946", hasIPv6: false) == "[::1]:7946")
  }
}
