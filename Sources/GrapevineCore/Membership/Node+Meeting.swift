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
    guard !meetings.isEmpty, meetings.remove(links[slot].endpoint) != nil, membership.isEnabled,
      lifecycle == .connected, membership.table.place(ofAnyRun: links[slot].peer) == nil,
      !membership.hasMember(at: links[slot].endpoint)
    else { return }
    broadcasts.past.didMeet(ago: 0, now: now)
    withUnsafeBytes(of: (UInt8(0), SystemMessage.met)) { try? broadcast(system: $0, now: now) }
  }

  /// Marks a run of messages as history if it was sent in another cluster, before the two met.
  @inline(never)
  mutating func markForeign(_ run: inout GossipRun, isEarly: Bool, now: Instant) {
    let age = run.arrival.sentAt.age(at: now)
    guard isEarly || broadcasts.past.isBeforeMeeting(age: age, now: now),
      !wasListed(run.header.origin, ago: age, now: now)
    else { return }
    run.arrival.traits.insert(.history)
    broadcasts.past.didMeet(ago: age, now: now)
  }

  /// Whether this node has just met the cluster of an origin. Its members may have been listed before MET arrived.
  func hasJustMet(_ origin: UInt64, now: Instant) -> Bool {
    let metAt = broadcasts.past.metAt
    return metAt != .never && now < metAt + Self.newcomerPeriod
      && !wasListed(origin, ago: now.since(metAt) + Self.newcomerPeriod, now: now)
  }

  /// Whether a run was a member some time ago, or when this node joined.
  private func wasListed(_ run: UInt64, ago: Nanoseconds, now: Instant) -> Bool {
    guard membership.isEnabled, lifecycle == .connected, now >= newcomerUntil else { return true }
    guard let place = membership.table.place(ofAnyRun: run) else { return false }
    let since = membership.table[place].since
    return since <= newcomerUntil || since + ago <= now
  }
}

extension MemberPast {
  /// Records that two clusters met, no earlier than some time ago.
  mutating func didMeet(ago: Nanoseconds, now: Instant) {
    let time = Instant(nanoseconds: now.nanoseconds - min(now.nanoseconds, ago))
    metAt = metAt == .never ? time : max(metAt, time)
  }

  /// Whether a message was sent before the last meeting. Ages are accurate to one unit.
  @inline(__always)
  func isBeforeMeeting(age: Nanoseconds, now: Instant) -> Bool {
    metAt != .never && age + (1 << CoarseTime.shift) > now.since(metAt)
  }
}
