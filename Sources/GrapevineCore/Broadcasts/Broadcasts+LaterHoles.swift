// Finds the messages behind a hole that neighbours have; see `LaterHoles`.

extension Broadcasts {
  /// Records that a neighbour has a message that is missing here.
  @inline(never)
  mutating func didShow(missing sequence: UInt64, of place: Int, on slot: Int) {
    let earlier: UInt64 = streams[place].holes.shown.sequence
    let isMissing: Bool = streams.windows.judge(earlier, in: streams[place], at: place) == .new
    streams[place].holes.didShow(sequence, on: slot, replaces: !isMissing)
  }

  /// Reads a digest's entry once more, for the first message in its ranges that is missing here.
  @inline(never)
  mutating func readRanges(of place: Int, from slot: Int, _ cursor: inout Cursor, _ links: borrowing Links)
    throws(DecodeError)
  {
    let entry: DigestEntry = try DigestEntry(from: &cursor, links[slot].level)
    var position: UInt64 = entry.floor
    for _ in 0..<entry.ranges {
      let range: SequenceRange = try SequenceRange(after: &position, from: &cursor)
      guard
        let missing = streams.windows.nextRange(
          held: false, after: range.first &- 1, through: range.last, in: streams[place], at: place)
      else { continue }
      return didShow(missing: missing.first, of: place, on: slot)
    }
  }

  /// Whether a later hole waits for neighbours that are still at an earlier one. They are fetching the messages behind that, and their
  /// floors will say which they have. All holes of a stream share one such wait.
  func awaitsEarlierHoles(in place: Int, _ slots: SlotSet, _ links: borrowing Links, now: Instant) -> Bool {
    let (floor, overdue): (UInt64, (high: UInt64, since: Instant)) = (
      streams[place].floor, streams[place].holes.overdue
    )
    return floor < overdue.high && now.since(overdue.since) < links.configuration.gapPatience.asNanoseconds
      && !slots.allSatisfy { streams[place, on: $0].floor >= floor }
  }

  /// Asks neighbours for their ranges of a stream.
  func askForRanges(of place: Int, _ slots: SlotSet, _ links: borrowing Links, now: Instant) {
    for slot in slots {
      states[slot].asks = true
      tell(place, slot, links, now: now)
    }
  }

  /// Returns those of some neighbours to ask next: every second request goes to one that has shown a missing message.
  func preferShown(_ slots: SlotSet, of place: Int) -> SlotSet {
    let (sequence, slot): (UInt64, UInt8) = streams[place].holes.shown
    let isPreferred: Bool =
      slots.contains(Int(slot)) && streams[place].requests.count.isMultiple(of: 2)
      && streams.windows.judge(sequence, in: streams[place], at: place) == .new
    return isPreferred ? SlotSet(Int(slot)) : slots
  }
}
