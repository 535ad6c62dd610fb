// The alert rules and the dashboard, with metrics of agents that run.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite(
  "Monitoring: alerts and the dashboard",
  .enabled(if: Promtool.path != nil, "there is no promtool: it is in Debian's package prometheus"),
  .timeLimit(.minutes(5)))
struct MonitoringTests {
  private static let alerts = Repository.root.appending(path: "Monitoring/alerts.yml").path

  /// Waits until an agent counts so many members of a status.
  private func wait(_ control: String, _ status: String, _ count: Int) throws {
    #expect(
      try blockUntil {
        try RecordedMetrics.samples(of: control).contains {
          $0 == ("grapevine_members{status=\"\(status)\"}", "\(count)")
        }
      })
  }

  @Test func `a healthy cluster is silent, and a killed member is reported`() throws {
    let directory = try TemporaryDirectory()
    let controls = ["a", "b", "c"].map { directory.file($0) }
    let first = try WatchedAgent(["--name", "a", "--data", directory.file("data")], control: controls[0])
    let address = try first.address()
    let others = try controls.dropFirst().map { try WatchedAgent(join: address, control: $0) }
    for control in controls { try wait(control, "alive", 3) }
    var metrics = RecordedMetrics()
    try metrics.record(["a": controls[0], "b": controls[1], "c": controls[2]], minutes: 20)
    try metrics.expect([])
    others[1].signal(SIGKILL)
    for control in controls[..<2] { try wait(control, "failed", 1) }
    try metrics.record(["a": controls[0], "b": controls[1], "c": nil], minutes: 10)
    try metrics.expect(["GrapevineAgentDown", "GrapevineMemberFailed"])
  }

  @Test(
    "a target that has never responded is reported if its job is named after Grapevine",
    arguments: [
      ("grapevine", true), ("shop/grapevine-web", true), ("node", false), ("grapevine/postgres", false),
    ])
  func neverScraped(job: String, isReported: Bool) throws {
    var metrics = RecordedMetrics()
    metrics.job = job
    try metrics.record(["a": nil], minutes: 10)
    try metrics.expect(isReported ? ["GrapevineAgentDown"] : [])
  }

  @Test func `parts of a cluster that do not know each other are reported`() throws {
    let directory = try TemporaryDirectory()
    let controls = ["a", "b"].map { directory.file($0) }
    let agents = try controls.map { try WatchedAgent(control: $0) }
    for (agent, control) in zip(agents, controls) {
      _ = try agent.address()
      try wait(control, "alive", 1)
    }
    var metrics = RecordedMetrics()
    try metrics.record(["a": controls[0], "b": controls[1]], minutes: 10)
    try metrics.expect(["GrapevineClusterSplit"])
  }

  @Test func `a full disk is reported`() throws {
    let directory = try TemporaryDirectory()
    let control = directory.file("a")
    let full = try #require(FileHandle(forWritingAtPath: "/dev/full"))
    let agent = try SpawnedProcess(
      RunningProgram.grapevine, ["agent", "--json", "--bind", "127.0.0.1:0", "--control", control],
      input: nil,
      output: full, error: full)
    #expect(blockUntil { (try? TestClient(control)) != nil })
    try wait(control, "alive", 1)
    var metrics = RecordedMetrics()
    try metrics.record(["a": control], minutes: 20)
    func dropped() throws -> String? {
      try RecordedMetrics.samples(of: control).first { $0.name == "grapevine_lines_dropped_total" }?.value
    }
    let before = try dropped()
    // The agent prints a line when a member joins.
    let samples = try RunningProgram(["info", "--json", "--agent", control]).finish().output
    let state = try JSONReader.read(Array((samples.split(separator: "\n").last ?? "").utf8)[...])
    let other = try WatchedAgent(join: try #require(state["address"]?.text))
    _ = try other.address()
    try wait(control, "alive", 2)
    #expect(try blockUntil { try dropped() != before })
    try metrics.record(["a": control], minutes: 5)
    try metrics.expect(["GrapevineDiskFailing"])
    #expect(agent.isRunning)
  }

  @Test(
    "counters that grow, and states that last, are reported",
    arguments: [
      ("grapevine_messages_lost_total", "GrapevineMessagesLost", 0, 3),
      ("grapevine_tuples_refused_clock_total", "GrapevineClockWrong", 7, 9),
      ("grapevine_snapshot_failures_total", "GrapevineDiskFailing", 0, 1),
      ("grapevine_local_health", "GrapevineAgentSlow", 0, 2),
      ("grapevine_slow_members", "GrapevineMemberSlow", 0, 1),
      ("grapevine_cut_off", "GrapevineAgentCutOff", 0, 1),
      ("grapevine_paused_roles", "GrapevineRolePaused", 0, 1),
      ("grapevine_unapplied_keys", "GrapevineCommandsFailed", 0, 1),
      ("grapevine_ready", "GrapevineAgentNotReady", 1, 0),
    ])
  func growth(name: String, alert: String, before: Int, after: Int) throws {
    let directory = try TemporaryDirectory()
    let control = directory.file("a")
    let agent = try WatchedAgent(control: control)
    _ = try agent.address()
    try wait(control, "alive", 1)
    var metrics = RecordedMetrics()
    try metrics.record(["a": control], minutes: 30)
    let isNew = name == "grapevine_ready"
    metrics.replace(name, isNew: isNew, [Int](repeating: before, count: 30))
    try metrics.expect([])
    metrics.replace(
      name, isNew: isNew, [Int](repeating: before, count: 22) + [Int](repeating: after, count: 8))
    try metrics.expect([alert])
  }

  private func minutes(_ runs: (value: String, count: Int)...) -> [String] {
    runs.flatMap { [String](repeating: $0.value, count: $0.count) }
  }

  @Test(arguments: [
    ("grapevine_messages_lost_total", "GrapevineMessagesLost"),
    ("grapevine_tuples_refused_clock_total", "GrapevineClockWrong"),
    ("grapevine_snapshot_failures_total", "GrapevineDiskFailing"),
    ("grapevine_tuple_store_failures_total", "GrapevineDiskFailing"),
    ("grapevine_lines_dropped_total", "GrapevineDiskFailing"),
  ])
  func `a fault that a returning agent counts before its first scrape is reported`(
    name: String, alert: String
  )
    throws
  {
    let before = minutes(("0", 30), ("stale", 1))
    for away in [8, 16, 20, 90] {
      try RecordedMetrics.of(name, ["a": before + minutes(("_", away), ("9", 2))]).expect([alert])
    }
    try RecordedMetrics.of(name, ["a": before, "b": minutes(("_", 38), ("9", 2))]).expect([alert])
    // The alert ends, and a failed scrape does not revive it.
    for since in 13...16 {
      try RecordedMetrics.of(name, ["a": minutes(("9", 30), ("stale", 1), ("9", since))]).expect([])
    }
  }

  @Test(arguments: ["grapevine_messages_lost_total", "grapevine_snapshot_failures_total"])
  func `the dashboard counts a fault from before the first scrape, for an hour`(name: String) throws {
    let file = Repository.root.appending(path: "Monitoring/dashboard.json")
    let all = expressions(in: try JSONSerialization.jsonObject(with: try Data(contentsOf: file)))
    let query = try #require(all.first { $0.contains(name) }).replacing("$job", with: "wine")
    let before = minutes(("0", 70), ("stale", 1))
    let cases: [([String: [String]], Int)] = [
      (["a": before + minutes(("_", 90), ("9", 5))], 9),
      (["a": before, "b": minutes(("_", 78), ("9", 5))], 9),
      (["a": minutes(("9", 70))], 0),
    ]
    for (instances, count) in cases { try RecordedMetrics.of(name, instances).expect(query, [("{}", count)]) }
  }

  @Test(arguments: [0, 1])
  func `a member without a key is reported if other machines can reach it`(isOpen: Int) throws {
    try RecordedMetrics.of("grapevine_open_to_network", ["a": minutes(("\(isOpen)", 10))])
      .expect(isOpen == 1 ? ["GrapevineAcceptsPlain"] : [])
  }

  @Test func `a member that accepts plain datagrams is reported where others seal`() throws {
    let directory = try TemporaryDirectory()
    let (control, keys) = (directory.file("a"), directory.file("keys"))
    #expect(try RunningProgram(["keygen", keys]).finish().code == 0)
    let agent = try WatchedAgent(["--keys", keys, "--plaintext", "send-sealed"], control: control)
    _ = try agent.address()
    try wait(control, "alive", 1)
    var metrics = RecordedMetrics()
    try metrics.record(["a": control], minutes: 10)
    try metrics.expect(["GrapevineAcceptsPlain"])
    #expect(try RunningProgram(["keys", "policy", "require-sealed", "--agent", control]).finish().code == 0)
    try metrics.record(["a": control], minutes: 10)
    try metrics.expect([])
  }

  @Test func `a map that is three quarters full is reported in the log and by an alert`() throws {
    let directory = try TemporaryDirectory()
    let control = directory.file("a")
    let agent = try WatchedAgent(["--tuple-limit", "16"], control: control)
    try #require(agent.connects())
    var metrics = RecordedMetrics()
    for key in 1...12 {
      #expect(try RunningProgram(["tuples", "put", "k\(key)", "v", "--agent", control]).finish().code == 0)
      guard key >= 11 else { continue }
      try metrics.record(["a": control], minutes: 10)
      try metrics.expect(key == 12 ? ["GrapevineNearlyFull"] : [])
    }
    #expect(agent.wait { $0.contains { $0["text"]?.text?.contains("'tuples' is 75 % used") == true } })
  }

  @Test func `no tile of the dashboard is green without data`() throws {
    let file = Repository.root.appending(path: "Monitoring/dashboard.json")
    guard case .array(let panels)? = try JSONReader.read(Array(try Data(contentsOf: file))[...])["panels"]
    else {
      Issue.record("the dashboard has no panels")
      return
    }
    let tiles = panels.filter { $0["type"]?.text == "stat" }.compactMap { $0["fieldConfig"]?["defaults"] }
    #expect(tiles.count == 6)
    for tile in tiles {
      guard case .array(let steps)? = tile["thresholds"]?["steps"] else { continue }
      #expect(tile["noValue"]?.text == "no data" && steps.first?["color"]?.text == "red")
    }
  }

  @Test func `each alert says what is so, the likely cause and the next step`() throws {
    try Promtool.run("check", "rules", Self.alerts)
    let text = try String(contentsOfFile: Self.alerts, encoding: .utf8)
    let count = text.matches(of: #/- alert: /#).count
    #expect(count > 5)
    for part in ["summary", "description", "action", "severity"] {
      #expect(text.matches(of: try Regex("\n +\(part): ")).count == count, "\(part)")
    }
  }

  /// Expressions anywhere in the dashboard.
  private func expressions(in value: Any) -> [String] {
    if let list = value as? [Any] { return list.flatMap(expressions) }
    guard let fields = value as? [String: Any] else { return [] }
    return fields.flatMap { $0 == "expr" ? [$1 as? String ?? ""] : expressions(in: $1) }
  }

  @Test func `the dashboard asks for metrics that agents have, in words that Prometheus understands`() throws
  {
    let directory = try TemporaryDirectory()
    let web = try WebAgent(["--data", directory.file("data")])
    let samples = RecordedMetrics.samples(in: try web.get("/metrics").body)
    let known = Set(samples.map { String($0.name.prefix { $0 != "{" }) }).union(["grapevine_ready"])
    let file = Repository.root.appending(path: "Monitoring/dashboard.json")
    let found = expressions(in: try JSONSerialization.jsonObject(with: try Data(contentsOf: file)))
    #expect(found.count > 15)
    for name in found.flatMap({ $0.matches(of: #/grapevine_\w+/#).map { String($0.output) } }) {
      #expect(known.contains(name), "no agent has \(name)")
    }
    let rules = found.enumerated().map { index, text in
      let expression = text.replacing("$__rate_interval", with: "5m").replacing("'", with: "''")
      return "      - record: panel:\(index)\n        expr: '\(expression)'\n"
    }
    let rulesFile = directory.file("rules.yml")
    try ("groups:\n  - name: dashboard\n    rules:\n" + rules.joined())
      .write(toFile: rulesFile, atomically: true, encoding: .utf8)
    try Promtool.run("check", "rules", rulesFile)
    web.end()
  }
}
