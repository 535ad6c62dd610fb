import Testing

@testable import GrapevineCore

@Suite("Configuration: limits")
struct ConfigurationTests {
  /// A change to the default configuration, and the value that the error must name.
  struct Change: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let apply: @Sendable (inout Configuration) -> Void

    init(_ description: String, _ apply: @escaping @Sendable (inout Configuration) -> Void) {
      testDescription = description
      self.apply = apply
    }
  }

  static let refusedChanges = [
    Change("datagramLimit is 511") { $0.datagramLimit = 511 },
    Change("datagramLimit is 65001") { $0.datagramLimit = 65_001 },
    Change("messagesPerDatagram is 0") { $0.messagesPerDatagram = 0 },
    Change("fanout is 0") { $0.fanout = 0 },
    Change("fanout is 57") { $0.fanout = 57 },
    Change("rounds is 0") { $0.rounds = 0 },
    Change("rounds is 16") { $0.rounds = 16 },
    Change("viewTarget is 0") { $0.viewTarget = 0 },
    Change("viewTarget is 57") { ($0.viewTarget, $0.viewCapacity) = (57, 57) },
    Change("viewCapacity is 4") { $0.viewCapacity = 4 },
    Change("viewCapacity is 57") { $0.viewCapacity = 57 },
    Change("passiveCapacity is 7") { $0.passiveCapacity = 7 },
    Change("passiveCapacity is 4097") { $0.passiveCapacity = 4_097 },
    Change("streamCapacity is 7") { $0.streamCapacity = 7 },
    Change("streamCapacity is 1048577") { $0.streamCapacity = 1 << 20 + 1 },
    Change("sequenceWindow is 32") { $0.sequenceWindow = 32 },
    Change("sequenceWindow is 131072") { $0.sequenceWindow = 131_072 },
    Change("sequenceWindow is 100") { $0.sequenceWindow = 100 },
    Change("logBytes is 1024") { $0.logBytes = 1 << 10 },
    Change("logBytes is 65537") { $0.logBytes = 65_537 },
    Change("datagramLimit is 2049") { $0.datagramLimit = 2_049 },
    Change("logBytes is 4294967296") { $0.logBytes = 4 << 30 },
    Change("logMessages is 8") { $0.logMessages = 8 },
    Change("logMessages is 100") { $0.logMessages = 100 },
    Change("logMessages is 33554432") { $0.logMessages = 1 << 25 },
    Change("handshakeAttempts is 0") { $0.handshakeAttempts = 0 },
    Change("handshakeAttempts is 101") { $0.handshakeAttempts = 101 },
    Change("digestDelay is 0.0 seconds") { $0.digestDelay = .zero },
    Change("repairTimeout is 0.0005 seconds") { $0.repairTimeout = .microseconds(500) },
    Change("gapPatience is -1.0 seconds") { $0.gapPatience = .seconds(-1) },
    Change("stallLimit is 1000001.0 seconds") { $0.stallLimit = .seconds(1_000_001) },
    Change("linkTimeout is 1.9 seconds") { $0.linkTimeout = .milliseconds(1_900) },
    Change("keepaliveInterval is 0.0 seconds") { $0.keepaliveInterval = .zero },
    Change("shuffleInterval is 0.0 seconds") { $0.shuffleInterval = .zero },
    Change("exploreInterval is 0.0 seconds") { $0.exploreInterval = .zero },
    Change("handshakeTimeout is 0.0 seconds") { $0.handshakeTimeout = .zero },
    Change("joinTimeout is 0.0 seconds") { $0.joinTimeout = .zero },
    Change("leaveTimeout is 0.0 seconds") { $0.leaveTimeout = .zero },
    Change("order.holdBackMessages is 0") { $0.order.holdBackMessages = 0 },
    Change("order.holdBackBytes is 4095") { $0.order.holdBackBytes = 4_095 },
    Change("order.topics is 65537") { $0.order.topics = 65_537 },
    Change("order.patience is 0.0 seconds") { $0.order.patience = .zero },
    Change("coordinates.interval is 0.0 seconds") { $0.coordinates?.interval = .zero },
  ]

  @Test("a value out of its limits is refused by name", arguments: refusedChanges)
  func refused(change: Change) {
    var configuration = Configuration()
    change.apply(&configuration)
    let error = #expect(throws: ConfigurationError.self) { try configuration.validate() }
    #expect(error?.description.hasPrefix(change.testDescription + ";") == true, "\(error?.description ?? "")")
    #expect(throws: ConfigurationError.self) {
      _ = try Node(configuration: configuration, identity: MemberID(1), seed: 1, receiveWindow: 512)
    }
  }

  static let allowedChanges = [
    Change("the default") { _ in },
    Change("the least") {
      ($0.datagramLimit, $0.messagesPerDatagram, $0.fanout, $0.rounds) = (512, 1, 1, 1)
      ($0.viewTarget, $0.viewCapacity, $0.passiveCapacity, $0.streamCapacity) = (1, 1, 8, 8)
      ($0.sequenceWindow, $0.logBytes, $0.logMessages, $0.handshakeAttempts) = (64, 64 << 10, 64, 1)
      ($0.digestDelay, $0.reorderGrace, $0.repairTimeout) = (.milliseconds(1), .zero, .milliseconds(1))
      ($0.keepaliveInterval, $0.linkTimeout) = (.milliseconds(1), .milliseconds(2))
      ($0.order.holdBackMessages, $0.order.holdBackBytes, $0.order.topics) = (1, 4 << 10, 1)
    },
    Change("large datagrams and views") {
      ($0.datagramLimit, $0.logBytes, $0.fanout, $0.rounds) = (2_048, 512 << 10, 24, 15)
      ($0.viewTarget, $0.viewCapacity, $0.passiveCapacity) = (56, 56, 4_096)
      ($0.streamCapacity, $0.sequenceWindow) = (1_000, 65_536)
    },
  ]

  @Test("values at their limits work: two such members communicate", arguments: allowedChanges)
  func allowed(change: Change) throws {
    var configuration = Configuration()
    change.apply(&configuration)
    let world = World()
    let members = try world.cluster(2, configuration: configuration)
    for number in 0..<20 {
      try world.broadcast("\(number)", from: members[number % 2])
      world.run(20)
    }
    world.run(2_000)
    #expect(members.map(\.deliveries.count) == [10, 10])
  }

  @Test("the memory bound covers every table", arguments: allowedChanges)
  func memoryBound(change: Change) throws {
    var configuration = Configuration()
    change.apply(&configuration)
    configuration.tuples = nil
    configuration.transfers = nil
    let member = try Member(
      1, at: World.endpoint(1), configuration: configuration, seed: 1, deliveryMessages: 1)
    let slots = member.node.links.count
    let capacity = member.node.broadcasts.streams.capacity
    // The tables that the node shows, by their entries.
    var bytes = slots * MemoryLayout<Link>.stride
    bytes += 2 * configuration.passiveCapacity * MemoryLayout<Peer>.stride
    bytes += capacity * MemoryLayout<Stream>.stride
    bytes += capacity * MemoryLayout<MessageStore.Share>.stride
    bytes += capacity * slots * MemoryLayout<LinkProgress>.stride
    bytes += slots * MemoryLayout<Plumtree.Link>.stride + capacity * MemoryLayout<Plumtree.Source>.stride
    bytes += slots * MemoryLayout<DigestSchedule.Link>.stride
    bytes += slots * MemoryLayout<PushQueues.Link>.stride
    bytes += (slots + capacity) * 8
    bytes += RequestRing<Repair>.bytes(links: slots, capacity: PushQueues.repairsPerLink(configuration))
    bytes += 2 * slots * ((capacity + 63) / 64) * 8
    bytes += capacity * (4 + MemoryLayout<Recovery.Search>.stride)
    // Those that it hides: windows, the index of streams with at most half of its places used, and the log.
    bytes += capacity * configuration.sequenceWindow / 8
    var index = 1
    while index < 2 * capacity { index *= 2 }
    bytes += index * 4
    // The floors of forgotten streams.
    bytes += 2 * index * MemoryLayout<ForgottenStream>.stride
    bytes += configuration.logBytes + configuration.logMessages * (MemoryLayout<MessageLog.Entry>.stride + 4)
    // The list of members: entries, names and tags, an index, and waiting news.
    let members = configuration.membership?.capacity ?? 0
    bytes += members * (MemoryLayout<MemberEntry>.stride + MemberData.lengthLimit)
    var places = 1
    while places < 2 * members { places *= 2 }
    bytes += places * 4 + members * (MemoryLayout<NewsLink>.stride + 2 * 4)
    if members > 0 { bytes += MemberIndexes.bytes(capacity: members) + LinkNews.bytes(links: slots) }
    bytes += Self.orderBytes(configuration, streams: capacity) + DirectMessages.bytes(configuration)
    bytes += member.node.coordinates.entries.count * MemoryLayout<ToldCoordinate>.stride
    bytes += member.node.coordinates.untold.count * 8
    // The system lane has the tables of broadcasts once more.
    bytes += SystemLane.bytes(configuration) + RelayQueue.bytes(configuration)
    #expect(configuration.memoryBound >= bytes)
    #expect(configuration.memoryBound <= bytes + bytes / 100, "a bound that is far too large tells nothing")
  }

  /// Waiting messages, twice their bytes and two indexes; the shares of as many origins, two lists for each weight
  /// and an index; five tables and two numbers for each stream; topics heard, the last messages of topics sent in,
  /// and one message that is being made. A buffer that grows exists twice.
  private static func orderBytes(_ configuration: Configuration, streams: Int) -> Int {
    let rules = configuration.order
    let messages = max(rules.holdBackMessages, rules.isMessageLimitSet ? 0 : 8 * configuration.sequenceWindow)
    let bytes = max(rules.holdBackBytes, rules.isByteLimitSet ? 0 : 4 * configuration.logBytes)
    let buffers = (messages, bytes) == (rules.holdBackMessages, rules.holdBackBytes) ? 1 : 2
    let held = messages * (MemoryLayout<HeldMessage>.stride + 2 * 2 * 4)
    let shares = messages * (MemoryLayout<HoldShare>.stride + 2 * 2 * 4 + 2 * 4)
    let topics = rules.topics * (255 + 40 + 2 * 4)
    let past =
      streams
      * (8 + 4 + 4 + 2 * 8 + MemoryLayout<StreamLosses>.stride + MemoryLayout<StreamHistory>.stride + 8)
    return buffers * (held + shares + 2 * bytes) + past + topics
      + 1_024 * MemoryLayout<TopicTail>.stride + configuration.payloadLimit
  }

  @Test("the memory bound covers the map of tuples")
  func memoryBoundOfTuples() {
    var configuration = Configuration()
    let rules = TupleRules()
    configuration.tuples = nil
    let without = configuration.memoryBound
    configuration.tuples = rules
    // Entries, two indexes and the timers; the living, as many dead and a block; symbols and their decoder; values
    // that arrive in parts.
    let table = rules.capacity * (MemoryLayout<TupleEntry>.stride + 2 * 8 + MemoryLayout<TupleTimer>.stride)
    // The index of prefixes, lifetimes and weights; the removed keys.
    let more = rules.capacity * (8 + 8 + 1) + (4 << 20)
    let bytes = table + more + rules.bytes * 5 / 2 + rules.symbolLimit * (16 + 53) + (4 << 20)
    #expect(configuration.memoryBound - without >= bytes)
    #expect(configuration.memoryBound - without <= bytes + (8 << 20))
  }
}
