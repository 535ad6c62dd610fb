// The conditions and the faults of a run, drawn from its seed.

import GrapevineCore

/// A member of the cluster, over all its runs.
struct PlannedMember {
  var hasDirectory: Bool
  /// The topics that it subscribes to, and 0, which stands for none.
  var topics: Set<Int>
  /// Messages that its application takes in a second; nil when it takes all at once.
  var readRate: Int?
  /// Whether it omits the messages from before it joined.
  var skipsHistory: Bool = false
  /// Whether it keeps neither members nor tuples.
  var isBare: Bool = false
  /// Seconds by which its time of day is ahead in each of its first runs.
  var clockErrors: [Int] = []
  /// The cluster that it belongs to before a meeting.
  var cluster: Int = 0
  /// Its budget for absent members, and whether its ordered messages wait for history.
  var keptBytes: Int?
  var waitsForHistory: Bool = true
  /// Nil for a node of the library.
  var agent: AgentProfile?

  func adjust(_ configuration: inout Configuration) {
    (configuration.deliversHistory, configuration.waitsForHistory) = (!skipsHistory, waitsForHistory)
    agent?.apply(to: &configuration)
    configuration.keptBytes = keptBytes
    if isBare { (configuration.membership, configuration.tuples) = (nil, nil) }
  }

  /// The member in words.
  fileprivate var text: String {
    var settings = Configuration()
    adjust(&settings)
    let traits: [String?] = [
      hasDirectory ? "with data" : "without data", "topics \(topics.sorted())",
      readRate.map { "reads \($0) a second" }, skipsHistory ? "skips history" : nil, isBare ? "bare" : nil,
      cluster == 0 ? nil : "of the other cluster", keptBytes.map { "keeps \($0 >> 20) MiB" },
      waitsForHistory ? nil : "waits for no history", clockErrors.isEmpty ? nil : "clocks \(clockErrors)",
      settings.memoryBudget.map { "memory for \($0 >> 20) MiB" },
      settings.slowMemberLimit.map { "leaves slow members after \($0)" },
      settings.insistsOnHandover ? "insists on a handover" : nil,
    ]
    return traits.compactMap { $0 }.joined(separator: ", ")
  }
}

/// Messages that one member sends in a row.
struct Burst {
  /// One of them.
  struct Message {
    var length: Int
    var topic: Int
    var order: MessageOrder
  }

  var start: Double
  var sender: Int
  /// Seconds between two messages; 0 in a flood.
  var interval: Double
  var messages: [Message]
}

/// Something that happens to the cluster.
struct PlannedFault {
  /// What happens, for how many seconds.
  enum Kind {
    case restart(member: Int, isKill: Bool, seconds: Double)
    case stop(member: Int, isKill: Bool)
    case join(member: Int)
    case pause(member: Int, seconds: Double)
    /// Members beyond `groups` are in group 0.
    case partition(groups: [Int], isOneWay: Bool, seconds: Double)
    /// A member subscribes to a topic, or ends its subscription.
    case changeTopic(member: Int, topic: Int)
    /// Members restart in order, one after the other.
    case deploy(members: [Int], absence: Double, pause: Double)
    /// A member is told to join one of another cluster.
    case meet(member: Int, other: Int)

    /// Some members are cut off from the others.
    static func partition(apart: [Int], seconds: Double) -> Kind {
      .partition(
        groups: (0...(apart.max() ?? 0)).map { apart.contains($0) ? 1 : 0 }, isOneWay: false, seconds: seconds
      )
    }
  }

  var start: Double
  var kind: Kind
}

/// The parameters of a run. Member 0 founds the cluster, and stops only in a deploy.
struct MessagePlan {
  /// The second at which traffic begins, and the longest message.
  static let opening: Double = 8
  static let longest: Int = 4 << 20
  /// The names of the topics.
  static let topics: [[UInt8]] = ["", "a", "news", String(repeating: "long", count: 50)].map {
    Array($0.utf8)
  }

  /// The members that are there from the start; newcomers follow them in `members`.
  let founders: Int
  var members: [PlannedMember] = []
  var network: NetworkModel = NetworkModel()
  let access: DrawnNetwork
  var bursts: [Burst] = []
  var faults: [PlannedFault] = []
  /// The configuration of all members.
  var configuration: Configuration = Configuration()
  /// Whether the conditions are so hard that delays and reported losses are no faults.
  var isHostile: Bool = false
  /// The probability that a member answers a message.
  var answers: Double = 0
  /// The view that all members have set; nil for the default view.
  var view: Int?
  /// The neighbours of a member at most.
  var neighbours: Int { view ?? Configuration().viewCapacity }
  /// A member that reaches only one other.
  var relay: (sender: Int, through: Int)?

