// Answering and carrying on handshakes.

extension Links {
  /// The lifetime of a cookie: it is honoured for one to two of these.
  static var cookiePeriod: Nanoseconds { 16_000_000_000 }

  /// Derives the keys of both directions from numbers that only the two ends and observers on the path know.
  static func linkKeys(nonce: UInt64, cookie: UInt64, initiator: UInt64, responder: UInt64) -> (
    fromInitiator: UInt64, fromResponder: UInt64
  ) {
    let key = SecretKey(first: nonce, second: cookie)
    var forward = SipHash(key: key)
    forward.add(initiator)
    forward.add(responder)
    var backward = SipHash(key: key)
    backward.add(~responder)
    backward.add(~initiator)
    return (forward.finish(), backward.finish())
  }

  /// The low bits of a cookie hold the time of its CHALLENGE, in units of 2^20 ns. So the responder keeps nothing, and still
  /// learns the round trip from CONNECT. They wrap around after 68 s, beyond the cookie's lifetime.
  private static func stamp(_ now: Instant) -> UInt16 { UInt16(truncatingIfNeeded: now.nanoseconds >> 20) }

  /// Returns an upper bound of the time since the CHALLENGE that a CONNECT answers.
  private static func age(of connect: Connect, now: Instant) -> Nanoseconds {
    (Nanoseconds(stamp(now) &- UInt16(truncatingIfNeeded: connect.cookie)) + 1) << 20
  }

  private func cookie(for endpoint: Endpoint, peer: UInt64, nonce: UInt64, period: UInt64, stamp: UInt16)
    -> UInt64
  {
    var hash = SipHash(key: secret)
    hash.add(endpoint)
    hash.add(peer)
    hash.add(nonce)
    hash.add(period << 16 | UInt64(stamp))
    return hash.finish() << 16 | UInt64(stamp)
  }

