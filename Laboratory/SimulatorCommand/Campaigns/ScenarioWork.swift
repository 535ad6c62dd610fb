// `grapevine simulate SCENARIO`: a scenario file, seed after seed.

import GrapevineConsole
import GrapevineCore
import GrapevineSimulator

/// One scenario with a range of seeds: expectations and measured values.
struct ScenarioWork: BatchWork {
  private let scenario: Scenario
  private let isJSON: Bool
  private var reports: [ScenarioReport] = []
  private var total = Totals()

  init(_ scenario: Scenario, isJSON: Bool) {
    self.scenario = scenario
    self.isJSON = isJSON
  }

  func title(_ seeds: SeedRange) -> String {
    isJSON
      ? ""
      : "\(printable(scenario.name)): \(scenario.nodes) nodes, \(scenario.messages) messages, "
        + "\(seeds.text).\n"
  }

  func run(seed: UInt64, progress: (Int) -> Void) throws -> ScenarioReport {
    try scenario.run(seed: seed, progress: progress)
  }

  func holds(_ report: ScenarioReport) -> Bool { report.holds }

  mutating func add(_ report: ScenarioReport) {
    reports.append(report)
    total.add(report.reliability)
  }

  func text(of report: ScenarioReport, seed: UInt64, _ batch: BatchCount) -> String {
    if isJSON { return json(report) }
    guard !report.holds, batch.runs > 1 else { return "" }
    let broken = report.verdicts.filter { !$0.holds }.map { "expected \($0.expected), was \($0.measured)" }
    return "seed \(seed) failed: \(broken.joined(separator: "; ")); \(replayCommand(seed))\n"
  }

  /// The command that repeats a run.
  private func replayCommand(_ seed: UInt64) -> String {
    let name = printable(scenario.name)
    let isPlain = name.allSatisfy { $0.isLetter || $0.isNumber || "/._-".contains($0) }
    return "grapevine simulate \(isPlain ? name : "'\(name)'") --seed \(seed) --runs 1"
  }

  private func printable(_ text: String) -> String { String(quoted(text).dropFirst().dropLast()) }
}

// For people.
extension ScenarioWork {
  func summary(_ batch: BatchCount) -> String {
    guard !isJSON else { return total.summary(batch, scenario: scenario.name) }
    var rows: [(name: String, value: String)] = []
    if batch.runs == 1, let report = reports.first {
      rows = self.rows(report)
      rows.append(("trace", hexadecimal(total.trace)))
    } else {
      rows.append(("runs", "\(batch.finished), \(batch.failed) failed"))
      rows.append(("seconds to repair", total.repairText))
    }
    rows.append(batch.row(events: total.events))
    let verdicts = (reports.first?.verdicts ?? []).indices.map { line(ofVerdict: $0) }
    return table(rows) + verdicts.joined() + verdict(batch)
  }

  private func verdict(_ batch: BatchCount) -> String {
    if batch.failed == 0 { return "Everything is as expected.\n" }
    guard batch.runs == 1, let seed = reports.first?.seed else {
      return "\(batch.failed) of \(batch.finished) runs were not as expected; the lines above repeat them.\n"
    }
    return "Not everything is as expected; '\(replayCommand(seed))' repeats the run.\n"
  }

  /// An expectation beside the measured value, or the number of runs that met it.
  private func line(ofVerdict index: Int) -> String {
    let verdicts = reports.map { $0.verdicts[index] }
    let held = verdicts.count { $0.holds }
    let outcome = held == verdicts.count ? "as expected: " : "NOT AS EXPECTED: "
    let count: Int = held == verdicts.count ? held : verdicts.count - held
    let measured = reports.count == 1 ? verdicts[0].measured : "in \(count) of \(verdicts.count) runs"
    return "  expect " + padded(verdicts[0].expected, 26) + outcome + measured + "\n"
  }

