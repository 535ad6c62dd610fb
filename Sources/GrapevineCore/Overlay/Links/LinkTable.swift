// The slots in which links and handshakes live.

extension Generator {
  /// A random one of some slots; nil when there is none.
  mutating func slot(of slots: SlotSet) -> Int? { slots.slot(at: below(slots.count)) }
}

/// A fixed number of link slots, and which of them are occupied.
///
/// There are few, so a link is found by looking at each occupied slot: no hash of an address that a peer chose.
struct LinkTable: ~Copyable {
  private let links: FixedTable<Link>
  /// The occupied slots, one bit each.
  private(set) var occupied: SlotSet = []

  init(count: Int) {
    links = FixedTable(count: count)
  }

  /// The number of slots.
  var count: Int { links.count }

  subscript(slot: Int) -> Link {
    @inline(__always) _read { yield links[slot] }
    @inline(__always) nonmutating _modify { yield &links[slot] }
  }

  @inline(__always)
  func pointer(to slot: Int) -> UnsafeMutablePointer<Link> {
    precondition(UInt(bitPattern: slot) < UInt(bitPattern: links.count), "link slot out of range")
    return links.pointer(at: slot)
  }

  /// The slot of the link or handshake with `endpoint`.
  @inline(__always)
  func slot(of endpoint: Endpoint) -> Int? {
    for slot in occupied {
      if links[slot].endpoint == endpoint { return slot }
    }
    return nil
  }

  /// Returns a free slot among the first ones.
  func freeSlot(below limit: Int) -> Int? {
    occupied.firstMissing.flatMap { $0 < limit ? $0 : nil }
  }

  /// Occupies a slot.
  mutating func occupy(_ slot: Int, with link: Link) {
    links[slot] = link
    occupied.insert(slot)
  }

  /// Frees a slot.
  mutating func free(_ slot: Int) {
    links[slot] = Link()
    occupied.remove(slot)
  }
}
