// Floors that digests no longer carry, because their streams were evicted.
//
//   DROPPED        0x2b  origin(8)  floor(v)  age(v)  start(1)
//   DROPPED_SEEN   0x2c  origin(8)
//
// A member that was away while any evicted stream had its last message also lacks the youngest of them. So the youngest few stand
// for all: they precede every digest on a new link until they are confirmed. So does a stream that is evicted before a neighbour
// has confirmed it.
//
// The two sides of a partition drop different floors, and a member may have the youngest of one side only. So a witness of each side
// is announced too.

extension MessageKind {
  static let dropped: UInt8 = 0x2b
  static let droppedSeen: UInt8 = 0x2c
}

/// The last message of an evicted stream.
struct DroppedFloor: Equatable {
  var origin: UInt64
  var floor: UInt64
  /// When it was sent at the latest.
  var sentAt: CoarseTime
  /// Whether the sender of DROPPED knew of it before the link was there.
  var isStart: Bool = false

  /// The bytes of DROPPED at most.
  static var lengthLimit: Int { 1 + 8 + 10 + 5 + 1 }

  init(origin: UInt64, floor: UInt64, sentAt: CoarseTime) {
    (self.origin, self.floor, self.sentAt) = (origin, floor, sentAt)
  }

  init(from cursor: inout Cursor, now: Instant) throws(DecodeError) {
    origin = try cursor.read(UInt64.self)
    floor = try cursor.readVariable(in: 1...UInt64.max / 2)
    sentAt = CoarseTime(now, age: UInt32(try cursor.readVariable(in: 0...UInt64(UInt32.max))))
    isStart = try cursor.read(UInt8.self) & 1 != 0
    guard origin != 0 else { throw .outOfRange }
  }

  func write(to writer: inout Writer, now: Instant) {
    writer.write(MessageKind.dropped)
    writer.write(origin)
    writer.writeVariable(floor)
    writer.writeVariable(UInt64(sentAt.leastUnits(until: now)))
    writer.write(UInt8(isStart ? 1 : 0))
  }
}

/// The youngest dropped floors, and the links that have not confirmed them.
struct DroppedFloors {
  /// The youngest first, each with the links for which it is a start.
  private var entries: [(dropped: DroppedFloor, unconfirmed: SlotSet, starts: SlotSet)] = []
  /// The confirmations to send.
  private var seen: [(slot: Int, origin: UInt64)] = []
  /// The links whose other end understands them.
  private(set) var links: SlotSet = []
  /// When the application was last told that it may lack messages.
  private var noticedAt: Instant?
  /// Origins: of the last notice, of the youngest floor before that, and of the last floor that came after a younger one.
  private var witnesses: [UInt64] = [0, 0, 0]

  /// The floors that are kept. Chosen here: a neighbour that confirms none of so many gets a notice for one of them.
  private static var limit: Int { 32 }
  /// The youngest floors for a new link. Chosen here: ages are coarse, so the youngest may not be the first.
  private static var youngestCount: Int { 4 }
  /// The floors in one digest: all for a new link, since its first digest would make their origins known without a notice.
  private static var batch: Int { youngestCount + 3 }

  /// When the last message of any dropped floor was sent at the latest.
  var youngest: CoarseTime? { entries.first?.dropped.sentAt }

  /// The origins that a new link is told of, the youngest first.
  var announced: [UInt64] { entries.indices.filter(isAnnounced).map { entries[$0].dropped.origin } }

  private func isAnnounced(_ index: Int) -> Bool {
    index < Self.youngestCount || witnesses.contains(entries[index].dropped.origin)
  }

  /// Restores the floors of an earlier run, which end with those that it announced, the youngest last.
  mutating func recall(_ origins: ArraySlice<TakenMessages.Origin>, sentAt: CoarseTime, now: Instant) {
    let last: [TakenMessages.Origin] = origins.suffix(Self.batch).filter { $0.floor > 0 }
    for origin in last {
      let dropped: DroppedFloor = DroppedFloor(
        origin: origin.member.value, floor: origin.floor, sentAt: sentAt)
      add(dropped, for: [], starts: [], now: now)
    }
    for (index, origin) in last.dropLast(Self.youngestCount).enumerated() {
      witnesses[index] = origin.member.value
    }
  }

