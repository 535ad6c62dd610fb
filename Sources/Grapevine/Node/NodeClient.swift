// The part of a node that runs on its own thread.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Drives a core from the event loop: mailboxes on one side, the transport on the other.
///
/// Every member is used on the loop's thread only, except `inbox` and `outbox`, which are made for two. Those that
/// each step uses have no runtime exclusivity checks: nothing reenters a step.
final class NodeClient: EventLoopClient, @unchecked Sendable {
  let inbox: Inbox
  let outbox: Outbox
  let driver: NodeDriver
  /// Messages that were removed from the outbox.
  @exclusivity(unchecked) private var staged: StageBuffer
  @exclusivity(unchecked) private var isBlocked = false
  @exclusivity(unchecked) private var turns: WriterTurns = WriterTurns()
  /// The deadline that the last step returned.
  @exclusivity(unchecked) private var lastDeadline = Instant.never
  /// Whether the last step ended before sending; see `yieldsToAskers`.
  @exclusivity(unchecked) private var hasYielded = false
  @exclusivity(unchecked) private var wasFull = false
  @exclusivity(unchecked) private var patience: ReaderPatience
  /// Missed messages that are not yet reported to readers, and the number of those that were.
  @exclusivity(unchecked) private var missed: MissedMessages?
  private var missedBefore: UInt64 = 0
  @exclusivity(unchecked) private var isLeaveWanted = false
  /// Whether the application has called `leave`.
  @exclusivity(unchecked) private(set) var hasLeft = false
  /// Whether a test has crashed the node, which then saves nothing more.
  private(set) var hasCrashed: Bool = false
  @exclusivity(unchecked) private var reminder: JoinReminder = JoinReminder(now: MonotonicClock.now())
  /// The deadline for sending staged messages before leaving.
  private var leaveLatest = Instant.never
  /// The readers of events.
  let events = EventFeed()
  /// The readers of changes of tuples.
  let tuples = TupleFeed()
  /// Direct messages and their readers.
  let directInbox = DirectInbox()
  /// The roles that the program holds or offers.
  let roles: NodeRoles = NodeRoles()
  let deferredOffers: DeferredOffers = DeferredOffers()
  let pauses: PauseWatch
  /// The readers of updates about large messages.
  let transfers = Feed<TransferUpdate>()
  /// Whether the program has asked for the updates of all messages that exceed a datagram.
  let wantsLongReports = Atomic<Bool>(false)
  /// The free bytes of the memory budget after the last step.
  let freeMemory: Atomic<Int> = Atomic(.max)
  /// The bytes that another thread is about to use; 0 for none.
  let wantedMemory: Atomic<Int> = Atomic(0)
  @exclusivity(unchecked) var borrower: (any MemoryBorrower)?
  /// The readers of notices.
  let notices: Feed<Notice>
  /// The queue of the application's logger; nil without one.
  let log: NodeLog?
  /// The reasons for which contacts refused this node: one for each of at most 16 addresses.
  var refusals: [Notice] = []
  /// Writers of tuples, senders of large messages and senders of direct messages that wait for room.
  let room = BackPressure()
  /// Tuples written since the last step.
  @exclusivity(unchecked) var writesSinceStep = 0
  /// Whether the client steps right now, so that nothing else may touch the driver.
  @exclusivity(unchecked) private(set) var isStepping = false
  private var joinWaiters: [CheckedContinuation<JoinOutcome, Never>] = []
  @exclusivity(unchecked) var tupleObserver: ((TupleKey, () -> Tuple?) -> Void)?
  /// The deadline of the wait for the member list after joining; `never` when nobody waits.
  @exclusivity(unchecked) private var joinLatest = Instant.never
  let readiness: ReadinessGate = ReadinessGate()
  private var leaveWaiters: [CheckedContinuation<Void, Never>] = []
  /// The socket, when the node has one alone; it can move to another address.
  var socket: UDPTransport?
  /// Whether the node sends no datagrams, but streams alone.
  var usesStreamsAlone = false
  /// The search that resolves contacts periodically; nil when all are addresses.
  @exclusivity(unchecked) var search: ContactSearch?
  /// The member that was found to have this node's name since the last call of `join`.
  private(set) var nameHolder: Endpoint?
  /// Whether the driver's buffer for deliveries holds fewer messages than usual, because readers are slow.
  @exclusivity(unchecked) private var hasSmallBuffer = false
  /// Puts messages and losses into one order.
  let feed: DeliveryFeed
  /// Whether a `TopicTap` has subscribed to all topics.
  @exclusivity(unchecked) var hasTap: Bool = false
  /// The batches that were taken from the outbox.
  @exclusivity(unchecked) private(set) var stagedBatches: Int = 0

