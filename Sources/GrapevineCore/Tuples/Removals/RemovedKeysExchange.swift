// Fetches the removed keys that a neighbour has and this node lacks.
//
//   REMOVED_WANTED   0x5c  count(1)  so many parts(2)
//   REMOVED          0x5d  part(2)  content
//
// The parts are a tree of checksums, and the node descends where they differ from its own. Part 0 has the checksums(4) of 32
// groups. Parts 1 to 32 have a checksum(4) and a number of pages(1) for each of a group's 32 buckets. The further parts are the
// pages: count(1), and so many entries of hash(8) and date(8).

extension MessageKind {
  /// See `RemovalSummary`.
  static let removalSummary: UInt8 = 0x5b
  static let removedWanted: UInt8 = 0x5c
  static let removed: UInt8 = 0x5d
}

/// The parts that this node asks one neighbour for, and those that neighbours have asked for.
struct RemovedKeysExchange: ~Copyable {
  /// The neighbour that is asked; nil while none is.
  private(set) var source: Int?
  /// When the unanswered parts are asked for again.
  private(set) var deadline: Instant = .never
  private var unasked: BitTable
  private var unanswered: BitTable
  private var attempts: Retry = Retry()
  private let wanted: RequestRing<UInt16>

  private static var fanOut: Int { 32 }
  private static var firstPage: Int { 1 + fanOut }
  private static var parts: Int { firstPage + RemovedKeys.pages }
  /// The parts that may be under way. Chosen here: a sixteenth of a full table in each round trip.
  private static var window: Int { 1_024 }
  /// The bytes of the longest part.
  private static var partLimit: Int { 4 + RemovedKeys.pageSize * MemoryLayout<RemovedKey>.stride }

  /// - Parameter links: 0 for a map without removed keys.
  init(links: Int) {
    unasked = BitTable(limit: links > 0 ? Self.parts : 0)
    unanswered = BitTable(limit: links > 0 ? Self.parts : 0)
    wanted = RequestRing(links: links, capacity: Self.window)
  }

  static func bytes(links: Int) -> Int {
    2 * BitTable.bytes(limit: parts) + RequestRing<UInt16>.bytes(links: links, capacity: window)
  }

  mutating func linkDown(_ slot: Int) {
    wanted.removeAll(on: slot)
    if source == slot { end() }
  }

  private mutating func end() {
    (source, deadline) = (nil, .never)
    unasked.removeAll()
    unanswered.removeAll()
  }
}

// Asking.
extension RemovedKeysExchange {
  mutating func begin(with slot: Int) {
    source = slot
    attempts.reset()
    unasked.insert(0)
  }

  func hasQuestion(_ slot: Int) -> Bool {
    source == slot && !unasked.isEmpty && unanswered.count <= Self.window / 2
  }

  mutating func writeQuestion(_ slot: Int, to writer: inout Writer, timeout: Nanoseconds, now: Instant) {
    guard hasQuestion(slot), writer.remaining >= 4 else { return }
    let count = min(unasked.count, 255, (writer.remaining - 2) / 2)
    writer.write(MessageKind.removedWanted)
    writer.write(UInt8(count))
    for _ in 0..<count {
      let part = unasked.takeFirst() ?? 0
      unanswered.insert(part)
      writer.write(UInt16(part))
    }
    deadline = now + attempts.wait(timeout: timeout)
  }

  /// Asks again for the parts that are overdue, or gives up a neighbour that never answers.
  mutating func advance(now: Instant) {
    guard now >= deadline else { return }
    deadline = .never
    attempts.fail()
    guard attempts.count <= TupleComparison.attemptLimit else { return end() }
    while let part = unanswered.takeFirst() { unasked.insert(part) }
  }

