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
  /// This node refuses a tuple whose value of `count` bytes is longer than `TupleRules.valueLimit`.
  public static let tupleTooLong: Notice.Kind = Notice.Kind("tupleTooLong") { notice in
    "the tuple \(notice.subject ?? "of another member is too long"), so this member lacks that value: give all members the "
      + "same valueLimit (--value-limit of agents)"
  }

  /// This node has dropped `count` tuples that were removed in the cluster so long ago that their tombstones are released.
  public static let tuplesDropped: Notice.Kind = Notice.Kind("tuplesDropped") { notice in
    "this member has dropped \(notice.counted("tuple")) that the cluster had removed earlier. With a store in SQLite, they are "
      + "beside it, as in tuples.sqlite.dropped, and 'grapevine tuples restore' brings them back"
  }
}
