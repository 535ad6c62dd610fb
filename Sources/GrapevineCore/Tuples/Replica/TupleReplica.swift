// The map of tuples over reliable links: no overlay, no members, no broadcasts.
//
// A new version is sent at once on every link, unless the other end receives it from another replica.
// Versions that were lost, because a link broke or was too slow, are found by comparing maps, as between
// neighbours of a cluster.
//
// A news message names its sender's neighbours, and the receiver does not forward it to them (self-pruning:
// Lim and Kim, MSWiM 2000). In a full mesh or a tree a tuple then costs one copy for each other replica. A
// replica that names neighbours it does not serve delays their updates until the next comparison.

/// One replica of a map of tuples, with up to 64 links to other replicas or to readers.
///
/// Links are reliable and ordered (TCP, local sockets); the driver owns them. It reports when one is up or
/// down, passes received messages to `receive`, and sends the output of `write` and `nextTuple` whenever a
/// link is writable. It calls `advance` at `nextDeadline`, which any other call may change.
///
/// Without a list of members, ephemeral tuples are refused and tombstones are kept for `TupleRules.horizon`.
/// A replica that was away for three quarters of it yields to those that were not. When two groups of
/// replicas were partitioned for that long, neither yields, and removed tuples may reappear.
///
/// Replicas trust each other as members of a cluster do (Docs/security.md). Malformed messages are refused.
package struct TupleReplica: ~Copyable {
  let identity: MemberID
  let messageLimit: Int
  var map: TupleMap
  /// The replicas at the other ends; 0 for none.
  let peers: FixedTable<UInt64>
  /// Links to replicas, including duplicate links to the same replica.
  var replicas: SlotSet = []
  /// When the summaries of all neighbours are to be requested, and the deadline for postponing that.
  var askAt = Instant.never
  var askBy = Instant.never
  /// When to check for old tombstones, as long as no other replica was ever linked.
  var forgetAt = Instant()
  var wasLinked = false
  /// Links with a comparison in progress at the other end, for which the sketch stays frozen.
  var comparers: SlotSet = []
  /// Links on which the next message begins with news, before replies to requests.
  var newsFirst: SlotSet = []
  /// The time of the last call. Work that was due by then is known to the driver.
  var present = Instant()

  /// Counts since the replica was created; messages count as datagrams.
  package internal(set) var counters = Counters()
  package internal(set) var newsCounters: NewsCounters = NewsCounters()

  /// The number of versions queued for slow links; links that are further behind are repaired by comparison.
  /// A power of two. Chosen here: a second of 65,536 writes; 1.5 MiB when all are used.
  static var newsSize: Int { 1 << 16 }

  /// Creates a replica without links.
  ///
  /// - Parameters:
  ///   - identity: This run, drawn at random; the writer of what is published here.
  ///   - rules: The limits and times.
  ///   - links: The maximum number of links at once; 1 to 64.
  ///   - messageLimit: The longest message, in bytes, at least 2,048; larger values are sent separately, in
  ///     pieces.
  ///   - seed: The seed of all random choices.
  package init(
    identity: MemberID, rules: TupleRules = TupleRules(), links: Int = 64, messageLimit: Int = 65_536,
    seed: UInt64
  ) {
    self.init(
      identity: identity, rules: rules, links: links, messageLimit: messageLimit, newsSize: Self.newsSize,
      seed: seed)
  }

  init(
    identity: MemberID, rules: TupleRules, links: Int, messageLimit: Int, newsSize: Int, seed: UInt64
  ) {
    precondition((1...64).contains(links), "a replica has 1 to 64 links")
    precondition(messageLimit >= 2_048, "messages of replicas may be no shorter than 2,048 bytes")
    self.identity = identity
    self.messageLimit = messageLimit
    map = TupleMap(
      identity: identity, rules: rules, links: links, members: 0,
      recordLimit: messageLimit - TupleNewsHeader.lengthLimit, payloadLimit: 0, news: newsSize, seed: seed)
    peers = FixedTable(count: links)
  }

  /// Sets the time of day, which is used for timestamps and expiry.
  ///
  /// - Parameter milliseconds: Since 1970 (UTC).
  package mutating func setTimeOfDay(milliseconds: UInt64, now: Instant) {
    map.clock.set(milliseconds: milliseconds, now: now)
  }
}

