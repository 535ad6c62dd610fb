// Finding the differences of two maps, at a cost that follows their number: rateless invertible Bloom lookup tables
// (Yang, Gilad, Alizadeh, SIGCOMM 2024).
//
// The leading node requests coded symbols of the neighbour's map, a few and then ever more, until the differences
// are decoded. Then it sends the tuples that the neighbour lacks, and requests those that it lacks itself. The neighbour
// keeps no state but its sketch; both freeze theirs meanwhile.

/// The comparison with a neighbour that this node leads.
struct TupleComparison: ~Copyable {
  /// What is known when a comparison begins.
  struct Terms {
    var slot: Int = 0
    /// Distinguishes the replies of this comparison from those of an earlier one.
    var number: UInt32 = 0
    /// The clock's reading. All tuples of that time are at both ends when the comparison ends.
    var startedAt: TupleClock = TupleClock(bits: 0)
    /// Until when other neighbours wait for their turn.
    var heldUntil: Instant = Instant()
    /// Whether the neighbour was in touch with the cluster for so much longer that tuples it lacks count as removed.
    var isYielding: Bool = false
    /// Since when the neighbour has been in touch.
    var since: TupleClock = TupleClock(bits: 0)
    /// Versions of others that this node has accepted.
    var accepted: UInt64 = 0
  }

  /// Why a comparison cannot continue as it is.
  enum Outcome {
    /// The neighbour does not answer.
    case silent
    /// The maps change too often.
    case unsteady
    /// There are too many differences, or versions were made to have one hash.
    case undecodable
    /// The differences were sent and received.
    case exchanged
    /// The neighbour's whole map has ended, or never began: the next summary shows which.
    case streamed
  }

  private enum Phase {
    case idle
    /// Coded symbols are requested until the difference is known.
    case comparing
    /// The differences are sent and requested.
    case exchanging
    /// The neighbour sends its whole map.
    case receiving
  }

  private struct Progress {
    var phase: Phase = .idle
    /// When to retry the current step.
    var deadline: Instant = .never
    var attempts: Retry = Retry()
    /// How often it restarted because one of the maps changed.
    var restarts: Int = 0
    /// The versions of the neighbour's sketch that the symbols belong to, and of our own.
    var version: UInt32?
    var ownVersion: UInt32 = 0
    /// The maximum number of symbols worth requesting, and the number requested.
    var most: Int = 0
    var asked: Int = 0
    /// Whether the next request is pending.
    var owesQuestion: Bool = false
    /// Whether the tuples that the neighbour lacks were dropped here.
    var hasYielded: Bool = false
    /// Whether all that others once had is still to be dropped, because the neighbour sends its whole map.
    var yieldsAll: Bool = false
    /// The next differences to send, and to request.
    var pushNext: Int = 0
    var fetchNext: Int = 0
    /// Versions requested and not yet received.
    var outstanding: Int = 0
    /// Whether this node's clock refused any.
    var isRefused: Bool = false
    /// Versions received since the last pass through the differences.
    var arrivals: Int = 0
  }

  /// Symbols asked for first at least, and at a time at most. Chosen here: a fifth of a datagram; 25 datagrams.
  private static var firstSymbols: Int { 16 }
  private static var symbolsAtOnce: Int { 2_048 }
  /// Times a question is sent again.
  static var attemptLimit: Int { 8 }
  /// Times that one of the maps may become another one during a comparison. Chosen here: each costs a step for every
  /// symbol, and honest neighbours keep theirs as they are for seconds.
  private static var restartLimit: Int { 16 }
  /// Versions asked for that may be on their way. Chosen here: 4 datagrams of questions.
  private static var outstandingLimit: Int { 512 }

  private let inPlace: InPlace = InPlace()
  private(set) var terms: Terms = Terms()
  private var progress: Progress = Progress()
  private var decoder: SketchDecoder
  /// Tags of the versions that this exchange no longer needs, in a hash table with linear probing. The low byte of
  /// a tag names its comparison, so the table need not be cleared.
  private let settled: FixedTable<UInt32>

  init(symbolLimit: Int) {
    decoder = SketchDecoder(limit: symbolLimit)
    settled = FixedTable(rarelyWritten: symbolLimit)
  }

  static func bytes(symbolLimit: Int) -> Int {
    SketchDecoder.bytes(limit: symbolLimit) + symbolLimit * MemoryLayout<UInt32>.stride
  }

  var isIdle: Bool { progress.phase == .idle }

  func isWith(_ slot: Int) -> Bool { !isIdle && terms.slot == slot }

  /// Sets the terms of the next comparison; `compare` or `awaitStream` follows.
  mutating func begin(_ terms: Terms) { (self.terms, progress) = (terms, Progress()) }

