// Sending messages until they arrive, and handling each once.

extension Scamp {
  /// Attempts to send a message; with the waits between them they last as long as a dead link is watched.
  private static var repetitionLimit: UInt8 { 5 }

  /// The errands that a neighbour may send, and the subscriptions of all members together: one each interval, and a
  /// burst at once. Further ones are not confirmed, and are resent later. Chosen here: enough for a cluster that
  /// grows by hundreds of members a second.
  private static var errandInterval: Nanoseconds { 5_000_000 }
  private static var subscriptionInterval: Nanoseconds { 10_000_000 }
  private static var burst: UInt64 { 128 }

  /// The time between two subscriptions of one neighbour. Chosen here: the shortest lease.
  static var resubscribeInterval: Nanoseconds { 1_000_000_000 }

  /// Sends a message, and again until it is confirmed.
  mutating func tell(
    _ message: ScampMessage, on slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    links[slot].arc.errandNumber &+= 1
    let number = links[slot].arc.errandNumber
    links.arcs.errands.add(
      Errand(
        message: message, slot: UInt8(truncatingIfNeeded: slot), number: number,
        link: links[slot].handshake.nonce, dueAt: now + links[slot].probeTime))
    send(message, number: number, on: slot, &links, now: now, counters: &counters, into: &effects)
  }

  private func send(
    _ message: ScampMessage, number: UInt16, on slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    links.send(on: slot, now: now, counters: &counters, into: &effects) { links, writer in
      if case .arc = message {
        // A repetition carries the present state of the arc, not the one at its first sending.
        ScampMessage.arc(isHeld: links[slot].arc.isOut).write(number: number, to: &writer)
      } else {
        message.write(number: number, to: &writer)
      }
    }
  }

  /// Repeats unconfirmed errands. Those of a lost link are rerouted.
  mutating func repeatErrands(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard now >= links.arcs.errands.firstDue else { return }
    var index = 0
    // Those that are rerouted here are new at the end, and not due.
    while index < links.arcs.errands.count {
      let errand = links.arcs.errands[index]
      let slot = Int(errand.slot)
      let isLinked = links.up.contains(slot) && links[slot].handshake.nonce == errand.link
      if isLinked, errand.dueAt > now {
        index += 1
      } else if isLinked, errand.repetitions.count < Self.repetitionLimit {
        let wait = errand.repetitions.wait(
          timeout: 2 * links[slot].probeTime, limit: 16 * links[slot].probeTime)
        links.arcs.errands.repeated(index, dueAt: now + links.jittered(wait))
        // Perhaps the other end is down, and its DISCONNECT was lost.
        if errand.repetitions.count > 0 { links[slot].suspect(now: now) }
        send(
          errand.message, number: errand.number, on: slot, &links, now: now, counters: &counters,
          into: &effects)
        index += 1
      } else {
        links.arcs.errands.remove(index)
        if isLinked {
          counters.subscriptionsDropped &+= 1
        } else {
          reroute(errand.message, &links, now: now, counters: &counters, into: &effects)
        }
      }
    }
    links.arcs.errands.schedule()
  }

  private mutating func reroute(
    _ message: ScampMessage, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    switch message {
    case .subscription(let subscription, let hops):
      forward(subscription, hops: hops, &links, now: now, counters: &counters, into: &effects)
    case .indirect(let walk):
      hold(walk, &links, now: now, counters: &counters, into: &effects)
    case .subscribe, .arc, .adopt:
      break  // They were about the link, or are begun anew when nobody holds us.
    }
  }

  mutating func onMessage(
    _ kind: UInt8, from slot: Int, _ cursor: inout Cursor, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    switch kind {
    case MessageKind.taken:
      let number = try cursor.read(UInt16.self)
      links.arcs.errands.confirm(number, slot: slot, link: links[slot].handshake.nonce)
    case MessageKind.replace:
      let replace = try Replace(from: &cursor)
      onReplace(replace, from: slot, &links, now: now, counters: &counters, into: &effects)
    default:
      let number = try cursor.read(UInt16.self)
      let message = try ScampMessage(kind, from: &cursor)
      guard links[slot].arc.errands.pay(interval: Self.errandInterval, burst: Self.burst, now: now) else {
        counters.droppedExcess &+= 1
        return
      }
      if case .subscribe = message, !canSubscribe(at: slot, links, number: number, now: now) {
        counters.droppedExcess &+= 1
        return
      }
      links.send(on: slot, now: now, counters: &counters, into: &effects) { _, writer in
        writer.write(MessageKind.taken)
        writer.write(number)
      }
      guard links[slot].arc.isNewErrand(number) else { return }
      links[slot].arc.didReceiveErrand(number)
      handle(message, number: number, from: slot, &links, now: now, counters: &counters, into: &effects)
    }
    review(links, now: now)
  }

  private mutating func handle(
    _ message: ScampMessage, number: UInt16, from slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) {
    switch message {
    case .subscribe(let purpose, let lease):
      onSubscribe(purpose, lease, from: slot, &links, now: now, counters: &counters, into: &effects)
    case .indirect(let walk):
      onIndirect(walk, from: slot, &links, now: now, counters: &counters, into: &effects)
    case .subscription(let subscription, let hops):
      take(subscription, hops: hops, &links, now: now, counters: &counters, into: &effects)
    case .arc(let isHeld):
      // An older message that arrives after a newer one is out of date.
      guard Int16(bitPattern: number &- links[slot].arc.arcNumber) > 0 else { return }
      links[slot].arc.arcNumber = number
      links.setIn(slot, isHeld)
    case .adopt:
      guard now < adoptableUntil else {
        counters.droppedUnproven &+= 1
        return
      }
      settle(with: slot, &links, now: now, counters: &counters, into: &effects)
    }
  }

  /// Whether a neighbour may subscribe here now: each now and then, and not too many together. When it is sent
  /// again because its confirmation was lost, that is not counted.
  private func canSubscribe(at slot: Int, _ links: borrowing Links, number: UInt16, now: Instant)
    -> Bool
  {
    let link = links[slot]
    if !link.arc.isNewErrand(number) { return true }
    return now >= link.arc.subscribableAt
      && subscriptions.allows(interval: Self.subscriptionInterval, burst: Self.burst, now: now)
  }

  /// Counts one more subscription treated here.
  mutating func paySubscription(now: Instant) -> Bool {
    subscriptions.pay(interval: Self.subscriptionInterval, burst: Self.burst, now: now)
  }
}
