// A member that returns over a slow link, and has to fetch small and large messages that nearly fill the retention limit.

import GrapevineCore

extension MessagePlan {
  /// Returns whether a seed of `--messages` has this plan instead of the usual one. Chosen here: one in 20, since it takes longer.
  static func drawsBacklog(seed: UInt64) -> Bool {
    var generator: Generator = Generator(seed: seed ^ 0x6d69_7865_64)
    return generator.chance(0.05)
  }

  /// Draws three or four agents. The last one is absent for up to a minute, while the traffic continues at up to 45 % of its link.
  init(backlog seed: UInt64) {
    var draws: Generator = Generator(seed: seed ^ 0x6261_636b_6c6f_67)
    let (count, budget): (Int, Int) = (draws.pick([3, 3, 4]), draws.pick([32, 48, 64]) << 20)
    let (absence, load): (Double, Double) = (draws.seconds(25, 55), 0.25 + 0.2 * draws.seconds(0, 1))
    let rate: Double = Double(budget) * (0.6 + 0.25 * draws.seconds(0, 1)) / absence
    var link: AccessLink = AccessLink()
    link.down = Bandwidth(
      bytesPerSecond: Int(rate / load), queueBytes: Int(rate / load) / 1_000 * draws.spread(30, 200))
    self.init(
      founders: count, topicCount: 1, orders: [draws.pick([.causal, .fifo])],
      DrawnNetwork(link, of: count - 1), draws)
    let delay: Duration = .microseconds(generator.spread(100, 10_000))
    (network.delayLow, network.delayHigh, network.loss) = (delay, delay, generator.pick([0, 0, 0, 0.001]))
    let hasRedis: Bool = generator.chance(0.5)
    let agent = PlannedMember(
      hasDirectory: true, topics: [0], keptBytes: budget, waitsForHistory: !hasRedis,
      agent: AgentProfile(memory: nil, hasRedis: hasRedis))
    members = Array(repeating: agent, count: count)
    let kinds: [PlannedFault.Kind] = [
      .partition(apart: [count - 1], seconds: absence), .pause(member: count - 1, seconds: absence),
      .restart(member: count - 1, isKill: false, seconds: absence),
    ]
    faults.append(PlannedFault(start: Self.opening + 3, kind: kinds[generator.pick([0, 0, 1, 2])]))
    // The traffic lasts for as long as the member may take to catch up.
    addMixedTraffic(rate: rate, seconds: 3 + absence + 15 + RunLimits.slowdown * absence * load / (1 - load))
  }

  /// Adds small messages of one length, and large messages of up to 2 MB, at so many bytes a second in all.
  private mutating func addMixedTraffic(rate: Double, seconds: Double) {
    let (bytes, smallShare): (Double, Double) = (rate * seconds, 0.4 + 0.3 * generator.seconds(0, 1))
    let small: Int = generator.pick([1_000, 8_000, generator.spread(2_000, 100_000)])
    let streams: [(sender: Int, lengths: ClosedRange<Int>, share: Double)] = [
      (generator.pick([0, 0, 1]), small...small, smallShare), (0, 300_000...2_000_000, 1 - smallShare),
    ]
    for (sender, lengths, share) in streams {
      let count: Int = Int(2 * bytes * share) / (lengths.lowerBound + lengths.upperBound)
      var burst = Burst(start: Self.opening, sender: sender, interval: seconds / Double(count), messages: [])
      allow(bytes: count * lengths.upperBound, messages: count)
      for _ in 0..<count { add(.fixed(lengths.lowerBound + generator.below(lengths.count)), to: &burst) }
      bursts.append(burst)
    }
  }
}
