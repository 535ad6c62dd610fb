// Rumour mongering among neighbours: the engine decides, the log supplies, the links carry.

/// How messages travel, without the details.
enum Strategy: UInt8 {
  case plumtree
  case eager
  case rumour

  init(_ strategy: BroadcastStrategy) {
    switch strategy {
    case .plumtree: self = .plumtree
    case .eager: self = .eager
    case .rumour: self = .rumour
    }
  }
}

extension Configuration {
  /// The rules, when messages travel as rumours.
  var rumourRules: RumourRules? {
    if case .rumour(let rules) = broadcast { rules } else { nil }
  }

  /// Rumours spread at once. Chosen here: 200 KiB of them, a second of 4,000 messages a second.
  var rumourCapacity: Int { min(logMessages, 4_096) }

  /// The time that rumours have before repair begins: 0 when there are none.
  var rumourSettling: Nanoseconds { rumourRules?.settling ?? 0 }

  /// The bytes that rumours use at most.
  var rumourBytes: Int {
    rumourRules == nil ? 0 : RumourMongering.bytes(capacity: rumourCapacity, partners: linkSlots)
  }
}

extension RumourRules {
  /// The time in which nearly all members have heard of a rumour: twice log2(n) cycles.
  ///
  /// Chosen here: the last arrivals of Demers' variants fall within it at 1,000 members, but for those of blind
  /// removal; see `DemersTables`.
  var settling: Nanoseconds {
    let doublings = UInt64(Int.bitWidth - (clusterSize - 1).leadingZeroBitCount)
    return cycle.asNanoseconds &* 2 &* max(1, doublings)
  }
}

extension RumourMongering {
  /// The engine of a node: next to nothing when messages do not travel as rumours.
  init(_ configuration: Configuration, seed: UInt64) {
    let rules = configuration.rumourRules
    self.init(
      rules: rules ?? RumourRules(), capacity: rules == nil ? 1 : configuration.rumourCapacity,
      partners: rules == nil ? 0 : configuration.linkSlots, seed: seed)
  }
}

// Cycles.
extension Broadcasts {
  /// A message of our own is a rumour from now on.
  mutating func startRumour(_ sequence: UInt64, _ links: borrowing Links, now: Instant) {
    rumours.start(origin: identity, sequence: sequence)
    rumours.scheduleCycle(&generator, links, now: now)
  }
}

// Arriving rumours.
extension Broadcasts {
  /// Records a message that was received on a link.
  mutating func didHear(_ run: borrowing GossipRun, isNew: Bool, _ links: borrowing Links, now: Instant) {
    guard run.header.level == .reliable else { return }
    rumours.heard(
      origin: run.header.origin, sequence: run.sequence, hops: run.header.hops, isNew: isNew, from: run.slot)
    rumours.scheduleCycle(&generator, links, now: now)
  }

  /// Records that a message of our own was sent back to us.
  mutating func didHearOwn(_ header: GossipHeader, _ sequence: UInt64, from slot: Int) {
    guard header.level == .reliable else { return }
    rumours.heard(origin: identity, sequence: sequence, hops: header.hops, isNew: false, from: slot)
  }

  /// Handles a neighbour's verdicts or request.
  mutating func onRumourWord(_ kind: UInt8, from slot: Int, _ cursor: inout Cursor) throws(DecodeError) {
    guard strategy == .rumour else { throw .unknownKind }
    if kind == MessageKind.rumourFeedback {
      try rumours.onFeedback(from: slot, &cursor)
    } else {
      try rumours.onPull(from: slot, &cursor)
    }
  }
}

// Leaving rumours.
extension Broadcasts {
  /// Whether rumours are to be sent on a link.
  @inline(__always)
  func hasRumours(_ slot: Int) -> Bool { strategy == .rumour && rumours.owesRumour(to: slot) }

  /// Whether verdicts or a question are to be sent on a link.
  @inline(__always)
  func owesRumourControl(_ slot: Int) -> Bool { strategy == .rumour && rumours.owesControl(to: slot) }

  /// Writes verdicts and the question for a neighbour.
  mutating func writeRumourControl(_ slot: Int, to writer: inout Writer, counters: inout Counters) {
    guard owesRumourControl(slot) else { return }
    rumours.writeFeedback(for: slot, to: &writer)
    rumours.writePull(for: slot, to: &writer)
    counters.rumourQuestions = rumours.counts.asked
  }

  /// Rumours looked at for one datagram at most, written or not. Chosen here.
  private static var rumoursPerDatagram: Int { 1_024 }

  /// Writes as many of the pending rumours for a neighbour as fit.
  ///
  /// - Returns: The number of messages written.
  mutating func writeRumours(
    _ slot: Int, limit: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) -> Int {
    guard hasRumours(slot) else { return 0 }
    var written = 0
    var looked = 0
    while written < limit, looked < Self.rumoursPerDatagram, let rumour = rumours.nextOwed(to: slot) {
      looked += 1
      guard let place = streams.find(rumour.origin, .reliable) else {
        rumours.cannotSend(rumour, to: slot)
        continue
      }
      let floor = streams[place, on: slot].floor
      if rumour.sequence <= floor {
        rumours.partnerHas(rumour, partner: slot)
        continue
      }
      // Rumours that the neighbour cannot accept yet, or that are forgotten here, are left to repair.
      guard floor == 0 || rumour.sequence &- floor <= streams.windows.width,
        let index = store.log.find(stream: place, sequence: rumour.sequence)
      else {
        rumours.cannotSend(rumour, to: slot)
        continue
      }
      guard writeSingle(index, hops: rumour.hops, on: slot, to: &writer, links, now: now) else { break }
      rumours.didSend(rumour, to: slot)
      written += 1
    }
    counters.copiesSent &+= UInt64(written)
    return written
  }

  /// Sends every neighbour those of our own messages that it is not known to have: before leaving there is no time to
  /// gossip.
  mutating func handOverRumours(_ links: borrowing Links) {
    guard strategy == .rumour else { return }
    for slot in links.up {
      let first = max(streams[0, on: slot].floor, store[0].evictedHigh) &+ 1
      guard first <= streams[0].floor else { continue }
      pushes.queueRepair(Repair(stream: 0, next: first, last: streams[0].floor), on: slot)
    }
  }
}
