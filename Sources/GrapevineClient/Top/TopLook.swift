// The state of an agent and its cluster at one time, and the lines about the agent itself.

import GrapevineConsole
import GrapevineCore

/// A snapshot of a cluster.
struct TopLook {
  let state: JSONValue
  let members: [MemberRecord]
  let counters: JSONValue
  /// The counters of an earlier snapshot, and its time on the machine's monotonic clock.
  let before: (at: UInt64, counters: JSONValue)?
  /// How members saw failures, by the id of the failed member; empty until they were asked.
  var failures: [String: [TopFailures.Account]] = [:]
  /// The failures that other members report.
  var reported = ReportedFailures()

  /// The time of the snapshot on the machine's monotonic clock.
  var at: UInt64 { state["at"]?.count ?? 0 }

  /// Returns the lines above the members.
  func head(width: Int) -> [TopLine] {
    let known = Set(members.compactMap(\.id))
    let unknown = reported.unknown(isKnown: known.contains)
    return [who(width: width), counts(unknown: unknown.count), TopLine(traffic, .faint), line(of: unknown)]
  }

  /// Names the failed members that only other agents know; empty without any.
  private func line(of unknown: [ReportedFailures.Failure]) -> TopLine {
    guard !unknown.isEmpty else { return TopLine() }
    let names = unknown.map { failure in
      let age = min(reported.time - failure.failed, .max / 1_000_000) * 1_000_000
      return "\(Terminal.printable(failure.name)) (\(MemberRecord.age(since: 0, at: age)) ago)"
    }
    return TopLine("Failed before this agent started: " + names.joined(separator: ", "), .failed)
  }

  /// Why the agent is not ready; empty when it is, or is of a version that does not report it.
  private var readiness: String {
    guard state["ready"]?.truth == false else { return "" }
    return ", not ready" + (InfoText.progress(state).map { ": \($0)" } ?? "")
  }

  /// Returns the line with the agent and its state. The address is omitted if it would push the state off the
  /// screen.
  private func who(width: Int) -> TopLine {
    let name = Terminal.printable(state["name"]?.text ?? state["address"]?.text ?? "-")
    let since = MemberRecord.age(since: state["since"]?.count ?? 0, at: at)
    let cluster = state["cluster"]?.text.map { " of \($0)" } ?? ""
    let place = (state["name"] == nil ? "" : " at \(state["address"]?.text ?? "-")") + cluster
    let health = state["localHealth"]?.count ?? 0
    let condition =
      Terminal.printable(": \(state["lifecycle"]?.text ?? "-") for \(since)") + readiness
      + (health > 0 ? ", local health \(health)" : "")
    let hasRoom = (name + place + condition).cells <= width
    let room = max(8, width == .max ? .max : width - condition.cells)
    return TopLine([
      .init(text: name.shortened(to: room), style: .title),
      .init(
        text: (hasRoom ? Terminal.printable(place) : "") + condition,
        style: health > 0 || !readiness.isEmpty ? .warning : .plain),
    ])
  }

  /// Returns the line with the number of members by status, neighbours and tuples.
  private func counts(unknown: Int) -> TopLine {
    var line = TopLine()
    for status in MemberRecord.statuses {
      let count = state["counts"]?[status]?.count ?? 0
      guard count > 0 || status == "alive" else { continue }
      if !line.parts.isEmpty { line.parts.append(.init(text: ", ")) }
      line.parts.append(.init(text: "\(count) \(status)", style: TopStyle(status: status)))
    }
    for (key, words) in [("slow", "slow"), ("leftBehind", "left behind")] {
      guard let names = InfoText.names(state[key]) else { continue }
      line.parts += [
        .init(text: ", "), .init(text: Terminal.printable("\(words): \(names)"), style: .warning),
      ]
    }
    if unknown > 0 {
      line.parts += [
        .init(text: ", "), .init(text: "\(unknown) more reported as failed by other members", style: .failed),
      ]
    }
    let own = "; \(counted(number("neighbours"), "neighbour")), \(counted(number("tuples"), "tuple"))"
    line.parts.append(.init(text: own))
    return line
  }

  private func number(_ name: String) -> UInt64 { state[name]?.count ?? 0 }

  /// Rates since the earlier snapshot; totals if there is none.
  private var traffic: String {
    func text(_ path: String...) -> String {
      let value = rate(path)
      return Fixed.text(value, decimals: before == nil || value >= 100 ? 0 : 1)
    }
    return (before == nil ? "since its start: " : "a second: ")
      + "messages \(text("deliveries")) in, \(text("messagesSent")) out; "
      + "datagrams \(text("datagramsReceived")) in, \(text("datagramsSent")) out"
  }

  private func rate(_ path: [String]) -> Double {
    func value(_ counters: JSONValue) -> Double {
      Double(path.reduce(counters) { $0[$1] ?? .null }.count ?? 0)
    }
    guard let before else { return value(counters) }
    let seconds = Double((counters["at"]?.count ?? 0) - min(before.at, counters["at"]?.count ?? 0)) / 1e9
    return seconds > 0 ? max(0, value(counters) - value(before.counters)) / seconds : 0
  }
}
