// The messages that this node and each neighbour have received.
//
// The broadcast engine records received messages here; the engine for order reads them.

/// The record of an evicted stream.
struct ForgottenStream: BitwiseCopyable {
  var origin: UInt64 = 0
  var floor: UInt64 = 0
  var level: DeliveryLevel = .reliable
  /// Whether the message at the floor was skipped, and not received.
  var isSkipped: Bool = false
  /// Counts evictions: a later one has a greater number.
  var number: UInt32 = 0
}

/// All streams of a node, found by origin and level.
///
/// Streams have stable indexes. An open-addressed hash table finds them. Its seed is secret, since peers
/// choose the origins. Each change is a `mutating` method, so a part that borrows the table only reads it.
struct StreamTable: ~Copyable {
  private let inPlace = InPlace()
  private let streams: FixedTable<Stream>
  /// Floors of evicted streams, in buckets by the hash of origin and level. A bucket keeps the latest ones.
  private let memories: FixedTable<ForgottenStream>
  private var forgottenCount: UInt32 = 0
  private let index: PlaceIndex
  private let seed: UInt64
  /// The numbers received above the floor of each stream.
  private(set) var windows: SequenceWindows
  /// The messages that each neighbour has. The entries of a stream are adjacent, so that few streams use little memory.
  private let progress: FixedTable<LinkProgress>
  private let slots: Int
  private(set) var count = 0
  /// Indexes from this one on were never used.
  private(set) var placesUsed = 0
  private var lastFound = 0
  /// The highest number of this node's reliable stream that a former neighbour confirmed.
  private(set) var ownConfirmed: UInt64 = 0
  /// The number of streams beyond which idle ones are evicted. It grows up to the capacity on demand, so that
  /// senders that left long ago do not fill a large table.
  private(set) var limit: Int
  private(set) var starts: LinkStarts = LinkStarts()
  /// Rises whenever the start of a reliable stream does.
  private(set) var startChanges: UInt64 = 0
  var dropped: DroppedFloors = DroppedFloors()
  var answers: FloorAnswers = FloorAnswers()
  var recalled = RecalledRanges()

  /// The initial `limit`, unless a quarter of the capacity is more. Chosen here: 2 MiB of idle streams.
  private static var firstLimit: Int { 8_192 }

  /// Streams that are idle for this long are evicted first. Chosen here: no repair arrives later than this.
  static var retention: Nanoseconds { 60_000_000_000 }

  init(capacity: Int, window: Int = 64, slots: Int = 1, seed: UInt64) {
    streams = FixedTable(count: capacity)
    windows = SequenceWindows(streams: capacity, width: window)
    progress = FixedTable(count: capacity * slots)
    self.slots = slots
    index = PlaceIndex(growingTo: capacity)
    memories = FixedTable(count: Self.memoryCount(capacity: capacity))
    self.seed = seed | 1
    limit = min(capacity, max(Self.firstLimit, capacity / 4))
  }

  /// Returns the bytes that a full table uses.
  static func bytes(_ configuration: Configuration) -> Int {
    let capacity = configuration.streamCapacity
    let stream =
      MemoryLayout<Stream>.stride + configuration.sequenceWindow / 8
      + configuration.linkSlots * MemoryLayout<LinkProgress>.stride
    return capacity * stream + PlaceIndex.bytes(capacity: capacity)
      + memoryCount(capacity: capacity) * MemoryLayout<ForgottenStream>.stride
  }

  subscript(place: Int) -> Stream {
    @inline(__always) _read { yield streams[place] }
  }

  /// The messages of a stream that a neighbour has.
  subscript(place: Int, on slot: Int) -> LinkProgress {
    @inline(__always) _read { yield progress[progressIndex(place, slot)] }
  }

  @inline(__always)
  private func progressIndex(_ place: Int, _ slot: Int) -> Int { place &* slots &+ slot }

  /// The most streams.
  var capacity: Int { streams.count }

  /// Resets all that concerns a neighbour.
  mutating func forget(_ slot: Int) {
    ownConfirmed = max(ownConfirmed, self[0, on: slot].receivedFloor)
    starts.release(slot)
    dropped.linkDown(slot)
    answers.linkDown(slot)
    for place in 0..<placesUsed { progress[progressIndex(place, slot)] = LinkProgress() }
  }

