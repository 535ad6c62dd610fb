// The commands of `--on tuple:` follow the map.

import Foundation
import GrapevineConsole
import GrapevineControl
import TestSupport
import Testing

@testable import GrapevineAgent

@Suite(.timeLimit(.minutes(5)))
struct TupleHandlerTests {
  private let folder: TemporaryDirectory

  init() throws { folder = try TemporaryDirectory() }

  /// The handler notes each start, and waits while the file `hold` exists.
  private var handler: String {
    "tuple:k=read -r v; echo $GRAPEVINE_KEY $GRAPEVINE_CHANGE $v $GRAPEVINE_REPEATED >>\(folder.file("ran")); "
      + "echo $$ >\(folder.file("pid")); while [ -e \(folder.file("hold")) ]; do sleep 0.05; done"
  }

  private var ran: [String] { ((try? folder.text("ran")) ?? "").split(separator: "\n").map(String.init) }

  private func ask(_ request: String) throws {
    let client = try TestClient(folder.file("socket"))
    client.write(Array(request.utf8))
    try #require(client.readToEnd().contains("version"))
  }

  private func put(_ key: String, _ value: String, _ lifetime: String = "no-wait") throws {
    try ask("tuple-put \(key) \(value.utf8.count) \(lifetime)\n\(value)")
  }

  /// Runs an agent around `body`, and returns the commands of that run, sorted.
  @discardableResult
  private func run(_ options: [String]? = nil, _ body: (WatchedAgent) throws -> Void = { _ in }) throws
    -> [String]
  {
    try folder.write("", to: "ran")
    let agent = try WatchedAgent(
      ["--data", folder.file("data")] + (options ?? ["--on", handler]), control: folder.file("socket"))
    try #require(agent.connects())
    try body(agent)
    // The commands for changes follow those that catch up.
    for _ in 0..<3 where options != [] && !agent.isEnded {
      let mark = UUID().uuidString
      try put("k~", mark)
      try #require(blockUntil { ran.contains("k~ published " + mark) })
    }
    agent.signal(SIGTERM)
    _ = agent.finish()
    return ran.filter { !$0.hasPrefix("k~") }.sorted()
  }

  private func remove(_ name: String) throws { try FileManager.default.removeItem(atPath: folder.file(name)) }

  @Test func `a start runs the command for what has changed or ended meanwhile, and an edited one for all`()
    throws
  {
    try run { _ in
      for key in ["k-same", "k-changed", "k-removed"] { try put(key, "1") }
      try put("k-bound", "1", "ephemeral")
    }
    try run([]) { _ in
      try put("k-changed", "2")
      try ask("tuple-remove k-removed\n")
    }
    #expect(try run() == ["k-bound departed", "k-changed published 2", "k-removed removed"])
    #expect(try run() == [])
    try run([]) { _ in try ask("tuple-remove k-changed\n") }
    #expect(try run(["--on", handler + "; true"]) == ["k-changed removed", "k-same published 1"])
  }

  @Test func `a new handler gets the present tuples, and takes back what the store has lost`() throws {
    try run([]) { _ in try put("k1", "off") }
    let store = try folder.read("data/tuples.sqlite")
    #expect(try run() == ["k1 published off"])
    try run { _ in for key in ["k1", "k2"] { try put(key, "on") } }
    try folder.write(store, to: "data/tuples.sqlite")
    #expect(try run() == ["k1 published off", "k2 removed"])
  }

  @Test func `the directory of an earlier release repeats no command for a tuple that stays`() throws {
    try run { _ in
      try put("k1", "1")
      try put("k2", "1", "ephemeral")
      try put("k3", "1")
      try ask("tuple-remove k3\n")
    }
    try remove("data/applied")
    #expect(try run().map { $0.prefix(2) } == ["k2"])
  }

  @Test func `a damaged memory repeats the commands`() throws {
    try run { _ in try put("k1", "1") }
    let name =
      "data/applied/" + (try FileManager.default.contentsOfDirectory(atPath: folder.file("data/applied")))[0]
    try folder.write("x" + folder.text(name), to: name)
    #expect(try run() == ["k1 published 1 1"])
  }

