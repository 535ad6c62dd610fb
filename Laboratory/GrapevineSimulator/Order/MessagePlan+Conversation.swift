// The preset of `--order`: short messages that answer each other, on a hostile network.

import GrapevineCore

extension MessagePlan {
  /// Seconds between two draws.
  private static let tick: Double = 0.1

  /// Draws a conversation of members without data directories. Some have small logs, or little room or patience for order.
  init(conversation seed: UInt64, isShort: Bool, access: DrawnNetwork) {
    var generator: Generator = Generator(seed: seed ^ 0x6f72_6465_72)
    let (founders, topics): (Int, Int) = (3 + generator.below(isShort ? 4 : 14), 2 + generator.below(3))
    self.init(
      founders: founders, topicCount: topics, orders: [.unordered, .fifo, .causal], access, generator)
    drawHostileConditions()
    // In a short run, all would be sent while the members are newcomers.
    let start: Double = isShort ? 6 : 0
    let seconds: Int = isShort ? 5 + self.generator.below(4) : 10 + self.generator.below(15)
    let times: [Double] = (0..<seconds * 10).map { start + Double($0) * Self.tick }
    drawTalk(at: times, chance: self.generator.pick([0.1, 0.4, isShort ? 0.6 : 0.75]))
    drawFaults(at: times.filter { $0 > 3 })
  }

  /// Makes all members agents in most plans.
  mutating func drawAgents() {
    guard generator.chance(0.8) else { return }
    let profile = AgentProfile(memory: nil, hasRedis: generator.chance(0.5))
    for member in members.indices {
      (members[member].agent, members[member].keptBytes, members[member].isBare) = (profile, 64 << 20, false)
    }
  }

  private mutating func drawHostileConditions() {
    network = .hostile(loss: generator.chance(0.2) ? 0 : Double(generator.below(41)) / 100)
    network.reordering = generator.chance(0.5) ? 0.2 : 0.02
    isHostile = true
    answers = Double(generator.below(4)) / Double(2 * founders)
    configuration = .simulated
    if generator.chance(0.1) {
      (configuration.logMessages, configuration.stallLimit, configuration.gapPatience) = (
        64, .seconds(1), .seconds(1)
      )
    }
    if generator.chance(0.1) { configuration.order.holdBackMessages = 4 + generator.below(12) }
    if generator.chance(0.2) { configuration.order.patience = .seconds(1 + generator.below(3)) }
    let isBare: Bool = generator.chance(0.7)
    for member in 0..<founders {
      drawMember()
      (members[member].hasDirectory, members[member].isBare) = (false, isBare)
    }
  }

  private mutating func drawTalk(at times: [Double], chance: Double) {
    for time in times {
      while generator.chance(chance) {
        let order: MessageOrder = generator.pick([.unordered, .fifo, .fifo, .causal, .causal, .causal])
        let messages: [Burst.Message] = (0...(generator.chance(0.2) ? generator.below(8) : 0)).map { _ in
          drawRemark(order)
        }
        bursts.append(Burst(start: time, sender: generator.below(founders), interval: 0, messages: messages))
      }
    }
  }

  /// Returns a message that is mostly short. Some exceed a datagram, and some leave no room for their dependencies.
  mutating func drawRemark(_ order: MessageOrder) -> Burst.Message {
    let topic: Int = generator.below(topicCount)
    let full: Int = configuration.orderedPayloadLimit(topicLength: Self.topics[topic].count)
    let length: Int =
      generator.chance(0.02)
      ? 2_000 + generator.below(14_000) : generator.chance(0.1) ? full : generator.below(40)
    return Burst.Message(length: length, topic: topic, order: order)
  }

  private mutating func drawFaults(at times: [Double]) {
    let (stops, partitions): (Double, Double) = (
      generator.chance(0.6) ? 0.03 : 0, generator.chance(0.6) ? 0.03 : 0
    )
    let changes: Double = generator.chance(0.5) ? 0.05 : 0
    for time in times {
      let member: Int = 1 + generator.below(founders - 1)
      var kinds: [PlannedFault.Kind] = []
      if generator.chance(stops) {
        kinds.append(
          .restart(member: member, isKill: generator.chance(0.7), seconds: generator.seconds(0, 4)))
      }
      if generator.chance(partitions) {
        let count: Int = 2 + generator.below(2)
        let groups: [Int] = (0..<founders).map { _ in generator.below(count) }
        kinds.append(
          .partition(groups: groups, isOneWay: generator.chance(0.2), seconds: 0.5 + generator.seconds(0, 6)))
      }
      if generator.chance(changes) {
        kinds.append(
          .changeTopic(member: generator.below(founders), topic: 1 + generator.below(topicCount - 1)))
      }
      faults += kinds.map { PlannedFault(start: time, kind: $0) }
    }
  }
}
