// Keeping links alive, and finding out when one is dead.
//
// HyParView learns of a dead neighbour from a broken TCP connection (DSN 2007 §4.2); a datagram link has none.
// A node asks its neighbours in turn whether they live, and only where nothing was heard for a while. The answer shows
// both ends that the other one lives. A dead member is so missed by one of its neighbours within a second or two,
// however many it has, and that one notifies the others.
//
// Where an answer is missing, more probes follow: at intervals of the measured round trip with its deviation, and as
// many as the measured loss makes necessary. A lossy neighbour is not declared dead.

extension Links {
  /// Continues handshakes, and drops links when the other end is down.
  mutating func advance(now: Instant, counters: inout Counters, into effects: inout Effects) {
    if now >= watchAt { watchNext(now: now) }
    for slot in timed {
      if now >= deadline(of: slot) {
        if links[slot].phase == .up {
          watch(slot, now: now, counters: &counters, into: &effects)
        } else {
          attempt(slot, now: now, counters: &counters, into: &effects)
        }
      }
      if deadline(of: slot) == .never { awaiting.remove(slot) }
    }
  }

  /// Returns when a handshake or a link needs attention.
  @inline(__always)
  private func deadline(of slot: Int) -> Instant {
    switch links[slot].phase {
    case .free: .never
    case .greeting, .connecting: links[slot].handshake.nextAttempt
    case .up:
      min(
        links[slot].reportDeadline(delay: acknowledgeDelay), min(links[slot].probes.nextAt, timeout(of: slot))
      )
    }
  }

  /// Returns when a link whose probes stay unanswered is dropped at the latest.
  @inline(__always)
  private func timeout(of slot: Int) -> Instant {
    links[slot].probes.count > 0 ? links[slot].probes.firstAt + linkTimeout : .never
  }

  /// Handshakes, and links on which an answer may be missing: others have nothing to do.
  private var timed: SlotSet { links.occupied - up | awaiting & links.occupied }

  private mutating func watch(
    _ slot: Int, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if links[slot].isGone(now: now) || now >= timeout(of: slot) {
      drop(slot, because: .timedOut, now: now, counters: &counters, into: &effects)
      return
    }
    if now >= links[slot].probes.nextAt { links[slot].probes.isPending = true }
    if now >= links[slot].reportDeadline(delay: acknowledgeDelay) { links[slot].didTimeOut(now: now) }
  }

  /// The earliest time at which `advance` has work.
  var nextDeadline: Instant {
    var first = min(watchAt, parting.checkAt)
    for slot in timed { first = min(first, deadline(of: slot)) }
    return first
  }

  /// The time between two checks of all neighbours. Chosen here: longer than the probes of one.
  static var checkPause: Nanoseconds { 2_000_000_000 }

  /// Neighbours of which one is asked in each turn, if there are more. Chosen here: middleboxes forget flows that are
  /// silent for 30 s (RFC 9000 §10.1.2).
  private static var neighboursPerTurn: Int { 10 }

  /// Asks the neighbour that was not heard for the longest time whether it lives; several where there are many.
  private mutating func watchNext(now: Instant) {
    // In a mesh, these turns replace all probes of the failure detector. They come a little sooner, and at a steady pace.
    let isMesh: Bool = configuration.formsMesh && up.count > configuration.viewTarget
    let turn: Nanoseconds = isMesh ? keepalive / 5 * 6 : Self.turn(keepalive: keepalive, links: up.count)
    watchAt = up.isEmpty ? .never : now + jittered(turn)
    var asked: SlotSet = []
    for _ in 0..<(up.count + Self.neighboursPerTurn - 1) / Self.neighboursPerTurn {
      guard var slot = generator.slot(of: up - asked) else { return }
      for other in up - asked where links[other].lastHeard < links[slot].lastHeard { slot = other }
      let due = links[slot].lastHeard + keepalive
      guard due <= now else {
        if asked.isEmpty || !isMesh { watchAt = min(watchAt, due) }
        return
      }
      links[slot].suspect(now: now)
      asked.insert(slot)
    }
  }

  /// The time between two turns, by the number of links: where there are several, others ask this node's neighbours too.
  static func turn(keepalive: Nanoseconds, links: Int) -> Nanoseconds {
    links > 2 ? keepalive &+ keepalive / 2 : keepalive
  }

  /// Probes every neighbour that was not heard of for a while: somebody needs the slot of one that is dead.
  /// Once in a while only, or idle neighbours would be probed without end.
  ///
  /// - Returns: Whether any has yet to answer.
  mutating func checkNeighbours(now: Instant) -> Bool {
    var isAnySilent = false
    let isDue = now >= nextCheck
    if isDue { nextCheck = now + checkPace.next() }
    for slot in up {
      guard links[slot].probes.count > 0 || isDue && now >= links[slot].lastHeard + keepalive / 4 else {
        continue
      }
      links[slot].suspect(now: now)
      isAnySilent = true
    }
    return isAnySilent
  }

  /// Ends every handshake and every link, and notifies the neighbours.
  mutating func shut(now: Instant, counters: inout Counters, into effects: inout Effects) {
    isOpen = false
    for slot in 0..<links.count {
      if links[slot].phase == .up {
        close(slot, now: now, counters: &counters, into: &effects)
      } else {
        links.free(slot)
      }
    }
  }

  /// Sends DISCONNECT, with members it may turn to, and frees the slot.
  ///
  /// - Parameter lastWord: Written before that into the same datagram, so that no other of ours arrives between
  ///   the two.
  mutating func close(
    _ slot: Int, now: Instant, counters: inout Counters, into effects: inout Effects,
    after lastWord: (inout Writer) -> Void = { _ in }
  ) {
    let endpoint = links[slot].endpoint
    send(on: slot, now: now, counters: &counters, into: &effects) { links, writer in
      lastWord(&writer)
      writer.write(MessageKind.disconnect)
      links.writeSample(excluding: endpoint, to: &writer)
    }
    drop(slot, because: .closedHere, now: now, counters: &counters, into: &effects)
  }

  /// Sends one message on a link at once, in a datagram of its own: messages of overlays are rare and short.
  ///
  /// It is not sent again when it is lost or when the driver's buffer is full.
  ///
  /// - Parameter destination: The other end's address, if it is not that of the link.
  mutating func send(
    on slot: Int, to destination: Endpoint? = nil, now: Instant, counters: inout Counters,
    into effects: inout Effects,
    _ body: (inout Links, inout Writer) -> Void
  ) {
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return
    }
    var writer = Writer(effects.datagrams.nextDatagram())
    Frame.begin(Frame.link, in: &writer)
    writer.write(links[slot].sent.nextNumber)
    body(&self, &writer)
    Frame.finish(&writer, key: links[slot].sendKey)
    effects.datagrams.commit(length: writer.count, to: destination ?? links[slot].endpoint)
    links[slot].didSendSilent(length: writer.count)
    links[slot].bytesUncounted &+= UInt32(truncatingIfNeeded: writer.count + SendingRules.headers)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
  }
}
