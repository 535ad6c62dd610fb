import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSimulator

@Suite("Clusters that span oceans", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct RegionTests {
  private func lab(
    _ trouble: RegionLab.Trouble = .none, bytes: Int = 64, _ nearness: RegionLab.Nearness = .named
  ) -> RegionLab {
    var lab = RegionLab(seed: 5)
    (lab.members, lab.messages, lab.bytes) = (4, 14, bytes)
    (lab.trouble, lab.nearness) = (trouble, nearness)
    return lab
  }

  @Test(
    "a message crosses about once to each region, and is everywhere sooner", arguments: [64, 1_200],
    [RegionLab.Nearness.named, .measured])
  func crossings(bytes: Int, nearness: RegionLab.Nearness) throws {
    let near = try lab(bytes: bytes, nearness).run()
    let chance = try lab(bytes: bytes, .unknown).run()
    #expect(near.holds && chance.holds)
    #expect(near.copies >= 5 && near.copies <= 8, "\(near.copies) copies")
    #expect(chance.copies > 1.5 * near.copies)
    #expect(near.median <= chance.median)
  }

  @Test("members that measure know after a minute which others are near, with few exceptions")
  func measured() throws {
    let copies = try (1...12 as ClosedRange<UInt64>).map { seed in
      var lab = RegionLab(seed: seed)
      (lab.members, lab.messages, lab.nearness, lab.hurriedSettling) = (8, 20, .measured, 60)
      let outcome = try lab.run()
      #expect(outcome.holds)
      return outcome.copies
    }
    // Five are needed. Where only those with an error of a quarter count as located, ten cross.
    // About one seed in twelve has 8 to 39, so a sum would depend on the choice of seeds.
    #expect(copies.count { $0 < 7 } >= 9, "\(copies)")
  }

  @Test("a region that was cut off for a minute gets all it missed", arguments: [64, 1_200])
  func cut(bytes: Int) throws {
    var cut = lab(.cut, bytes: bytes)
    // In the small logs of the simulator, long messages are transfers, of which a member keeps 64.
    cut.messages = 63
    #expect(try cut.run().holds)
  }

  @Test("half of the members get all that the others sent")
  func killed() throws { #expect(try lab(.killed).run().holds) }

  @Test("all members of a region name the same gateway, and those of a single region none")
  func gateways() throws {
    for sites in [SiteDelays.world.names.count, 1] {
      var model = NetworkModel()
      var world = SiteDelays.world
      world.assignment = Array(0..<sites)
      model.latency = .sites(world)
      let simulation = try Simulation(seed: 3, configuration: .simulated, model: model)
      simulation.tellRegions(of: world)
      simulation.start(contacts: [])
      for _ in 1..<18 { simulation.start(contacts: [0]) }
      simulation.run(until: Instant(nanoseconds: 20_000_000_000))
      let gateways = (0..<18).map { simulation.processes[$0].node?.pointee.gateway }
      for process in 0..<18 {
        #expect(gateways[process] == gateways[process % sites])
        #expect((gateways[process] == nil) == (sites == 1))
      }
      #expect(Set(gateways).count == sites)
    }
  }

  @Test("in a cluster of one region not a byte is sent that would not be sent without it")
  func oneRoom() throws {
    func traffic(prefersNear: Bool) throws -> [Counters] {
      var configuration = Configuration.simulated
      configuration.region = "here"
      configuration.prefersNear = prefersNear
      let simulation = try Simulation(seed: 2, configuration: configuration, model: .hostile(loss: 0.05))
      simulation.start(contacts: [])
      for process in 1..<24 {
        simulation.at(Instant(nanoseconds: UInt64(process) * 50_000_000)) { $0.start(contacts: [0]) }
      }
      for second in 5..<20 {
        simulation.at(Instant(nanoseconds: UInt64(second) * 1_000_000_000)) {
          _ = $0.broadcast([1, 2, 3], from: second)
        }
      }
      simulation.at(Instant(nanoseconds: 12_000_000_000)) { $0.crash(3) }
      simulation.run(until: Instant(nanoseconds: 30_000_000_000))
      return (0..<24).map { simulation.counters(of: $0) }
    }
    #expect(try traffic(prefersNear: true) == traffic(prefersNear: false))
  }

  @Test("the delays of the lab are those of the shipped table")
  func delays() throws {
    let sites = try SiteDelays(csv: try Shipped.bytes("regions.csv"), file: "regions.csv")
    #expect(sites == .world)
  }
}
