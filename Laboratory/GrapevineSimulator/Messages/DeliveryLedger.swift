// Keeps the history of a run, and judges each delivery as it happens.

import GrapevineCore

/// The account of every message at every member. Members are the numbers of their processes.
final class DeliveryLedger {
  @exclusivity(unchecked) private(set) var history: MessageHistory = MessageHistory()
  /// The failures and exceptions that are known before the end.
  private var verdict: Verdict = Verdict()
  @exclusivity(unchecked) private(set) var deliveries: Int = 0
  @exclusivity(unchecked) private var orderedDeliveries: Int = 0
  @exclusivity(unchecked) private var longestDelay: Nanoseconds = 0
  /// Deliveries that were marked as possible repetitions and were none.
  private(set) var needlessMarks: Int = 0
  /// Messages from before a member's join that its gaps named.
  private(set) var earlyLosses: Int = 0
  @exclusivity(unchecked) private var witness: OrderWitness = OrderWitness()
  /// The messages of each origin, by ascending numbers.
  @exclusivity(unchecked) private var streams: [MemberID: [Int]] = [:]
  /// The latest run of each member.
  @exclusivity(unchecked) private var latest: [Int: Int] = [:]

  func fail(_ kind: MessageFailure, _ example: @autoclosure () -> String) {
    verdict.failures.add(kind, example())
  }

  /// Judges the run once its faults have ended.
  func judge(_ limits: RunLimits) -> Verdict {
    var verdict: Verdict = verdict
    for inversion in witness.inversions {
      if let exception = witness.exception(for: inversion) {
        verdict.exceptions.add(exception)
        continue
      }
      let member = history.lives[history.runs[inversion.run].life].member
      verdict.failures.add(
        .disorder,
        "member \(member) got \(history.name(inversion.late)) at \(inversion.time.text), "
          + "after \(history.name(inversion.early))")
    }
    verdict.exceptions.add(.unorderedHistory, count: witness.unorderedHistory)
    MessageVerdict(history, limits).judge(into: &verdict)
    return verdict
  }

  /// The index of a message in the history; nil when no application sent it.
  func index(of id: MessageID) -> Int? {
    // Most streams have a message for each number.
    if let stream = streams[id.origin], 1...UInt64(stream.count) ~= id.sequence,
      case let index = stream[Int(id.sequence) - 1], history.messages[index].id == id
    {
      return index
    }
    return indices(of: id.origin, id.sequence...id.sequence).first
  }

  private func indices(of origin: MemberID, _ numbers: ClosedRange<UInt64>) -> ArraySlice<Int> {
    let stream = streams[origin] ?? []
    let start = stream.boundary { history.messages[$0].id.sequence >= numbers.lowerBound }
    return stream[start...].prefix { history.messages[$0].id.sequence <= numbers.upperBound }
  }
}

// Members.
extension DeliveryLedger {
  /// Begins a run. With a data directory it continues the life of the member's last run.
  func didStart(_ member: Int, _ planned: PlannedMember, at time: Instant) {
    let earlier = planned.hasDirectory ? latest[member].map { history.runs[$0].life } : nil
    let life = earlier ?? history.lives.count
    if earlier == nil { history.lives.append(MemberLife(member: member, topics: planned.topics)) }
    history.lives[life].cluster = planned.cluster
    witness.addRun(after: history.lives[life].runs.last)
    latest[member] = history.runs.count
    history.lives[life].runs.append(history.runs.count)
    history.runs.append(MemberRun(life: life, start: time))
  }

  func didConnect(_ member: Int, at time: Instant) {
    guard let run = latest[member] else { return }
    let life = history.runs[run].life
    history.runs[run].connectedAt = min(history.runs[run].connectedAt, time)
    history.lives[life].joinedAt = min(history.lives[life].joinedAt, time)
  }

  func didLeaveBehind(_ member: Int, at time: Instant) {
    if let run = latest[member] { history.runs[run].leftBehindAt = min(history.runs[run].leftBehindAt, time) }
  }

  /// Ends a run.
  ///
  /// - Parameters:
  ///   - time: From the beginning of its leave to its end.
  ///   - unread: Messages that its node delivered and its application did not take.
  ///   - holds: Whether its node has a message, delivered or not.
  func didEnd(
    _ member: Int, _ ending: MemberRun.Ending, during time: ClosedRange<Instant>, unread: [Int],
    holds: (MessageID) -> Bool = { _ in false }
  ) {
    guard let run = latest[member] else { return }
    for index in history.messages.indices where ending != .left && holds(history.messages[index].id) {
      history.messages[index].hasLostHolder = true
    }
    (history.runs[run].stop, history.runs[run].end) = (time.lowerBound, time.upperBound)
    history.runs[run].ending = ending
    for message in unread { history.lives[history.runs[run].life][message].isHad = false }
  }

