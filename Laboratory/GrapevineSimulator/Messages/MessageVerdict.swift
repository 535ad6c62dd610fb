// Judges the messages that members lack. Each exception quotes the sentence of the manual that allows it.

import GrapevineCore

/// The verdict on a history whose faults have ended.
struct MessageVerdict {
  /// Seconds before and after an absence in which a member may still be catching up. Chosen here: twice `linkTimeout`.
  private static let margin: Double = 10

  private let history: MessageHistory
  private let limits: RunLimits
  private let timetable: Timetable
  /// For each life, the times in which it was not connected to everybody.
  private var absences: [[ClosedRange<Instant>]] = []

  init(_ history: MessageHistory, _ limits: RunLimits) {
    (self.history, self.limits, timetable) = (history, limits, Timetable(history, limits))
    absences = history.lives.indices.map { absences(of: $0) { _ in true } }
  }

  /// Adds the failures, and counts the exceptions.
  func judge(into verdict: inout Verdict) {
    var delays: DelayVerdict = DelayVerdict(history, limits, timetable)
    for message in history.messages.indices {
      let isAtLeave: Bool = judgeLeave(message, into: &verdict)
      for life in history.lives.indices where history.isDue(message, to: life) {
        let fate: Fate = history.lives[life][message]
        if fate.deliveredAt != .never { delays.judgeDelivery(message, to: life, into: &verdict) }
        guard !fate.isHad, !isAtLeave else { continue }
        if fate.reportedAt != .never {
          verdict.reportedLosses += 1
          judgeReport(message, life, into: &verdict)
          delays.judgeGap(message, at: life, into: &verdict)
        } else if history.isOwed(message, to: life) {
          verdict.failures.add(
            isMissedAtRestart(message, life) ? .silentLossAtRestart : .silentLoss,
            "member \(history.lives[life].member) lacks \(history.name(message)); \(text(ofRuns: life))")
        } else if history.isRunning(life) {
          verdict.exceptions.add(.unknownToSurvivors)
        }
      }
    }
    OrderGapVerdict(history, limits).judge(into: &verdict)
  }

  /// Returns a life's downtimes and pauses, and the partitions that meet a condition.
  private func absences(of life: Int, partitions counts: (Outage) -> Bool) -> [ClosedRange<Instant>] {
    let outages: [Outage] = history.outages.filter {
      $0.member == nil ? counts($0) : $0.member == history.lives[life].member
    }
    return outages.map(\.time) + history.downtimes(of: life).filter { $0.upperBound > Instant() }
  }

  private func isPresent(_ life: Int, during time: ClosedRange<Instant>) -> Bool {
    !absences[life].contains { $0.overlaps(time) }
  }

  private func text(ofRuns life: Int) -> String {
    let times = history.lives[life].runs.map { history.runs[$0] }.map {
      "from \($0.start.text)" + ($0.end == .never ? " on" : " to \($0.end.text)")
    }
    return "it ran " + times.joined(separator: ", ")
  }
}

extension MessageHistory {
  /// Whether a life must still deliver or report a message.
  ///
  /// The promise is for "every member that stays connected to the sender by some path". When the sender is gone, that
  /// path begins at a member that has the message and stays, or that has recorded its number.
  func isOwed(_ message: Int, to life: Int) -> Bool {
    let fate = lives[life][message]
    guard !fate.isHad, fate.reportedAt == .never, isRunning(life), isDue(message, to: life) else {
      return false
    }
    return runs[messages[message].run].end == .never
      || lives.indices.contains { knows(message, life: $0) }
  }

  /// Whether a life that still runs has delivered a message, in its present run or in one that ended in order.
  private func knows(_ message: Int, life: Int) -> Bool {
    let fate: Fate = lives[life][message]
    guard let run = fate.run else { return false }
    return runs[run].end == .never || runs[run].ending != .killed && fate.isHad && isRunning(life)
  }
}

