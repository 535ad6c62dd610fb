// The results of a scenario, beside the expectations.

import GrapevineCore

/// The result of one run of a scenario.
package struct ScenarioReport: Sendable, Equatable {
  /// How far the deliveries were at a time after their broadcast.
  package struct Coverage: Sendable, Equatable {
    /// The time since the broadcast.
    package var time: Duration
    /// The share of all deliveries, at any level, that had taken place.
    package var share: Double
  }

  /// One expectation and the measured value.
  package struct Verdict: Sendable, Equatable {
    /// The expectation, as a scenario writes it.
    package var expected: String
    /// The measured value.
    package var measured: String
    /// Whether it is as expected.
    package var holds: Bool
  }

  /// The seed of the run.
  package var seed: UInt64
  /// How the reliable level fared.
  package var reliability: ReliabilityReport
  /// Broadcasts that no sender could make: none was connected, or all had full logs.
  package var skipped: Int
  /// Processes that are members at the end.
  package var members: Int
  /// Processes that nobody took in.
  package var strangers: Int
  /// Deliveries of messages of any level that should have taken place.
  package var deliveriesExpected: Int
  /// Of these, how many did.
  package var deliveries: Int
  /// Deliveries over time: at 1, 2 and 5 times each power of ten, up to the last delivery.
  package var coverage: [Coverage]
  /// Times from the broadcast by which half, 90 %, 99 % and all of the deliveries had taken place.
  package var quantiles: [Coverage]
  /// Copies of messages received for one delivery; nil when nothing was delivered.
  package var copiesPerDelivery: Double?
  /// Copies of a message that passed between sites, mean after the first ten messages; nil where there are no sites
  /// or no more messages.
  package var crossings: Double?
  /// Bytes of all datagrams that passed between sites since then, for one message.
  package var bytesCrossed: Double?
  /// Counts of the datagrams.
  package var traffic: NetworkCounters
  /// Times that a member took another one, which ran, to have failed.
  package var flaps = 0
  /// Simulated seconds from the end of the faults until every member took exactly the members to be alive; nil
  /// when they never did, or when the scenario does not ask.
  package var secondsToAgree: Double?
  /// Links to running processes that timed out.
  package var timeouts: Int = 0
  /// The figures of the first process's load; nil when there was none, or it was never everywhere.
  package var load: LoadFigures?
  /// Every expectation, in the order of the scenario.
  package var verdicts: [Verdict] = []

  /// Whether everything is as expected, of a run in which something was to be delivered and all came to be
  /// members.
  package var holds: Bool {
    (deliveriesExpected > 0 || load != nil) && strangers == 0 && verdicts.allSatisfy(\.holds)
  }
}

extension Scenario {
  /// Runs the scenario.
  ///
  /// - Parameters:
  ///   - seed: Decides everything that is left to chance.
  ///   - progress: Told the simulated second about once a second.
  /// - Throws: `ConfigurationError` when `configuration` was changed to one that cannot work.
  package func run(
    seed: UInt64, progress: (Int) -> Void = { _ in }
  ) throws(ConfigurationError) -> ScenarioReport {
    var report: ScenarioReport = try runOnce(seed: seed, progress: progress)
    guard expectations.contains(where: \.isMedian) else { return report }
    var (reports, seeds): ([ScenarioReport], Generator) = ([report], Generator(seed: seed))
    while reports.count < Self.medianRuns {
      reports.append(try runOnce(seed: seeds.next(), progress: progress))
    }
    for index in expectations.indices where expectations[index].isMedian {
      let verdicts: [ScenarioReport.Verdict] = reports.map { $0.verdicts[index] }
      // The median is within a bound exactly when most values are.
      report.verdicts[index] = ScenarioReport.Verdict(
        expected: "median " + verdicts[0].expected,
        measured: verdicts.map(\.measured).joined(separator: "; "),
        holds: 2 * verdicts.count(where: \.holds) > verdicts.count)
    }
    return report
  }

