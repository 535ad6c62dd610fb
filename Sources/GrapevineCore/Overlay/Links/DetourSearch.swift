// Proves that the overlay stays connected without a link that it gives up.
//
//   DETOUR   hops(1)  nonce(4)  seeker(8)  peer(8)
//
// The seeker sends DETOUR over that link, and members flood it over their other links. When it returns, the link lies on a cycle. No
// search passes a parting link, so of several links that together join two sides, the last one stays. The first flood is short, and each
// further one reaches twice as far: the expanding ring search of AODV (RFC 3561 §6.4).

extension MessageKind {
  static let detour: UInt8 = 0x32
}

/// DETOUR: a search for another path between the ends of a link.
struct Detour: Equatable {
  /// The members that may still forward it.
  var hops: UInt8
  var nonce: UInt32
  var seeker: UInt64
  /// The other end of the link.
  var peer: UInt64

  func write(to writer: inout Writer) {
    writer.write(MessageKind.detour)
    writer.write(hops)
    writer.write(nonce)
    writer.write(seeker)
    writer.write(peer)
  }
}

extension Detour {
  init(from cursor: inout Cursor) throws(DecodeError) {
    hops = try Walk.readHops(from: &cursor)
    nonce = try cursor.read(UInt32.self)
    seeker = try cursor.read(UInt64.self)
    peer = try cursor.read(UInt64.self)
  }
}

/// The parting links without a known detour, and the searches of others that this node has forwarded.
struct DetourSearch {
  private(set) var unproven: SlotSet = []
  /// When the next search begins.
  private(set) var nextAt: Instant = Instant()
  private var attempts: Retry = Retry()
  /// The nonces that were forwarded last, and the index of the oldest.
  private var forwarded: SIMD64<UInt32> = SIMD64()
  private var oldest: Int = 0
  private var rate: LeakyBucket = LeakyBucket()

  /// The hops of the first search. Chosen here: in a small cluster, most neighbours have a common neighbour.
  static var firstHops: UInt8 { 2 }
  /// The most members among which links are searched. Chosen here: a flood has a few hundred frames then, and larger overlays rarely
  /// split.
  static var memberLimit: Int { 64 }
  /// The least and the longest time between two searches. Chosen here: like the search for neighbours.
  private static var pause: (least: Nanoseconds, longest: Nanoseconds) { (100_000_000, 30_000_000_000) }
  /// The searches that a node forwards. Chosen here: a burst has one of each member, and all its nonces are remembered.
  private static var forwarding: (interval: Nanoseconds, burst: UInt64) { (5_000_000, 64) }

  mutating func begin(_ slot: Int) {
    (unproven, attempts, nextAt) = (unproven | SlotSet(slot), Retry(), Instant())
  }

  mutating func end(_ slot: Int) { unproven.remove(slot) }

  /// Schedules the next search, and returns the hops of the one that is due; nil when none is.
  mutating func takeDue(roundTrip: Nanoseconds, now: Instant) -> UInt8? {
    guard !unproven.isEmpty, now >= nextAt else { return nil }
    let hops: UInt8 = min(Walk.hopsLimit, Self.firstHops << min(3, attempts.count))
    nextAt = now + attempts.next(timeout: max(Self.pause.least, 2 * roundTrip), limit: Self.pause.longest)
    return hops
  }

  func hasForwarded(_ nonce: UInt32) -> Bool { any(forwarded .== nonce) }

  /// Records a search of another member, and returns whether the rate allows forwarding it.
  mutating func admit(_ nonce: UInt32, now: Instant) -> Bool {
    guard rate.pay(interval: Self.forwarding.interval, burst: Self.forwarding.burst, now: now) else {
      return false
    }
    (forwarded[oldest], oldest) = (nonce, (oldest + 1) % forwarded.scalarCount)
    return true
  }
}

extension Links {
  /// Whether the cluster is so small that one link may hold it together. Without a list of members, few known ones show that.
  var maySplit: Bool {
    listedCount > 1
      ? listedCount <= DetourSearch.memberLimit
      : passive.count < min(3 * configuration.viewTarget, configuration.passiveCapacity)
  }

  /// Sends the searches that are due.
  mutating func searchDetours(now: Instant, counters: inout Counters, into effects: inout Effects) {
    if !maySplit { for slot in parting.detours.unproven { parting.detours.end(slot) } }
    guard let hops = parting.detours.takeDue(roundTrip: longestRoundTrip, now: now) else { return }
    for slot in parting.detours.unproven {
      let nonce: UInt32 = UInt32(truncatingIfNeeded: nextNonce()) | 1
      let detour: Detour = Detour(hops: hops, nonce: nonce, seeker: identity, peer: self[slot].peer)
      send(on: slot, now: now, counters: &counters, into: &effects) { detour.write(to: &$1) }
    }
  }

  /// Handles DETOUR.
  mutating func onDetour(
    _ detour: Detour, from source: Int, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    let isFirstHop: Bool = detour.peer == identity && detour.seeker == self[source].peer
    guard isFirstHop || !parting.slots.contains(source) else { return }
    guard detour.seeker != identity else {
      if let slot = slot(ofMember: detour.peer) { parting.didFindDetour(for: slot) }
      return
    }
    guard detour.hops > 0, !parting.detours.hasForwarded(detour.nonce) else { return }
    guard parting.detours.admit(detour.nonce, now: now) else {
      counters.droppedExcess &+= 1
      return
    }
    var onward: Detour = detour
    onward.hops -= 1
    for slot in up - parting.slots - SlotSet(source)
    where onward.hops > 0 || self[slot].peer == detour.seeker {
      send(on: slot, now: now, counters: &counters, into: &effects) { onward.write(to: &$1) }
    }
  }
}
