// Names slow members to the whole cluster.
//
//   SLOW   0 0x42  run(8)  left behind(1)        as a broadcast on the system lane
//
// Only its neighbours see that a member is slow, but senders anywhere wait for it. So they report it for as long as that lasts.

extension SystemMessage {
  /// A neighbour of the sender is slow.
  static let slow: UInt8 = 0x42
}

/// A member that is too slow for the messages of the others.
package struct SlowMember: Sendable, Equatable {
  package var run: MemberID
  /// Whether senders have stopped waiting for it.
  package var isLeftBehind: Bool
}

/// What a node knows about slow members, and the state that it needs while it is a slow relay itself.
struct Slowness {
  var reports: SlowMembers = SlowMembers()
  var watch: DependencyWatch = DependencyWatch()
  var relay: RelayQueue = RelayQueue()
}

/// The members that were reported as slow of late.
struct SlowMembers {
  private var entries: [(member: SlowMember, until: Instant)] = []

  /// The time for which a report counts; it is repeated after a third. Chosen here: a slow reader confirms in steps of seconds.
  static var lifetime: Nanoseconds { 9_000_000_000 }
  /// The members that are listed at most. Chosen here: more do not fit into a line.
  private static var limit: Int { 16 }

  func current(now: Instant) -> [SlowMember] { entries.filter { now < $0.until }.map(\.member) }

  /// Whether a recent report says that senders no longer wait for a member.
  func isLeftBehind(_ run: MemberID, now: Instant) -> Bool {
    entries.contains { $0.member == SlowMember(run: run, isLeftBehind: true) && now < $0.until }
  }

  /// Whether no recent report says as much.
  func lacks(_ member: SlowMember, now: Instant) -> Bool {
    !entries.contains { covers($0.member, member) && $0.until.since(now) > Self.lifetime / 3 * 2 }
  }

  /// Records a report, and returns whether it is news.
  mutating func add(_ member: SlowMember, age: Nanoseconds, now: Instant) -> Bool {
    guard age < Self.lifetime else { return false }
    entries.removeAll { now >= $0.until }
    let until = now + (Self.lifetime - age)
    guard let index = entries.firstIndex(where: { $0.member.run == member.run }) else {
      guard entries.count < Self.limit else { return false }
      entries.append((member, until))
      return true
    }
    let isNews = !covers(entries[index].member, member)
    entries[index] = (isNews ? member : entries[index].member, max(until, entries[index].until))
    return isNews
  }

  private func covers(_ known: SlowMember, _ member: SlowMember) -> Bool {
    known.run == member.run && (known.isLeftBehind || !member.isLeftBehind)
  }
}

extension Node {
  /// Returns the members that are slow now; this node may be among them.
  package func slowMembers(now: Instant) -> [SlowMember] {
    slowness.reports.current(now: now).filter { !hasEnded($0.run) }
  }

  /// Whether the list of members lacks a run, or knows that it is over.
  private func hasEnded(_ run: MemberID) -> Bool {
    guard configuration.membership != nil, run != identity else { return false }
    return membership.table.place(ofRun: run.value).map { !membership.table[$0].isLiving } ?? true
  }

  /// Measures the waits for the neighbours, and reports the slow ones.
  @inline(never)
  mutating func checkSlowNeighbours(now: Instant, into effects: inout Effects) {
    broadcasts.leaveLateParents(links, now: now)
    broadcasts.spareUplink(links, now: now)
    var queues: SlotSet = []
    for slot in links.up {
      measureWait(for: slot, now: now)
      guard !Uplink.isSilent(links[slot], now: now) else { continue }
      if broadcasts.hasPush(slot, links) || transfers.hasFragments(slot) { queues.insert(slot) }
    }
    let leftBehind: SlotSet = broadcasts.window.waits.leftBehind
    let slow: SlotSet = broadcasts.window.judge(
      isBehind: broadcasts.lacksBacklog, queues: queues, &broadcasts.store, broadcasts.streams, links,
      now: now)
    if !(broadcasts.window.waits.leftBehind - leftBehind).isEmpty { transfers.leaveBehind(routes, now: now) }
    report(slow, now: now, into: &effects)
    checkRelay(now: now, into: &effects)
  }