  private func hash(_ origin: UInt64, _ level: DeliveryLevel) -> UInt64 {
    let product = (origin ^ seed).multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15 ^ seed << 1)
    return (product.high ^ product.low) &+ UInt64(level.rawValue)
  }

  private func hash(at place: Int) -> UInt64 { hash(streams[place].origin, streams[place].level) }

  /// Returns the number of records for evicted streams: a power of two. Chosen here: at least four times as
  /// many as streams, since neighbours may announce a stream long after it was evicted here.
  private static func memoryCount(capacity: Int) -> Int { 2 * PlaceIndex.size(capacity: capacity) }

  /// The records in a bucket. Chosen here: as many as share a cache line or two.
  private static var bucketSize: Int { 4 }

  /// Returns the indexes at which an evicted stream's record may be. They alternate between two buckets, so that a new record
  /// enters the emptier bucket, and hardly any record is displaced before most are in use.
  private func memoryPlaces(_ origin: UInt64, _ level: DeliveryLevel) -> some RandomAccessCollection<Int> {
    let (hash, mask, size) = (hash(origin, level), memories.count - Self.bucketSize, Self.bucketSize)
    let first = Int(truncatingIfNeeded: hash) & mask
    let second = Int(truncatingIfNeeded: hash >> 32) & mask
    return (0..<2 * size).lazy.map { ($0 & 1 == 0 ? first : second) + $0 / 2 }
  }

  private func isMemory(_ place: Int, of origin: UInt64, _ level: DeliveryLevel) -> Bool {
    memories[place].origin == origin && memories[place].level == level
  }

  /// The records of evicted reliable streams, the earliest first.
  var forgotten: [ForgottenStream] {
    guard forgottenCount > 0 else { return [] }
    return (0..<memories.count).filter { memories[$0].origin != 0 && memories[$0].level == .reliable }
      .map { memories[$0] }.sorted { $0.number < $1.number }
  }

  /// Keeps the record of a stream that is not in the table.
  mutating func remember(_ record: ForgottenStream) {
    let places = memoryPlaces(record.origin, record.level)
    let known = places.first { isMemory($0, of: record.origin, record.level) }
    guard record.floor > 0, let place = known ?? places.min(by: { memories[$0].number < memories[$1].number })
    else { return }
    forgottenCount &+= 1
    memories[place] = record
    memories[place].number = forgottenCount
  }

  /// Returns the record of an evicted stream.
  func record(of origin: UInt64, _ level: DeliveryLevel = .reliable) -> ForgottenStream? {
    guard forgottenCount > 0 else { return nil }
    return memoryPlaces(origin, level).first { isMemory($0, of: origin, level) }.map { memories[$0] }
  }

  /// Returns the floor of an evicted stream; 0 when there is no record of it.
  func rememberedFloor(_ origin: UInt64, _ level: DeliveryLevel) -> UInt64 {
    record(of: origin, level)?.floor ?? 0
  }

  /// Returns the index of a stream, or nil. Caches it for the next lookup.
  @inline(__always)
  mutating func find(_ origin: UInt64, _ level: DeliveryLevel) -> Int? {
    if isLastFound(origin, level) { return lastFound }
    let found = search(origin, level)
    if let found { lastFound = found }
    return found
  }

  /// Returns the index of a stream, or nil, without updating the cache.
  @inline(__always)
  func place(of origin: UInt64, _ level: DeliveryLevel) -> Int? {
    isLastFound(origin, level) ? lastFound : search(origin, level)
  }

  @inline(__always)
  private func isLastFound(_ origin: UInt64, _ level: DeliveryLevel) -> Bool {
    streams[lastFound].origin == origin && streams[lastFound].level == level
  }

  private func search(_ origin: UInt64, _ level: DeliveryLevel) -> Int? {
    index.find(hash(origin, level)) { place in
      streams[place].origin == origin && streams[place].level == level
    }
  }

  /// Whether a stream has to be evicted, or the table has to grow, before another is added.
  var isFull: Bool { count >= limit }

  /// Makes room for a stream of each level for each member.
  @inline(__always)
  mutating func reserve(members: Int) { limit = min(streams.count, max(limit, 2 * members)) }

  var mayGrow: Bool { isFull && limit < streams.count }

  /// Makes room for more streams, unless the stream that would be evicted has been idle for `retention`.
  mutating func grow(insteadOfEvicting oldest: Int?, now: Instant) {
    guard oldest.map({ now < streams[$0].lastActive + Self.retention }) ?? true else { return }
    limit = min(streams.count, limit + limit / 8)
  }

  /// Adds a stream that is not in the table.
  ///
  /// - Parameter recalled: The record of an earlier run.
  /// - Returns: Its index, or nil when the table is full.
  mutating func add(
    _ origin: UInt64, _ level: DeliveryLevel, recalled: ForgottenStream? = nil, now: Instant
  ) -> Int? {
    guard !isFull else { return nil }
    let free = count < placesUsed ? (0..<placesUsed).first { streams[$0].origin == 0 } : nil
    let place = free ?? placesUsed
    placesUsed = max(placesUsed, place + 1)
    var stream = Stream()
    stream.origin = origin
    stream.level = level
    stream.lastActive = now
    // Messages that were delivered before the stream was evicted must not be delivered again.
    if let record = recalled ?? record(of: origin, level) {
      (stream.settled, stream.knownHigh) = (StreamFloor(resuming: record), record.floor)
    }
    streams[place] = stream
    index.enter(place, count: count) { hash(streams[$0].origin, streams[$0].level) }
    count += 1
    return place
  }

  /// Returns the stream to evict for a new one; nil when none qualifies, as when each has missing messages.
  ///
  /// That is the longest idle one, if it has been idle for `retention`. Otherwise it is the longest idle one
  /// of the link with the most streams, so a peer that names many origins displaces its own.
  ///
  /// - Parameters:
  ///   - source: The link that brings the stream at an index.
  ///   - isInUse: Whether something still depends on that stream.
  func forgettable(now: Instant, own: UInt64, source: (Int) -> UInt8, isInUse: (Int) -> Bool = { _ in false })
    -> Int?
  {
    func isCandidate(_ place: Int) -> Bool {
      streams[place].origin != 0 && streams[place].origin != own && !isInUse(place)
    }
    var crowded: UInt8 = 0
    var oldest: Int?
    withUnsafeTemporaryAllocation(of: UInt32.self, capacity: 256) { counts in
      counts.initialize(repeating: 0)
      for place in 0..<placesUsed where streams[place].origin != 0 {
        let parent = source(place)
        counts[Int(parent)] += 1
        if counts[Int(parent)] > counts[Int(crowded)] { crowded = parent }
        if isCandidate(place), isIdleLonger(place, than: oldest) { oldest = place }
      }
    }
    guard let first = oldest, now < streams[first].lastActive + Self.retention else { return oldest }
    oldest = nil
    for place in 0..<placesUsed
    where source(place) == crowded && isCandidate(place) && isIdleLonger(place, than: oldest) {
      oldest = place
    }
    return oldest
  }

  private func isIdleLonger(_ place: Int, than other: Int?) -> Bool {
    other.map { streams[place].lastActive < streams[$0].lastActive } ?? true
  }

  /// Removes the stream at `place` but keeps its floor, and closes the gap in the hash table.
  mutating func remove(_ place: Int) {
    remember(streams[place].settled.record(of: streams[place].origin, streams[place].level))
    starts.forget(place)
    index.leave(place, hashOf: { hash(at: $0) })
    windows.clear(place)
    for slot in 0..<slots { progress[progressIndex(place, slot)] = LinkProgress() }
    streams[place] = Stream()
    count -= 1
  }
}

