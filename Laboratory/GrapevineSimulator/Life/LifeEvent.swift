// The events of a simulated life: what people and machines do to a cluster over the years.

import GrapevineCore

/// The promises of the documentation that are checked.
enum LifePromise: Comparable {
  case oneCluster, settings, messages, removals, space, idle
}

/// One thing that happens to a cluster. Times are in seconds.
enum LifeEvent: Equatable {
  /// Members are restarted one after another, each `gap` after the one before is back.
  case deploy(gap: Int, isKill: Bool)
  /// Short-lived senders: each joins, sends one message and leaves.
  case jobs(count: Int, over: Int)
  /// A member is away.
  case absence(member: Int, for: Int, isKill: Bool)
  /// All machines lose power and start again. The network comes `network` later; clocks are `behind` until they are set
  /// after `setAfter`.
  case powerCut(network: Int, behind: Int, setAfter: Int)
  /// The clock of a member's machine is ahead, or behind when negative.
  case clock(member: Int, ahead: Int, for: Int)
  /// The disk of a member is full.
  case fullDisk(member: Int, for: Int)
  /// Settings are written and removed, one a second, by any members.
  case settings(count: Int)
  /// Members send messages, one a second.
  case messages(count: Int)
  /// A member is gone for good and forgotten by hand; another one takes its place.
  case replacement(member: Int)
  case `operator`(OperatorEvent)
}

/// An event and when it happens, in seconds from the start.
struct TimedLifeEvent: Equatable, CustomStringConvertible {
  var second: Int
  var event: LifeEvent

  var description: String { "\(second) s: \(event)" }
}

/// The plan of a life, drawn from a seed: a part of it can be run too.
struct LifePlan {
  /// The members that stay, and which of them have a data directory.
  var hasDirectory: [Bool]
  var horizon: Int
  var memory: Int
  var events: [TimedLifeEvent] = []
  /// When the cluster is quiet, and is checked.
  var checks: [Int] = []
  var loss: Double
  /// Whether the cluster has a key and small tables, and begins with more starts than those hold.
  var isWorn: Bool = false

  /// The entries of those tables. Chosen here: more than the members and the short-lived senders that run at once.
  static var wornCapacity: Int { 48 }

  /// Makes the cluster a worn one.
  mutating func wear() {
    isWorn = true
    events.insert(TimedLifeEvent(second: 20, event: .jobs(count: 2 * Self.wornCapacity, over: 100)), at: 0)
  }

  /// Draws a life.
  ///
  /// - Parameters:
  ///   - days: Its length. A month has the usual horizon and member memory, a shorter life shorter ones.
  ///   - episodes: Times of activity, with a quiet time and a check after each.
  init(days: Double, episodes: Int, members: Int, horizon: Int, memory: Int, using generator: inout Generator)
  {
    // Two at least keep what everybody knows.
    hasDirectory = (0..<members).map { $0 < 2 || generator.chance(0.6) }
    (self.horizon, self.memory) = (horizon, memory)
    loss = generator.chance(0.5) ? 0 : Double(generator.below(6)) / 100
    let length = Int(days * 86_400) / episodes
    for episode in 0..<episodes {
      let start = episode * length + 30
      let active = length / 3
      for _ in 0..<1 + generator.below(4) {
        let event = Self.draw(members, horizon: horizon, using: &generator)
        events.append(TimedLifeEvent(second: start + generator.below(active), event: event))
      }
      // Settings change and people talk, whatever else happens.
      for event in [
        LifeEvent.settings(count: 2 + generator.below(12)), .messages(count: 1 + generator.below(8)),
      ] {
        events.append(TimedLifeEvent(second: start + generator.below(active), event: event))
      }
      checks.append(start + length * 3 / 5)
    }
    for episode in 0..<episodes where generator.chance(0.4) {
      let event = OperatorEvent.draw(members: members, horizon: horizon, using: &generator)
      events.append(
        TimedLifeEvent(second: episode * length + 30 + generator.below(length / 3), event: .operator(event)))
    }
    events.sort { $0.second < $1.second }
  }

  private static func draw(
    _ members: Int, horizon: Int, using generator: inout Generator
  ) -> LifeEvent {
    let member = generator.below(members)
    switch generator.below(20) {
    case 0..<6: return .deploy(gap: [0, 0, 1, 10, 40][generator.below(5)], isKill: generator.chance(0.3))
    case 6..<9: return .jobs(count: 1 + generator.below(generator.chance(0.3) ? 150 : 12), over: 60)
    case 9..<12:
      let share = [0.01, 0.1, 0.5, 1.3][generator.below(4)]
      return .absence(member: member, for: 5 + Int(Double(horizon) * share), isKill: generator.chance(0.4))
    case 12..<14:
      return .powerCut(
        network: [0, 2, 30, 90][generator.below(4)], behind: [0, 0, 180, 864_000][generator.below(4)],
        setAfter: 5 + generator.below(60))
    case 14..<16:
      let size = [5, 50, 400, 7_200][generator.below(4)]
      return .clock(
        member: member, ahead: generator.chance(0.5) ? size : -size, for: 20 + generator.below(200))
    case 16..<17: return .fullDisk(member: member, for: 30 + generator.below(300))
    case 17..<18: return .replacement(member: member)
    default: return .settings(count: 30)
    }
  }
}
