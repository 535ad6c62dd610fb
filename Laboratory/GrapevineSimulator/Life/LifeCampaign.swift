// Does a cluster stay well over months of deploys, restarts, power cuts and wrong clocks?
//
// State outlasts runs: in data directories, at other members, in clocks. A run of the simulator lets ordinary events
// happen for a day or a month, and checks after each quiet time what the documentation promises.

import GrapevineCore

/// A simulated life of a small cluster. The seed determines all of it.
package struct LifeCampaign: Campaign {
  /// The option of `grapevine simulate` that chooses it.
  package static let flag = "--life"

  /// The seed.
  package var seed: UInt64
  /// Whether the seed also draws access links; see `DrawnNetwork`.
  package var drawsLinks: Bool = true
  /// Whether the seed also draws a key and full tables; see `LifePlan.isWorn`.
  package var drawsWear: Bool = true
  /// Whether it is a short life, for tests.
  package var isShort: Bool
  /// Whether it lasts a month, with the usual horizon and member memory, and not a day with shorter ones.
  package var isMonth = false
  /// Whether a life that fails is shortened to the events that it needs. A life with a log is not.
  package var isShrinking = true
  /// Rules that are left out on purpose.
  package var ablations: Ablations = []

  /// Its options besides the seed.
  package var options: String { (isShort ? " --short" : "") + (isMonth ? " --month" : "") }

  /// Creates the life of a seed.
  package init(seed: UInt64, isShort: Bool = false) {
    self.seed = seed
    self.isShort = isShort
  }
}

/// The result of a life.
package struct LifeReport: CampaignReport, Equatable {
  /// Broken promises, in words; empty when all were kept.
  package var failures: [String] = []
  /// The events without which it does not fail; empty when it did not.
  package var cause: [String] = []
  /// Events of the plan, short-lived senders, writes of settings.
  package var happenings = 0
  /// Short-lived senders.
  package var jobs = 0
  /// Writes and removals of settings.
  package var writes = 0
  /// Messages that nobody had received when their sender left, and that it reported.
  package var reportedLosses = 0
  /// Messages from before a member's join that its gaps named.
  package var earlyLosses: Int = 0
  /// The notices `sendersForgotten`, and those of them at a member that lacked nothing.
  package var forgottenNotices: Int = 0
  package var needlessNotices: Int = 0
  /// The runs that members evicted from their replay windows.
  package var runsForgotten: Int = 0
  /// Simulated days.
  package var days = 0.0
  /// Events handled.
  package var events: UInt64 = 0
  /// The hash of the run.
  package var trace: UInt64 = 0

  /// Creates a report of nothing.
  package init() {}
}

extension LifeCampaign {
  /// Runs it.
  ///
  /// - Parameter log: Told everything that happens, when it is wanted.
  package func run(log: ((String) -> Void)?) throws(ConfigurationError) -> LifeReport {
    var (report, broken) = try live(plan, log: log)
    guard let promise = broken.min(), isShrinking, log == nil else { return report }
    report.cause = try cause(of: promise, in: plan, until: Int(report.days * 86_400)).map(\.description)
    return report
  }

  /// The plan of the seed.
  var plan: LifePlan {
    var generator = Generator(seed: seed ^ 0x6c69_6665)
    var plan: LifePlan = drawEvents(using: &generator)
    if drawsWear, generator.chance(0.4) { plan.wear() }
    return plan
  }

  private func drawEvents(using generator: inout Generator) -> LifePlan {
    if isMonth {
      return LifePlan(
        days: 30, episodes: 60, members: 8, horizon: 86_400, memory: 3 * 86_400, using: &generator)
    }
    let horizon = isShort ? 480 : 900 + generator.below(2_700)
    return LifePlan(
      days: isShort ? 1.0 / 12 : 1, episodes: isShort ? 5 : 24, members: 3 + generator.below(isShort ? 2 : 4),
      horizon: horizon, memory: 3 * horizon, using: &generator)
  }

  private func configuration(_ plan: LifePlan) -> Configuration {
    var configuration = Configuration.simulated
    configuration.ablations = ablations
    configuration.streamCapacity = isShort || plan.isWorn ? 64 : 512
    var membership = MembershipRules()
    membership.capacity = plan.isWorn ? LifePlan.wornCapacity : 512
    membership.memory = .seconds(plan.memory)
    configuration.membership = membership
    var tuples = TupleRules()
    (tuples.capacity, tuples.bytes, tuples.valueLimit, tuples.symbolLimit) = (1_024, 1 << 20, 8 << 10, 1_024)
    tuples.horizon = .seconds(plan.horizon)
    configuration.tuples = tuples
    return configuration
  }

  /// Lets the events of a plan happen.
  ///
  /// - Returns: The report, and the promises that were broken.
  func live(
    _ plan: LifePlan, log: ((String) -> Void)? = nil
  ) throws(ConfigurationError) -> (report: LifeReport, broken: Set<LifePromise>) {
    var model = NetworkModel()
    model.loss = plan.loss
    let simulation = try Simulation(seed: seed, configuration: configuration(plan), model: model)
    simulation.use(DrawnNetwork(seed: seed, isUsed: drawsLinks), log: log)
    // The first of January 2025.
    simulation.epoch = 1_735_689_600_000
    simulation.startsBurstsSlowly = true
    if plan.isWorn { simulation.replayCapacity = LifePlan.wornCapacity }
    simulation.hasOwnStores = seed % 4 == 3
    let run = LifeRun(plan, simulation, Generator(seed: seed))
    run.log = simulation.timed(log)
    simulation.observer = { [unowned run] observation, _ in run.observe(observation) }
    simulation.deliveryObserver = { [unowned run] in run.observe($0, $1, $3) }
    simulation.changeObserver = { [unowned run] in run.observe($0, $1) }
    simulation.noticeObserver = { [unowned run] in run.observe($0, $1) }
    run.begin()
    for second in plan.checks where run.failures.isEmpty { run.check(at: second) }
    var report = LifeReport()
    (report.failures, report.happenings) = (run.failures, plan.events.count)
    (report.jobs, report.writes, report.reportedLosses) = (
      run.jobStarts.count, run.settings.count, run.reportedLosses
    )
    (report.earlyLosses, report.runsForgotten) = (run.messages.earlyLosses, simulation.runsForgotten)
    (report.forgottenNotices, report.needlessNotices) = (
      run.messages.forgottenNotices, run.messages.needlessNotices
    )
    report.days = Double(simulation.now.nanoseconds) / 86_400e9
    (report.events, report.trace) = (simulation.eventCount, simulation.trace)
    return (report, run.broken)
  }

  /// The events without any of which a promise is not broken, found by leaving out ever smaller parts (Zeller and
  /// Hildebrandt, "Simplifying and isolating failure-inducing input", IEEE TSE 2002).
  func cause(of promise: LifePromise, in plan: LifePlan, until end: Int) throws(ConfigurationError)
    -> [TimedLifeEvent]
  {
    var plan = plan
    plan.events.removeAll { $0.second > end }
    plan.checks.removeAll { $0 > end }
    var size = max(1, plan.events.count / 2)
    while true {
      var start = 0
      while start < plan.events.count {
        var shorter = plan
        shorter.events.removeSubrange(start..<min(start + size, plan.events.count))
        if try live(shorter).broken.contains(promise) { plan = shorter } else { start += size }
      }
      guard size > 1 else { return plan.events }
      size /= 2
    }
  }
}