// The messages that are known to exist, and those that neighbours hold.
extension StreamTable {
  /// Records traffic of a stream, which delays its eviction.
  @inline(__always)
  mutating func markActive(_ place: Int, now: Instant) { streams[place].lastActive = now }

  /// Records that somebody holds a stream's messages up to a number.
  @inline(__always)
  mutating func raiseKnownHigh(of place: Int, to last: UInt64) {
    streams[place].knownHigh = max(streams[place].knownHigh, last)
  }

  /// Discards the neighbours' claims of messages beyond the floor.
  mutating func resetKnownHigh(of place: Int) {
    streams[place].knownHigh = max(streams[place].floor, streams[place].recalledHigh)
  }

  /// Records the highest number that an earlier run of this node received.
  mutating func recall(high: UInt64, of place: Int) {
    streams[place].recalledHigh = high
    raiseKnownHigh(of: place, to: high)
  }

  /// Records that a neighbour has a range of messages.
  @inline(__always)
  mutating func didSee(_ first: UInt64, through last: UInt64, of place: Int, on slot: Int) {
    progress[progressIndex(place, slot)].show(first, through: last)
  }

  /// Records that a neighbour has everything up to a number.
  @inline(__always)
  mutating func raiseFloor(of place: Int, on slot: Int, to floor: UInt64) {
    progress[progressIndex(place, slot)].raise(to: floor)
  }

  /// Records the messages that a neighbour's digest offers; see `LinkProgress`.
  @inline(__always)
  mutating func recordOffer(of place: Int, on slot: Int, low: UInt64, high: UInt64, isSkipped: Bool) {
    let index: Int = progressIndex(place, slot)
    progress[index].high = max(progress[index].high, high)
    progress[index].low = low
    progress[index].isSkipped = isSkipped
  }

  /// See `LinkProgress.isBehindLog`.
  @inline(__always)
  mutating func setBehindLog(_ isBehind: Bool, in place: Int, on slot: Int) {
    progress[progressIndex(place, slot)].isBehindLog = isBehind
  }
}

// Floors and starts.
extension StreamTable {
  /// Records that the next message of one of this node's streams was added to the log.
  @inline(__always)
  mutating func didSend(_ sequence: UInt64, at place: Int) {
    streams[place].settled.didSend()
    streams[place].knownHigh = sequence
  }

  /// Counts all messages of a best-effort stream up to its highest number as delivered.
  mutating func fillWindow(of place: Int) { windows.fill(place) }