  mutating func end(_ sketch: inout MapSketch) {
    begin(Terms())
    sketch.release()
  }

  /// When `advance` or `advanceExchange` must be called.
  var deadline: Instant {
    switch progress.phase {
    case .idle: .never
    case .comparing, .receiving: progress.deadline
    case .exchanging where mustYieldDifferences: Instant()
    case .exchanging where hasPush(terms.slot) || hasFetch(terms.slot): .never
    case .exchanging: progress.outstanding == 0 ? Instant() : progress.deadline
    }
  }

  /// Handles the timeouts of symbols and of a whole map.
  mutating func advance(_ sketch: inout MapSketch, _ link: TupleLink, now: Instant) -> Outcome? {
    if progress.phase == .receiving { return now >= progress.deadline ? .streamed : nil }
    guard progress.phase == .comparing else { return nil }
    sketch.grow(to: progress.asked)
    guard now >= progress.deadline else { return nil }
    progress.attempts.fail()
    guard progress.attempts.count <= Self.attemptLimit else { return .silent }
    ask(link, now: now)
    return nil
  }
}

// Symbols.
extension TupleComparison {
  /// Asks for the first symbols of a map of `theirs` versions.
  mutating func compare(
    _ ours: UInt64, _ theirs: UInt64, _ sketch: inout MapSketch, _ link: TupleLink, now: Instant
  ) {
    // At least that many differ; and all of them would be decoded from twice as many symbols.
    let difference = ours > theirs ? ours - theirs : theirs - ours
    progress.most = min(sketch.symbols.limit, 2 * Int(clamping: ours + theirs) + 2 * Sketch.limits.lowerBound)
    progress.phase = .comparing
    progress.ownVersion = sketch.symbols.version
    progress.asked = max(Self.firstSymbols, min(Int(clamping: difference) / 4 * 5, progress.most))
    sketch.freeze()
    decoder.begin(key: MapSketch.key)
    ask(link, now: now)
  }

  private mutating func ask(_ link: TupleLink, now: Instant) {
    progress.owesQuestion = true
    progress.deadline = now + progress.attempts.wait(timeout: link.symbolTime, limit: 32 * link.symbolTime)
  }

  /// Whether the next symbols are to be asked for, and ours are there to compare them with.
  func hasQuestion(_ slot: Int, _ own: borrowing Sketch) -> Bool {
    progress.owesQuestion && isComparing(slot, own)
  }

  private func isComparing(_ slot: Int, _ own: borrowing Sketch) -> Bool {
    terms.slot == slot && progress.phase == .comparing && progress.asked <= own.size
  }

  /// Writes the question for the next symbols.
  mutating func writeQuestion(_ slot: Int, _ own: borrowing Sketch, to writer: inout Writer) {
    guard hasQuestion(slot, own), writer.remaining >= 15 else { return }
    progress.owesQuestion = false
    writer.write(MessageKind.symbolsWanted)
    writer.write(terms.number)
    writer.writeVariable(UInt64(decoder.firstMissing))
    writer.writeVariable(UInt64(max(0, progress.asked - decoder.firstMissing)))
  }

  /// Handles symbols of a neighbour's map.
  mutating func onSymbols(
    _ cursor: inout Cursor, from slot: Int, _ own: borrowing Sketch, _ link: TupleLink, now: Instant,
    counters: inout Counters
  ) throws(DecodeError) -> Outcome? {
    let number = try cursor.read(UInt32.self)
    let version = try cursor.read(UInt32.self)
    let coding = SketchCoding(items: try cursor.readVariable(in: 0...UInt64(UInt32.max)))
    let first = Int(truncatingIfNeeded: try cursor.readVariable(in: 0...UInt64(Sketch.limits.upperBound)))
    let count = Int(try cursor.read(UInt8.self))
    let isOurs = isComparing(slot, own) && terms.number == number
    let isUsed = isOurs && follow(version, own)
    for index in first..<first + count {
      let symbol = try coding.read(at: index, from: &cursor)
      guard isUsed, decoder.add(symbol, at: index) else { continue }
      counters.symbolsReceived &+= 1
      progress.attempts.reset()
    }
    guard isUsed else { return isOurs ? .unsteady : nil }
    if decoder.isDecoded {
      (progress.phase, progress.deadline) = (.exchanging, now)
    } else if decoder.isStuck || decoder.firstMissing >= progress.asked {
      return askMore(link, now: now)
    } else {
      progress.deadline = now + link.symbolTime
    }
    return nil
  }

