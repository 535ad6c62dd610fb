// Rumour mongering: choosing the receivers of a rumour, and the time to stop spreading it.
//
// The engine knows rumours by origin and number, and partners by an index that its owner assigns. It decides which
// rumours each partner is sent, and judges at the end of each cycle which ones stay hot. Its owner draws the partners,
// keeps the payloads, and recognises new rumours.
//
// Invariants:
// - A partner's `owed` counts the rumours that are due to that partner, and `hotCount` the rumours that are still spread.
// - Every rumour ends, at the latest after `heldLimit` cycles. Digests repair what a rumour has not reached.

/// Counters of a member's rumour mongering. They wrap around.
package struct RumourCounts: Sendable, Equatable {
  /// Rumours sent to a partner of this member's choice.
  package var pushed: UInt64 = 0
  /// Rumours sent in answer to questions.
  package var answered: UInt64 = 0
  /// Questions sent.
  package var asked: UInt64 = 0
  /// Questions received for which there was nothing to send.
  package var declined: UInt64 = 0
  /// Rumours forgotten before their time to make room for new ones.
  package var displaced: UInt64 = 0
  /// Verdicts not sent because too many waited.
  package var verdictsDropped: UInt64 = 0

  /// Creates counts at zero.
  package init() {}
}

/// The state of one partner.
struct RumourPartner: BitwiseCopyable {
  /// Pending rumours, and where in the table to look for the first of them.
  var owed: UInt32 = 0
  var scan: UInt32 = 0
  /// Identifiers of this partner's that are still looked up in this cycle, and questions still heard.
  var lookups: UInt32 = 0
  var questions: UInt8 = 0
  /// Verdicts waiting to be sent.
  var verdicts: UInt8 = 0
  /// Whether to ask it, and whether the rumours for it are an answer.
  var isAsked = false
  var isAnswer = false

  init() {}
}

/// The rumours of one member, and those due to its partners: Demers et al., PODC 1987, §1.4.
///
/// A cycle is the time between two calls of `beginCycle`. A member spreads a new rumour from the next cycle on, and
/// all its copies in the first cycle count as needed. Everything is bounded: rumours by `capacity` (a new one replaces
/// the oldest), partners by `partners`, and the look-ups that a partner can cause in a cycle by twice
/// the capacity.
package struct RumourMongering: ~Copyable {
  private let inPlace = InPlace()
  package let rules: RumourRules
  /// The counters so far.
  package private(set) var counts = RumourCounts()
  /// Rumours known that are still spread.
  package private(set) var hotCount = 0

  /// When the next cycle of a node begins; `never` while there is nothing to do.
  private(set) var cycleAt: Instant = .never
  private var table: RumourTable
  private let partners: FixedTable<RumourPartner>
  private let verdicts: FixedTable<RumourVerdict>
  private let pushCycles: UInt8
  private var generator: Generator

  private var isUsed: Bool { partners.count > 0 }
  var knownCount: Int { table.count }
  subscript(position: Int) -> Rumour { table[position] }
  subscript(partner index: Int) -> RumourPartner { partners[index] }
  func position(_ origin: UInt64, _ sequence: UInt64) -> Int? { table.find(origin, sequence) }

  /// Runs of verdicts that wait for one partner at most; more are not sent. Chosen here: a datagram of them.
  static var verdictLimit: Int { 32 }
  /// Cycles after which no rumour is spread any more, under any rules: for members with partners that never answer.
  /// Chosen here: six times the cycles that the slowest rule of Demers' tables needs for 1,000 members.
  private static var heldLimit: UInt16 { 255 }
  /// Cycles for which a rumour is named in questions after it is not spread any more. Chosen here: others
  /// still spread it for about as long as it needed to grow cold.
  private static var coldLimit: UInt16 { 32 }
  /// Questions of a partner that are heard in one cycle. Chosen here: cycles of two members drift.
  private static var questionLimit: UInt8 { 2 }

  /// Creates an engine without rumours.
  ///
  /// - Parameters:
  ///   - rules: Valid rules.
  ///   - capacity: Rumours known at once; a power of two.
  ///   - partners: Partners are numbered from 0 up to this, without it; at most 64.
  ///   - seed: Decides every coin.
  package init(rules: RumourRules, capacity: Int, partners: Int, seed: UInt64) {
    precondition(partners <= 64 && capacity > 0 && capacity & (capacity - 1) == 0, "a size out of range")
    self.rules = rules
    pushCycles = rules.pushCycles
    generator = Generator(seed: seed)
    table = RumourTable(capacity: capacity, seed: generator.next())
    self.partners = FixedTable(count: partners)
    verdicts = FixedTable(count: partners * Self.verdictLimit)
    for partner in 0..<partners { forget(partner: partner) }
  }

  /// Returns the bytes that an engine's tables use.
  static func bytes(capacity: Int, partners: Int) -> Int {
    RumourTable.bytes(capacity: capacity)
      + partners * (MemoryLayout<RumourPartner>.stride + verdictLimit * MemoryLayout<RumourVerdict>.stride)
  }
}

