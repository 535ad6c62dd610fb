// Finding the differences of two maps, at a cost that follows their number: rateless invertible Bloom lookup tables
// (Yang, Gilad, Alizadeh, SIGCOMM 2024).
//
// The leading node requests coded symbols of the neighbour's map, a few and then ever more, until the differences
// are decoded. Then it sends the tuples that the neighbour lacks, and requests those that it lacks itself. The neighbour
// keeps no state but its sketch; both freeze theirs meanwhile.

extension TupleMap {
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
  /// Growths of the sketch that a neighbour may ask for. Chosen here: each needs a tenth of a second for 10^6 tuples.
  private static var growthInterval: Nanoseconds { 1_000_000_000 }
  private static var growthBurst: UInt64 { 16 }

  /// Asks for the first symbols of a map of `theirs` versions.
  mutating func beginComparison(_ ours: UInt64, _ theirs: UInt64, now: Instant) {
    // At least that many differ; and all of them would be decoded from twice as many symbols.
    let difference = ours > theirs ? ours - theirs : theirs - ours
    session.most = min(rules.symbolLimit, 2 * Int(clamping: ours + theirs) + 2 * Sketch.limits.lowerBound)
    session.phase = .comparing
    session.version = nil
    session.ownVersion = sketch.version
    session.asked = max(Self.firstSymbols, min(Int(clamping: difference) / 4 * 5, session.most))
    sketch.freeze()
    decoder.begin(key: Self.sketchKey)
    ask(now: now)
  }

  private mutating func ask(now: Instant) {
    session.owesQuestion = true
    let timeout = links[session.slot].symbolTime
    session.deadline = now + session.attempts.wait(timeout: timeout, limit: 32 * timeout)
  }

  /// Continues the comparison that this node leads.
  mutating func advanceSession(up: SlotSet, now: Instant, counters: inout Counters) {
    switch session.phase {
    case .idle: break
    case .comparing:
      if sketch.size < session.asked { sketch.grow(to: session.asked) }
      guard now >= session.deadline else { return }
      session.attempts.fail()
      guard session.attempts.count <= Self.attemptLimit else { return endSession() }
      ask(now: now)
    case .exchanging:
      advanceExchange(up: up, now: now, counters: counters)
    case .receiving:
      // The stream ended long ago, or never began: the next summary shows which.
      if now >= session.deadline { finishSession(up: up, now: now, counters: counters) }
    }
  }

  /// When `advanceSession` must be called.
  var sessionDeadline: Instant {
    switch session.phase {
    case .idle: .never
    case .comparing, .receiving: session.deadline
    case .exchanging where session.isYielding && !session.hasYielded: Instant()
    case .exchanging where hasExchange(session.slot) || hasFetch(session.slot): .never
    case .exchanging: session.outstanding == 0 ? Instant() : session.deadline
    }
  }

  /// Ends the comparison that this node leads.
  mutating func endSession() {
    session = TupleSession()
    if !hold.isHeld { sketch.thaw() }
  }

  /// Ends the comparison, schedules a check whether the maps are the same now, and notifies other neighbours of new
  /// tuples.
  private mutating func finishSession(up: SlotSet, now: Instant, counters: borrowing Counters) {
    let slot = session.slot
    if session.phase == .exchanging, !session.isRefused, hasAll(of: slot, now: now) {
      didCompare(with: slot, now: now)
    }
    let isNew = counters.tuplesAccepted != session.acceptedBefore
    endSession()
    askLater(slot, now: now)
    if isNew { askOthers(except: slot, up: up, now: now) }
  }

  /// Schedules the next question to a neighbour after a comparison. The pauses grow, since tuples that one end
  /// refuses stay different.
  private mutating func askLater(_ slot: Int, now: Instant) {
    let pause = links[slot].symbolTime
    askSummary(slot, at: now + links[slot].repeats.next(timeout: pause, limit: 256 * pause))
  }

  /// Ends a comparison without a result, and schedules a retry.
  private mutating func putOff(now: Instant, counters: inout Counters) {
    let slot = session.slot
    counters.tupleSyncsFailed &+= 1
    endSession()
    askLater(slot, now: now)
  }

  /// Whether the next symbols are to be asked for, and ours are there to compare them with.
  func hasQuestion(_ slot: Int) -> Bool {
    session.owesQuestion && session.slot == slot && session.phase == .comparing
      && session.asked <= sketch.size
  }

  /// Writes the question for the next symbols.
  mutating func writeQuestion(_ slot: Int, to writer: inout Writer) {
    guard hasQuestion(slot), writer.remaining >= 15 else { return }
    session.owesQuestion = false
    writer.write(MessageKind.symbolsWanted)
    writer.write(session.number)
    writer.writeVariable(UInt64(decoder.firstMissing))
    writer.writeVariable(UInt64(max(0, session.asked - decoder.firstMissing)))
  }