  /// See `StreamFloor.skip`.
  mutating func skip(through last: UInt64, of place: Int, reportingTo events: inout [Event])
    -> GivenUpMessages
  {
    let origin: UInt64 = streams[place].origin
    return streams[place].settled.skip(through: last, of: origin, &windows, at: place, reportingTo: &events)
  }

  /// Marks the recalled messages of a stream as received, as far as its window reaches now.
  @inline(never)
  mutating func absorbRecalled(_ place: Int) {
    let origin = streams[place].origin
    while let range = recalled.removeFirst(
      of: origin, through: streams[place].floor &+ windows.width)
    {
      // A range that the floor has reached counts as a whole, however long it is.
      let isContinued: Bool =
        range.lowerBound <= streams[place].floor &+ 1
        && recalled.first(of: origin) == range.upperBound &+ 1
      let last: UInt64 =
        (isContinued ? recalled.removeFirst(of: origin) : nil)?.upperBound ?? range.upperBound
      streams[place].settled.didDeliver(earlier: range.lowerBound...last, &windows, at: place)
    }
    streams[place].hasRecalled = recalled.first(of: origin) != nil
  }

  /// Records the delivery of a message that was judged new.
  @inline(__always)
  mutating func didDeliver(_ sequence: UInt64, at place: Int) {
    if streams[place].level == .reliable {
      streams[place].settled.didDeliver(sequence, &windows, at: place)
    } else {
      streams[place].settled.didDeliverBestEffort(sequence, &windows, at: place)
    }
  }

  /// Records that a stream's messages up to a number were sent before this member first joined.
  @inline(__always)
  mutating func raiseStart(of place: Int, to number: UInt64) {
    guard number > streams[place].settled.start else { return }
    streams[place].settled.raiseStart(to: number)
    if streams[place].level == .reliable { startChanges &+= 1 }
  }

  /// The same for a stream that neighbours have evicted. It takes no index, unless it has one.
  mutating func raiseStart(ofEvicted origin: UInt64, to number: UInt64) {
    if let place = find(origin, .reliable) { return raiseStart(of: place, to: number) }
    var floor: StreamFloor = record(of: origin).map { StreamFloor(resuming: $0) } ?? StreamFloor()
    floor.raiseStart(to: number)
    remember(floor.record(of: origin, .reliable))
  }

  /// Returns the highest number of an origin that this node has heard of.
  func highestKnown(of origin: UInt64) -> UInt64 {
    place(of: origin, .reliable).map { highestKnown($0) } ?? rememberedFloor(origin, .reliable)
  }

  private func highestKnown(_ place: Int) -> UInt64 {
    max(streams[place].knownHigh, streams[place].settled.start)
  }

  /// Keeps the start numbers for a link that this node has just accepted, and returns whether they are valid.
  mutating func keepStarts(for slot: Int, accepting cookie: UInt64, now: Instant) -> Bool {
    let isFirst: Bool = starts.isFirst(cookie: cookie, now: now)
    // The slot may still have the numbers of a handshake that this node began and abandoned.
    if isFirst { keepStarts(for: slot) } else { starts.release(slot) }
    return isFirst
  }

  /// Keeps the highest known numbers as the start numbers of a link that the other end cannot use yet.
  mutating func keepStarts(for slot: Int) {
    starts.keep((0..<placesUsed).map { highestKnown($0) }, for: slot)
  }

  /// Releases the start numbers of a link that has confirmed all streams.
  mutating func releaseStarts(of slot: Int) { starts.release(slot) }
}

// Queries about single messages of the reliable level.
extension StreamTable {
  /// Whether a message was received or skipped, also before its stream was evicted.
  func hasTaken(_ name: MessageName) -> Bool {
    guard let place = place(of: name.origin, .reliable) else {
      return name.sequence <= rememberedFloor(name.origin, .reliable)
    }
    return windows.judge(name.sequence, in: streams[place], at: place) == .duplicate
  }

  /// Returns the number up to which all messages of an origin were received or skipped.
  func floor(of origin: UInt64) -> UInt64 {
    place(of: origin, .reliable).map { streams[$0].floor } ?? rememberedFloor(origin, .reliable)
  }

  /// Returns the number of an origin's message from its lower 32 bits: the one nearest to the floor.
  func sequence(_ number: UInt32, of origin: UInt64) -> UInt64 {
    let floor = floor(of: origin)
    let distance = Int64(Int32(bitPattern: number &- UInt32(truncatingIfNeeded: floor)))
    return floor &+ UInt64(bitPattern: distance)
  }

  /// Whether a neighbour is known to have a message and all before it.
  func isShown(_ name: MessageName) -> Bool {
    guard let place = place(of: name.origin, .reliable) else { return false }
    return (0..<slots).contains { self[place, on: $0].floor >= name.sequence }
  }
}
