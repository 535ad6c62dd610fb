// Which messages are here, and which at each neighbour.
//
// The broadcast engine writes here what came; the engine for order reads it.

/// The memory of a stream that was forgotten.
struct ForgottenStream: BitwiseCopyable {
  var origin: UInt64 = 0
  var floor: UInt64 = 0
  var level: DeliveryLevel = .reliable
  /// Counts forgotten streams: a later one has a greater number.
  var number: UInt32 = 0
}

/// All streams of a node, found by origin and level.
///
/// An open-addressed index with a secret seed, since peers choose the origins, over places that do not move.
struct StreamTable: ~Copyable {
  let streams: FixedTable<Stream>
  /// Floors of forgotten streams, each in the bucket that its name gives it; the latest ones of a bucket stay.
  private let memories: FixedTable<ForgottenStream>
  private var forgottenCount: UInt32 = 0
  private let index: PlaceIndex
  private let seed: UInt64
  /// The numbers that are here beyond what all streams have without a gap.
  let windows: SequenceWindows
  /// The messages that each neighbour has. The neighbours of a stream lie together, so that few streams take little memory.
  private let progress: FixedTable<LinkProgress>
  private let slots: Int
  /// Places of streams with something missing.
  let incomplete: FixedTable<UInt32>
  var incompleteCount = 0
  private(set) var count = 0
  /// Places from here on were never used.
  private(set) var placesUsed = 0
  private var lastFound = 0
  /// The highest number of this node's reliable stream that a former neighbour confirmed.
  private(set) var ownConfirmed: UInt64 = 0
  /// Streams beyond which idle ones are forgotten. It grows up to the capacity, so that senders that are long gone do not fill
  /// a large table.
  private(set) var limit: Int

  /// The first `limit`. Chosen here: 2 MiB of idle streams.
  private static var firstLimit: Int { 8_192 }

  /// Streams that are idle for this long are forgotten first. Chosen here: no repair comes later than this.
  static var retention: Nanoseconds { 60_000_000_000 }

  init(capacity: Int, window: Int = 64, slots: Int = 1, seed: UInt64) {
    streams = FixedTable(count: capacity)
    windows = SequenceWindows(streams: capacity, width: window)
    progress = FixedTable(count: capacity * slots)
    self.slots = slots
    incomplete = FixedTable(count: capacity)
    index = PlaceIndex(growingTo: capacity)
    memories = FixedTable(count: Self.memoryCount(capacity: capacity))
    self.seed = seed | 1
    limit = min(capacity, max(Self.firstLimit, capacity / 4))
  }

  /// Bytes that a full table takes.
  static func bytes(_ configuration: Configuration) -> Int {
    let capacity = configuration.streamCapacity
    let stream =
      MemoryLayout<Stream>.stride + configuration.sequenceWindow / 8 + MemoryLayout<UInt32>.stride
      + configuration.linkSlots * MemoryLayout<LinkProgress>.stride
    return capacity * stream + PlaceIndex.bytes(capacity: capacity)
      + memoryCount(capacity: capacity) * MemoryLayout<ForgottenStream>.stride
  }

  subscript(place: Int) -> Stream {
    @inline(__always) _read { yield streams[place] }
    @inline(__always) nonmutating _modify { yield &streams[place] }
  }

  /// The messages of a stream that a neighbour has.
  subscript(place: Int, on slot: Int) -> LinkProgress {
    @inline(__always) _read { yield progress[place &* slots &+ slot] }
    @inline(__always) nonmutating _modify { yield &progress[place &* slots &+ slot] }
  }

  /// Forgets which messages a neighbour has.
  mutating func forget(_ slot: Int) {
    ownConfirmed = max(ownConfirmed, self[0, on: slot].floor)
    for place in 0..<placesUsed { self[place, on: slot] = LinkProgress() }
  }

