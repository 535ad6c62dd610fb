// The records that neighbours have requested by their hashes, and whole maps that are sent or received.

/// The records that this node is to send, and the neighbour that sends it a whole map.
struct TupleStreams: ~Copyable {
  struct Link: BitwiseCopyable {
    /// The next table index to send of the whole map, plus 1; 0 when it is not being sent.
    var next: UInt32 = 0
    var owesEnd: Bool = false
    /// Whether our request for their whole map is pending.
    var owesQuestion: Bool = false
    /// When the whole map may be offered again.
    var offerAt: Instant = Instant()
    var requests: LeakyBucket = LeakyBucket()
  }

  /// Whole maps that a neighbour may ask for. Chosen here.
  static var interval: Nanoseconds { 5_000_000_000 }
  private static var burst: UInt64 { 3 }
  /// Versions that a neighbour may have asked for and not yet have got. Chosen here: 8 datagrams of questions.
  private static var wantedPerLink: Int { 1_024 }
  /// The number of replaced versions that are remembered: more than most maps replace during one comparison.
  private static var replacedCount: Int { 1 << 13 }
  private static var placeMask: UInt64 { 0xff_ffff }

  private let links: FixedTable<Link>
  /// Hashes of versions that neighbours asked for: a ring for each link.
  private let wanted: RequestRing<UInt64>
  /// Recently replaced versions: the upper bits of the hash, and the index of the key in the table.
  private let replaced: FixedTable<UInt64> = FixedTable(rarelyWritten: Self.replacedCount)
  /// The neighbour that sends its whole map, and when that times out.
  private var source: Int?
  private var sourceUntil: Instant = Instant()

  init(links: Int) {
    self.links = FixedTable(count: links)
    wanted = RequestRing(links: links, capacity: links > 0 ? Self.wantedPerLink : 0)
  }

  static func bytes(links: Int) -> Int {
    links * MemoryLayout<Link>.stride + RequestRing<UInt64>.bytes(links: links, capacity: wantedPerLink)
      + replacedCount * MemoryLayout<UInt64>.stride
  }

  /// Forgets all about a link.
  mutating func reset(_ slot: Int) {
    links[slot] = Link()
    wanted.removeAll(on: slot)
    didReceiveEnd(from: slot)
  }
}

// Receiving.
extension TupleStreams {
  /// Whether a whole map is under way, on another link than `other`.
  func isReceiving(except other: Int? = nil, now: Instant) -> Bool {
    source != nil && source != other && now < sourceUntil
  }

  /// Requests a neighbour's whole map.
  mutating func ask(_ slot: Int, until: Instant) {
    links[slot].owesQuestion = true
    expect(from: slot, until: until)
  }

  /// Records that a neighbour is about to send all that it has.
  mutating func expect(from slot: Int, until: Instant) { (source, sourceUntil) = (slot, until) }

  mutating func didReceive(from slot: Int, until: Instant) { if source == slot { sourceUntil = until } }

  mutating func didReceiveEnd(from slot: Int) { if source == slot { source = nil } }

  func hasQuestion(_ slot: Int) -> Bool { links[slot].owesQuestion }

  func writeQuestion(_ slot: Int, to writer: inout Writer) {
    guard hasQuestion(slot), writer.remaining > 0 else { return }
    writer.write(MessageKind.streamWanted)
    links[slot].owesQuestion = false
  }
}

// Sending single records.
extension TupleStreams {
  func want(_ hash: UInt64, on slot: Int) { wanted.append(hash, on: slot) }

  func hasWanted(_ slot: Int) -> Bool { !wanted.isEmpty(slot) }

  /// Returns the hash of the next requested version; `didSendWanted` passes it.
  func nextWanted(_ slot: Int) -> UInt64? { hasWanted(slot) ? wanted[first: slot] : nil }

  /// Remembers where a replaced version was, since a neighbour may still request it.
  func didReplace(_ hash: UInt64, at place: Int) {
    replaced[Int(truncatingIfNeeded: hash) & (Self.replacedCount - 1)] =
      hash & ~Self.placeMask | UInt64(place)
  }

  /// Answers the requests at the head of the queue for versions that are gone, and queues their successors instead.
  ///
  /// - Parameter peer: The neighbour, which needs no successor that it wrote itself.
  func writeGone(_ slot: Int, peer: UInt64, of table: borrowing TupleTable, to writer: inout Writer) {
    while let hash = nextWanted(slot), table.find(hash: hash) == nil,
      writer.remaining >= ValuePiece.headerLimit
    {
      let entry: UInt64 = replaced[Int(truncatingIfNeeded: hash) & (Self.replacedCount - 1)]
      let place: Int = Int(entry & Self.placeMask)
      let hasSuccessor: Bool =
        entry != 0 && (entry ^ hash) <= Self.placeMask && !table[place].isFree && table[place].writer != peer
      ValuePiece.gone(hash, hasSuccessor: hasSuccessor).write(to: &writer)
      if hasSuccessor { wanted[first: slot] = table[place].hash } else { didSendWanted(slot) }
    }
  }

  func didSendWanted(_ slot: Int) { wanted.removeFirst(on: slot) }
}

// Sending the whole map.
extension TupleStreams {
  func isSending(_ slot: Int) -> Bool { links[slot].next != 0 }

  func owesEnd(_ slot: Int) -> Bool { links[slot].owesEnd }

  /// Returns when the whole map may be offered again; the beginning of time if it never was.
  func offerAt(_ slot: Int) -> Instant { links[slot].offerAt }

  /// Begins to send the whole map unasked.
  func offer(to slot: Int, nextAt: Instant, counters: inout Counters) {
    links[slot].offerAt = nextAt
    begin(slot, counters: &counters)
  }

  /// Handles a request for the whole map.
  func onQuestion(from slot: Int, mayAnswer: Bool, now: Instant, counters: inout Counters) {
    guard links[slot].requests.pay(interval: Self.interval, burst: Self.burst, now: now), mayAnswer else {
      counters.droppedExcess &+= 1
      return
    }
    begin(slot, counters: &counters)
  }

  private func begin(_ slot: Int, counters: inout Counters) {
    guard !isSending(slot) else { return }
    links[slot].next = 1
    counters.tupleStreams &+= 1
  }

  /// Returns the index of the next tuple of the whole map; `didSendNext` passes it.
  func next(_ slot: Int, in table: borrowing TupleTable) -> Int? {
    while isSending(slot) {
      let place = Int(links[slot].next) - 1
      guard place < table.placesUsed else {
        (links[slot].next, links[slot].owesEnd) = (0, true)
        break
      }
      if !table[place].isFree { return place }
      links[slot].next += 1
    }
    return nil
  }

  func didSendNext(_ slot: Int) { links[slot].next += 1 }

  /// Writes the end of the whole map if that is pending, and returns whether it was.
  func writeEnd(_ slot: Int, to writer: inout Writer) -> Bool {
    guard owesEnd(slot), writer.remaining > 0 else { return false }
    writer.write(MessageKind.streamEnd)
    links[slot].owesEnd = false
    return true
  }
}