  /// The runs of a median. Chosen here: a bound that one seed in 50 misses then fails one in 13,000.
  private static var medianRuns: Int { 5 }

  private func runOnce(seed: UInt64, progress: (Int) -> Void) throws(ConfigurationError) -> ScenarioReport {
    let simulation = try Simulation(seed: seed, configuration: configuration, model: network)
    simulation.startsBurstsSlowly = hasLoad
    let run = ScenarioRun(self, seed: seed)
    simulation.observer = { [unowned simulation] observation, payload in
      run.observe(observation, payload, in: simulation)
    }
    if tellsRegions, case .sites(let sites) = network.latency { simulation.tellRegions(of: sites) }
    simulation.siteOfProcess = run.meter.site
    run.watchSites(of: simulation)
    run.plan(in: simulation)
    let second: Nanoseconds = 1_000_000_000
    let reliability = run.ledger.runUntilRepaired(
      simulation, end: Int((end.asNanoseconds + second - 1) / second),
      patience: Int(Self.patience.asNanoseconds / second), isBusy: { run.meter.isBusy }, progress: progress)
    while run.isWaitingForMembers(at: simulation.now) {
      simulation.run(until: simulation.now + second)
      progress(Int(simulation.now.nanoseconds / second))
    }
    let (delays, expected) = run.ledger.delays(simulation)
    var report = ScenarioReport(
      seed: seed, reliability: reliability, skipped: run.skipped, members: run.ledger.memberCount,
      strangers: simulation.running.count { simulation.lifecycle(of: $0) != .connected },
      deliveriesExpected: expected, deliveries: delays.count, coverage: coverage(delays, of: expected),
      quantiles: quantiles(delays, of: expected), copiesPerDelivery: run.copiesPerDelivery(in: simulation),
      crossings: run.ledger.crossings?.copiesPerMessage, bytesCrossed: run.ledger.crossings?.bytesPerMessage,
      traffic: simulation.traffic, flaps: run.flaps, secondsToAgree: run.agreement.map { Double($0) / 1e9 })
    (report.timeouts, report.load) = (run.timeouts, run.meter.figures)
    let urgent = run.ledger.delays(simulation, ofUrgent: true)
    report.verdicts = expectations.map {
      $0.measure == .urgent
        ? $0.least("urgent", urgent.sorted, of: urgent.expected) : $0.verdict(on: report, delays)
    }
    return report
  }

  private func coverage(_ delays: [Nanoseconds], of expected: Int) -> [ScenarioReport.Coverage] {
    guard let last = delays.last else { return [] }
    var coverage: [ScenarioReport.Coverage] = []
    var power: Nanoseconds = 1_000_000
    while coverage.last.map({ $0.time.asNanoseconds < last }) ?? true {
      for step in [power, 2 * power, 5 * power]
      where coverage.last.map({ $0.time.asNanoseconds < last }) ?? true {
        let count = delays.partitioningIndex { $0 > step }
        coverage.append(.init(time: .nanoseconds(Int64(step)), share: Double(count) / Double(expected)))
      }
      power *= 10
    }
    return coverage
  }

  private func quantiles(_ delays: [Nanoseconds], of expected: Int) -> [ScenarioReport.Coverage] {
    [0.5, 0.9, 0.99, 1].compactMap { share in
      let count = Int((Double(expected) * share).rounded(.up))
      guard count > 0, count <= delays.count else { return nil }
      return .init(time: .nanoseconds(Int64(clamping: delays[count - 1])), share: share)
    }
  }
}

