import GrapevineCore
import Testing

@testable import GrapevineRedis

struct CountRoundsTests {
  private let quick = MemberID(1)
  private let late = MemberID(2)

  private func at(_ milliseconds: UInt64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

  /// Begins a round for a topic, in which some agents answer with their own numbers.
  private func ask(_ rounds: inout CountRounds, about topic: UInt8 = 1, at time: UInt64, answered: [MemberID])
    throws
  {
    rounds.add([[topic]], ticket: 0)
    let begun = rounds.begin(now: at(time))
    let (number, topics) = try #require(begun)
    _ = rounds.expect([quick, late], in: number, roundTrip: 0, now: at(time))
    for agent in answered { rounds.record([Int(agent.value)], of: topics[...], from: agent, in: number) }
  }

  private func results(_ rounds: inout CountRounds, at time: UInt64) -> [String] {
    rounds.finish(now: at(time)).map {
      "\($0.subscribers)\($0.isRemembered ? " remembered" : "")\($0.isIncomplete ? " incomplete" : "")"
    }
  }

  @Test func `a late agent counts with its last answer, and delays only one round`() throws {
    var rounds = CountRounds()
    try ask(&rounds, at: 0, answered: [quick, late])
    #expect(results(&rounds, at: 0) == ["[3]"])
    try ask(&rounds, at: 1_000, answered: [quick])
    #expect(results(&rounds, at: 1_299) == [] && results(&rounds, at: 1_300) == ["[3] remembered"])
    try ask(&rounds, at: 1_400, answered: [quick])
    #expect(results(&rounds, at: 1_400) == ["[3] remembered"])
    try ask(&rounds, about: 2, at: 1_500, answered: [quick])
    #expect(results(&rounds, at: 1_500) == [] && results(&rounds, at: 1_800) == ["[1] incomplete"])
  }

  @Test func `an agent that has never answered is waited for a second`() throws {
    var rounds = CountRounds()
    try ask(&rounds, at: 0, answered: [quick])
    #expect(results(&rounds, at: 999) == [] && rounds.deadline == at(1_000))
    #expect(results(&rounds, at: 1_000) == ["[1] incomplete"] && rounds.deadline == .never)
  }

  @Test func `callers that come during a round share the next one`() throws {
    var rounds = CountRounds()
    try ask(&rounds, at: 0, answered: [quick, late])
    for ticket in 1...100 { rounds.add([[1], [UInt8(ticket % 2)]], ticket: ticket) }
    let early = rounds.begin(now: at(0))
    #expect(early == nil && results(&rounds, at: 0).count == 1)
    let next = rounds.begin(now: at(0))
    #expect(next?.topics.count == 2 && results(&rounds, at: 1_000).count == 100)
  }
}
