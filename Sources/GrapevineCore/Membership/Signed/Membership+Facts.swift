// Facts that members sign: in a cluster that shares a key, they keep one member from impersonating another.
//
// Only a member itself can announce its address, its data, and that it leaves. Others can only report that it
// does not answer, and only for the incarnation that it announced itself. Such a report is a suspicion with
// the full timeout, which the member refutes with its signature. An id is bound to the first key seen with
// it, for as long as it is remembered.
//
// Signatures cost more than all other work on a datagram. So only facts that would change the table are
// verified: the many copies that gossip makes are recognised by their incarnation first.

extension Membership {
  /// Handles SIGNED-ALIVE or SIGNED-LEFT.
  ///
  /// - Returns: Whether the sender's view of this node is outdated.
  mutating func onFact(
    _ kind: UInt8, from slot: Int?, isContents: Bool, sender: Sender?, _ cursor: inout Cursor, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    guard kind == MessageKind.signedAlive else {
      return try onSignedLeft(
        from: slot, isContents: isContents, sender: sender, &cursor, now: now, counters: &counters,
        into: &effects)
    }
    var whole = cursor
    let alive = try AliveNews(from: &cursor)
    let fields = try whole.readBytes(UInt64(cursor.offset - whole.offset))
    let key = try cursor.readBytes(UInt64(SignedFact.keyLength))
    let signature = try cursor.readBytes(UInt64(SignedFact.signatureLength))
    let isOwnWord = sender.map { $0.run == alive.run && $0.endpoint == alive.endpoint } ?? false
    // A stranger may only announce itself.
    guard isOpen, isOwnWord || sender?.isKnown ?? true else { return false }
    let id = alive.id
    if let place = table.find(id), place != MemberTable.own, isForeign(key, at: place) {
      signing.conflicts.didRefuse(alive.run, at: place, now: now)
    }
    if isNews(alive, id, key: key, counters: &counters) {
      let fact = SignedFact(
        publicKey: Array(key), signature: Array(signature),
        fact: FactBytes.fact(kind, cluster: openKey, id: id, fields: fields), slot: slot,
        source: signing.allowance.source(slot: slot, endpoint: sender?.endpoint), isContents: isContents,
        isOwnWord: isOwnWord)
      if wasChecked(id, fields, signature) {
        _ = apply(alive, id, fact, now: now, counters: &counters, into: &effects)
      } else {
        hold(fact, now: now, counters: &counters, into: &effects)
      }
    }
    return alive.run == run && alive.incarnation != table[MemberTable.own].incarnation
  }

  /// Whether these bytes equal the verified ones that a member's entry was made from. Facts of departed
  /// members are received repeatedly.
  private func wasChecked(
    _ id: UInt64, _ fields: UnsafeRawBufferPointer, _ signature: UnsafeRawBufferPointer
  ) -> Bool {
    guard let place = table.find(id), place != MemberTable.own, table.proofs.isSigned(place),
      signature.elementsEqual(table.proofs.signature(place))
    else { return false }
    return withUnsafeTemporaryAllocation(byteCount: AliveNews.lengthLimit, alignment: 1) { buffer in
      var writer = Writer(buffer)
      table.writeFields(place, to: &writer)
      return writer.written(from: 0).elementsEqual(fields)
    }
  }

  private func hold(_ fact: SignedFact, now: Instant, counters: inout Counters, into effects: inout Effects) {
    guard effects.facts.count < FactAllowance.burst, signing.allowance.pay(fact.source, now: now) else {
      counters.factsDropped &+= 1
      return
    }
    effects.facts.append(fact)
  }

