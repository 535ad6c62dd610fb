// Judges the order of deliveries by full vector clocks, which the nodes do not have.

import GrapevineCore

/// The order in which messages belong, and the order in which each run delivered them.
///
/// Messages and runs are indices of the history. A clock has, for each run, the number of its last causal message in the past.
struct OrderWitness {
  /// A delivery that came after one that belongs behind it.
  struct Inversion {
    var run: Int
    var early: Int
    var late: Int
    var time: Instant
  }

  /// What a member lacks of its history. Docs/faults.md limits the order of such history.
  struct Past {
    let hasSkipped: Bool
    let hasPassedHole: Bool

    init(_ counters: Counters) {
      (hasSkipped, hasPassedHole) = (counters.orderForgotten > 0, counters.orderGaps > 0)
    }
  }

  private struct Message {
    var run: Int
    var sequence: UInt64
    var topic: Int
    var order: MessageOrder
    /// Its past and itself; empty unless it is causal.
    var clock: [UInt64]
    /// The same with all history that senders had delivered, of which they may have named a part.
    var wholePast: [UInt64]
  }

  private struct Run {
    var clock: [UInt64] = []
    /// The same without history behind a hole, which is no dependency.
    var dependencies: [UInt64] = []
    var wholePast: [UInt64] = []
    /// By the sender's run, the deliveries that advanced its entry of the clock.
    var causal: [Int: [Int]] = [:]
    /// By the sender's run and the topic, the ordered deliveries that were the newest in their time.
    var fifo: [SIMD2<Int>: [Int]] = [:]
    /// The messages that each `orderGap` named.
    var gaps: [(passing: Int?, missing: Int?, time: Instant)] = []
    /// By the sender's run, the first ordered delivery of a later run that follows it.
    var successors: [Int: Int] = [:]
    /// The earlier runs of its member that its ordered messages follow; nil before the first of those.
    var followed: [Int]?
    /// By the sender's run, when a gap first named a message.
    var losses: [Int: Instant] = [:]
    /// Whether this run or an earlier one with the same data has skipped history.
    var hasSkipped: Bool = false
  }

  private var messages: [Message] = []
  private var runs: [Run] = []
  private(set) var inversions: [Inversion] = []
  /// The deliveries of history that were out of order, where Docs/faults.md promises none.
  private(set) var unorderedHistory: Int = 0

  func clock(of run: Int) -> [UInt64] { runs[run].clock }

  /// Adds a run. What an earlier run with the same data announced may arrive late in this one.
  mutating func addRun(after earlier: Int?) {
    let last: Run = earlier.map { runs[$0] } ?? Run()
    runs.append(Run(gaps: last.gaps, losses: last.losses, hasSkipped: last.hasSkipped))
  }

  mutating func didLose(from sender: Int, at run: Int, time: Instant) {
    if runs[run].losses[sender] == nil { runs[run].losses[sender] = time }
  }

  func hasSent(_ run: Int) -> Bool { runs[run].followed != nil }

  mutating func open(_ run: Int, after earlier: [Int]) { runs[run].followed = earlier }

  /// Enters a message, and returns all that it may depend on; nothing unless it is causal.
  mutating func didSend(_ sent: SentMessage) -> [UInt64] {
    let (run, isCausal) = (sent.run, sent.shape.order == .causal)
    if isCausal { runs[run].clock[entry: run] = sent.id.sequence }
    if isCausal { runs[run].dependencies[entry: run] = sent.id.sequence }
    if isCausal { runs[run].wholePast[entry: run] = sent.id.sequence }
    messages.append(
      Message(
        run: run, sequence: sent.id.sequence, topic: sent.shape.topic, order: sent.shape.order,
        clock: isCausal ? runs[run].dependencies : [], wholePast: isCausal ? runs[run].wholePast : []))
    return messages[messages.count - 1].wholePast
  }

  mutating func didReportGap(passing: Int?, missing: Int?, at run: Int, time: Instant) {
    runs[run].gaps.append((passing, missing, time))
    // It stands for the earlier messages of its sender, whatever its own order.
    guard let missing, messages[missing].order != .causal else { return }
    let causal: Int? = (0..<missing).last {
      messages[$0].run == messages[missing].run && messages[$0].order == .causal
    }
    if let causal { runs[run].gaps.append((nil, causal, time)) }
  }

