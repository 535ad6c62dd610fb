// Exactly once over a restart: which messages of each origin a node has received, for its next run.

/// A reliable message, by its origin and number.
package struct MessageID: Hashable, Sendable {
  package var origin: MemberID
  package var sequence: UInt64

  package init(origin: MemberID, sequence: UInt64) { (self.origin, self.sequence) = (origin, sequence) }
}

/// What a node has passed to its application, and that has not handled yet.
package struct Unhandled {
  package var messages: [MessageID]
  /// Events, of which the gaps count.
  package var events: [Event]

  package init(messages: [MessageID] = [], events: [Event] = []) {
    (self.messages, self.events) = (messages, events)
  }

  /// The messages that the gaps name, by origin.
  var gaps: [(origin: MemberID, numbers: ClosedRange<UInt64>)] {
    events.compactMap { event in
      guard case .gap(let origin, let first, let last, _, _) = event else { return nil }
      return (origin, first...max(first, last))
    }
  }
}

extension Effects {
  /// Adds the messages and events that the driver has not passed on yet.
  package func adding(to unhandled: Unhandled) -> Unhandled {
    Unhandled(messages: unhandled.messages + deliveries.reliable, events: unhandled.events + events)
  }
}

/// The reliable messages that a node has received.
package struct TakenMessages: Sendable, Equatable {
  /// Those of one origin: all up to `floor`, and ranges beyond, ascending.
  package struct Origin: Sendable, Equatable {
    package var member: MemberID
    package var floor: UInt64
    package var ranges: [ClosedRange<UInt64>] = []

    package init(member: MemberID, floor: UInt64, ranges: [ClosedRange<UInt64>] = []) {
      (self.member, self.floor, self.ranges) = (member, floor, ranges)
    }

    /// Removes numbers, so that their messages are received or reported again.
    mutating func remove(_ numbers: [ClosedRange<UInt64>]) {
      let holes: [ClosedRange<UInt64>] = numbers.filter { $0.lowerBound > 0 }.sorted {
        $0.lowerBound < $1.lowerBound
      }
      guard let first = holes.first?.lowerBound else { return }
      var taken = ranges
      if floor >= first {
        taken.insert(first...floor, at: 0)
        floor = first - 1
      }
      ranges = Self.cut(taken, at: holes)
    }

    /// Returns the ranges without some holes, both ascending. Holes may overlap.
    private static func cut(_ ranges: [ClosedRange<UInt64>], at holes: [ClosedRange<UInt64>]) -> [ClosedRange<
      UInt64
    >] {
      var (rest, next): (ArraySlice<ClosedRange<UInt64>>, UInt64) = (holes[...], 0)
      var result: [ClosedRange<UInt64>] = []
      for range in ranges {
        next = max(next, range.lowerBound)
        while let hole = rest.first, hole.lowerBound <= range.upperBound {
          if hole.lowerBound > next { result.append(next...hole.lowerBound - 1) }
          (next, rest) = (max(next, hole.upperBound + 1), rest.dropFirst())
        }
        if next <= range.upperBound { result.append(next...range.upperBound) }
      }
      return result
    }
  }

  package var origins: [Origin] = []

  package init(origins: [Origin] = []) { self.origins = origins }
}

extension Broadcasts {
  /// Origins remembered over a restart at most: half of the streams, so that new ones find room.
  private var recallLimit: Int { streams.limit / 2 }

