import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite("Direct messages on links with a rate, a queue and a delay")
struct DirectPathTests {
  /// Two members, of which the first is behind a link whose queue holds a round trip, and ten datagrams at least.
  private func pair(megabits: Int, milliseconds: Int, loss: Double = 0) throws -> DirectRequests {
    var (link, model) = (AccessLink(), NetworkModel())
    link.up = Bandwidth(
      bytesPerSecond: megabits * 125_000, queueBytes: max(12_000, megabits * 125 * milliseconds))
    (link.delay, link.loss, model.latency) = (UInt64(milliseconds) * 500_000, loss, .fixed(.microseconds(50)))
    let talk = try DirectRequests(2, seed: 1)
    talk.simulation.model = model
    talk.simulation.place(0, at: Site(link))
    talk.run(20)
    return talk
  }

  @Test(arguments: [
    (1, 40, 0, 0.85), (1, 600, 0, 0.75), (10, 40, 0, 8.5), (10, 40, 0.01, 8), (10, 40, 0.05, 6),
  ])
  func `a long message fills the link, and crosses it once`(
    megabits: Int, milliseconds: Int, loss: Double, goodput: Double
  ) throws {
    let talk = try pair(megabits: megabits, milliseconds: milliseconds, loss: loss)
    let (length, start) = (min(8, 2 * megabits) * 1_000_000, talk.simulation.now)
    let before = talk.simulation.counters(of: 0).bytesSent
    _ = try talk.simulation.send([UInt8](repeating: 7, count: length), from: 0, to: 1)
    for _ in 0..<1_200 where talk.said(.message, to: 1).isEmpty { talk.run(0.05) }
    #expect(Double(length) * 8_000 / Double(talk.simulation.now.since(start)) >= goodput)
    #expect(Double(talk.simulation.counters(of: 0).bytesSent - before) / Double(length) <= 1.15 + loss)
  }

  @Test(arguments: [40, 600, 1_200])
  func `short messages are not repeated on a long path, nor in a burst`(milliseconds: Int) throws {
    let talk = try pair(megabits: 1, milliseconds: milliseconds)
    for _ in 0..<10 {
      for _ in 0..<Conversation.window {
        _ = try talk.simulation.send([UInt8](repeating: 7, count: 1_000), from: 0, to: 1)
      }
      talk.run(8)
    }
    #expect(talk.said(.message, to: 1).count == 320 && talk.simulation.counters(of: 0).directResent <= 32)
  }
}
