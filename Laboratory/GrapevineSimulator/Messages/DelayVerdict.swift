// Judges when messages arrive, and when gaps are reported.

import GrapevineCore

/// The verdict on the times of a history whose faults have ended.
struct DelayVerdict {
  /// Seconds for which a lost message or a hostile network may delay the messages between two running members: `order.patience` of
  /// nodes without `keptBytes`, and three times `gapPatience`.
  private static let silenceLimit: Double = 45
  /// Seconds until a gap is reported: see "Waiting for a missing message" in Docs/limits.md.
  private static let gapLimit: Double = 120

  /// When a member had finished with some messages.
  private struct Completion {
    /// When the last of them that was not lost arrived.
    var arrival: Instant = Instant()
    /// When the last gap among them was reported; `never` if a message is still missing.
    var loss: Instant = Instant()

    mutating func merge(_ other: Completion) {
      (arrival, loss) = (max(arrival, other.arrival), max(loss, other.loss))
    }
  }

  private let history: MessageHistory
  private let limits: RunLimits
  private let timetable: Timetable
  /// By run, its messages.
  private var streams: [[Int]]
  /// By life and message, the completion of that message and all earlier messages of its run. Filled once needed.
  private var completions: [Int: [Completion]] = [:]

  init(_ history: MessageHistory, _ limits: RunLimits, _ timetable: Timetable) {
    (self.history, self.limits, self.timetable) = (history, limits, timetable)
    streams = history.runs.map { _ in [] }
    for (index, message) in history.messages.enumerated() { streams[message.run].append(index) }
  }

  /// Fails a message that arrived later than the links, the absences and the order explain.
  mutating func judgeDelivery(_ message: Int, to life: Int, into verdict: inout Verdict) {
    let (sent, time): (SentMessage, Instant) = (
      history.messages[message], history.lives[life][message].deliveredAt
    )
    guard time > sent.queuedAt.moved(by: limits.stallLimit) else { return }
    let attempts: [Timetable.Attempt] = timetable.attempts(message, life, until: time)
    var used: OracleException = attempts[attempts.count - 1].cause ?? .queuedTraffic
    for attempt in attempts where attempt.end > attempt.start.moved(by: limits.stallLimit) {
      if let exception = explain(attempt, message, life) {
        if exception != .queuedTraffic { used = exception }
        continue
      }
      let idle: Double = timetable.idleTime(of: life, from: attempt.start, to: attempt.end)
      let kind: MessageFailure = idle > Self.silenceLimit ? .unheard : .stall
      return verdict.failures.add(
        attempt.cause == .catchingUp ? .slowCatchUp : kind, severity: idle,
        "member \(history.lives[life].member) got \(history.name(message)) at \(time.text); it was queued at "
          + "\(sent.queuedAt.text), and from \(attempt.start.text) to \(attempt.end.text) the links had "
          + "\(Instant(second: idle).text) to spare")
    }
    verdict.exceptions.add(used)
  }

  /// Fails a gap that was reported long after the message had become unavailable.
  func judgeGap(_ message: Int, at life: Int, into verdict: inout Verdict) {
    let (sent, fate): (SentMessage, Fate) = (history.messages[message], history.lives[life][message])
    guard fate.reportedAt > sent.sentAt.moved(by: Self.gapLimit) else { return }
    let resumption: Instant = timetable.attempts(message, life, until: fate.reportedAt).last?.start ?? .never
    let start: Instant = max(
      resumption, fate.offered?.upperBound ?? sent.sentAt, limits.hostileUntil ?? Instant(),
      endOfSolitude(of: life, before: fate.reportedAt))
    let idle: Double = timetable.idleTime(of: life, from: start, to: fate.reportedAt) - limits.stallLimit
    guard idle > Self.gapLimit else { return }
    verdict.failures.add(
      .lateGap, severity: idle,
      "member \(history.lives[life].member) reported \(history.name(message)) at \(fate.reportedAt.text), "
        + "although nothing had changed since \(start.text)")
  }

  /// Returns when another member last joined while no other member than this life ran. An isolated member starts its wait then.
  private func endOfSolitude(of life: Int, before end: Instant) -> Instant {
    let others: [MemberRun] = history.runs.filter { $0.life != life && $0.connectedAt <= end }
    return others.map(\.connectedAt).filter { time in
      !others.contains { $0.connectedAt < time && time < $0.end }
    }.max() ?? Instant()
  }

  /// Returns the exception that explains the length of an attempt; nil if there is none.
  private mutating func explain(_ attempt: Timetable.Attempt, _ message: Int, _ life: Int) -> OracleException?
  {
    for (reason, schedule) in zip(Timetable.reasons, timetable.schedules(of: life))
    where schedule.idleTime(from: attempt.start.second, to: attempt.end.second) <= limits.stallLimit {
      return reason
    }
    let idle: Double = timetable.idleTime(of: life, from: attempt.start, to: attempt.end)
    if history.messages[message].shape.order != .unordered {
      let past: Completion = completion(before: message, at: life)
      if timetable.idleTime(of: life, from: past.arrival, to: attempt.end) <= limits.stallLimit {
        return .earlierMessage
      }
      let isSenderGone: Bool = history.runs[history.messages[message].run].stop <= attempt.end
      if timetable.idleTime(of: life, from: past.loss, to: attempt.end) <= limits.stallLimit,
        idle <= Self.silenceLimit || isSenderGone
      {
        return .lostEarlierMessage
      }
    }
    return limits.hostileUntil != nil && idle <= Self.silenceLimit ? .delayOnHostileNetwork : nil
  }

  /// Returns when a life had finished with all messages that an ordered message may wait for.
  private mutating func completion(before message: Int, at life: Int) -> Completion {
    let all: [Completion] = completions[life] ?? findCompletions(at: life)
    completions[life] = all
    let sent: SentMessage = history.messages[message]
    let sender: MemberRun = history.runs[sent.run]
    // A restarted sender's messages follow its earlier messages, and all that those depended on.
    let isRestarted: Bool = history.runs[..<sent.run].contains {
      history.lives[$0.life].member == history.lives[sender.life].member
    }
    var result: Completion = Completion()
    for (run, stream) in streams.enumerated() {
      let last: UInt64 = run == sent.run ? sent.id.sequence - 1 : run < sent.past.count ? sent.past[run] : 0
      let count: Int = stream.boundary {
        history.messages[$0].id.sequence > last
          && (!isRestarted || history.messages[$0].sentAt >= sender.start)
      }
      if count > 0 { result.merge(all[stream[count - 1]]) }
    }
    return result
  }

  private func findCompletions(at life: Int) -> [Completion] {
    var byRun: [Completion] = history.runs.map { _ in Completion() }
    return history.messages.enumerated().map { index, message in
      let fate: Fate = history.lives[life][index]
      let isLost: Bool = fate.deliveredAt == .never && (fate.reportedAt != .never || fate.heldAt == .never)
      if history.runs[message.run].life != life {
        byRun[message.run].merge(
          isLost ? Completion(loss: fate.settledAt) : Completion(arrival: fate.settledAt))
      }
      return byRun[message.run]
    }
  }
}