  /// Enters that a member's subscription to a topic begins or ends, and returns whether it begins.
  func change(_ topic: Int, at member: Int, time: Instant) -> Bool {
    guard let life = latest[member].map({ history.runs[$0].life }) else { return false }
    let begins: Bool = history.lives[life].topics[topic] == nil
    history.lives[life].topics[topic] = begins ? time : nil
    return begins
  }

  /// Returns a member's topics. With a data directory, its program keeps them over a restart.
  func topics(of member: Int) -> [Int] {
    latest[member].map { history.lives[history.runs[$0].life].topics.keys.sorted() } ?? []
  }

  func joinedAt(_ member: Int) -> Instant {
    latest[member].map { history.lives[history.runs[$0].life].joinedAt } ?? .never
  }

  /// Whether a message was sent in another cluster than that of a member, before the two clusters became one.
  func isBeforeMeeting(_ message: Int, at member: Int) -> Bool {
    let sent: SentMessage = history.messages[message]
    let cluster: Int = history.lives[history.runs[sent.run].life].cluster
    return sent.sentAt < history.metAt && life(of: member).map { history.lives[$0].cluster } != cluster
  }

  func note(_ outage: Outage) { history.outages.append(outage) }

  func didMeet(at time: Instant) { history.metAt = time }

  /// Whether a member's present run is the first of its life.
  func isNewcomer(_ member: Int) -> Bool {
    latest[member].map { history.lives[history.runs[$0].life].runs.count == 1 } ?? false
  }

  /// Whether a member's present run has sent or delivered a message.
  func hasPresentRunTaken(_ message: Int, at member: Int) -> Bool {
    guard let run = latest[member] else { return false }
    return history.messages[message].run == run || history.lives[history.runs[run].life][message].run == run
  }

  /// Returns the life of a member's latest run.
  func life(of member: Int) -> Int? { latest[member].map { history.runs[$0].life } }

  /// Whether another member was connected throughout a time, in the same cluster, and no outage separated the two.
  func canReach(_ other: Int, from member: Int, during time: ClosedRange<Instant>) -> Bool {
    guard let run = latest[other].map({ history.runs[$0] }), let life = life(of: member) else { return false }
    return run.connectedAt <= time.lowerBound && run.end == .never
      && (history.lives[run.life].cluster == history.lives[life].cluster || history.metAt <= time.lowerBound)
      && !history.outages.contains { $0.time.overlaps(time) && $0.separates(other, from: member) }
  }
}

// Messages.
extension DeliveryLedger {
  /// - Parameter keeps: Whether the sender has a message of an earlier run.
  func didSend(
    _ id: MessageID, _ shape: Burst.Message, from member: Int, waiting time: ClosedRange<Instant>,
    keeps: (MessageID) -> Bool = { _ in true }
  ) {
    guard let run = latest[member] else { return }
    if shape.order != .unordered, !witness.hasSent(run) {
      witness.open(run, after: savedRuns(before: run, keeps))
    }
    var message = SentMessage(
      id: id, run: run, shape: shape, queuedAt: time.lowerBound, sentAt: time.upperBound)
    streams[id.origin, default: []].append(history.messages.count)
    history.lives[history.runs[run].life][history.messages.count].isHad = true
    message.past = witness.didSend(message)
    history.messages.append(message)
  }

  /// Records that a node has a message that is not due to its application.
  func didHold(_ message: Int, life: Int, at time: Instant) { history.lives[life][message].heldAt = time }

  /// Records that a life could fetch a missing message now.
  ///
  /// - Parameter seconds: The longest pause that does not break the time of an earlier offer.
  func didOffer(_ message: Int, to life: Int, at time: Instant, continuing seconds: Double) {
    let earlier: ClosedRange<Instant> = history.lives[life][message].offered ?? time...time
    history.lives[life][message].offered =
      (earlier.upperBound.moved(by: seconds) > time ? earlier.lowerBound : time)...time
  }

  /// Returns the earlier runs whose messages a run's ordered ones surely follow: it has read them from its data directory.
  private func savedRuns(before run: Int, _ keeps: (MessageID) -> Bool) -> [Int] {
    let earlier: [Int] = history.lives[history.runs[run].life].runs.dropLast().reversed()
    return earlier.prefix { history.runs[$0].ending != .killed }.filter { other in
      history.messages.last { $0.run == other }.map { keeps($0.id) } ?? false
    }
  }

