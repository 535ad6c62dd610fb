// Many members fail at once.

import TestSupport
import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct MassFailureTests {
  /// Returns the seconds until every member has all verdicts, and nobody on its own side has failed.
  private func seconds(nodes: Int, percent: Int, isCut: Bool, seed: UInt64) throws -> Double {
    var model = NetworkModel()
    (model.delayLow, model.delayHigh) = (.microseconds(200), .microseconds(500))
    let simulation = try Simulation(
      seed: seed, configuration: MembershipLab(nodes: nodes, seed: seed).configuration, model: model)
    for process in 0..<nodes {
      simulation.start(contacts: process == 0 ? [] : [0])
      simulation.run(until: simulation.now + 25_000_000)
    }
    simulation.run(seconds: 40) { _ in }
    try #require(simulation.isMembershipComplete())
    let hit = Set((0..<nodes).filter { ($0 + 1) * percent / 100 != $0 * percent / 100 })
    if isCut {
      simulation.partition { hit.contains($0) ? 1 : 0 }
    } else {
      hit.sorted().forEach(simulation.crash)
    }
    func isKnown(at process: Int) -> Bool {
      let (counts, side) = (
        simulation.memberCounts(of: process), hit.contains(process) ? hit.count : nodes - hit.count
      )
      return !isCut && hit.contains(process) || counts.alive == side && counts.suspect == 0
    }
    let start = simulation.now
    for _ in 0..<600 where !(0..<nodes).allSatisfy(isKnown) {
      simulation.run(until: simulation.now + 100_000_000)
    }
    return Double(simulation.now.since(start)) / 1e9
  }

  @Test(arguments: [(100, 50, false, 12.0), (100, 33, true, 12.0), (200, 90, false, 30.0)])
  func `all members know every verdict within seconds`(nodes: Int, percent: Int, isCut: Bool, limit: Double)
    throws
  {
    let times = try (1...10).map { try seconds(nodes: nodes, percent: percent, isCut: isCut, seed: $0) }
    #expect(times.allSatisfy { $0 <= limit }, "\(times)")
  }
}
