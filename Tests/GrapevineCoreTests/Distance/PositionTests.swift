import Testing

@testable import GrapevineCore

@Suite("Network coordinates: positions")
struct PositionTests {
  @Test("two members find their distance, however wrong they began")
  func pair() {
    var generator = Generator(seed: 1)
    var (one, other) = (Position(), Position())
    for _ in 0..<100 {
      one.move(by: 80, from: other, using: &generator)
      other.move(by: 80, from: one, using: &generator)
    }
    #expect(abs(one.roundTrip(to: other) - 80) < 1)
    #expect(one.error < 0.05 && other.error < 0.05)
  }

  @Test("a position survives the wire to its unit")
  func told() {
    let position = Position(x: -123.4, y: 0.032, z: 1_000, height: 3, adjustment: -2, error: 0.25)
    let read = ToldPosition(position).position
    #expect(abs(read.x - position.x) < 0.033 && abs(read.z - position.z) < 0.033)
    #expect(abs(read.height - 3) < 0.033 && abs(read.adjustment + 2) < 0.033 && read.error == 0.25)
    #expect(ToldPosition(position).isSensible)
  }

  @Test(
    "a position that no member can reach is invalid",
    arguments: [Double.nan, .infinity, -.infinity, 1e300, 1_200])
  func nonsense(value: Double) {
    #expect(!Position(x: value).isSensible)
    #expect(!Position(adjustment: value).isSensible)
    #expect(value == 1_200 || !Position(height: value).isSensible)
  }

  @Test("the median of the last three round trips counts")
  func filter() {
    var measurement = Measurement()
    let usual = [10, 500, 12, 11, 700, 900].map { (time: Float) in
      measurement.add(time)
      return measurement.usual
    }
    #expect(usual == [10, 10, 12, 12, 12, 700])
  }
}