// Rumours.
extension RumourMongering {
  /// Starts a rumour of this member's own.
  package mutating func start(origin: UInt64, sequence: UInt64) {
    insert(origin, sequence, age: 0, from: nil)
  }

  /// Records a rumour that a partner sent.
  ///
  /// - Parameters:
  ///   - hops: The age that was received with it.
  ///   - isNew: Whether this member had never heard of it.
  package mutating func heard(
    origin: UInt64, sequence: UInt64, hops: UInt8, isNew: Bool, from partner: Int
  ) {
    var isNeeded = isNew
    if isNew {
      insert(origin, sequence, age: min(hops &+ 1, GossipHeader.hopsLimit), from: partner)
    } else if let position = table.find(origin, sequence) {
      table[position].holders |= 1 << UInt64(partner)
      disown(position, partner)
      // A copy counts as needed when the rumour was not known at the beginning of the cycle.
      isNeeded = table[position].held == 0
    }
    if rules.answersVerdicts { addVerdict(origin, sequence, isNeeded: isNeeded, for: partner) }
  }

  private mutating func insert(_ origin: UInt64, _ sequence: UInt64, age: UInt8, from partner: Int?) {
    guard table.find(origin, sequence) == nil else { return }
    if table.isFull { displaceOldest() }
    var rumour = Rumour()
    rumour.origin = origin
    rumour.sequence = sequence
    rumour.age = age
    if let partner { rumour.holders = 1 << UInt64(partner) }
    table.append(rumour)
    hotCount &+= 1
  }

  private mutating func displaceOldest() {
    let oldest = table.removeFirst()
    release(oldest)
    for partner in 0..<partners.count where partners[partner].scan > 0 { partners[partner].scan &-= 1 }
    guard !oldest.isCold else { return }
    hotCount &-= 1
    counts.displaced &+= 1
  }

  /// Cancels the sending of a rumour.
  private func release(_ rumour: Rumour) {
    for slot in rumour.owed {
      partners[slot].owed &-= 1
    }
  }

  /// Forgets all about a partner: its number is assigned to another one.
  package mutating func forget(partner: Int) {
    let bit: UInt64 = 1 << UInt64(partner)
    for position in 0..<table.count {
      table[position].holders &= ~bit
      table[position].owed.remove(partner)
    }
    var fresh = RumourPartner()
    fresh.lookups = UInt32(truncatingIfNeeded: 2 * table.capacity)
    fresh.questions = Self.questionLimit
    partners[partner] = fresh
  }

  /// Records that a partner has a rumour, learned by other means.
  private func markHolder(_ position: Int, _ partner: Int) {
    table[position].holders |= 1 << UInt64(partner)
    disown(position, partner)
  }

  private func disown(_ position: Int, _ partner: Int) {
    guard table[position].owed.contains(partner) else { return }
    table[position].owed.remove(partner)
    partners[partner].owed &-= 1
  }