  /// The most batches of datagrams received before responses are sent. Chosen here: keeps a busy loop
  /// responsive.
  private static var batchesPerStep: Int { 4 }
  /// The timeout for the list of members after the first link. Chosen here: the neighbour has been asked
  /// several times by then.
  private static var listTime: Nanoseconds { 2_000_000_000 }

  init(
    configuration: Configuration, transport: any DatagramTransport, advertised: Endpoint?,
    keeper: SnapshotKeeper?, tupleKeeper: TupleKeeper?, signer: (any FactAuthority)?, log: NodeLog?
  ) throws(ConfigurationError) {
    (self.log, notices) = (log, Feed(log: log))
    // A memory budget has no share for longer queues.
    inbox = Inbox(notices: notices, byteLimit: configuration.memoryBudget == nil ? Inbox.defaultByteLimit : 0)
    driver = try NodeDriver(
      configuration: configuration, transport: transport, advertised: advertised, keeper: keeper,
      tupleKeeper: tupleKeeper, signer: signer)
    // Uses the node's configuration, since a layer around the transport occupies part of each datagram.
    let core = driver.node.configuration
    (outbox, feed) = (Outbox(core), DeliveryFeed(inbox))
    driver.effects.missingContents = []
    staged = outbox.stage.emptyBuffer()
    (patience, pauses) = (ReaderPatience(core), PauseWatch(core.membership))
    driver.unhandled = { [unowned self] in
      Unhandled(
        messages: inbox.unread(atWork: true),
        events: events.unhandledGaps + inbox.unhandledGaps + (missed?.events ?? []))
    }
    driver.withdrawHandedOver = { [inbox] in inbox.withdraw() }
    if let name = keeper?.taken.setAside { notices.send(Notice(.messagesDamaged, name: name)) }
  }

  /// Messages that the application missed because it had stopped reading.
  var missedCount: UInt64 { missedBefore &+ (missed?.count ?? 0) }

  deinit {
    driver.destroy()
    reportEvents()
    finishEvents()
  }

  func step(readable: Bool, writable: Bool) -> EventLoopWait {
    isStepping = true
    defer { isStepping = false }
    var wait = EventLoopWait()
    var checkedAt: Instant = PauseWatch.now()
    let start: Instant = MonotonicClock.now()
    let (mustHold, isDue) = (holdsBack(now: start), lastDeadline <= start)
    // Whether writers that found no room may find some now. A step that only follows their own attempts makes none.
    var hasProgress = writable || writesSinceStep >= Self.writesPerStep || isDue || hasYielded
    driver.wantChanges(wantsChanges)
    updateLongReports()
    if wantedMemory.load(ordering: .relaxed) > 0 {
      driver.node.reserveMemory(wantedMemory.exchange(0, ordering: .relaxed), now: start)
    }
    // Other steps find nothing to receive. Deadlines count because streams close old connections while they receive.
    if !mustHold, readable || isDue || driver.hasArrived, receiveBatches() { hasProgress = true }
    checkStanding(now: checkedAt)
    if yieldsToAskers() {
      return EventLoopWait(deadline: Instant(), wantsWritable: isBlocked, wantsReadable: !mustHold)
    }
    // Before sending, so that this step sends the answers.
    if directInbox.responder != nil { deliverDirect() }
    followContacts()
    driver.node.startBurstsSlowly()
    // After receiving: acknowledgements may have made room for staged messages.
    let sent = driver.node.counters.broadcasts
    if turns.beginStep(), takeStaged() || driver.node.counters.broadcasts != sent { turns.didServeStage() }
    directInbox.step(&driver.node)
    if let borrower { lendMemory(to: borrower) }
    wait.wantsWritable = !driver.advance()
    reportChanges()
    driver.keepTuples()
    deliverDirect()
    if hasProgress { room.open() }
    writesSinceStep = 0
    isBlocked = wait.wantsWritable
    deliver()
    report()
    if isLeaveWanted { leaveWhenSent() }
    wait.deadline = min(driver.nextDeadline, directInbox.nextDeadline)
    if isLeaveWanted { wait.deadline = min(wait.deadline, leaveLatest) }
    if reminder.takeIfDue(now: start) {
      notices.send(Notice(.notJoined))
      readiness.wake()
    }
    wait.deadline = min(wait.deadline, min(joinLatest, reminder.deadline))
    if let search { wait.deadline = min(wait.deadline, search.deadline) }
    wait.wantsReadable = !mustHold
    wait.deadline = min(wait.deadline, patience.deadline(now: start))
    // The descriptor does not signal datagrams that were already received.
    if driver.hasArrived, !mustHold { wait.deadline = start }
    if !roles.isEmpty {
      // The pause may have begun in this step.
      checkedAt = PauseWatch.now()
      checkStanding(now: checkedAt)
      wait.deadline = min(wait.deadline, roles.step(driver: driver, now: start))
    }
    lastDeadline = wait.deadline
    pauses.expect(checkedAt + wait.deadline.since(start))
    if let free = driver.node.freeMemory { freeMemory.store(free, ordering: .relaxed) }
    return wait
  }

