// Two clusters that an operator makes one. Each is a newcomer to the other: what the other has sent before is history.
//
//   MET         0 0x43          as a broadcast, from the member that was told to join a stranger
//   EARLY_AGE   0x2f age(v)     in place of AGE, for messages from before the meeting
//
// MET reaches the sender's own cluster long before further links join the two. In the other one, old messages may overtake it, so
// they carry the mark themselves.

extension SystemMessage {
  /// The sender has linked to a member of another cluster.
  static let met: UInt8 = 0x43
}

extension MessageKind {
  /// Only for members with `Extensions.lanes` in their handshake.
  static let earlyAge: UInt8 = 0x2f
}

extension Node {
  /// Tells both clusters if a new link joins them. A member that is listed, also as failed, is no stranger.
  mutating func announceMeeting(on slot: Int, now: Instant) {
    let isWanted: Bool = !meetings.isEmpty && meetings.remove(links[slot].endpoint) != nil
    guard membership.isEnabled, lifecycle == .connected else { return }
    if let place = membership.table.place(ofAnyRun: links[slot].peer) {
      if membership.table[place].hasFailed { membership.reconnects.returnedAt = now }
    } else if isWanted, !membership.hasMember(at: links[slot].endpoint) {
      broadcasts.past.didMeet(ago: 0, now: now)
      withUnsafeBytes(of: (UInt8(0), SystemMessage.met)) { try? broadcast(system: $0, now: now) }
    }
  }

  /// Handles MET. A member that gets it late was away at the meeting, unless it is new.
  mutating func onMet(age: Nanoseconds, now: Instant) {
    broadcasts.past.didMeet(ago: age, now: now)
    let isLate: Bool = age > configuration.gapPatience.asNanoseconds
    if isLate, now.since(broadcasts.past.joinedAt) > age { membership.reconnects.returnedAt = now }
  }

  /// Whether a message was sent in another cluster, before the two met.
  func isForeign(_ origin: UInt64, age: Nanoseconds, isEarly: Bool = false, now: Instant) -> Bool {
    (isEarly || broadcasts.past.isBeforeMeeting(age: age, now: now)) && knowsOwnSenders(now: now)
      && !wasListed(origin, ago: age, now: now)
  }

  /// Whether a message is foreign, so surely that it need not be reported: the meeting is now, and no member is out of reach.
  func isFromClusterJustMet(_ origin: UInt64, age: Nanoseconds, now: Instant) -> Bool {
    let metAt: Instant = broadcasts.past.metAt
    return metAt != .never && now < metAt + configuration.gapPatience.asNanoseconds
      && membership.table.counts.failed == 0 && isForeign(origin, age: age, now: now)
  }

  /// Whether a sender that is not listed is a stranger. After a partition it may be one of this cluster that joined on the other
  /// side, so the messages of both kinds are delivered or reported as new.
  private func knowsOwnSenders(now: Instant) -> Bool {
    guard let returnedAt = membership.reconnects.returnedAt else { return true }
    return returnedAt + StreamTable.retention < min(now, broadcasts.past.metAt)
  }

  /// Whether a run was a member some time ago, or when this node joined.
  private func wasListed(_ run: UInt64, ago: Nanoseconds, now: Instant) -> Bool {
    guard membership.isEnabled, lifecycle == .connected, !isJustConnected(now: now) else { return true }
    guard let place = membership.table.place(ofAnyRun: run) else { return false }
    let listedAt: Instant = membership.table[place].listedAt
    return listedAt <= order.history.newcomerUntil || listedAt + ago <= now
  }
}
