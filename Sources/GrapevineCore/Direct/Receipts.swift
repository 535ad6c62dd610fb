// Counts the members that have a message, along the tree on which the request for receipts travelled.
//
// Each member reports to its parent: the neighbour from which it first received the request. It reports how
// many members of its subtree have the message, itself included, and again whenever that changes. A child's
// new report replaces its earlier one. A member that loses its parent reports to the origin directly, since
// another neighbour might be in its own subtree. A lost child no longer counts here. So when nothing changes
// any more, each living member is counted once: aggregation as in Astrolabe's and SDIMS' trees, with repair
// by the root.

/// A message with counted receipts, or a free slot with `call` 0.
struct Receipt: BitwiseCopyable {
  static let own: UInt8 = .max
  /// The parent is lost: reports are sent to the origin.
  static let orphan: UInt8 = .max - 1

  var origin: UInt64 = 0
  var call: UInt64 = 0
  var sequence: UInt64 = 0
  /// The link slot of the parent, which receives the reports.
  var parent = Self.own
  var hasMessage = false
  var attempts = Retry()
  var until = Instant.never
  /// When to send or resend the count.
  var reportAt = Instant.never
  /// The last reported count, which is the `version`-th.
  var count: UInt32 = 0
  var version: UInt64 = 0
  /// The last version that the parent has confirmed.
  var confirmed: UInt64 = 0
  /// Whether a report is pending on the parent's link.
  var isDue = false
  /// The report to the origin that is in flight, and its version; 0 when there is none.
  var token: UInt64 = 0
  var said: UInt64 = 0

  init() {}
}

/// A neighbour's report; all zero without one.
struct BranchCount: BitwiseCopyable {
  var version: UInt64 = 0
  var count: UInt32 = 0

  init() {}
}

/// The messages with counted receipts.
struct Receipts: ~Copyable {
  private let inPlace = InPlace()
  private struct Orphan {
    var call: UInt64
    var run: UInt64
    var version: UInt64
    var count: UInt32
    /// Whether the member is alive; one that is not may return.
    var isLiving = true
  }

  private let entries: FixedTable<Receipt>
  private let branches: FixedTable<BranchCount>
  private let links: Int
  private let delay: Nanoseconds
  private var used = 0
  /// Links with a pending report, and the pending confirmations.
  private var dueLinks: SlotSet = []
  private var confirmations: [(slot: Int, report: CountReport)] = []
  /// Reports of members that have lost their parent.
  private var orphans: [Orphan] = []
  /// When work is next due, and when orphans are next checked.
  private(set) var nextDeadline = Instant.never
  private var orphansAt = Instant.never

  private static var orphanLimit: Int { 1_024 }
  private static var confirmationLimit: Int { 256 }

  init(capacity: Int, links: Int, delay: Nanoseconds) {
    entries = FixedTable(count: capacity)
    branches = FixedTable(count: capacity * links)
    self.links = links
    self.delay = delay
  }

  static func bytes(capacity: Int, links: Int) -> Int {
    capacity * (MemoryLayout<Receipt>.stride + links * MemoryLayout<BranchCount>.stride)
      + orphanLimit * MemoryLayout<Orphan>.stride
  }

  private func find(_ origin: UInt64, _ call: UInt64) -> Int? {
    (0..<used).first { entries[$0].call == call && entries[$0].origin == origin }
  }

  private mutating func schedule(_ place: Int, at time: Instant) {
    entries[place].reportAt = min(entries[place].reportAt, time)
    nextDeadline = min(nextDeadline, time)
  }

  /// Whether there is room for another message of this node: no more than others reserve for it.
  func hasRoom(now: Instant) -> Bool {
    let own = (0..<used).count { !isFree($0, now: now) && entries[$0].parent == Receipt.own }
    return own < max(1, entries.count / 4)
  }

  private func isFree(_ place: Int, now: Instant) -> Bool {
    entries[place].call == 0 || entries[place].until <= now
  }

  /// Whether another member may open one more count. Each may use half of the slots, and all together three
  /// quarters.
  ///
  /// An origin opens a quarter at most. Counts end later here than there, so its next ones may arrive before
  /// that.
  private func hasShare(_ origin: UInt64, now: Instant) -> Bool {
    var (own, all) = (0, 0)
    for place in 0..<used where !isFree(place, now: now) && entries[place].parent != Receipt.own {
      all += 1
      if entries[place].origin == origin { own += 1 }
    }
    return own < max(1, entries.count / 2) && all < max(1, entries.count * 3 / 4)
  }

  /// Handles another member's request to count the receipts of one of its messages.
  mutating func onRequest(
    _ cursor: inout Cursor, of origin: UInt64, from slot: Int, now: Instant
  ) throws(DecodeError) {
    let call = try cursor.readVariable(in: 1...UInt64.max)
    let sequence = try cursor.readVariable(in: 1...UInt64.max / 2)
    let lifetime = try cursor.readVariable(in: 1...SayHeader.lifetimeLimit)
    open(
      origin: origin, call: call, sequence: sequence, until: now + lifetime * 1_000_000,
      from: UInt8(truncatingIfNeeded: slot), now: now)
  }

