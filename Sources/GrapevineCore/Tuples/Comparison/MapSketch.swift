// The sketch of this node's map, and the symbols of it that neighbours have requested. A neighbour that compares reads it in
// batches, so it stays frozen meanwhile.

/// The coded symbols of a map, as comparisons read them.
struct MapSketch: ~Copyable {
  /// The symbols that a neighbour requested, and in which comparison.
  struct Request: BitwiseCopyable {
    var next: UInt32 = 0
    var end: UInt32 = 0
    var comparison: UInt32 = 0
    var growths: LeakyBucket = LeakyBucket()
  }

  /// The key of the sketches: all members must have the same.
  static var key: UInt64 { 0x7475_706c_655f_6d61 }
  /// Changes of a frozen sketch that wait. Chosen here: a second of 16,000 writes.
  private static var pendingLimit: Int { 1 << 15 }
  /// The time for all questions of a neighbour together. Chosen here.
  private static var holdLimit: Nanoseconds { 10_000_000_000 }
  /// Growths of the sketch that a neighbour may ask for. Chosen here: each needs a tenth of a second for 10^6 tuples.
  private static var growthInterval: Nanoseconds { 1_000_000_000 }
  private static var growthBurst: UInt64 { 16 }

  private(set) var symbols: Sketch
  private let requests: FixedTable<Request>
  /// Since and until when it stays frozen for neighbours; `never` while none compares.
  private var heldSince: Instant = Instant()
  private var heldUntil: Instant = .never

  /// - Parameter links: 0 for a map that is disabled.
  init(limit: Int, links: Int) {
    symbols = Sketch(key: Self.key, limit: limit, pendingLimit: links > 0 ? Self.pendingLimit : 0)
    requests = FixedTable(count: links)
  }

  static func bytes(limit: Int, links: Int) -> Int {
    Sketch.bytes(limit: limit, pendingLimit: pendingLimit) + links * MemoryLayout<Request>.stride
  }

  /// Forgets all about a link.
  func reset(_ slot: Int) { requests[slot] = Request() }

  mutating func insert(_ hash: UInt64, at place: Int) { symbols.insert(hash, at: place) }

  mutating func remove(_ hash: UInt64, at place: Int) { symbols.remove(hash, at: place) }

  mutating func grow(to size: Int) { if symbols.size < size { symbols.grow(to: size) } }

  /// Computes more of the symbols that were asked for.
  mutating func continueGrowth(_ table: borrowing TupleTable, budget: Int) {
    guard symbols.isGrowing else { return }
    _ = symbols.continueGrowth(places: table.placesUsed, budget: budget, item: { table[$0].hash })
  }
}

// Freezing.
extension MapSketch {
  mutating func freeze() { symbols.freeze() }

  /// Applies the changes that waited. Comparisons in progress restart.
  mutating func thaw() { symbols.thaw() }

  /// Records that this node's own comparison has ended.
  mutating func release() { if heldUntil == .never { symbols.thaw() } }

  /// Records that no neighbour compares any more.
  mutating func cutHoldShort(now: Instant) { if heldUntil != .never { heldUntil = min(heldUntil, now) } }

  /// When `advance` must be called.
  var deadline: Instant { heldUntil == .never ? .never : min(heldUntil, heldSince + Self.holdLimit) }

  /// Releases a sketch that nobody requests any more.
  ///
  /// - Parameter isLeading: Whether this node leads a comparison.
  mutating func advance(isLeading: Bool, now: Instant) {
    guard now >= deadline else { return }
    heldUntil = .never
    if !isLeading || now >= heldSince + Self.holdLimit { symbols.thaw() }
    if !isLeading, !symbols.isGrowing { symbols.shrink(to: Sketch.startSize) }
  }
}

// Requests of neighbours.
extension MapSketch {
  /// Handles a request for symbols.
  ///
  /// - Parameter timeout: The time in which the neighbour's next request is expected.
  mutating func onQuestion(
    _ cursor: inout Cursor, from slot: Int, timeout: Nanoseconds, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    let number = try cursor.read(UInt32.self)
    let first = try cursor.readVariable(in: 0...UInt64(Sketch.limits.upperBound))
    let count = try cursor.readVariable(in: 0...UInt64(Sketch.limits.upperBound))
    let end = Int(truncatingIfNeeded: min(first &+ count, UInt64(symbols.limit)))
    if symbols.size < end, !symbols.isGrowing {
      // With ThreadSanitizer, Swift 6.3.1 emits an invalid bitcast for a call on the table's element.
      var growths: LeakyBucket = requests[slot].growths
      let isPaid: Bool = growths.pay(interval: Self.growthInterval, burst: Self.growthBurst, now: now)
      requests[slot].growths = growths
      guard isPaid else {
        counters.droppedExcess &+= 1
        return
      }
      symbols.grow(to: end)
    }
    if heldUntil == .never { heldSince = now }
    heldUntil = now + timeout
    symbols.freeze()
    requests[slot].comparison = number
    requests[slot].next = UInt32(truncatingIfNeeded: first)
    requests[slot].end = UInt32(truncatingIfNeeded: end)
  }

  /// Whether symbols that a neighbour requested are ready to send.
  func hasAnswer(_ slot: Int) -> Bool {
    Int(requests[slot].next) < min(Int(requests[slot].end), symbols.size)
  }

  /// Writes symbols that a neighbour requested, as many as fit.
  func writeAnswer(_ slot: Int, to writer: inout Writer) {
    let first = Int(requests[slot].next)
    let end = min(Int(requests[slot].end), symbols.size)
    let header = 1 + 4 + 4 + 5 + 4 + 1
    guard first < end, writer.remaining >= header + SketchCoding.symbolLimit else { return }
    let coding = SketchCoding(items: UInt64(symbols.count))
    writer.write(MessageKind.symbols)
    writer.write(requests[slot].comparison)
    writer.write(symbols.version)
    writer.writeVariable(UInt64(symbols.count))
    writer.writeVariable(UInt64(first))
    let countAt = writer.count
    writer.write(UInt8(0))
    var next = first
    while next < end, next - first < 255, writer.remaining >= SketchCoding.symbolLimit {
      coding.write(symbols[next], at: next, to: &writer)
      next += 1
    }
    writer.overwrite(at: countAt, with: UInt8(truncatingIfNeeded: next - first))
    requests[slot].next = UInt32(truncatingIfNeeded: next)
  }
}