extension Array {
  /// The first index of an element that satisfies a condition. All elements after it must satisfy it, too.
  fileprivate func partitioningIndex(_ condition: (Element) -> Bool) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if condition(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}

extension ScenarioExpectation {
  /// Holds the expectation against a run and the delays of its deliveries, in order.
  fileprivate func verdict(on report: ScenarioReport, _ delays: [Nanoseconds]) -> ScenarioReport.Verdict {
    let reliable = report.reliability
    switch measure {
    case .delivered where reliable.expected == 0 && (report.deliveries > 0 || report.load != nil):
      return .init(
        expected: "delivered \(shortened(limit * 100))%", measured: "no message was reliable", holds: true)
    case .delivered: return least("delivered", reliable.delivered, of: reliable.expected)
    case .reach, .urgent: return least("reach", delays, of: report.deliveriesExpected)
    case .duplicates: return most("duplicates", Double(reliable.duplicates))
    case .damaged: return most("damaged", Double(reliable.damaged))
    case .gaps: return most("gaps", Double(reliable.gaps))
    case .copies: return most("copies", report.copiesPerDelivery)
    case .crossings: return most("crossings", report.crossings)
    case .repaired: return within("repaired", reliable.secondsToRepair)
    case .members: return within("members", report.secondsToAgree)
    case .flaps: return most("flaps", Double(report.flaps))
    case .timeouts: return most("timeouts", Double(report.timeouts))
    case .goodput: return least("goodput", rate: report.load?.goodput)
    case .upload: return least("upload", rate: report.load?.upload)
    case .overhead: return most("overhead", report.load?.overhead)
    case .drops: return most("drops", share: report.load?.drops)
    case .complete: return within("complete", report.load?.seconds)
    }
  }

  /// Holds bytes a second against the limit, and shows both in Mbit/s.
  private func least(_ name: String, rate: Double?) -> ScenarioReport.Verdict {
    .init(
      expected: "\(name) \(shortened(limit / 125_000))Mbit/s",
      measured: rate.map { "\(shortened($0 / 125_000)) Mbit/s" } ?? "-",
      holds: rate.map { $0 >= limit } ?? false)
  }

  private func most(_ name: String, share: Double?) -> ScenarioReport.Verdict {
    .init(
      expected: "\(name) \(shortened(limit * 100))%",
      measured: share.map { "\(shortened($0 * 100))%" } ?? "-",
      holds: share.map { $0 <= limit } ?? false)
  }

  private func within(_ name: String, _ seconds: Double?) -> ScenarioReport.Verdict {
    .init(
      expected: "\(name) within \(ScenarioValueKind.text(time))",
      measured: seconds.map { "\(shortened($0)) s" } ?? "never",
      holds: seconds.map { $0 * 1e9 <= Double(time) } ?? false)
  }

  /// How many of the deliveries took place in time.
  fileprivate func least(_ name: String, _ delays: [Nanoseconds], of total: Int) -> ScenarioReport.Verdict {
    let count = delays.partitioningIndex { $0 > time }
    return least(name, count, of: total, suffix: " within \(ScenarioValueKind.text(time))")
  }

  private func least(
    _ name: String, _ count: Int, of total: Int, suffix: String = ""
  ) -> ScenarioReport.Verdict {
    let share = total > 0 ? Double(count) / Double(total) : 0
    return .init(
      expected: "\(name) \(shortened(limit * 100))%\(suffix)",
      // Cut, not rounded: nothing but all is 100 %.
      measured: "\(shortened((share * 1e6).rounded(.down) / 1e4))%, \(count) of \(total)",
      holds: total > 0 && share >= limit)
  }

  private func most(_ name: String, _ number: Double?) -> ScenarioReport.Verdict {
    .init(
      expected: "\(name) \(shortened(limit))", measured: number.map(shortened) ?? "-",
      holds: number.map { $0 <= limit } ?? false)
  }

  /// A number with at most four decimals, and none when it needs none.
  private func shortened(_ number: Double) -> String {
    let rounded = (number * 1e4).rounded() / 1e4
    return rounded == rounded.rounded() && abs(rounded) < 1e15 ? "\(Int(rounded))" : "\(rounded)"
  }
}
