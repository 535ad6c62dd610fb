// The queue of new versions ("news"), shared by all links of a replica.
//
// Nothing is copied for a link: each has a position in one ring of versions, and looks the records up in the
// table. A version that is replaced before a link reaches it is not sent on that link.

/// A new version, and the links that do not need it.
struct TupleNewsEntry: BitwiseCopyable {
  /// The hash of the version; 0 for whichever version is at that index when the entry is sent.
  var hash: UInt64 = 0
  /// The links on which it is not to be sent, or was already.
  var unneeded: SlotSet = []
  var place: UInt32 = 0

  init() {}
}

/// The counters that only replicas have.
package struct NewsCounters: Sendable {
  /// Updates sent to other replicas.
  package var sent: UInt64 = 0
  /// Updates received from other replicas, including duplicates.
  package var received: UInt64 = 0
  /// Tuples sent to readers.
  package var read: UInt64 = 0
  /// Times a link fell so far behind that updates were skipped and left to a later synchronization.
  package var overruns: UInt64 = 0
}

/// A link's position in the ring.
struct TupleNewsLink: BitwiseCopyable {
  /// The next entry to send.
  var next: UInt64 = 0
  /// The next index to send in a walk of the whole table, plus 1; 0 when the walk is done. The ring's entries
  /// follow it.
  var walk: UInt32 = 0
  /// Whether the link has sent something since it was last found a whole ring behind, or never was; and the
  /// deadline until which writes therefore wait for it.
  var hasMoved = true
  var movesUntil = Instant()

  init() {}
}

/// A ring of new versions, and the positions of links in it.
struct TupleNews: ~Copyable {
  private let ring: FixedTable<TupleNewsEntry>
  /// By table index, the number of its last entry plus 1, in 32 bits.
  private let last: FixedTable<UInt32>
  let links: FixedTable<TupleNewsLink>
  /// The number of the next entry.
  private(set) var end: UInt64 = 0
  /// No link is behind this entry.
  private var least: UInt64 = 0
  /// The links on which versions are sent.
  private(set) var replicas: SlotSet = []
  private(set) var readers: SlotSet = []
  /// Links that do not need the versions put into the table now: all, unless set otherwise.
  var unneeded = SlotSet.all
  /// Links that fell a whole ring behind and lost entries since the last check.
  var overrun: SlotSet = []
  /// Whether a received version was dropped for lack of room.
  var hasLost = false

  /// Creates a ring of `size` entries, a power of two; 0 for none.
  init(size: Int, places: Int, links: Int) {
    ring = FixedTable(count: size)
    last = FixedTable(count: size > 0 ? places : 0)
    self.links = FixedTable(count: size > 0 ? links : 0)
  }

  var isKept: Bool { ring.count > 0 }

  /// The entries that the ring holds.
  private var size: UInt64 { UInt64(ring.count) }

  @inline(__always)
  private func index(_ number: UInt64) -> Int { Int(truncatingIfNeeded: number & (size &- 1)) }

  // MARK: Links

  /// Subscribes a link to all new versions. A reader is first sent all present ones.
  mutating func join(_ slot: Int, isReader: Bool) {
    links[slot] = TupleNewsLink()
    links[slot].next = end
    links[slot].walk = isReader ? 1 : 0
    if isReader { readers.insert(slot) } else { replicas.insert(slot) }
  }

  /// Removes a link's subscription.
  mutating func leave(_ slot: Int) {
    replicas.remove(slot)
    readers.remove(slot)
    overrun.remove(slot)
  }

  // MARK: Entries

  /// Queues a version that was put into the table.
  mutating func note(_ hash: UInt64, at place: Int, unneeded told: SlotSet) {
    let unneeded = self.unneeded | told
    guard !((replicas | readers) - unneeded).isEmpty else { return }
    append(hash, at: place, unneeded: unneeded)
    last[place] = UInt32(truncatingIfNeeded: end)
  }

  /// Queues the version at a table index for one link.
  mutating func tell(_ slot: Int, _ place: Int) { append(0, at: place, unneeded: ~(SlotSet(slot))) }

  private mutating func append(_ hash: UInt64, at place: Int, unneeded: SlotSet) {
    if !hasRoom { makeRoom() }
    var entry = TupleNewsEntry()
    (entry.hash, entry.unneeded, entry.place) = (hash, unneeded, UInt32(truncatingIfNeeded: place))
    ring[index(end)] = entry
    end &+= 1
  }

