// Works out when each message could travel to each member, and what else the links had to carry.

import GrapevineCore

/// The times at which messages could reach members, and the schedules of the members' links.
final class Timetable {
  /// A time in which a message was free to travel to a member that did not have it yet.
  struct Attempt {
    var start: Instant
    /// When the message arrived or was reported, or an absence began.
    var end: Instant
    /// The absence that precedes it; nil for the attempt that begins when the message is queued.
    var cause: OracleException?
  }

  /// An absence that keeps a sender's messages from a member.
  private struct Obstacle {
    var time: ClosedRange<Instant>
    var cause: OracleException
    /// It affects only messages that had not arrived by this time.
    var appliesFrom: Instant
  }

  /// The reasons for which links are busy. The schedule of each reason includes the reasons before it.
  static let reasons: [OracleException] = [
    .queuedTraffic, .slowReader, .anotherMemberCatchingUp, .failureDetection,
  ]
  /// The traffic around a failure from which senders may have to wait for the failed member. Chosen here: one large message.
  private static let heavyBytes: Int = 256 << 10

  private let history: MessageHistory
  private let limits: RunLimits
  /// For each message, the bytes of all earlier messages.
  private var sums: [Int] = [0]
  /// By receiving life and sending run.
  private var obstacles: [[[Obstacle]]] = []
  /// By life, once needed.
  private var schedules: [Int: [LinkSchedule]] = [:]
  /// The messages that members had to fetch, by the time from which they could, with the fetching lives.
  private lazy var fetches: [Instant: [Int: [Int]]] = findFetches()

  init(_ history: MessageHistory, _ limits: RunLimits) {
    (self.history, self.limits) = (history, limits)
    for message in history.messages { sums.append(sums[sums.count - 1] + message.shape.length + 32) }
    obstacles = history.lives.indices.map { life in history.runs.map { findObstacles(from: $0, to: life) } }
  }

  /// Returns the attempts to bring a message to a life. The last one starts after `end` if the message arrived early.
  func attempts(_ message: Int, _ life: Int, until end: Instant) -> [Attempt] {
    var list: [Attempt] = [Attempt(start: history.messages[message].queuedAt, end: end)]
    for obstacle in obstacles[life][history.messages[message].run] where obstacle.appliesFrom <= end {
      let (last, resumption): (Int, Instant) = (
        list.count - 1, obstacle.time.upperBound.moved(by: limits.linkTime)
      )
      guard resumption > list[last].start else { continue }
      list[last].end = min(list[last].end, obstacle.time.lowerBound)
      if last > 0, list[last].end < list[last].start.moved(by: -limits.linkTime) { list.removeLast() }
      list.append(Attempt(start: resumption, end: end, cause: obstacle.cause))
    }
    return list
  }

  /// Returns a life's schedules, one for each of `reasons`.
  func schedules(of life: Int) -> [LinkSchedule] {
    if let known = schedules[life] { return known }
    let jobs: [LinkSchedule.Job] = (faultJobs(for: life) + messageJobs(for: life)).sorted {
      $0.start < $1.start
    }
    let made: [LinkSchedule] = Self.reasons.indices.map { index in
      LinkSchedule(jobs.lazy.filter { Self.reasons[...index].contains($0.reason) })
    }
    schedules[life] = made
    return made
  }

  /// Returns the seconds in a time for which a life's links had nothing to do, for whatever reason.
  func idleTime(of life: Int, from start: Instant, to end: Instant) -> Double {
    schedules(of: life)[Self.reasons.count - 1].idleTime(from: start.second, to: end.second)
  }

  /// Returns by when a life could have a message, if it fetched the oldest messages first.
  func fetchedBy(_ message: Int, _ life: Int) -> Instant {
    let finish: Double? = schedules(of: life)[Self.reasons.count - 1].finishes[message]
    return finish.map { Instant(second: $0 + limits.stallLimit) } ?? .never
  }

  private func findObstacles(from sender: MemberRun, to life: Int) -> [Obstacle] {
    let (member, origin): (MemberLife, MemberLife) = (history.lives[life], history.lives[sender.life])
    var list: [Obstacle] = []
    func add(_ time: ClosedRange<Instant>, _ cause: OracleException, from start: Instant = Instant()) {
      list.append(Obstacle(time: time, cause: cause, appliesFrom: max(start, time.lowerBound)))
    }
    for time in history.downtimes(of: life) where time.upperBound > Instant() { add(time, .catchingUp) }
    if member.cluster != origin.cluster { add(Instant()...history.metAt, .catchingUp) }
    for outage in history.outages {
      // In a larger cluster, a partition can cut all paths between two members on the same side.
      let cutsPaths: Bool = outage.member == nil && !limits.isFullyLinked
      if outage.member == origin.member {
        add(outage.time, .senderAbsent)
      } else if cutsPaths || outage.separates(member.member, from: origin.member) {
        add(outage.time, .catchingUp)
      } else {
        add(outage.time, .senderAbsent, from: sender.end)
      }
    }
    // Any member may have the only copy of a message whose sender has exited.
    if sender.end != .never { add(sender.stop...sender.end, .senderAbsent) }
    for other in history.lives.indices where other != life && sender.end != .never {
      for time in history.downtimes(of: other).dropFirst() where time.upperBound != .never {
        add(time, .senderAbsent, from: sender.end)
      }
    }
    return list.sorted { $0.time.lowerBound < $1.time.lowerBound }
  }

