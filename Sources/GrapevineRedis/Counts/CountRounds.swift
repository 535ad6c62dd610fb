// Decides when a count of subscribers is complete.
//
// One round is under way at a time, and it asks for the topics of all callers that came before it. So a count includes every
// subscription that was confirmed before its command. An agent that is late counts with its last answer.

import GrapevineCore
import GrapevineTransport

/// The callers that wait for other agents, and the last answers of those. It reads no clock.
struct CountRounds {
  typealias Topic = [UInt8]

  /// The subscribers at other agents, for one caller.
  struct Result {
    let ticket: Int
    var subscribers: [Int]
    /// Whether it has an earlier answer of a late agent, and whether it lacks an agent.
    var isRemembered: Bool = false
    var isIncomplete: Bool = false
  }

  private struct Round {
    var callers: [(ticket: Int, topics: [Topic])] = []
    var topics: Set<Topic> = []
    /// The agents that are asked; nil until they are known.
    var agents: [MemberID]?
    /// The number of topics that each agent has not answered.
    var pending: [MemberID: Int] = [:]
    /// When last answers suffice, until that time has passed, and when the round ends without them.
    var graceEnd: Instant = .never
    var isLate: Bool = false
    var end: Instant
  }

  private var waiting: FrontQueue<(ticket: Int, topics: [Topic])> = FrontQueue()
  private var round: Round?
  private var number: Int = 0
  /// The last answer of each agent, in two generations, and the number of answers in the newer one.
  private var answers: (new: [Topic: [MemberID: Int]], old: [Topic: [MemberID: Int]], count: Int) = (
    [:], [:], 0
  )
  /// Until when each agent that has missed a round is not waited for.
  private var silent: [MemberID: Instant] = [:]

  /// The wait for answers, besides four round trips. Chosen here: Socket.IO's adapter counts before each of its requests, which have 5 s.
  private static var timeout: Nanoseconds { 1_000_000_000 }
  /// The wait for an agent that has answered before, besides two round trips. Chosen here: longer than a busy machine stalls.
  private static var grace: Nanoseconds { 300_000_000 }
  /// Chosen here: about the time in which a silent member is declared failed.
  private static var silence: Nanoseconds { 5_000_000_000 }
  /// The topics from which a round takes no more callers, and the answers of a generation. Chosen here: some megabytes at most.
  private static var limit: (topics: Int, answers: Int) { (1_024, 8_192) }

  /// When `finish` is due at the latest.
  var deadline: Instant { round.map { min($0.graceEnd, $0.end) } ?? (waiting.count > 0 ? Instant() : .never) }

  mutating func add(_ topics: [Topic], ticket: Int) { waiting.append((ticket, topics)) }

  /// Begins a round if callers wait and none is under way, and returns its number and topics.
  mutating func begin(now: Instant) -> (number: Int, topics: [Topic])? {
    guard round == nil, waiting.count > 0 else { return nil }
    var new: Round = Round(end: now + Self.timeout)
    while new.topics.count < Self.limit.topics, let caller = waiting.popFirst() {
      new.callers.append(caller)
      new.topics.formUnion(caller.topics)
    }
    if answers.count >= Self.limit.answers { answers = ([:], answers.new, 0) }
    silent = silent.filter { now < $0.value }
    (round, number) = (new, number + 1)
    return (number, Array(new.topics))
  }

  /// Sets the agents that a round asks, and returns how long they may answer.
  mutating func expect(_ agents: [MemberID], in number: Int, roundTrip: Nanoseconds, now: Instant)
    -> Nanoseconds
  {
    let timeout: Nanoseconds = Self.timeout + 4 * roundTrip
    guard number == self.number, var present = round else { return timeout }
    (present.agents, present.graceEnd, present.end) = (
      agents, now + Self.grace + 2 * roundTrip, now + timeout
    )
    for agent in agents { present.pending[agent] = present.topics.count }
    round = present
    return timeout
  }

  /// Records an agent's answer, also one to an earlier round.
  mutating func record(
    _ subscribers: [Int], of topics: ArraySlice<Topic>, from agent: MemberID, in number: Int
  ) {
    silent[agent] = nil
    // The answer to the present round is newer.
    guard number == self.number || round == nil || round?.pending[agent] != nil else { return }
    for (topic, count) in zip(topics, subscribers) {
      if answers.new[topic, default: [:]].updateValue(count, forKey: agent) == nil { answers.count += 1 }
    }
    guard number == self.number, let left = round?.pending[agent] else { return }
    round?.pending[agent] = left > topics.count ? left - topics.count : nil
  }

  /// Ends the present round if it has waited long enough, and returns the results of its callers.
  mutating func finish(now: Instant) -> [Result] {
    if let graceEnd = round?.graceEnd, now >= graceEnd {
      round?.graceEnd = .never
      round?.isLate = true
    }
    guard let present = round,
      now >= present.end
        || present.agents != nil && present.pending.keys.allSatisfy({ canDoWithout($0, present) })
    else { return [] }
    for agent in present.pending.keys where silent[agent] == nil { silent[agent] = now + Self.silence }
    round = nil
    return present.callers.map { result(for: $0.topics, ticket: $0.ticket, present) }
  }

  private func canDoWithout(_ agent: MemberID, _ round: Round) -> Bool {
    let isSilent: Bool = silent[agent] != nil
    guard isSilent != round.isLate else { return isSilent }
    return round.topics.allSatisfy { answer(of: agent, to: $0) != nil }
  }

  private func answer(of agent: MemberID, to topic: Topic) -> Int? {
    answers.new[topic]?[agent] ?? answers.old[topic]?[agent]
  }

  private func result(for topics: [Topic], ticket: Int, _ round: Round) -> Result {
    var result: Result = Result(
      ticket: ticket, subscribers: topics.map { _ in 0 }, isIncomplete: round.agents == nil)
    for (index, topic) in topics.enumerated() {
      let (new, old): ([MemberID: Int]?, [MemberID: Int]?) = (answers.new[topic], answers.old[topic])
      for agent in round.agents ?? [] {
        let count: Int? = new?[agent] ?? old?[agent]
        result.subscribers[index] += count ?? 0
        result.isIncomplete = result.isIncomplete || count == nil
        result.isRemembered = result.isRemembered || count != nil && round.pending[agent] != nil
      }
    }
    return result
  }
}