// Links.
extension TupleReplica {
  /// Adds a link to a replica, and schedules a comparison of the maps.
  ///
  /// Of several links to one replica, the first is used for as long as it is up.
  package mutating func linkUp(_ slot: Int, peer: MemberID, now: Instant) {
    linkDown(slot, now: now)
    let isSecond = !(slots(of: peer.value)).isEmpty || peer == identity
    peers[slot] = peer.value
    replicas.insert(slot)
    wasLinked = true
    map.linkUp(slot, peer: peer.value, now: now)
    if isSecond {
      map.links[slot].summaryAt = .never
    } else {
      map.news.join(slot, isReader: false)
    }
  }

  /// Adds a link to a reader of plain tuples. It is sent all present tuples, and then new ones.
  package mutating func readerUp(_ slot: Int) {
    linkDown(slot, now: present)
    map.news.join(slot, isReader: true)
  }

  /// Queues all tuples for a reader again.
  package mutating func rewindReader(_ slot: Int) {
    guard map.news.readers.contains(slot) else { return }
    map.news.join(slot, isReader: true)
  }

  /// Removes a link.
  package mutating func linkDown(_ slot: Int, now: Instant) {
    let wasFirst = map.news.replicas.contains(slot)
    map.news.leave(slot)
    guard replicas.contains(slot) else { return }
    replicas.remove(slot)
    newsFirst.remove(slot)
    didCompare(slot, now: now)
    let peer = peers[slot]
    peers[slot] = 0
    map.linkDown(slot, now: now, up: replicas)
    // Records that others relied on this link to carry may have been lost.
    askAll(now: now)
    guard wasFirst, peer != identity.value, let other = slots(of: peer).first else { return }
    map.news.join(other, isReader: false)
    map.askSummary(other, at: now)
  }

  /// Returns the links to a replica.
  func slots(of peer: UInt64) -> SlotSet {
    var found: SlotSet = []
    for slot in replicas {
      if peers[slot] == peer { found.insert(slot) }
    }
    return found
  }
}

// The tuples of the map.
extension TupleReplica {
  /// Returns the value of a key, valid until the next mutating call, and its version; nil when there is none.
  package func find(_ key: UnsafeRawBufferPointer) -> (value: UnsafeRawBufferPointer, version: TupleVersion)?
  {
    guard let place = map.table.find(key), map.table.isVisible(place) else { return nil }
    return (map.table.value(place), map.table[place].version)
  }

  /// Returns the tuple of a key; nil when there is none.
  package func tuple(at key: UnsafeRawBufferPointer) -> Tuple? {
    guard let place = map.table.find(key), map.table.isVisible(place) else { return nil }
    return map.table.tuple(place)
  }

  /// Returns one of the tuples, valid until the next mutating call; nil when there is none.
  package func anyTuple() -> (key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer)? {
    for place in 0..<map.table.placesUsed where !map.table[place].isFree && map.table.isVisible(place) {
      return (map.table.key(place), map.table.value(place))
    }
    return nil
  }

  /// Whether a key has a tombstone.
  package func remembersRemoval(_ key: UnsafeRawBufferPointer) -> Bool {
    map.table.find(key).map { map.table.traits($0).contains(.tombstone) } ?? false
  }

  /// Returns the tuple or the tombstone of a key; nil when there is neither.
  package func storedTuple(at key: UnsafeRawBufferPointer) -> StoredTuple? {
    map.table.find(key).map { map.table.stored($0) }
  }

  /// Returns all tuples and tombstones, in no order.
  package func storedTuples() -> [StoredTuple] {
    (0..<map.table.placesUsed).filter { !map.table[$0].isFree }.map { map.table.stored($0) }
  }

  /// Returns the tuples with keys that begin with `prefix`, in order of their keys.
  package func tuples(prefix: [UInt8] = []) -> [Tuple] { map.table.tuples(prefix: prefix) }

  /// The number of tuples that have a value.
  package var tupleCount: Int { map.table.visibleCount }

  /// The number of tombstones.
  package var tombstoneCount: Int { map.table.tombstoneCount }

  /// A hash of the map, tombstones included. Replicas with the same map have the same number.
  package var fingerprint: UInt64 { map.table.fingerprint }
}
