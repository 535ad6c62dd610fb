// The queues of the links, without a node.

import Testing

@testable import GrapevineCore

final class PushQueuesTests {
  private let parts = Parts()
  private var pushes: PushQueues

  init() {
    pushes = PushQueues(parts.configuration)
    for slot in parts.links.up { pushes.linkUp(slot, parts.store) }
  }

  /// Pushes all that waits for a link, and returns the streams of the messages.
  private func drain(_ slot: Int) -> [UInt32] {
    var places: [UInt32] = []
    while pushes.advance(slot, parts.store, judge: { $0.targets.contains(slot) ? .wanted : .unwanted }) {
      places.append(parts.store.log[pushes.cursor(slot)].stream)
      pushes.didPush(on: slot, parts.store)
    }
    return places
  }

  @Test func `a PRUNE cancels reliable pushes, but not the last way out for our own messages`() {
    let both = SlotSet(0) | SlotSet(1)
    _ = pushes.extend(to: both, pausingUntil: parts.now, &parts.store)
    for place in 0...2 { parts.log(1, of: place, targets: both) }
    for slot in both { pushes.cancel(slot, &parts.store, parts.streams) }
    #expect([drain(0), drain(1)] == [[1], [0, 1]])
  }

  @Test func `a link that joins the tree gets our unsent messages, and nothing twice`() {
    parts.log(2, of: 0, targets: SlotSet(0))
    parts.log(1, targets: SlotSet(1))
    #expect(drain(1) == [2])
    _ = pushes.extend(to: SlotSet(1), pausingUntil: parts.now, &parts.store)
    expect(drain(1) == [0, 0] && pushes.unsent.first == 3)
  }

  @Test func `repairs leave once each, the lowest first and history last`() {
    for (first, last) in [(1, 1), (8, 9), (4, 5), (9, 9)] as [(UInt64, UInt64)] {
      pushes.queueRepair(Repair(stream: 2, next: first, last: last, isHistory: first == 1), on: 0)
    }
    var sent: [UInt64] = []
    while pushes.hasRepairs(0) {
      sent.append(pushes.firstRepair(on: 0).next)
      pushes.didRepair(on: 0)
    }
    #expect(sent == [4, 5, 8, 9, 1])
  }
}
