// FORWARDJOIN and SHUFFLE: random walks over the active views.

extension HyParView {
  mutating func onMessage(
    _ kind: UInt8, from slot: Int, _ cursor: inout Cursor, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    switch kind {
    case MessageKind.forwardJoin:
      let walk = try ForwardJoin(from: &cursor)
      guard links[slot].payWalk(now: now) else {
        counters.droppedExcess &+= 1
        return
      }
      onForwardJoin(walk, from: slot, links: &links, now: now, counters: &counters, into: &effects)
    case MessageKind.shuffle:
      try onShuffle(from: slot, &cursor, links: &links, now: now, counters: &counters, into: &effects)
    case MessageKind.detour:
      links.onDetour(try Detour(from: &cursor), from: slot, now: now, counters: &counters, into: &effects)
    default:
      throw .unknownKind
    }
  }

  mutating func onShuffleReply(
    _ cursor: inout Cursor, _ links: inout Links, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    let reply = try ShuffleReply(from: &cursor)
    guard reply.nonce == shuffleNonce, shuffleNonce != 0 else {
      counters.droppedUnproven &+= 1
      return
    }
    shuffleNonce = 0
    try links.readSample(from: &cursor, now: now)
    nextConnect = min(nextConnect, now + searchPause)
  }

  /// A newcomer passes by: it stays where its walk ends, and is remembered `passiveWalk` hops before that
  /// (DSN 2007 §4.2.1, Algorithm 1).
  private mutating func onForwardJoin(
    _ walk: ForwardJoin, from slot: Int, links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let newcomer = walk.newcomer
    guard newcomer.id != links.identity, newcomer.endpoint.isUsable else { return }
    let ttl = min(walk.ttl, activeWalk)
    if ttl == 0 || links.neighbourCount <= 1 {
      adopt(walk, links: &links, now: now)
      return
    }
    if ttl == passiveWalk { links.learn(newcomer, now: now) }
    let isNeighbour = links.slot(of: newcomer.endpoint)
    let excluded = SlotSet(slot) | (isNeighbour.map { SlotSet($0) } ?? [])
    guard let next = links.randomNeighbour(except: excluded) else {
      adopt(walk, links: &links, now: now)
      return
    }
    let onward = ForwardJoin(ttl: ttl - 1, newcomer: newcomer, isRescue: walk.isRescue)
    links.send(on: next, now: now, counters: &counters, into: &effects) { onward.write(to: &$1) }
  }

  /// Becomes a newcomer's neighbour; a full view drops another when the newcomer accepts, but not too
  /// often.
  private mutating func adopt(_ walk: ForwardJoin, links: inout Links, now: Instant) {
    let newcomer = walk.newcomer
    if viewed(links).count + links.pendingCount >= links.viewLimit {
      guard now >= nextAdoption else {
        links.learn(newcomer, now: now)
        return
      }
    }
    // Walks can arrive in any number; they do not use the slots that lost neighbours are replaced with.
    guard links.adoptedCount < Self.adoptedLimit else {
      links.learn(newcomer, now: now)
      return
    }
    let slot = links.greet(newcomer.endpoint, peer: newcomer.id, need: walk.isRescue ? .high : .low, now: now)
    if let slot { links[slot].handshake.isAdopted = true }
  }

  /// Sends a sample of both views on a walk (DSN 2007 §4.4).
  mutating func shuffle(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if links.listedCount > 1 { shufflePace.rest() }
    let pause = shufflePace.next()
    nextShuffle = now + links.jittered(links.neighbourCount < target ? pause / 4 : pause)
    guard let slot = links.randomNeighbour() else { return }
    shuffleNonce = links.nextNonce() | 1
    let head = Shuffle(
      hops: 0, ttl: activeWalk, nonce: shuffleNonce, origin: PeerRecord(id: links.identity, endpoint: .zero))
    let (active, all) = (shuffleActive, shuffleActive + shufflePassive)
    let endpoint = links[slot].endpoint
    links.send(on: slot, now: now, counters: &counters, into: &effects) { links, writer in
      head.write(to: &writer)
      links.writeSample(neighbours: active, limit: all, excluding: endpoint, to: &writer)
    }
  }

  private mutating func onShuffle(
    from slot: Int, _ cursor: inout Cursor, links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    let sender = PeerRecord(id: links[slot].peer, endpoint: links[slot].endpoint)
    let start = cursor.offset - 1
    let shuffle = try Shuffle(sender: sender, from: &cursor)
    var ahead = cursor
    let count = try ahead.read(UInt8.self)
    guard count <= PeerRecord.countLimit else { throw .outOfRange }
    for _ in 0..<count { _ = try PeerRecord(from: &ahead) }
    guard links[slot].payWalk(now: now) else {
      counters.droppedExcess &+= 1
      cursor = ahead
      return
    }
    let ttl = min(shuffle.ttl, activeWalk)
    let next = ttl > 0 ? links.randomNeighbour(except: SlotSet(slot)) : nil
    guard let next else {
      // The member at the other end of a link has proven its address.
      let limit = shuffle.hops == 0 ? Int.max : ahead.offset - start
      if shuffle.hops == 0 || now >= nextAnswer {
        if shuffle.hops > 0 { nextAnswer = now + Self.answerPause }
        answer(
          shuffle, count: Int(count), limit: limit, links: &links, counters: &counters, into: &effects)
      }
      links.learn(shuffle.origin, now: now)
      try links.readSample(from: &cursor, now: now)
      nextConnect = min(nextConnect, now + searchPause)
      return
    }
    var onward = shuffle
    onward.hops = min(shuffle.hops + 1, Walk.hopsLimit)
    onward.ttl = ttl - 1
    let records = try cursor.readBytes(UInt64(ahead.offset - cursor.offset))
    links.send(on: next, now: now, counters: &counters, into: &effects) {
      onward.write(to: &$1)
      $1.write(records)
    }
  }

  /// Sends a shuffle's origin as many members as it sent.
  ///
  /// - Parameter limit: The length of the shuffle in bytes: the answer is no longer than that, unless the origin has
  ///   proven its address.
  private func answer(
    _ shuffle: Shuffle, count: Int, limit: Int, links: inout Links, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard shuffle.origin.endpoint.isUsable, shuffle.origin.id != links.identity, effects.datagrams.hasRoom
    else { return }
    let datagram = effects.datagrams.nextDatagram()
    var writer = Writer(
      UnsafeMutableRawBufferPointer(start: datagram.baseAddress, count: min(limit, datagram.count)))
    Frame.begin(Frame.open, in: &writer)
    ShuffleReply(nonce: shuffle.nonce, sender: links.identity).write(to: &writer)
    links.writeSample(neighbours: 0, limit: count, excluding: shuffle.origin.endpoint, to: &writer)
    Frame.finish(&writer, key: links.openKey)
    effects.datagrams.commit(length: writer.count, to: shuffle.origin.endpoint)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
  }
}
