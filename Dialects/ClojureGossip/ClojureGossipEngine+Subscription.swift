// Subscriptions, by the rules of SCAMP (Ganesh, Kermarrec, Massoulié, IEEE Trans. Computers 52(2), 2003), as far
// as the wire has words for them.

import GrapevineCore
import GrapevineDialect

/// The terms of a subscription between peers of ours, in pieces that originals ignore: `l60`, held for 60 s; `r`,
/// held before; `w8`, to walk 8 steps; `g` or `o`, the subscriber is ours or an original; `v`, a member of the sender's
/// view and no subscriber; `p`, a heartbeat that answers nothing.
struct SubscriptionTerms: Equatable {
  var lease: UInt64 = 0
  var isRenewal = false
  var steps = 0
  /// Whether the subscriber is a peer of ours; nil when that is unknown.
  var isOurs: Bool?
  var isShared = false
  var isPeriodic = false

  /// The longest lease, in seconds, and walk. Chosen here.
  static let leaseLimit: UInt32 = 65_535
  static let stepLimit: UInt32 = 64

  init(
    lease: UInt64 = 0, isRenewal: Bool = false, steps: Int = 0, isOurs: Bool? = nil, isShared: Bool = false
  ) {
    (self.lease, self.isRenewal, self.steps) = (lease, isRenewal, steps)
    (self.isOurs, self.isShared) = (isOurs, isShared)
  }

  /// Reads pieces; unknown ones are ignored.
  init(_ notes: [[UInt8]]) {
    for note in notes {
      let number = UInt32(digits: note.dropFirst(), limit: Self.leaseLimit)
      switch (note.first, number) {
      case (UInt8(ascii: "l"), let number?): lease = UInt64(number)
      case (UInt8(ascii: "w"), let number?): steps = Int(min(number, Self.stepLimit))
      case (UInt8(ascii: "r"), nil) where note.count == 1: isRenewal = true
      case (UInt8(ascii: "g"), nil) where note.count == 1: isOurs = true
      case (UInt8(ascii: "o"), nil) where note.count == 1: isOurs = false
      case (UInt8(ascii: "v"), nil) where note.count == 1: isShared = true
      case (UInt8(ascii: "p"), nil) where note.count == 1: isPeriodic = true
      default: break
      }
    }
  }

  var notes: [String] {
    let pieces = [
      (steps > 0, "w\(steps)"), (lease > 0, "l\(lease)"), (isRenewal, "r"), (isOurs == true, "g"),
      (isOurs == false, "o"), (isShared, "v"), (isPeriodic, "p"),
    ]
    return pieces.filter(\.0).map(\.1)
  }

  func end(now: Instant) -> Instant { lease == 0 ? .never : now + lease * 1_000_000_000 }
}

// The subscriber's side.
extension ClojureGossipEngine {
  var ownTerms: SubscriptionTerms {
    let seconds = (configuration.lease?.asNanoseconds ?? 0) / 1_000_000_000
    return SubscriptionTerms(
      lease: min(seconds, UInt64(SubscriptionTerms.leaseLimit)), isOurs: checksLiveness ? true : nil)
  }

  /// Subscribes at a peer, which this one holds from then on.
  mutating func subscribe(at contact: Endpoint, isRenewal: Bool = false, now: Instant) {
    var terms = ownTerms
    terms.isRenewal = isRenewal
    send(.initial, notes: terms.notes, to: contact)
    if !holds(contact), view.count < configuration.viewLimit {
      view.append(
        Arc(endpoint: contact, until: .never, introducer: address, hasShown: hasShown(contact)))
    }
    // Before its end and not all at once: between 70 and 80 %.
    let span = terms.lease * 1_000_000_000
    renewAt = span == 0 ? .never : now + (span / 10 * 7 + UInt64(generator.below(Int(span / 10) + 1)))
  }

  mutating func tryContact(now: Instant) {
    contactAt = .never
    guard !contacts.isEmpty, contactAttempts < configuration.contactAttempts else { return }
    subscribe(at: contacts[contactAttempts % contacts.count], now: now)
    contactAt = now + configuration.contactPatience.asNanoseconds << UInt64(min(contactAttempts, 8))
    holdAt = now + Self.showingTime
    contactAttempts += 1
  }

  /// The time in which a peer of ours shows that it holds a newcomer. Chosen here: a round trip round the world.
  private static var showingTime: Nanoseconds { 300_000_000 }

  /// Asks a contact to hold this peer itself, as it would hold a subscriber that another peer tells it of: an original
  /// that knows nobody tells nobody of a newcomer, and sends it nothing.
  private mutating func askToBeHeld() {
    holdAt = .never
    guard contactAttempts > 0, !contacts.isEmpty else { return }
    send(.forward(address), notes: ownTerms.notes, to: contacts[(contactAttempts - 1) % contacts.count])
  }