  /// Whether a SIGNED-ALIVE would change anything, if its signature is valid.
  private func isNews(
    _ alive: AliveNews, _ id: UInt64, key: UnsafeRawBufferPointer, counters: inout Counters
  ) -> Bool {
    guard alive.endpoint.isUsable else { return false }
    guard id != own.id else {
      guard key.elementsEqual(rules.identityKey) else {
        // Another member claims this one's name. The claim fails wherever this one was seen first.
        counters.factsRefused &+= 1
        return false
      }
      let own = table[MemberTable.own]
      guard isAnnounced, !hasLeft else { return false }
      return own.isOlder(than: alive.incarnation)
        || own.run != alive.run && own.incarnation == alive.incarnation
    }
    guard let place = table.find(id) else { return true }
    if isForeign(key, at: place) {
      counters.factsRefused &+= 1
      return false
    }
    let entry = table[place]
    // An update about a departed member can be a hint that it is alive, or require a reply.
    return entry.isOlder(than: alive.incarnation) || entry.isGone
      || entry.incarnation == alive.incarnation && entry.run < alive.run
  }

  /// Whether a name is bound to another key. That of a forgotten member is free.
  private func isForeign(_ key: UnsafeRawBufferPointer, at place: Int) -> Bool {
    table.proofs.isBound(place) && !table[place].isHidden && !key.elementsEqual(table.proofs.key(place))
  }

  private mutating func onSignedLeft(
    from slot: Int?, isContents: Bool, sender: Sender?, _ cursor: inout Cursor, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    let id = try cursor.read(UInt64.self)
    guard id != 0 else { throw .outOfRange }
    var whole = cursor
    let left = try SignedLeft(from: &cursor)
    let fields = try whole.readBytes(UInt64(cursor.offset - whole.offset))
    let signature = try cursor.readBytes(UInt64(SignedFact.signatureLength))
    guard isOpen, isAnnounced, let place = table.find(id) else { return false }
    guard place != MemberTable.own else {
      // It is from an earlier run: this one raises its incarnation above it.
      return onClaim(ofOwn: left.incarnation, now: now, counters: &counters)
    }
    guard sender?.isKnown ?? true, table.proofs.isBound(place), isNews(left, of: table[place]) else {
      return false
    }
    hold(
      SignedFact(
        publicKey: Array(table.proofs.key(place)), signature: Array(signature),
        fact: FactBytes.fact(MessageKind.signedLeft, cluster: openKey, id: id, fields: fields), slot: slot,
        source: signing.allowance.source(slot: slot, endpoint: sender?.endpoint), isContents: isContents,
        isOwnWord: false), now: now, counters: &counters, into: &effects)
    return false
  }

  private func isNews(_ left: SignedLeft, of entry: MemberEntry) -> Bool {
    // An earlier run's leave does not apply to this one.
    entry.run == left.run && entry.status != MemberStatus.left.rawValue
      && (entry.incarnation == left.incarnation || entry.isOlder(than: left.incarnation))
  }

  /// Handles another member's report of an incarnation of this node that it did not announce.
  ///
  /// - Returns: Whether to reply with the true one.
  mutating func onClaim(ofOwn incarnation: UInt32, now: Instant, counters: inout Counters) -> Bool {
    guard !hasLeft else { return false }
    let own = table[MemberTable.own]
    if !own.isOlder(than: incarnation), own.incarnation != incarnation { return true }
    // True updates are never far ahead. Without this limit, false ones could soon make the incarnation wrap
    // around.
    guard incarnation &- own.incarnation <= Self.leapLimit else {
      counters.newsIncredible &+= 1
      return true
    }
    refute(above: incarnation, now: now, counters: &counters)
    return true
  }

  /// Whether a report about a member is for the incarnation that it announced itself. Other reports do not
  /// count; one of a later incarnation schedules the member's probe next.
  mutating func isClaimInTime(_ incarnation: UInt32, _ place: Int) -> Bool {
    if table[place].incarnation == incarnation { return true }
    if table[place].isOlder(than: incarnation) { prober.order.hasten(place) }
    return false
  }
}

// Verified facts.
extension Membership {
  mutating func applyVerified(
    _ fact: SignedFact, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard isOpen, fact.fact.count > FactBytes.header else { return }
    // The name and tags point into the fact's bytes.
    fact.fact.withUnsafeBytes { apply(fact, bytes: $0, now: now, counters: &counters, into: &effects) }
  }

