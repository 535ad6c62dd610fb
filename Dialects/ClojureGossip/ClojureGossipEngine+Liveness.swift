// Keeping a cluster connected through restarts, in forms that originals accept.
//
// An original reads only the first and the last piece of a datagram (core.clj, `handle-message`). So peers of ours mark
// their heartbeats and subscriptions with a piece between, and recognize each other. An original gets no forwarded
// subscriptions: originals that hold each other pass every message around for ever (`handle-receive-gossip`).

import GrapevineCore

extension ClojureGossipEngine {
  /// Intervals without a datagram from any holder, after which a peer subscribes again. Chosen here: three may be lost.
  private static var isolationIntervals: UInt64 { 4 }
  /// Members that an isolated peer asks to hold it, and originals that a peer with a large view joins. Chosen here.
  private static var fewCount: Int { 3 }

  var checksLiveness: Bool { configuration.livenessInterval != nil }

  private var livenessInterval: Nanoseconds {
    max(100_000_000, min(configuration.livenessInterval ?? .zero, .seconds(3_600)).asNanoseconds)
  }

  private var isolationTime: Nanoseconds { Self.isolationIntervals * livenessInterval }

  /// The members of the view that a subscription may be forwarded to.
  var forwardTargets: [Endpoint] { checksLiveness ? partialView.filter { isOurs($0) } : partialView }

  /// The members that a contact forwards a subscription to: originals only when no node of ours could hold it.
  func targets(for subscriber: Endpoint) -> [Endpoint] {
    let isFull = view.count >= configuration.viewLimit && !holds(subscriber)
    return isFull && forwardTargets.isEmpty ? partialView : forwardTargets
  }

  /// Whether fewer than c+1 members of the view were heard lately. SCAMP's views have at least as many.
  func lacksMembers(now: Instant) -> Bool {
    guard checksLiveness, view.count < configuration.viewLimit / 2 else { return false }
    return view.count { isAlive($0.endpoint, now: now) } <= configuration.copies
  }

  private func isAlive(_ endpoint: Endpoint, now: Instant) -> Bool {
    peers[endpoint]?.holdsAt.map { now.since($0) < isolationTime } ?? false
  }

  /// Schedules the first check.
  mutating func beginLiveness(now: Instant) {
    (livenessAt, heldAt) = (checksLiveness ? now + livenessInterval : .never, now)
  }

  /// Shows the view and the contacts that this peer runs, and subscribes again if nobody holds it.
  mutating func checkLiveness(now: Instant) {
    livenessAt = now + livenessInterval
    let absentContacts = lacksMembers(now: now) ? contacts.filter { !holds($0) } : []
    for peer in forwardTargets + absentContacts { sendHeartbeat(to: peer, isPeriodic: true) }
    for original in joinedOriginals { send(.replace(address), to: original) }
    if now.since(heldAt) >= isolationTime { resubscribe(now: now) }
  }

  private mutating func resubscribe(now: Instant) {
    heldAt = now
    let members = forwardTargets.shuffled(using: &generator).prefix(Self.fewCount)
    for member in members { send(.forward(address), notes: ownTerms.notes, to: member) }
    if let member = members.first { subscribe(at: member, now: now) }
  }

  mutating func sendHeartbeat(to peer: Endpoint, isPeriodic: Bool = false) {
    var terms = checksLiveness ? ownTerms : SubscriptionTerms()
    terms.isPeriodic = isPeriodic
    send(.heartbeat, notes: terms.notes, to: peer)
  }

  /// The originals whose views this peer joins, so that they still reach the cluster when their contact fails.
  private var joinedOriginals: ArraySlice<Endpoint> {
    let isSmall = view.count <= configuration.copies + 1
    return partialView.filter { !isOurs($0) }.prefix(isSmall ? view.count : Self.fewCount)
  }

  /// Joins the view of an original. After `replace` by itself it holds the sender exactly once, whether or not it did
  /// before (core.clj, `handle-receive-replace`).
  mutating func joinView(of original: Endpoint) {
    if checksLiveness, joinedOriginals.contains(original) { send(.replace(address), to: original) }
  }

  /// Takes a holder into a view that lacks members. A restarted peer finds its former neighbours this way.
  mutating func holdInReturn(_ holder: Endpoint, _ terms: SubscriptionTerms, now: Instant) {
    guard !holds(holder), peers[holder]?.hasLeft == false, lacksMembers(now: now) else { return }
    _ = keep(holder, until: terms.end(now: now), from: holder)
  }

  /// Sends a newcomer of ours up to c+1 members of the view, so that it does not depend on its contact alone.
  mutating func shareView(with newcomer: Endpoint, now: Instant) {
    guard checksLiveness, isOurs(newcomer) else { return }
    let members = partialView.filter { $0 != newcomer }.shuffled(using: &generator)
    let alive = members.filter { isAlive($0, now: now) }
    // Originals are silent while there are no messages.
    let silent = members.filter { !isOurs($0) && !isAlive($0, now: now) }
    for member in (alive + silent).prefix(max(0, configuration.copies) + 1) {
      let terms = SubscriptionTerms(isOurs: isOurs(member), isShared: true)
      send(.forward(member), notes: terms.notes, to: newcomer)
    }
  }

  /// Notes that a peer runs, and its kind if that is known.
  mutating func recognize(_ peer: Endpoint, isOurs: Bool?, now: Instant) {
    guard checksLiveness, peer != address else { return }
    peers.update(peer, now: now) { ($0.isOurs, $0.hasLeft) = (isOurs ?? $0.isOurs, false) }
  }
}