  /// Receives some batches of datagrams; returns whether there were any.
  private func receiveBatches() -> Bool {
    for round in 0..<Self.batchesPerStep {
      let count = driver.receive()
      guard count > 0 else { return round > 0 }
      if driver.effects.changes.fill > 0.5 { reportChanges() }
      // Waking a reader costs more than a batch does, so messages that arrive together are handed over together.
      if driver.effects.deliveries.fill > 0.5 {
        deliver()
        if inbox.isFull, !patience.isOver { break }
      }
      // A single datagram is usually the last, so another look at the socket would find nothing.
      if count == 1, !driver.hasArrived { break }
    }
    return true
  }

  /// Delivers answers to askers on this thread, and returns whether they run before the node sends. Their next question
  /// then carries the confirmation, which saves a datagram. The step after it always sends.
  private func yieldsToAskers() -> Bool {
    hasYielded = !hasYielded && directInbox.hasOnlyAnswersForLoop(driver.effects.direct)
    if hasYielded { deliverDirect() }
    return hasYielded
  }

  /// Whether this node's messages are to wait, as those of its neighbours do, because readers are behind.
  var waitsForOwnReaders: Bool { inbox.isFull && !patience.isOver }

  /// Delivers the messages that this node has broadcast to those who ask for them; see `echo`.
  func deliverOwn() {
    guard feed.hasOwn else { return }
    if patience.isOver, missed == nil { missed = MissedMessages() }
    feed.deliverOwn(mayWait: !patience.isOver, missed: &missed)
  }

  /// Whether datagrams are to wait in the system's buffer because readers are behind.
  private func holdsBack(now: Instant) -> Bool {
    let isFull = inbox.isFull
    let wasOver = patience.isOver
    let holds = patience.holdsBack(
      isFull: isFull, isEmpty: inbox.isEmpty, unread: inbox.waitingCount, now: now)
    if wasFull && !isFull || patience.isOver && !wasOver { driver.resumeDelivery() }
    if patience.isOver, !wasOver { notices.send(Notice(.notReading)) }
    wasFull = isFull
    // Senders would not slow down, and neighbours may need the datagrams' messages from this node.
    return holds && !driver.node.isLeftBehind(now: now)
  }

  /// Runs a command that may write, and gives it the next turn if the log has no room.
  func inTurn<Done>(_ command: (NodeClient) throws -> Attempt<Done>) rethrows -> Attempt<Done> {
    let (refused, sent) = (driver.node.refusedBroadcasts, driver.node.counters.broadcasts)
    let attempt = try command(self)
    if case .mustWait = attempt {
      if driver.node.refusedBroadcasts != refused { turns.didAttempt(isRefused: true) }
    } else if driver.node.counters.broadcasts != sent {
      turns.didAttempt(isRefused: false)
    }
    return attempt
  }

