// Judges what members lack or got late. Each exception names the sentence of the manual that allows it.

import GrapevineCore

/// The verdict on a history whose faults have ended.
struct MessageVerdict {
  /// Seconds before and after an absence in which a member may still be catching up. Chosen here: twice `linkTimeout`.
  private static let margin: Double = 10
  /// Seconds that a message may take between healthy members, besides the time for the traffic around it. Chosen here.
  private static let stallLimit: Double = 3
  /// The round trips of the longest access links that it may take in addition. Chosen here: a few hops, and a repair.
  private static let roundTrips: Double = 10
  /// Seconds for which a crash, a pause or a partition may delay messages: `order.patience`, and the margin.
  private static let aftermath: Double = 40
  /// Seconds for which two members that run and reach each other may not hear each other, whatever happens to third ones: the
  /// aftermath, since nodes without a budget have that timeout, and `gapPatience`.
  private static let silenceLimit: Double = 45

  private let history: MessageHistory
  /// Bytes a second that the cluster carries at least; nil when a slow reader may hold everybody up.
  private let leastRate: Double?
  /// The seconds that a lone message may take.
  private let stallLimit: Double
  /// The seconds that each message of a backlog takes at least, however short: a log is refilled once in a round trip.
  private let entryTime: Double
  /// Whether a member may be slower than the others: the seed has drawn access links, or a slow reader.
  private let hasUnequalMembers: Bool
  /// For each message, the bytes of all before it.
  private var sums: [Int] = [0]
  /// For each life, the times in which it was not connected to everybody.
  private var absences: [[ClosedRange<Instant>]] = []
  /// The pauses, the partitions, the meeting, and the ends of runs that did not hand over.
  private var upsets: [ClosedRange<Instant>]
  /// From the first to the last moment at which members have waited for a message that died with its holders.
  private var holes: ClosedRange<Instant>?

  init(_ history: MessageHistory, leastRate: Double?, roundTrip: Double, logMessages: Int) {
    entryTime = roundTrip / Double(logMessages)
    stallLimit = Self.stallLimit + Self.roundTrips * roundTrip
    hasUnequalMembers = roundTrip > 0 || leastRate == nil
    (self.history, self.leastRate) = (history, leastRate)
    upsets = history.outages.map(\.time)
    upsets += history.runs.filter { $0.ending == .killed || $0.ending == .warned }.map { $0.stop...$0.end }
    if history.metAt != .never { upsets.append(history.metAt...history.metAt) }
    for message in history.messages { sums.append(sums[sums.count - 1] + message.shape.length) }
    absences = history.lives.map(absences(of:))
    for (index, message) in history.messages.enumerated() where message.hasLostHolder {
      for life in history.lives where life[index].reportedAt != .never {
        let known: ClosedRange<Instant> = holes ?? message.sentAt...message.sentAt
        // A member that has restarted meanwhile follows within the margin, and reports the message later.
        holes = known.lowerBound...max(known.upperBound, life[index].reportedAt.moved(by: Self.margin))
      }
    }
  }

  /// Adds the failures.
  ///
  /// - Parameter isHostile: Whether short delays are excused, and every loss that is reported.
  /// - Returns: The number of messages that members lack and have reported.
  func judge(isHostile: Bool, into failures: inout FailureList) -> Int {
    var reported = 0
    for message in history.messages.indices {
      let (isAtLeave, deadline) = (isLostAtLeave(message), isHostile ? nil : deadline(of: message))
      if isAtLeave {
        let end = history.runs[history.messages[message].run].end
        failures.add(.lossAtLeave, "nobody got \(history.name(message)), whose sender left at \(end.text)")
      }
      for life in history.lives.indices where history.isDue(message, to: life) {
        let fate = history.lives[life][message]
        if let deadline, fate.deliveredAt > deadline { judgeDelay(message, life, deadline, into: &failures) }
        if fate.deliveredAt != .never,
          fate.deliveredAt > history.messages[message].sentAt.moved(by: Self.silenceLimit)
        {
          judgeSilence(message, life, into: &failures)
        }
        guard !fate.isHad, !isAtLeave else { continue }
        if fate.reportedAt != .never {
          reported += 1
          if !isHostile { judgeReport(message, life, into: &failures) }
        } else if history.isOwed(message, to: life) {
          failures.add(
            isMissedAtRestart(message, life) ? .silentLossAtRestart : .silentLoss,
            "member \(history.lives[life].member) lacks \(history.name(message)); \(text(ofRuns: life))")
        }
      }
    }
    return reported
  }