  private func rows(_ report: ScenarioReport) -> [(name: String, value: String)] {
    let traffic = report.traffic
    let reliability = report.reliability
    return [
      ("members", "\(report.members)" + (report.strangers > 0 ? "; nobody took in \(report.strangers)" : "")),
      (
        "broadcasts",
        "\(reliability.broadcasts)"
          + (report.skipped > 0 ? "; \(report.skipped) skipped, as no sender was connected or had room" : "")
      ),
      ("deliveries", "\(report.deliveries) of \(report.deliveriesExpected), of any level"),
      ("coverage", report.coverage.map { "\(time($0.time)) \(percent($0.share))" }.joined(separator: ", ")),
      (
        "time to deliver",
        report.quantiles.map { "\(percent($0.share)) \(time($0.time))" }.joined(separator: ", ")
      ),
      ("flaps", "\(report.flaps)"),
      ("copies per delivery", report.copiesPerDelivery.map { Fixed.text($0, decimals: 2) } ?? "-"),
      ("between sites", between(report)),
      ("duplicates", "\(reliability.duplicates)"),
      ("damaged", "\(reliability.damaged)"),
      ("gaps", "\(reliability.gaps), \(reliability.reported) deliveries reported as lost"),
      (
        "seconds to repair",
        reliability.secondsToRepair.map { Fixed.text($0, decimals: 2) } ?? "never repaired"
      ),
      ("datagrams", "\(traffic.sent) sent, \(traffic.bytesSent) bytes, \(traffic.arrived) arrived"),
      (
        "dropped",
        "\(traffic.droppedLoss) lost, \(traffic.droppedPartition) by partitions, \(traffic.droppedQueue) by queues, "
          + "\(traffic.droppedBuffer) by pauses, \(traffic.droppedHeld) by blocks, "
          + "\(traffic.droppedAbsent) without a receiver"
      ),
    ]
  }

  private func between(_ report: ScenarioReport) -> String {
    guard let copies = report.crossings, let bytes = report.bytesCrossed else { return "-" }
    return
      "\(Fixed.text(copies, decimals: 1)) copies and \(Fixed.text(bytes / 1_000, decimals: 1)) kB a message, "
      + "after the first ten"
  }

  private func percent(_ share: Double) -> String {
    // Cut, not rounded: nothing but all is 100 %.
    let shown = (share * 1_000).rounded(.down) / 10
    return "\(Fixed.short(shown))%"
  }

  private func time(_ duration: Duration) -> String {
    let milliseconds = Double(duration.asNanoseconds) / 1e6
    return milliseconds < 1_000
      ? "\(Fixed.short(milliseconds.rounded()))ms"
      : "\(Fixed.short((milliseconds / 10).rounded() / 100))s"
  }
}

// For programs.
extension ScenarioWork {
  private func json(_ report: ScenarioReport) -> String {
    JSONWriter.line {
      $0.field("seed", report.seed)
      $0.field("holds", report.holds)
      Totals(report.reliability).write(to: &$0)
      $0.field("skipped", report.skipped)
      $0.field("members", report.members)
      $0.field("strangers", report.strangers)
      $0.field("secondsToRepair", report.reliability.secondsToRepair)
      $0.field("copiesPerDelivery", report.copiesPerDelivery)
      $0.field("crossings", report.crossings)
      $0.field("bytesCrossed", report.bytesCrossed)
      $0.field("flaps", report.flaps)
      $0.field("secondsToAgree", report.secondsToAgree)
      $0.field("coverage") { object in
        for point in report.coverage { object.field(.escaping(seconds(point.time)), point.share) }
      }
      $0.field("secondsToDeliver") { object in
        for point in report.quantiles {
          object.field(.escaping(Fixed.short(point.share)), Double(point.time.asNanoseconds) / 1e9)
        }
      }
      $0.field("network") { write(report.traffic, to: &$0) }
      $0.field("expectations") { object in
        for verdict in report.verdicts {
          object.field(.escaping(verdict.expected)) {
            $0.field("measured", verdict.measured)
            $0.field("holds", verdict.holds)
          }
        }
      }
      $0.field("trace", hexadecimal(report.reliability.trace))
      if !report.holds { $0.field("replay", replayCommand(report.seed)) }
    }
  }

  private func seconds(_ duration: Duration) -> String { Fixed.short(Double(duration.asNanoseconds) / 1e9) }

  private func write(_ traffic: NetworkCounters, to object: inout JSONWriter) {
    object.field("sent", traffic.sent)
    object.field("bytesSent", traffic.bytesSent)
    object.field("duplicated", traffic.duplicated)
    object.field("corrupted", traffic.corrupted)
    object.field("arrived", traffic.arrived)
    object.field("bytesArrived", traffic.bytesArrived)
    object.field("droppedLoss", traffic.droppedLoss)
    object.field("droppedPartition", traffic.droppedPartition)
    object.field("droppedQueue", traffic.droppedQueue)
    object.field("droppedBuffer", traffic.droppedBuffer)
    object.field("droppedHeld", traffic.droppedHeld)
    object.field("droppedAbsent", traffic.droppedAbsent)
  }
}
