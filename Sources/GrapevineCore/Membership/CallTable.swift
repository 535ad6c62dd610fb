// Pending probes, other than the probe of the current period.

/// A PING sent for another reason than the period's probe; all zero when free.
struct Call: BitwiseCopyable {
  enum Reason: UInt8 {
    case free = 0
    /// Another member requested an indirect probe.
    case relay
    /// The target is a suspect of this node, or a failed member.
    case again
    /// The target is reported to have this node's name.
    case rival
    /// The target is a run that answers at the address of a lost member.
    case stranger
    /// The target may have failed together with many others; see `Membership+Witnesses.swift`.
    case witness
    /// A helper has reached the target; see `Membership+Firewall.swift`.
    case direct
  }

  var reason = Reason.free
  var number: UInt32 = 0
  /// The run that was probed.
  var run: UInt64 = 0
  var deadline = Instant()
  /// Relay: the requesting member, and the number of its request. Rival: the address that was probed, and its
  /// incarnation. Witness: the incarnation. Direct: the helper, and the pings that are left.
  var requester = Endpoint.zero
  var requesterRun: UInt64 = 0
  var requesterNumber: UInt32 = 0
  /// Relay: whether a NACK was sent to the requester. Witness and direct: whether others were asked to probe.
  var hasTimedOut: Bool = false

  init() {}
}

/// A small table of pending probes, found by number.
struct CallTable: ~Copyable {
  private let calls: FixedTable<Call>
  /// The earliest deadline.
  private(set) var due = Instant.never

  /// The maximum number of pending probes. Chosen here: several members probe through this node at once, and
  /// each suspect and lost member is probed again.
  static var usualCapacity: Int { 64 }

  init(capacity: Int) { calls = FixedTable(count: capacity) }

  /// Whether another indirect probe fits. Half of the table is reserved for this node's own probes.
  var hasRoomForOthers: Bool {
    var free = 0
    for place in 0..<calls.count where calls[place].reason == .free { free += 1 }
    return free > calls.count / 2
  }

  /// Adds a pending probe.
  ///
  /// - Returns: False when the table is full.
  mutating func add(_ call: Call) -> Bool {
    for place in 0..<calls.count where calls[place].reason == .free {
      calls[place] = call
      due = min(due, call.deadline)
      return true
    }
    return false
  }

  /// Removes and returns the probe with a number that was sent to `run`. Any helper may answer the probe of a witness.
  mutating func take(_ number: UInt32, run: UInt64) -> Call? {
    for place in 0..<calls.count
    where calls[place].number == number && calls[place].reason != .free
      && (calls[place].run == run || calls[place].reason == .witness || calls[place].reason == .direct)
    {
      defer { calls[place] = Call() }
      return calls[place]
    }
    return nil
  }

  /// Removes and returns one probe that timed out; nil when none has.
  mutating func takeOverdue(now: Instant) -> Call? {
    guard due <= now else { return nil }
    var next = Instant.never
    var overdue: Int?
    for place in 0..<calls.count where calls[place].reason != .free {
      if overdue == nil, calls[place].deadline <= now {
        overdue = place
      } else {
        next = min(next, calls[place].deadline)
      }
    }
    due = next
    guard let overdue else { return nil }
    defer { calls[overdue] = Call() }
    return calls[overdue]
  }

  mutating func removeAll() {
    calls.clear(0..<calls.count)
    due = .never
  }
}

/// A small buffer of members to pass to the overlay.
struct Introductions: ~Copyable {
  private let records: FixedTable<PeerRecord> = FixedTable(count: 8)
  private var count = 0

  init() {}

  mutating func add(_ record: PeerRecord) {
    guard count < 8 else { return }
    records[count] = record
    count += 1
  }

  mutating func take() -> PeerRecord? {
    guard count > 0 else { return nil }
    count -= 1
    return records[count]
  }
}