  private func hash(_ origin: UInt64, _ level: DeliveryLevel) -> UInt64 {
    let product = (origin ^ seed).multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15 ^ seed << 1)
    return (product.high ^ product.low) &+ UInt64(level.rawValue)
  }

  private func hash(at place: Int) -> UInt64 { hash(streams[place].origin, streams[place].level) }

  /// The number of memories: a power of two. Chosen here: at least four times as many as streams, since neighbours may
  /// announce a stream long after it was forgotten here.
  private static func memoryCount(capacity: Int) -> Int { 2 * PlaceIndex.size(capacity: capacity) }

  /// Memories in a bucket. Chosen here: as many as share a cache line or two.
  private static var bucketSize: Int { 4 }

  /// The places at which a stream's memory may be: in either of two buckets, so that hardly any is displaced before most
  /// places are taken.
  private func memoryPlaces(_ origin: UInt64, _ level: DeliveryLevel) -> some RandomAccessCollection<Int> {
    let (hash, mask, size) = (hash(origin, level), memories.count - Self.bucketSize, Self.bucketSize)
    let first = Int(truncatingIfNeeded: hash) & mask
    let second = Int(truncatingIfNeeded: hash >> 32) & mask
    return (0..<2 * size).lazy.map { $0 < size ? first + $0 : second + $0 - size }
  }

  private func isMemory(_ place: Int, of origin: UInt64, _ level: DeliveryLevel) -> Bool {
    memories[place].origin == origin && memories[place].level == level
  }

  /// The memories of reliable streams that were forgotten, the earliest first.
  var forgotten: [ForgottenStream] {
    guard forgottenCount > 0 else { return [] }
    return (0..<memories.count).filter { memories[$0].origin != 0 && memories[$0].level == .reliable }
      .map { memories[$0] }.sorted { $0.number < $1.number }
  }

  /// Remembers the floor of a stream that is not there.
  mutating func remember(_ origin: UInt64, _ level: DeliveryLevel = .reliable, floor: UInt64) {
    let places = memoryPlaces(origin, level)
    let known = places.first { isMemory($0, of: origin, level) }
    guard let place = known ?? places.min(by: { memories[$0].number < memories[$1].number }) else { return }
    forgottenCount &+= 1
    memories[place] = ForgottenStream(origin: origin, floor: floor, level: level, number: forgottenCount)
  }

  /// Up to which number everything of a stream that was forgotten was taken, as far as that is remembered.
  func rememberedFloor(_ origin: UInt64, _ level: DeliveryLevel) -> UInt64 {
    memoryPlaces(origin, level).first { isMemory($0, of: origin, level) }.map { memories[$0].floor } ?? 0
  }

  /// The place of a stream, or nil.
  @inline(__always)
  mutating func find(_ origin: UInt64, _ level: DeliveryLevel) -> Int? {
    if isLastFound(origin, level) { return lastFound }
    let found = search(origin, level)
    if let found { lastFound = found }
    return found
  }

  /// The same, without remembering it for the next time.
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

  /// Whether a stream has to be forgotten, or the table has to grow, before another is added.
  var isFull: Bool { count >= limit }

  /// Makes room for a stream of each level for each member.
  @inline(__always)
  mutating func reserve(members: Int) { limit = min(streams.count, max(limit, 2 * members)) }

  /// Makes room for more streams, unless one has been idle for `retention` or the capacity is reached.
  mutating func growIfAllActive(now: Instant, own: UInt64) {
    guard isFull, limit < streams.count else { return }
    let oldest = forgettable(now: now, own: own)
    guard oldest.map({ now < streams[$0].lastActive + Self.retention }) ?? true else { return }
    limit = min(streams.count, limit + limit / 8)
  }

  /// Adds a stream that is not there yet.
  ///
  /// - Returns: Its place, or nil when the table is full.
  mutating func add(_ origin: UInt64, _ level: DeliveryLevel, now: Instant) -> Int? {
    guard !isFull else { return nil }
    let free = count < placesUsed ? (0..<placesUsed).first { streams[$0].origin == 0 } : nil
    let place = free ?? placesUsed
    placesUsed = max(placesUsed, place + 1)
    var stream = Stream()
    stream.origin = origin
    stream.level = level
    stream.lastActive = now
    // Messages that were delivered before the stream was forgotten must not be delivered again.
    let floor = rememberedFloor(origin, level)
    (stream.floor, stream.knownHigh, stream.evictedHigh) = (floor, floor, floor)
    streams[place] = stream
    index.enter(place, count: count) { hash(streams[$0].origin, streams[$0].level) }
    count += 1
    return place
  }

  /// The stream to forget for a new one; nil when something is missing of each.
  ///
  /// That is the one idle longest, if it is idle for `retention`. Else it is the one idle longest of those that came on the
  /// same link as most others: a peer that names many origins displaces its own.
  ///
  /// - Parameter isInUse: Whether something still depends on the stream at a place.
  func forgettable(now: Instant, own: UInt64, isInUse: (Int) -> Bool = { _ in false }) -> Int? {
    func isCandidate(_ place: Int) -> Bool {
      streams[place].origin != 0 && streams[place].origin != own && !streams[place].isIncomplete
        && !isInUse(place)
    }
    var counts = InlineArray<256, UInt32>(repeating: 0)
    var crowded: UInt8 = 0
    var oldest: Int?
    for place in 0..<placesUsed where streams[place].origin != 0 {
      let parent = streams[place].parent
      counts[Int(parent)] += 1
      if counts[Int(parent)] > counts[Int(crowded)] { crowded = parent }
      if isCandidate(place), isIdleLonger(place, than: oldest) { oldest = place }
    }
    guard let first = oldest, now < streams[first].lastActive + Self.retention else { return oldest }
    oldest = nil
    for place in 0..<placesUsed
    where streams[place].parent == crowded && isCandidate(place) && isIdleLonger(place, than: oldest) {
      oldest = place
    }
    return oldest
  }

  private func isIdleLonger(_ place: Int, than other: Int?) -> Bool {
    other.map { streams[place].lastActive < streams[$0].lastActive } ?? true
  }

  /// Forgets the stream at `place` but for its floor, closing the gap that it leaves in the index.
  mutating func remove(_ place: Int) {
    let (origin, level, floor) = (streams[place].origin, streams[place].level, streams[place].floor)
    if floor > 0 { remember(origin, level, floor: floor) }
    index.leave(place, hashOf: { hash(at: $0) })
    windows.clear(place)
    for slot in 0..<slots { self[place, on: slot] = LinkProgress() }
    streams[place] = Stream()
    count -= 1
  }
}