  private func findFetches() -> [Instant: [Int: [Int]]] {
    var found: [Instant: [Int: [Int]]] = [:]
    for (life, member) in history.lives.enumerated() {
      for message in history.messages.indices where history.isAfterJoin(message, of: life) {
        let end: Instant = member[message].settledAt
        // A message that arrived during an absence of others was not fetched afterwards.
        for attempt in attempts(message, life, until: end).dropFirst()
        where attempt.start != .never && attempt.start <= end.moved(by: limits.linkTime) {
          found[attempt.start, default: [:]][message, default: []].append(life)
        }
      }
    }
    return found
  }
}

// The jobs of the links.
extension Timetable {
  /// Returns the jobs for all new messages, and for the messages that members fetch after an absence.
  private func messageJobs(for life: Int) -> [LinkSchedule.Job] {
    let member: Int = history.lives[life].member
    var jobs: [LinkSchedule.Job] = []
    func add(_ message: Int, at time: Instant, seconds: Double) {
      let reading: Double = limits.readingTime(at: member)
      if reading > 0 {
        jobs.append(LinkSchedule.Job(start: time.second, seconds: reading, reason: .slowReader))
      }
      jobs.append(
        LinkSchedule.Job(start: time.second, seconds: seconds, reason: .queuedTraffic, message: message))
    }
    for (index, message) in history.messages.enumerated() {
      add(index, at: message.queuedAt, seconds: limits.liveTime(of: message.shape.length, to: member))
    }
    for (time, messages) in fetches.sorted(by: { $0.key < $1.key }) {
      for (message, lives) in messages.sorted(by: { $0.key < $1.key }) {
        let (length, others): (Int, [Int]) = (
          history.messages[message].shape.length, lives.filter { $0 != life }
        )
        // The other members may fetch as soon as they have linked.
        if !others.isEmpty {
          jobs.append(job(fetching: length, by: others, at: time.moved(by: -limits.linkTime)))
          jobs.append(job(fetching: length, by: others, at: time))
        }
        if lives.contains(life) { add(message, at: time, seconds: limits.fetchTime(of: length, by: member)) }
      }
    }
    return jobs
  }

  /// Returns half of the time that other members' fetches of a message may take from a bystander. They may begin at any time
  /// while the links form, so the two halves start at both ends of that time.
  private func job(fetching length: Int, by lives: [Int], at time: Instant) -> LinkSchedule.Job {
    var seconds: Double = limits.forwardingTime(of: length)
    for member in lives.map({ history.lives[$0].member }) where limits.waitsForReturningMembers {
      seconds = max(seconds, limits.fetchTime(of: length, by: member) + limits.readingTime(at: member))
    }
    return LinkSchedule.Job(start: time.second, seconds: seconds / 2, reason: .anotherMemberCatchingUp)
  }

  /// Returns the jobs for the history that members fetch at their start, and for the detection of failures.
  private func faultJobs(for life: Int) -> [LinkSchedule.Job] {
    var jobs: [LinkSchedule.Job] = []
    for run in history.runs where run.connectedAt != .never {
      let linkedAt: Instant = run.connectedAt.moved(by: limits.linkTime)
      let length: Int = min(bytes(in: Instant()...run.connectedAt), limits.configuration.logBytes)
      guard length > 0 else { continue }
      if run.life == life {
        let seconds: Double = limits.fetchTime(of: length, by: history.lives[life].member)
        jobs.append(LinkSchedule.Job(start: linkedAt.second, seconds: seconds, reason: .queuedTraffic))
      } else {
        jobs += [run.connectedAt, linkedAt].map { job(fetching: length, by: [run.life], at: $0) }
      }
    }
    let crashes: [MemberRun] = history.runs.filter { $0.ending == .killed || $0.ending == .warned }
    var failures: [Instant] = history.outages.map(\.time.lowerBound) + crashes.map(\.end) + [history.metAt]
    // A member that was paused during a failure begins to detect that failure when it resumes. Senders may wait for that member.
    let lasting: [ClosedRange<Instant>] = history.outages.map(\.time) + crashes.map { $0.end...Instant.never }
    for pause in history.outages.filter({ $0.member != nil }).map(\.time)
    where lasting.contains(where: { $0.lowerBound > pause.lowerBound && $0.contains(pause.upperBound) }) {
      failures.append(pause.upperBound)
    }
    failures += history.runs.map(\.leftBehindAt.earlierByLeaving)
    for time in failures where time != .never {
      // With a link to the sender and light traffic, a member does not depend on the failed member.
      let around: ClosedRange<Instant> = time.moved(by: -limits.linkTime)...time.moved(by: limits.linkTime)
      guard !limits.isFullyLinked || bytes(in: around) > Self.heavyBytes else { continue }
      jobs.append(LinkSchedule.Job(start: time.second, seconds: limits.linkTime, reason: .failureDetection))
    }
    return jobs
  }

  private func bytes(in time: ClosedRange<Instant>) -> Int {
    sums[history.messages.boundary { $0.sentAt > time.upperBound }]
      - sums[history.messages.boundary { $0.sentAt >= time.lowerBound }]
  }
}

extension Instant {
  /// When senders began to wait for a member that they left behind at this time: it was late by 3 s, and `slowMemberLimit` is 1 s.
  fileprivate var earlierByLeaving: Instant { moved(by: -4) }
}