  /// Prepares for symbols of a version of the neighbour's sketch, and returns whether the comparison continues.
  private mutating func follow(_ version: UInt32, _ own: borrowing Sketch) -> Bool {
    // When one of the maps has changed, earlier symbols are of no use.
    if progress.version != nil, progress.version != version || progress.ownVersion != own.version {
      progress.restarts += 1
      decoder.begin(key: MapSketch.key)
    }
    (progress.version, progress.ownVersion) = (version, own.version)
    guard progress.restarts <= Self.restartLimit else { return false }
    decoder.extend(to: progress.asked, own: own)
    return true
  }

  /// Asks for a quarter more symbols than there are. On a long path, where each round costs more than spare symbols do,
  /// it asks for up to twice as many.
  private mutating func askMore(_ link: TupleLink, now: Instant) -> Outcome? {
    guard !decoder.isStuck, progress.asked < progress.most else { return .undecodable }
    let quarters: Int = min(max(1, Int(link.pathTime / 75_000_000)), 4)
    let more = min(max(Self.firstSymbols, progress.asked * quarters / 4), Self.symbolsAtOnce)
    progress.asked = min(progress.asked + more, progress.most)
    ask(link, now: now)
    return nil
  }
}

// A whole map, for which no hashes are needed.
extension TupleComparison {
  /// Waits for the neighbour's whole map.
  mutating func awaitStream(_ link: TupleLink, now: Instant) {
    (progress.phase, progress.deadline) = (.receiving, now + 4 * link.answerTime)
    progress.yieldsAll = terms.isYielding
  }

  /// A neighbour has sent its whole map. The last of it may still be on its way, and some of it lost.
  mutating func onStreamEnd(from slot: Int, now: Instant) {
    if progress.phase == .receiving, terms.slot == slot { progress.deadline = now }
  }
}

// Yielding; see `TupleMap+Yielding.swift`.
extension TupleComparison {
  var mustYieldDifferences: Bool { isExchanging && terms.isYielding && !progress.hasYielded }

  var mustYieldAll: Bool { progress.yieldsAll }

  mutating func didYield() { (progress.hasYielded, progress.yieldsAll) = (true, false) }
}

// The differences are known.
extension TupleComparison {
  /// What the exchange needs to know of the map's other parts.
  struct Circumstances {
    /// Tuples up to this date are not sent by a node that yields.
    var sharedAt: TupleClock
    /// Whether this node leaves, and so needs no tuples.
    var isLeaving: Bool
    /// Whether the link loses nothing: a missing record was replaced at the other end, and arrives in its new version.
    var isLossless: Bool
  }

  var isExchanging: Bool { progress.phase == .exchanging }

  /// Whether this node's clock refused any record.
  var isRefused: Bool { progress.isRefused }

  /// The number of differences.
  var differences: Int { decoder.count }

  /// Returns the hash of a difference, and whether it is the neighbour that has it.
  func difference(_ index: Int) -> (hash: UInt64, isTheirs: Bool) {
    (decoder.item(index), decoder.isTheirs(index))
  }

  /// Requests again what is missing, or ends the exchange.
  ///
  /// - Parameter isBusy: Whether long values are on their way. They belong to this comparison.
  mutating func advanceExchange(
    _ table: borrowing TupleTable, _ incoming: borrowing IncomingValues, _ around: Circumstances,
    isBusy: Bool,
    _ link: TupleLink, now: Instant
  ) -> Outcome? {
    // Requested records that have not arrived for so long were lost, or were removed.
    if now >= progress.deadline { progress.outstanding = 0 }
    guard nextPush(terms.slot, table, around) == nil, progress.fetchNext >= decoder.count,
      !mustYieldDifferences, progress.outstanding == 0
    else { return nil }
    guard now >= terms.heldUntil || !isBusy && !isAssembling(incoming) else {
      (progress.outstanding, progress.deadline) = (1, now + link.partTime)
      return nil
    }
    let isIncomplete = (0..<decoder.count).contains { isMissing($0, table, incoming, around) }
    guard isIncomplete, !around.isLossless, progress.arrivals > 0 || progress.attempts.count < 3 else {
      return .exchanged
    }
    if progress.arrivals > 0 { progress.attempts.reset() } else { progress.attempts.fail() }
    (progress.arrivals, progress.fetchNext) = (0, 0)
    progress.deadline = now + progress.attempts.wait(timeout: link.symbolTime)
    return nil
  }

  /// Whether a difference is a version of theirs that has not arrived, and is not being fetched.
  private func isMissing(
    _ index: Int, _ table: borrowing TupleTable, _ incoming: borrowing IncomingValues, _ around: Circumstances
  ) -> Bool {
    !around.isLeaving && isLacking(index, table) && incoming.find(decoder.item(index)) == nil
  }

