// Keeps a slow consumer from delaying a neighbour that has no other route, as behind a firewall.
//
// Once senders have stopped waiting for a slow consumer, its neighbours usually receive the messages from each other. If a neighbour
// keeps waiting for the slow consumer instead (`DependencyWatch`), the slow consumer accepts and forwards messages at full speed, and
// queues them for its application (`RelayQueue`). It returns to direct delivery when the application has kept up for some seconds.

extension Node {
  /// Whether this node's back pressure is futile: senders no longer wait for it, or it queues messages for its application.
  package func isLeftBehind(now: Instant) -> Bool {
    slowness.relay.isOpen || slowness.reports.isLeftBehind(identity, now: now)
  }

  /// Opens the queue if senders no longer wait for this node, and a healthy neighbour depends on it.
  mutating func checkRelay(now: Instant, into effects: inout Effects) {
    guard !slowness.relay.isOpen, slowness.reports.isLeftBehind(identity, now: now) else {
      return slowness.watch.reset()
    }
    guard let dependents: SlotSet = slowness.watch.look(broadcasts, links, now: now) else { return }
    let slow: [MemberID] = slowness.reports.current(now: now).map(\.run)
    for slot in links.up where dependents.contains(slot) || transfers.isStarved(slot, now: now) {
      let peer = MemberID(links[slot].peer)
      guard !links[slot].isUnresponsive, !slow.contains(peer) else { continue }
      slowness.relay.open(now: now)
      effects.add(Notice(.slowRelay, member: peer))
      return resumeDelivery(now: now)
    }
  }

  /// Begins a step that may deliver messages, and returns whether they go into the queue. If so, call `endRelayStep` afterwards.
  @inline(__always)
  func beginRelayStep(_ effects: inout Effects) -> Bool {
    guard slowness.relay.isOpen else { return false }
    slowness.relay.exchange(&effects.deliveries)
    return true
  }

  @inline(never)
  mutating func endRelayStep(_ effects: inout Effects, now: Instant) {
    slowness.relay.exchange(&effects.deliveries)
    let limits = RelayQueue.Limits(configuration, keptBytes: broadcasts.store.budget)
    slowness.relay.drain(within: limits, now: now, counters: &counters, into: &effects)
  }
}

extension Notice.Kind {
  /// Your program is a slow consumer, and `member` seems to receive messages only through this node, for
  /// example because of a firewall. The node now forwards messages at full speed, and queues them in memory
  /// for your program. If the queue overflows, your program receives a gap.
  ///
  /// Speed up the program that reads the messages, or let `member` reach the other members.
  public static let slowRelay: Notice.Kind = Notice.Kind("slowRelay") { notice in
    """
    this member reads slowly, and \(notice.label) seems to receive messages only through it, so messages are \
    now queued in memory for the reader, and lost if the queue overflows: speed up the reader, or open \
    another route
    """
  }
}
