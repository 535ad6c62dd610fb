// Messages and requests that a member sends to itself.

import Grapevine
import GrapevineCore
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct OwnRequestTests {
  private struct Square: GossipMessage, Equatable { var number: Int }

  private let cluster: TestCluster
  private let own: StableID = StableID(name: "founder")
  private var node: GossipNode { cluster.founder }

  init() async throws { cluster = try await TestCluster.bootstrapped() }

  @Test(arguments: [0, 5, 300_000])
  func `a lone member sends to itself and asks itself`(length: Int) async throws {
    let payload: [UInt8] = (0..<length).map { UInt8(truncatingIfNeeded: $0) }
    try await node.send(payload, to: own)
    let message: DirectMessage = try #require(await node.directMessages.first { _ in true })
    #expect(message.payload == payload && message.sender == own && message.run == node.identity)
    async let serving: Void = node.answerQuestions { $0.payload + [1] }
    let answers: MemberAnswers = try await node.ask(payload, of: .member(own), within: .seconds(3_600))
    #expect(await answers.reduce([[UInt8]]()) { $0 + [$1.payload] } == [payload + [1]])
    #expect(answers.expected == 1 && answers.unanswered.isEmpty)
    await node.leave()
    await serving
  }

  @Test func `a typed request reaches the member itself only when it is named`() async throws {
    let other: GossipNode = try await cluster.start("other")
    let otherID: StableID = StableID(name: "other")
    async let here: Void = node.answerQuestions(of: Square.self) { $0.value }
    async let there: Void = other.answerQuestions(of: Square.self) { $0.value }
    for (audience, expected) in [(Audience.all, [otherID]), (.members([own, otherID]), [own, otherID])] {
      var senders: [StableID] = []
      for await answer in try await node.ask(Square(number: 3), of: audience, within: .seconds(120)) {
        #expect(try answer.decode(Square.self) == Square(number: 3))
        senders.append(answer.sender)
      }
      #expect(senders.sorted() == expected.sorted())
    }
    await other.leave()
    await node.leave()
    _ = await (here, there)
  }

  @Test func `more messages than the queues hold all arrive once`() async throws {
    let count: Int = 3_000
    async let received: [String] = node.directMessages.prefix(count).reduce(into: []) { $0.append($1.text) }
    for number in 0..<count { try await node.send("\(number)", to: own) }
    #expect(await received == (0..<count).map { "\($0)" })
    await node.leave()
    await #expect(throws: DirectError.notConnected) { try await node.send("late", to: own) }
  }
}
