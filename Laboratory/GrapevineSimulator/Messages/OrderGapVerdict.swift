// Judges whether a member had a reason to deliver a message without its dependencies. "Order" in Docs/faults.md lists the reasons.

import GrapevineCore

/// An `orderGap` that a member reported.
struct ReportedOrderGap {
  var life: Int
  var time: Instant
  /// The message that was delivered, unless the node itself sent it.
  var passing: Int?
  /// A message that was sent no later than the delivered one. An internal message may leave long before the message that it precedes.
  var earliest: Int?
  /// The missing message. It stands for all earlier messages of its sender.
  var missing: MessageID
}

/// The verdict on the `orderGap` events of a history whose faults have ended.
struct OrderGapVerdict {
  /// Seconds for which a member without a timeout waits for a message that no neighbour has announced.
  private static let longestWait: Double = 120

  private let history: MessageHistory
  private let limits: RunLimits
  /// By sender, its messages.
  private var streams: [MemberID: [Int]] = [:]
  /// By sender, the `orderGap` events that named one of its messages.
  private var gaps: [MemberID: [ReportedOrderGap]] = [:]

  init(_ history: MessageHistory, _ limits: RunLimits) {
    (self.history, self.limits) = (history, limits)
    for (index, message) in history.messages.enumerated() {
      streams[message.id.origin, default: []].append(index)
    }
    for gap in history.orderGaps { gaps[gap.missing.origin, default: []].append(gap) }
  }

  /// Fails each `orderGap` that has none of the documented reasons.
  func judge(into verdict: inout Verdict) {
    let reasons: [OracleException?] = history.orderGaps.map(reason)
    // A member that stops waiting for one dependency delivers the message, and names all its missing dependencies.
    var released: [[Int]: OracleException] = [:]
    for (gap, reason) in zip(history.orderGaps, reasons) {
      guard let reason, let passing = gap.passing, reason != .dependencyLost, reason != .dependencyIsHistory
      else { continue }
      released[[gap.life, passing]] = reason
    }
    for (index, (gap, reason)) in zip(history.orderGaps, reasons).enumerated() where !isSummary(at: index) {
      if let exception = reason ?? gap.passing.flatMap({ released[[gap.life, $0]] }) {
        verdict.exceptions.add(exception)
        continue
      }
      let passing: String = gap.passing.map(history.name) ?? "an internal message"
      verdict.failures.add(
        .needlessOrderGap,
        "member \(history.lives[gap.life].member) got \(passing) at \(gap.time.text), "
          + "without number \(gap.missing.sequence) of \(gap.missing.origin)")
    }
  }

  /// Whether an event names the delivered message itself after eight other senders, as `Event.orderGap` documents. Those eight
  /// events are judged.
  private func isSummary(at index: Int) -> Bool {
    let gap: ReportedOrderGap = history.orderGaps[index]
    guard let passing = gap.passing, history.messages[passing].id == gap.missing else { return false }
    return history.orderGaps[..<index].suffix(8).count { $0.life == gap.life && $0.passing == passing } == 8
  }

  private func reason(for gap: ReportedOrderGap) -> OracleException? {
    let life: MemberLife = history.lives[gap.life]
    let stream: [Int] = streams[gap.missing.origin] ?? []
    let named: ArraySlice<Int> = stream.prefix(
      stream.boundary { history.messages[$0].id.sequence > gap.missing.sequence })
    // A loss, or the start of the history, excuses no message that a longer wait would have brought.
    let awaited: Int? = named.last {
      history.isDue($0, to: gap.life) && life[$0].deliveredAt != .never
        && min(life[$0].deliveredAt, life[$0].reportedAt) > gap.time
    }
    if awaited == nil {
      if life.firstLosses[gap.missing.origin] ?? .max <= gap.missing.sequence { return .dependencyLost }
      if let first = stream.first, !history.isAfterJoin(first, of: gap.life) { return .dependencyIsHistory }
    }
    let rules: OrderRules = limits.configuration.order
    let isRetaining: Bool = limits.retainingMembers.contains(life.member)
    let hasTimeout: Bool = !isRetaining || rules.patience != OrderRules().patience
    let patience: Double = hasTimeout ? Double(rules.patience.asNanoseconds) / 1e9 : Self.longestWait
    if gap.time >= earliestArrival(at: gap).moved(by: patience) { return .patienceExpired }
    if mayBeFull(at: gap, since: named.last, isRetaining: isRetaining) { return .holdBackFull }
    let first: Int? = named.first { history.isDue($0, to: gap.life) && life[$0].deliveredAt >= gap.time }
    return (first ?? named.last).flatMap {
      hasAnotherGoneOn(at: gap, without: $0) ? .anotherMemberWentOn : nil
    }
  }

