// Makes new members wait for each other's seeds.
//
//   AWAITING   0 0x46  [run(8) endpoint]        as a broadcast on the system lane
//
// Suppose that C's only seed is B, and B's seed A has the tuples but is down. C has found all its seeds, and would become ready with an
// empty map. B would then copy that map. So B repeats this broadcast while it waits, and no new member becomes ready by timeout meanwhile.

extension SystemMessage {
  /// The sender is not ready, because one of its seeds has not responded.
  static let awaitingSeed: UInt8 = 0x46
}

/// The timers of AWAITING.
struct SeedWait {
  /// When this node next checks whether to broadcast it.
  fileprivate(set) var announceAt: Instant = .never
  /// Until when another member's broadcast keeps this node from becoming ready by timeout.
  fileprivate(set) var until: Instant = Instant()

  fileprivate static var interval: Nanoseconds { 1_000_000_000 }

  /// Starts the checks, unless they are running.
  mutating func begin(now: Instant) { announceAt = min(announceAt, now + Self.interval) }
}

extension Node {
  /// Tells the other members if this node is waiting for a seed.
  mutating func announceSilentSeed(now: Instant) {
    guard tuples.readiness.isNew, !hasTuples, membership.isEnabled, !links.up.isEmpty else {
      tuples.readiness.seedWait.announceAt = .never
      return
    }
    tuples.readiness.seedWait.announceAt = now + SeedWait.interval
    let silent: Endpoint? = silentContacts.first
    guard !tuples.hasReadyNeighbour, silent != nil || roll.hasUnknown else { return }
    withUnsafeTemporaryAllocation(byteCount: SystemMessage.header + PeerRecord.lengthLimit, alignment: 8) {
      var writer = Writer($0)
      writer.write(UInt16(SystemMessage.awaitingSeed))
      if let silent { PeerRecord(id: identity.value, endpoint: silent).write(to: &writer) }
      try? broadcast(system: writer.written(from: 0), now: now)
    }
  }

  /// Handles AWAITING.
  mutating func onAwaitingSeed(
    _ payload: UnsafeRawBufferPointer, age: Nanoseconds, now: Instant, into effects: inout Effects
  ) {
    guard tuples.readiness.isNew, !hasTuples, !tuples.readiness.isBootstrapping, age < SeedWait.interval * 2
    else { return }
    // One member's broadcasts are enough, however many wait. The jitter lets one of two senders take over.
    if tuples.readiness.seedWait.announceAt != .never {
      tuples.readiness.seedWait.announceAt = now + tuples.jittered(2 * SeedWait.interval)
    }
    var cursor = Cursor(
      RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: payload[SystemMessage.header...])))
    let seed: Endpoint? = (try? PeerRecord(from: &cursor))?.endpoint
    // Usually all members have the same seeds, and each stops waiting as soon as they have responded.
    guard !(seed.map(links.contacts.named.contains) ?? roll.hasUnknown),
      seed == nil || seed != membership.own.address
    else { return }
    if tuples.readiness.seedWait.until == Instant() {
      var notice: Notice = Notice(.contactsAwaited)
      (notice.endpoint, notice.count) = (seed, 1)
      effects.add(notice)
    }
    // If the sender crashes, the members that have it as their seed need time to suspect it, and then take over.
    tuples.readiness.seedWait.until = now + 2 * TupleReadiness.patience
  }
}
