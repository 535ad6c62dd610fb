// Requests that fail, and messages that a node sends to itself.

import Testing

@testable import GrapevineCore

@Suite struct OwnAndFailedRequestTests {
  private let world = World()
  private let asker: Member
  private let answerer: Member

  init() throws {
    var configuration: Configuration = World.tuples
    configuration.transfers = TransferRules()
    answerer = try world.add(1, configuration: configuration)
    asker = try world.add(2, configuration: configuration)
    world.join(answerer, [])
    world.join(asker, [answerer.endpoint])
    world.run(2_000)
  }

  @Test(arguments: [false, true])
  func `only a requester that accepts failures is sent one`(acceptsFailures: Bool) throws {
    let text: [UInt8] = Array("no".utf8)
    _ = try text.withUnsafeBytes {
      try asker.node.ask($0, .all, lifetime: .seconds(5), acceptsFailures: acceptsFailures, now: world.now)
    }
    world.settle(asker)
    world.run(100)
    try #require(answerer.effects.direct.count == 1)
    let question: UInt64 = answerer.effects.direct.record(0).call
    try text.withUnsafeBytes { try answerer.node.fail(question, because: $0, now: world.now) }
    world.settle(answerer)
    world.run(100)
    let isAwaited: Bool = answerer.node.isAwaited(question, now: world.now)
    #expect(!isAwaited && answerer.counters.directSent == (acceptsFailures ? 1 : 0))
    guard acceptsFailures else { return }
    try #require(asker.effects.direct.count == 1)
    let (record, reason) = (asker.effects.direct.record(0), Array(asker.effects.direct.payload(0)))
    #expect(record.isFailure && reason == text)
  }

  @Test(arguments: [10, 50_000], [false, true])
  func `a message to the node itself waits for room, and needs no datagram`(length: Int, getsRoom: Bool)
    throws
  {
    let (payload, own) = ([UInt8](repeating: 7, count: length), StableID(asker.node.membership.own.id))
    world.isLost = { packet in
      #expect(packet.bytes[0] != Frame.direct)
      return false
    }
    asker.effects.hasRoomForDirect = { _, _ in false }
    let token: UInt64 = try payload.withUnsafeBytes { try asker.node.send($0, to: own, now: world.now) }
    world.settle(asker)
    world.run(1_000)
    if getsRoom { asker.effects.hasRoomForDirect = nil }
    world.run(11_000)
    let (outcomes, count) = (asker.effects.outcomes, asker.effects.direct.count)
    #expect(outcomes == [getsRoom ? .received(token) : .failed(token, .timedOut)])
    try #require(count == (getsRoom ? 1 : 0))
    guard getsRoom else { return }
    let received: [UInt8] = Array(asker.effects.direct.payload(0))
    #expect(received == payload)
  }
}