  private func absences(of life: MemberLife) -> [ClosedRange<Instant>] {
    var times = history.outages.filter { $0.member == nil || $0.member == life.member }.map(\.time)
    var since: Instant?
    for run in life.runs.map({ history.runs[$0] }) {
      times.append((since ?? run.start)...run.connectedAt)
      since = run.stop
    }
    if let since, since != .never { times.append(since...Instant.never) }
    // The founders join before there is any traffic.
    return times.filter { $0.upperBound >= history.messages.first?.sentAt ?? .never }
  }

  /// The indices of the messages that were sent in a time.
  private func messages(in time: ClosedRange<Instant>) -> Range<Int> {
    let start = history.messages.boundary { $0.sentAt >= time.lowerBound }
    return start..<history.messages.boundary { $0.sentAt > time.upperBound }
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

  /// Whether a sender left without a notice, and a message of it reached nobody, though a member waited for it.
  ///
  /// A sender hands over to "a member that stays", so the crash of one that had the message excuses the loss.
  private func isLostAtLeave(_ message: Int) -> Bool {
    let sent = history.messages[message]
    let sender = history.runs[sent.run]
    guard sender.ending == .left, history.lives.allSatisfy({ $0[message].run == nil }) else { return false }
    let time = sent.sentAt...sender.end.moved(by: Self.margin)
    guard !sent.hasLostHolder else { return false }
    return history.lives.indices.contains { life in
      history.isDue(message, to: life) && !absences[life].contains { $0.overlaps(time) }
    }
  }

  /// Fails a reported loss that the logs could have prevented, and one at a member that was never away.
  private func judgeReport(_ message: Int, _ life: Int, into failures: inout FailureList) {
    let (sent, fate) = (history.messages[message], history.lives[life][message])
    var report: String {
      "member \(history.lives[life].member) reported \(history.name(message)) at \(fate.reportedAt.text)"
    }
    if let fault = fate.finding.fault {
      return failures.add(.needlessLoss, "\(report), but \(fault); \(text(ofRuns: life))")
    }
    let time = sent.sentAt.moved(by: -Self.margin)...fate.reportedAt
    guard !absences[life].contains(where: { $0.overlaps(time) }) else { return }
    // A slow member that is left behind "catches up from the kept messages, and has gaps beyond those". That must have served another member.
    let isLeftBehind: Bool = history.lives[life].runs.contains {
      history.runs[$0].leftBehindAt <= fate.reportedAt && fate.reportedAt <= history.runs[$0].end
    }
    if hasUnequalMembers, isLeftBehind,
      history.lives.indices.contains(where: {
        history.isDue(message, to: $0) && history.lives[$0][message].isHad
      })
    {
      return
    }
    // All members that had the message have ended or are away, and one has ended without handing it over.
    let holders: [MemberRun] =
      [history.runs[sent.run]] + history.lives.compactMap { $0[message].run.map { history.runs[$0] } }
    let areGone: Bool = holders.allSatisfy {
      $0.end <= fate.reportedAt || !isPresent($0.life, during: fate.reportedAt...fate.reportedAt)
    }
    if sent.hasLostHolder, areGone { return }
    failures.add(.lossWhileHealthy, "\(report); \(text(ofRuns: life))")
  }
}

// Delays.
extension MessageVerdict {
  /// When healthy members must have a message; nil when its sender or the cluster was not healthy.
  ///
  /// "`broadcast` waits" while "a neighbour does not keep up", and a message "waits until those before it are delivered".
  private func deadline(of message: Int) -> Instant? {
    guard let leastRate else { return nil }
    let sent = history.messages[message]
    // Traffic that the least rate would not have carried yet is ahead of it, and so is all that is sent until then.
    var deadline = sent.queuedAt.moved(by: stallLimit)
    for _ in 0..<2 {
      let traffic = messages(in: sent.queuedAt.moved(by: -Self.aftermath)...max(deadline, sent.sentAt))
      let bytes = sums[traffic.upperBound] - sums[traffic.lowerBound] + 32 * traffic.count
      deadline = sent.queuedAt.moved(by: stallLimit + Double(bytes) / leastRate)
    }
    // Its sender may have passed a hole first. The others follow after `gapPatience`, once for each way of waiting.
    if sent.shape.order != .unordered, holes?.contains(sent.sentAt) == true {
      deadline = deadline.moved(by: Self.margin)
    }
    let time = sent.queuedAt.moved(by: -Self.aftermath)...deadline
    let isHealthy = isPresent(history.runs[sent.run].life, during: time)
    return isHealthy && !upsets.contains { $0.overlaps(time) } ? deadline : nil
  }

