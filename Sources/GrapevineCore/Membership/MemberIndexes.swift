// Indexes of a large table of members, so that no message costs a scan of all entries.

/// The members whose ids begin with the same bits. Neighbours compare their tables part by part.
struct MemberPart {
  var bits: UInt8
  var number: Int

  /// The most bits of an id that select a part.
  static var bitsLimit: UInt8 { 16 }
  /// Members in a part on average. Chosen here: a third of a datagram.
  private static var usualSize: Int { 8 }

  /// Returns the bits that divide a table into parts of the usual size.
  static func bits(members: Int) -> UInt8 {
    let parts = min(members, 1 << 20) / usualSize + 1
    return min(bitsLimit, UInt8(Int.bitWidth - parts.leadingZeroBitCount))
  }

  /// Returns the number of the part that holds an id.
  static func number(of id: UInt64, bits: UInt8) -> Int { Int(truncatingIfNeeded: id >> (64 - UInt64(bits))) }

  /// Returns a member's share of the hash of its part.
  static func hash(of entry: MemberEntry) -> UInt32 { hash(print: MemberTable.print(of: entry)) }
  static func hash(print: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: print >> 16) }

  func contains(_ entry: MemberEntry) -> Bool {
    !entry.isFree && Self.number(of: entry.id, bits: bits) == number
  }

  /// Returns the parts of another size that overlap this one.
  func overlap(bits other: UInt8) -> Range<Int> {
    let shift = Int(other) - Int(bits)
    return number << shift..<max(number << shift + 1, (number + 1) << shift)
  }
}

/// The part and the member with one index. They share a table, so that a small index uses one page.
struct PartChain: BitwiseCopyable {
  /// The exclusive or of the hashes of the part's members, and the first index of their chain, plus 1.
  var hash: UInt32 = 0
  var first: UInt32 = 0
  /// The index after the member in its chain, plus 1.
  var next: UInt32 = 0
}

/// Finds members by run and by part. A small table is scanned instead, and its indexes use no memory.
struct MemberIndexes: ~Copyable {
  private var runs: GrowingIndex
  private let chains: FixedTable<PartChain>
  private let key: SecretKey
  /// The bits that select a chain; 0 while the table is small.
  private var bits: UInt8 = 0

  /// The number of entries from which a table is indexed. Chosen here: scanning fewer costs about two cache misses.
  private static var leastEntries: Int { 64 }

  init(capacity: Int, key: SecretKey) {
    runs = GrowingIndex(capacity: capacity < Self.leastEntries ? 1 : capacity)
    chains = FixedTable(count: capacity < Self.leastEntries ? 1 : capacity)
    self.key = key
  }

  /// Returns the bytes that the indexes of a full table use.
  static func bytes(capacity: Int) -> Int {
    GrowingIndex.bytes(capacity: capacity) + capacity * MemoryLayout<PartChain>.stride
  }

  /// Rebuilds the indexes when the table has outgrown them: each time that it doubles.
  mutating func grow(with entries: borrowing FixedTable<MemberEntry>, used: Int) {
    guard used >= Self.leastEntries, MemberPart.bits(members: used) > bits else { return }
    let isFirst = bits == 0
    bits = MemberPart.bits(members: used)
    chains.clear(0..<1 << Int(bits))
    for place in 0..<used where !entries[place].isFree {
      link(place, entries[place])
      toggleHash(entries[place])
      if isFirst { runs.enter(place, key.position(of: entries[place].run)) }
    }
  }

  /// Updates the indexes after an entry changed.
  mutating func replace(_ old: MemberEntry, with new: MemberEntry, at place: Int) {
    guard bits > 0 else { return }
    toggleHash(old)
    toggleHash(new)
    guard old.id != new.id || old.run != new.run || old.isFree != new.isFree else { return }
    if !old.isFree {
      unlink(place, old)
      runs.leave(place, key.position(of: old.run))
    }
    if !new.isFree {
      link(place, new)
      runs.enter(place, key.position(of: new.run))
    }
  }

  private func chain(of entry: MemberEntry) -> Int { MemberPart.number(of: entry.id, bits: bits) }

  private func toggleHash(_ entry: MemberEntry) {
    chains[chain(of: entry)].hash ^= MemberPart.hash(of: entry)
  }

  private func link(_ place: Int, _ entry: MemberEntry) {
    chains[place].next = chains[chain(of: entry)].first
    chains[chain(of: entry)].first = UInt32(place + 1)
  }

  private func unlink(_ place: Int, _ entry: MemberEntry) {
    var before = Int(chains[chain(of: entry)].first) - 1
    guard before != place else {
      chains[chain(of: entry)].first = chains[place].next
      return
    }
    while Int(chains[before].next) - 1 != place { before = Int(chains[before].next) - 1 }
    chains[before].next = chains[place].next
  }
}

// Queries.
extension MemberIndexes {
  /// Returns the index of an entry of a run that `isMeant` accepts.
  func place(
    ofRun run: UInt64, in entries: borrowing FixedTable<MemberEntry>, used: Int, _ isMeant: (Int) -> Bool
  ) -> Int? {
    guard bits > 0 else { return (0..<used).first { entries[$0].run == run && isMeant($0) } }
    return runs.find(key.position(of: run)) { entries[$0].run == run && isMeant($0) }
  }

  /// Returns the hash of a part if it is made of whole chains, else nil.
  func hash(of part: MemberPart) -> UInt32? {
    guard bits > 0, part.bits <= bits else { return nil }
    return part.overlap(bits: bits).reduce(0) { $0 ^ chains[$1].hash }
  }

  /// Returns the index of the member of a part that follows `previous`, or of the first one when that is nil.
  func place(
    in part: MemberPart, after previous: Int?, of entries: borrowing FixedTable<MemberEntry>, used: Int
  ) -> Int? {
    guard bits > 0 else { return ((previous ?? -1) + 1..<used).first { part.contains(entries[$0]) } }
    let overlap = part.overlap(bits: bits)
    var chain = previous.map { self.chain(of: entries[$0]) } ?? overlap.lowerBound
    var link = previous.map { chains[$0].next } ?? chains[chain].first
    while true {
      while link != 0, !part.contains(entries[Int(link) - 1]) { link = chains[Int(link) - 1].next }
      chain += 1
      guard link == 0, chain < overlap.upperBound else { return link == 0 ? nil : Int(link) - 1 }
      link = chains[chain].first
    }
  }
}
