// What the links, readers and settings of a run allow. The verdicts derive their deadlines from these limits.

import GrapevineCore

/// The limits of a run. Rates are bytes of payload a second, after headers and random loss.
struct RunLimits {
  /// A backlog may take this many times as long as the slowest link on its way needs.
  static let slowdown: Double = 3

  /// The rate of the slowest uplink in the cluster.
  var uplink: Double = .infinity
  /// By member, the rate of its downlink, if that is limited.
  var downlinks: [Int: Double] = [:]
  /// The rate that one receive buffer for each round trip allows.
  var windowRate: Double = .infinity
  /// The seconds that a message takes however short it is: a sender's window of messages is refilled once in a round trip.
  var messageTime: Double = 0
  /// The copies of a message that a member may have to send.
  var copies: Int = 1
  /// The longest round trip of the access links, in seconds.
  var roundTrip: Double = 0
  /// By member, the messages a second that a slow reader takes.
  var readRates: [Int: Int] = [:]
  /// Whether every member stops waiting for slow members.
  var leavesSlowMembers: Bool = false
  /// Whether a member that catches up applies back pressure: some member waits for slow members, or retains less than three logs.
  var waitsForReturningMembers: Bool = true
  /// Whether the cluster is so small that every member can link to all others.
  var isFullyLinked: Bool = false
  /// Until when the network of `--order` is hostile; nil in `--messages`.
  var hostileUntil: Instant?
  /// The settings that all members share.
  var configuration: Configuration = Configuration()
  /// The members that have `keptBytes`.
  var retainingMembers: Set<Int> = []

  /// The seconds that a message may take on idle links. Chosen here: a few hops, and a repair.
  var stallLimit: Double { 3 + 10 * roundTrip }
  /// The seconds that members may take to detect a failure, or to link after an absence. Chosen here: twice `linkTimeout`, and
  /// the handshakes.
  var linkTime: Double { 10 + 10 * roundTrip }

  /// Returns the seconds of the uplinks that a new message may use. Chosen here: every copy twice, for repairs and congestion control.
  func forwardingTime(of length: Int) -> Double { 2 * Double(copies) * Self.bytes(length) / uplink }

  /// Returns the seconds that a new message may take from the traffic to a member. A downlink carries each message once.
  func liveTime(of length: Int, to member: Int) -> Double {
    let downlink: Double = Self.bytes(length) / (downlinks[member] ?? .infinity)
    return max(forwardingTime(of: length), downlink, Self.slowdown * windowTime(of: length))
  }

  /// Returns the seconds that a member may take to fetch a message that it has missed.
  func fetchTime(of length: Int, by member: Int) -> Double {
    let rate: Double = min(uplink, downlinks[member] ?? .infinity)
    return Self.slowdown * max(Self.bytes(length) / rate, windowTime(of: length))
  }

  /// Returns the seconds for which a slow reader may hold up a member, for each message.
  func readingTime(at member: Int) -> Double {
    let readers: [Int] = leavesSlowMembers ? [member] : Array(readRates.keys)
    let rate: Int? = readers.compactMap { readRates[$0] }.min()
    return rate.map { Self.slowdown / Double($0) } ?? 0
  }

  private func windowTime(of length: Int) -> Double { max(Self.bytes(length) / windowRate, messageTime) }

  /// A message counts with 32 bytes besides its payload.
  private static func bytes(_ length: Int) -> Double { Double(length + 32) }
}

extension RunLimits {
  /// The share of a link's bytes that are payload: a datagram of 1,200 bytes has about 60 bytes of headers.
  private static let payloadShare: Double = 0.95

  init(_ plan: MessagePlan) {
    self.init()
    let share: Double = Self.payloadShare * (1 - plan.network.loss)
    let sites: [Site?] = plan.members.indices.map(plan.access.site)
    let uplinks: [Bandwidth?] = [plan.network.bandwidth] + sites.map { $0?.link.up }
    uplink = share * (uplinks.compactMap { $0.map { Double($0.bytesPerSecond) } }.min() ?? .infinity)
    for (member, site) in sites.enumerated() {
      guard let down = site?.link.down else { continue }
      downlinks[member] = share * Double(down.bytesPerSecond) / Double(sites.count { $0 === site })
    }
    (configuration, roundTrip) = (plan.configuration, plan.access.longestRoundTrip)
    let wholeTrip: Double = roundTrip + 2 * Double(plan.network.delayHigh.asNanoseconds) / 1e9
    // One sender may fill a third of a log.
    let window: Int = min(plan.network.receiveBufferBytes, configuration.logBytes / 3)
    windowRate = share * Double(window) / wholeTrip
    messageTime = wholeTrip / Double(min(configuration.logMessages, configuration.sequenceWindow))
    copies = min(plan.neighbours, plan.members.count - 1)
    // A member without a list of members keeps the small view.
    let least: Int =
      plan.view ?? (plan.members.contains(where: \.isBare) ? configuration.viewTarget : plan.neighbours)
    isFullyLinked = plan.relay == nil && plan.members.count <= least + 1
    for (index, member) in plan.members.enumerated() {
      readRates[index] = member.readRate
      if member.keptBytes != nil { retainingMembers.insert(index) }
    }
    leavesSlowMembers = plan.members.allSatisfy { $0.agent?.hasRedis == true }
    waitsForReturningMembers =
      !leavesSlowMembers || plan.members.contains { $0.keptBytes ?? 0 < 3 * plan.configuration.logBytes }
  }
}