  /// Whether a difference is a version of theirs that this node still needs.
  func isLacking(_ index: Int, _ table: borrowing TupleTable) -> Bool {
    let hash: UInt64 = decoder.item(index)
    return decoder.isTheirs(index) && settled[position(of: hash)] != tag(of: hash)
      && table.find(hash: hash) == nil
  }

  /// Whether the value of a difference is being received, for example from its broadcast.
  private func isAssembling(_ incoming: borrowing IncomingValues) -> Bool {
    !incoming.places.isEmpty && (0..<decoder.count).contains { incoming.find(decoder.item($0)) != nil }
  }

  /// Records that a version has arrived, or that a later one has replaced it. Under continuing writes, the table
  /// would never hold all the versions that the sketch named.
  func settle(_ hash: UInt64) { if isExchanging { settled[position(of: hash)] = tag(of: hash) } }

  /// Returns where the tag of a version is, or belongs. If that part of the table is full, the version is requested again.
  private func position(of hash: UInt64) -> Int {
    let (wanted, mask): (UInt32, Int) = (tag(of: hash), settled.count - 1)
    var position: Int = Int(truncatingIfNeeded: hash) & mask
    for _ in 0..<16 {
      guard settled[position] != wanted, settled[position] & 0xff == wanted & 0xff else { break }
      position = (position + 1) & mask
    }
    return position
  }

  private func tag(of hash: UInt64) -> UInt32 {
    UInt32(truncatingIfNeeded: hash >> 40) << 8 | terms.number & 0xff | 1
  }

  /// Handles a neighbour's reply that it no longer has a requested version.
  mutating func didLearnGone(_ reply: ValuePiece, from slot: Int) {
    guard isWith(slot) else { return }
    settle(reply.hash)
    if !reply.hasSuccessor { progress.outstanding = max(0, progress.outstanding - 1) }
  }

  /// Whether the exchange may have something to send to its neighbour.
  func hasPush(_ slot: Int) -> Bool {
    isExchanging && terms.slot == slot && progress.pushNext < decoder.count
  }

  /// Returns the index of the next tuple that the neighbour lacks; `didPush` passes it.
  mutating func nextPush(_ slot: Int, _ table: borrowing TupleTable, _ around: Circumstances) -> Int? {
    while hasPush(slot) {
      if !decoder.isTheirs(progress.pushNext), let place = table.find(hash: decoder.item(progress.pushNext)),
        table[place].clock > around.sharedAt.bits || !terms.isYielding
      {
        return place
      }
      progress.pushNext += 1
    }
    return nil
  }

  mutating func didPush() { progress.pushNext += 1 }

  /// Whether the exchange has something to ask for.
  func hasFetch(_ slot: Int) -> Bool {
    isExchanging && terms.slot == slot && progress.fetchNext < decoder.count
      && progress.outstanding < Self.outstandingLimit
  }

  /// Writes the question for versions that are missing here.
  mutating func writeFetch(
    _ slot: Int, _ table: borrowing TupleTable, _ incoming: borrowing IncomingValues, _ around: Circumstances,
    to writer: inout Writer, until deadline: Instant
  ) {
    guard hasFetch(slot), writer.remaining >= 2 + 8 else { return }
    let countAt = writer.count + 1
    var count: UInt8 = 0
    while progress.fetchNext < decoder.count, count < 255, writer.remaining >= 10 {
      defer { progress.fetchNext += 1 }
      guard isMissing(progress.fetchNext, table, incoming, around) else { continue }
      if count == 0 {
        writer.write(MessageKind.tuplesWanted)
        writer.write(UInt8(0))
      }
      writer.write(decoder.item(progress.fetchNext))
      count += 1
    }
    guard count > 0 else { return }
    writer.overwrite(at: countAt, with: count)
    progress.outstanding += Int(count)
    progress.deadline = deadline
  }

  /// Records that a neighbour has sent records.
  ///
  /// - Parameters:
  ///   - useful: How many were not refused. A refused one stays missing, and would be resent with each request.
  ///   - isRefused: Whether this node's clock refused any.
  mutating func didReceive(
    _ count: Int, useful: Int, isRefused: Bool, from slot: Int, until deadline: Instant
  ) {
    guard isWith(slot) else { return }
    progress.deadline = deadline
    if isRefused { progress.isRefused = true }
    guard progress.phase != .comparing else { return }
    progress.outstanding = max(0, progress.outstanding - count)
    progress.arrivals += useful
  }

  /// Extends the timeout after a part of a long value was received: the neighbour is slow, but still responds.
  mutating func didReceivePart(from slot: Int, until deadline: Instant) {
    guard isWith(slot) else { return }
    progress.deadline = max(progress.deadline, deadline)
    progress.arrivals += 1
  }
}
