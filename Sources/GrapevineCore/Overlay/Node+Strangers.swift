// Where a node and somebody else do not belong together, and people can set it right.

extension Notice.Kind {
  /// This member tried to connect to the address `name`, but the member there uses a different cluster name.
  ///
  /// Use the same cluster name (`--cluster`) on both members, or choose another seed.
  public static let otherCluster: Notice.Kind = Notice.Kind("otherCluster") { notice in
    """
    \(notice.place) belongs to a cluster with another name: use the same cluster name (agents: --cluster) on \
    both members, or choose another seed
    """
  }

  /// The member at the address `name` requires encryption, and this member has no cluster keys.
  ///
  /// Start this member with the cluster's key file (`--keys`).
  public static let keysNeeded: Notice.Kind = Notice.Kind("keysNeeded") { notice in
    "\(notice.place) requires encryption, and this member has no keys: start it with the cluster's key file"
  }

  /// The member at the address `name` encrypts with different cluster keys than this member.
  ///
  /// Use the same key file (`--keys`) on both members.
  public static let otherKeys: Notice.Kind = Notice.Kind("otherKeys") { notice in
    "\(notice.place) uses different keys than this member: use the same key file on both members"
  }

  /// This member encrypts its traffic, and the member at the address `name` has no cluster keys.
  ///
  /// Use the key file (`--keys`) on both members, or on neither.
  public static let keysUnknown: Notice.Kind = Notice.Kind("keysUnknown") { notice in
    """
    \(notice.place) does not use encryption, but this member does: use the key file on both members, or on \
    neither
    """
  }

  /// The member at the address `name` uses an incompatible version of the protocol.
  ///
  /// Upgrade the older member. Each release works only with the previous and the next release.
  public static let otherVersion: Notice.Kind = Notice.Kind("otherVersion") { notice in
    "\(notice.place) speaks another version of the protocol: upgrade the older member"
  }

  /// The cluster at the address `name` requires members to sign their membership records, and this member has
  /// no signing identity. The cluster does not list this member.
  ///
  /// Configure an identity for this member.
  public static let identityNeeded: Notice.Kind = Notice.Kind("identityNeeded") { notice in
    """
    \(notice.place) accepts only members with an identity: configure one for this member, or it will not be \
    listed there
    """
  }

  /// This member requires signed membership records, and the member at the address `name` has no signing
  /// identity. This member does not list it.
  ///
  /// Configure an identity on all members, or on none.
  public static let identityMissing: Notice.Kind = Notice.Kind("identityMissing") { notice in
    """
    \(notice.place) has no identity, so this member does not list it: configure an identity on all members, \
    or on none
    """
  }
}

extension Notice {
  /// The address as people know it.
  var place: String { name ?? "a seed" }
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
