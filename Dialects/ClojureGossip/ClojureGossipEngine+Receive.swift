// Arriving datagrams.

import GrapevineCore
import GrapevineDialect

extension ClojureGossipEngine {
  /// Takes one datagram; answers wait for `advance`.
  public mutating func receive(
    _ datagram: UnsafeRawBufferPointer, from source: Endpoint, now: Instant,
    into effects: inout DialectEffects
  ) {
    counters.datagramsReceived &+= 1
    guard datagram.count <= ClojureDatagram.lengthLimit else {
      counters.droppedOversized &+= 1
      return
    }
    let received: ClojureDatagram
    do throws(ClojureWireError) {
      received = try ClojureDatagram(reading: datagram)
    } catch {
      counters.droppedMalformed &+= 1
      return
    }
    guard lifecycle == .connected, source != address, source.isUsable, source.ipv4 != nil else {
      counters.droppedUnexpected &+= 1
      return
    }
    if case .gossip(let text) = received.message {
      return onGossip(text, from: source, now: now, into: &effects)
    }
    guard peers.pay(source, now: now) else {
      counters.droppedExcess &+= 1
      return
    }
    if received.message == .initial || received.message == .heartbeat {
      recognize(source, isOurs: SubscriptionTerms(received.notes).isOurs == true, now: now)
    }
    let terms = SubscriptionTerms(isOurs(source) ? received.notes : [])
    switch received.message {
    case .initial:
      noteHolder(source, now: now)
      onInitial(of: source, terms, now: now)
    case .forward(let subscriber):
      // Copies go to members of views: nobody else has a say about ours.
      guard holds(source) || hasShown(source) || contacts.contains(source) || isOurs(source) else {
        counters.droppedUnexpected &+= 1
        return
      }
      noteHolder(source, now: now)
      onForward(of: subscriber, terms, from: source, now: now)
    case .heartbeat: onHeartbeat(terms, from: source, now: now)
    case .remove: part(from: source, now: now)
    case .replace(source) where checksLiveness:
      // A peer of ours takes this one for an original.
      noteHolder(source, now: now)
      if !keep(source, until: .never, from: source), holds(source) {
        sendHeartbeat(to: source, isPeriodic: true)
      }
    case .replace(let surrogate): onReplace(by: surrogate, from: source, now: now)
    case .gossip: break
    }
  }

  private mutating func onHeartbeat(_ terms: SubscriptionTerms, from source: Endpoint, now: Instant) {
    noteHolder(source, now: now)
    if !terms.isPeriodic { confirmAt = .never }
    if !terms.isPeriodic, asked.contains(source) { unconfirmedTexts.removeAll() }
    if terms.lease > 0, let index = view.firstIndex(where: { $0.endpoint == source }) {
      view[index].until = terms.end(now: now)
    }
    holdInReturn(source, terms, now: now)
    answerHeartbeat(of: source, now: now)
  }

  /// A message: delivered and passed on when its text is new, and never otherwise, which is where storms end.
  private mutating func onGossip(
    _ text: [UInt8], from source: Endpoint, now: Instant, into effects: inout DialectEffects
  ) {
    guard !texts.contains(text, now: now) else {
      texts.insert(text, now: now)
      counters.duplicates &+= 1
      unconfirmedTexts.remove(text)
      if peers[source] != nil { noteHolder(source, now: now) }
      holdInReturn(source, SubscriptionTerms(), now: now)
      return
    }
    guard effects.deliveries.hasRoom(for: text.count), peers.pay(source, now: now) else {
      counters.droppedExcess &+= 1
      return
    }
    noteHolder(source, now: now)
    texts.insert(text, now: now)
    let isDelivered = text.withUnsafeBytes {
      effects.deliveries.append(
        origin: UnsafeRawBufferPointer(start: nil, count: 0), sequence: 0, payload: $0)
    }
    if isDelivered { counters.deliveries &+= 1 }
    for arc in view where arc.endpoint != source { send(.gossip(text), to: arc.endpoint) }
    holdInReturn(source, SubscriptionTerms(), now: now)
  }

  /// Notes that a peer has this one in its view: only holders send such messages.
  private mutating func noteHolder(_ source: Endpoint, now: Instant) {
    peers.update(source, now: now) { $0.holdsAt = now }
    if let index = view.firstIndex(where: { $0.endpoint == source }) { view[index].hasShown = true }
    (beatsLeft, contactAt, holdAt, heldAt) = (Self.beats, .never, .never, now)
  }

  /// Answers heartbeats that come more often than ours: they are an original's with a shorter interval. Without answers
  /// as frequent it takes itself for isolated, and subscribes again and again.
  private mutating func answerHeartbeat(of source: Endpoint, now: Instant) {
    let pause = configuration.heartbeatInterval.asNanoseconds / 2
    let isFast = peers.update(source, now: now) { peer in
      defer { peer.beatAt = now }
      guard let last = peer.beatAt, now.since(last) < pause else {
        peer.fastBeats = 0
        return false
      }
      // One may also show that a subscriber was taken. And two that answer each other would not end.
      peer.fastBeats += 1
      return peer.fastBeats > 1 && (peer.answeredAt.map { now.since($0) >= Self.answerPause } ?? true)
    }
    guard isFast, !isOurs(source), holds(source) || keep(source, until: .never, from: source) else { return }
    peers.update(source, now: now) { $0.answeredAt = now }
    sendHeartbeat(to: source)
  }

  /// The least time between two such answers to one peer. Chosen here: longer than a round trip.
  private static var answerPause: Nanoseconds { 500_000_000 }

  /// Remove: the sender leaves.
  private mutating func part(from source: Endpoint, now: Instant) {
    view.removeAll { $0.endpoint == source }
    if peers[source] != nil { peers.update(source, now: now) { ($0.holdsAt, $0.hasLeft) = (nil, true) } }
  }

  /// Replace: the sender leaves, and has a say about its own place only. A surrogate that cannot have it is passed
  /// on like a subscription.
  private mutating func onReplace(by surrogate: Endpoint, from source: Endpoint, now: Instant) {
    let wasHeld = holds(source)
    part(from: source, now: now)
    guard wasHeld else {
      counters.droppedUnexpected &+= 1
      return
    }
    if !keep(surrogate, until: .never, from: source, isFirst: true) {
      passOn(surrogate, SubscriptionTerms(), except: source, now: now)
    }
  }
}