  var generator: Generator
  let topicCount: Int
  private let orders: [MessageOrder]
  /// The bytes and messages that further bursts may have. They bound the processor time of a run.
  private var bytesLeft: Int = 0
  private var messagesLeft: Int = 0

  /// Creates a plan without members and traffic.
  init(founders: Int, topicCount: Int, orders: [MessageOrder], _ access: DrawnNetwork, _ generator: Generator)
  {
    (self.founders, self.topicCount, self.orders) = (founders, topicCount, orders)
    (self.access, self.generator) = (access, generator)
  }

  init(seed: UInt64, isShort: Bool, access: DrawnNetwork, hasHardships: Bool = true) {
    var first: Generator = Generator(seed: seed ^ 0x6d65_7373_6167_6573)
    self.init(
      founders: 3 + first.below(isShort ? 3 : first.chance(0.5) ? 4 : 10),
      topicCount: first.chance(0.5) ? 1 : 2 + first.below(3),
      orders: first.pick([[.unordered], [.unordered], [.fifo], [.causal], [.unordered, .fifo, .causal]]),
      access, first)
    bytesLeft = (isShort ? 4 << 20 : 64 << 20) / (founders - 1)
    messagesLeft = (isShort ? 4_000 : 200_000) / (founders - 1)
    // No more than the slowest link carries to all in a minute.
    bytesLeft = Int(min(Double(bytesLeft), 60 * access.leastRate / Double(founders - 1)))
    drawNetwork()
    for _ in 0..<founders { drawMember() }
    if generator.chance(0.2) { members[generator.below(founders)].readRate = generator.spread(400, 20_000) }
    if generator.chance(0.1) { drawInterruption() }
    for _ in 0...generator.below(4) { drawBurst() }
    if generator.chance(0.75) {
      let isGentle = generator.chance(0.5)
      for _ in 0...generator.below(5) { drawFault(isGentle: isGentle) }
    }
    if hasHardships { drawHardships(isShort: isShort) }
  }

  /// The bytes a second from which a run derives when to stop waiting. Chosen here: far below the rates of `RunLimits`.
  var leastRate: Double {
    let window = 20_000 / (Double(network.delayHigh.asNanoseconds) / 1e9 + access.longestRoundTrip / 2)
    let link = network.bandwidth.map { Double($0.bytesPerSecond) / 10 } ?? .infinity
    return min(window, link, access.leastRate / 10) / (1 + 200 * network.loss)
  }

  /// The conditions in words.
  var conditions: [String] {
    let link = network.bandwidth.map { "\($0.bytesPerSecond) B/s" } ?? "unlimited"
    let delay = "\(network.delayLow.asNanoseconds / 1_000) to \(network.delayHigh.asNanoseconds / 1_000) µs"
    let names = orders.map { "\($0)" }.joined(separator: ", ")
    return ["network: delay \(delay), loss \(network.loss), links \(link); orders \(names)"]
      + [
        "logs of \(configuration.logMessages) messages, \(view.map { "\($0) neighbours" } ?? "the default view")"
          + (relay.map { "; member \($0.sender) reaches only \($0.through)" } ?? "")
      ]
      + members.enumerated().map { index, member in
        "member \(index): \(member.text)"
      }
  }
}

// Members and the network.
extension MessagePlan {
  private mutating func drawNetwork() {
    let delay = generator.spread(100, 40_000)
    (network.delayLow, network.delayHigh) = (.microseconds(delay), .microseconds(delay))
    if generator.chance(0.3) { network.delayLow = .microseconds(delay / 2) }
    network.loss = generator.pick([0, 0, 0, 0.001, 0.01, 0.05])
    guard generator.chance(0.4) else { return }
    let rate = generator.spread(1_250_000, 125_000_000)
    network.bandwidth = Bandwidth(bytesPerSecond: rate, queueBytes: max(128 << 10, rate / 20))
  }

  mutating func drawMember() {
    let topics = (0..<topicCount).filter { $0 == 0 || generator.chance(0.7) }
    members.append(PlannedMember(hasDirectory: generator.chance(0.7), topics: Set(topics)))
  }
}

// Traffic.
extension MessagePlan {
  /// The lengths of the messages of a burst.
  enum Lengths {
    case fixed(Int)
    case upTo(Int)
    case thresholds
  }

  private mutating func drawBurst() {
    let (lengths, count, isFlood) = drawShape()
    var burst = Burst(
      start: Self.opening + generator.seconds(0, 15), sender: generator.below(founders), interval: 0,
      messages: [])
    // Later messages overtake a long one, or wait behind it.
    if generator.chance(0.3) { add(.fixed(generator.spread(1 << 20, Self.longest)), to: &burst) }
    for _ in 0..<count { add(lengths, to: &burst) }
    guard !burst.messages.isEmpty else { return }
    if !isFlood { burst.interval = generator.seconds(1, 30) / Double(burst.messages.count) }
    bursts.append(burst)
  }

