// The store of messages, without a node.

import Testing

@testable import GrapevineCore

struct MessageStoreTests {
  private func supplied(by parts: Parts) -> [UInt8] {
    (1...parts.streams[2].floor).compactMap { parts.store.message($0, of: 2, parts.streams)?.payload.first }
  }

  @Test(arguments: [nil, 0]) func `without a budget, the oldest messages are dropped and never copied`(
    budget: Int?
  ) {
    let parts = Parts(keptBytes: budget)
    parts.log(100)
    expect(parts.store.usesOnlyLog)
    #expect(supplied(by: parts) == Array(37...100))
    expect(parts.store[2].droppedHigh == 36 && parts.store[2].logged == 64)
  }

  @Test(arguments: [false, true])
  func `the archive supplies evicted messages until their age or the budget ends that`(ages: Bool) {
    let parts = Parts(keptBytes: 1 << 20)
    parts.log(100)
    parts.pass(milliseconds: 280_000)
    parts.store.expire(parts.streams, now: parts.now)
    #expect(supplied(by: parts) == Array(1...100))
    parts.pass(milliseconds: 30_000)
    if ages {
      parts.store.expire(parts.streams, now: parts.now)
    } else {
      parts.store.changeBudget(to: 0, parts.streams)
    }
    #expect(supplied(by: parts) == Array(37...100))
  }

  @Test(arguments: [(1, 2), (20, 21)] as [(UInt64, UInt8)])
  func `a large message displaces only the earlier messages of its burst`(large: UInt64, first: UInt8) {
    let parts = Parts(keptBytes: 1 << 20)
    let order = SendingOrder(name: (Parts.origin, large), sentAt: CoarseTime(parts.now))
    parts.store.shareBudget { $0.add(order, bytes: 1 << 20) }
    parts.log(100)
    #expect(supplied(by: parts) == Array(first...100))
  }

  @Test func `a release stops at another stream, and a new neighbour needs all entries again`() {
    let parts = Parts()
    for place in [2, 0, 2] { parts.log(3, of: place) }
    _ = parts.store.release(of: 2, through: .max, before: 10)
    expect(parts.store[2].needed == 3 && parts.store[0].needed == 3 && parts.store.log.needed == 4)
    parts.store.needAll()
    expect(parts.store[2].needed == 6 && parts.store[2].neededBytes == 6)
  }

  @Test func `the messages before a gap stay on offer`() {
    let parts = Parts()
    parts.log(3)
    parts.store.didSkip(4...9, except: [], of: 2, sentAt: CoarseTime(parts.now))
    expect(
      parts.store[2].droppedHigh == 0
        && [3, 4, 9].map { parts.store.skippingGap(from: $0, of: 2) } == [3, 10, 10])
  }
}