  private func own(_ position: Int, _ partner: Int) {
    guard !table[position].owed.contains(partner) else { return }
    table[position].owed.insert(partner)
    partners[partner].owed &+= 1
    partners[partner].scan = min(partners[partner].scan, UInt32(truncatingIfNeeded: position))
  }
}

// Cycles.
extension RumourMongering {
  /// Whether there is anything to do in a cycle: members that ask always have.
  var hasWork: Bool { rules.pulls || hotCount > 0 }

  /// Ends a cycle: judges every rumour by its success, and begins the next with a contact.
  ///
  /// - Parameter partner: The partner to contact; nil without one.
  package mutating func beginCycle(with partner: Int?) {
    endCycle()
    for other in 0..<partners.count {
      partners[other].lookups = UInt32(truncatingIfNeeded: 2 * table.capacity)
      partners[other].questions = Self.questionLimit
      partners[other].scan = 0
    }
    guard let partner else { return }
    if rules.pulls { partners[partner].isAsked = true }
    guard rules.exchange != .pull else { return }
    partners[partner].isAnswer = false
    for position in 0..<table.count
    where !table[position].isCold && table[position].age < pushCycles {
      offer(position, to: partner)
    }
  }

  /// Queues a rumour for a partner; one that has it is not sent it, and did not need it.
  private func offer(_ position: Int, to partner: Int) {
    if table[position].holders & 1 << UInt64(partner) != 0 {
      table[position].wasOffered = true
      table[position].wasNeedless = true
    } else {
      own(position, partner)
    }
  }

  private mutating func endCycle() {
    var isAnyForgotten = false
    for position in 0..<table.count {
      if !table[position].isCold, growsCold(position) {
        release(table[position])
        table[position].owed = []
        table[position].isCold = true
        table[position].held = 0
        hotCount &-= 1
      }
      // The age runs from the first cycle in which it is spread.
      if table[position].held > 0, table[position].age < GossipHeader.hopsLimit { table[position].age &+= 1 }
      table[position].held &+= 1
      table[position].wasOffered = false
      table[position].wasNeeded = false
      table[position].wasNeedless = false
      if isOver(table[position]) { isAnyForgotten = true }
    }
    guard isAnyForgotten else { return }
    let rules = rules
    table.filter { !Self.isOver($0, rules) }
  }

  private func isOver(_ rumour: Rumour) -> Bool { Self.isOver(rumour, rules) }

  /// Whether a rumour can be forgotten: cold ones are needed only for questions that list the known rumours.
  private static func isOver(_ rumour: Rumour, _ rules: RumourRules) -> Bool {
    rumour.isCold && (!rules.lists || rumour.held > coldLimit)
  }

  /// Whether the cycle that ends was a rumour's last one hot.
  private mutating func growsCold(_ position: Int) -> Bool {
    let rumour = table[position]
    if rumour.held >= Self.heldLimit { return true }
    // While young rumours are pushed in any case, nobody is asked whether it was needed.
    if rules.exchange == .pushThenPull, rumour.age < pushCycles { return false }
    if rules.feedback {
      if rumour.wasNeeded, !rules.keepsCounting { table[position].counter = 0 }
      guard rumour.wasNeedless, !rumour.wasNeeded else { return false }
    } else {
      guard rumour.wasOffered else { return false }
    }
    switch rules.removal {
    case .coin(let k):
      return generator.below(k) == 0
    case .counter(let k):
      table[position].counter &+= 1
      return Int(table[position].counter) >= k
    }
  }
}

/// A rumour on its way to a partner.
package struct OwedRumour {
  package let origin: UInt64
  package let sequence: UInt64
  /// Its age, which travels in the field for hops.
  package let hops: UInt8
  fileprivate let position: Int
}