  /// Fails a message that took long although its sender and its receiver were there.
  private func judgeSilence(_ message: Int, _ life: Int, into failures: inout FailureList) {
    let (sent, time): (SentMessage, Instant) = (
      history.messages[message], history.lives[life][message].deliveredAt
    )
    guard let leastRate, history.runs[sent.run].stop > time else { return }
    let away: [ClosedRange<Instant>] = absences[life] + absences[history.runs[sent.run].life]
    let start: Instant = away.reduce(sent.sentAt) { $1.lowerBound <= time ? max($0, $1.upperBound) : $0 }
    let traffic: Range<Int> = messages(in: sent.queuedAt.moved(by: -Self.aftermath)...time)
    let bytes: Int = sums[traffic.upperBound] - sums[traffic.lowerBound] + 32 * traffic.count
    let backlog: Double = max(Double(bytes) / leastRate, Double(traffic.count) * entryTime)
    guard time > start.moved(by: Self.silenceLimit + backlog), !followsTransfer(message, life) else { return }
    let older: Double = olderBacklog(before: message, life, since: start)
    guard time > start.moved(by: Self.silenceLimit + backlog + older) else { return }
    failures.add(
      .unheard,
      "member \(history.lives[life].member) got \(history.name(message)) at \(time.text); both were there from \(start.text)"
    )
  }

  /// Returns the seconds for the messages from before the aftermath that a member still lacked, and got ahead of a message.
  private func olderBacklog(before message: Int, _ life: Int, since start: Instant) -> Double {
    let (queuedAt, time): (Instant, Instant) = (
      history.messages[message].queuedAt, history.lives[life][message].deliveredAt
    )
    let recent: Int = messages(in: queuedAt.moved(by: -Self.aftermath)...time).lowerBound
    let bytes: Int = (0..<recent).reduce(0) { sum, index in
      let arrival: Instant = history.lives[life][index].deliveredAt
      return sum + (arrival > start && arrival <= time ? history.messages[index].shape.length : 0)
    }
    return Double(bytes) / (leastRate ?? .infinity)
  }

  /// Whether an ordered message came in the same second as an earlier one that had needed its time for its length.
  private func followsTransfer(_ message: Int, _ life: Int) -> Bool {
    guard let leastRate, history.messages[message].shape.order != .unordered else { return false }
    let time: Instant = history.lives[life][message].deliveredAt
    return (0..<message).contains { index in
      let (sent, end): (SentMessage, Instant) = (
        history.messages[index], history.lives[life][index].deliveredAt
      )
      return sent.shape.order != .unordered && end <= time && time <= end.moved(by: 1)
        && end <= sent.sentAt.moved(by: Double(sent.shape.length) / leastRate)
    }
  }

  private func isPresent(_ life: Int, during time: ClosedRange<Instant>) -> Bool {
    !absences[life].contains { $0.overlaps(time) }
  }

  /// Fails a late message at a healthy member. One that never came is judged as a loss.
  private func judgeDelay(_ message: Int, _ life: Int, _ deadline: Instant, into failures: inout FailureList)
  {
    let (queuedAt, time) = (history.messages[message].queuedAt, history.lives[life][message].deliveredAt)
    guard time != .never, isPresent(life, during: queuedAt.moved(by: -Self.aftermath)...deadline),
      !followsTransfer(message, life),
      time > deadline.moved(by: olderBacklog(before: message, life, since: queuedAt))
    else {
      return
    }
    failures.add(
      .stall,
      "member \(history.lives[life].member) got \(history.name(message)) at \(time.text); it was queued at "
        + "\(queuedAt.text) and due by \(deadline.text)")
  }
}
