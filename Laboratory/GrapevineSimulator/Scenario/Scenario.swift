// A run that is described in a text file: events with their times, and expectations.

import GrapevineCore

/// A scenario: a cluster, its network, events in virtual time, and expectations.
///
/// The grammar is that of `Directive.all`; `Docs/simulator.md` explains it.
package struct Scenario: Sendable {
  /// The file it was read from, as it was named.
  package let name: String
  /// Processes in the cluster, 2 to `nodesLimit`.
  package var nodes: Int
  /// The configuration of the nodes.
  package var configuration: Configuration
  /// The network at the start.
  package var network = NetworkModel()
  /// When the faults end, after which everything must be repaired.
  package internal(set) var end: Duration

  /// How far the clocks of the processes are from virtual time and from each other.
  var skew: ClockSkew?
  /// Whether nodes say in which site of the network they are.
  var tellsRegions = false
  var access: [AccessPlan] = []
  var steps: [ScenarioStep] = []
  var expectations: [ScenarioExpectation] = []

  /// The greatest length of a scenario's file, and of those that it names, in bytes.
  package static let bytesLimit = TextLines.bytesLimit
  /// The greatest number of processes.
  package static let nodesLimit = 100_000
  /// The greatest number of messages of one scenario.
  package static let messagesLimit = 100_000
  /// The greatest number of messages times processes: each takes four bytes of the ledger.
  package static let deliveriesLimit = 200_000_000
  /// The greatest number of steps of one scenario.
  package static let stepsLimit = 1_000
  /// The greatest number of bytes in the loads of one scenario: the ledger keeps them.
  static let loadLimit: Int = 500_000_000
  /// How long a run goes on after the faults end when not everything is repaired.
  package static let patience = Duration.seconds(240)

  /// Messages that are broadcast.
  package var messages: Int {
    steps.reduce(0) { total, step in
      switch step.action {
      case .broadcast(let plan): total + plan.count
      case .load(.messages(let count, _)): total + count
      default: total
      }
    }
  }

  /// Whether any step is a load.
  var hasLoad: Bool { steps.contains { if case .load = $0.action { true } else { false } } }
}

/// Clocks that run at rates of their own and are not at the same time.
struct ClockSkew: Sendable {
  /// Each process' clock gains or loses up to so much.
  var partsPerMillion: Int
  /// Each process' clock is ahead of virtual time by up to so much.
  var offset: Nanoseconds
}

/// Something that happens at a moment, or at random moments of an interval.
struct ScenarioStep: Sendable {
  /// The line that says so.
  var line: Int
  var from: Nanoseconds
  var until: Nanoseconds
  var action: ScenarioAction

  /// When nothing of it is still to happen; nil for a partition that nobody ends.
  var over: Nanoseconds? {
    switch action {
    case .broadcast(let plan): until + plan.duration
    case .pause(_, let duration), .block(_, let duration): until + duration
    case .crash(_, let duration), .deafen(_, _, let duration): until + (duration ?? 0)
    case .partition(_, _, let duration): duration.map { until + $0 }
    case .load(.upload(let duration)): until + duration
    case .join, .heal, .restart, .leave, .network, .load: until
    }
  }
}

/// The event of a step.
enum ScenarioAction: Sendable {
  /// Processes start and join; nil for all that are not started by others.
  case join(Amount?)
  case broadcast(BroadcastPlan)
  case load(ScenarioLoad)
  /// The network splits into groups, until it heals.
  case partition(groups: Int, isOneWay: Bool, duration: Nanoseconds?)
  case heal
  /// Processes end without a word, and start again after a while when there is a duration.
  case crash(Amount, duration: Nanoseconds?)
  /// Processes that crashed start again.
  case restart(Amount)
  case leave(Amount)
  case pause(Amount, Nanoseconds)
  case block(Amount, Nanoseconds)
  /// Processes lose a share of the arriving datagrams; for a while, when there is a duration.
  case deafen(Amount, loss: Double, duration: Nanoseconds?)
  case network(NetworkChange)
}

/// Messages at equal distances.
struct BroadcastPlan: Sendable {
  var count: Int
  var senders: Int
  var duration: Nanoseconds
  var sizes: ClosedRange<Int>
  var level: DeliveryLevel
  var isUrgent = false
}

/// A change of the network.
typealias NetworkChange = @Sendable (inout NetworkModel) -> Void

/// An expectation for a run.
struct ScenarioExpectation: Sendable {
  enum Measure: Sendable {
    /// The share of the promised deliveries that took place.
    case delivered
    /// Messages delivered more than once by a node.
    case duplicates
    /// Messages delivered with bytes that nobody sent.
    case damaged
    /// Gaps that nodes reported.
    case gaps
    /// The share of the deliveries that took place within a time.
    case reach
    /// The share of the deliveries of urgent messages that took place within a time.
    case urgent
    /// Time from the end of the faults until everything was delivered.
    case repaired
    /// Copies received for one delivery.
    case copies
    /// Copies of a message that passed between sites.
    case crossings
    /// Time from the end of the faults until every member took exactly the members to be alive.
    case members
    /// Times that a member took another one, which ran, to have failed.
    case flaps
    /// The figures of the load; see `LoadFigures`.
    case goodput, upload, overhead, drops, complete
    /// Links to running processes that timed out.
    case timeouts
  }

  var measure: Measure
  /// At least this share, or at most this number.
  var limit: Double
  var time: Nanoseconds = 0
  /// Whether it is for the median of several runs.
  var isMedian: Bool = false

  /// The expectations when a scenario has none: the promises of the reliable level.
  static let standard = [
    Self(measure: .delivered, limit: 1), Self(measure: .duplicates, limit: 0),
    Self(measure: .damaged, limit: 0),
  ]
}