  /// A neighbour's question for symbols.
  mutating func onSymbolsWanted(
    _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    let number = try cursor.read(UInt32.self)
    let first = try cursor.readVariable(in: 0...UInt64(Sketch.limits.upperBound))
    let count = try cursor.readVariable(in: 0...UInt64(Sketch.limits.upperBound))
    let end = Int(truncatingIfNeeded: min(first &+ count, UInt64(rules.symbolLimit)))
    if sketch.size < end, !sketch.isGrowing {
      guard links[slot].growthPaid.pay(interval: Self.growthInterval, burst: Self.growthBurst, now: now)
      else {
        counters.droppedExcess &+= 1
        return
      }
      sketch.grow(to: end)
    }
    hold.extend(by: 2 * links[slot].answerTime, now: now)
    sketch.freeze()
    links[slot].symbolsSession = number
    links[slot].symbolsNext = UInt32(truncatingIfNeeded: first)
    links[slot].symbolsEnd = UInt32(truncatingIfNeeded: end)
  }

  /// Writes symbols that a neighbour asked for.
  mutating func writeSymbols(_ slot: Int, to writer: inout Writer) -> Bool {
    let first = Int(links[slot].symbolsNext)
    let end = min(Int(links[slot].symbolsEnd), sketch.size)
    let header = 1 + 4 + 4 + 5 + 4 + 1
    guard first < end, writer.remaining >= header + SketchCoding.symbolLimit else { return false }
    let items = sketch.count
    let coding = SketchCoding(items: UInt64(items))
    writer.write(MessageKind.symbols)
    writer.write(links[slot].symbolsSession)
    writer.write(sketch.version)
    writer.writeVariable(UInt64(items))
    writer.writeVariable(UInt64(first))
    let countAt = writer.count
    writer.write(UInt8(0))
    var next = first
    while next < end, next - first < 255, writer.remaining >= SketchCoding.symbolLimit {
      coding.write(sketch[next], at: next, to: &writer)
      next += 1
    }
    writer.overwrite(at: countAt, with: UInt8(truncatingIfNeeded: next - first))
    links[slot].symbolsNext = UInt32(truncatingIfNeeded: next)
    return true
  }

  /// Symbols of a neighbour's map.
  mutating func onSymbols(
    _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    let number = try cursor.read(UInt32.self)
    let version = try cursor.read(UInt32.self)
    let coding = SketchCoding(items: try cursor.readVariable(in: 0...UInt64(UInt32.max)))
    let first = Int(
      truncatingIfNeeded: try cursor.readVariable(in: 0...UInt64(Sketch.limits.upperBound)))
    let count = Int(try cursor.read(UInt8.self))
    var isOurs =
      session.phase == .comparing && session.slot == slot && session.number == number
      && session.asked <= sketch.size
    if isOurs, session.version != version || session.ownVersion != sketch.version {
      // One of the maps has changed, so earlier symbols are of no use.
      if session.version != nil {
        session.restarts += 1
        decoder.begin(key: Self.sketchKey)
      }
      session.version = version
      session.ownVersion = sketch.version
      if session.restarts > Self.restartLimit {
        putOff(now: now, counters: &counters)
        isOurs = false
      }
    }
    if isOurs { decoder.extend(to: session.asked, own: sketch) }
    for index in first..<first + count {
      let symbol = try coding.read(at: index, from: &cursor)
      guard isOurs, decoder.add(symbol, at: index) else { continue }
      counters.symbolsReceived &+= 1
      session.attempts.reset()
    }
    guard isOurs else { return }
    if decoder.isDecoded {
      session.phase = .exchanging
      session.deadline = now
    } else if decoder.isStuck || decoder.firstMissing >= session.asked {
      askMore(now: now, counters: &counters)
    } else {
      session.deadline = now + links[slot].symbolTime
    }
  }

  /// Asks for a quarter more than there are; when there may be no more, for the whole map.
  private mutating func askMore(now: Instant, counters: inout Counters) {
    guard !decoder.isStuck, session.asked < session.most else {
      counters.tupleSyncsFailed &+= 1
      return giveUpComparing(now: now, counters: &counters)
    }
    let more = min(max(Self.firstSymbols, session.asked / 4), Self.symbolsAtOnce)
    session.asked = min(session.asked + more, session.most)
    ask(now: now)
  }

  /// Too many differences, or versions made to have one hash on purpose: both ends send all they have, for which no
  /// hashes are needed.
  private mutating func giveUpComparing(now: Instant, counters: inout Counters) {
    if session.isYielding {
      session.yieldsAll = true
    } else {
      offerStream(to: session.slot, now: now, counters: &counters)
    }
    askStream(now: now)
  }
}