  /// Does the work that is due.
  mutating func keepUp(now: Instant) {
    if holdAt <= now { askToBeHeld() }
    if contactAt <= now { tryContact(now: now) }
    view.removeAll { $0.until <= now }
    if livenessAt <= now { checkLiveness(now: now) }
    if heartbeatAt <= now {
      heartbeatAt = now + max(1_000_000, configuration.heartbeatInterval.asNanoseconds)
      for arc in view { sendHeartbeat(to: arc.endpoint, isPeriodic: checksLiveness) }
    }
    if checkAt <= now {
      checkAt = now + max(1_000_000, configuration.checkInterval.asNanoseconds)
      beatsLeft -= 1
      if beatsLeft <= 0 {
        // The original goes on with one, and subscribes again at every check.
        beatsLeft = Self.firstBeats
        let candidates = partialView + contacts.filter { !holds($0) }
        if !candidates.isEmpty { subscribe(at: candidates[generator.below(candidates.count)], now: now) }
      }
    }
    if min(renewAt, confirmAt) <= now { renew(now: now) }
  }

  /// Subscribes again before the lease ends, and at another peer each time until a heartbeat comes. Peers with a
  /// lease of their own that goes on are asked first: they were alive lately.
  private mutating func renew(now: Instant) {
    renewals = renewAt <= now ? 1 : renewals + 1
    (renewAt, confirmAt) = (.never, .never)
    let known = partialView.filter { isOurs($0) }
    let leased = view.filter { $0.until != .never && isOurs($0.endpoint) }.map(\.endpoint)
    let candidates = leased.isEmpty ? known : leased
    guard !candidates.isEmpty else {
      renewAt = now + max(1_000_000_000, (configuration.lease?.asNanoseconds ?? 0) / 10)
      return
    }
    subscribe(at: candidates[generator.below(candidates.count)], isRenewal: true, now: now)
    if renewals < configuration.contactAttempts {
      confirmAt = now + min(configuration.contactPatience.asNanoseconds, 2_000_000_000)
    }
  }

  /// Tells the holders of this peer what to do without it (§2.3 of the paper). When there are c+1 holders or fewer,
  /// the paper has all of them drop it. The original has all of them take a surrogate, which keeps small groups
  /// together, and so do we.
  mutating func unsubscribe(now: Instant) {
    let holders = inView(now: now)
    let drops = configuration.copies + 1
    let replaced = holders.count > drops ? holders.count - drops : holders.count
    for (index, holder) in holders.enumerated() {
      let surrogates = surrogates(for: holder)
      if index < replaced, !surrogates.isEmpty {
        send(.replace(surrogates[index % surrogates.count]), to: holder)
      } else {
        send(.remove, to: holder)
      }
    }
    // The wire has no keep notice, so there may be unknown holders. A Remove does nothing to other peers.
    for arc in view where !holders.contains(arc.endpoint) { send(.remove, to: arc.endpoint) }
  }

  /// The members that may replace this peer in a holder's view. An original gets another original only as a last resort.
  private func surrogates(for holder: Endpoint) -> [Endpoint] {
    let preferred = isOurs(holder) ? [] : forwardTargets
    return preferred.isEmpty ? partialView.filter { $0 != holder } : preferred.filter { $0 != holder }
  }
}

// The side of contacts and keepers.
extension ClojureGossipEngine {
  /// Initial: treats the subscription, or sends it on a walk among peers of ours.
  mutating func onInitial(of subscriber: Endpoint, _ terms: SubscriptionTerms, now: Instant) {
    let steps = isOurs(subscriber) ? min(configuration.walkLength, Int(SubscriptionTerms.stepLimit)) : 0
    var terms = terms
    terms.steps = steps
    if checksLiveness { terms.isOurs = isOurs(subscriber) }
    walk(subscriber, terms, except: subscriber, now: now)
    holdInReturn(subscriber, terms, now: now)
  }

  /// Leads a subscription to its contact, which may be this peer.
  private mutating func walk(
    _ subscriber: Endpoint, _ terms: SubscriptionTerms, except source: Endpoint, now: Instant
  ) {
    let next = partialView.filter { isOurs($0) && $0 != subscriber && $0 != source }
    guard terms.steps > 0, !next.isEmpty else { return treat(subscriber, terms, now: now) }
    send(.forward(subscriber), notes: terms.notes, to: next[generator.below(next.count)])
  }