  /// Enters and judges a delivery.
  ///
  /// - Parameters:
  ///   - isIntact: Whether its payload and its topic are those that were sent.
  ///   - traits: Its marks.
  ///   - past: Nil unless it is history.
  /// - Returns: Whether it is new to the application.
  @discardableResult
  func didDeliver(
    _ message: Int, to member: Int, isIntact: Bool, traits: DeliveryTraits, past: OrderWitness.Past? = nil,
    at time: Instant
  )
    -> Bool
  {
    guard let run = latest[member] else { return false }
    let life = history.runs[run].life
    let fate = history.lives[life][message]
    var text: String { "member \(member) got \(history.name(message)) at \(time.text)" }
    let isMarked: Bool = traits.contains(.repeated)
    deliveries += 1
    if history.messages[message].shape.order != .unordered { orderedDeliveries += 1 }
    longestDelay = max(longestDelay, time.since(history.messages[message].sentAt))
    if isMarked, fate.run == nil, !fate.isHad { needlessMarks += 1 }
    if traits.contains(.history), history.isDue(message, to: life) { fail(.wrong, "\(text) as history") }
    if !isIntact { fail(.wrong, "\(text) with other bytes") }
    if history.lives[life].topics[history.messages[message].shape.topic] == nil {
      fail(.wrong, "\(text) without a subscription")
    }
    if fate.isHad, !isMarked || !wasKilled(since: fate.run ?? history.messages[message].run, before: run) {
      let first = min(fate.deliveredAt, time).text
      fail(.twice, "\(text), first at \(first); \(isMarked ? "marked, but not killed" : "not marked")")
    } else if fate.isHad {
      verdict.exceptions.add(.repeatedAfterKill)
    }
    witness.didDeliver(message, at: run, isRepeated: fate.isHad, past: past, time: time)
    history.lives[life][message].deliveredAt = min(fate.deliveredAt, time)
    history.lives[life][message].run = run
    history.lives[life][message].isHad = true
    return !fate.isHad
  }

  /// Whether a life had a kill from one of its runs on, before a later one.
  private func wasKilled(since first: Int, before run: Int) -> Bool {
    history.lives[history.runs[run].life].runs.contains {
      $0 >= first && $0 < run && history.runs[$0].ending == .killed
    }
  }

  /// Enters a gap or a failed transfer.
  ///
  /// - Parameter judge: Reads the logs for a message.
  func didLose(
    _ numbers: ClosedRange<UInt64>, of origin: MemberID, at member: Int, time: Instant,
    judge: (Int) -> GapFinding
  ) {
    guard let run = latest[member] else { return }
    let life = history.runs[run].life
    history.lives[life].firstLosses[origin] = min(
      history.lives[life].firstLosses[origin] ?? .max, numbers.lowerBound)
    if let first = streams[origin]?.first {
      witness.didLose(from: history.messages[first].run, at: run, time: time)
    }
    for message in indices(of: origin, numbers) where history.lives[life][message].reportedAt == .never {
      if history.messages[message].sentAt < history.lives[life].joinedAt { earlyLosses += 1 }
      history.lives[life][message].reportedAt = time
      let finding: GapFinding = judge(message)
      history.lives[life][message].finding = finding
    }
  }

  /// Enters an `orderGap`. A number that no application sent carries dependencies ahead of the next message.
  func didPass(_ passing: MessageID, without missing: MessageID, at member: Int, time: Instant) {
    guard let run = latest[member] else { return }
    func message(_ id: MessageID) -> Int? {
      let stream = streams[id.origin] ?? []
      return stream.dropFirst(stream.boundary { history.messages[$0].id.sequence >= id.sequence }).first
    }
    let earliest: Int? = streams[passing.origin]?.last {
      history.messages[$0].id.sequence <= passing.sequence
    }
    history.orderGaps.append(
      ReportedOrderGap(
        life: history.runs[run].life, time: time, passing: message(passing), earliest: earliest,
        missing: missing))
    witness.didReportGap(passing: message(passing), missing: message(missing), at: run, time: time)
  }
}

// Figures of order.
extension DeliveryLedger {
  /// Seconds after a join in which a late message counts as history in the figures.
  private static let newcomerPeriod: Double = 5

  /// Returns the bytes of a member's vector clock with the greatest entries: for each 8 and its number.
  func vectorBytes(at member: Int, members: Int) -> UInt64 {
    let numbers: [UInt64] = latest[member].map { witness.clock(of: $0).sorted(by: >) } ?? []
    return numbers.prefix(members).reduce(9 * UInt64(members)) {
      $0 + ($1 < 1 << 7 ? 0 : $1 < 1 << 14 ? 1 : 2)
    }
  }

  func addOrderFigures(to figures: inout OrderCampaignReport) {
    let late: [OrderWitness.Inversion] = witness.inversions.filter { witness.exception(for: $0) != nil }
    (figures.announced, figures.judged) = (late.count, orderedDeliveries)
    figures.historic = late.count {
      history.messages[$0.late].sentAt < history.runs[$0.run].connectedAt.moved(by: Self.newcomerPeriod)
    }
    figures.longestDelay = Double(longestDelay) / 1e9
  }
}
