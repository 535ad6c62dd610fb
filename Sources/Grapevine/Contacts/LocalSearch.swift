// Members of one cluster find each other on a local network; the rules, without sockets.
//
// All datagrams go to one multicast group. A question says "I am here, and look for members", an answer "I am here".
// Both have the same 24 bytes, and nothing is ever sent to a single address, so a forged question cannot direct
// answers at a victim. Each of n members answers one question in n, and asks less often the larger n is, so that all
// together send as much as one.

import GrapevineCore

/// A datagram of the search: `GVL`, a version, whether it is an answer, a zero byte, and then numbers, most significant byte first.
struct LocalCall: Equatable {
  static let length = 24
  private static let head: [UInt8] = [0x47, 0x56, 0x4c, 1]

  var isAnswer: Bool
  /// The port of the sender's node; its address is the datagram's.
  var port: UInt16
  /// A checksum of the cluster's name.
  var cluster: UInt64
  /// Drawn for each run, so that a sender knows its own datagrams.
  var run: UInt64

  init(isAnswer: Bool, port: UInt16, cluster: UInt64, run: UInt64) {
    (self.isAnswer, self.port, self.cluster, self.run) = (isAnswer, port, cluster, run)
  }

  /// Reads a datagram; nil when it is none of these.
  init?(_ bytes: some Collection<UInt8>) {
    let bytes = Array(bytes)
    guard bytes.count == Self.length, Array(bytes.prefix(4)) == Self.head, bytes[4] <= 1, bytes[5] == 0
    else { return nil }
    func number(_ range: Range<Int>) -> UInt64 { bytes[range].reduce(0) { $0 << 8 | UInt64($1) } }
    self.init(
      isAnswer: bytes[4] == 1, port: UInt16(number(6..<8)), cluster: number(8..<16), run: number(16..<24))
  }

  var bytes: [UInt8] {
    var writer = SnapshotBytes(bytes: Self.head + [isAnswer ? 1 : 0, 0])
    writer.append(port)
    for number in [cluster, run] { writer.append(number) }
    return writer.bytes
  }

  /// The checksum of a cluster's name.
  static func checksum(clusterName: String) -> UInt64 {
    var hash = SipHash(key: SecretKey(first: 0x6772_6170_6576_696e, second: 3))
    for byte in clusterName.utf8 { hash.add(UInt64(byte)) }
    return hash.finish()
  }
}

/// The members that a node hears of, and when it speaks. Times and chance come from the caller.
struct LocalSearch {
  /// How long a newcomer without answers looks for members. Chosen here: six questions.
  static let patience: Nanoseconds = 1_500_000_000
  /// The time between two questions of a newcomer, and of one that has asked for long. Chosen here.
  private static let pause: Nanoseconds = 250_000_000
  private static let longPause: Nanoseconds = 2_000_000_000
  /// Questions until the pause grows. Chosen here: ten seconds of them.
  private static let quickQuestions = 40
  /// The time between two questions of all members together, and the longest between two of one. Chosen here.
  private static let sharedPause: Nanoseconds = 10_000_000_000
  private static let longestPause: Nanoseconds = 600_000_000_000
  /// The least time between two answers. Chosen here.
  private static let answerPause: Nanoseconds = 100_000_000
  /// Members remembered. Chosen here: more than a newcomer needs.
  private static let limit = 8

  /// Members that were heard of, the newest last.
  private(set) var found: [Endpoint] = []
  /// How many members the node knows, itself among them; 0 while it joins.
  var memberCount = 0
  private let own: LocalCall
  private let otherCluster: UInt64?
  private var generator: Generator
  private var asked = 0
  private var askedAt: Instant?
  private var answeredAt: Instant?
  private var heardAt: Instant

  init(clusterName: String, otherName: String? = nil, port: UInt16, seed: UInt64, now: Instant) {
    otherCluster = otherName.map(LocalCall.checksum)
    generator = Generator(seed: seed)
    own = LocalCall(
      isAnswer: false, port: port, cluster: LocalCall.checksum(clusterName: clusterName),
      run: generator.next())
    heardAt = now
  }

  /// When to ask next.
  var deadline: Instant { askedAt.map { $0 + currentPause } ?? Instant() }

  /// When a newcomer has looked for long enough, unless a member answers before.
  var patientUntil: Instant { heardAt + Self.patience }

  private var currentPause: Nanoseconds {
    switch memberCount {
    case 0: asked < Self.quickQuestions ? Self.pause : Self.longPause
    case 1: Self.longPause
    default: min(Self.sharedPause * UInt64(memberCount), Self.longestPause)
    }
  }

  /// The question that is due, if one is.
  mutating func question(now: Instant) -> LocalCall? {
    guard now >= deadline else { return nil }
    askedAt = now
    asked += 1
    return own
  }

  /// Learns from a datagram.
  ///
  /// - Returns: The answer to it, if there is one.
  mutating func receive(_ call: LocalCall, from source: Endpoint, now: Instant) -> LocalCall? {
    guard call.cluster == own.cluster || call.cluster == otherCluster, call.run != own.run else { return nil }
    var sender = source
    sender.port = call.port
    guard sender.isUsable else { return nil }
    heardAt = now
    // Members among others need no newcomer's address: it comes to them.
    if call.isAnswer || memberCount <= 1 { learn(sender) }
    guard !call.isAnswer, memberCount > 0, now >= answeredAt.map({ $0 + Self.answerPause }) ?? now,
      generator.chance(1 / Double(memberCount))
    else { return nil }
    answeredAt = now
    var answer = own
    answer.isAnswer = true
    return answer
  }

  private mutating func learn(_ sender: Endpoint) {
    guard !found.contains(sender) else { return }
    if found.count == Self.limit { found.removeFirst() }
    found.append(sender)
  }
}
