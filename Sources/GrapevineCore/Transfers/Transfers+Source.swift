// Chooses the neighbour from which a large message is fetched: the transfer's parent.

/// How fast a neighbour last supplied a large message.
struct SourceRate: BitwiseCopyable {
  private var bytesPerSecond: Double = 0
  private var expiresAt: Instant = Instant()

  init() {}

  /// A measurement counts for a minute. A member whose own link is slow then tries each neighbour only that often.
  init(bytes: Int, since start: Instant, now: Instant) {
    (bytesPerSecond, expiresAt) = (Double(bytes) * 1e9 / Double(now.since(start)), now + 60_000_000_000)
  }

  /// Whether this source was twice as fast as another source, or has no recent measurement.
  func mayBeat(_ other: SourceRate, now: Instant) -> Bool {
    now >= expiresAt || bytesPerSecond > 2 * other.bytesPerSecond
  }
}

extension Transfer {
  /// Makes a neighbour the parent.
  fileprivate func turn(to slot: Int) {
    (parent, told.sixteenths, isPushed, search.sample) = (slot, 0, false, nil)
    search.tried.insert(slot)
  }
}

extension Transfers {
  /// Returns when the parent last sent a fragment of a message, or of an older message that it serves first.
  ///
  /// A transfer that waits for its turn has not stalled. Asking further neighbours would fetch its fragments several times.
  func lastService(of transfer: Transfer) -> Instant {
    guard let parent = transfer.parent, Int(transfer.links[parent].held) > transfer.received else {
      return transfer.lastNew
    }
    var last: Instant = transfer.lastNew
    for case let other? in places where other.parent == parent && other.received > 0 {
      if other.isOlder(than: transfer) { last = max(last, other.lastNew) }
    }
    return last
  }

  /// Returns when the current measurement of the parent's rate ends. It lasts 250 ms, or eight round trips if a congestion window needs
  /// longer to grow. The round trips exclude queueing, which is worst on the slow links that are to be found. A receiver's path can
  /// mistake a queue that the parent fills for a longer route, so recent route changes are excluded too.
  func sampleEnd(of transfer: Transfer, _ routes: Routes) -> Instant {
    guard let parent = transfer.parent, let sample = transfer.search.sample else { return .never }
    return sample.at + max(250_000_000, 8 * routes.path(parent).roundTrip.formerLeast)
  }

  /// Ends a measurement of the parent's rate. If the rest of the message would take over eight times as long, turns to a neighbour
  /// that has the whole message and may be faster.
  ///
  /// The old parent is stopped. The new parent is asked once the fragments in flight have arrived, so that none arrives twice.
  /// That pause and the new congestion window cost about two measurements, and the new parent may be no faster.
  mutating func leaveSlowSource(of transfer: Transfer, _ routes: Routes, now: Instant) {
    guard let parent = transfer.parent, let sample = transfer.search.sample,
      now >= sampleEnd(of: transfer, routes)
    else { return }
    transfer.search.sample = nil
    let gained: Int = transfer.received - sample.received
    guard gained > 0 else { return }
    let rate = SourceRate(bytes: gained * transfer.head.size, since: sample.at, now: now)
    peers[parent].rate = rate
    guard transfer.count - transfer.received > 8 * gained else { return }
    var candidates: SlotSet = []
    for slot in routes.up - transfer.gone - routes.quiet - SlotSet(parent) {
      // While the parent is still receiving, the sender's uplink may be the bottleneck. A second copy would only slow it down.
      let isSpared: Bool = routes.peer(slot) == transfer.head.origin && !transfer.satisfied.contains(parent)
      if !isSpared, peers[slot].rate.mayBeat(rate, now: now) { candidates.insert(slot) }
    }
    guard let faster = candidates.first(where: transfer.satisfied.contains) else {
      // A neighbour's HAVE may have been lost, or may have arrived before the first fragment. So one neighbour at a time is asked.
      let next: Int? = candidates.first { $0 >= transfer.search.nextPolled } ?? candidates.first { _ in true }
      guard let next else { return }
      transfer.search.nextPolled = next + 1
      return ask(SlotSet(next), about: transfer, routes)
    }
    oweStop(transfer, parent, routes, now: now)
    transfer.turn(to: faster)
    transfer.search.isSwitching = true
    // The last request went to the old parent, and its long timeout would make the new parent seem stalled.
    transfer.askAt = now
  }

  /// Asks a neighbour for all that is missing up to `end`.
  mutating func ask(_ transfer: Transfer, _ slot: Int, end: Int, _ routes: Routes, now: Instant) {
    transfer.wantEnd = end
    if end == transfer.count { transfer.search.isSwitching = false }
    transfer.askAt = now + questionTime(transfer, routes)
    transfer.control.queueWant(on: slot)
    markControl(transfer, on: SlotSet(slot), routes)
  }

  /// Turns to another neighbour: one that has all of it, or else the most; of those that report nothing, any in turn.
  mutating func seek(_ transfer: Transfer, _ routes: Routes, now: Instant) {
    var choices = routes.up - transfer.gone - transfer.search.tried
    if let parent = transfer.parent, !(choices - SlotSet(parent)).isEmpty {
      choices.remove(parent)
    }
    if choices.isEmpty {
      transfer.search.tried = []
      choices = routes.up - transfer.gone
    }
    // Far neighbours are the last choice: their fragments cross an ocean, and near members may be asking them too.
    for slot in choices - routes.quiet where transfer.links[slot].held > 0 {
      choices = choices - routes.quiet
    }
    var best: Int?
    var most: UInt32 = 0
    for slot in choices {
      let held = transfer.links[slot].held
      if best == nil || held > most { (best, most) = (slot, held) }
    }
    transfer.search.turns.fail()
    guard let best else {
      transfer.askAt = now + 250_000_000
      return
    }
    transfer.turn(to: best)
    ask(transfer, best, end: transfer.count, routes, now: now)
  }
}