  /// Whether an entry fits without a link losing one.
  var hasRoom: Bool {
    mutating get {
      guard end &- least >= size else { return true }
      least = end
      for slot in replicas | readers {
        least = min(least, links[slot].next)
      }
      return end &- least < size
    }
  }

  /// Marks links that are a whole ring behind as overrun, and skips their entries.
  private mutating func makeRoom() {
    for slot in replicas | readers {
      guard end &- links[slot].next >= size else { continue }
      links[slot].next = end
      links[slot].walk = readers.contains(slot) ? 1 : 0
      overrun.insert(slot)
    }
  }

  /// Whether one of the links that are a whole ring behind has made progress within the last `patience`.
  func isWorthWaiting(_ patience: Nanoseconds, now: Instant) -> Bool {
    for slot in replicas | readers {
      guard end &- links[slot].next >= size else { continue }
      if links[slot].hasMoved { links[slot].movesUntil = now + patience }
      links[slot].hasMoved = false
      if now < links[slot].movesUntil { return true }
    }
    return false
  }

  /// Returns the number of the entry for the version at a table index; nil when the ring has none.
  private func number(_ hash: UInt64, at place: Int) -> UInt64? {
    let age = UInt64(UInt32(truncatingIfNeeded: end) &- last[place])
    guard age < size, age < end else { return nil }
    let number = end &- 1 &- age
    return ring[index(number)].hash == hash ? number : nil
  }

  /// Marks a version as not needed on some links.
  func settle(_ hash: UInt64, at place: Int, unneeded: SlotSet) {
    guard let number = number(hash, at: place) else { return }
    ring[index(number)].unneeded |= unneeded
  }

  /// Returns the readers that were sent the version at a table index, or do not need it.
  func readersTold(_ hash: UInt64, at place: Int) -> SlotSet {
    let number = number(hash, at: place)
    var told: SlotSet = []
    for slot in readers {
      let isTold: Bool
      if let number, number >= links[slot].next {
        isTold = ring[index(number)].unneeded.contains(slot)
      } else {
        isTold = links[slot].walk == 0 || place &+ 1 < Int(links[slot].walk)
      }
      if isTold { told.insert(slot) }
    }
    return told
  }

  // MARK: Sending

  /// Returns the table index of the next version to send on a link, the same until `didTell`; nil when there
  /// is none.
  func next(_ slot: Int, of table: borrowing TupleTable) -> Int? {
    if links[slot].walk != 0, let place = nextOfWalk(slot, table) { return place }
    while links[slot].next < end {
      let entry = ring[index(links[slot].next)]
      let place = Int(entry.place)
      if !entry.unneeded.contains(slot), place < table.placesUsed, !table[place].isFree,
        entry.hash == 0 ? table.isVisible(place) : table[place].hash == entry.hash
      {
        return place
      }
      links[slot].next &+= 1
    }
    return nil
  }

  private func nextOfWalk(_ slot: Int, _ table: borrowing TupleTable) -> Int? {
    while true {
      let place = Int(links[slot].walk) - 1
      guard place < table.placesUsed else {
        links[slot].walk = 0
        return nil
      }
      if !table[place].isFree, table.isVisible(place), !isSettled(table[place].hash, at: place, slot) {
        return place
      }
      links[slot].walk += 1
    }
  }

  /// Whether a version queued since a link's walk began need not be sent on it, because it was received from
  /// there.
  private func isSettled(_ hash: UInt64, at place: Int, _ slot: Int) -> Bool {
    guard let number = number(hash, at: place), number >= links[slot].next else { return false }
    return ring[index(number)].unneeded.contains(slot)
  }

  /// Marks the version that `next` returned as sent.
  func didTell(_ slot: Int, of table: borrowing TupleTable) {
    guard links[slot].walk != 0 else {
      links[slot].next &+= 1
      return
    }
    // A version queued during the walk is not sent a second time after it.
    let place = Int(links[slot].walk) - 1
    settle(table[place].hash, at: place, unneeded: SlotSet(slot))
    links[slot].walk += 1
  }

  /// Records that a link made progress.
  func didMove(_ slot: Int) { links[slot].hasMoved = true }
}

extension TupleMap {
  /// Returns the readers that need not be sent a version: all when it is invisible, else those that were sent
  /// the same value.
  func readersTold(_ record: TupleRecord, at old: Int?) -> SlotSet {
    guard !news.readers.isEmpty else { return [] }
    guard record.traits.isDisjoint(with: [.tombstone, .hidden]) else { return news.readers }
    guard let old, table.isVisible(old), table.value(old).hasBytes(of: record.value) else { return [] }
    return news.readersTold(table[old].hash, at: old)
  }
}