// Losses.
extension MessageVerdict {
  private func isMissedAtRestart(_ message: Int, _ life: Int) -> Bool {
    let runs = history.lives[life].runs
    return runs.count > 1 && history.messages[message].sentAt < history.runs[runs[runs.count - 1]].connectedAt
  }

  /// Fails a message that reached nobody although its sender left without a warning, and returns whether it did.
  ///
  /// A sender hands over to "a member that stays", so the crash of a member that had the message excuses the loss.
  private func judgeLeave(_ message: Int, into verdict: inout Verdict) -> Bool {
    let sent: SentMessage = history.messages[message]
    let sender: MemberRun = history.runs[sent.run]
    guard sender.ending == .left, history.lives.allSatisfy({ $0[message].run == nil }) else { return false }
    let receivers: [Int] = history.lives.indices.filter { history.isDue(message, to: $0) }
    let time: ClosedRange<Instant> = sent.sentAt...sender.end.moved(by: Self.margin)
    guard !sent.hasLostHolder, receivers.contains(where: { isPresent($0, during: time) }) else {
      if !receivers.isEmpty { verdict.exceptions.add(.handoverLost) }
      return false
    }
    verdict.failures.add(
      .lossAtLeave, "nobody got \(history.name(message)), whose sender left at \(sender.end.text)")
    return true
  }

  /// Fails a reported loss that the member or its neighbours could have prevented.
  private func judgeReport(_ message: Int, _ life: Int, into verdict: inout Verdict) {
    let fate: Fate = history.lives[life][message]
    func fail(_ kind: MessageFailure, _ reason: @autoclosure () -> String) {
      guard limits.hostileUntil == nil else { return verdict.exceptions.add(.lossOnHostileNetwork) }
      verdict.failures.add(
        kind,
        "member \(history.lives[life].member) reported \(history.name(message)) at \(fate.reportedAt.text)"
          + "\(reason()); \(text(ofRuns: life))")
    }
    if let fault = fate.finding.fault { return fail(.needlessLoss, ", but \(fault)") }
    if let offered = fate.offered, case let due = fetchedBy(message, life, offeredAt: offered.lowerBound),
      due <= offered.upperBound
    {
      return fail(
        .lossBySlowness,
        ", but could have had it by \(due.text), and it was retained until \(offered.upperBound.text)")
    }
    guard let exception = cause(ofLoss: message, life) else { return fail(.lossWhileHealthy, "") }
    for used in [exception] + fate.finding.exceptions { verdict.exceptions.add(used) }
  }

  /// Returns by when a life could have fetched a message that was on offer from some time on.
  private func fetchedBy(_ message: Int, _ life: Int, offeredAt: Instant) -> Instant {
    let seconds: Double = limits.fetchTime(
      of: history.messages[message].shape.length, by: history.lives[life].member)
    return max(timetable.fetchedBy(message, life), offeredAt.moved(by: limits.stallLimit + seconds))
  }

  /// Returns why a life may lose a message that it could not fetch; nil for a member that was healthy.
  private func cause(ofLoss message: Int, _ life: Int) -> OracleException? {
    let (sent, reportedAt): (SentMessage, Instant) = (
      history.messages[message], history.lives[life][message].reportedAt
    )
    let sender: MemberRun = history.runs[sent.run]
    // All members that had the message have ended or are away, and one has ended without handing it over.
    let holders: [MemberRun] =
      [sender] + history.lives.compactMap { $0[message].run.map { history.runs[$0] } }
    if sent.hasLostHolder,
      holders.allSatisfy({ $0.end <= reportedAt || !isPresent($0.life, during: reportedAt...reportedAt) })
    {
      return .holdersGone
    }
    // A partition is no absence for a member that stays linked to a running sender.
    let away: [ClosedRange<Instant>] = absences(of: life) {
      !limits.isFullyLinked || sender.end <= reportedAt
        || $0.separates(history.lives[life].member, from: history.lives[sender.life].member)
    }
    let time: ClosedRange<Instant> = sent.sentAt.moved(by: -Self.margin)...reportedAt
    return away.contains(where: { $0.overlaps(time) }) ? .evictedDuringAbsence : nil
  }
}