  /// Passes staged messages to the core until it accepts no more.
  ///
  /// - Returns: Whether it has accepted all.
  @discardableResult
  func takeStaged() -> Bool {
    guard !isBlocked else { return false }
    defer { deliverOwn() }
    while true {
      if staged.isRead {
        guard outbox.stage.exchange(&staged) else { return true }
        stagedBatches += 1
      }
      updateLongReports()
      deliverOwn()
      if inbox.wantsOwn, waitsForOwnReaders { return false }
      let (wantsOwn, now): (Bool, Instant) = (feed.wantsOwn, MonotonicClock.now())
      while !staged.isRead {
        let position = staged.position
        let message = staged.readMessage()
        do throws(BroadcastError) {
          let sequence: UInt64 = try driver.broadcast(message.payload, message.handling, now: now)
          if wantsOwn { queueEcho(message.payload, message.handling, sequence: sequence, now: now) }
        } catch .wouldBlock {
          staged.position = position
          return false
        } catch {
          // The node has left meanwhile, and the message is dropped.
        }
      }
      guard driver.send(now: now) else { return false }
    }
  }

  /// Hands delivered messages to the readers.
  private func deliver() {
    let isFull = inbox.isFull
    feed.injectedLoss?.apply(to: driver)
    if missed != nil, !inbox.isOverflowing { reportMissed() }
    let isSlow = isFull && !patience.isOver
    guard driver.effects.deliveries.count > 0, !isSlow || patience.allowance > 0 else { return }
    // After the node has left, they stay for the record of unread messages.
    guard !hasLeft || !inbox.isFinished else { return }
    // Without a reader, messages stay where they are: a batch for each would only cost memory.
    guard inbox.isRead || hasTap || driver.effects.deliveries.fill > 0.5 else { return }
    let batch =
      isSlow
      ? DeliveryBatch(messages: patience.takeAllowance(for: driver.effects.deliveries.count))
      : inbox.emptyBatch()
    driver.exchangeDeliveries(&batch.buffer)
    feed.injectedLoss?.didHandOver()
    swap(&batch.isSmall, &hasSmallBuffer)
    // Neighbours resend the messages for which there was no room.
    if isSlow { driver.resumeDelivery() }
    feed.reportLosses(of: driver, areRemoved: false)
    feed.deliver(batch, mayWait: !patience.isOver)
    // Without another subscription, readers are not woken for messages that only the tap has asked for.
    if hasTap, driver.node.topicCount == 0, !inbox.hasClaims, batch.hasOnlyTopics {
      return inbox.recycle(consume batch)
    }
    if patience.isOver, missed == nil { missed = MissedMessages() }
    inbox.deliver(consume batch, missed: &missed)
  }

  /// Notifies readers of the messages that they missed, before they receive later ones.
  private func reportMissed() {
    guard let gaps = missed.take() else { return }
    missedBefore &+= gaps.count
    for event in gaps.events { report(event) }
  }

  /// Sends updates, notices and events to their readers.
  func report() {
    feed.reportLosses(of: driver, areRemoved: true)
    if !driver.effects.transfers.isEmpty { reportTransfers() }
    if !driver.effects.notices.isEmpty { reportNotices() }
    if !driver.effects.events.isEmpty { reportEvents() }
    reportReadiness()
    settleJoin()
    if !deferredOffers.isEmpty, driver.node.isReady { deferredOffers.publish(in: roles, driver: driver) }
    if hasLeft, driver.node.lifecycle == .disconnected || driver.node.lifecycle == .initialized {
      // Its sequences have ended, so it will not join again.
      reportChanges()
      // Before the end, which is the last that readers of events wait for.
      reportMissed()
      driver.destroy()
      reportEvents()
      finishEvents()
    }
  }

  private func reportEvents() {
    for event in driver.takeEvents() {
      switch event {
      case .lifecycle(let lifecycle): didEnter(lifecycle)
      case .nameConflict(let holder): nameHolder = holder
      default: break
      }
      directInbox.note(event)
      report(event)
    }
  }

  private func report(_ event: Event) {
    log?.add(entry(for: event))
    events.send(event, member: events.wantsMembers ? driver.memberEvent(of: event) : nil)
  }

  private func finishEvents() {
    reportMissed()
    events.finish()
    tuples.finish()
    room.finish()
    roles.finish()
    directInbox.finish()
    transfers.finish()
    notices.finish()
  }

  private func didEnter(_ lifecycle: Lifecycle) {
    if lifecycle == .disconnected {
      reminder = JoinReminder(now: MonotonicClock.now())
    } else {
      reminder.cancel()
    }
    readiness.didEnter(lifecycle)
    outbox.stage.setOpen(lifecycle == .connected)
    if lifecycle == .connected { directInbox.overhear?(.joined) }
    if lifecycle == .connected, !readiness.isEnabled { joinLatest = MonotonicClock.now() + Self.listTime }
    guard lifecycle == .disconnected || lifecycle == .destroyed else { return }
    endJoin(isConnected: false)
    search = nil
    for waiter in leaveWaiters { waiter.resume() }
    leaveWaiters = []
    if hasLeft && lifecycle == .disconnected { inbox.finish() }
  }
}

