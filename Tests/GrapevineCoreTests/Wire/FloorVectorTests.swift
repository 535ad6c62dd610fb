import Testing

@testable import GrapevineCore

@Suite("The wire of starts, dropped floors and heirs")
struct FloorVectorTests {
  private static let third: UInt64 = 0x3333_3333_3333_3333

  @Test func `the documented examples are written and read`() throws {
    var state = WireMessage.StreamState(Self.third, floor: 40, available: 10)
    (state.entry.isSkipped, state.entry.age, state.entry.start) = (true, 5, 32)
    let examples: [String: WireMessage] = [
      "digest-flags": .digest(asking: false, [state]),
      "dropped": .dropped(origin: Self.third, floor: 40, age: 5),
      "dropped-seen": .droppedSeen(Self.third),
    ]
    #expect(documentedVectors("vectors floors") == examples.mapValues { bytes(of: [$0]) })
    for message in examples.values {
      #expect(try read(bytes(of: [message])) { try WireMessage(from: &$0, sender: 0) } == message)
    }
  }
}