// Rumours out.
extension RumourMongering {
  /// Returns the next pending rumour for a partner, or nil. Call `didSend` or `cannotSend` with it before asking for
  /// another.
  package mutating func nextOwed(to partner: Int) -> OwedRumour? {
    guard partners[partner].owed > 0 else { return nil }
    var position = Int(partners[partner].scan)
    while position < table.count {
      if table[position].owed.contains(partner) {
        partners[partner].scan = UInt32(truncatingIfNeeded: position)
        let rumour = table[position]
        return OwedRumour(
          origin: rumour.origin, sequence: rumour.sequence, hops: rumour.age, position: position)
      }
      position += 1
    }
    return nil
  }

  /// Records that a pending rumour was sent.
  package mutating func didSend(_ rumour: OwedRumour, to partner: Int) {
    settle(rumour, partner)
    table[rumour.position].wasOffered = true
    if partners[partner].isAnswer {
      counts.answered &+= 1
      // A partner that asks and does not name it needs it; no verdict follows.
      if !rules.answersVerdicts { table[rumour.position].wasNeeded = true }
    } else {
      counts.pushed &+= 1
    }
  }

  /// Records that a pending rumour cannot be sent: nobody keeps its payload any more, or the partner has it.
  package mutating func cannotSend(_ rumour: OwedRumour, to partner: Int) {
    settle(rumour, partner)
  }

  /// Records that a partner has a pending rumour already: the contact was needless, and costs nothing.
  mutating func partnerHas(_ rumour: OwedRumour, partner: Int) {
    settle(rumour, partner)
    table[rumour.position].holders |= 1 << UInt64(partner)
    table[rumour.position].wasOffered = true
    table[rumour.position].wasNeedless = true
  }

  private func settle(_ rumour: OwedRumour, _ partner: Int) {
    guard rumour.position < table.count else { return }
    disown(rumour.position, partner)
    partners[partner].scan = UInt32(truncatingIfNeeded: rumour.position + 1)
  }

  /// Whether a rumour is pending for a partner.
  func owesRumour(to partner: Int) -> Bool { partners[partner].owed > 0 }

  /// Whether verdicts or a request are pending for a partner.
  func owesControl(to partner: Int) -> Bool { partners[partner].verdicts > 0 || partners[partner].isAsked }
}

// Verdicts.
extension RumourMongering {
  private mutating func addVerdict(_ origin: UInt64, _ sequence: UInt64, isNeeded: Bool, for partner: Int) {
    let base = partner * Self.verdictLimit
    let count = Int(partners[partner].verdicts)
    if count > 0 {
      let last = verdicts[base + count - 1]
      if last.isNeeded == isNeeded, last.run.isFollowed(by: sequence, of: origin) {
        verdicts[base + count - 1].run.length &+= 1
        return
      }
    }
    guard count < Self.verdictLimit else {
      counts.verdictsDropped &+= 1
      return
    }
    verdicts[base + count] = RumourVerdict(
      run: RumourRun(origin: origin, first: sequence, length: 1), isNeeded: isNeeded)
    partners[partner].verdicts &+= 1
  }

  /// Writes the verdicts that wait for a partner, as many as fit.
  mutating func writeFeedback(for partner: Int, to writer: inout Writer) {
    let count = Int(partners[partner].verdicts)
    guard count > 0, writer.remaining >= 2 + RumourRun.bytesLimit else { return }
    let fitting = min(count, (writer.remaining - 2) / RumourRun.bytesLimit)
    let base = partner * Self.verdictLimit
    writer.write(MessageKind.rumourFeedback)
    writer.write(UInt8(truncatingIfNeeded: fitting))
    for step in 0..<fitting { verdicts[base + step].write(to: &writer) }
    for step in fitting..<count { verdicts[base + step - fitting] = verdicts[base + step] }
    partners[partner].verdicts = UInt8(truncatingIfNeeded: count - fitting)
  }

  /// Handles a partner's verdicts on the rumours it received.
  mutating func onFeedback(from partner: Int, _ cursor: inout Cursor) throws(DecodeError) {
    for _ in 0..<(try RumourCount.read(from: &cursor)) {
      let verdict = try RumourVerdict(from: &cursor)
      forEach(verdict.run, from: partner) { rumour in
        if verdict.isNeeded { rumour.wasNeeded = true } else { rumour.wasNeedless = true }
      }
    }
  }

