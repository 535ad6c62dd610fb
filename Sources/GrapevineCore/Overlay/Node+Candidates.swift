// Members that may become neighbours, out of the list of members. A node that keeps a list needs few shuffles.

extension Node {
  /// The time between two draws from the list, and the members drawn at once. Chosen here: reserves are full within
  /// seconds.
  private static var candidatePause: Nanoseconds { 1_000_000_000 }
  private static var candidatesAtOnce: Int { 4 }

  /// Remembers some living members as candidates.
  @inline(__always)
  mutating func learnCandidates(now: Instant) {
    guard links.isOpen, now >= links.nextCandidates, membership.isAnnounced else { return }
    learnSomeCandidates(now: now)
  }

  private mutating func learnSomeCandidates(now: Instant) {
    links.nextCandidates = now + Self.candidatePause
    links.isListComplete = membership.sync.readiness.isReached
    noteMembersAtContacts()
    beginSeedSearch(now: now)
    if membership.table.goneCount > 0 { forgetDeparted() }
    for _ in 0..<Self.candidatesAtOnce {
      guard let place = membership.table.random(using: &links.generator, alive: true) else { return }
      let entry = membership.table[place]
      guard let own = membership.own.address, entry.endpoint.isOfUse(to: own) else { continue }
      links.learn(PeerRecord(id: entry.run, endpoint: entry.endpoint), now: now)
    }
  }

  /// Removes candidates that have said goodbye. Each would else be retried for hours, and short-lived senders are many.
  private mutating func forgetDeparted() {
    while let peer = links.lost.pick(now: .never, using: &links.generator), hasLeft(peer) {
      links.lost.remove(peer.endpoint)
    }
    while let peer = links.passive.pick(now: .never, using: &links.generator), hasLeft(peer) {
      links.passive.remove(peer.endpoint)
    }
  }

  private func hasLeft(_ peer: Peer) -> Bool {
    let place = membership.table.place(ofAnyRun: peer.id)
    return place.map { membership.table[$0].status == MemberStatus.left.rawValue } ?? false
  }
}