  /// Handles REMOVED.
  ///
  /// - Parameter latest: Entries with later dates are left out.
  mutating func onPart(
    _ cursor: inout Cursor, from slot: Int, into keys: inout RemovedKeys, latest: TupleClock,
    timeout: Nanoseconds,
    now: Instant
  ) throws(DecodeError) {
    let part = Int(try cursor.read(UInt16.self))
    guard part < Self.parts else { throw .outOfRange }
    let isAsked = source == slot && (unanswered.contains(part) || unasked.contains(part))
    if part < Self.firstPage {
      try readSums(of: part, &cursor, keys, isAsked: isAsked)
    } else {
      let count = try cursor.read(UInt8.self)
      guard count <= RemovedKeys.pageSize else { throw .outOfRange }
      for _ in 0..<count {
        let entry = RemovedKey(
          word: try cursor.read(UInt64.self), date: TupleClock(bits: try cursor.read(UInt64.self)))
        if isAsked, entry.date <= latest { keys.insert(entry) }
      }
    }
    guard isAsked else { return }
    unanswered.remove(part)
    unasked.remove(part)
    attempts.reset()
    deadline = unanswered.isEmpty ? .never : now + timeout
    if unanswered.isEmpty, unasked.isEmpty { end() }
  }

  private mutating func readSums(
    of part: Int, _ cursor: inout Cursor, _ keys: borrowing RemovedKeys, isAsked: Bool
  )
    throws(DecodeError)
  {
    for child in 0..<Self.fanOut {
      let buckets = Self.buckets(of: child, in: part)
      let differs = try cursor.read(UInt32.self) != keys.sum(of: buckets) && isAsked
      guard part > 0 else {
        if differs { unasked.insert(1 + child) }
        continue
      }
      let pages = Int(try cursor.read(UInt8.self))
      guard pages <= RemovedKeys.pagesPerBucket else { throw .outOfRange }
      for page in 0..<pages where differs {
        unasked.insert(Self.firstPage + page * RemovedKeys.buckets + buckets.lowerBound)
      }
    }
  }

  /// Returns the buckets that a checksum of a part covers.
  private static func buckets(of child: Int, in part: Int) -> Range<Int> {
    let (first, count) = part == 0 ? (child * fanOut, fanOut) : ((part - 1) * fanOut + child, 1)
    return first..<first + count
  }
}

// Answering.
extension RemovedKeysExchange {
  /// Handles REMOVED_WANTED.
  func onQuestion(_ cursor: inout Cursor, from slot: Int) throws(DecodeError) {
    for _ in 0..<(try cursor.read(UInt8.self)) {
      let part = try cursor.read(UInt16.self)
      guard part < Self.parts else { throw .outOfRange }
      wanted.append(part, on: slot)
    }
  }

  func hasAnswers(_ slot: Int) -> Bool { !wanted.isEmpty(slot) }

  /// Writes the parts that a neighbour has asked for, as many as fit.
  func writeAnswers(_ slot: Int, of keys: borrowing RemovedKeys, to writer: inout Writer) {
    while hasAnswers(slot), writer.remaining >= Self.partLimit {
      let part = Int(wanted[first: slot])
      wanted.removeFirst(on: slot)
      writer.write(MessageKind.removed)
      writer.write(UInt16(part))
      guard part < Self.firstPage else {
        writePage(part - Self.firstPage, of: keys, to: &writer)
        continue
      }
      for child in 0..<Self.fanOut {
        let buckets = Self.buckets(of: child, in: part)
        writer.write(keys.sum(of: buckets))
        if part > 0 { writer.write(UInt8(keys.pagesUsed(in: buckets.lowerBound))) }
      }
    }
  }

  private func writePage(_ page: Int, of keys: borrowing RemovedKeys, to writer: inout Writer) {
    writer.write(UInt8((0..<RemovedKeys.pageSize).count { !keys[page: page, $0].isFree }))
    for position in 0..<RemovedKeys.pageSize where !keys[page: page, position].isFree {
      writer.write(keys[page: page, position].word)
      writer.write(keys[page: page, position].date.bits)
    }
  }
}
