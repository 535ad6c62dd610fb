// 10,000 calls while a tenth of all datagrams is lost, and callers and callees are killed and restarted in turn.

import GrapevinePlatform

/// Two callers and two callees, and what they have reported.
struct ActorChurn {
  private struct Member {
    var child: Child
    var address: String
    /// The calls that a caller has still to start; nil for a callee.
    var remaining: Int?
    /// Its calls without an outcome.
    var pending: Set<Int> = []
    var isDone = false
  }

  private static let calls = 10_000
  private static let callsPerRestart = 800

  private let contact: (child: Child, address: String)
  private var members: [Member] = []
  private var runs: [Int: Int] = [:]
  private var outcomes: [Int: Substring] = [:]
  private var started = 0
  private var restarts = 0

  static func report(into report: inout Report) throws {
    report.title(
      "10,000 calls with 10 % of datagrams lost, while two callers and two callees are killed in turn")
    var churn = try ActorChurn()
    try churn.run()
    for row in churn.rows { report.add(row) }
  }

  private init() throws {
    contact = try Child.listening(["role-actors-contact"])
    for remaining in [nil, Self.calls / 2, nil, Self.calls / 2] {
      members.append(try start(at: "127.0.0.1:0", remaining: remaining))
    }
  }

  private func start(at address: String, remaining: Int?) throws -> Member {
    let first = (members.count + restarts) * Self.calls
    let words = ["role-actors-churn", address, contact.address, "\(first)", remaining.map { "\($0)" } ?? "-"]
    let (child, address) = try Child.listening(words)
    try child.say("start")
    return Member(child: child, address: address, remaining: remaining)
  }

  private mutating func run() throws {
    while members.contains(where: { $0.remaining != nil && !$0.isDone }) {
      guard read(milliseconds: 60_000) else {
        throw BenchmarkError("a process has ended, or all were silent for a minute")
      }
      if started >= (restarts + 1) * Self.callsPerRestart { try restart(restarts % members.count) }
    }
    while read(milliseconds: 500) {}
  }

  /// Kills a member and starts it again at its address. The pending calls of a caller end with it.
  private mutating func restart(_ index: Int) throws {
    members[index].child.end(SIGKILL)
    while read(index) {}
    members[index] = try start(at: members[index].address, remaining: members[index].remaining)
    restarts += 1
  }

  /// Reads from all members that have written something; returns false when none has within the time.
  private mutating func read(milliseconds: Int32) -> Bool {
    var waits = members.map { pollfd(fd: $0.child.output, events: Int16(POLLIN), revents: 0) }
    guard poll(&waits, nfds_t(waits.count), milliseconds) > 0 else { return false }
    return waits.indices.allSatisfy { waits[$0].revents == 0 || read($0) }
  }

  /// Reads once from a member; returns false when its output has ended.
  private mutating func read(_ index: Int) -> Bool {
    var lines: [[Substring]] = []
    let isOpen = members[index].child.readLines {
      lines.append(String(decoding: $0, as: UTF8.self).split(separator: " "))
    }
    for words in lines where words.count == 2 { note(words[0], Int(words[1]) ?? -1, of: index) }
    return isOpen
  }

  private mutating func note(_ word: Substring, _ number: Int, of index: Int) {
    switch word {
    case "ran": runs[number, default: 0] += 1
    case "done": members[index].isDone = true
    case "started":
      members[index].pending.insert(number)
      members[index].remaining? -= 1
      started += 1
    default:
      members[index].pending.remove(number)
      outcomes[number] = word
    }
  }

  private var rows: [Row] {
    let wrong = outcomes.count { $1 == "returned" && runs[$0] == nil || $1 == "refused" && runs[$0] != nil }
    let counts = ["returned", "refused", "unknown"].map { word in
      "\(outcomes.values.count { $0 == word }) \(word)"
    }
    let summary = counts.joined(separator: ", ") + ", \(started - outcomes.count) killed with their caller"
    func row(_ name: String, _ count: Int, _ reach: Row.Reach, _ note: String) -> Row {
      Row("actors.once.\(name)", [Double(count)], "calls", reach: reach, note: note)
    }
    return [
      row("started", started, .atLeast(Double(Self.calls)), "\(restarts) restarts; \(summary)"),
      row("repeated", runs.values.count { $0 > 1 }, .atMost(0), "ran more than once"),
      row("misreported", wrong, .atMost(0), "returned without running, or ran although reported as not run"),
      row(
        "unreported", members.map(\.pending.count).reduce(0, +), .atMost(0),
        "without an outcome at a living caller"),
    ]
  }
}