  /// Begins to count.
  ///
  /// - Parameter slot: The link on which the request was received; `Receipt.own` for this node's own.
  mutating func open(
    origin: UInt64, call: UInt64, sequence: UInt64, until: Instant, from slot: UInt8, now: Instant
  ) {
    guard find(origin, call) == nil, slot == Receipt.own || hasShare(origin, now: now) else { return }
    var place = used
    if let free = (0..<used).first(where: { isFree($0, now: now) }) {
      place = free
    } else {
      guard used < entries.count else { return }
      used += 1
    }
    for link in 0..<links { branches[place * links + link] = BranchCount() }
    var entry = Receipt()
    entry.origin = origin
    entry.call = call
    entry.sequence = sequence
    entry.parent = slot
    entry.until = until
    entries[place] = entry
    schedule(place, at: now + delay)
  }

  /// Handles a lost link: the members of its subtree no longer count here.
  mutating func linkDown(_ slot: Int, now: Instant) {
    dueLinks.remove(slot)
    confirmations.removeAll { $0.slot == slot }
    for place in 0..<used where entries[place].call != 0 {
      branches[place * links + slot] = BranchCount()
      if Int(entries[place].parent) == slot { becomeOrphan(place) }
      schedule(place, at: now + delay)
    }
  }

  private func becomeOrphan(_ place: Int) {
    entries[place].parent = Receipt.orphan
    entries[place].confirmed = 0
    entries[place].attempts.reset()
    entries[place].isDue = false
  }

  /// Stops counting everything.
  mutating func removeAll() {
    entries.clear(0..<used)
    used = 0
    dueLinks = []
    confirmations = []
    orphans = []
    nextDeadline = .never
    orphansAt = .never
  }

  /// Stops counting one message of this node.
  mutating func close(_ call: UInt64, origin: UInt64) {
    if let place = find(origin, call) { forget(place) }
  }

  /// Removes a message, and the reports about it if it is this node's own.
  private mutating func forget(_ place: Int) {
    if entries[place].parent == Receipt.own {
      let call = entries[place].call
      orphans.removeAll { $0.call == call }
    }
    entries[place] = Receipt()
  }
}

// Counting.
extension Receipts {
  /// A report to send directly to an origin.
  struct DirectReport {
    var place: Int
    var origin: UInt64
    var call: UInt64
    var version: UInt64
    var count: UInt32
  }

  /// Whether there is a message to report on, or a deadline left from one.
  var isBusy: Bool { used > 0 || nextDeadline != .never }

  /// Handles the reports that are due.
  ///
  /// - Parameter timeout: The time in which a neighbour confirms a report, besides the delay of its own.
  /// - Parameter holds: Returns whether this node has the message with an origin and a number.
  /// - Returns: A report to an origin, if one is due: call again until there is none.
  mutating func advance(
    now: Instant, up: SlotSet, timeout: Nanoseconds, members: borrowing MemberTable,
    holds: (UInt64, UInt64) -> Bool,
    into effects: inout Effects
  ) -> DirectReport? {
    guard used > 0 else {
      nextDeadline = .never
      return nil
    }
    judgeOrphans(members, now: now)
    for place in 0..<used where entries[place].call != 0 && !entries[place].hasMessage {
      guard entries[place].parent != Receipt.own, holds(entries[place].origin, entries[place].sequence) else {
        continue
      }
      entries[place].hasMessage = true
      schedule(place, at: now + delay)
    }
    guard now >= nextDeadline else { return nil }
    nextDeadline = orphansAt
    var report: DirectReport?
    for place in 0..<used where entries[place].call != 0 {
      if now >= entries[place].until {
        forget(place)
        continue
      }
      if now >= entries[place].reportAt {
        if report != nil {
          nextDeadline = now
          break
        }
        report = self.report(place, up: up, timeout: timeout, now: now, into: &effects)
      }
      nextDeadline = min(nextDeadline, min(entries[place].reportAt, entries[place].until))
    }
    while used > 0, entries[used - 1].call == 0 { used -= 1 }
    return report
  }

  private mutating func report(
    _ place: Int, up: SlotSet, timeout: Nanoseconds, now: Instant, into effects: inout Effects
  )
    -> DirectReport?
  {
    let total = total(place)
    if total != entries[place].count {
      entries[place].count = total
      entries[place].version &+= 1
      entries[place].attempts.reset()
      if entries[place].parent == Receipt.own {
        effects.outcomes.append(.receipts(entries[place].call, count: Int(total)))
      }
    }
    let entry = entries[place]
    guard entry.parent != Receipt.own, entry.confirmed < entry.version else {
      entries[place].reportAt = .never
      return nil
    }
    let wait = timeout + 4 * delay
    entries[place].reportAt = now + entries[place].attempts.next(timeout: wait, limit: 8 * wait)
    if entry.parent == Receipt.orphan {
      // A direct report is resent until it is confirmed or fails; then the next one may follow.
      guard entry.token == 0 || entry.said < entry.version else { return nil }
      return DirectReport(
        place: place, origin: entry.origin, call: entry.call, version: entry.version, count: entry.count)
    }
    entries[place].isDue = true
    dueLinks |= SlotSet(Int(entry.parent)) & up
    return nil
  }