  private mutating func measureWait(for slot: Int, now: Instant) {
    let isConfirmed: Bool =
      broadcasts.window.waits.mark(of: slot).map {
        !broadcasts.lacks($0, on: slot, links, now: now) && !transfers.lacks($0, on: slot, routes)
      } ?? true
    let arrears: Arrears? =
      transfers.arrears(of: slot, routes) ?? broadcasts.arrears(of: slot, links, now: now)
    let time: Nanoseconds = NeighbourWaits.period + 4 * links[slot].path.roundTrip.least
    let isExcused: Bool = transfers.isReceiving(for: time, besides: links[slot].peer, now: now)
    broadcasts.window.measure(slot, isConfirmed: isConfirmed, isExcused: isExcused, arrears, links, now: now)
    // A neighbour that is left behind has to confirm quickly, so it is asked to.
    guard broadcasts.window.waits.leftBehind.contains(slot), let mark = broadcasts.window.waits.mark(of: slot)
    else {
      return
    }
    if let place = broadcasts.streams.place(of: mark.origin, .reliable) {
      broadcasts.digests.ask(slot, of: place, now: now)
    }
    transfers.ask(slot, about: mark, routes)
  }

  private mutating func report(_ slow: SlotSet, now: Instant, into effects: inout Effects) {
    for slot in slow {
      let member = SlowMember(
        run: MemberID(links[slot].peer), isLeftBehind: broadcasts.window.waits.leftBehind.contains(slot))
      guard !hasEnded(member.run), slowness.reports.lacks(member, now: now) else { continue }
      record(member, age: 0, now: now, into: &effects)
      withUnsafeTemporaryAllocation(byteCount: SystemMessage.header + 9, alignment: 8) { bytes in
        var writer = Writer(bytes)
        writer.write(UInt16(SystemMessage.slow))
        writer.write(member.run.value)
        writer.write(UInt8(member.isLeftBehind ? 1 : 0))
        // Without room, the next report follows in time.
        try? broadcast(system: writer.written(from: 0), now: now)
      }
    }
  }

  /// Handles SLOW.
  mutating func onSlow(
    _ payload: UnsafeRawBufferPointer, age: Nanoseconds, now: Instant, into effects: inout Effects
  ) {
    var cursor = Cursor(
      RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: payload[SystemMessage.header...])))
    guard let run = try? cursor.read(UInt64.self), let flags = try? cursor.read(UInt8.self), run != 0 else {
      counters.droppedInvalid &+= 1
      return
    }
    record(SlowMember(run: MemberID(run), isLeftBehind: flags & 1 != 0), age: age, now: now, into: &effects)
  }

  private mutating func record(
    _ member: SlowMember, age: Nanoseconds, now: Instant, into effects: inout Effects
  ) {
    guard !hasEnded(member.run), slowness.reports.add(member, age: age, now: now) else { return }
    let kind: Notice.Kind = member.isLeftBehind ? .memberLeftBehind : .slowMember
    effects.add(Notice(kind, member: member.run == identity ? nil : member.run))
  }
}

extension Notice.Kind {
  /// `member` is a slow consumer: it receives or reads messages more slowly than they are published. Back
  /// pressure slows the publishers down to its speed. A member that has crashed can be reported too, in the
  /// seconds before its failure is detected.
  ///
  /// If it is still running, speed up its reader or its network link. To stop waiting for slow consumers, set
  /// `slowMemberLimit` (`--leave-slow-after`) on all members.
  public static let slowMember: Notice.Kind = Notice.Kind("slowMember") { notice in
    """
    \(notice.label) is a slow consumer or has stopped responding, and senders are waiting for it: if it is \
    still running, speed up its reader or its network link, or set slowMemberLimit (--leave-slow-after) on \
    all members
    """
  }

  /// `member` has been a slow consumer for `Configuration.slowMemberLimit`, so publishers no longer wait for
  /// it. It reports gaps unless it catches up from the retained messages.
  ///
  /// If it is still running, speed up its reader or its network link.
  public static let memberLeftBehind: Notice.Kind = Notice.Kind("memberLeftBehind") { notice in
    """
    \(notice.label) is a slow consumer or has stopped responding, and is left behind, so senders no longer \
    wait for it: it loses messages unless it catches up while they are retained. If it is still running, \
    speed up its reader or its network link
    """
  }
}
