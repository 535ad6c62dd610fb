import GrapevineCore
import GrapevineSimulator
import TestSupport
import Testing

@Suite("A large message on long and narrow paths", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct LargeLabTests {
  private func lab(storesAndForwards: Bool = false, loss: Double = 0) -> LargeLab {
    var lab = LargeLab(seed: 3)
    lab.nodes = 30
    lab.bytes = 100_000
    lab.storesAndForwards = storesAndForwards
    lab.loss = loss
    return lab
  }

  @Test(
    "fragments that are forwarded at once arrive everywhere sooner than messages that are stored and forwarded"
  )
  func pipelined() throws {
    let ours = try lab().run()
    let theirs = try lab(storesAndForwards: true).run()
    #expect(ours.delivered == ours.expected && theirs.delivered == theirs.expected)
    #expect(ours.repeated == 0 && ours.duplicates <= 0.05)
    #expect(ours.p99 <= 0.6 * theirs.p99)
  }

  @Test("losses cost time and no message")
  func lossy() throws {
    let outcome = try lab(loss: 0.03).run()
    #expect(outcome.delivered == outcome.expected && outcome.repeated == 0)
    #expect(outcome.parity > 0)
  }

  @Test("parity saves two fifths of the time of 64 MiB on a fast and far path that loses 5 %")
  func parity() throws {
    var lab = LargeLab(seed: 1)
    (lab.nodes, lab.degree, lab.bytes, lab.loss) = (2, 1, 64 << 20, 0.05)
    (lab.slowest, lab.fastest, lab.farthest) = (100_000_000, 100_000_000, lab.nearest)
    let with = try lab.run().last
    lab.ablations = .parity
    let without = try lab.run().last
    #expect(with <= 7.5 && with <= 0.6 * without, "\(with) s with parity, \(without) s without")
  }
}
