// Two clusters that an operator makes one. Each is a newcomer to the other: what the other has sent before is history.
//
//   MET   0 0x43        as a broadcast, from the member that was told to join a stranger
//
// It is pushed when the link comes up, and so overtakes the old messages, which have to be requested.

extension SystemMessage {
  /// The sender has linked to a member of another cluster.
  static let met: UInt8 = 0x43
}

/// The last time that this node's cluster met another one.
struct Meeting {
  /// The addresses that this node was told to join, until they answer.
  private var asked: Set<Endpoint> = []
  private var time: Instant = .never
  /// The runs that were members before.
  private var known: Set<UInt64> = []

  mutating func ask(_ contact: Endpoint) { asked.insert(contact) }

  /// Returns whether this node was told to join the member at the other end of a new link.
  mutating func takeAsked(_ endpoint: Endpoint) -> Bool { !asked.isEmpty && asked.remove(endpoint) != nil }

  /// Records a meeting. Members of the other cluster may be listed already, so those that are new do not count as known.
  mutating func begin(at time: Instant, _ members: borrowing MemberTable) {
    guard self.time == .never || time >= self.time + Node.newcomerPeriod else { return }
    (self.time, known) = (time, [])
    for place in 0..<members.placesUsed where !members[place].isFree {
      if members[place].since + Node.newcomerPeriod <= time { known.insert(members[place].run) }
    }
  }

  /// Whether a message was sent in the other cluster, before the two met.
  func isHistory(of origin: UInt64, age: Nanoseconds, now: Instant) -> Bool {
    time != .never && age > now.since(time) && !known.contains(origin)
  }

  /// Whether this node has just met the cluster of an origin.
  func isNewcomer(to origin: UInt64, now: Instant) -> Bool {
    time != .never && now < time + Node.newcomerPeriod && !known.contains(origin)
  }
}

extension Node {
  /// Tells both clusters if a new link joins them. A member that is listed, also as failed, is no stranger.
  mutating func announceMeeting(on slot: Int, now: Instant) {
    guard meeting.takeAsked(links[slot].endpoint), membership.isEnabled, lifecycle == .connected,
      membership.table.place(ofAnyRun: links[slot].peer) == nil,
      !membership.hasMember(at: links[slot].endpoint)
    else { return }
    meeting.begin(at: now, membership.table)
    withUnsafeBytes(of: (UInt8(0), SystemMessage.met)) { try? broadcast(system: $0, now: now) }
  }

  /// Handles MET. A run that began later does not know who was a member then.
  mutating func onMet(age: Nanoseconds, now: Instant) {
    guard lifecycle == .connected, age < now.since(broadcasts.past.joinedAt) else { return }
    meeting.begin(at: Instant(nanoseconds: now.nanoseconds - age), membership.table)
  }
}
