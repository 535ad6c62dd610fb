// Room in the log for repairs that arrive out of order.

import Testing

@testable import GrapevineCore

struct ReorderingTests {
  @Test func `a log that is full of far later messages accepts a message that has overtaken its predecessor`()
  {
    let parts = Parts()
    var broadcasts = Broadcasts(identity: MemberID(1), configuration: parts.configuration, seed: 1)
    for slot in parts.links.up { broadcasts.linkUp(slot, parts.links, now: parts.now) }
    var counters = Counters()
    func accepts(_ sequence: UInt64) -> Bool {
      let header = GossipHeader(
        origin: Parts.origin, level: .reliable, isTagged: false, hops: 1, first: sequence, count: 1)
      let payload = UnsafeRawBufferPointer(start: nil, count: 0)
      guard
        var run = broadcasts.begin(
          header, GossipPrefix(), from: 0, parts.links, now: parts.now, counters: &counters)
      else { return false }
      guard broadcasts.isNew(payload, run, parts.links, now: parts.now, counters: &counters) else {
        return false
      }
      broadcasts.accept(payload, &run, parts.links, now: parts.now, counters: &counters)
      return true
    }
    expect(!(20...64).allSatisfy(accepts))
    expect([10, 2, 1, 4, 3].map(accepts) == [false, true, true, true, true])
  }
}
