// Joining, leaving, and the commands of an application in between.

extension Node {
  /// Time after joining in which ordered messages wait for those that no neighbour has. Chosen here.
  private static var newcomerPeriod: Nanoseconds { 5_000_000_000 }

  /// Whether the node has not joined, or less than `newcomerPeriod` ago.
  func isJustConnected(now: Instant) -> Bool { now < order.history.newcomerUntil }

  /// Joins the cluster through whichever of `contacts` answers first; with none, founds one.
  ///
  /// The outcome is an event: `.lifecycle(.connected)`, or `.joinFailed` after the configured time. Does
  /// nothing unless the node is initialized or disconnected.
  package mutating func join(_ contacts: [Endpoint], now: Instant, into effects: inout Effects) {
    join(contacts, areFollowed: false, now: now, into: &effects)
  }

  /// As `join(_:now:into:)`, with contacts that may have other addresses later.
  ///
  /// - Parameter areFollowed: Whether `replaceContacts` names others later. Then the node waits for the first, and
  ///   founds no cluster without one.
  package mutating func join(
    _ contacts: [Endpoint], areFollowed: Bool, now: Instant, into effects: inout Effects
  ) {
    join(contacts, areFollowed: areFollowed, remembered: [], now: now, into: &effects)
  }

  /// - Parameter remembered: Addresses of the members of an earlier run.
  mutating func join(
    _ contacts: [Endpoint], areFollowed: Bool, remembered: [Endpoint], now: Instant,
    into effects: inout Effects
  ) {
    guard lifecycle == .initialized || lifecycle == .disconnected else { return }
    let isFounder = contacts.isEmpty && !areFollowed && remembered.isEmpty
    links.contacts = Contacts()
    links.contacts.name(contacts.filter(\.isUsable), areFollowed: areFollowed)
    links.contacts.remember(remembered)
    (links.isOpen, links.isLeaving) = (true, false)
    tuples.beginReadiness(bootstrapAt: now + configuration.bootstrapWait.asNanoseconds)
    roll = ContactRoll()
    history.didBeginJoining()
    overlay.algorithm.open(&links, now: now)
    membership.open(isFounder: isFounder, now: now)
    enter(.joining, into: &effects)
    roll.giveUpAt = now + configuration.joinTimeout.asNanoseconds
    let aloneAt: Instant? = waitBeforeServingAlone.map { now + $0 }
    (tuples.readiness.aloneAt, phaseDeadline) = (aloneAt ?? .never, aloneAt ?? roll.giveUpAt)
    if isFounder {
      becomeConnected(now: now, into: &effects)
    } else if links.contacts.all.isEmpty, !areFollowed {
      // No contact can be asked, and the caller did not mean to found a cluster.
      effects.events.append(.joinFailed)
      disconnect(now: now, into: &effects)
    }
  }

  /// Exchanges the contacts of a node that joins or has joined, because their names have other addresses now.
  ///
  /// Does nothing when no datagram can be sent to any of them.
  package mutating func replaceContacts(_ contacts: [Endpoint], now: Instant) {
    let usable = contacts.filter(\.isUsable)
    guard lifecycle == .joining || lifecycle == .connected, !usable.isEmpty else { return }
    links.contacts.name(usable, areFollowed: true)
    overlay.algorithm.contactsChanged(now: now)
  }

  /// Founds a cluster after all, for a node that joins and has reached nobody.
  package mutating func foundCluster(now: Instant, into effects: inout Effects) {
    guard lifecycle == .joining, links.up.isEmpty else { return }
    membership.open(isFounder: true, now: now)
    becomeConnected(now: now, into: &effects)
  }

  /// Broadcasts a message to all members.
  ///
  /// - Parameters:
  ///   - payload: Up to `configuration.payloadLimit` bytes; copied.
  ///   - level: The cluster's promise for it.
  ///   - isTagged: Marks payloads that begin with a tag, for the receivers' sake; the core does not look.
  /// - Returns: Its sequence number among this node's messages of the level.
  /// - Throws: `BroadcastError`; nothing changed.
  @discardableResult
  package mutating func broadcast(
    _ payload: UnsafeRawBufferPointer, level: DeliveryLevel = .reliable, isTagged: Bool = false, now: Instant
  ) throws(BroadcastError) -> UInt64 {
    guard lifecycle == .connected else { throw .notConnected }
    // An empty tag is that of the node itself.
    return try broadcasts.broadcast(
      payload, level: level, isTagged: isTagged && payload.first != 0, links, now: now, counters: &counters)
  }

