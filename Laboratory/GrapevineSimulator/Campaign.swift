// The common parts of campaigns: runs that follow from their seeds and test promises.

import GrapevineCore

/// A run that tests promises. The seed determines all of it.
package protocol Campaign: Sendable {
  /// The result of a run.
  associatedtype Report: CampaignReport

  /// The option of `grapevine simulate` that chooses it.
  static var flag: String { get }
  /// The seed.
  var seed: UInt64 { get set }
  /// Whether it is a small and short run, for tests.
  var isShort: Bool { get }

  /// Its options besides the seed, as `grapevine simulate` takes them.
  var options: String { get }

  /// Creates the run of a seed.
  init(seed: UInt64, isShort: Bool)

  /// Runs it.
  ///
  /// - Parameter log: Told everything that happens, when it is wanted.
  func run(log: ((String) -> Void)?) throws(ConfigurationError) -> Report
}

extension Campaign {
  /// Runs it without a log.
  package func run() throws(ConfigurationError) -> Report { try run(log: nil) }

  /// The options that all campaigns have.
  package var options: String { isShort ? " --short" : "" }

  /// The command that repeats this run.
  package var replayCommand: String {
    "grapevine simulate \(Self.flag)\(options) --trace --seed \(seed) --runs 1"
  }
}

/// The result of a run of a campaign.
package protocol CampaignReport: Sendable {
  /// Broken promises, in words; empty when all were kept.
  var failures: [String] { get }
  /// The events without which the run does not fail, where that was found out.
  var cause: [String] { get }
  /// Events handled.
  var events: UInt64 { get }
  /// The hash of the run.
  var trace: UInt64 { get }
}

extension CampaignReport {
  /// Nothing was found out.
  package var cause: [String] { [] }
  /// Whether all was as it must be.
  package var holds: Bool { failures.isEmpty }
}

extension Simulation {
  /// A function that gives `log` each line with the simulated time in front.
  func timed(_ log: ((String) -> Void)?) -> ((String) -> Void)? {
    log.map { log in { log("\(Double(self.now.nanoseconds) / 1e9) \($0)") } }
  }
}
