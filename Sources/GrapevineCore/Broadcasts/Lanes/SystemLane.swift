// The lane of the nodes' own broadcasts: writes of tuples, questions, letters and reports.
//
//   LANE   0x14  broadcasts, digests, requests, PRUNE and GRAFT of this lane, to the end of the datagram
//
// The lane has its own streams, log and tree. So its messages neither wait behind those of the application nor evict them,
// and their loss is no gap.

extension MessageKind {
  /// The rest of the frame belongs to the system lane.
  static let lane: UInt8 = 0x14
}

/// The broadcasts of the system lane, and its turns on the links.
struct SystemLane: ~Copyable {
  private let inPlace: InPlace = InPlace()
  var broadcasts: Broadcasts
  var turn: LaneTurn = LaneTurn()
  /// The links that are up.
  private var links: SlotSet = []
  /// Whether it may have work. While it has none, a step does not look at it.
  private(set) var isAwake: Bool = false
  /// The links whose last payload was of this lane.
  private var yielding: SlotSet = []

  init(identity: MemberID, configuration: Configuration, seed: UInt64) {
    broadcasts = Broadcasts(identity: identity, configuration: configuration.ofSystemLane, seed: seed)
    // No message of the lane is history.
    broadcasts.past.didJoin(ago: .max, now: Instant())
  }

  /// Returns the bytes that the tables use when all are full.
  static func bytes(_ configuration: Configuration) -> Int { Broadcasts.bytes(configuration.ofSystemLane) }

  /// Records that something may have changed.
  mutating func wake() { isAwake = true }

  /// Ends the wakeful state if nothing is left to do.
  mutating func rest(_ all: borrowing Links) {
    guard nextDeadline == .never else { return }
    for slot in links where !broadcasts.pending(on: slot, all).isEmpty { return }
    isAwake = false
  }

  /// When the lane has work next.
  var nextDeadline: Instant {
    links.reduce(broadcasts.nextDeadline) { min($0, broadcasts.digests.dueAt($1)) }
  }

  /// Returns the kinds of messages that are due on a link.
  @inline(never)
  mutating func agenda(_ slot: Int, _ all: borrowing Links, now: Instant) -> Agenda {
    guard links.contains(slot) else { return .none }
    let pending = broadcasts.pending(on: slot, all)
    let hasControl = pending.has(.control) || broadcasts.digests.dueAt(slot) <= now
    return (hasControl ? .systemControl : .none) | (pending.has(.messages) ? .systemMessages : .none)
  }

  /// Returns the lane's part of an agenda for the next frame. Its messages alternate with other payload.
  mutating func takeTurn(on slot: Int, _ agenda: Agenda) -> Agenda {
    guard agenda.has(.systemMessages) else { return agenda & .system }
    let isTurn = !yielding.contains(slot) || !agenda.has(.payload - .systemMessages)
    if isTurn { yielding.insert(slot) } else { yielding.remove(slot) }
    return agenda & (isTurn ? .system : .systemControl)
  }
}

// Links.
extension SystemLane {
  mutating func linkUp(_ slot: Int, _ all: borrowing Links, now: Instant) {
    wake()
    links.insert(slot)
    broadcasts.linkUp(slot, all, now: now)
  }

  /// - Parameter others: The remaining links.
  mutating func linkDown(_ slot: Int, others: SlotSet, _ all: borrowing Links, now: Instant) {
    wake()
    links.remove(slot)
    broadcasts.linkDown(slot, others: others, all, now: now)
  }
}

extension Configuration {
  /// The configuration of the system lane's broadcasts. Chosen here: a quarter of the default log, since a comparison of the
  /// maps repairs the tuples that have left it.
  fileprivate var ofSystemLane: Configuration {
    var lane = self
    lane.logBytes = min(logBytes, 1 << 20)
    lane.keptBytes = nil
    lane.logMessages = min(logMessages, 8_192)
    lane.sequenceWindow = min(sequenceWindow, 4_096)
    // No message is longer than a datagram, and none can wait for the cycles of rumours.
    (lane.transfers, lane.broadcast) = (nil, broadcast == .eager ? .eager : .plumtree)
    return lane
  }
}
