// Finds the neighbours that are too slow for the messages of the others.
//
//   WAITING   0x15         a neighbour of the sender is late or fills its log, so the sender may soon be late too
//
// A neighbour's lag is the time between the first message that it lacks and the latest one here. Members on the way to a slow
// one fall behind as well, once their logs are full. They say WAITING before that, and are not blamed.

extension MessageKind {
  /// Only for members with `Extensions.lanes` in their handshake.
  static let waiting: UInt8 = 0x15
}

/// The neighbours that are behind, and for how long.
struct SlowNeighbours {
  /// The neighbours that are slow, and those of them that nobody waits for.
  private(set) var slow: SlotSet = []
  private(set) var leftBehind: SlotSet = []
  /// The links with a WAITING to send.
  private(set) var owesWaiting: SlotSet = []
  /// The links that said WAITING since the last check, and in the two periods before.
  private var excused: (SlotSet, SlotSet, SlotSet) = ([], [], [])
  private var checkAt: Instant = Instant()

  /// The time between two checks, and the lag that a near neighbour may have: digests wait for so long at most.
  static var period: Nanoseconds { DigestPace.longest }
  /// The time for which a neighbour is behind before it counts as slow. Chosen here: longer than a stall that a
  /// lost link or a burst of losses causes.
  private static var patience: Nanoseconds { 3_000_000_000 }

  /// The neighbours that have said WAITING of late.
  var waiting: SlotSet { excused.0 | excused.1 | excused.2 }

  @inline(__always)
  func isDue(now: Instant) -> Bool { now >= checkAt }

  mutating func onWaiting(_ slot: Int) { excused.0.insert(slot) }

  mutating func writeWaiting(_ slot: Int, to writer: inout Writer) {
    guard owesWaiting.contains(slot), writer.remaining > 0 else { return }
    writer.write(MessageKind.waiting)
    owesWaiting.remove(slot)
  }

  mutating func linkDown(_ slot: Int) {
    forgive(slot)
    owesWaiting.remove(slot)
  }

  /// Records that a neighbour has caught up.
  mutating func forgive(_ slot: Int) {
    slow.remove(slot)
    leftBehind.remove(slot)
  }

  /// Begins a period.
  ///
  /// - Parameter told: The links to send WAITING on.
  /// - Returns: The links that have said it of late.
  mutating func begin(telling told: SlotSet, now: Instant) -> SlotSet {
    defer { (excused, owesWaiting, checkAt) = (([], excused.0, excused.1), told, now + Self.period) }
    return waiting
  }

  /// Records that a neighbour has been behind for a time.
  mutating func blame(_ slot: Int, for time: Nanoseconds, limit: Nanoseconds) {
    if time >= min(Self.patience, limit) { slow.insert(slot) }
    if time >= limit { leftBehind.insert(slot) }
  }
}

extension Broadcasts {
  /// Looks for slow neighbours, and stops waiting for those that have been behind for `Configuration.slowMemberLimit`.
  mutating func checkLags(_ links: borrowing Links, now: Instant) {
    let (late, behind) = lags(links, now: now)
    var (told, awaited): (SlotSet, SlotSet) = ([], late)
    // The messages of a burst are equally old, so a neighbour can fill the log without being late.
    for slot in links.up where states[slot].hasHeldUp {
      states[slot].hasHeldUp = false
      if !states[slot].isLagging { awaited.insert(slot) }
    }
    // Nobody is delayed by a neighbour that is left behind, and none is excused by its own lag.
    for slot in links.up where links[slot].extensions.contains(.lanes) {
      if !(awaited - slowness.leftBehind - SlotSet(slot)).isEmpty { told.insert(slot) }
    }
    var excused = slowness.begin(telling: told, now: now)
    // Where all are late and pushes wait, the way out of this node is slow.
    if late == links.up { for slot in links.up where hasPush(slot, links) { excused = links.up } }
    let limit = links.configuration.slowMemberLimit?.asNanoseconds ?? .max
    for slot in links.up {
      if !late.contains(slot) { slowness.forgive(slot) }
      guard (behind - excused).contains(slot) else {
        states[slot].behindSince = Instant()
        continue
      }
      if states[slot].behindSince == Instant() { states[slot].behindSince = now }
      slowness.blame(slot, for: now.since(states[slot].behindSince), limit: limit)
      if slowness.leftBehind.contains(slot) { states[slot].isLagging = true }
    }
  }

  /// Returns the neighbours that lag by more than a period and two round trips, and by twice that, in streams that still have
  /// messages.
  private func lags(_ links: borrowing Links, now: Instant) -> (late: SlotSet, behind: SlotSet) {
    var (late, behind): (SlotSet, SlotSet) = ([], [])
    for place in 0..<streams.placesUsed where streams[place].logged > 0 && streams[place].level == .reliable {
      guard let latest = age(of: streams[place].floor, place, now: now),
        min(latest, now.since(streams[place].lastActive)) < SlowMembers.lifetime
      else { continue }
      for slot in links.up where streams[place, on: slot].floor < streams[place].floor {
        // A member that returns lacks messages that have left the log, but only a slow one keeps lacking them.
        let oldest =
          age(of: streams[place, on: slot].floor + 1, place, now: now)
          ?? (slowness.slow.contains(slot) ? .max : 0)
        guard links[slot].peer != streams[place].origin, oldest > latest else { continue }
        // A sender's room limits the lag, so a large backlog needs less of it.
        let backlog = streams[place].floor - streams[place, on: slot].floor
        let period = SlowNeighbours.period / (volume.isHalfOfRoom(backlog, log) ? 4 : 1)
        let allowance = period + 2 * links[slot].path.roundTrip.least
        if oldest - latest > allowance { late.insert(slot) }
        if oldest - latest > 2 * allowance { behind.insert(slot) }
      }
    }
    return (late, behind)
  }

  private func age(of sequence: UInt64, _ place: Int, now: Instant) -> Nanoseconds? {
    log.find(stream: place, sequence: sequence).map { log[$0].sentAt.age(at: now) }
  }
}