  /// Treats a subscription as its contact: a copy to each member of the view, and of a newcomer's c more (§2.1).
  /// With an empty view the contact takes the newcomer itself: two peers would hear each other one way only.
  private mutating func treat(_ subscriber: Endpoint, _ terms: SubscriptionTerms, now: Instant) {
    let interval = configuration.subscriptionInterval.asNanoseconds
    let isNew = peers.update(subscriber, now: now) { peer in
      if let last = peer.subscribedAt, now.since(last) < interval { return false }
      peer.subscribedAt = now
      return true
    }
    // A repeated subscription means that the subscriber takes itself for isolated.
    if !isNew || holds(subscriber) { sendHeartbeat(to: subscriber) }
    guard isNew, subscriber != address,
      subscriptions.pay(rate: configuration.subscriptionRate, now: now)
    else {
      counters.droppedExcess &+= 1
      return
    }
    var terms = terms
    terms.steps = 0
    // Renewals of our peers must not gather in the views of originals, which forget no member.
    let others = targets(for: subscriber).filter { $0 != subscriber && (!terms.isRenewal || isOurs($0)) }
    if !terms.isRenewal { shareView(with: subscriber, now: now) }
    guard !others.isEmpty else {
      _ = keep(subscriber, until: terms.end(now: now), from: subscriber)
      return
    }
    // When copies could only go to peers that never showed themselves, the subscription might be lost.
    if !terms.isRenewal, view.count >= configuration.viewLimit {
      _ = keep(subscriber, until: terms.end(now: now), from: subscriber)
    }
    for other in others { send(.forward(subscriber), notes: terms.notes, to: other) }
    guard !terms.isRenewal else { return }
    for _ in 0..<min(64, max(0, configuration.copies)) {
      send(.forward(subscriber), notes: terms.notes, to: others[generator.below(others.count)])
    }
  }

  /// Forward: keeps the subscriber with probability 1/(1+v), or passes the copy on (§2.1).
  mutating func onForward(
    of subscriber: Endpoint, _ terms: SubscriptionTerms, from source: Endpoint, now: Instant
  ) {
    recognize(subscriber, isOurs: terms.isOurs, now: now)
    if terms.isShared {
      if lacksMembers(now: now) { _ = keep(subscriber, until: .never, from: source) }
      return
    }
    // An original that subscribes has been restarted, and its view is empty.
    if holds(subscriber) { joinView(of: subscriber) }
    if terms.steps > 0 {
      // A walk, as it was before this step.
      var onward = terms
      onward.steps -= 1
      return walk(subscriber, onward, except: source, now: now)
    }
    if subscriber == source, holds(subscriber) || keep(subscriber, until: terms.end(now: now), from: source) {
      // It asks whether it is held.
      return sendHeartbeat(to: subscriber)
    }
    if terms.lease > 0, let index = view.firstIndex(where: { $0.endpoint == subscriber }) {
      // Already held. The subscription extends that.
      if view[index].until != .never { view[index].until = max(view[index].until, terms.end(now: now)) }
      guard !terms.isRenewal else { return sendHeartbeat(to: subscriber) }
    }
    let isKept =
      (lacksMembers(now: now) || generator.chance(1 / Double(1 + view.count)))
      && keep(subscriber, until: terms.end(now: now), from: source)
    if !isKept { passOn(subscriber, terms, except: source, now: now) }
  }

  /// Takes a subscriber into the view, and shows that with a heartbeat. Without a free place, a peer that has shown
  /// itself replaces one that never did.
  ///
  /// - Returns: False when it is this peer, is held already, there is no room, or `source` has brought too many that
  ///   never showed themselves.
  mutating func keep(
    _ subscriber: Endpoint, until: Instant, from source: Endpoint, isFirst: Bool = false
  ) -> Bool {
    guard subscriber != address, !holds(subscriber) else { return false }
    let isShown = hasShown(subscriber)
    if !isShown {
      let silent = view.count { !$0.hasShown && $0.introducer.low == source.low }
      guard silent < max(1, configuration.introductionLimit) else { return false }
    }
    if view.count >= configuration.viewLimit {
      let silent = view.firstIndex { !$0.hasShown && !contacts.contains($0.endpoint) }
      guard isShown, let index = silent else { return false }
      view.remove(at: index)
    }
    view.insert(
      Arc(endpoint: subscriber, until: until, introducer: source, hasShown: isShown),
      at: isFirst ? 0 : view.count)
    sendHeartbeat(to: subscriber)
    joinView(of: subscriber)
    return true
  }

  /// Sends a copy to another member of the view; drops one that comes by too often, since copies would circulate for
  /// ever in a group where all hold the subscriber.
  mutating func passOn(
    _ subscriber: Endpoint, _ terms: SubscriptionTerms, except source: Endpoint, now: Instant
  ) {
    let (limit, interval) = (configuration.sightingLimit, configuration.subscriptionInterval.asNanoseconds)
    let mayPass = peers.update(subscriber, now: now) { peer in
      if now.since(peer.sightedAt) >= interval { (peer.sightings, peer.sightedAt) = (0, now) }
      peer.sightings += 1
      return peer.sightings <= limit
    }
    guard mayPass else { return }
    let others = forwardTargets.filter { $0 != subscriber && (!terms.isRenewal || isOurs($0)) }
    let onward = others.filter { $0 != source }
    // An original that has this peer already would take it once more.
    let candidates = onward.isEmpty && subscriber != address ? others : onward
    guard subscriber != address || !candidates.isEmpty else { return }
    guard !candidates.isEmpty else {
      _ = keep(subscriber, until: terms.end(now: now), from: source)
      return
    }
    send(.forward(subscriber), notes: terms.notes, to: candidates[generator.below(candidates.count)])
  }
}
