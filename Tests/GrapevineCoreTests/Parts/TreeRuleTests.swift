// The rules of `Plumtree`, without a node.

import Testing

@testable import GrapevineCore

final class TreeRuleTests {
  private let parts = Parts()
  private let digests: DigestSchedule
  private var tree: Plumtree

  /// Links 0 and 1 are eager, and link 0 has brought a message.
  init() {
    digests = DigestSchedule(parts.configuration)
    tree = Plumtree(parts.configuration)
    for slot in parts.links.up { tree.linkUp(slot, parts.streams, parts.links) }
    tree.graft(1)
    parts.log(1)
    tree.didBringFirst(0, 2, sentAt: CoarseTime(parts.now), parts.streams, parts.links, now: parts.now)
  }

  private func duplicate(on slot: Int) -> SlotSet {
    let header = GossipHeader(
      origin: Parts.origin, level: .reliable, isTagged: false, hops: 1, first: 1, count: 1)
    return tree.didBringDuplicate(
      slot, header, parent: tree.parent(of: 2), digests, parts.links, now: parts.now)
  }

  @Test func `a duplicate prunes its link, unless that is the parent or was just asked`() {
    tree.didRequest(on: 1, now: parts.now)
    #expect([duplicate(on: 0), duplicate(on: 1)] == [[], []])
    parts.pass(milliseconds: 60_000)
    expect(duplicate(on: 1) == SlotSet(1) && tree.eager == SlotSet(0))
  }

  @Test func `while the origin spares its uplink, a request to a far neighbour names more messages`() {
    let origin = parts.links[0].peer
    _ = parts.streams.add(origin, .reliable, now: parts.now)
    let place = 3
    parts.log(1, of: place)
    let entry = DigestEntry(origin: origin, floor: 9, available: 9, hops: GossipHeader.hopsLimit, ranges: 0)
    _ = tree.didRead(entry, of: place, from: 0, parts.store, parts.links, now: parts.now)
    parts.links[1].path.measure(20_000_000, now: parts.now)
    parts.links[2].path.measure(1_000_000_000, now: parts.now)
    let limits = [1, 2].map { tree.requestLimit(place, from: $0, parts.store, parts.streams, parts.links) }
    // A message counts with 9 bytes.
    #expect(limits == [7_281, 145_635])
  }

  @Test func `while the origin pushes to a member, a request to another neighbour names few messages`() {
    _ = parts.streams.add(parts.links[0].peer, .reliable, now: parts.now)
    parts.log(1, of: 3)
    func limits() -> [UInt64] {
      [0, 1].map { tree.requestLimit(3, from: $0, parts.store, parts.streams, parts.links) }
    }
    parts.links[1].path.measure(20_000_000, now: parts.now)
    #expect(limits() == [.max, 7_281])
    // The origin has evicted the missing messages.
    parts.streams.raiseFloor(of: 3, on: 0, to: 9)
    parts.streams.recordOffer(of: 3, on: 0, low: 9, high: 9, isSkipped: false)
    #expect(limits() == [.max, .max])
  }

  @Test func `a lazy link replaces a closed eager link`() {
    tree.linkDown(0, others: parts.links.up - SlotSet(0), parts.streams, &parts.generator, parts.links)
    expect(tree.eager == SlotSet(1) | SlotSet(2) && tree.owes(2))
  }

  @Test func `a parent is left that lacks at one check what another neighbour had at the check before`() {
    parts.streams.raiseKnownHigh(of: 2, to: 9)
    parts.streams.raiseFloor(of: 2, on: 2, to: 9)
    let pruned = (0..<2).map { _ in
      tree.leaveLateParent(of: 2, parts.streams, &parts.generator, parts.links, now: parts.now)
    }
    expect(pruned == [[], SlotSet(0)] && tree.parent(of: 2) == 2)
  }
}