  /// The messages received or skipped of each reliable stream, the longest idle streams first.
  var taken: TakenMessages {
    let places = (0..<streams.placesUsed).filter { place in
      streams[place].origin != 0 && streams[place].level == .reliable
        && (streams[place].floor > 0 || streams[place].ahead > 0)
    }
    // The latest: all would make the file several times as long. Those that stand for all others come last, so that they do in
    // the next run too.
    let youngest: [UInt64] = streams.dropped.announced.reversed()
    let records: [ForgottenStream] =
      streams.forgotten.filter { !youngest.contains($0.origin) }
      + youngest.compactMap { streams.record(of: $0) }
    let forgotten = records.filter { streams.place(of: $0.origin, .reliable) == nil }.suffix(
      2 * streams.limit
    ).map {
      TakenMessages.Origin(member: MemberID($0.origin), floor: $0.floor)
    }
    func lastActive(_ place: Int) -> Instant { place == 0 ? .never : streams[place].lastActive }
    let present = places.sorted { lastActive($0) < lastActive($1) }.map { place in
      TakenMessages.Origin(
        member: MemberID(streams[place].origin), floor: streams[place].floor,
        ranges: ranges(of: streams[place], at: place))
    }
    guard present.count > recallLimit else { return TakenMessages(origins: forgotten + present) }
    // The next run drops the idlest streams too, and announces the last seven floors before the streams that it keeps. Streams are not
    // evicted in the order of their age, so those seven have the youngest floors of both kinds: five dropped now, and two dropped then.
    let announced: [TakenMessages.Origin] = (youngest.suffix(1) + youngest.dropLast()).prefix(5).compactMap {
      origin in
      forgotten.last { $0.member.value == origin }
    }
    var origins: [TakenMessages.Origin] = forgotten.filter { one in
      !announced.contains { $0.member == one.member }
    }
    origins += present.dropLast(recallLimit + 2)
    origins += announced
    origins += present.suffix(recallLimit + 2)
    return TakenMessages(origins: origins)
  }

  /// Returns the messages that were received beyond the floor of a stream.
  func ranges(of stream: Stream, at place: Int) -> [ClosedRange<UInt64>] {
    var ranges: [ClosedRange<UInt64>] = []
    var position = stream.floor
    while stream.ahead > 0,
      let range = streams.windows.nextRange(
        held: true, after: position, through: .max, in: stream, at: place)
    {
      ranges.append(range.first...range.last)
      position = range.last
    }
    return ranges + streams.recalled.ranges(of: stream.origin)
  }

  /// Restores the floors of an earlier run.
  ///
  /// - Parameter recordedAt: When they were recorded at the latest.
  mutating func recall(_ taken: TakenMessages, at recordedAt: CoarseTime, now: Instant) {
    let earlier: ArraySlice<TakenMessages.Origin> = taken.origins.dropLast(recallLimit)
    for origin in earlier {
      streams.remember(ForgottenStream(origin: origin.member.value, floor: origin.floor))
    }
    streams.dropped.recall(earlier, sentAt: recordedAt, now: now)
    for origin in taken.origins.suffix(recallLimit) where origin.member.value != identity {
      let record: ForgottenStream = ForgottenStream(origin: origin.member.value, floor: origin.floor)
      guard streams.find(record.origin, .reliable) == nil,
        let place = streams.add(record.origin, .reliable, recalled: record, now: now)
      else { continue }
      streams.raiseKnownHigh(of: place, to: max(origin.floor, origin.ranges.last?.upperBound ?? 0))
      // None of it is in the log. The messages between the ranges will be, and neighbours may need them.
      store.didPass(through: origin.floor, of: place, sentAt: recordedAt)
      for range in origin.ranges { store.didSkip(range, except: [], of: place, sentAt: recordedAt) }
      streams.recalled.add(origin.ranges, of: record.origin)
      streams.absorbRecalled(place)
    }
  }

  /// Restores the start, the highest number and the marks of an origin.
  mutating func recall(_ row: DeliveryMarks.Row, now: Instant) {
    guard row.origin != identity else { return }
    let floor: UInt64 = streams.floor(of: row.origin)
    if row.repeated > floor { past.repetitions.mark(row.origin, through: row.repeated) }
    guard max(row.start, row.received) > floor else { return }
    let found: Int? = streams.find(row.origin, .reliable) ?? resumeStream(row.origin, .reliable, now: now)
    if row.start > floor { streams.raiseStart(ofEvicted: row.origin, to: row.start) }
    guard let place = found, row.received > floor else { return }
    streams.recall(high: row.received, of: place)
  }

  /// Begins to look for the messages that an earlier run received and left unhandled. Neighbours may know nothing of them.
  mutating func seekUnhandled(on slot: Int, _ links: borrowing Links, now: Instant) {
    for place in 2..<streams.placesUsed where streams[place].floor < streams[place].recalledHigh {
      recovery.didMiss(place, seenBy: slot, links, now: now)
    }
  }
}