// Waiting to be a member that knows the others.
extension NodeClient {
  /// Ends an attempt to join once the node is ready. An agent waits only until it knows the other members, so that it can send
  /// to them.
  private func settleJoin() {
    guard !joinWaiters.isEmpty else { return }
    let canSend: Bool =
      joinLatest != .never && (driver.node.knowsMembers || MonotonicClock.now() >= joinLatest)
    guard canSend || driver.node.isReady else { return }
    endJoin(isConnected: driver.node.lifecycle == .connected)
  }

  private func endJoin(isConnected: Bool) {
    let outcome = JoinOutcome(isConnected: isConnected, nameHolder: nameHolder)
    for waiter in joinWaiters { waiter.resume(returning: outcome) }
    (joinWaiters, joinLatest) = ([], .never)
  }

  /// Whether a node that has not joined is still within the time that a program may need to set itself up.
  var mayJoinSoon: Bool { reminder.deadline != .never }
}

// Called by the actor, on the loop's thread.
extension NodeClient {
  /// Starts joining through contacts, or through those that a search finds; the continuation receives the
  /// outcome.
  func join(
    _ contacts: [Endpoint], through search: ContactSearch?,
    _ continuation: CheckedContinuation<JoinOutcome, Never>
  ) {
    // Other calls may have run since the caller's checks.
    let isConnected = driver.node.lifecycle == .connected
    guard !hasLeft, !isConnected, !Task.isCancelled else {
      return continuation.resume(returning: JoinOutcome(isConnected: isConnected && !hasLeft))
    }
    nameHolder = nil
    joinWaiters.append(continuation)
    self.search = search
    driver.join(contacts, areFollowed: search != nil)
    report()
  }

  /// Ends an attempt to join. A node that has already been accepted stays a member.
  func giveUpJoining() {
    guard driver.node.lifecycle == .joining else { return endJoin(isConnected: false) }
    driver.leave()
    report()
  }

  /// Leaves after all staged messages were sent, and then resumes the continuation.
  func leave(_ continuation: CheckedContinuation<Void, Never>) {
    hasLeft = true
    if driver.node.lifecycle == .leaving || isLeaveWanted {
      leaveWaiters.append(continuation)
      return
    }
    guard driver.node.lifecycle == .connected || driver.node.lifecycle == .joining else {
      inbox.finish()
      report()
      continuation.resume()
      return
    }
    leaveWaiters.append(continuation)
    outbox.stage.setOpen(false)
    isLeaveWanted = true
    leaveLatest = driver.node.handoverDeadline(now: MonotonicClock.now())
  }

  /// Leaves once the core has accepted all staged messages, or on timeout.
  private func leaveWhenSent() {
    leaveLatest = driver.node.handoverDeadline(now: MonotonicClock.now())
    guard takeStaged() || MonotonicClock.now() >= leaveLatest else { return }
    isLeaveWanted = false
    while !staged.isRead || outbox.stage.exchange(&staged) {
      let (payload, handling) = staged.readMessage()
      let isLong = payload.count > outbox.shortLimit(topicLength: handling.topic.count, order: handling.order)
      if handling.level == .reliable || isLong { driver.node.unsentMessages += 1 }
    }
    driver.leave()
    _ = driver.advance()
    report()
  }

  /// Ends the node without sending, delivering or saving anything more. Call it after the loop has stopped.
  func crash() {
    guard driver.node.lifecycle != .destroyed else { return }
    (hasLeft, hasCrashed, isLeaveWanted) = (true, true, false)
    roles.didCrash()
    _ = inbox.withdraw()
    driver.tupleKeeper?.dropUncommitted()
    driver.destroy()
    reportEvents()
    finishEvents()
    finish()
  }

  /// Closes the descriptors of the transport. Call it after the loop has stopped watching them.
  func closeTransport() {
    (socket, search) = (nil, nil)
    driver.closeTransport()
  }

  /// Ends the mailboxes from any thread, since the node is being freed. Events end when the loop releases
  /// this client.
  func finish() {
    inbox.finish()
    outbox.stage.setOpen(false)
  }
}
