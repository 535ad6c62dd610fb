// A neighbour's copy of the history, in a log whose entries are out of order.

import Testing

@testable import GrapevineCore

struct RestoreTests {
  @Test func `a message that a copy lacks is no gap while it is still here`() throws {
    let (parts, neighbour) = (Parts(), Parts())
    var broadcasts = Broadcasts(identity: MemberID(1), configuration: parts.configuration, seed: 1)
    var counters = Counters()
    for _ in 1...3 {
      _ = try withUnsafeBytes(of: 0) {
        try broadcasts.broadcast(
          $0, level: .reliable, isTagged: false, parts.links, now: parts.now, counters: &counters)
      }
    }
    broadcasts.store.moveToEnd(targets: [], broadcasts.streams)
    for _ in 2...3 {
      broadcasts.store.releaseFirst()
      broadcasts.store.evictOldest(broadcasts.streams)
    }
    var copy: ArraySlice<UInt8> = []
    _ = neighbour.store.save([], held: [], run: 0, neighbour.streams, now: parts.now) {
      copy += $0
      return true
    }
    func read(into bytes: UnsafeMutableRawBufferPointer) -> Bool {
      bytes.copyBytes(from: copy.prefix(bytes.count))
      copy = copy.dropFirst(bytes.count)
      return true
    }
    let opened = SavedLogReader(from: read)
    var reader = try #require(opened)
    expect(broadcasts.restore(&reader, age: LogAge(), from: read, parts.links, now: parts.now))
    expect([1, 2].map { broadcasts.store.skippingGap(from: $0, of: 0) } == [1, 4])
  }
}
