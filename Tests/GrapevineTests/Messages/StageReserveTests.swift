// A sender that has waited for room, next to a sender in a tight loop.

import Grapevine
import GrapevineTransport
import Testing

@Suite("Messages: room for a sender that has waited")
struct StageReserveTests {
  @Test func `a sender that has waited finds room after another one has filled the new buffer`() {
    let stage = Stage(capacity: 1_000, isOpen: true)
    func push(hasWaited: Bool) -> Stage.Outcome {
      stage.push(length: 8, hasWaited: hasWaited) { $0.append(UInt64(7)) }
    }
    var count = 0
    while push(hasWaited: false) != .full { count += 1 }
    #expect(count == 125)
    #expect(push(hasWaited: true) == .behind)
    #expect(push(hasWaited: false) == .full)
  }
}
