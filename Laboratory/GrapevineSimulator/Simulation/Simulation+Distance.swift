// How well nodes know how far they are from each other.

import GrapevineCore

extension Simulation {
  /// The round trip between two processes that the node of an observer expects; nil while it knows no coordinate of one.
  package func estimate(from one: Int, to other: Int, at observer: Int) -> (
    estimate: Nanoseconds, error: Double
  )? {
    processes[observer].node?.pointee.roundTrip(from: Self.stableID(of: one), to: Self.stableID(of: other))
  }

  /// The shortest round trip between two processes, where links have delays of their own.
  package func leastRoundTrip(_ one: Int, _ other: Int) -> Nanoseconds {
    leastDelay(from: one, to: other) + leastDelay(from: other, to: one)
  }

  private func leastDelay(from source: Int, to target: Int) -> Nanoseconds {
    var link = Generator(seed: linkSalt ^ (UInt64(UInt32(source)) << 32 | UInt64(UInt32(target))))
    return model.latency.delay(from: source, to: target, draw: link.next())
  }

  /// How wrong the estimates of random members are for random pairs of others, as shares of the true round trip, in
  /// order. Estimates that are missing count as infinity.
  package func estimateErrors(pairs: Int, using generator: inout Generator) -> [Double] {
    let members = (0..<processCount).filter { lifecycle(of: $0) == .connected }
    guard members.count > 1 else { return [] }
    return (0..<pairs).map { _ -> Double in
      let (place, step) = (generator.below(members.count), 1 + generator.below(members.count - 1))
      let (one, other) = (members[place], members[(place + step) % members.count])
      guard let found = estimate(from: one, to: other, at: members[generator.below(members.count)]) else {
        return .infinity
      }
      // On average, jitter adds half of its range.
      let truth = Double(leastRoundTrip(one, other)) * (1 + model.jitter / 2)
      return abs(Double(found.estimate) - truth) / truth
    }.sorted()
  }
}