  /// Adds a floor, to be announced on some links.
  ///
  /// - Parameter starts: Those of them that are younger than the floor.
  mutating func add(_ dropped: DroppedFloor, for slots: SlotSet, starts: SlotSet, now: Instant) {
    var unconfirmed: SlotSet = slots & links
    if let index = entries.firstIndex(where: { $0.dropped.origin == dropped.origin }) {
      guard entries[index].dropped.floor <= dropped.floor else { return }
      unconfirmed |= entries.remove(at: index).unconfirmed
    }
    let age: UInt32 = dropped.sentAt.units(until: now)
    let position: Int = entries.firstIndex { $0.dropped.sentAt.units(until: now) >= age } ?? entries.count
    entries.insert((dropped, unconfirmed, starts), at: position)
    if position > 0 { witnesses[2] = dropped.origin }
    guard entries.count > Self.limit else { return }
    let confirmed: Int? = entries.indices.last { !isAnnounced($0) && entries[$0].unconfirmed.isEmpty }
    entries.remove(at: confirmed ?? entries.indices.last { !isAnnounced($0) } ?? Self.limit)
  }

  /// - Parameter areStarts: Whether the present floors may be start numbers of the other end.
  mutating func linkUp(_ slot: Int, areStarts: Bool) {
    links.insert(slot)
    for index in entries.indices where isAnnounced(index) {
      entries[index].unconfirmed.insert(slot)
      if areStarts { entries[index].starts.insert(slot) }
    }
  }

  mutating func linkDown(_ slot: Int) {
    links.remove(slot)
    seen.removeAll { $0.slot == slot }
    for index in entries.indices {
      entries[index].unconfirmed.remove(slot)
      entries[index].starts.remove(slot)
    }
  }

  /// Schedules the confirmation of DROPPED. Without room for it, the other end sends that again.
  mutating func confirm(_ origin: UInt64, on slot: Int) {
    if seen.count(where: { $0.slot == slot }) < Self.batch { seen.append((slot, origin)) }
  }

  /// Handles DROPPED_SEEN.
  mutating func onSeen(_ origin: UInt64, from slot: Int) {
    for index in entries.indices where entries[index].dropped.origin == origin {
      entries[index].unconfirmed.remove(slot)
    }
  }

  func hasUnconfirmed(on slot: Int) -> Bool { entries.contains { $0.unconfirmed.contains(slot) } }

  /// Returns whether a missed floor calls for a notice: one stands for all messages that were sent before it.
  mutating func takeNotice(for dropped: DroppedFloor, now: Instant) -> Bool {
    if let noticedAt, CoarseTime(noticedAt).units(until: now) <= dropped.sentAt.units(until: now) {
      return false
    }
    noticedAt = now
    witnesses[0] = dropped.origin
    witnesses[1] = entries.first { $0.dropped.origin != dropped.origin }?.dropped.origin ?? 0
    return true
  }

  /// Returns the bytes that `write` needs at most.
  @inline(__always)
  func room(on slot: Int) -> Int {
    guard !entries.isEmpty || !seen.isEmpty else { return 0 }
    let unconfirmed: Int = min(Self.batch, entries.count { $0.unconfirmed.contains(slot) })
    return unconfirmed * DroppedFloor.lengthLimit + seen.count { $0.slot == slot } * 9
  }

  /// Writes the pending confirmations of a link, and its youngest unconfirmed floors.
  mutating func write(_ slot: Int, to writer: inout Writer, now: Instant) {
    for confirmation in seen where confirmation.slot == slot {
      writer.write(MessageKind.droppedSeen)
      writer.write(confirmation.origin)
    }
    seen.removeAll { $0.slot == slot }
    var left: Int = Self.batch
    for entry in entries where left > 0 && entry.unconfirmed.contains(slot) {
      var dropped: DroppedFloor = entry.dropped
      dropped.isStart = entry.starts.contains(slot)
      dropped.write(to: &writer, now: now)
      left -= 1
    }
  }
}
