// Small versions of the tables of HyParView.

import GrapevineCore
import Testing

@testable import GrapevineSimulator

@Suite("The tables of overlays")
struct OverlayTableTests {
  private func cluster(_ nodes: Int, seed: UInt64) throws -> Simulation {
    var laboratory = Laboratory(nodes: nodes, seed: seed)
    (laboratory.warmUp, laboratory.seeds, laboratory.keepalive) = (5, 5, Configuration().keepaliveInterval)
    return try laboratory.grow { _ in }
  }

  @Test(arguments: 1...2 as ClosedRange<UInt64>)
  func `members with a free slot find each other`(seed: UInt64) throws {
    let simulation = try cluster(1_000, seed: seed)
    #expect(simulation.running.count { simulation.neighbourCount(of: $0) < 5 } <= 8)
  }
}
