// Reconnects to failed members, in case the network failed: two halves of a partitioned cluster find each
// other again.
//
// SWIM forgets failed members. Here each is probed periodically, with backoff: for ten minutes by one member
// in each reconnect interval, however large the cluster is, and then less and less. One that answers
// announces itself anew and is introduced to the overlay, and the two ends compare their tables. A member
// that one of them considers alive, and the other failed, is probed in turn. Contacts at which no member was
// found are tried, too: halves that were never one cluster know nothing else of each other.

extension Membership {
  /// How long a failed member is probed at the full rate, and the minimum share of that rate. Chosen here:
  /// longer than most outages; and once in ten minutes after that.
  private static var fullRate: Nanoseconds { 600_000_000_000 }
  private static var leastShare: Double { 1.0 / 60 }

  /// How many members that seem alive again are probed at once. Chosen here: 80 a second.
  private static var hintsAtOnce: Int { 4 }

  /// Tries a failed member and an unlisted contact.
  mutating func reconnect(
    _ links: borrowing Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    reconnects.at = now + jittered(rules.reconnectInterval.asNanoseconds)
    leads.strangeContact = strangeContact(of: links)
    if let place = lostMember(now: now) { again(place, now: now, counters: &counters, into: &effects) }
  }

  /// Removes members that have been gone for too long.
  mutating func forgetDeparted(now: Instant) {
    guard table.goneCount > 0, now >= reconnects.forgetAt else { return }
    let memory = rules.memory.asNanoseconds
    reconnects.forgetAt = now + memory
    for place in 1..<table.placesUsed where table[place].isGone {
      guard now.since(table[place].since) > memory else {
        reconnects.forgetAt = min(reconnects.forgetAt, table[place].since + memory)
        continue
      }
      news.remove(place)
      reconnects.unhint(place, in: table)
      table.remove(place)
    }
  }

  /// Returns a failed member to probe, if it is this node's turn. All members together probe each at the rate
  /// of its share.
  private mutating func lostMember(now: Instant) -> Int? {
    guard table.counts.failed > 0 else { return nil }
    // No share is above 1, so most draws need no scan of the table.
    let draw = Double(generator.next() >> 11) * 0x1p-53 * Double(max(1, table.livingCount))
    guard draw < Double(table.counts.failed) else { return nil }
    var sum = 0.0
    for place in 1..<table.placesUsed where isMissed(place) { sum += share(place, now: now) }
    guard draw < sum else { return nil }
    var left = sum * Double(generator.next() >> 11) * 0x1p-53
    var last: Int?
    for place in 1..<table.placesUsed where isMissed(place) {
      last = place
      left -= share(place, now: now)
      if left <= 0 { break }
    }
    return last
  }

  private func isMissed(_ place: Int) -> Bool { table[place].hasFailed && !table[place].isForgotten }

  /// Returns a contact that is no member's address, if it is this node's turn to try it.
  private mutating func strangeContact(of links: borrowing Links) -> Endpoint? {
    let chance = max(Self.leastShare, 1 / Double(max(1, table.livingCount)))
    guard !links.up.isEmpty, !links.contacts.all.isEmpty, generator.chance(chance) else { return nil }
    let strangers = links.contacts.all.filter { contact in
      links.slot(of: contact) == nil && !hasLivingMember(at: contact)
    }
    return strangers.isEmpty ? nil : strangers[generator.below(strangers.count)]
  }

  /// Returns whether a member of any status is listed with an address.
  func hasMember(at endpoint: Endpoint) -> Bool {
    (0..<table.placesUsed).contains { table[$0].endpoint == endpoint }
  }

  func hasLivingMember(at endpoint: Endpoint) -> Bool {
    for place in 0..<table.placesUsed where table[place].endpoint == endpoint && table[place].isLiving {
      return true
    }
    return false
  }

  private func share(_ place: Int, now: Instant) -> Double {
    let gone = now.since(table[place].since)
    guard gone > Self.fullRate else { return 1 }
    return max(Self.leastShare, Double(Self.fullRate) / Double(gone))
  }

  /// Schedules a probe of a failed member that seems to be alive.
  mutating func hint(_ place: Int, now: Instant) {
    guard table[place].hasFailed else { return }
    reconnects.hint(place, in: table, now: now)
  }

  mutating func followHints(now: Instant, counters: inout Counters, into effects: inout Effects) {
    reconnects.beginBatch(now: now)
    var asked = 0
    for _ in 0..<table.placesUsed where asked < Self.hintsAtOnce && reconnects.hasHints {
      guard let place = reconnects.step(in: table), !table[place].isFree else { continue }
      asked += 1
      again(place, now: now, counters: &counters, into: &effects)
    }
  }
}
