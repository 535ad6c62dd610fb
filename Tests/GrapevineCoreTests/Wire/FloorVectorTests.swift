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

  @Test func `a link has the lower level of its two ends, also beside a later release`() throws {
    let later = try read([9]) { try ProtocolLevel(atEndOf: &$0) }
    #expect(min(later, .current) == .release8)
    var released = World.small
    released.ablations = .levels
    let world = World()
    let first = try world.cluster(2)[0]
    _ = try world.admit(3, released)
    var levels: [UInt64: ProtocolLevel] = [:]
    for slot in first.node.links.up { levels[first.node.links[slot].peer] = first.node.links[slot].level }
    #expect(levels == [2: .release8, 3: .release4])
  }
}
