// One sender in a cluster that spans several regions of the world.

import GrapevineCore

/// A cluster of several regions, a trouble, and messages through it.
package struct RegionLab: Sendable {
  /// The trouble, which begins after the first ten messages.
  package enum Trouble: String, Sendable, CaseIterable {
    /// Nothing happens.
    case none = "no trouble"
    /// One region is cut off for a minute.
    case cut = "one region cut off for a minute"
    /// Half of the members end without a word.
    case killed = "half of all members killed"
  }

  /// The sites and their delays.
  package var sites = SiteDelays.world
  /// Members in each region.
  package var members = 100
  /// Bytes of a message.
  package var bytes = 64
  /// Messages after the first ten, one a second.
  package var messages = 70
  /// Seconds between the last join and the first message. By then, members that measure have found their places.
  package var settling: Int { hurriedSettling ?? (nearness == .measured ? 300 : 30) }
  /// Another time, for a cluster that has hardly found its shape.
  var hurriedSettling: Int?
  /// How members know which others are near.
  package enum Nearness: String, Sendable, CaseIterable {
    /// They do not, and choose neighbours by chance.
    case unknown = "by chance"
    /// They measure round trips.
    case measured = "measured"
    /// They say in which region they are.
    case named = "named"
  }

  /// How members know which others are near.
  package var nearness = Nearness.unknown
  /// The trouble.
  package var trouble = Trouble.none
  /// The seed of everything.
  package var seed: UInt64

  /// Creates the setup with a seed.
  package init(seed: UInt64) { self.seed = seed }

  /// The measured values.
  package struct Outcome: Sendable {
    /// Copies of a message that passed between regions, mean after the first ten.
    package var copies = 0.0
    /// Bytes that passed between regions for a message, upkeep among them.
    package var bytes = 0.0
    /// Half of the messages after the first ten were everywhere after so many seconds.
    package var median = 0.0
    /// As `median`, for 99 of 100 messages.
    package var p99 = 0.0
    /// The promised deliveries.
    package var expected = 0
    /// Of these, how many took place.
    package var delivered = 0
    /// Deliveries beyond one at a node, and damaged ones.
    package var wrong = 0
    /// How wrong half of the estimated round trips between two members are at most, as a share of the true one.
    package var estimateError = 0.0
    /// Datagrams that all nodes sent.
    package var datagrams: UInt64 = 0

    /// Whether every message arrived once everywhere.
    package var holds: Bool { expected > 0 && delivered == expected && wrong == 0 }
  }

  private static let second: Nanoseconds = 1_000_000_000
  /// The seconds in which members join.
  private static let joining = 10

  /// Runs it.
  ///
  /// - Throws: `ConfigurationError` when the nodes' configuration is invalid.
  package func run() throws(ConfigurationError) -> Outcome {
    var model = NetworkModel()
    model.latency = .sites(sites)
    model.jitter = 0.1
    let simulation = try Simulation(seed: seed, configuration: .simulated, model: model)
    switch nearness {
    case .unknown: break
    case .measured: simulation.adjustment = { $1.region = "auto" }
    case .named: simulation.tellRegions(of: sites)
    }
    let (ledger, crossings) = (Ledger(), Crossings())
    ledger.crossings = crossings
    simulation.crossingObserver = { crossings.note($0) }
    simulation.observer = { [unowned simulation] in ledger.observe($0, $1, in: simulation) }
    plan(simulation, ledger)
    let end = Self.joining + settling + Crossings.warmUp + messages
    // Traffic up to here counts; later there are no messages.
    simulation.at(Self.time(end)) { $0.crossingObserver = nil }
    let report = ledger.runUntilRepaired(simulation, end: end, patience: 120) { _ in }
    var outcome = outcome(report, ledger, crossings, simulation)
    outcome.estimateError = estimateError(simulation)
    return outcome
  }

  private func estimateError(_ simulation: Simulation) -> Double {
    var generator = Generator(seed: seed)
    let errors = simulation.estimateErrors(pairs: 2_000, using: &generator)
    return errors.isEmpty ? .infinity : errors[errors.count / 2]
  }

  private static func time(_ seconds: Int) -> Instant { Instant(nanoseconds: UInt64(seconds) * second) }

  private func plan(_ simulation: Simulation, _ ledger: Ledger) {
    var generator = Generator(seed: seed ^ 0x7265_6769_6f6e)
    let count = members * sites.names.count
    simulation.start(contacts: [])
    for process in 1..<count {
      let contacts = [0, generator.below(process)]
      let moment = UInt64(generator.below(Self.joining * Int(Self.second)))
      simulation.at(Instant(nanoseconds: moment)) { $0.start(contacts: contacts) }
    }
    let first = Self.joining + settling
    let sender = generator.below(count)
    for number in 0..<Crossings.warmUp + messages {
      simulation.at(Self.time(first + number)) {
        ledger.broadcast(number, bytes: bytes, .reliable, from: sender, in: $0)
      }
    }
    // Half a second after a message, which is everywhere by then.
    let start = Self.time(first + Crossings.warmUp - 1) + Self.second / 2
    begin(trouble, at: start, sender: sender, simulation, ledger, &generator)
  }

  private func begin(
    _ trouble: Trouble, at start: Instant, sender: Int, _ simulation: Simulation, _ ledger: Ledger,
    _ generator: inout Generator
  ) {
    switch trouble {
    case .none: return
    case .cut:
      let region = generator.below(sites.names.count)
      simulation.at(start) { $0.partition { sites.site(of: $0) == region ? 1 : 0 } }
      simulation.at(start + 60 * Self.second) { $0.heal() }
    case .killed:
      var others = (0..<members * sites.names.count).filter { $0 != sender }
      for index in others.indices {
        others.swapAt(index, index + generator.below(others.count - index))
      }
      let victims = others.prefix((others.count + 1) / 2)
      simulation.at(start) {
        for victim in victims {
          $0.crash(victim)
          ledger.forget(victim)
        }
      }
    }
  }

  private func outcome(
    _ report: ReliabilityReport, _ ledger: Ledger, _ crossings: Crossings, _ simulation: Simulation
  ) -> Outcome {
    var outcome = Outcome()
    outcome.copies = crossings.copiesPerMessage ?? 0
    outcome.bytes = crossings.bytesPerMessage ?? 0
    let times = ledger.timesToAll.dropFirst(Crossings.warmUp).sorted()
    if !times.isEmpty {
      outcome.median = Double(times[(times.count - 1) / 2]) / 1e9
      outcome.p99 = Double(times[(times.count * 99 + 99) / 100 - 1]) / 1e9
    }
    (outcome.expected, outcome.delivered) = (report.expected, report.delivered)
    outcome.wrong = report.duplicates + report.damaged
    outcome.datagrams = simulation.traffic.sent
    return outcome
  }
}

extension Simulation {
  /// Has members say in which site they are.
  func tellRegions(of sites: SiteDelays) {
    adjustment = { $1.region = sites.names[sites.site(of: $0)] }
  }
}

extension SiteDelays {
  /// Six regions of the world: the table of `Scenarios/regions.csv`.
  package static let world: SiteDelays = {
    let table = """
      region,us-east,us-west,europe,india,japan,brazil
      us-east,1,32,40,100,80,60
      us-west,32,1,70,115,55,88
      europe,40,70,1,62,115,95
      india,100,115,62,1,65,155
      japan,80,55,115,65,1,130
      brazil,60,88,95,155,130,1
      """
    guard let sites = try? SiteDelays(csv: Array(table.utf8), file: "regions.csv") else {
      preconditionFailure("the table is a square of delays")
    }
    return sites
  }()
}
