// Finds the first member of a cluster soon after it restarts, however long it was down.
//
// That member has no seed of its own, so it waits only briefly for the others before it bootstraps an empty cluster. The overlay
// retries an absent seed too rarely for that. So a member whose seeds are all down also sends them a single HELLO at short intervals.

/// The timer and the latest HELLO of a search for absent seeds.
struct SeedSearch {
  /// When to send the next HELLO; `never` while a seed is alive.
  fileprivate(set) var deadline: Instant = .never
  fileprivate var nonce: UInt64?
  /// The index of the next seed to try.
  fileprivate var turn: Int = 0

  /// The time between two rounds in a small cluster.
  fileprivate static var interval: Nanoseconds { 1_000_000_000 }
  /// Clusters with more members stretch the interval, so that a seed receives about this many HELLOs in each.
  fileprivate static var searchers: Int { 8 }
  /// The addresses that are tried in one round: enough for a name with an IPv4 and an IPv6 address.
  fileprivate static var addressesAtOnce: Int { 2 }
}

extension Node {
  /// Starts the search if no seed is alive.
  mutating func beginSeedSearch(now: Instant) {
    if links.search.deadline == .never, areSeedsAbsent { scheduleSeedSearch(now: now) }
  }

  /// Sends the HELLOs that are due, or ends the search.
  mutating func searchSeeds(now: Instant, into effects: inout Effects) {
    guard areSeedsAbsent else {
      links.search = SeedSearch()
      return
    }
    // The nonce stays the same, so that a reply counts even if it takes longer than the interval.
    let hello = Hello(nonce: links.search.nonce ?? links.nextNonce(), sender: identity.value)
    links.search.nonce = hello.nonce
    let seeds: ArraySlice<Endpoint> = links.contacts.named
    for _ in 0..<min(seeds.count, SeedSearch.addressesAtOnce) {
      links.search.turn = (links.search.turn + 1) % seeds.count
      _ = links.sendOpen(to: seeds[links.search.turn], counters: &counters, into: &effects) {
        hello.write(to: &$0)
      }
    }
    scheduleSeedSearch(now: now)
  }

  /// Handles a reply to the search, and returns false for any other CHALLENGE. A process that has seeds of its own needs no help.
  mutating func didFindSeed(_ challenge: Challenge, at source: Endpoint, now: Instant) -> Bool {
    guard challenge.nonce == links.search.nonce else { return false }
    guard lifecycle == .connected, links.contacts.named.contains(source) else { return true }
    if membership.isListed(run: challenge.sender) {
      links.contacts.didAnswer(challenge.sender, at: source)
    } else if challenge.affiliation?.hasBootstrapped == true {
      if let slot = links.slot(of: source), links[slot].phase == .greeting {
        // Repeat that greeting at once. A new one would discard the reply, which on a slow path is still under way.
        links[slot].handshake.attempts.reset()
        links[slot].handshake.nextAttempt = now
      }
      overlay.algorithm.meet(source, &links, now: now)
    }
    return true
  }

  private mutating func scheduleSeedSearch(now: Instant) {
    let members: Int = max(membership.table.livingCount, SeedSearch.searchers)
    links.search.deadline =
      now + links.jittered(SeedSearch.interval * UInt64(members) / UInt64(SeedSearch.searchers))
  }

  private var areSeedsAbsent: Bool {
    lifecycle == .connected && !links.contacts.named.isEmpty
      && !links.contacts.named.contains { isAlive(at: $0) }
  }

  private func isAlive(at seed: Endpoint) -> Bool {
    if let slot = links.slot(of: seed), links[slot].phase == .up { return true }
    if let run = links.contacts.run(at: seed), let place = membership.table.place(ofRun: run) {
      return membership.table[place].isAlive
    }
    return (1..<max(1, membership.table.placesUsed)).contains {
      membership.table[$0].isAlive && membership.table[$0].endpoint == seed
    }
  }
}
