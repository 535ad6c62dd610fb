// The run: one event after the other.

import GrapevineCore

extension Simulation {
  /// Handles everything that happens up to `time`.
  package func run(until time: Instant) {
    while let next = queue.nextTime, next <= time, let event = queue.removeFirst() {
      now = event.time
      eventCount += 1
      handle(event)
    }
    now = max(now, time)
  }

  private func handle(_ event: SimulationEvent) {
    let target = Int(event.target)
    mix(event.time.nanoseconds)
    mix(UInt64(event.kind.rawValue) << 32 | UInt64(UInt32(bitPattern: event.target)))
    switch event.kind {
    case .action:
      actions[target](self)
    case .timer:
      guard processes[target].armed == event.time else { return }
      processes[target].armed = .never
      settle(target)
    case .resume:
      resume(target)
    case .access:
      guard let bytes = event.bytes else { return }
      enterSite(bytes, Int(event.length), of: target, from: Int(event.source))
    case .arrival:
      guard let bytes = event.bytes else { return }
      arrive(bytes, Int(event.length), at: target, from: Int(event.source))
    }
  }

  private func arrive(_ bytes: UnsafeMutableRawPointer, _ length: Int, at target: Int, from source: Int) {
    guard processes[target].node != nil else {
      traffic.droppedAbsent &+= 1
      bytes.deallocate()
      return
    }
    if isLostOnArrival(at: target) {
      traffic.droppedLoss &+= 1
      bytes.deallocate()
      return
    }
    let datagram = UnsafeRawBufferPointer(start: bytes, count: length)
    mixBytes(datagram)
    if isPaused(target) || isBlocked(target) { return keep(bytes, length, for: target, from: source) }
    receive(datagram, at: target, from: Self.endpoint(of: source))
    bytes.deallocate()
    settle(target)
  }

  /// Gives a datagram to the node.
  func receive(_ datagram: UnsafeRawBufferPointer, at target: Int, from source: Endpoint) {
    traffic.arrived &+= 1
    traffic.bytesArrived &+= UInt64(datagram.count)
    guard let datagram = open(datagram, at: target, from: source) else { return }
    tellTimeOfDay(target)
    withReaders(of: target) {
      processes[target].node?.pointee.receive(
        datagram.bytes, from: source, now: clock(of: target), into: &effects)
    }
  }

  /// Does a driver's steps after each input: advance, flush, send, deliver, retry waiting messages, arm the one timer.
  func settle(_ process: Int) {
    guard let node = processes[process].node, !isPaused(process) else { return }
    let now = clock(of: process)
    tellTimeOfDay(process)
    if startsBurstsSlowly { node.pointee.startBurstsSlowly() }
    repeat {
      withReaders(of: process) { advance(node, of: process, now: now) }
      if checksInvariants { checkInvariants(process, now: now) }
      if processes[process].application != nil { keepMessages(of: process) }
      report(process)
    } while takeWaiting(process)
    arm(process)
  }

  /// Does the work that is due, and sends all datagrams.
  private func advance(_ node: UnsafeMutablePointer<Node>, of process: Int, now: Instant) {
    node.pointee.advance(now: now, into: &effects)
    var more = true
    while more {
      more = node.pointee.flush(now: now, into: &effects)
      for index in 0..<effects.datagrams.count {
        transmit(effects.datagrams.record(index), index, from: process)
      }
      effects.removeDatagrams()
    }
  }

  private func checkInvariants(_ process: Int, now: Instant) {
    do throws(BrokenInvariant) {
      guard let node = processes[process].node else { return }
      try processes[process].overdue.check(node.pointee, now: now)
    } catch {
      fatalError("seed \(seed), process \(process) at \(now.nanoseconds) ns: \(error)")
    }
  }

  private func report(_ process: Int) {
    guard hasEffects else { return }
    mixEffects()
    for index in 0..<effects.deliveries.count {
      let record = effects.deliveries.record(index)
      deliveryObserver?(process, record, effects.deliveries.topic(index), effects.deliveries.payload(index))
      observer?(
        .delivery(
          node: process, origin: record.origin, sequence: record.sequence, level: record.level,
          hops: record.hops),
        effects.deliveries.payload(index))
    }
    effects.removeDeliveries()
    reportChanges(process)
    reportDirect(process)
    reportTransfers(process)
    for event in effects.events {
      expectMember(of: event, at: process)
      observer?(.event(node: process, event), UnsafeRawBufferPointer(start: nil, count: 0))
    }
    effects.removeEvents()
    for notice in effects.notices { noticeObserver?(process, notice) }
    effects.removeNotices()
  }

  /// Whether the last step left more than datagrams, which is rare.
  private var hasEffects: Bool {
    effects.deliveries.count + effects.changes.count + effects.direct.count > 0
      || !effects.outcomes.isEmpty || !effects.transfers.isEmpty || !effects.events.isEmpty
      || !effects.notices.isEmpty
  }

  private func arm(_ process: Int) {
    guard let node = processes[process].node else { return }
    var deadline = min(node.pointee.nextDeadline, processes[process].application?.keeper?.deadline ?? .never)
    guard deadline != .never else { return }
    if hasSpecial, let special = processes[process].special { deadline = special.clock.time(of: deadline) }
    // A deadline that has come already is handled one nanosecond later: virtual time must move on.
    let time = max(deadline, now + 1)
    processes[process].haste = deadline > now ? 0 : processes[process].haste + 1
    precondition(
      processes[process].haste < Self.hasteLimit,
      "process \(process) never rests: at \(now.nanoseconds) ns it had something to do for too long")
    guard time < processes[process].armed else { return }
    processes[process].armed = time
    queue.schedule(.timer, process, at: time)
  }

  /// Steps in a row that a node may ask for at once. Chosen here: the longest work in pieces takes a few thousand.
  private static var hasteLimit: Int { 100_000 }
}
