// News of members and messages of users on the same links: a crowd that talks while some come and go.

import GrapevineCore

extension EnduranceTables {
  private static let crowdMembers = 2_000
  /// Messages a second, seconds, and members that send in turn.
  private static let crowdRate = 1_000
  private static let crowdSeconds = 60
  private static let crowdSenders = 10
  /// One crashes and one starts in so many seconds.
  private static let churnSeconds = 3

  static let crowd = PaperTable(
    id: "crowd",
    title: "2,000 members and 1,000 messages a second",
    source: "no paper: whether news of members and messages of users are in each other's way",
    setup: """
      2,000 whole nodes with logs of 8,192 messages, all members known. Ten of them broadcast 1,000 messages of \
      64 bytes a second together, for 60 s; every three seconds one other member crashes and a new one joins. A sender waits \
      for room, as in the library: a full log has none until a new neighbour has fetched its oldest messages. Delivered is \
      the share over all messages and all members that were there from before the first message to the end. What the list \
      of members sends is found by running the same without messages, with the list and without it: where messages \
      flow, news travel with them and cost no more.
      """,
    experiments: [crowdExperiment],
    rows: [
      PaperRow(
        "delivered, %", experiment: "crowd-all", value: "delivered", limit: "100", reach: .atLeast(100)),
      PaperRow(
        "messages that senders could not take", experiment: "crowd-all", value: "refused", limit: "0",
        reach: .atMost(0)),
      // A wait for a crashed neighbour would last a keepalive interval at least.
      PaperRow(
        "longest wait of a sender for room, s", experiment: "crowd-all", value: "wait", reach: .atMost(1)),
      PaperRow(
        "seconds until everybody knows who is there, after the last change", experiment: "crowd-all",
        value: "seconds", reach: .shown),
      PaperRow(
        "events that say that a member failed which runs", experiment: "crowd-all", value: "flaps",
        limit: "0", reach: .atMost(0)),
      PaperRow(
        "bytes sent per node and second", experiment: "crowd-all", value: "bytes", reach: .shown),
      PaperRow(
        "of these for the list of members", experiment: "crowd-all", value: "memberBytes", reach: .shown),
      PaperRow(
        "of these for the list of members, %", experiment: "crowd-all", value: "share", reach: .shown),
    ])

  private static let crowdExperiment = PaperExperiment(
    id: "crowd-all", title: "2,000 nodes, 1,000 messages a second", seeds: 1, isHeavy: true
  ) { seed, progress in
    var sample = PaperSample()
    let with = try talk(seed: seed, hasMembers: true, progress: { progress(0.9 * $0) })
    let quiet = try talk(rate: 0, seed: seed, hasMembers: true, progress: { progress(0.9 + 0.05 * $0) })
    let without = try talk(rate: 0, seed: seed, hasMembers: false, progress: { progress(0.95 + 0.05 * $0) })
    sample.values["delivered"] = 100 * with.delivered
    sample.values["refused"] = Double(with.refused)
    sample.values["wait"] = with.longestWait
    sample.values["flaps"] = Double(with.flaps)
    sample.values["seconds"] = with.seconds
    sample.values["bytes"] = with.bytes
    sample.values["memberBytes"] = quiet.bytes - without.bytes
    sample.values["share"] = 100 * (quiet.bytes - without.bytes) / with.bytes
    return sample
  }

  /// The result of a crowd.
  struct DirectRequests {
    /// The share of the deliveries to members that were there all the time.
    var delivered = 0.0
    /// Messages that their senders had not taken at the end.
    var refused = 0
    /// Seconds that a message waited for room at most.
    var longestWait: Double = 0
    var flaps = 0
    /// Bytes sent per node and second.
    var bytes = 0.0
    /// Seconds until all knew each other; nil when they did not in a minute.
    var seconds: Double?
  }

  static func talk(
    nodes: Int = crowdMembers, rate: Int = crowdRate, length: Int = crowdSeconds, seed: UInt64,
    hasMembers: Bool, progress: (Double) -> Void
  ) throws -> DirectRequests {
    var lab = MembershipLab(nodes: nodes, seed: seed)
    lab.hasMembers = hasMembers
    lab.spare = length / churnSeconds + 1
    lab.logBytes = 1 << 20
    lab.logMessages = 8_192
    lab.streams = crowdSenders + 2
    // Ten seconds of a sender's messages.
    lab.sequenceWindow = 1_024
    let simulation = try lab.start()
    simulation.run(seconds: 5, progress: { _ in })
    var generator = Generator(seed: seed ^ 0x6372_6f77_64)
    let count = length / churnSeconds
    let drawn = Laboratory.draw(crowdSenders + count, of: simulation.running, using: &generator)
    let (senders, leaving) = (Array(drawn.prefix(crowdSenders)), Array(drawn.dropFirst(crowdSenders)))
    var talk = DirectRequests()
    var received = [Int](repeating: 0, count: simulation.processCount)
    simulation.observer = { [unowned simulation] observation, _ in
      switch observation {
      case .delivery(let node, _, _, _, _): if node < received.count { received[node] += 1 }
      case .event(_, .member(.failed, _, let run, let endpoint)):
        let process = simulation.runningProcess(at: endpoint)
        if process.map({ simulation.identity(of: $0) == run }) ?? false { talk.flaps += 1 }
      case .event: break
      }
    }
    defer { simulation.observer = nil }
    let start = simulation.now
    let before = simulation.traffic.bytesSent
    for number in 0..<count {
      let time = start + UInt64(number * churnSeconds) * 1_000_000_000
      let contact = senders[number % senders.count]
      simulation.at(time) { simulation in
        simulation.crash(leaving[number])
        simulation.start(contacts: [contact])
      }
    }
    let payload = [UInt8](repeating: 7, count: 64)
    for number in 0..<rate * length {
      simulation.run(until: start + UInt64(number) * 1_000_000_000 / UInt64(rate))
      let sender = senders[number % senders.count]
      let offered: Instant = simulation.now
      let message = OutgoingMessage(payload[...]) { [unowned simulation] _ in
        talk.refused -= 1
        talk.longestWait = max(talk.longestWait, Double(simulation.now.since(offered)) / 1e9)
      }
      talk.refused += 1
      simulation.enqueue(message, from: sender)
      if number % rate == 0 { progress(0.9 * Double(number) / Double(rate * length)) }
    }
    simulation.run(until: start + UInt64(length) * 1_000_000_000)
    talk.bytes =
      Double(simulation.traffic.bytesSent &- before) / Double(nodes) / Double(length)
    let seconds: Double? = settle(simulation, hasMembers: hasMembers, progress: { progress(0.9 + 0.1 * $0) })
    talk.seconds = seconds
    let gone = Set(leaving)
    let stable = (0..<nodes).filter { !gone.contains($0) }
    let sent = rate * length - talk.refused
    // Each sender has its own messages without being told of them.
    let deliveries = stable.reduce(0) { $0 + received[$1] }
    talk.delivered = Double(deliveries) / max(1, Double(sent) * Double(stable.count - 1))
    return talk
  }

  /// Waits for repair, and returns the seconds until all knew each other.
  private static func settle(_ simulation: Simulation, hasMembers: Bool, progress: (Double) -> Void)
    -> Double?
  {
    var seconds: Double?
    for second in 1...60 {
      simulation.run(seconds: 1, progress: { _ in })
      progress(Double(second) / 60)
      if hasMembers, seconds == nil, simulation.isMembershipComplete() { seconds = Double(second) }
      if second >= 15, !hasMembers || seconds != nil { break }
    }
    return seconds
  }
}