  /// Returns when the delivered message can first have reached the member. Its wait cannot begin before that.
  private func earliestArrival(at gap: ReportedOrderGap) -> Instant {
    let life: MemberLife = history.lives[gap.life]
    // The missing message may be internal too, and leave as soon as its sender's first message is queued.
    let first: Instant? = streams[gap.missing.origin]?.first.map { history.messages[$0].queuedAt }
    let sentAt: Instant = gap.earliest.map { history.messages[$0].sentAt } ?? first ?? Instant()
    let start: Instant? = life.runs.map { history.runs[$0].start }.last { $0 <= gap.time }
    let pause: Outage? = history.outages.first { $0.member == life.member && $0.time.contains(sentAt) }
    return max(sentAt, start ?? sentAt, pause?.time.upperBound ?? sentAt)
  }

  /// Whether another member has stopped waiting for a message and has then sent, and this member has waited for `gapPatience`.
  private func hasAnotherGoneOn(at gap: ReportedOrderGap, without message: Int) -> Bool {
    let missedAt: Instant = history.messages[message].sentAt
    guard gap.time >= missedAt + limits.configuration.gapPatience.asNanoseconds else { return false }
    let isLarge: Bool = history.messages[message].shape.length > limits.configuration.loggedLimit
    let later: ArraySlice<SentMessage> = history.messages[message...].prefix { $0.sentAt < gap.time }
    return Set(later.map { history.runs[$0.run].life }).subtracting([gap.life]).contains { other in
      // A member that has joined since then does not wait for the message either, nor does one without a large message's topic.
      history.lives[other].joinedAt > missedAt
        || wasKilled(other, afterReceiving: message, before: gap.time)
        || isLarge && history.isAfterJoin(message, of: other) && !history.isDue(message, to: other)
        || history.lives[other].firstLosses[gap.missing.origin] ?? .max <= gap.missing.sequence
        || gaps[gap.missing.origin, default: []].contains { $0.life == other && $0.time < gap.time }
    }
  }

  /// Whether a member lost a message in a kill. Its later messages still depend on that message.
  private func wasKilled(_ life: Int, afterReceiving message: Int, before end: Instant) -> Bool {
    let fate: Fate = history.lives[life][message]
    return history.lives[life].runs.map { history.runs[$0] }.contains {
      $0.ending == .killed && min(fate.deliveredAt, fate.heldAt) <= $0.end && $0.end < end
    }
  }

  /// Whether enough messages were waiting to fill half of the hold-back buffer, at the size that was set or that it can grow to.
  ///
  /// Messages of other topics wait in the buffer too, so all count that were sent after the oldest waiting or missing message.
  private func mayBeFull(at gap: ReportedOrderGap, since missing: Int?, isRetaining: Bool) -> Bool {
    let setting: Int = limits.configuration.order.holdBackMessages
    let isSet: Bool = setting != OrderRules().holdBackMessages
    guard isSet || !isRetaining else { return false }
    let waiting: Range<Int> = (0..<history.messages.boundary { $0.sentAt > gap.time }).drop {
      let fate: Fate = history.lives[gap.life][$0]
      let arrival: Instant = fate.deliveredAt != .never ? fate.deliveredAt : fate.heldAt
      return $0 != missing && (arrival == .never || arrival < gap.time)
    }
    return waiting.count > (isSet ? setting / 2 : 4 * limits.configuration.sequenceWindow)
      || waiting.reduce(0) { $0 + history.messages[$1].shape.length } > 2 * limits.configuration.logBytes
  }
}