  @Test func `a slow command misses none of many keys, nor the end of a storm on one key`() throws {
    let commands = try run(["--on", handler, "--on-limit", "4"]) { _ in
      try folder.write("", to: "hold")
      for number in 1...1_100 { for key in ["k\(number)", "k-hot"] { try put(key, "\(number)") } }
      try remove("hold")
      #expect(blockUntil { (try? folder.text("ran"))?.withCString { strstr($0, "k1100 ") != nil } == true })
    }
    #expect(commands.count { !$0.hasPrefix("k-hot") } == 1_100)
    #expect(ran.last { $0.hasPrefix("k-hot") } == "k-hot published 1100")
  }

  @Test func `a handler that has fallen behind skips the states that are over`() throws {
    let commands = try run { _ in
      try folder.write("", to: "hold")
      try put("k1", "0")
      try #require(blockUntil { ran == ["k1 published 0"] })
      for number in 1...40 { for key in ["k1", "k2"] { try put(key, "\(number)") } }
      try ask("tuple-remove k2\n")
      Thread.sleep(forTimeInterval: 1.1)
      try remove("hold")
    }
    #expect(commands == ["k1 published 0", "k1 published 40"])
  }

  @Test func `keys that change faster than their commands run all get turns`() throws {
    try run(["--on", handler + "; sleep 0.3"]) { _ in
      let hasAllRun = try blockUntil {
        for number in 1...8 { try put("k\(number)", UUID().uuidString) }
        Thread.sleep(forTimeInterval: 0.15)
        return Set(ran.map { $0.prefix(2) }).count == 8
      }
      #expect(hasAllRun && ran.count < 20)
    }
  }

  @Test(arguments: [false, true])
  func `failed commands are counted, and a reload or a restart repairs their keys`(reloads: Bool) throws {
    let options = ["--on", handler + "; [ $GRAPEVINE_KEY = k~ ] || [ ! -e \(folder.file("down")) ]"]
    func waitForUnapplied(_ count: Int) throws {
      let words = ["info", "--prometheus", "--agent", folder.file("socket")]
      #expect(
        try blockUntil {
          try RunningProgram(words).finish().output.contains("\ngrapevine_unapplied_keys \(count)\n")
        })
    }
    try run(options) { _ in for key in ["k1", "k2", "k3"] { try put(key, "on") } }
    var commands = try run(options) { agent in
      try put("k~", "ready", "expires=600000")
      try #require(blockUntil { ran == ["k~ published ready"] })
      try folder.write("", to: "down")
      try put("k1", "off")
      try ask("tuple-remove k2\n")
      try waitForUnapplied(2)
      try remove("down")
      guard reloads else { return }
      agent.signal(SIGHUP)
      try waitForUnapplied(0)
    }
    commands += try run(options) { _ in try waitForUnapplied(0) }
    #expect(Set(commands) == ["k1 published off", "k1 published off 1", "k2 removed", "k2 removed 1"])
  }

  #if os(Linux)
    @Test func `a command that nobody has reaped counts as ended`() throws {
      let child = try ChildProcess.start(path: "/bin/cat", arguments: [], leadsGroup: true)
      #expect(TupleFollower.isRunning(child.pid))
      child.closeInput()
      #expect(blockUntil { !TupleFollower.isRunning(child.pid) } && kill(child.pid, 0) == 0)
      child.reap(waiting: true)
    }
  #endif

  @Test func `a command that outlives its agent ends before the next one for its key starts`() throws {
    try run { agent in
      try folder.write("", to: "hold")
      try put("k1", "old", "if-absent")
      try #require(blockUntil { ran == ["k1 published old"] })
      try put("k1", "new", "expires=600000")
      agent.signal(SIGKILL)
      try #require(blockUntil { agent.isEnded })
    }
    let commands = try run { _ in
      Thread.sleep(forTimeInterval: 1)
      #expect(ran == [])
      try remove("hold")
    }
    #expect(commands == ["k1 published new"])
  }

  @Test(arguments: [SIGTERM, SIGKILL])
  func `a command that a signal ends together with its agent runs again`(signal: Int32) throws {
    try run { agent in
      try folder.write("", to: "hold")
      try put("k1", "1", "if-absent")
      try #require(blockUntil { (try? folder.text("pid"))?.last == "\n" })
      let command = try #require(Int32(folder.text("pid").dropLast()))
      agent.signal(signal)
      kill(-command, signal)
      try #require(blockUntil { agent.isEnded })
    }
    try remove("hold")
    #expect(try run() == ["k1 published 1 1"])
  }
}