  /// Records that a partner has the rumours of a run, and does something to each: as many as may still be
  /// looked up for it.
  private func forEach(_ run: RumourRun, from partner: Int, _ body: (inout Rumour) -> Void) {
    let count = min(run.length, UInt64(partners[partner].lookups))
    partners[partner].lookups &-= UInt32(truncatingIfNeeded: count)
    for step in 0..<count {
      guard let position = table.find(run.origin, run.first &+ step) else { continue }
      markHolder(position, partner)
      body(&table[position])
    }
  }
}

// Questions.
extension RumourMongering {
  /// Writes a question for a partner when it is to be asked.
  mutating func writePull(for partner: Int, to writer: inout Writer) {
    guard partners[partner].isAsked, writer.remaining >= 2 else { return }
    partners[partner].isAsked = false
    counts.asked &+= 1
    writer.write(MessageKind.rumourPull)
    let countAt = writer.count
    writer.write(UInt8(0))
    guard rules.lists else { return }
    var count: UInt8 = 0
    var position = table.count - 1
    // The newest first: those are on everybody's lips.
    while position >= 0, count < RumourRun.countLimit, writer.remaining >= RumourRun.bytesLimit {
      nextRun(before: &position).write(to: &writer)
      count += 1
    }
    writer.overwrite(at: countAt, with: count)
  }

  /// The run of consecutive rumours that ends at `position`, which moves before it.
  private func nextRun(before position: inout Int) -> RumourRun {
    let newest = table[position]
    var run = RumourRun(origin: newest.origin, first: newest.sequence, length: 1)
    position -= 1
    while position >= 0, run.isPreceded(by: table[position].sequence, of: table[position].origin) {
      run.first = table[position].sequence
      run.length += 1
      position -= 1
    }
    return run
  }

  /// Handles a partner's request: queues the rumours that it does not name.
  mutating func onPull(from partner: Int, _ cursor: inout Cursor) throws(DecodeError) {
    for _ in 0..<(try RumourCount.read(from: &cursor)) {
      let run = try RumourRun(from: &cursor)
      forEach(run, from: partner) { $0.wasNeedless = true }
    }
    guard partners[partner].questions > 0, rules.pulls else { return }
    partners[partner].questions &-= 1
    let bit: UInt64 = 1 << UInt64(partner)
    var isOwed = false
    for position in 0..<table.count {
      let rumour = table[position]
      guard !rumour.isCold, rumour.held > 0 else { continue }
      if rules.exchange == .pushThenPull, rumour.age < pushCycles { continue }
      guard rumour.holders & bit == 0 else {
        // Known to have it, by its list or from before; and with that, not needed.
        table[position].wasOffered = true
        table[position].wasNeedless = true
        continue
      }
      isOwed = true
      own(position, partner)
    }
    if isOwed { partners[partner].isAnswer = true } else { counts.declined &+= 1 }
  }
}

// The cycles of a node. The draws are the node's, so that they do not depend on this engine's coins.
extension RumourMongering {
  private var cycle: Nanoseconds { rules.cycle.asNanoseconds }

  /// Schedules the next cycle, if it has work.
  mutating func scheduleCycle(_ generator: inout Generator, _ links: borrowing Links, now: Instant) {
    guard isUsed, cycleAt == .never, !links.targets.isEmpty, hasWork else { return }
    // Not all at once: members that hear of a rumour at the same time do not spread it at the same time.
    cycleAt = now + 1 + UInt64(generator.below(Int(truncatingIfNeeded: cycle)))
  }

  /// Begins a cycle when it is time.
  mutating func advance(
    _ generator: inout Generator, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) {
    guard now >= cycleAt else { return }
    let due = cycleAt + cycle
    cycleAt = .never
    guard let partner = generator.slot(of: links.targets) else { return }
    beginCycle(with: partner)
    counters.rumoursDisplaced = counts.displaced
    if hasWork { cycleAt = due > now ? due : now + cycle }
  }
}