  /// Leaves: sends neighbours the messages that they lack, notifies them, and becomes disconnected within
  /// `leaveTimeout`, or later while neighbours keep receiving its messages, or tuples that only this node has.
  package mutating func leave(now: Instant, into effects: inout Effects) {
    switch lifecycle {
    case .connected:
      enter(.leaving, into: &effects)
      links.isLeaving = true
      findHistory()
      broadcasts.handOverRumours(links)
      broadcasts.askForConfirmation(links, now: now)
      lane.broadcasts.askForConfirmation(links, now: now)
      lane.wake()
      membership.leave(now: now, counters: &counters, into: &effects)
      handover.start(links, progress: handoverProgress, now: now)
      phaseDeadline = handover.deadline
      tuples.beginHandover(up: links.up, now: now)
      finishLeaving(now: now, into: &effects)
    case .joining:
      disconnect(now: now, into: &effects)
    case .initialized, .leaving, .disconnected, .destroyed:
      return
    }
  }

  /// Ends the node: nothing is sent or delivered any more.
  package mutating func destroy(into effects: inout Effects) {
    guard lifecycle != .destroyed else { return }
    enter(.destroyed, into: &effects)
  }

  /// Notifies the node that the application accepts deliveries again after `Effects.deliveries` was full.
  package mutating func resumeDelivery(now: Instant) {
    broadcasts.recovery.resumeRequests(now: now)
    lane.broadcasts.recovery.resumeRequests(now: now)
    order.resume(now: now)
    slowness.relay.resume(now: now)
    transfers.resumeDelivery(now: now)
  }
}

// Steps from one state to the next.
extension Node {
  /// Finishes joining or leaving, or aborts it, when that is due.
  mutating func advanceLifecycle(now: Instant, into effects: inout Effects) {
    switch lifecycle {
    case .joining where links.up.isEmpty && isOnlyContact:
      foundCluster(now: now, into: &effects)
    case .joining where !links.up.isEmpty && membership.isReady:
      becomeConnected(now: now, into: &effects)
    case .joining where now >= phaseDeadline:
      endWaitForContacts(now: now, into: &effects)
    case .connected:
      advanceReadiness(now: now)
    case .leaving:
      finishLeaving(now: now, into: &effects)
    default:
      break
    }
  }

  mutating func becomeConnected(now: Instant, into effects: inout Effects) {
    phaseDeadline = .never
    beginStreams(now: now)
    if broadcasts.past.hasHadNeighbours, !isJustConnected(now: now) { broadcasts.past.isReturning = true }
    if membership.isEnabled, !membership.sync.isNewcomer { tuples.found(now: now) }
    if links.up.isEmpty { tuples.bootstrap(now: now) }
    advanceReadiness(now: now)
    order.history.begin(until: now + Self.newcomerPeriod)
    enter(.connected, into: &effects)
  }

  private mutating func finishLeaving(now: Instant, into effects: inout Effects) {
    askHeirs(now: now)
    let isHandedOver =
      broadcasts.isHandedOver(to: links.up) && isInherited(now: now) && membership.hasTold(links.up)
      && transfers.isHandedOver(routes, heirs: heirs.staying) && !insistsOnHandover(now: now)
    if phaseDeadline != .never { phaseDeadline = handoverDeadline(now: now) }
    let isOver = now >= phaseDeadline || phaseDeadline == .never
    // First, so that a handover whose time is over ends, also while messages have more.
    let haveTuples = tuples.mayLeave(up: links.up, now: now, into: &effects)
    guard isOver || isHandedOver else { return }
    guard haveTuples else {
      // The messages have had their time, and tuples have more.
      if isOver { phaseDeadline = .never }
      return
    }
    if isHandedOver, !links.up.isEmpty { tuples.didPart(up: links.up, now: now) }
    reportUnsafeMessages(now: now, into: &effects)
    disconnect(now: now, into: &effects)
  }

  mutating func disconnect(now: Instant, into effects: inout Effects) {
    overlay.algorithm.shut(&links, now: now, counters: &counters, into: &effects)
    links.shut(now: now, counters: &counters, into: &effects)
    membership.shut()
    direct.shut(into: &effects)
    applyViewChanges(now: now, into: &effects)
    (phaseDeadline, handover, heirs, unsentMessages) = (.never, HandoverTimer(), Heirs(), 0)
    enter(.disconnected, into: &effects)
  }

  private mutating func enter(_ next: Lifecycle, into effects: inout Effects) {
    guard lifecycle != next else { return }
    lifecycle = next
    tuples.dueAt = Instant()
    effects.events.append(.lifecycle(next))
  }
}