  /// Appends one open frame.
  ///
  /// - Returns: False when the driver's buffer is full; nothing was written.
  func sendOpen(
    to endpoint: Endpoint, counters: inout Counters, into effects: inout Effects,
    _ body: (inout Writer) -> Void
  ) -> Bool {
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return false
    }
    var writer = Writer(effects.datagrams.nextDatagram())
    Frame.begin(Frame.open, in: &writer)
    body(&writer)
    Frame.finish(&writer, key: openKey)
    effects.datagrams.commit(length: writer.count, to: endpoint)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
    return true
  }

  /// HELLO: answers with a challenge and keeps nothing.
  func onHello(
    _ hello: Hello, from source: Endpoint, affiliation: Affiliation?, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard isOpen else { return }
    guard hello.version == Frame.version else {
      let answer = Answer(
        nonce: hello.nonce, sender: identity, detail: UInt64(RefusalReason.version.rawValue))
      _ = sendOpen(to: source, counters: &counters, into: &effects) { writer in
        answer.write(MessageKind.refuse, to: &writer)
        writer.write(UInt8(0))
      }
      return
    }
    let period = now.nanoseconds / Self.cookiePeriod
    let challenge = Challenge(
      nonce: hello.nonce, sender: identity,
      cookie: cookie(
        for: source, peer: hello.sender, nonce: hello.nonce, period: period, stamp: Self.stamp(now)),
      affiliation: affiliation)
    _ = sendOpen(to: source, counters: &counters, into: &effects) { challenge.write(to: &$0) }
  }

  /// Handles our own HELLO, and returns the address that it was sent to.
  mutating func onOwnHello(_ hello: Hello) -> Endpoint? {
    guard
      let slot = pending.first(where: {
        links[$0].phase == .greeting && links[$0].handshake.nonce == hello.nonce
      })
    else { return nil }
    let endpoint = links[slot].endpoint
    links.free(slot)
    passive.remove(endpoint)
    lost.remove(endpoint)
    return endpoint
  }

  /// CHALLENGE: the greeted member is there; asks it to become a neighbour, unless it is one at another address.
  ///
  /// - Returns: The slot of the handshake, if this sent CONNECT.
  mutating func onChallenge(
    _ challenge: Challenge, from source: Endpoint, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Int? {
    guard let slot = slot(of: source), links[slot].phase == .greeting,
      links[slot].handshake.nonce == challenge.nonce
    else {
      counters.droppedUnproven &+= 1
      return nil
    }
    contacts.didAnswer(challenge.sender, at: source)
    guard !isNeighbour(challenge.sender) else {
      links.free(slot)
      passive.remove(source)
      return nil
    }
    links[slot].phase = .connecting
    links[slot].handshake.cookie = challenge.cookie
    links[slot].peer = challenge.sender
    links[slot].path.bound(by: now.since(links[slot].handshake.sentAt))
    links[slot].handshake.attempts.reset()
    links[slot].handshake.nextAttempt = now
    attempt(slot, now: now, counters: &counters, into: &effects)
    return slot
  }

  /// CONNECT: checks that the asker has proven its address, and that nothing is under way with it already.
  ///
  /// - Returns: Whether the overlay is to decide; then it calls `establish` or `refuse`.
  mutating func onConnect(
    _ connect: Connect, from source: Endpoint, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    arcs.yielded = YieldedHandshake()
    let period = now.nanoseconds / Self.cookiePeriod
    guard connect.version == Frame.version,
      proves(connect, source, period) || period > 0 && proves(connect, source, period - 1)
    else {
      counters.droppedUnproven &+= 1
      return false
    }
    guard !connect.features.isOutdated else {
      refuse(connect, .version, to: source, counters: &counters, into: &effects)
      reportOtherVersion(at: source, now: now, into: &effects)
      return false
    }
    didReplace = false
    if let slot = slot(of: source) {
      let link = links[slot]
      if link.phase == .up, link.handshake.nonce == connect.nonce, link.handshake.cookie == connect.cookie {
        accept(slot, counters: &counters, into: &effects)  // Our first ACCEPT was lost.
        return false
      }
      // Both ends began at once: the handshake of the greater id continues, the other is dropped.
      if link.phase != .up && link.phase != .free {
        guard connect.sender > identity else { return false }
        arcs.yielded = YieldedHandshake(
          need: link.handshake.need, isOut: link.arc.isOut, leaseUntil: link.arc.leaseUntil)
        links.free(slot)
      } else {
        // The same run of the member begins anew: whether we hold it is for us to decide.
        if link.peer == connect.sender {
          // The member dropped an older handshake when it accepted ours, so it lacks the keys of that one.
          if link.handshake.isOurs, Self.age(of: connect, now: now) > now.since(link.upSince) { return false }
          arcs.yielded = YieldedHandshake(isOut: link.arc.isOut, leaseUntil: link.arc.leaseUntil)
        }
        didReplace = true
        drop(slot, because: .replaced, now: now, counters: &counters, into: &effects)
      }
    }
    guard isOpen, !isLeaving else {
      refuse(connect, .leaving, to: source, counters: &counters, into: &effects)
      return false
    }
    return true
  }

  private func proves(_ connect: Connect, _ source: Endpoint, _ period: UInt64) -> Bool {
    cookie(
      for: source, peer: connect.sender, nonce: connect.nonce, period: period,
      stamp: UInt16(truncatingIfNeeded: connect.cookie)) == connect.cookie
  }

  /// Accepts the asker as a neighbour.
  ///
  /// - Returns: Its slot; nil when none was free and it was refused.
  mutating func establish(
    _ connect: Connect, from source: Endpoint, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Int? {
    guard let slot = freeSlot ?? dropHandshake() else {
      refuse(connect, .full, to: source, counters: &counters, into: &effects)
      return nil
    }
    let keys = Self.linkKeys(
      nonce: connect.nonce, cookie: connect.cookie, initiator: connect.sender, responder: identity)
    var link = Link()
    link.endpoint = source
    link.peer = connect.sender
    link.handshake.nonce = connect.nonce
    link.handshake.cookie = connect.cookie
    link.sendKey = keys.fromResponder
    link.receiveKey = keys.fromInitiator
    (link.extensions, link.slicedLimit) = (connect.features.extensions, connect.features.slicedLimit)
    // An upper bound: CONNECT may have been sent several times.
    link.path.bound(by: Self.age(of: connect, now: now))
    link.establish(peerWindow: connect.window, now: now)
    links.occupy(slot, with: link)
    didComeUp(slot, counters: &counters, into: &effects)
    accept(slot, counters: &counters, into: &effects)
    return slot
  }

  /// Frees the slot of a handshake of our own: one that asks us is worth more than one we only hope for.
  private mutating func dropHandshake() -> Int? {
    guard let slot = pending.first else { return nil }
    links.free(slot)
    return slot
  }

  private mutating func accept(_ slot: Int, counters: inout Counters, into effects: inout Effects) {
    let link = links[slot]
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return
    }
    let answer = Answer(nonce: link.handshake.nonce, sender: identity, detail: window.share)
    sendAnswer(answer, MessageKind.accept, to: link.endpoint, counters: &counters, into: &effects)
  }

  /// Sends REFUSE, and names others to turn to.
  mutating func refuse(
    _ connect: Connect, _ reason: RefusalReason, to source: Endpoint, counters: inout Counters,
    into effects: inout Effects
  ) {
    let answer = Answer(nonce: connect.nonce, sender: identity, detail: UInt64(reason.rawValue))
    let referral: PeerRecord? =
      connect.need == .low && !maySplit
      ? referrals.didRefuse(PeerRecord(id: connect.sender, endpoint: source)) : nil
    sendAnswer(
      answer, MessageKind.refuse, referral: referral, to: source, counters: &counters, into: &effects)
  }

  private mutating func sendAnswer(
    _ answer: Answer, _ kind: UInt8, referral: PeerRecord? = nil,
    to endpoint: Endpoint, counters: inout Counters, into effects: inout Effects
  ) {
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return
    }
    var writer = Writer(effects.datagrams.nextDatagram())
    Frame.begin(Frame.open, in: &writer)
    answer.write(kind, to: &writer)
    writeSample(referral: referral, excluding: endpoint, to: &writer)
    if kind == MessageKind.accept { configuration.features.write(to: &writer) }
    Frame.finish(&writer, key: openKey)
    effects.datagrams.commit(length: writer.count, to: endpoint)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
  }

  /// ACCEPT: the link is up on this side too.
  ///
  /// - Returns: The slot of the new link; nil when the answer is to nothing.
  mutating func onAccept(
    _ answer: Answer, from source: Endpoint, now: Instant, sample cursor: inout Cursor,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Int? {
    guard let slot = slot(of: source), links[slot].handshake.nonce == answer.nonce,
      links[slot].peer == answer.sender,
      links[slot].phase == .connecting
    else {
      counters.droppedUnproven &+= 1
      return nil
    }
    var ahead: Cursor = cursor
    for _ in 0..<(try ahead.read(UInt8.self)) { _ = try PeerRecord(from: &ahead) }
    let features: PeerFeatures = try PeerFeatures(from: &ahead)
    guard !features.isOutdated else {
      links.free(slot)
      reportOtherVersion(at: source, now: now, into: &effects)
      return nil
    }
    (links[slot].extensions, links[slot].slicedLimit) = (features.extensions, features.slicedLimit)
    let keys = Self.linkKeys(
      nonce: answer.nonce, cookie: links[slot].handshake.cookie, initiator: identity, responder: answer.sender
    )
    links[slot].handshake.isOurs = true
    links[slot].sendKey = keys.fromInitiator
    links[slot].receiveKey = keys.fromResponder
    // The answer to one of several attempts does not show which one it is to, so its time is only an upper bound.
    let elapsed = now.since(links[slot].handshake.sentAt)
    if links[slot].handshake.attempts.count == 1 {
      links[slot].path.measure(elapsed, now: now)
    } else {
      links[slot].path.bound(by: elapsed)
    }
    links[slot].establish(peerWindow: answer.detail, now: now)
    didComeUp(slot, counters: &counters, into: &effects)
    closeSecondLink(than: slot, now: now, counters: &counters, into: &effects)
    guard links[slot].phase == .up else { return nil }
    try readSample(from: &cursor, now: now)
    return slot
  }

  /// Both ends began at once, at different addresses of each other, as happens behind a NAT. The link that the member with
  /// the greater id asked for stays.
  private mutating func closeSecondLink(
    than new: Int, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    let peer = links[new].peer
    guard let old = up.first(where: { $0 != new && links[$0].peer == peer }) else { return }
    close(identity > peer ? old : new, now: now, counters: &counters, into: &effects)
  }

  /// REFUSE: remembers the members that the other end named, and frees the slot.
  ///
  /// - Returns: Whether it answered a handshake of ours.
  mutating func onRefuse(
    _ answer: Answer, from source: Endpoint, now: Instant, sample cursor: inout Cursor,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    guard let slot = slot(of: source), links[slot].handshake.nonce == answer.nonce,
      links[slot].phase == .connecting || links[slot].phase == .greeting
    else {
      counters.droppedUnproven &+= 1
      return false
    }
    guard answer.detail != UInt64(RefusalReason.version.rawValue) else {
      links.free(slot)
      reportOtherVersion(at: source, now: now, into: &effects)
      return false
    }
    let isProven = links[slot].phase == .connecting
    links.free(slot)
    guard isProven else { return true }
    // It lives, so it is lost no more; whether it is asked again soon depends on why it refused.
    lost.remove(source)
    learn(PeerRecord(id: answer.sender, endpoint: source), now: now)
    let isChecking = answer.detail == UInt64(RefusalReason.checking.rawValue)
    passive.delay(source, until: now + (isChecking ? Self.checkingPause : Self.refusalPause))
    var ahead: Cursor = cursor
    try readSample(from: &cursor, now: now)
    if try ahead.read(UInt8.self) > 0 { referrals.didRead(try PeerRecord(from: &ahead)) }
    return true
  }

  /// Reports a peer with an incompatible protocol. It may be upgraded, so it is retried like a peer that does not answer.
  private mutating func reportOtherVersion(at source: Endpoint, now: Instant, into effects: inout Effects) {
    passive.remove(source)
    guard otherVersions.add(source, now: now) else { return }
    effects.events.append(.versionMismatch(source))
    effects.add(Notice(.otherVersion, endpoint: source))
  }
}

