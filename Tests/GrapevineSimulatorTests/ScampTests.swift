import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite("SCAMP: clusters")
struct ScampTests {
  /// Members that send each other messages, on a network that loses some.
  private static func configuration(_ change: (inout ScampRules) -> Void = { _ in }) -> Configuration {
    var rules = ScampRules()
    change(&rules)
    var configuration = Configuration()
    configuration.overlay = .scamp(rules)
    configuration.membership = nil
    configuration.viewCapacity = 56
    configuration.streamCapacity = 32
    configuration.sequenceWindow = 256
    configuration.logBytes = 64 << 10
    configuration.logMessages = 1_024
    return configuration
  }

  private static func seconds(_ count: Int) -> Instant { Instant(nanoseconds: UInt64(count) * 1_000_000_000) }

  /// Starts members 20 ms apart, all through the first.
  private static func form(_ count: Int, _ simulation: Simulation) {
    simulation.start(contacts: [])
    for _ in 1..<count {
      simulation.run(until: simulation.now + 20_000_000)
      simulation.start(contacts: [0])
    }
  }

  private static func isWhole(_ simulation: Simulation) -> Bool {
    let running = (0..<simulation.processCount).filter(simulation.isMember)
    return ViewGraph(simulation).isConnected(running)
      && running.allSatisfy { simulation.outCount(of: $0) > 0 && simulation.inCount(of: $0) > 0 }
  }

  /// The standard deviation of the view over its mean: half at these sizes, and more than one when the views
  /// of a newcomer's contact always take it in.
  private static let evenness = 0.35...0.8

  @Test("views have about ln n members")
  func views() throws {
    let cluster = ScampCluster(nodes: 500, rules: ScampCluster.plain)
    let figures = ViewFigures(try cluster.grow(seed: 1) { _ in })
    #expect((0.8...1.25).contains(figures.mean / logarithm(500)), "\(figures.mean)")
    #expect(Self.evenness.contains(figures.deviation / figures.mean), "\(figures.deviation)")
    #expect(figures.isolated == 0)
  }

  @Test("a rule that is broken on purpose shows in the figures: copies always kept make other views")
  func broken() throws {
    var rules = ScampCluster.plain
    rules.keepsAlways = true
    let figures = ViewFigures(try ScampCluster(nodes: 500, rules: rules).grow(seed: 1) { _ in })
    // Copies are kept either way; only their even distribution suffers.
    #expect(!Self.evenness.contains(figures.deviation / figures.mean), "\(figures.deviation)")
  }

  @Test("half of the members leave: nobody is cut off, and the views fit the smaller cluster")
  func leaving() throws {
    let simulation = try ScampCluster(nodes: 400, rules: ScampCluster.plain).grow(seed: 7) { _ in }
    ScampCluster.halve(simulation, seed: 7)
    let figures = ViewFigures(simulation)
    #expect(figures.members == 200 && figures.isolated == 0 && Self.isWhole(simulation))
    #expect((0.75...1.3).contains(figures.mean / logarithm(200)), "\(figures.mean)")
  }

  @Test("all join through one: with indirection the founder is like everybody else")
  func indirection() throws {
    var rules = ScampCluster.plain
    rules.hopLimit = 20  // In a small group where all hold each other, copies find no place.
    let direct = try ScampCluster(nodes: 60, rules: rules, contacts: .founder).grow(seed: 3) { _ in }
    rules.walkLength = 24
    let simulation = try ScampCluster(nodes: 120, rules: rules, contacts: .founder).grow(seed: 3) { _ in }
    let (even, skewed) = (ViewFigures(simulation), ViewFigures(direct))
    #expect((0.7...1.35).contains(even.mean / logarithm(120)), "\(even.mean)")
    #expect(simulation.inCount(of: 0) < 20 && even.isolated == 0)
    #expect(skewed.mean / logarithm(60) > 1.5, "without it: \(skewed.mean)")
  }

  @Test("with leases everybody resubscribes periodically, and the views persist")
  func leases() throws {
    let simulation = try Simulation(
      seed: 5, configuration: Self.configuration { ($0.copies, $0.lease) = (0, .seconds(20)) })
    Self.form(30, simulation)
    var sizes: [Double] = []
    for round in 1...8 {
      simulation.run(until: Self.seconds(2 + 15 * round))
      sizes.append(ViewFigures(simulation).mean)
    }
    #expect(Self.isWhole(simulation))
    #expect(sizes.allSatisfy { (2...9).contains($0) }, "\(sizes)")
  }

  @Test("a member whose holders all crashed is added to a partial view again")
  func isolation() throws {
    let simulation = try Simulation(
      seed: 9, configuration: Self.configuration { ($0.copies, $0.isolationTime) = (0, .seconds(3)) })
    Self.form(60, simulation)
    simulation.run(until: Self.seconds(5))
    // All members that hold the last one crash.
    let holders = (0..<59).filter { simulation.outNeighbours(of: $0).contains(59) }
    for holder in holders { simulation.crash(holder) }
    simulation.run(until: Self.seconds(5) + 100_000_000)
    simulation.run(until: Self.seconds(25))
    #expect(!holders.isEmpty && simulation.inCount(of: 59) > 0 && simulation.outCount(of: 59) > 0)
  }

  @Test("two halves find each other again after a partition")
  func partition() throws {
    let simulation = try Simulation(seed: 11, configuration: Self.configuration())
    Self.form(40, simulation)
    simulation.run(until: Self.seconds(5))
    simulation.partition { $0 % 2 }
    simulation.run(until: Self.seconds(25))
    #expect(!Self.isWhole(simulation))
    simulation.heal()
    simulation.run(until: Self.seconds(60))
    #expect(Self.isWhole(simulation))
  }

  @Test(
    "messages reach everybody over SCAMP when a tenth of all datagrams is lost",
    arguments: [BroadcastStrategy.eager, .plumtree])
  func messages(strategy: BroadcastStrategy) throws {
    var configuration = Self.configuration()
    configuration.broadcast = strategy
    var model = NetworkModel()
    model.loss = 0.1
    let simulation = try Simulation(seed: 1, configuration: configuration, model: model)
    var deliveries = 0
    simulation.observer = { observation, _ in
      if case .delivery = observation { deliveries += 1 }
    }
    Self.form(40, simulation)
    simulation.run(until: Self.seconds(5))
    for number in 0..<20 {
      _ = simulation.broadcast([UInt8(number)], from: number * 2)
      simulation.run(until: simulation.now + 50_000_000)
    }
    simulation.run(until: Self.seconds(15))
    #expect(deliveries == 20 * 39)
    #expect(Self.isWhole(simulation))
  }

  @Test("the logarithm of the tables is the logarithm")
  func logarithms() {
    for (value, expected) in [
      (1.0, 0.0), (2, 0.693147180559945), (500, 6.214608098422191), (1e5, 11.512925464970229),
    ] {
      #expect(abs(logarithm(value) - expected) < 1e-12)
    }
  }
}
