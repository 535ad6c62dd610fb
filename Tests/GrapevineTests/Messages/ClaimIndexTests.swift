import GrapevineCore
import Testing

@testable import Grapevine

@Suite("The readers of a topic")
struct ClaimIndexTests {
  @Test func `those that remain keep their order, in whichever order others end`() {
    var (index, generator, present) = (ClaimIndex(), Generator(seed: 1), [ClaimQueue]())
    let (totals, topic) = (ClaimTotals(), Array("news".utf8))
    for step in 0..<2_000 {
      if present.isEmpty || generator.chance(step < 1_000 ? 0.6 : 0.35) {
        present.append(ClaimQueue(Claim(topic: topic), totals: totals))
        index.insert(present[present.count - 1])
      } else {
        index.remove(present.remove(at: generator.below(present.count)))
      }
      var found: [ClaimQueue] = []
      topic.withUnsafeBytes { topic in
        index.forEach(covering: MessageLabel(topic: topic, payload: topic, isTagged: false)) {
          found.append($0)
        }
      }
      guard found.elementsEqual(present, by: ===), index.count == present.count else {
        Issue.record("after step \(step), \(found.count) of \(present.count) readers are found")
        return
      }
    }
  }
}
