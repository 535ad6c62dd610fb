// Where a node and somebody else do not belong together, and people can set it right.

extension Notice.Kind {
  /// The address `name`, which this node asked for a link, belongs to a cluster with another name.
  public static let otherCluster = Notice.Kind("otherCluster") { notice in
    "\(notice.place) belongs to a cluster with another name: give both the same one (--cluster of "
      + "agents), or this node another contact"
  }

  /// The member there has keys, and this node has none.
  public static let keysNeeded = Notice.Kind("keysNeeded") { notice in
    "\(notice.place) takes only members that have the keys of its cluster: give this node the key file"
  }

  /// The member there has other keys than this node.
  public static let otherKeys = Notice.Kind("otherKeys") { notice in
    "\(notice.place) has other keys than this node: give both the key file of one cluster"
  }

  /// The member there has no keys, and this node has some.
  public static let keysUnknown = Notice.Kind("keysUnknown") { notice in
    "\(notice.place) uses no keys, and this node does: give both the key file, or none"
  }

  /// The member there speaks another version of the protocol.
  public static let otherVersion = Notice.Kind("otherVersion") { notice in
    "\(notice.place) speaks another version of the protocol: bring both to the same release"
  }

  /// Members of the cluster there sign their own records, and this node has no identity.
  public static let identityNeeded = Notice.Kind("identityNeeded") { notice in
    "\(notice.place) takes only members with an identity: give this node one, or it stays unknown there"
  }

  /// The member there has no identity, and this node has one.
  public static let identityMissing = Notice.Kind("identityMissing") { notice in
    "\(notice.place) has no identity, so this node does not list it: give all members one, or none"
  }
}

extension Notice {
  /// The address as people know it.
  var place: String { name ?? "a contact" }
}

extension StrangerReason {
  fileprivate var notice: Notice.Kind {
    switch self {
    case .name: .otherCluster
    case .keys: .keysNeeded
    case .otherKeys: .otherKeys
    case .noKeys: .keysUnknown
    }
  }
}

/// Addresses of strangers that were reported.
struct KnownStrangers {
  private var endpoints: [Endpoint] = []
  private var reports = LeakyBucket()
  private var answers = LeakyBucket()

  /// The addresses that are remembered, and reported at once; the time between further reports. Chosen here.
  private static var limit: Int { 16 }
  private static var reportPause: Nanoseconds { 600_000_000_000 }
  /// The time between two answers to strangers, and those at once. Chosen here: ten a second.
  private static var answerPause: Nanoseconds { 100_000_000 }
  private static var answersAtOnce: UInt64 { 10 }

  /// Whether an address is to be reported. It then replaces the oldest one.
  mutating func add(_ endpoint: Endpoint, now: Instant) -> Bool {
    guard !endpoints.contains(endpoint),
      reports.pay(interval: Self.reportPause, burst: UInt64(Self.limit - 1), now: now)
    else { return false }
    if endpoints.count == Self.limit { endpoints.removeFirst() }
    endpoints.append(endpoint)
    return true
  }

  /// Whether one more may be answered now.
  mutating func mayAnswer(now: Instant) -> Bool {
    answers.pay(interval: Self.answerPause, burst: Self.answersAtOnce, now: now)
  }
}

extension Node {
  /// Handles a datagram that is not of this cluster: somebody else's answer to a question of ours, or a question.
  ///
  /// - Returns: Whether it was an answer. A question counts as dropped, though it is answered.
  mutating func onStranger(
    _ datagram: RawSpan, from source: Endpoint, now: Instant, into effects: inout Effects
  ) -> Bool {
    if let reason = Stranger.reason(in: datagram) {
      guard let slot = links.slot(of: source), links[slot].phase == .greeting else { return false }
      if reason != .name { links.contacts.didRefuse(at: source) }
      if reason == .name, membership.isAnnounced, !links[slot].handshake.isContact {
        links.free(slot)
        avoid(source)
        reportReuse(of: source, now: now, into: &effects)
      } else if strangers.add(source, now: now) {
        effects.add(Notice(reason.notice, endpoint: source))
      }
      return true
    }
    let isSealed = Stranger.isSealedQuestion(datagram)
    if isSealed || Stranger.isQuestion(datagram), source.isUsable, strangers.mayAnswer(now: now) {
      answer(isSealed ? .noKeys : .name, to: source, into: &effects)
    }
    return false
  }

  /// Sends the reason why somebody is not understood here.
  mutating func answer(_ reason: StrangerReason, to source: Endpoint, into effects: inout Effects) {
    guard effects.datagrams.hasRoom else { return }
    let length = Stranger.write(reason, to: effects.datagrams.nextDatagram())
    effects.datagrams.commit(length: length, to: source)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(length)
  }
}
