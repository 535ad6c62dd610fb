// The start numbers that a newcomer gets from its first neighbour.
//
// Each end of a link sends one last handshake message: CONNECT or ACCEPT. The other end cannot join through the link before that
// message arrives. So the messages that a member knows of when it sends it were sent before the other end joined, however late a digest
// names them. For ACCEPT, that holds only the first time that the member accepts a CONNECT. A copy of the CONNECT may arrive after the
// link was closed here, while the other end has long been connected through it.

/// For each new link, the highest number that this node knew of each stream when it sent CONNECT or ACCEPT.
struct LinkStarts {
  /// By slot, and by the index of the stream.
  private var numbers: [Int: [UInt64]] = [:]
  private var slots: SlotSet = []

  /// A bit for each CONNECT that was accepted in this period of cookies, and in the one before. Some share a bit.
  private var accepted: (period: UInt64, now: SIMD16<UInt64>, before: SIMD16<UInt64>) = (0, .zero, .zero)

  /// Records that a CONNECT is accepted, and returns whether that is surely the first time.
  mutating func isFirst(cookie: UInt64, now: Instant) -> Bool {
    let period: UInt64 = now.nanoseconds / Links.cookiePeriod
    if period != accepted.period {
      accepted = (period, .zero, period == accepted.period &+ 1 ? accepted.now : .zero)
    }
    let (word, bit): (Int, UInt64) = (Int(cookie >> 60), 1 << (cookie >> 54 & 63))
    defer { accepted.now[word] |= bit }
    return (accepted.now[word] | accepted.before[word]) & bit == 0
  }

  /// Keeps the numbers for a new link.
  mutating func keep(_ highest: [UInt64], for slot: Int) {
    numbers[slot] = highest
    slots.insert(slot)
  }

  /// Returns the number of a stream for a link; 0 without one.
  func number(of place: Int, on slot: Int) -> UInt64 {
    guard slots.contains(slot), let highest = numbers[slot], place < highest.count else { return 0 }
    return highest[place]
  }

  /// Releases the numbers of a link that has confirmed all streams, or is closed.
  mutating func release(_ slot: Int) {
    guard slots.contains(slot) else { return }
    slots.remove(slot)
    numbers[slot] = nil
  }

  /// Removes the numbers of a stream that is evicted: another one gets its index.
  mutating func forget(_ place: Int) {
    for slot in slots where place < numbers[slot]?.count ?? 0 { numbers[slot]?[place] = 0 }
  }
}