  private mutating func drawShape() -> (lengths: Lengths, count: Int, isFlood: Bool) {
    let isFlood = generator.chance(0.5)
    switch generator.below(8) {
    case 0: return (.upTo(Self.longest), generator.spread(1, 60), isFlood)
    case 1: return (.thresholds, generator.spread(5, 200), isFlood)
    case 2: return (.upTo(generator.spread(100, 300_000)), generator.spread(20, 3_000), isFlood)
    // Everyday lines of JSON.
    case 3: return (.fixed(1_500), generator.spread(65, 5_000), true)
    case 4: return (.fixed(generator.spread(1_200, 5_000)), generator.spread(100, 600), false)
    // More than a window of numbers, or than a log has entries.
    case 5: return (.upTo(64), generator.spread(8_500, 40_000), true)
    // More than a log has bytes.
    case 6:
      let length = generator.spread(500, 100_000)
      return (.fixed(length), generator.spread(5 << 20, 8 << 20) / length, isFlood)
    default: return (.fixed(generator.spread(1, Self.longest)), generator.spread(1, 1_000), isFlood)
    }
  }

  /// Lets the run afford further messages.
  mutating func allow(bytes: Int, messages: Int) {
    (bytesLeft, messagesLeft) = (max(bytesLeft, bytes), max(messagesLeft, messages))
  }

  /// Adds a message to a burst, if the run can afford it.
  mutating func add(_ lengths: Lengths, to burst: inout Burst) {
    let (topic, order) = (generator.below(topicCount), generator.pick(orders))
    let length =
      switch lengths {
      case .fixed(let length): length
      case .upTo(let limit): generator.spread(1, limit)
      case .thresholds: generator.pick(Self.thresholds(topic: topic)) - 1 + generator.below(3)
      }
    guard length <= bytesLeft, messagesLeft > 0 else { return }
    (bytesLeft, messagesLeft) = (bytesLeft - length, messagesLeft - 1)
    burst.messages.append(Burst.Message(length: length, topic: topic, order: order))
  }

  /// The lengths above which a message travels or is kept in another way.
  private static func thresholds(topic: Int) -> [Int] {
    let configuration = Configuration()
    let ordered = configuration.orderedPayloadLimit(topicLength: topics[topic].count)
    return [configuration.payloadLimit, ordered, 16 << 10, 256 << 10]
  }
}

// Faults.
extension MessagePlan {
  /// Adds a fault, mostly just before or after a burst begins.
  ///
  /// - Parameter isGentle: Whether members only join, leave and restart in order.
  private mutating func drawFault(isGentle: Bool) {
    guard !bursts.isEmpty else { return }
    let burst = generator.pick(bursts)
    let offset = generator.pick([
      -generator.seconds(0, 2), Double(generator.spread(1, 3_000)) / 1_000, generator.seconds(0, 20),
    ])
    let isAtSender = burst.sender != 0 && offset > 0 && generator.chance(0.4)
    let member = isAtSender ? burst.sender : 1 + generator.below(founders - 1)
    faults.append(PlannedFault(start: burst.start + offset, kind: drawKind(at: member, isGentle: isGentle)))
  }

  /// Adds a long message on slow links with a flood behind it, and stops a member before the long one can be through.
  private mutating func drawInterruption() {
    let (rate, length) = (generator.spread(500_000, 4_000_000), generator.spread(2 << 20, Self.longest))
    network.bandwidth = Bandwidth(bytesPerSecond: rate, queueBytes: 128 << 10)
    var burst = Burst(start: Self.opening, sender: generator.below(founders), interval: 0, messages: [])
    add(.fixed(length), to: &burst)
    for _ in 0..<generator.spread(4_000, 20_000) { add(.upTo(16), to: &burst) }
    bursts.append(burst)
    let offset = generator.seconds(0, 1) * Double(length) / Double(rate)
    let (member, isKill) = (1 + generator.below(founders - 1), generator.chance(0.2))
    let kind = PlannedFault.Kind.restart(member: member, isKill: isKill, seconds: generator.seconds(0, 5))
    faults.append(PlannedFault(start: burst.start + offset, kind: kind))
  }

  private mutating func drawKind(at member: Int, isGentle: Bool) -> PlannedFault.Kind {
    let seconds = Double(generator.spread(200, 25_000)) / 1_000
    let isKill = !isGentle && generator.chance(0.6)
    switch generator.below(isGentle ? 6 : 9) {
    case 0...3: return .restart(member: member, isKill: isKill, seconds: seconds)
    case 4: return .stop(member: member, isKill: isKill)
    case 5:
      drawMember()
      return .join(member: members.count - 1)
    case 6: return .pause(member: member, seconds: seconds)
    default:
      let apart = (1..<founders).filter { $0 == member || generator.chance(0.3) }
      return .partition(apart: apart, seconds: seconds)
    }
  }
}
