// The campaign of the map of tuples in its short form, and whether it would notice a broken rule.

import TestSupport
import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite("Tuples: maps converge", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct TupleCampaignTests {
  private static func reports(
    _ seeds: ClosedRange<UInt64>, isShort: Bool = true, _ ablations: Ablations = []
  ) throws -> [(seed: UInt64, report: TupleCampaignReport)] {
    try seeds.map { seed in
      var campaign = TupleCampaign(seed: seed, isShort: isShort)
      (campaign.ablations, campaign.hasLoad) = (ablations, false)
      return (seed, try campaign.run())
    }
  }

  @Test("A member that agrees with a neighbour while it yields to another one drops nothing")
  func agreesMeanwhile() throws {
    let report = try Self.reports(53...53, isShort: false)[0].report
    #expect(report.holds, "\(report.failures)")
  }

  @Test func `a key stays removed when an older tombstone follows a released one`() throws {
    let report = try Self.reports(141_069...141_069, isShort: false)[0].report
    #expect(report.holds, "\(report.failures)")
  }

  @Test("Whatever fails, all end with the same tuples, and with what was written last")
  func converge() throws {
    let reports = try Self.reports(1...16)
    for (seed, report) in reports { #expect(report.holds, "seed \(seed): \(report.failures)") }
    #expect(reports.map(\.report.writes).reduce(0, +) > 500)
    #expect(reports.map(\.report.contested).reduce(0, +) * 5 < reports.map(\.report.keys).reduce(0, +))
  }

  /// A hot key of 9 kB over a long path, an import beside statuses, and keys that are removed after a second.
  @Test(arguments: [12, 10, 7] as [UInt64])
  func `writes arrive in time while more writes follow`(seed: UInt64) throws {
    #expect(try TupleLoadRun(seed: seed, ablations: []).play(log: nil) == nil)
  }

  @Test("A run repeats to the byte")
  func repeats() throws {
    let reports = try [Self.reports(3...3), Self.reports(3...3)].map { $0[0].report }
    #expect(reports[0] == reports[1])
  }

  @Test(
    "A rule that is left out is noticed",
    arguments: [Ablations.tombstones, .versionOrder])
  func brokenRules(_ ablation: Ablations) throws {
    let reports = try Self.reports(1...2, ablation)
    #expect(reports.contains { !$0.report.holds })
  }
}
