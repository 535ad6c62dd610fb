// The bytes that a node with limits has sent, and the kind of payload that is sent first.

/// The limits of a node, and how much of them is used.
struct SendingLimits {
  private(set) var rules = SendingRules()
  /// Bytes a second that are planned for the node and for each link; 0 without a limit.
  private(set) var rate: UInt64 = 0
  private(set) var linkRate: UInt64 = 0
  /// Whether there is a limit.
  private(set) var isOn = false
  var budget = LeakyBucket()
  /// Links on which payload waits for room, those on which control messages do, and whether direct messages do.
  var held: SlotSet = []
  var heldControl: SlotSet = []
  var holdsDirect = false
  /// When the node last sent what it could.
  private(set) var flushedAt = Instant()

  /// The kinds of payload that may be sent at present, and whether only beside a control message that is due.
  var allowed = Agenda.payload
  var isForControl = false
  /// Whether the kind has waited for so long that it has the next frame.
  var isOverdue = false

  /// The counters up to which all was paid.
  private var bytesPaid: UInt64 = 0
  private var datagramsPaid: UInt64 = 0
  /// Bytes that have left, and how many had when each kind last had a turn.
  private var total: UInt64 = 0
  private var turns: (UInt64, UInt64, UInt64) = (0, 0, 0)
  private let overhead: UInt64
  private let frame: UInt64

  init(_ configuration: Configuration) {
    overhead = UInt64(configuration.datagramOverhead + SendingRules.headers)
    frame = UInt64(configuration.datagramLimit) + overhead
    set(configuration.sending)
  }

  /// Replaces the limits.
  mutating func set(_ rules: SendingRules) {
    self.rules = rules
    rate = planned(rules.rate)
    linkRate = planned(rules.linkRate)
    isOn = rate > 0 || linkRate > 0
    begin(now: Instant())
  }

  /// Nothing is known to wait when the node begins to send.
  mutating func begin(now: Instant) {
    (held, heldControl, holdsDirect, flushedAt) = ([], [], false, now)
  }

  /// How far ahead of the rate important frames may be sent; others may use half of it. Chosen here: timers
  /// are that precise, and a queue of that length delays nobody much.
  static var slack: Nanoseconds { 40_000_000 }

  /// How much of its allowance payload waits for, so that several frames leave at once and no timer fires for each.
  static var batchSlack: Nanoseconds { slack / 4 }

  /// The rate to plan with, so that no second has more than the limit: what may leave ahead of the rate, `slack`
  /// and the frame that ends it, is part of the limit.
  private func planned(_ limit: Int?) -> UInt64 {
    limit.map { (UInt64($0) - frame) / 16 * 15 } ?? 0
  }

  /// Whether anything waits for room.
  var isHolding: Bool { isOn && (holdsDirect || !(held | heldControl).isEmpty) }

  /// Counts what was sent since the last time.
  ///
  /// - Returns: Its bytes, headers included.
  mutating func settle(_ counters: borrowing Counters, now: Instant) -> UInt64 {
    let datagrams = counters.datagramsSent &- datagramsPaid
    guard datagrams > 0 else { return 0 }
    let bytes = counters.bytesSent &- bytesPaid &+ datagrams &* overhead
    (bytesPaid, datagramsPaid) = (counters.bytesSent, counters.datagramsSent)
    total &+= bytes
    if rate > 0 { budget.charge(bytes: bytes, rate: rate, now: now) }
    return bytes
  }

  /// Records that kinds had their turn, or that nothing of them waits.
  mutating func note(_ kinds: Agenda) {
    if kinds.has(.messages) { turns.0 = total }
    if kinds.has(.tuples) { turns.1 = total }
    if kinds.has(.fragments) { turns.2 = total }
  }

  /// Of the kinds that wait, one that others have passed for too long.
  func overdue(_ waiting: Agenda) -> Agenda {
    let limit = Agenda.turnFrames &* frame
    if waiting.has(.messages), total &- turns.0 > limit { return .messages }
    if waiting.has(.tuples), total &- turns.1 > limit { return .tuples }
    if waiting.has(.fragments), total &- turns.2 > limit { return .fragments }
    return .none
  }
}
