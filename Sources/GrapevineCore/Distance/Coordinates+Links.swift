// Disseminating positions: each is sent once over each link, piggybacked on other frames. When routing
// depends on positions, a large backlog is sent in frames of its own.

/// A link's progress in sending coordinates.
struct CoordinateLink: BitwiseCopyable {
  /// The earliest time for the next frame with coordinates.
  var nextAt = Instant()
  /// The member index at which the next search starts.
  var place: UInt32 = 0
  /// The number of pending positions.
  var waiting = 0

  init() {}
}

extension Coordinates {
  /// The minimum time between two frames with coordinates on a link. Chosen here: at most 2.4 KB a second.
  private static var pause: Nanoseconds { 250_000_000 }

  /// Positions that a node sends before `CoordinateRules.bytesPerSecond` applies. Chosen here: 30 members settle with them.
  private static var burst: UInt64 { 256 }

  /// Handles a new link: queues all positions for its peer. Those that the peer sends first are not sent back.
  mutating func linkUp(_ slot: Int, hearsCoordinates: Bool) {
    linkDown(slot)
    guard isOn, hearsCoordinates else { return }
    hearers.insert(slot)
    links[slot] = CoordinateLink()
    for group in 0..<groups { untold[group * links.count + slot] = 0 }
    for place in 0..<placesUsed where entries[place].number != 0 { tell(place, on: SlotSet(slot)) }
  }

  mutating func linkDown(_ slot: Int) {
    hearers.remove(slot)
    talkers.remove(slot)
  }

  /// Stores a position, and queues it on all links except those in `known`.
  mutating func keep(_ coordinate: ToldCoordinate, at place: Int, from known: SlotSet) {
    entries[place] = coordinate
    moves &+= 1
    placesUsed = max(placesUsed, place + 1)
    for slot in talkers { didTell(place, on: slot) }
    tell(place, on: hearers - known)
  }

  /// Queues a member's position on some links.
  private mutating func tell(_ place: Int, on slots: SlotSet) {
    let bit: UInt64 = 1 << UInt64(place % 64)
    for slot in slots where untold[word(place, slot)] & bit == 0 {
      untold[word(place, slot)] |= bit
      links[slot].waiting += 1
    }
    talkers |= slots
  }

  /// The number of 64-bit words in one link's bitmap of pending positions.
  private var groups: Int { (placesUsed + 63) / 64 }

  /// Returns the index of the word that holds the pending bit of a member and a link.
  private func word(_ place: Int, _ slot: Int) -> Int { place / 64 * links.count + slot }

  /// Clears a pending position on a link, because it was sent or is not needed.
  private mutating func didTell(_ place: Int, on slot: Int) {
    let bit: UInt64 = 1 << UInt64(place % 64)
    guard untold[word(place, slot)] & bit != 0 else { return }
    untold[word(place, slot)] &= ~bit
    links[slot].waiting -= 1
    if links[slot].waiting == 0 { talkers.remove(slot) }
  }

  /// Returns when a link needs a frame only for positions: when they fill one, and routing depends on them.
  func deadline(_ slot: Int) -> Instant {
    isPressing && talkers.contains(slot) && links[slot].waiting >= Int(ToldCoordinate.countLimit)
      ? links[slot].nextAt : .never
  }

  /// Handles a member's position received from a neighbour.
  mutating func onTold(_ told: ToldCoordinate, at place: Int, from slot: Int) {
    let known = entries[place]
    let isSameRun = known.id == told.id && known.run == told.run
    let lead = isSameRun ? Int8(bitPattern: told.number &- known.number) : 1
    if lead == 0 {
      didTell(place, on: slot)
    } else if place == MemberTable.own {
      // Somebody else announced a position for this node. Its next one must have a higher number.
      if lead > 0, isSameRun { outdo(told.number) }
    } else if lead > 0 {
      keep(told, at: place, from: SlotSet(slot))
    } else {
      tell(place, on: SlotSet(slot))
    }
  }

  /// Piggybacks pending coordinates on a frame.
  mutating func write(_ slot: Int, to writer: inout Writer, now: Instant) {
    guard now >= links[slot].nextAt, writer.remaining >= 2 + ToldCoordinate.length else { return }
    links[slot].nextAt = now + Self.pause
    let start = writer.count
    writer.write(MessageKind.coordinates)
    writer.write(UInt8(0))
    var count: UInt8 = 0
    while count < ToldCoordinate.countLimit, writer.remaining >= ToldCoordinate.length,
      talkers.contains(slot), isPressing || budget.pay(interval: cost, burst: Self.burst, now: now),
      let place = nextPlace(slot)
    {
      didTell(place, on: slot)
      entries[place].write(to: &writer)
      count += 1
    }
    if count > 0 { writer.overwrite(at: start + 1, with: count) } else { writer.truncate(to: start) }
  }

  /// Returns the member index of a link's next pending position; nil when there is none.
  private func nextPlace(_ slot: Int) -> Int? {
    // Neighbours measure against this node most often, so they receive its position first.
    guard untold[word(MemberTable.own, slot)] & 1 == 0 else { return MemberTable.own }
    let start = Int(links[slot].place) < placesUsed ? Int(links[slot].place) : 0
    var group = start / 64
    var places = untold[word(start, slot)] & .max << UInt64(start % 64)
    // Wrap around once, to the indexes before the start.
    for _ in 0...groups where places == 0 {
      group = group + 1 < groups ? group + 1 : 0
      places = untold[group * links.count + slot]
    }
    guard places != 0 else { return nil }
    let place = group * 64 + places.trailingZeroBitCount
    links[slot].place = UInt32(truncatingIfNeeded: place + 1)
    return place
  }
}
