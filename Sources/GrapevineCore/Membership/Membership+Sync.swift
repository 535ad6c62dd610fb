// Anti-entropy: comparing tables with a neighbour repairs updates that did not reach a member.
//
// A newcomer receives its table this way, and every member compares periodically. Each end hashes the living members of
// its table in parts, by the first bits of their ids. Parts that differ are sent. The requester keeps the state, and
// retries when no reply arrives. The responder is stateless, and may start a comparison of its own.

/// The state of a comparison.
struct SyncState {
  /// When the next one begins.
  var at = Instant.never
  /// When this node became a member.
  var since = Instant()
  /// When the pending request is retried; never when there is none.
  var deadline = Instant.never
  var slot = 0
  var attempts = Retry()
  /// The number of bits of an id that select its part; 0 while whole tables are compared.
  var bits: UInt8 = 0
  /// The first part that was not compared.
  var next: UInt32 = 0
  /// The interval between comparisons.
  var pace: Pace
  /// Whether this node is a newcomer, which does not forward the table that it receives.
  var isNewcomer: Bool = true
  /// Whether the rest of the current datagram holds table contents.
  var isReadingContents: Bool = false
  var readiness = ListReadiness()

  init(interval: Nanoseconds) { pace = Pace(usual: interval) }

  /// Cancels the pending comparison and the next one.
  mutating func shut() {
    stop()
    (at, since, slot) = (.never, Instant(), 0)
  }

  mutating func stop() {
    deadline = .never
    attempts.reset()
    bits = 0
    next = 0
  }
}

extension Membership {
  /// The delay from a new link to the comparison. Chosen here: newcomers have been announced by then.
  static var syncDelay: Nanoseconds { 1_000_000_000 }
  /// The first pause of a new member. Chosen here: when many start at once, links change while updates are in transit.
  static var firstPause: Nanoseconds { 25_000_000 }
  private static var attemptLimit: Int { 5 }
  /// The least time between two requests of an older member. Chosen here: a neighbour that is new does not reply yet.
  private static var retryPause: Nanoseconds { 250_000_000 }
  /// The number of parts in one request: one for each bit of a `UInt64`.
  private static var partsAtOnce: Int { 64 }
  /// The maximum number of datagrams in one reply. Chosen here: as many as the smallest receive buffer holds
  /// for one neighbour.
  private static var framesPerAnswer: Int { 12 }
  /// The rate limit for a neighbour's requests. Chosen here: each costs some microseconds.
  private static var comparisonInterval: Nanoseconds { 2_000_000 }
  private static var comparisonBurst: UInt64 { 256 }
  /// How long members that failed or left are sent to neighbours. Chosen here: a member that missed the
  /// update has probed them itself by then.
  private static var tombstoneTime: Nanoseconds { 600_000_000_000 }

  /// Chooses a neighbour to compare member lists with.
  mutating func beginSync(_ links: borrowing Links, now: Instant) {
    sync.at = now + nextSyncPause(now: now)
    guard let slot = generator.slot(of: links.up) else { return }
    sync.stop()
    (sync.slot, sync.deadline) = (slot, now)
  }

  /// Sends the request of a comparison, for the first time or again.
  mutating func retrySync(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard sync.attempts.count < Self.attemptLimit else { return sync.stop() }
    // A neighbour that is a newcomer itself does not reply yet.
    if sync.attempts.count > 0, sync.bits == 0, let slot = generator.slot(of: links.up) { sync.slot = slot }
    sync.deadline = now + answerTime(links[sync.slot].path, now: now)
    sync.attempts.fail()
    compare(&links, now: now, counters: &counters, into: &effects)
  }

  /// Returns the timeout for a reply. It doubles with each retry, except for a newcomer that has measured the path.
  private func answerTime(_ path: Path, now: Instant) -> Nanoseconds {
    let pause = newPause(now: now)
    let isHasty = sync.isNewcomer && pause < Self.syncDelay && path.roundTrip.isMeasured
    let timeout = max(min(Self.retryPause, pause), path.answerTime)
    return isHasty ? timeout : sync.attempts.wait(timeout: timeout)
  }

  /// Returns the delay of an early comparison: at most half the time that this node has been a member. So the
  /// members of a new cluster quickly recover updates that they missed while links changed.
  func newPause(now: Instant) -> Nanoseconds {
    min(Self.syncDelay, max(Self.firstPause, now.since(sync.since) / 2))
  }

  private mutating func nextSyncPause(now: Instant) -> Nanoseconds {
    if case let since = sync.readiness.waitingSince, since != .never {
      return jittered(min(Self.syncDelay, max(Self.firstPause, now.since(since) / 2)))
    }
    let pause = newPause(now: now)
    return jittered(pause < Self.syncDelay ? pause : sync.pace.next())
  }

  /// Sends COMPARE, with the hashes of the next parts of the table.
  private mutating func compare(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    let (bits, first) = (sync.bits, Int(sync.next))
    let count = min(1 << Int(bits) - first, Self.partsAtOnce)
    let hashes = hashes(bits: bits, first: first, count: count)
    // The hash includes this node's announcement. Overtaking that would cost a newcomer a round trip.
    if bits == 0, sync.isNewcomer, !linkNews.hasTold(sync.slot) {
      var sent = Counters()
      links.send(on: sync.slot, now: now, counters: &counters, into: &effects) { _, writer in
        writeLinkNews(sync.slot, limit: .max, to: &writer, counters: &sent)
      }
      counters.newsSent &+= sent.newsSent
      counters.newsBytesSent &+= sent.newsBytesSent
    }
    links.send(on: sync.slot, now: now, counters: &counters, into: &effects) { _, writer in
      writer.write(MessageKind.compare)
      writer.write(bits)
      writer.writeVariable(UInt64(first))
      writer.writeVariable(UInt64(count))
      for part in 0..<count { writer.write(hashes[part]) }
    }
  }

