import Testing

@testable import GrapevineCore

@Suite("StreamSets")
struct StreamSetTests {
  private func streams(_ sets: borrowing StreamSets, _ kind: StreamSets.Kind, on slot: Int) -> [Int] {
    var found: [Int] = []
    while let next = sets.first(kind, on: slot, from: (found.last ?? -1) + 1, below: 200) {
      found.append(next)
    }
    return found
  }

  @Test("links have separate sets, which list their streams in order across words")
  func separate() {
    let sets = StreamSets(streams: 200, links: 3)
    for stream in [199, 64, 63, 0] { sets.insert(stream, .unsettled, on: 1) }
    for stream in [5, 64] { sets.insert(stream, .unsettled, on: 2) }
    let inserted = (0..<3).map { streams(sets, .unsettled, on: $0) }
    #expect(inserted == [[], [0, 63, 64, 199], [5, 64]])
    sets.remove(64)
    sets.insert(7, .dirty, on: 1)
    sets.retryUnsettled(on: 1, below: 200)
    let moved = [
      streams(sets, .unsettled, on: 1), streams(sets, .unsettled, on: 2), streams(sets, .dirty, on: 1),
    ]
    #expect(moved == [[], [5], [0, 7, 63, 199]])
  }
}
