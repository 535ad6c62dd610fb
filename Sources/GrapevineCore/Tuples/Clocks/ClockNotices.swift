// Reports wrong clocks: each once, and only after it has been wrong for a while.

/// The notices about clocks that were given, and those that are due.
struct ClockNotices {
  /// A member with a wrong clock, and the milliseconds by which it is ahead; all zero when unused.
  private struct WrongClock: BitwiseCopyable {
    var run: UInt64 = 0
    var lead: Int64 = 0
  }

  private struct WrongClocks: BitwiseCopyable {
    private var runs: SIMD8<UInt64> = SIMD8()
    private var leads: SIMD8<Int64> = SIMD8()

    var indices: Range<Int> { runs.indices }

    subscript(index: Int) -> WrongClock {
      get { WrongClock(run: runs[index], lead: leads[index]) }
      set { (runs[index], leads[index]) = (newValue.run, newValue.lead) }
    }
  }

  /// The delay from the first sign of a wrong clock to its notice. Chosen here: enough to find out which clock is wrong.
  static var delay: Nanoseconds { 2_000_000_000 }

  /// When the next notice is due; `never` while there is nothing to report.
  private(set) var deadline: Instant = .never
  /// The last notice about this node's clock: 1 for ahead, -1 for behind, 0 for right.
  private var toldOwn: Int = 0
  /// Writers with refused tuples since then.
  private var refused: WrongClocks = WrongClocks()
  /// The members that were reported.
  private var told: SIMD32<UInt64> = SIMD32()

  /// Records that a neighbour has reported its clock.
  mutating func didMeasure(isWrong: Bool, now: Instant) {
    if isWrong || toldOwn != 0 { deadline = min(deadline, now + Self.delay) }
  }

  /// Records that a tuple was refused, because its timestamp was `lead` milliseconds ahead.
  mutating func didRefuse(_ run: UInt64, lead: UInt64, now: Instant) {
    let known = refused.indices.first { refused[$0].run == run }
    guard !wasTold(run), let place = known ?? refused.indices.first(where: { refused[$0].run == 0 }) else {
      return
    }
    refused[place] = WrongClock(run: run, lead: max(refused[place].lead, Int64(clamping: lead)))
    deadline = min(deadline, now + Self.delay)
  }

  /// Removes all writers with refused tuples: the clock that refused them may have been wrong.
  mutating func forgetRefused() { refused = WrongClocks() }

  /// Gives the notices that are due.
  ///
  /// - Parameter own: This node's run.
  mutating func report(
    _ clock: HybridClock, _ neighbours: borrowing NeighbourClocks, _ links: borrowing FixedTable<TupleLink>,
    _ writers: borrowing TupleWriters, _ members: borrowing MemberTable, own: UInt64,
    into effects: inout Effects
  ) {
    deadline = .never
    defer { forgetRefused() }
    let before = toldOwn
    if let common = neighbours.commonOrigin(clock), common.voices > 1 {
      reportOwn(lead: clock.told &- common.origin, skew: clock.skew, into: &effects)
    }
    // Otherwise this node's own clock is wrong, or just was, and all others only seem so.
    guard toldOwn == 0, before == 0 else { return }
    for place in told.indices where told[place] != 0 {
      if !writers.isLiving(told[place], own: own) { told[place] = 0 }
    }
    for slot in neighbours.slots where neighbours.usesClock(slot) {
      guard let lead = neighbours.wrongLead(of: slot, clock) else { continue }
      report(WrongClock(run: links[slot].peer, lead: lead), writers, members, own: own, into: &effects)
    }
    for place in refused.indices where refused[place].run != 0 {
      report(refused[place], writers, members, own: own, into: &effects)
    }
  }

  /// Reports when this node's clock has become wrong or right. With a single neighbour, either clock may be the wrong one.
  private mutating func reportOwn(lead: Int64, skew: UInt64, into effects: inout Effects) {
    let isWrong = lead.magnitude > skew
    // Hysteresis: a clock at the limit is not reported repeatedly.
    guard isWrong || lead.magnitude <= skew - skew / 8 else { return }
    let state = isWrong ? Int(lead.signum()) : 0
    guard state != toldOwn else { return }
    toldOwn = state
    effects.add(isWrong ? .clock(lead: lead) : Notice(.clockRight))
  }

  /// Reports a member, unless it was reported before or the list is full. So nobody can make a node repeat a notice.
  private mutating func report(
    _ wrong: WrongClock, _ writers: borrowing TupleWriters, _ members: borrowing MemberTable, own: UInt64,
    into effects: inout Effects
  ) {
    guard wrong.run != own, writers.isLiving(wrong.run, own: own), !wasTold(wrong.run),
      let free = told.indices.first(where: { told[$0] == 0 })
    else { return }
    told[free] = wrong.run
    var notice = Notice.clock(of: wrong.run, lead: wrong.lead)
    for place in 0..<members.placesUsed where members[place].run == wrong.run {
      notice.name = members.member(place)?.name
    }
    effects.add(notice)
  }

  private func wasTold(_ run: UInt64) -> Bool { told.indices.contains { told[$0] == run } }
}
