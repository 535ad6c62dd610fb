// Finds out from digests and polls which neighbours have a stream's first missing message.

extension Recovery {
  /// The neighbours that can supply a stream's first missing message.
  struct Supply {
    /// Those that hold it, and those of them that have said so only in a poll.
    var holders: SlotSet = []
    var offering: SlotSet = []
    /// Neighbours that are only known to hold later ones. They may lack it too, or their digests are old.
    var hopefuls: SlotSet = []
    /// Those that have passed it and do not offer it, and those of them that keep nothing before their offer.
    var forgetful: SlotSet = []
    var gapless: SlotSet = []
    /// Those that may have later messages which are missing here.
    var others: SlotSet = []
    /// Whether one shows messages so far ahead that they cannot be accepted.
    var isFarAhead: Bool = false
    /// Whether the origin itself is a neighbour, and has not sent the message yet.
    var isUnsent: Bool = false
    /// Whether this node's log accepts later messages meanwhile.
    var hasRoomBehindHole: Bool

    /// Whether a neighbour has passed the message, and none offers it.
    var isForgotten: Bool { holders.isEmpty && !forgetful.isEmpty }

    /// Whether a neighbour has received the message and evicted it, or is more than a window ahead.
    var isEvicted: Bool { !gapless.isEmpty || isFarAhead }

    /// Whether a neighbour is beyond the message.
    var isPassed: Bool { !forgetful.isEmpty || isFarAhead }

    /// Leaves out the neighbours that have not answered a probe, if another neighbour holds the message.
    ///
    /// If this member kept asking a killed parent until that link timed out, senders would give up on this member first.
    mutating func omitSilent(_ links: borrowing Links) {
      let silent: SlotSet = links.up.reduce([]) { links[$1].isUnresponsive ? $0 | SlotSet($1) : $0 }
      if !(holders - silent).isEmpty { (holders, hopefuls) = (holders - silent, hopefuls - silent) }
    }
  }

  func supply(
    of place: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable, _ links: borrowing Links
  ) -> Supply {
    let wanted: UInt64 = streams[place].floor &+ 1
    var supply = Supply(hasRoomBehindHole: store.hasRoomBehindHole(in: place))
    for slot in links.up {
      let theirs: LinkProgress = streams[place, on: slot]
      if theirs.high >= streams[place].floor &+ streams.windows.width { supply.isFarAhead = true }
      if theirs.floor >= wanted, theirs.low <= wanted {
        supply.holders.insert(slot)
        continue
      }
      let answer: PollAnswer? = answer(about: place, from: slot, streams)
      if answer?.offers(wanted) == true {
        supply.holders.insert(slot)
        supply.offering.insert(slot)
      } else if theirs.high < wanted {
        if links[slot].peer == streams[place].origin { supply.isUnsent = true }
      } else if theirs.floor < wanted {
        supply.hopefuls.insert(slot)
        if answer.map({ $0.lacked < wanted }) ?? true { supply.others.insert(slot) }
      } else {
        supply.forgetful.insert(slot)
        if !theirs.isSkipped { supply.gapless.insert(slot) }
        if lacksAny(of: place, after: theirs.low &- 1, through: theirs.floor, streams) {
          supply.others.insert(slot)
        }
      }
      if let answer,
        lacksAny(of: place, after: answer.lacked, through: answer.lacked &+ answer.count, streams)
      {
        supply.others.insert(slot)
      }
    }
    return supply
  }

  /// Returns a neighbour's answer to the last poll, unless its digest says more.
  ///
  /// A neighbour that is beyond the first missing message and has no gap offers all that it keeps. It may have evicted messages
  /// since its answer, and it is not polled again.
  func answer(about place: Int, from slot: Int, _ streams: borrowing StreamTable) -> PollAnswer? {
    let theirs: LinkProgress = streams[place, on: slot]
    guard theirs.floor <= streams[place].floor || theirs.isSkipped else { return nil }
    return polls.received(for: place, on: slot)?.answer
  }

  private func lacksAny(
    of place: Int, after position: UInt64, through last: UInt64, _ streams: borrowing StreamTable
  ) -> Bool {
    streams.windows.nextRange(held: false, after: position, through: last, in: streams[place], at: place)
      != nil
  }

  /// Returns the first message in a range that a neighbour has offered in a poll; nil once the requests have proved fruitless.
  func firstFetched(of place: Int, in range: SequenceRange, from slot: Int, _ streams: borrowing StreamTable)
    -> UInt64?
  {
    guard let answer = answer(about: place, from: slot, streams),
      answer.offers(streams[place].floor &+ 1), self[place].requests.count < Self.fruitlessLimit
    else { return nil }
    let next: UInt64 = max(range.first, streams[place].floor &+ 1)
    return next <= range.last && answer.offers(next) ? next : nil
  }

  /// Whether a neighbour is known to hold a stream's first missing message.
  func hasHolder(
    _ place: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable, _ links: borrowing Links
  ) -> Bool { !supply(of: place, store, streams, links).holders.isEmpty }
}
