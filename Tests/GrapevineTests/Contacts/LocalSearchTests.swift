// Members of a local network that find each other, in virtual time.

import GrapevineCore
import Testing

@testable import Grapevine

@Suite("Members on the local network")
struct LocalSearchTests {
  private static let millisecond: Nanoseconds = 1_000_000

  private func search(_ number: UInt64, cluster: String = "shop", at now: Instant = Instant()) -> LocalSearch
  {
    LocalSearch(clusterName: cluster, port: UInt16(7_000 + number), seed: number, now: now)
  }

  private func endpoint(_ number: UInt64, port: UInt16 = 17_946) -> Endpoint {
    Endpoint(ipv4: 0x0a00_0000 | UInt32(number), port: port)
  }

  @Test("a call is read back, and what is none is ignored")
  func calls() {
    let call = LocalCall(isAnswer: true, port: 7_946, cluster: 1 << 63 | 5, run: 77)
    #expect(call.bytes.count == LocalCall.length && LocalCall(call.bytes) == call)
    #expect(LocalCall(call.bytes + [0]) == nil && LocalCall(call.bytes.dropLast()) == nil)
    var other = call.bytes
    other[3] = 2
    #expect(LocalCall(other) == nil, "another version")
    #expect(!LocalSearchTests.text(call.bytes).contains("shop"))
  }

  private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

  @Test("a newcomer that hears nobody asks four times a second, and has looked for long enough after 1.5 s")
  func alone() {
    var newcomer = search(1)
    var questions = 0
    for time in 0..<1_500 {
      let now = Instant(nanoseconds: UInt64(time) * Self.millisecond)
      #expect(now < newcomer.patientUntil)
      if newcomer.question(now: now) != nil { questions += 1 }
    }
    #expect(questions == 6)
    #expect(newcomer.patientUntil == Instant(nanoseconds: 1_500 * Self.millisecond))
  }

  @Test("two newcomers discover each other, and neither proceeds to found a cluster")
  func together() throws {
    var (first, second) = (search(1), search(2))
    let now = Instant(nanoseconds: 200 * Self.millisecond)
    let asked = first.question(now: now)
    let question = try #require(asked)
    #expect(second.receive(question, from: endpoint(1), now: now) == nil, "newcomers only ask")
    #expect(second.found == [endpoint(1, port: 7_001)])
    #expect(second.patientUntil == now + LocalSearch.patience)
    #expect(first.receive(question, from: endpoint(1), now: now) == nil)
    #expect(first.found.isEmpty, "its own question comes back")
  }

  @Test("another cluster's calls are not heard")
  func otherCluster() throws {
    var (first, second) = (search(1), search(2, cluster: "other"))
    let asked = first.question(now: Instant())
    let question = try #require(asked)
    #expect(second.receive(question, from: endpoint(1), now: Instant()) == nil)
    #expect(second.found.isEmpty)
  }

  @Test("of many members one answers a question on average, and none more than ten a second")
  func answers() throws {
    var newcomer = search(1)
    var members = (2...51).map { search(UInt64($0)) }
    for index in members.indices { members[index].memberCount = 50 }
    var answers = 0
    for round in 0..<200 {
      let now = Instant(nanoseconds: UInt64(round) * 2_000 * Self.millisecond)
      let asked = newcomer.question(now: now)
      let question = try #require(asked)
      for index in members.indices {
        guard let answer = members[index].receive(question, from: endpoint(1), now: now) else { continue }
        #expect(answer.bytes.count == question.bytes.count)
        _ = newcomer.receive(answer, from: endpoint(UInt64(index + 2)), now: now)
        answers += 1
      }
    }
    #expect((150...250).contains(answers), "\(answers)")
    #expect(newcomer.found.count == 8)
    var founder = search(99)
    founder.memberCount = 1
    let question = try #require(search(1).first)
    let quick = (0..<1_000).filter {
      founder.receive(question, from: endpoint(1), now: Instant(nanoseconds: UInt64($0) * Self.millisecond))
        != nil
    }
    #expect(quick.count == 10)
  }

  @Test("members ask the more rarely the more they are, and never more than ten minutes apart")
  func pauses() {
    for (count, seconds) in [(1, 2), (2, 20), (10, 100), (1_000, 600)] as [(Int, UInt64)] {
      var member = search(1)
      member.memberCount = count
      _ = member.question(now: Instant())
      #expect(member.deadline == Instant(nanoseconds: seconds * 1_000 * Self.millisecond))
    }
  }
}

extension LocalSearch {
  /// The first question that it asks.
  fileprivate var first: LocalCall? {
    var copy = self
    return copy.question(now: Instant())
  }
}
