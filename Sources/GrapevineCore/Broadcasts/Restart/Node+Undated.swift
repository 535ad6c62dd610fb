// Messages whose age is unknown, because a member has kept them on its disk during a reboot.

extension Node {
  /// Returns whether aged messages count as history, although their age does not prove it.
  ///
  /// Numbers prove that undated messages are no history when this member has received an earlier one as new. Otherwise nobody can tell. A
  /// member without memory takes those of an ended run as history, and reports the possible loss. In other cases they are marked as repeated.
  mutating func judgeUndated(_ run: borrowing GossipRun, now: Instant, into effects: inout Effects) -> Bool {
    let (start, skipped): (UInt64, UInt64) = (
      broadcasts.streams[run.place].settled.start, broadcasts.streams[run.place].settled.skipped
    )
    // Chosen here: no machine boots within a second.
    guard run.header.hops == Repetitions.undatedHops, run.header.level == .reliable,
      run.arrival.sentAt.age(at: now) > 1_000_000_000,
      run.last > start, run.floorBefore <= max(start, skipped)
    else { return false }
    // Rumours also reach these hops by ageing, and so may the messages of a running sender on a long way.
    guard !broadcasts.past.isReturning, broadcasts.strategy != .rumour,
      !membership.isListed(run: run.header.origin)
    else {
      broadcasts.past.repetitions.mark(
        run.header.origin, through: max(run.last, broadcasts.streams[run.place].knownHigh))
      return false
    }
    if broadcasts.past.undatedAt.map({ $0 < run.arrival.sentAt.latest(at: now) }) ?? true {
      broadcasts.past.undatedAt = now
      effects.add(Notice(.messagesUndated))
    }
    return true
  }
}

extension Notice.Kind {
  /// Another member retained messages across a reboot, so their age is unknown. This member treats them as
  /// history, although some may have been sent after it joined.
  ///
  /// Reload any state that you derive from messages. To prevent this, run this member with a data directory.
  public static let messagesUndated: Notice.Kind = Notice.Kind("messagesUndated") { _ in
    """
    messages that another member retained across a reboot are treated as history, because their age is \
    unknown: some may be new to this member. Reload any state derived from messages, and run this member \
    with a data directory
    """
  }
}
