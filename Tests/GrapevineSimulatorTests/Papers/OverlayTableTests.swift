// Small versions of the tables of HyParView and Plumtree.

import GrapevineCore
import Testing

@testable import GrapevineSimulator

@Suite("The tables of overlays and trees")
struct OverlayTableTests {
  private let second: Nanoseconds = 1_000_000_000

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

  @Test(arguments: 1...2 as ClosedRange<UInt64>)
  func `a crash of half of the members leaves no spare links in the tree`(seed: UInt64) throws {
    let simulation = try cluster(400, seed: seed)
    var copies: [UInt64] = []
    for round in 0..<7 {
      if round == 2 { for victim in stride(from: 5, to: 400, by: 2) { simulation.crash(victim) } }
      let before = simulation.sums().copiesSent
      _ = simulation.broadcast([0], from: 0)
      simulation.run(until: simulation.now + second)
      copies.append(simulation.sums().copiesSent - before)
    }
    #expect(copies[6] < simulation.running.count * 11 / 10, "\(copies)")
  }
}