// The differences are known.
extension TupleMap {
  private mutating func advanceExchange(up: SlotSet, now: Instant, counters: borrowing Counters) {
    // Requested records that have not arrived for so long were lost, or were removed.
    if session.outstanding > 0, now >= session.deadline { session.outstanding = 0 }
    while session.pushNext < decoder.count, exchangePlace == nil { session.pushNext += 1 }
    guard session.pushNext >= decoder.count, session.fetchNext >= decoder.count,
      session.hasYielded || !session.isYielding
    else { return }
    guard session.outstanding == 0 else { return }
    // Long values that are still on their way belong to this comparison.
    guard !isBusy(with: session.slot, now: now) || now >= session.heldUntil else {
      (session.outstanding, session.deadline) = (1, now + links[session.slot].partTime)
      return
    }
    let missing = (0..<decoder.count).contains { isMissing($0) }
    // Links of a replica lose nothing: a missing record was replaced at the other end, and arrives in its new version.
    guard missing, !news.isKept, session.arrivals > 0 || session.attempts.count < 3 else {
      // A yielding node has the neighbour's map now. Otherwise, if nothing had to be sent, all tuples from here are
      // there.
      let lacksNothing = !(0..<decoder.count).contains { !decoder.isTheirs($0) }
      if lacksNothing { handover.didShare(through: clock.last) }
      if session.isYielding || lacksNothing, writers.isInTouch {
        dates.didShare(through: session.startedAt, since: session.since)
      }
      return finishSession(up: up, now: now, counters: counters)
    }
    if session.arrivals > 0 { session.attempts.reset() } else { session.attempts.fail() }
    session.arrivals = 0
    session.outstanding = 0
    session.fetchNext = 0
    session.deadline = now + session.attempts.wait(timeout: links[session.slot].symbolTime)
  }

  /// Whether the versions that a neighbour had are here. Of many, a few that nobody sends have been replaced since.
  ///
  /// The comparison alone does not prove it: sketches may be some seconds old.
  private func hasAll(of slot: Int, now: Instant) -> Bool {
    let missing = (0..<decoder.count).count {
      decoder.isTheirs($0) && table.find(hash: decoder.item($0)) == nil
    }
    let isComing = !parts.isResting || (0..<links.count).contains { now < links[$0].sendsUntil }
    return Int(clamping: links[slot].count) <= table.count + table.count / 100
      && (missing == 0 || !isComing && missing * 100 < table.count)
  }

  /// Whether long values are on their way from a neighbour or to it. A comparison would find them missing and have them
  /// sent again.
  func isBusy(with slot: Int, now: Instant) -> Bool {
    now < links[slot].sendsUntil || parts.isFetching(from: slot) || links[slot].sending != 0
      || !wanted.isEmpty(slot)
  }

  /// Whether a difference is a version of theirs that has not arrived, and is not being fetched. A node that leaves
  /// needs none.
  private func isMissing(_ index: Int) -> Bool {
    !handover.isActive && decoder.isTheirs(index) && table.find(hash: decoder.item(index)) == nil
      && parts.find(decoder.item(index)) == nil
  }

  /// The index of the next difference, when that is a tuple which the neighbour lacks; nil when it is not.
  var exchangePlace: Int? {
    guard !decoder.isTheirs(session.pushNext),
      let place = table.find(hash: decoder.item(session.pushNext))
    else { return nil }
    return session.isYielding && table[place].clock <= dates.sharedAt.bits ? nil : place
  }

  /// Whether the exchange has something to send to its neighbour.
  func hasExchange(_ slot: Int) -> Bool {
    session.phase == .exchanging && session.slot == slot && session.pushNext < decoder.count
  }

  /// Whether the exchange has something to ask for.
  func hasFetch(_ slot: Int) -> Bool {
    session.phase == .exchanging && session.slot == slot && session.fetchNext < decoder.count
      && session.outstanding < Self.outstandingLimit
  }

  /// Writes the question for versions that are missing here.
  mutating func writeFetch(_ slot: Int, to writer: inout Writer, now: Instant) {
    guard hasFetch(slot), writer.remaining >= 2 + 8 else { return }
    let countAt = writer.count + 1
    var count: UInt8 = 0
    while session.fetchNext < decoder.count, count < 255, writer.remaining >= 10 {
      defer { session.fetchNext += 1 }
      guard isMissing(session.fetchNext) else { continue }
      if count == 0 {
        writer.write(MessageKind.tuplesWanted)
        writer.write(UInt8(0))
      }
      writer.write(decoder.item(session.fetchNext))
      count += 1
    }
    guard count > 0 else { return }
    writer.overwrite(at: countAt, with: count)
    session.outstanding += Int(count)
    session.deadline = now + links[slot].answerTime
  }

  /// A neighbour's question for versions.
  mutating func onTuplesWanted(_ cursor: inout Cursor, from slot: Int, now: Instant) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    for _ in 0..<count {
      let hash = try cursor.read(UInt64.self)
      if !isDoubted(now) { wanted.append(hash, on: slot) }
    }
  }

  /// Releases a sketch that nobody requests any more.
  mutating func advanceFreeze(now: Instant) {
    guard now >= hold.end else { return }
    if hold.release(now: now) || session.phase == .idle { sketch.thaw() }
    if session.phase == .idle, !sketch.isGrowing { sketch.shrink(to: Sketch.startSize) }
  }
}
