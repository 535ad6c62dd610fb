// Reports wrong clocks: each once, and only after it has been wrong for a while.

extension TupleMap {
  /// Reports the due notices about clocks.
  ///
  /// - Parameter members: The members, for their names.
  mutating func tellClocks(
    _ members: borrowing MemberTable, now: Instant, into effects: inout Effects
  ) {
    guard now >= watch.tellAt else { return }
    watch.tellAt = .never
    writers.fill(members)
    let before = watch.toldOwn
    tellOwnClock(into: &effects)
    // Otherwise this node's own clock is wrong, or just was, and all others only seem so.
    if watch.toldOwn == 0, before == 0 { tellOtherClocks(members, into: &effects) }
    watch.forgetRefused()
  }

  /// Reports when this node's clock has become wrong or right. With a single neighbour, either clock may be
  /// the wrong one.
  private mutating func tellOwnClock(into effects: inout Effects) {
    guard let common = commonOrigin(), common.voices > 1 else { return }
    let lead = clock.told &- common.origin
    let isWrong = lead.magnitude > clock.skew
    // Hysteresis: a clock at the limit is not reported repeatedly.
    guard isWrong || lead.magnitude <= clock.skew - clock.skew / 8 else { return }
    let state = isWrong ? Int(lead.signum()) : 0
    guard state != watch.toldOwn else { return }
    watch.toldOwn = state
    effects.add(isWrong ? .clock(lead: lead) : Notice(.clockRight))
  }

  /// Reports the members whose tuples are refused here, and those that refuse the tuples of others.
  private mutating func tellOtherClocks(_ members: borrowing MemberTable, into effects: inout Effects) {
    watch.forget { !writers.isLiving($0, own: identity) }
    for slot in 0..<links.count where isOff(slot) && !links[slot].isSteady {
      tell(links[slot].peer, lead(of: slot) ?? 0, members, into: &effects)
    }
    while let writer = watch.takeRefused() {
      tell(writer.run, writer.lead, members, into: &effects)
    }
  }

  private mutating func tell(
    _ run: UInt64, _ lead: Int64, _ members: borrowing MemberTable, into effects: inout Effects
  ) {
    guard run != identity, writers.isLiving(run, own: identity), watch.noteTold(run) else { return }
    var notice = Notice.clock(of: run, lead: lead)
    for place in 0..<members.placesUsed where members[place].run == run {
      notice.name = members.member(place)?.name
    }
    effects.add(notice)
  }
}