  /// Returns the number of members known to have a message: each neighbour's subtree, and this node.
  private func total(_ place: Int) -> UInt32 {
    var total: UInt32 = entries[place].hasMessage ? 1 : 0
    for link in 0..<links { total &+= branches[place * links + link].count }
    guard entries[place].parent == Receipt.own else { return total }
    for orphan in orphans where orphan.call == entries[place].call && orphan.isLiving {
      total &+= orphan.count
    }
    return total
  }

  /// Updates which orphans count: departed members do not, until they return.
  private mutating func judgeOrphans(_ members: borrowing MemberTable, now: Instant) {
    guard now >= orphansAt else { return }
    orphansAt = orphans.isEmpty ? .never : now + 1_000_000_000
    nextDeadline = min(nextDeadline, orphansAt)
    guard !orphans.isEmpty else { return }
    var living: Set<UInt64> = []
    for place in 0..<members.placesUsed where members[place].isLiving { living.insert(members[place].run) }
    var hasChanged = false
    for index in orphans.indices where orphans[index].isLiving != living.contains(orphans[index].run) {
      orphans[index].isLiving.toggle()
      hasChanged = true
    }
    guard hasChanged else { return }
    for place in 0..<used where entries[place].parent == Receipt.own && entries[place].call != 0 {
      schedule(place, at: now)
    }
  }
}

// Reports of neighbours and members.
extension Receipts {
  /// Whether a control message is pending on a link.
  func owesControl(_ slot: Int) -> Bool {
    dueLinks.contains(slot) || confirmations.contains { $0.slot == slot }
  }

  /// Writes the due reports and confirmations for a link, as far as they fit.
  mutating func write(_ slot: Int, to writer: inout Writer) {
    confirmations.removeAll { confirmation in
      guard confirmation.slot == slot, writer.remaining >= CountReport.lengthLimit else { return false }
      confirmation.report.write(MessageKind.counted, to: &writer)
      return true
    }
    guard dueLinks.contains(slot) else { return }
    for place in 0..<used where entries[place].isDue && Int(entries[place].parent) == slot {
      let entry = entries[place]
      guard writer.remaining >= CountReport.lengthLimit else { return }
      // Write it once until it is due again; otherwise the link would send reports endlessly.
      entries[place].isDue = false
      guard entry.call != 0, entry.confirmed < entry.version else { continue }
      CountReport(origin: entry.origin, call: entry.call, version: entry.version, count: UInt64(entry.count))
        .write(MessageKind.count, to: &writer)
    }
    dueLinks.remove(slot)
  }

  /// Handles a neighbour's report, or its confirmation of ours.
  mutating func onReport(_ kind: UInt8, _ report: CountReport, from slot: Int, now: Instant) {
    guard let place = find(report.origin, report.call) else { return }
    if kind == MessageKind.counted {
      guard Int(entries[place].parent) == slot else { return }
      entries[place].confirmed = max(entries[place].confirmed, min(report.version, entries[place].version))
      return
    }
    // A parent that also reported here would count itself.
    guard Int(entries[place].parent) != slot else { return }
    let branch = place * links + slot
    if report.version > branches[branch].version {
      branches[branch].version = report.version
      branches[branch].count = UInt32(clamping: report.count)
      schedule(place, at: now + delay)
    }
    guard confirmations.count < Self.confirmationLimit else { return }
    confirmations.append((slot, report))
  }

  /// Records that a report to an origin is in flight.
  mutating func didSay(_ report: DirectReport, token: UInt64) {
    entries[report.place].token = token
    entries[report.place].said = report.version
  }

  /// Records the outcome of a report to an origin.
  mutating func settle(_ token: UInt64, isHeard: Bool) {
    for place in 0..<used where entries[place].token == token {
      if isHeard { entries[place].confirmed = max(entries[place].confirmed, entries[place].said) }
      entries[place].token = 0
      return
    }
  }

  /// Handles the report of a member that has lost its parent.
  mutating func onOrphans(
    _ call: UInt64, from run: UInt64, count payload: UnsafeRawBufferPointer, now: Instant
  ) {
    guard payload.count == Self.orphanLength,
      let place = (0..<used).first(where: {
        entries[$0].call == call && entries[$0].parent == Receipt.own
      })
    else { return }
    let version = UInt64(bigEndian: payload.loadUnaligned(as: UInt64.self))
    let count = UInt32(bigEndian: payload.loadUnaligned(fromByteOffset: 8, as: UInt32.self))
    if let index = orphans.firstIndex(where: { $0.call == call && $0.run == run }) {
      guard version > orphans[index].version else { return }
      orphans[index].version = version
      orphans[index].count = count
    } else {
      guard orphans.count < Self.orphanLimit else { return }
      orphans.append(Orphan(call: call, run: run, version: version, count: count))
    }
    orphansAt = min(orphansAt, now + 1_000_000_000)
    schedule(place, at: now + delay)
  }

  /// The bytes of a report to an origin: version(8) count(4).
  static let orphanLength = 12
}