  /// Enters a delivery.
  ///
  /// - Parameters:
  ///   - isRepeated: Whether the application had it already, so that it is not late.
  ///   - past: Nil unless it is history.
  mutating func didDeliver(
    _ index: Int, at run: Int, isRepeated: Bool, past: Past? = nil, time: Instant
  ) {
    let message = messages[index]
    if past?.hasSkipped == true { runs[run].hasSkipped = true }
    guard message.order != .unordered else { return }
    let stream = SIMD2(message.run, message.topic)
    let inStream = firstSuccessor(of: index, in: runs[run].fifo[stream] ?? [])
    let inPast = firstSuccessor(
      of: index, in: message.clock.isEmpty ? [] : runs[run].causal[message.run] ?? [])
    if inStream == nil { runs[run].fifo[stream, default: []].append(index) }
    for (sender, sequence) in message.clock.enumerated() where sequence > runs[run].clock[entry: sender] {
      runs[run].clock[entry: sender] = sequence
      runs[run].causal[sender, default: []].append(index)
    }
    for (sender, sequence) in message.clock.enumerated()
    where sequence > runs[run].dependencies[entry: sender] && past?.hasPassedHole != true {
      runs[run].dependencies[entry: sender] = sequence
    }
    for (sender, sequence) in message.wholePast.enumerated()
    where sequence > runs[run].wholePast[entry: sender] {
      runs[run].wholePast[entry: sender] = sequence
    }
    for earlier in runs[message.run].followed ?? [] where runs[run].successors[earlier] == nil {
      runs[run].successors[earlier] = index
    }
    guard !isRepeated else { return }
    let successors: [(early: Int?, isPromised: Bool)] = [
      (runs[run].successors[message.run], past == nil), (inStream, true),
      (inPast == inStream ? nil : inPast, past == nil || !runs[run].hasSkipped),
    ]
    for case (let early?, let isPromised) in successors {
      if isPromised {
        inversions.append(Inversion(run: run, early: early, late: index, time: time))
      } else {
        unorderedHistory += 1
      }
    }
  }

  private func firstSuccessor(of message: Int, in deliveries: [Int]) -> Int? {
    guard let last = deliveries.last, follows(last, message) else { return nil }
    return deliveries[deliveries.boundary { follows($0, message) }]
  }

  /// Whether a message belongs after another, or is that one.
  private func follows(_ later: Int, _ earlier: Int) -> Bool {
    guard later > earlier else { return later == earlier }
    let (first, second) = (messages[earlier], messages[later])
    guard first.order != .unordered, second.order != .unordered else { return false }
    if first.run == second.run, first.topic == second.topic { return true }
    return first.order == .causal && second.clock[entry: first.run] >= first.sequence
  }

  /// Whether it may do so for the nodes, which leave out less history than this witness.
  private func mayFollow(_ later: Int, _ earlier: Int) -> Bool {
    let first: Message = messages[earlier]
    return follows(later, earlier)
      || first.order == .causal && messages[later].wholePast[entry: first.run] >= first.sequence
  }

  /// Returns how an inversion was announced; nil if it was not. The events of a step follow its deliveries, so ask after the step.
  func exception(for inversion: Inversion) -> OracleException? {
    if isAnnounced(inversion, for: inversion.late) { return .announcedDisorder }
    if isBarrierPassed(inversion) { return .announcedAtRestart }
    // Order may reach a FIFO message only through the next causal one of its topic.
    guard messages[inversion.late].order == .fifo else { return nil }
    let next = (inversion.late..<inversion.early).first {
      messages[$0].order == .causal && follows($0, inversion.late)
    }
    return next.flatMap { isAnnounced(inversion, for: $0) ? .announcedThroughTopic : nil }
  }

  /// Whether the two messages are of successive runs, and the later run has gone on without the barrier between them.
  private func isBarrierPassed(_ inversion: Inversion) -> Bool {
    let later: Int = messages[inversion.early].run
    guard runs[later].followed?.contains(messages[inversion.late].run) == true else { return false }
    return runs[inversion.run].losses[later] ?? .never <= inversion.time
      || runs[inversion.run].gaps.contains { gap in
        gap.time <= inversion.time
          && gap.passing.map { messages[$0].run == later && $0 <= inversion.early } == true
      }
  }

  /// Whether an `orderGap` named the early message or one between the two, or missed the late one. The newest missing
  /// message stands for those before it.
  private func isAnnounced(_ inversion: Inversion, for late: Int) -> Bool {
    let (gaps, early) = (runs[inversion.run].gaps, inversion.early)
    // A FIFO message follows other topics through the last causal one of its own.
    let causal: Int =
      (min(late, early)...early).last { messages[$0].order == .causal && follows(early, $0) } ?? early
    return gaps[..<gaps.boundary { $0.time > inversion.time }].reversed().contains { gap in
      if let named = gap.passing, mayFollow(early, named) || mayFollow(causal, named), mayFollow(named, late)
      {
        return true
      }
      return gap.missing.map { mayFollow($0, late) } ?? false
    }
  }
}

extension [UInt64] {
  /// The entry of a clock for a run; 0 where it has none.
  fileprivate subscript(entry run: Int) -> UInt64 {
    get { run < count ? self[run] : 0 }
    set {
      while count <= run { append(0) }
      self[run] = newValue
    }
  }
}
