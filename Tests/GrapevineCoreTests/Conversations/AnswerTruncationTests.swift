// Answers that are truncated by their sender, or because the asker does not accept their length.

import Testing

@testable import GrapevineCore

@Suite struct AnswerTruncationTests {
  private let world = World()
  private let asker: Member
  private let answerer: Member

  init() throws {
    var configuration = World.tuples
    configuration.transfers = TransferRules()
    answerer = try world.add(1, configuration: configuration)
    configuration.transfers?.limit = 100_000
    asker = try world.add(2, configuration: configuration)
    world.join(answerer, [])
    world.join(asker, [answerer.endpoint])
    world.run(2_000)
  }

  /// Returns the handle of a new question.
  private func ask() throws -> UInt64 {
    try world.ask(from: asker, seconds: 5)
    world.run(100)
    try #require(answerer.effects.direct.count == 1)
    return answerer.effects.direct.record(0).call
  }

  private func pattern(_ length: Int) -> [UInt8] { (0..<length).map { UInt8($0 % 251) } }

  private func answer(_ question: UInt64, length: Int, _ truncation: AnswerTruncation) throws {
    _ = try pattern(length).withUnsafeBytes {
      try answerer.node.answer(question, with: $0, isTagged: false, truncation: truncation, now: world.now)
    }
    world.settle(answerer)
  }

  private func expectAnswer(length: Int, isTruncated: Bool) throws {
    world.run(20_000)
    try #require(asker.effects.direct.count == 1)
    let (record, payload) = (asker.effects.direct.record(0), Array(asker.effects.direct.payload(0)))
    #expect(payload == pattern(length) && record.isTruncated == isTruncated)
    #expect(asker.notices.count { $0.kind == .answerTruncated } == (isTruncated ? 1 : 0))
  }

  @Test(arguments: [10, 50_000])
  func `the asker learns that an answer is truncated`(length: Int) throws {
    try answer(ask(), length: length, AnswerTruncation(isTruncated: true, allowsFallback: true))
    try expectAnswer(length: length, isTruncated: true)
  }

  @Test func `an asker that refuses a long answer receives its beginning in time`() throws {
    try answer(ask(), length: 100_001, AnswerTruncation(allowsFallback: true))
    try expectAnswer(length: Configuration().directLimit, isTruncated: true)
  }

  @Test func `the answers of programs are never truncated`() throws {
    try answer(ask(), length: 100_001, AnswerTruncation())
    world.run(20_000)
    #expect(asker.counters.directReceived == 0 && asker.counters.directRefused > 0)
  }

  @Test func `an asker that reads both the offer and the fallback late receives the whole answer`() throws {
    let question = try ask()
    var held: [Packet] = []
    world.isLost = { [answerer] packet in
      guard packet.source == answerer.endpoint, packet.bytes[0] == Frame.direct else { return false }
      held.append(packet)
      return true
    }
    try answer(question, length: 50_000, AnswerTruncation(allowsFallback: true))
    try #require(world.run(4_500) { held.contains { $0.bytes.count > 1_000 } })
    world.isLost = { _ in false }
    for packet in held { world.inject(packet.bytes, into: asker, from: packet.source) }
    try expectAnswer(length: 50_000, isTruncated: false)
  }
}