// Beginning handshakes.
extension Links {
  /// The time before a member without room is asked again. Chosen here.
  private static var refusalPause: Nanoseconds { 2_000_000_000 }

  /// The time before a member that is checking its own neighbours is asked again. Chosen here: a few of its probes.
  private static var checkingPause: Nanoseconds { 400_000_000 }

  /// Begins a handshake.
  ///
  /// - Returns: Its slot; nil when there is a link or a handshake with the endpoint already, or no slot.
  @discardableResult
  mutating func greet(_ endpoint: Endpoint, peer: UInt64, need: LinkNeed, now: Instant) -> Int? {
    guard slot(of: endpoint) == nil, endpoint.isUsable, let slot = freeSlot else { return nil }
    var link = Link()
    link.phase = .greeting
    link.endpoint = endpoint
    link.peer = peer
    link.handshake.nonce = nextNonce()
    link.handshake.need = need
    link.handshake.isContact = contacts.all.contains(endpoint)
    link.handshake.nextAttempt = now
    links.occupy(slot, with: link)
    passive.delay(endpoint, until: now + 2_000_000_000)
    lost.delay(endpoint, until: now + 2_000_000_000)
    return slot
  }

  /// Sends the next attempt of a handshake, or ends it after the last.
  mutating func attempt(_ slot: Int, now: Instant, counters: inout Counters, into effects: inout Effects) {
    let link = links[slot]
    // With other candidates, fewer attempts are made: after a disaster most of them are dead. An arc is bound to one
    // peer, so it has no other candidate.
    let hasOthers =
      link.handshake.isContact ? contacts.areMany : !link.arc.isOut && passive.count > 1
    // A node with nobody but a few contacts asks them more often: datagrams may get lost.
    let isInNeed = link.handshake.isContact && up.isEmpty && !hasOthers
    let usual = configuration.handshakeAttempts
    let limit = hasOthers ? (usual + 1) / 2 : isInNeed ? 2 * usual : usual
    guard Int(link.handshake.attempts.count) < limit else {
      links.free(slot)
      passive.remove(link.endpoint)
      guard link.peer != 0 else { return }
      let record = PeerRecord(id: link.peer, endpoint: link.endpoint)
      if !link.handshake.isContact { lost.insert(record, notBefore: now, using: &generator) }
      lost.fail(link.endpoint, now: now)
      return
    }
    let sent = sendOpen(to: link.endpoint, counters: &counters, into: &effects) { writer in
      if link.phase == .greeting {
        Hello(nonce: link.handshake.nonce, sender: identity).write(to: &writer)
      } else {
        Connect(
          nonce: link.handshake.nonce, cookie: link.handshake.cookie, sender: identity,
          need: link.handshake.need, window: window.share, features: configuration.features
        ).write(to: &writer)
      }
    }
    let timeout = configuration.handshakeTimeout.asNanoseconds
    let wait = link.handshake.attempts.wait(timeout: timeout, limit: timeout * (isInNeed ? 2 : 8))
    // The last attempt waits for its answer as long as HELLO took; HELLO itself, as long as the slowest link needs.
    let last = link.phase == .greeting ? longestRoundTrip : link.path.roundTrip.mean
    let isLast = Int(link.handshake.attempts.count) + 1 == limit
    links[slot].handshake.nextAttempt = now + max(jittered(wait), isLast ? last : 0)
    guard sent else { return }
    if link.handshake.attempts.count == 0 { links[slot].handshake.sentAt = now }
    links[slot].handshake.attempts.fail()
  }
}
