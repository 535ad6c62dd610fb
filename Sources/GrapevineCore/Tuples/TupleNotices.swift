// Tells people of tuples that this node refuses for their size, or drops because they were removed long ago.

/// The notices about tuples that are still to be given.
struct TupleNotices {
  private var refusal: Notice?
  /// The hashes of the keys that were named last.
  private var named: SIMD16<UInt64> = SIMD16()
  private var namedCount: Int = 0
  private var namings: LeakyBucket = LeakyBucket()
  /// The key and the size of the first tuple for which the map had no room.
  private(set) var firstWithoutRoom: String?
  private var dropped: Int = 0
  /// When the dropped tuples are reported.
  private(set) var deadline: Instant = .never

  /// The time between further refusals that are named. Chosen here: the first ones have said what to do.
  private static var namingInterval: Nanoseconds { 600_000_000_000 }

  /// Records that a value is longer than `limit`.
  mutating func didRefuse(_ key: UnsafeRawBufferPointer, length: Int, limit: Int, now: Instant) {
    let hash = RemovedKey(key: key).word
    guard refusal == nil, !named.indices.contains(where: { named[$0] == hash }),
      namings.pay(interval: Self.namingInterval, burst: UInt64(named.scalarCount), now: now)
    else { return }
    named[namedCount % named.scalarCount] = hash
    namedCount &+= 1
    refusal = Notice(.tupleTooLong)
    refusal?.count = length
    refusal?.subject =
      "\(String(decoding: key, as: UTF8.self).debugDescription) has \(length) bytes, more than \(limit)"
  }

  /// Records that the map has no room for a tuple.
  mutating func didLackRoom(for record: TupleRecord) {
    guard firstWithoutRoom == nil else { return }
    firstWithoutRoom =
      "\(String(decoding: record.key, as: UTF8.self).debugDescription) of \(record.value.count) bytes"
  }

  /// Records that a tuple was dropped. Those of one comparison share a notice.
  mutating func didDrop(now: Instant) {
    dropped += 1
    deadline = min(deadline, now + ClockNotices.delay)
  }

  /// Gives the notices that are due.
  mutating func report(now: Instant, into effects: inout Effects) {
    if let refusal = refusal.take() { effects.add(refusal) }
    guard now >= deadline else { return }
    var notice = Notice(.tuplesDropped)
    (notice.count, dropped, deadline) = (dropped, 0, .never)
    effects.add(notice)
  }
}

extension Notice.Kind {
  /// This member refused a tuple from another member, because its value of `count` bytes exceeds
  /// `TupleRules.valueLimit`.
  ///
  /// Set the same `valueLimit` (`--value-limit`) on all members.
  public static let tupleTooLong: Notice.Kind = Notice.Kind("tupleTooLong") { notice in
    """
    the tuple \(notice.subject ?? "of another member is too large"), so this member refused that value: set \
    the same valueLimit (agents: --value-limit) on all members
    """
  }

  /// This member dropped `count` tuples that the cluster had removed so long ago that their tombstones have
  /// expired. This typically happens when a member returns after a long time offline.
  ///
  /// Usually no action is needed. A SQLite store saves the dropped tuples in a file next to it, such as
  /// `tuples.sqlite.dropped`, and `grapevine tuples restore` restores them.
  public static let tuplesDropped: Notice.Kind = Notice.Kind("tuplesDropped") { notice in
    """
    this member dropped \(notice.counted("tuple")) that the cluster had removed earlier: a SQLite store \
    saves them in a file such as tuples.sqlite.dropped, and 'grapevine tuples restore' restores them
    """
  }
}