// Questions about single messages of the reliable level.
extension StreamTable {
  /// Whether a message was received or given up, now or before its stream was forgotten.
  func hasTaken(_ name: MessageName) -> Bool {
    guard let place = place(of: name.origin, .reliable) else {
      return name.sequence <= rememberedFloor(name.origin, .reliable)
    }
    return windows.judge(name.sequence, in: streams[place], at: place) == .duplicate
  }

  /// The number up to which all messages of an origin were received or given up.
  func floor(of origin: UInt64) -> UInt64 {
    place(of: origin, .reliable).map { streams[$0].floor } ?? rememberedFloor(origin, .reliable)
  }

  /// The same of a message by the lower half of its number: the one nearest to those that are here is meant.
  func hasTaken(_ number: UInt32, of origin: UInt64) -> Bool {
    let floor = floor(of: origin)
    let distance = Int64(Int32(bitPattern: number &- UInt32(truncatingIfNeeded: floor)))
    return hasTaken((origin, floor &+ UInt64(bitPattern: distance)))
  }

  /// Whether a neighbour is known to have a message and all before it.
  func isShown(_ name: MessageName) -> Bool {
    guard let place = place(of: name.origin, .reliable) else { return false }
    return (0..<slots).contains { self[place, on: $0].floor >= name.sequence }
  }
}