  /// Returns the hashes of `count` parts of the table from `first` on, at most 64.
  private func hashes(bits: UInt8, first: Int, count: Int) -> SIMD64<UInt32> {
    var hashes: SIMD64<UInt32> = SIMD64()
    for part in hashes.indices where part < count {
      hashes[part] = table.hash(of: MemberPart(bits: bits, number: first + part))
    }
    return hashes
  }

  /// Handles COMPARE: sends the parts that differ, then COMPARED with the progress.
  mutating func onCompare(
    _ cursor: inout Cursor, from slot: Int, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    let bits = try cursor.read(UInt8.self)
    guard bits <= MemberPart.bitsLimit else { throw .outOfRange }
    let first = Int(truncatingIfNeeded: try cursor.readVariable(in: 0...(1 << UInt64(bits)) - 1))
    let count = Int(
      truncatingIfNeeded: try cursor.readVariable(
        in: 1...UInt64(min(Self.partsAtOnce, 1 << Int(bits) - first))))
    let theirs = try cursor.readBytes(UInt64(count) * 4)
    guard isOpen, isAnnounced else { return }
    guard
      links[slot].comparisons.pay(
        interval: Self.comparisonInterval, burst: Self.comparisonBurst, now: now)
    else {
      counters.droppedExcess &+= 1
      return
    }
    var differs: UInt64 = 0
    let ours = hashes(bits: bits, first: first, count: count)
    for part in 0..<count
    where UInt32(bigEndian: theirs.loadUnaligned(fromByteOffset: part * 4, as: UInt32.self)) != ours[part] {
      differs |= 1 << UInt64(part)
    }
    var next = first + count
    if bits == 0 {
      next = differs == 0 ? 0 : 1
      // The neighbour may have updates that this node lacks.
      if differs != 0, !sync.isNewcomer { sync.at = min(sync.at, now + jittered(newPause(now: now))) }
    } else {
      if differs != 0 { counters.syncs &+= 1 }
      next = sendParts(
        differs, bits: bits, first: first, count: count, on: slot, &links, now: now, counters: &counters,
        into: &effects)
    }
    // The number chooses the parts of a comparison. At its end, it vouches for the list: see `ListReadiness`.
    let members: UInt64 = sync.readiness.isReached || bits == 0 && next != 0 ? UInt64(table.livingCount) : 0
    links.send(on: slot, now: now, counters: &counters, into: &effects) { _, writer in
      writer.write(MessageKind.compared)
      writer.write(bits)
      writer.writeVariable(UInt64(next))
      writer.writeVariable(members)
    }
  }

  /// Sends the members of some parts.
  ///
  /// - Returns: The first part that was not sent.
  private mutating func sendParts(
    _ differs: UInt64, bits: UInt8, first: Int, count: Int, on slot: Int, _ links: inout Links,
    now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Int {
    var part = 0
    var previous: Int?
    for _ in 0..<Self.framesPerAnswer {
      while part < count, differs & 1 << UInt64(part) == 0 { part += 1 }
      guard part < count, effects.datagrams.hasRoom else { break }
      // The counters and the table belong to the node, and are lent to the writing function.
      var sent = Counters()
      links.send(on: slot, now: now, counters: &counters, into: &effects) { _, writer in
        writer.write(MessageKind.contents)
        while part < count {
          let members = MemberPart(bits: bits, number: first + part)
          while differs & 1 << UInt64(part) != 0, let place = table.place(in: members, after: previous) {
            guard !isCompared(table[place], now: now) || table.writeNews(place, to: &writer, counters: &sent)
            else { return }
            previous = place
          }
          (previous, part) = (nil, part + 1)
        }
      }
      counters.newsSent &+= sent.newsSent
      counters.newsBytesSent &+= sent.newsBytesSent
      if part >= count { break }
    }
    return first + part
  }

  /// Returns whether a member is sent to a neighbour whose part differs.
  private func isCompared(_ entry: MemberEntry, now: Instant) -> Bool {
    entry.isLiving || now.since(entry.since) < Self.tombstoneTime
  }

  /// Handles COMPARED: continues or ends the comparison.
  mutating func onCompared(
    _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    let bits = try cursor.read(UInt8.self)
    let next = try cursor.readVariable()
    let members = try cursor.readVariable()
    guard sync.deadline != .never, sync.slot == slot, bits == sync.bits else { return }
    sync.attempts.reset()
    if bits == 0 {
      guard next != 0 else {
        sync.pace.rest()
        return endSync(members: members)
      }
      sync.bits = MemberPart.bits(members: max(table.livingCount, Int(clamping: members)))
      sync.next = 0
    } else {
      guard next > UInt64(sync.next), next < 1 << UInt64(bits) else { return endSync(members: members) }
      sync.next = UInt32(truncatingIfNeeded: next)
    }
    sync.deadline = now
  }

  private mutating func endSync(members: UInt64) {
    sync.readiness.didCompare(living: table.livingCount, theirs: members, isEqual: sync.bits == 0)
    sync.stop()
    sync.isNewcomer = false
  }
}