  private mutating func apply(
    _ fact: SignedFact, bytes: UnsafeRawBufferPointer, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    var cursor = Cursor(RawSpan(_unsafeBytes: bytes))
    do throws(DecodeError) {
      let kind = try cursor.read(UInt8.self)
      _ = try cursor.read(UInt64.self)
      let id = try cursor.read(UInt64.self)
      let isTaken =
        kind == MessageKind.signedAlive
        ? apply(try AliveNews(from: &cursor), id, fact, now: now, counters: &counters, into: &effects)
        : apply(try SignedLeft(from: &cursor), id, fact, now: now, into: &effects)
      if isTaken { signing.allowance.payBack(fact.source) }
    } catch {
      // This node validates facts when it receives them, so it never emitted this one.
      counters.droppedInvalid &+= 1
    }
  }

  /// Applies a verified SIGNED-ALIVE, and returns whether it was new.
  private mutating func apply(
    _ alive: AliveNews, _ id: UInt64, _ fact: SignedFact, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    // Another verified fact may have superseded this one.
    let isTrueStill = fact.publicKey.withUnsafeBytes { self.isNews(alive, id, key: $0, counters: &counters) }
    guard isTrueStill else { return false }
    let hadFailed = table.find(id).map { table[$0].hasFailed } ?? false
    let isTaken = onAlive(
      alive, from: fact.slot, isContents: fact.isContents, now: now, counters: &counters, into: &effects)
    guard isTaken, let place = table.find(id) else { return false }
    table.proofs.set(place, key: fact.publicKey, signature: fact.signature)
    if hadFailed, fact.isOwnWord {
      leads.introductions.add(PeerRecord(id: table[place].run, endpoint: table[place].endpoint))
    }
    return true
  }

  private mutating func apply(
    _ left: SignedLeft, _ id: UInt64, _ fact: SignedFact, now: Instant, into effects: inout Effects
  ) -> Bool {
    guard isAnnounced, let place = table.find(id), place != MemberTable.own, table.proofs.isBound(place),
      isNews(left, of: table[place]), fact.publicKey.elementsEqual(table.proofs.key(place))
    else { return false }
    table.proofs.set(place, key: fact.publicKey, signature: fact.signature)
    leave(place, incarnation: left.incarnation, from: fact.slot, now: now, into: &effects)
    return true
  }
}

// This node's own statement.
extension Membership {
  /// Marks this node's changed statement as waiting for its signature.
  mutating func awaitSignature() {
    table.proofs.unsign(MemberTable.own)
    signing.begin()
  }

  /// The statement to sign; nil without one.
  var factToSign: [UInt8]? {
    guard signing.isPending else { return nil }
    let own = table[MemberTable.own]
    let hasLeft = own.status == MemberStatus.left.rawValue
    return withUnsafeTemporaryAllocation(byteCount: AliveNews.lengthLimit, alignment: 1) { buffer in
      var writer = Writer(buffer)
      if hasLeft {
        SignedLeft(incarnation: own.incarnation, run: own.run).write(to: &writer)
      } else {
        table.writeFields(MemberTable.own, to: &writer)
      }
      return FactBytes.fact(
        hasLeft ? MessageKind.signedLeft : MessageKind.signedAlive, cluster: openKey, id: own.id,
        fields: writer.written(from: 0))
    }
  }

  /// Stores the signature of this node's statement, and announces the statement to all members.
  mutating func applySignature(
    _ signature: [UInt8], now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard signing.isPending, signature.count == SignedFact.signatureLength else { return }
    let waiting = signing.end()
    table.proofs.set(MemberTable.own, key: rules.identityKey, signature: signature)
    spread(MemberTable.own, from: nil, now: now)
    if hasLeft { sayGoodbye(counters: &counters, into: &effects) }
    for accuser in waiting where effects.datagrams.hasRoom {
      var writer = beginFrame(&effects)
      _ = writeNews(MemberTable.own, to: &writer, counters: &counters)
      finishFrame(
        &writer, to: accuser.endpoint, run: accuser.run, withNews: false, counters: &counters, into: &effects)
    }
  }
}
